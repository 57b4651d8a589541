/* The only file that a new commit rebuilds. Build.mk defines COMMIT_SUFFIX if the source is a git checkout. */
#include "core/version.h"

#ifndef COMMIT_SUFFIX
#define COMMIT_SUFFIX ""
#endif

const char tollgate_version[] = TOLLGATE_VERSION COMMIT_SUFFIX;
