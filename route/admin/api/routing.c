/* /admin/routing: what shadows have found, and where a request would go. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/serve/local/pages.h"
#include "route/serve/model/shard.h"
#include "route/serve/request/authenticate.h"

/* ---- shadows, since the start ---- */

#define SUM(request, member) MODEL_SHARDS_SUM((request)->worker->services, metrics.member)

static void print_shadows(const struct request *request, struct text *t)
{
	uint64_t compared = SUM(request, shadows_compared);

	text_char(t, '{');
	json_put_u64(t, "shadow_percent", request->settings->routing.more.shadow_percent);
	json_put_u64(t, "compared", compared);
	json_put_u64(t, "agreed", SUM(request, shadows_agreed));
	if (json_put_known(t, "agreement", compared))
		text_milli(t, SUM(request, shadow_agreement_permille) / compared);
	json_put_u64(t, "failed", SUM(request, shadows_failed));
	json_put_u64(t, "left_out", SUM(request, shadows_left_out));
	text_literal(t, "}\n");
}

/* ---- explain?key=ID&api=NAME, with a request of that key as its body ---- */

enum { EXPLAIN_BODY_BYTES = 4 << 20 };

static bool find_api(struct slice name, enum api *api)
{
	for (enum api each = 0; each < API_COUNT; each++)
		if (api_traits[each].explained && slice_equal(name, receipt_api_name(each))) {
			*api = each;
			return true;
		}
	return false;
}

/* Who would ask, and by which API. False: refused. */
static bool read_query(struct request *request, enum api *api)
{
	struct slice rest = request->http->head.query, name, value;

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("key"))) {
			request->key = bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, value);
			if (request->key)
				continue;
			return page_refuse(request, 404, SLICE("key_not_found"),
				SLICE("There is no key with this id. GET /admin/keys lists them."), SLICE("key"));
		}
		if (slice_equal(name, SLICE("api")) && find_api(value, api))
			continue;
		return page_refuse(request, 400, SLICE("invalid_value"),
			SLICE("Ask with key=ID and, for an API other than chat.completions, api=NAME as receipts call "
			      "it."),
			name);
	}
	if (request->key)
		return true;
	return page_refuse(request, 400, SLICE("missing_required_parameter"), SLICE("Say whose request it is: key=ID."),
		SLICE("key"));
}

static void admin_explain(struct request *request)
{
	enum api api = API_CHAT_COMPLETIONS;

	if (!read_query(request, &api))
		return;
	request_set_key(request, request->key);
	call_explain(request, api);
}

const struct route admin_routing_routes[] = {
	{ADMIN_PAGE("/admin/routing/shadow", ACTION_VIEW, print_shadows)},
	{HTTP_POST, SLICE_INIT("/admin/routing/explain"), ACCESS_ADMIN, ACTION_VIEW, EXPLAIN_BODY_BYTES,
		.handle = admin_explain, .bounds = BOUNDS_TENANTS},
	{0},
};
