/* The admin API's routes. The first that matches serves, so content stands before receipts. */
#include "route/admin/admin.h"

const struct route *const admin_routes[] = {
	admin_alerts_routes,
	admin_balance_routes,
	admin_budgets_routes,
	admin_cache_routes,
	admin_calls_routes,
	admin_cluster_routes,
	admin_connections_routes,
	admin_content_routes,
	admin_deployments_routes,
	admin_drain_routes,
	admin_live_routes,
	admin_me_routes,
	admin_models_routes,
	admin_receipts_routes,
	admin_rehome_routes,
	admin_reload_routes,
	admin_routing_routes,
	admin_sections_routes,
	admin_semantic_routes,
	admin_spend_routes,
	admin_status_routes,
	admin_tenants_routes,
	NULL,
};
