/* The routes of the clients' pages. */
#include "route/pages/pages.h"

const struct route *const page_routes[] = {
	page_health_routes,
	page_models_routes,
	page_receipts_routes,
	page_responses_routes,
	page_balance_routes,
	NULL,
};
