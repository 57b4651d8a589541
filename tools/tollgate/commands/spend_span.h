/*
 * Spend in a span that begins or ends within a day. /admin/spend knows only whole days, so these sums come from a
 * breakdown, and are printed in the forms of /admin/spend.
 */
#ifndef TOOLS_TOLLGATE_COMMANDS_SPEND_SPAN_H
#define TOOLS_TOLLGATE_COMMANDS_SPEND_SPAN_H

#include "tools/tollgate/cli/key_names.h"

bool spend_span_cuts_day(const char *time); /* accepts NULL */

/* Returns the start of that time's day (UTC), or `time` itself if it is invalid. `time` may lie in `memory`. */
const char *spend_span_day_of(const char *time, char memory[static CLIENT_TIME_BYTES]);

/*
 * Leaves the client with the sums, as /admin/spend would give them. If a breakdown cannot tell them, *obstacle says
 * why, and the client has nothing of use. `filters` are those of /admin/spend, and begin with by, from and to.
 */
bool spend_span_get(struct client *client, const struct client_filter *filters, const char **obstacle);

/* Prints the rows that spend_span_get() has left, as an export does. False: out of memory. */
bool spend_span_export(struct client *client, const char *by, bool csv, struct key_names *names);

#endif
