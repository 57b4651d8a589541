/* The errors of stored content that name a limit with its number. */
#ifndef ROUTE_CONTENT_STORED_REFUSALS_H
#define ROUTE_CONTENT_STORED_REFUSALS_H

#include "route/content/stored/stored_content.h"

/* `what` is the object of "cannot store", and `advice` is a sentence. */
struct api_error stored_error_no_room(const struct stored_scope *scope, const char *what, const char *advice);

struct api_error stored_error_previous_not_found(const struct stored_scope *scope);

#endif
