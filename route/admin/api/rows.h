/* Streams responses of any length from the store's reader, one piece at a time, no faster than the client reads. */
#ifndef ROUTE_ADMIN_API_ROWS_H
#define ROUTE_ADMIN_API_ROWS_H

#include "route/admin/api/admin.h"

#define ROWS_ALL UINT64_MAX
#define RUNS_CHOSEN_PARAMETER "&chosen=" /* only between nodes */

enum { HISTOGRAM_DAYS = 7 }; /* without `since` */

bool admin_read_format(struct slice name, enum store_format *format);

/* Reads the valid parameters of a request for spend, usage or a statement. query->spend_export is zeroed, and stays. */
bool admin_spend_read(struct request *request, struct slice parameters, struct store_query *query);

struct namer admin_team_namer(const struct request *request); /* for spend_export.names_teams */

/* Follows the query's cursors for at most `count` rows. The query's data must live as long as the request. */
void admin_send_rows(struct request *request, const struct store_query *query, uint64_t count);

/* For any long-lived admin response. */
bool admin_stream_begin(struct request *request, struct slice media_type); /* sends the head; false if out of memory */
bool admin_caller_stands(const struct request *request);

#endif
