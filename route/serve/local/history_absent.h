/*
 * Before the table may answer a sum, the daily totals tell what it must have of the nodes that are down or gone. Such a
 * node can no longer say how far it has sent its receipts.
 */
#ifndef ROUTE_SERVE_LOCAL_HISTORY_ABSENT_H
#define ROUTE_SERVE_LOCAL_HISTORY_ABSENT_H

#include "route/outputs/sinks/history.h"
#include "route/serve/request/request.h"

/* Fills in `ask->absent` and passes the ask to the sinks. If the totals cannot be read, the ask returns unanswered. */
void history_ask_with_absent(struct request *request, struct history_ask *ask);

#endif
