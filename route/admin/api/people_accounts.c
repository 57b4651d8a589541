/* DELETE /admin/people/{id}/accounts: forgets a person's accounts at the MCP servers of a workspace, one by one. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/control/tenancy/bounds.h"
#include "route/serve/accounts/accounts.h"
#include "route/settings/text.h"

enum { ANSWER_BYTES = 1024 };

struct forgetting {
	struct account_ask ask;
	struct request *request;
	struct admin_ask *audit;
	const struct workspace_settings *workspace;
	struct slice user;        /* a NUL follows it */
	unsigned project, server; /* the next to look at */
	uint64_t deleted;
	struct text answer;
};

/* False: no server is left. */
static bool find_next_server(struct forgetting *forgetting)
{
	const struct settings *settings = forgetting->request->settings;
	struct account_ask *ask = &forgetting->ask;

	for (; forgetting->project < settings->project_count; forgetting->project++, forgetting->server = 0) {
		ask->project = &settings->projects[forgetting->project];
		if (strcmp(ask->project->workspace, forgetting->workspace->id) != 0)
			continue;
		while (forgetting->server < ask->project->server_count) {
			ask->server = &ask->project->servers[forgetting->server++];
			if (ask->server->upstream.credential.identity.source == SOURCE_USER_OAUTH)
				return true;
		}
	}
	return false;
}

static void note_in_audit_log(struct forgetting *forgetting)
{
	struct text *json = &forgetting->answer;

	text_char(json, '{');
	json_put_string(json, "workspace", forgetting->workspace->id);
	json_put_text(json, "id", forgetting->user);
	json_put_u64(json, "deleted", forgetting->deleted);
	text_char(json, '}');
	admin_ask_note(forgetting->audit,
		&(struct tenancy_note){.kind = "person",
			.verb = "forget_accounts",
			.object = forgetting->user,
			.after = text_slice(json),
			.workspace = forgetting->workspace->id},
		text_slice(json));
}

/* It goes on when the client has left, so that what was forgotten is in the audit log. */
static void go_on(struct forgetting *forgetting)
{
	struct request *request = forgetting->request;

	if (!CONFIG(MCP_GATEWAY) || !find_next_server(forgetting)) {
		note_in_audit_log(forgetting);
		return;
	}
	forgetting->ask.id = account_id_of(NULL, forgetting->user.data, forgetting->ask.server);
	request_hold(request);
	account_ask_start(request->worker->services->accounts, &forgetting->ask);
}

static void on_forgotten(struct account_ask *ask)
{
	struct forgetting *forgetting = container_of(ask, struct forgetting, ask);
	struct request *request = forgetting->request;

	forgetting->deleted += ask->was_connected;
	if (ask->result == 0)
		go_on(forgetting);
	else if (!request->gone)
		request_refuse_overloaded(request, SLICE("overloaded"),
			arena_format(
				&request->arena, SLICE(""), "Some accounts may be left: %s. Try again.", ask->why));
	request_release(request);
}

/* False: the request was refused. */
static bool read_request(struct forgetting *forgetting)
{
	struct request *request = forgetting->request;
	struct slice rest = request->http->head.query, name;
	struct slice workspace = bounds_default_workspace(request->admin.bounds, NULL);

	while (request_next_parameter(request, &rest, &name, &workspace))
		if (!slice_equal(name, SLICE("workspace")) || !workspace.size)
			return request_refuse_invalid(
				request, SLICE("invalid_query"), SLICE("The only parameter is workspace."), name);
	if (!check_label(forgetting->user))
		return request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("A person's id has 1 to 128 printable characters, and no space at its ends."),
			SLICE("id"));
	forgetting->workspace =
		bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_WORKSPACE, workspace);
	if (!forgetting->workspace)
		return page_refuse(request, 404, SLICE("workspace_not_found"),
			SLICE("There is no workspace with this id."), SLICE("workspace"));
	return admin_reaches(request, TENANT_WORKSPACE, forgetting->workspace, REACH_BINDING);
}

static void admin_forget_accounts(struct request *request)
{
	struct forgetting *forgetting = arena_alloc(&request->arena, sizeof(*forgetting));

	if (forgetting)
		*forgetting = (struct forgetting){.ask = {.shard = request->worker->shard,
							  .done = on_forgotten,
							  .verb = ACCOUNT_FORGET,
							  .snapshot = request->snapshot},
			.request = request,
			.audit = admin_ask_make(request),
			.user = arena_copy_padded(&request->arena, request_unescape(request, request->argument)),
			.answer = arena_text(&request->arena, ANSWER_BYTES)};
	if (!forgetting || !forgetting->audit || !forgetting->user.data || forgetting->answer.full)
		request_refuse_memory(request);
	else if (read_request(forgetting))
		go_on(forgetting);
}

const struct route admin_people_accounts_routes[] = {
	{ADMIN_ROUTE(HTTP_DELETE, "/admin/people/*/accounts", ACTION_CHANGE_TEAMS, admin_forget_accounts),
		.bounds = BOUNDS_WORKSPACES},
	{0},
};
