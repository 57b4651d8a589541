/* The routes that the gateway serves to clients itself, without a provider. Each file ends with its routes. */
#ifndef ROUTE_SERVE_LOCAL_PAGES_H
#define ROUTE_SERVE_LOCAL_PAGES_H

#include "route/serve/request/parameters.h"
#include "route/serve/request/respond.h"
#include "route/serve/request/route.h"

extern const struct route *const page_routes[];
extern const struct route page_balance_routes[], page_codex_routes[], page_conversations_routes[],
	page_dashboard_routes[], page_health_routes[], page_managed_settings_routes[], page_models_routes[],
	page_opencode_routes[], page_receipts_routes[], page_responses_routes[];

/* Ends a request with an error of its status's usual type. Returns false, for a failed check to return. */
bool page_refuse(struct request *request, unsigned status, struct slice code, struct slice message, struct slice param);

/* Zeroed memory of the request. NULL: there is none, and the request has been refused. */
[[nodiscard]] void *page_alloc(struct request *request, size_t bytes);

void page_print(struct request *request); /* a handler: responds with the JSON that its route prints */

/* As json_put_string(), for the gateway's public address followed by `path`. */
void page_put_url(const struct request *request, struct text *json, const char *name, const char *path);

struct tenancy_ask;
void page_refuse_ask(struct request *request, const struct tenancy_ask *ask); /* sends the tenancy's error */

/* Receives a query's result, valid until it returns. It does not run after an error, or when the client has left. */
typedef void page_found(struct request *request, const struct store_query *query);
page_found page_answer_found; /* sends the result unchanged */

/* For a page_found: makes the result last as long as the request, and takes it from the query. NULL data: no memory. */
struct slice page_keep_result(struct request *request, const struct store_query *query);

/* query.c. What a query points to lives as long as the request. An error ends the request. */
void page_ask_store(struct request *request, const struct store_query *query, page_found *found);
void page_ask_receipt(struct request *request, struct store_query query, page_found *found); /* by the path's id */
void page_refuse_store(struct request *request);                                             /* a read failed */
page_found page_refuse_query;                           /* by its result, which is an error */
struct namer page_namer(const struct request *request); /* lives as long as the request */

/* balance.c */
void page_answer_balance(struct request *request, const char *workspace);
void page_ask_ledger(struct request *request, struct store_query *query); /* adds other nodes' usage */

#endif
