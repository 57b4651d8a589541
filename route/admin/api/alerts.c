/*
 * /admin/alerts: from which percentage of a budget on, and where, each workspace is told. A change is one of the
 * workspace's `alerts`, and takes its way.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/schema.h"
#include "route/serve/request/authenticate.h"
#include "route/control/tenancy/shown_urls.h"
#include "route/control/tenancy/tenant_index.h"

enum { ROW_BYTES = 128 };

static void print_row(
	const struct request *request, const struct workspace_settings *workspace, bool declared, struct text *json)
{
	enum reach reach = bounds_reach(request->admin.bounds, TENANT_WORKSPACE, workspace);
	enum whole_urls whole = whole_urls_of(bounds_role_at(request_role(request), reach), TENANT_WORKSPACE, declared);
	const char *url = workspace->alert_webhook_url_from_variable ? SCHEMA_HIDDEN_VARIABLE : workspace->alert_webhook_url;
	size_t url_at;

	if (!reach)
		return;
	json_put_object(json, NULL);
	json_put_string(json, "workspace", workspace->id);
	json_put_u64(json, "threshold_percent", workspace->alert_threshold_percent);
	json_put_bool(json, "people", workspace->alerts_people);
	text_literal(json, ",\"webhook_url\":");
	url_at = json->size;
	text_json_or_null(json, slice_of_string(url));
	if (url && whole < WHOLE_URLS_OF_ALERTS)
		url_shorten(json, url_at);
	text_char(json, '}');
}

/* The declared ones come first, in the file's order. */
static void admin_alerts(struct request *request)
{
	const struct settings *settings = request->settings;
	struct tenant_walk workspaces = tenant_workspaces(request->snapshot->keys);
	const struct workspace_settings *workspace;
	size_t bytes = ROW_BYTES;
	struct text json;

	while ((workspace = tenant_walk_next(&workspaces)))
		bytes += ROW_BYTES + 6 * (strlen(workspace->id) + slice_of_string(workspace->alert_webhook_url).size);
	json = arena_text(&request->arena, bytes);
	if (!json.data) {
		request_refuse_memory(request);
		return;
	}
	text_literal(&json, "{\"data\":[");
	for (unsigned i = 0; i < settings->workspace_count; i++)
		if (tenant_index_declares(workspaces.index, TENANT_WORKSPACE, settings->workspaces[i].id))
			print_row(request, &settings->workspaces[i], true, &json);
	workspaces.after = SLICE_NONE;
	while ((workspace = tenant_walk_next(&workspaces)))
		if (!tenant_index_declares(workspaces.index, TENANT_WORKSPACE, workspace->id))
			print_row(request, workspace, false, &json);
	text_literal(&json, "]}\n");
	request_answer(request, 200, MEDIA_JSON, text_slice(&json));
}

/* {"alerts": what the body says besides the workspace}: what is wrong in it is named by who reads that. */
static struct slice alerts_of(struct request *request)
{
	const struct json_parser *json = request->worker->json;
	size_t bytes = request->http->body.size + ROW_BYTES;
	struct text text = arena_text(&request->arena, bytes);

	if (!text.data)
		return SLICE_NONE;
	text_literal(&text, "{\"alerts\":{");
	for (json_ref m = json_first(json, 0); m != JSON_NONE; m = json_next(json, m))
		if (!slice_equal(json_key(json, m), SLICE("workspace")))
			text_add(json_put_key(&text, json_key(json, m)), json_raw(json, m));
	text_literal(&text, "}}");
	return text.full ? SLICE_NONE : text_slice(&text);
}

static void admin_alerts_change(struct request *request)
{
	struct json_parser *json = request->worker->json;
	struct slice workspace, body;
	json_ref value;

	if (!admin_read_object(request, "Send a JSON object: {\"workspace\": \"...\", \"threshold_percent\": 80, "
					"\"webhook_url\": \"...\"}."))
		return;
	value = json_member(json, 0, SLICE("workspace"));
	if (value == JSON_NONE || json_type(json, value) != JSON_STRING || json_string(json, value).size == 0) {
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("'workspace' has to be the id of a workspace."), SLICE("workspace"));
		return;
	}
	workspace = arena_copy(&request->arena, json_string(json, value));
	body = alerts_of(request);
	if (workspace.data && body.data)
		admin_workspace_update(request, workspace, body);
	else
		request_refuse_memory(request);
}

const struct route admin_alerts_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/alerts", ACTION_VIEW, admin_alerts), .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/alerts", ACTION_CHANGE_ALERTS, admin_alerts_change),
		.bounds = BOUNDS_WORKSPACES},
	{0},
};
