/* Shows and changes the current settings of routing, cache and guardrails. */
#include "route/admin/api/admin.h"

#include "route/serve/local/pages.h"
#include "route/serve/request/authenticate.h"
#include "route/control/tenancy/shown_urls.h"

static void print_section(const struct request *request, struct text *text)
{
	section_print_for(request->admin.bounds ? ROLE_VIEWER : request_role(request), request->route->subject,
		request->settings, text);
}

const struct route admin_sections_routes[] = {
	{ADMIN_PAGE("/admin/routing", ACTION_VIEW, print_section), .subject = SECTION_ROUTING,
		.bounds = BOUNDS_NEEDLESS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/routing", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_ROUTING},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/cache", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_CACHE},
	{ADMIN_PAGE("/admin/guardrails", ACTION_VIEW, print_section), .subject = SECTION_GUARDRAILS,
		.bounds = BOUNDS_NEEDLESS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/guardrails", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_GUARDRAILS},
	{0},
};
