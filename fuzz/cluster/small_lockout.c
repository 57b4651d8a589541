/* The table of lockouts with fewer sets, so that a simulated start need not clear 1 MiB. */
#include "route/control/access/lockout.h"

#define LOCKOUT_SETS 64
#include "route/control/access/lockout.c" /* NOLINT(bugprone-suspicious-include) */
