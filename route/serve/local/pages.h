/* What the gateway answers its clients itself, without a provider. Each file ends with its routes. */
#ifndef ROUTE_SERVE_LOCAL_PAGES_H
#define ROUTE_SERVE_LOCAL_PAGES_H

#include "route/serve/request/parameters.h"
#include "route/serve/request/respond.h"
#include "route/serve/request/route.h"

extern const struct route *const page_routes[];
extern const struct route page_balance_routes[], page_dashboard_routes[], page_health_routes[], page_models_routes[],
	page_receipts_routes[], page_responses_routes[];

/* Ends a request with an error of its status's usual type. */
void page_refuse(struct request *request, unsigned status, struct slice code, struct slice message, struct slice param);

/* What the store's reader found; valid during the call. It does not run after an error, or when the client has left. */
typedef void page_found(struct request *request, const struct store_query *query);
page_found page_answer_found; /* as it is */

/* query.c. What a query points to lives as long as the request. An error ends the request. */
void page_ask_store(struct request *request, const struct store_query *query, page_found *found);
void page_ask_receipt(struct request *request, struct store_query query, page_found *found); /* that the path names */
void page_refuse_store(struct request *request);                                             /* it could not be read */

/* balance.c */
void page_answer_balance(struct request *request, const char *workspace);
void page_ask_ledger(struct request *request, struct store_query *query); /* with what other nodes have used */

#endif
