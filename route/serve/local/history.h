/*
 * Who answers a query about calls: the ClickHouse table of the sink with `queries`, or else the nodes. The route's own
 * handler parses the query and writes the response in either case.
 */
#ifndef ROUTE_SERVE_LOCAL_HISTORY_H
#define ROUTE_SERVE_LOCAL_HISTORY_H

#include "route/outputs/sinks/history.h"
#include "route/serve/request/request.h"

/* As store_query_start(), for a request that is held until done(). If the cluster takes over, done() does not run. */
void history_query_start(struct request *request, struct store_query *query);

/*
 * For a cluster, before the handler runs. True: let it run, and ask_cluster() follows if the table does not answer.
 * That function returns false if this node is to answer alone.
 */
bool history_comes_first(struct request *request, bool suits_table, bool (*ask_cluster)(struct request *request));

/* Sends a copy of a JSON object. In a cluster, the table's answer names the nodes whose part may be missing. */
void history_answer_object(struct request *request, struct slice json);

#endif
