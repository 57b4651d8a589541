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

void admin_tag_section(struct request *request, enum section section)
{
	char *etag = admin_etag(request);

	if (etag)
		etag_of_section(request->settings, section, etag);
}

static void show_section(struct request *request)
{
	admin_tag_section(request, request->route->subject);
	request_answer_printed(request, MEDIA_JSON, print_section);
}

const struct route admin_sections_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/routing", ACTION_VIEW, show_section), .subject = SECTION_ROUTING,
		.bounds = BOUNDS_NEEDLESS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/routing", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_ROUTING},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/cache", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_CACHE},
	{ADMIN_ROUTE(HTTP_GET, "/admin/guardrails", ACTION_VIEW, show_section), .subject = SECTION_GUARDRAILS,
		.bounds = BOUNDS_NEEDLESS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/guardrails", ACTION_CHANGE_ROUTING, admin_tenancy), .verb = TENANCY_SECTION,
		.subject = SECTION_GUARDRAILS},
	{0},
};
