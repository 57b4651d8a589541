/* GET /admin/names: the names behind some ids, for clients that cannot list a million keys. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/control/tenancy/tenant_names.h"
#include "route/serve/request/authenticate.h"

enum { IDS_MAX = 200 };

static bool is_within_bounds(const struct request *request, struct slice id)
{
	return !request->admin.bounds || bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, id) ||
	       bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_CONNECTION, id);
}

/* Omits deleted objects, and admin tokens that the caller may not list. */
static void print_names(const struct request *request, struct text *json)
{
	struct slice ids = *(const struct slice *)request_handler(request, HANDLER_NAMES_IDS);
	bool sees_tokens = role_may(request_role(request), ACTION_VIEW_TOKENS);

	text_literal(json, "{\"data\":[");
	while (ids.size) {
		struct slice id = slice_cut(&ids, ','), name = tenant_name_of(request->snapshot->keys, id);

		if (!name.data || !is_within_bounds(request, id) ||
			(!sees_tokens && slice_starts_with(id, SLICE("tok_"))))
			continue;
		json_put_object(json, NULL);
		json_put_text(json, "id", id);
		json_put_text(json, "name", name);
		text_char(json, '}');
	}
	text_literal(json, "]}\n");
}

static bool are_few(struct slice ids)
{
	for (unsigned i = 0; i < IDS_MAX && ids.size; i++)
		slice_cut(&ids, ',');
	return !ids.size;
}

static void admin_names(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct slice *ids = page_alloc(request, sizeof(*ids));

	if (!ids)
		return;
	request_set_handler(request, HANDLER_NAMES_IDS, ids);
	while (request_next_parameter(request, &rest, &name, &value)) {
		*ids = value;
		if (slice_equal(name, SLICE("ids")) && are_few(*ids))
			continue;
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("The only parameter is ids: up to 200 of them, with commas between."), name);
		return;
	}
	request_answer_printed(request, MEDIA_JSON, print_names);
}

const struct route admin_names_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/names", ACTION_VIEW_TENANTS, admin_names), .bounds = BOUNDS_TENANTS},
	{0},
};
