/* The security gaps of a valid configuration: the list that `tollgate check` and `tollgate run` print. Pure. */
#ifndef ROUTE_SETTINGS_EXPOSURE_H
#define ROUTE_SETTINGS_EXPOSURE_H

#include "route/settings/settings.h"

/* A line says what is open, why that matters and what closes it. It holds no secret. */
typedef void exposure_tell(void *context, const char *line);

void exposure_list(const struct settings *settings, exposure_tell *tell, void *context);

#endif
