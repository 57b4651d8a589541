/* The permissions of data_dir. The store makes it with mode 0700, but an operator may have made it before. */
#ifndef TOOLS_TOLLGATE_CONFIG_DATA_DIR_H
#define TOOLS_TOLLGATE_CONFIG_DATA_DIR_H

#include "route/settings/exposure.h"

/* Both report when group or others have access. The second takes that access away if it can. */
void data_dir_review(const char *path, exposure_tell *tell, void *context);
void data_dir_close(const char *path, exposure_tell *tell, void *context);

#endif
