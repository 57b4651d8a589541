/* All rows of /admin/spend, from one export. Its pages would make the gateway add up every row again for each page. */
#ifndef TOOLS_TOLLGATE_COMMANDS_SPEND_LIST_H
#define TOOLS_TOLLGATE_COMMANDS_SPEND_LIST_H

#include "store/export/figures.h"
#include "tools/tollgate/cli/client.h"

/* The client's parser has the row. */
typedef void spend_list_visit(void *context, json_ref row);

/*
 * Visits the rows in the order of the pages: the dearest first, and days by date. Then it leaves the client with their
 * `total`. `filters` are those of /admin/spend, and begin with by.
 */
bool spend_list_read(
	struct client *client, const struct client_filter *filters, spend_list_visit *visit, void *context);

struct figure_sums spend_figures_of(const struct json_parser *json, json_ref row);

#endif
