/* The table of lockouts with fewer sets, so that a simulated start need not clear 1 MiB. */
#include "route/control/tenancy/lockout.h"

#define LOCKOUT_SETS 64
#include "route/control/tenancy/lockout.c" /* NOLINT(bugprone-suspicious-include) */
