/*
 * The library names no commit, so that a new one relinks no test and changes no simulated history. The program
 * links tools/tollgate/commands/version.c before the library, which takes this file's place.
 */
#include "core/version.h"

const char tollgate_version[] = TOLLGATE_VERSION;
