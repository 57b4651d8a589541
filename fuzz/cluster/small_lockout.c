/* The table of lockouts with fewer sets, so that a simulated start need not clear 1 MiB. */
#include "route/tenancy/lockout.h"

#define LOCKOUT_SETS 64
#include "route/tenancy/lockout.c" /* NOLINT(bugprone-suspicious-include) */
