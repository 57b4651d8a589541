/* What a gateway without a file serves, as a file that needs none of the variables of that gateway's terminal. */
#ifndef TOOLS_TOLLGATE_CONFIG_SERVED_FILE_H
#define TOOLS_TOLLGATE_CONFIG_SERVED_FILE_H

#include "tools/tollgate/config/configuration.h"

/*
 * Writes that file for `tollgate init`, and must run in the gateway's process. `listen` replaces the gateway's address,
 * unless it is NULL. A provider's key that comes from a variable is encrypted. With `splits`, the variable stays where
 * it can, and the file is followed by a NUL and the lines of NAME=value for the secrets file.
 * False: the setup cannot be read, a key cannot be encrypted, or the result does not fit.
 */
bool served_file_write(const struct configuration *configuration, const char *listen, bool splits, struct text *yaml);

#endif
