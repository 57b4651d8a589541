/*
 * /admin/alerts: from which percentage of a budget on, and where, each workspace is told. A change is one of the
 * workspace's `alerts`, and takes its way. Any webhook can be tested, and a node lists what it has sent.
 *
 * A test is tried once, for up to 20 s. A worker thread delivers two tests at a time for a webhook, and four for all
 * teams of a workspace.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/schema.h"
#include "route/outputs/notify/alert.h"
#include "route/outputs/notify/post.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/authenticate.h"
#include "route/control/tenancy/shown_urls.h"
#include "route/control/tenancy/tenant_index.h"

enum { ROW_BYTES = 160, RESULT_BYTES = 2048 };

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
	json_put_string(json, "webhook_format", webhook_format_names[workspace->alert_webhook_format]);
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

/* ---- a test ---- */

static void on_tested(struct webhook_shard *own, void *context, enum webhook_outcome outcome, const struct post *last)
{
	struct request *request = context;
	struct text json = arena_text(&request->arena, RESULT_BYTES);

	(void)own;
	text_char(&json, '{');
	json_put_bool(&json, "delivered", outcome == WEBHOOK_TAKEN);
	json_put_u64_or_null(&json, "status", last->status);
	json_put_string(&json, "error", last->status && outcome != WEBHOOK_TAKEN ? "its status is not 2xx" : last->failure);
	text_literal(&json, "}\n");
	if (!request->gone)
		request_answer_json(request, &json);
	request_release(request);
}

/* The webhook that the parsed body names. False: refused. */
static bool read_target(struct request *request, struct webhook_target *target)
{
	const struct json_parser *json = request->worker->json;
	bool is_team = json_member(json, 0, SLICE("team")) != JSON_NONE;
	enum tenant_kind kind = is_team ? TENANT_TEAM : TENANT_WORKSPACE;
	json_ref id = json_member(json, 0, slice_of_string(tenant_shapes[kind].name));
	const void *item;

	*target = webhook_of_gateway(request->settings);
	if (json_count(json, 0) == 0) /* it is beyond all bounds */
		return !request->admin.bounds || admin_reaches(request, kind, NULL, REACH_BINDING);
	if (json_count(json, 0) != 1 || !json_is(json, id, JSON_STRING))
		return request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("Send the id of a workspace or of a team, or {} for the gateway's own webhook."),
			SLICE_NONE);
	item = bounds_item(request->admin.bounds, request->snapshot->keys, kind, json_string(json, id));
	if (!item)
		return page_refuse(request, 404, is_team ? SLICE("team_not_found") : SLICE("workspace_not_found"),
			SLICE("There is none with this id."), slice_of_string(tenant_shapes[kind].name));
	*target = is_team ? webhook_of_team(item) : webhook_of_workspace(item, WEBHOOK_TEST);
	return admin_reaches(request, kind, item, REACH_BINDING);
}

static void admin_alerts_test(struct request *request)
{
	struct webhook_shard *webhooks = request->worker->webhooks;
	LOCAL_TEXT(body, WEBHOOK_BODY_BYTES);
	struct webhook_target target;

	if (!admin_read_object(request, NULL) || !read_target(request, &target))
		return;
	if (!target.url) {
		page_refuse(request, 409, SLICE("no_webhook"), SLICE("Set alerts.webhook_url there first."), SLICE_NONE);
		return;
	}
	target.kind = WEBHOOK_TEST;
	alert_begin(&body, webhooks->shard, "test", webhooks->node, target.workspace);
	json_put_string(&body, "text", "tollgate: this is a test, and alerts will arrive here");
	text_char(&body, '}');
	request_hold(request);
	if (!webhook_send(webhooks, target, text_slice(&body), on_tested, request))
		on_tested(webhooks, request, WEBHOOK_FAILED, &(struct post){.failure = "too many tests are under way"});
}

/* ---- what was sent ---- */

/* A bound admin sees nothing of an earlier team or workspace with the same id. */
static bool may_see(const struct request *request, const struct sent_alert *alert, enum tenant_kind kind, struct slice id)
{
	const void *item = tenant_index_item(request->snapshot->keys, kind, id);

	return !request->admin.bounds || (bounds_reach(request->admin.bounds, kind, item) >= REACH_BINDING &&
						 bounds_birth_ns(kind, item) <= alert->at_ns);
}

static void print_sent_alert(const struct request *request, const struct sent_alert *alert, struct text *text)
{
	struct slice team = slice_of_string(alert->webhook), workspace = slice_cut(&team, '/');
	struct json_parser *json = request->worker->json;

	if (!may_see(request, alert, team.size ? TENANT_TEAM : TENANT_WORKSPACE, team.size ? team : workspace) ||
		json_try_parse(json, alert->body))
		return;
	json_put_object(text, NULL);
	text_add(json_put(text, "type"), json_raw(json, json_member(json, 0, SLICE("type"))));
	text_add(json_put(text, "text"), json_raw(json, json_member(json, 0, SLICE("text"))));
	json_put_time(text, "at", alert->at_ns);
	if (json_put_known(text, "delivered", alert->delivery != DELIVERY_PENDING))
		text_string(text, alert->delivery == DELIVERY_DONE ? "true" : "false");
	json_put_text_or_null(text, "workspace", workspace.size ? workspace : SLICE_NONE);
	json_put_text_or_null(text, "team", team.size ? team : SLICE_NONE);
	text_char(text, '}');
}

static void print_sent(const struct request *request, struct text *text)
{
	struct sent_alerts *sent = &request->worker->services->courier->sent;

	text_literal(text, "{\"data\":[");
	pthread_mutex_lock(&sent->lock);
	for (unsigned i = sent->count; i-- > 0;)
		print_sent_alert(request, sent->alerts[i], text);
	pthread_mutex_unlock(&sent->lock);
	text_literal(text, "]}\n");
}

const struct route admin_alerts_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/alerts/test", ACTION_CHANGE_ALERTS, admin_alerts_test),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_PAGE("/admin/alerts/sent", ACTION_VIEW, print_sent), .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/alerts", ACTION_VIEW, admin_alerts), .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_PATCH, "/admin/alerts", ACTION_CHANGE_ALERTS, admin_alerts_change),
		.bounds = BOUNDS_WORKSPACES},
	{0},
};
