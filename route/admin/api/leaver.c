/*
 * The routes for somebody who leaves. DELETE /admin/people/{id}/accounts forgets their accounts at the MCP servers of a
 * workspace, one by one. POST /admin/people/{id}/offboard does so for all their ids after the tenancy's change, which
 * puts the accounts out of use, and so does SCIM.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/admin/api/scim.h"
#include "route/control/tenancy/bounds.h"
#include "route/serve/accounts/accounts.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/text.h"

#include <stdlib.h>

enum { ANSWER_BYTES = 1024 };

struct forgetting {
	struct account_ask ask;
	struct request *request;
	struct admin_ask *audit;
	const struct workspace_settings *workspace; /* NULL: all of the admin's */
	struct slice user;                          /* as the path has it; a NUL follows it */
	struct trie ids;                            /* whose accounts are to go */
	struct slice id;                            /* the one at hand; a NUL follows it */
	unsigned project, server;                   /* the next to look at */
	uint64_t deleted;
	const char *last_workspace; /* in which one was deleted */
	struct text answer;
	struct tenancy_ask offboarding; /* which came first, if it has an answer */
	/* For SCIM. */
	leavers_forgotten *done;
	void *context;
};

/* False: no server is left. */
static bool find_next_server(struct forgetting *forgetting)
{
	const struct settings *settings = forgetting->request->settings;
	struct account_ask *ask = &forgetting->ask;

	for (; forgetting->project < settings->project_count; forgetting->project++, forgetting->server = 0) {
		ask->project = &settings->projects[forgetting->project];
		if (forgetting->workspace ? strcmp(ask->project->workspace, forgetting->workspace->id) != 0
					  : !bounds_cover(forgetting->request->admin.bounds,
						    slice_of_string(ask->project->workspace), SLICE_NONE))
			continue;
		while (forgetting->server < ask->project->server_count) {
			ask->server = &ask->project->servers[forgetting->server++];
			if (ask->server->upstream.credential.identity.source == SOURCE_USER_OAUTH)
				return true;
		}
	}
	return false;
}

static void free_answer(struct tenancy_ask *ask)
{
	free(ask->answer);
	free(ask->replication.unconfirmed);
}

/* The tenancy's answer with what only this thread knows. NULL data: out of memory. */
static struct slice print_offboarded(struct forgetting *forgetting, bool has_forgotten_all)
{
	struct request *request = forgetting->request;
	struct tenancy_ask *ask = &forgetting->offboarding;
	const struct slice unconfirmed = slice_of_string(ask->replication.unconfirmed);
	struct text json = arena_text(&request->arena, ask->answer_bytes + unconfirmed.size + ANSWER_BYTES);

	text_add(&json, slice_of(ask->answer, ask->answer_bytes - strlen("]}")));
	if (!has_forgotten_all)
		text_literal(&json,
			",{\"kind\":\"accounts\",\"id\":null,\"message\":\"Some of their accounts at MCP servers "
			"are still stored, and would work if they were enabled. Offboard them again.\"}");
	text_char(&json, ']');
	json_put_u64(&json, "forgotten_accounts", forgetting->deleted);
	if (unconfirmed.data)
		text_append(&json, ",\"unconfirmed\":[", unconfirmed, "]");
	text_char(&json, '}');
	free_answer(ask);
	return text_or(&json, SLICE_NONE);
}

static void conclude(struct forgetting *forgetting, bool has_forgotten_all)
{
	struct text *json = &forgetting->answer;
	const bool offboards = forgetting->offboarding.answer;
	const char *workspace = forgetting->workspace ? forgetting->workspace->id : NULL;
	struct slice answer = offboards ? print_offboarded(forgetting, has_forgotten_all) : SLICE_NONE;

	if (offboards && (!forgetting->deleted || !answer.data)) {
		if (!forgetting->request->gone)
			request_answer(forgetting->request, 200, MEDIA_JSON, answer);
		return;
	}
	text_char(json, '{');
	json_put_string(json, "workspace", workspace);
	json_put_text(json, "id", forgetting->user);
	json_put_u64(json, "deleted", forgetting->deleted);
	text_char(json, '}');
	admin_ask_note(forgetting->audit,
		&(struct tenancy_note){.kind = "person",
			.verb = "forget_accounts",
			.object = forgetting->user,
			.after = text_slice(json),
			.workspace = workspace ? workspace : forgetting->last_workspace},
		offboards ? answer : text_slice(json));
}

/* `why` is NULL if all accounts are forgotten. */
static void end(struct forgetting *forgetting, const char *why)
{
	struct request *request = forgetting->request;

	trie_fini(&forgetting->ids);
	if (forgetting->done)
		forgetting->done(forgetting->context, !why);
	else if (!why || forgetting->offboarding.answer)
		conclude(forgetting, !why);
	else if (!request->gone)
		request_refuse_overloaded(request, SLICE("overloaded"),
			arena_format(&request->arena, SLICE(""), "Some accounts may be left: %s. Try again.", why));
}

/* It goes on when the client has left, so that what was forgotten is in the audit log. */
static void go_on(struct forgetting *forgetting)
{
	while (!CONFIG(MCP_GATEWAY) || !forgetting->id.size || !find_next_server(forgetting)) {
		const struct trie_entry *next = trie_after(&forgetting->ids, forgetting->id);

		forgetting->id = next ? arena_copy(&forgetting->request->arena, next->name) : SLICE_NONE;
		forgetting->project = forgetting->server = 0;
		if (!forgetting->id.data) {
			end(forgetting, next ? "memory is out" : NULL);
			return;
		}
	}
	forgetting->ask.id = account_id_of(NULL, forgetting->id.data, forgetting->ask.server);
	request_hold(forgetting->request);
	account_ask_start(forgetting->request->worker->services->accounts, &forgetting->ask);
}

static void on_forgotten(struct account_ask *ask)
{
	struct forgetting *forgetting = container_of(ask, struct forgetting, ask);
	struct request *request = forgetting->request;

	forgetting->deleted += ask->was_connected;
	if (ask->was_connected)
		forgetting->last_workspace = ask->project->workspace;
	if (ask->result == 0)
		go_on(forgetting);
	else
		end(forgetting, ask->why);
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

/* NULL: refused. */
static struct forgetting *make_forgetting(struct request *request)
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
	if (forgetting && forgetting->audit && forgetting->user.data && !forgetting->answer.full)
		return forgetting;
	request_refuse_memory(request);
	return NULL;
}

static void admin_forget_accounts(struct request *request)
{
	struct forgetting *forgetting = make_forgetting(request);

	if (!forgetting || !read_request(forgetting))
		return;
	if (trie_put(&forgetting->ids, forgetting->user, NULL, NULL))
		go_on(forgetting);
	else
		request_refuse_memory(request);
}

/* ---- SCIM's leavers ---- */

void admin_forget_leavers(struct request *request, const struct trie *people, leavers_forgotten *done, void *context)
{
	const bool has_work = CONFIG(MCP_GATEWAY) && people->count;
	struct forgetting *forgetting = has_work ? arena_alloc(&request->arena, sizeof(*forgetting)) : NULL;

	if (!forgetting) {
		done(context, !has_work);
		return;
	}
	*forgetting = (struct forgetting){.ask = {.shard = request->worker->shard,
						  .done = on_forgotten,
						  .verb = ACCOUNT_FORGET,
						  .snapshot = request->snapshot},
		.request = request,
		.ids = trie_share(people),
		.done = done,
		.context = context};
	go_on(forgetting);
}

/* ---- offboarding ---- */

/* Accounts belong to no team, so they stay when a person leaves only a team. */
static void find_left_workspace(struct forgetting *forgetting, struct slice query)
{
	struct request *request = forgetting->request;
	struct slice name, value;

	while (request_next_parameter(request, &query, &name, &value)) {
		if (slice_equal(name, SLICE("workspace")))
			forgetting->workspace = tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, value);
		if (!forgetting->workspace || slice_equal(name, SLICE("team")))
			trie_fini(&forgetting->ids);
	}
}

static void on_offboarded(struct tenancy_ask *ask)
{
	struct forgetting *forgetting = container_of(ask, struct forgetting, offboarding);
	struct request *request = forgetting->request;

	if (ask->answer) {
		find_left_workspace(forgetting, ask->query);
		go_on(forgetting);
	} else {
		trie_fini(&forgetting->ids);
		free_answer(ask);
		if (!request->gone)
			page_refuse_ask(request, ask);
	}
	request_release(request);
}

void admin_offboard(struct request *request, struct slice trail)
{
	struct forgetting *forgetting = make_forgetting(request);
	struct tenancy_ask *ask = forgetting ? &forgetting->offboarding : NULL;

	if (!ask)
		return;
	*ask = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_offboarded,
		.verb = TENANCY_OFFBOARD,
		.kind = TENANT_PERSON,
		.id = forgetting->user,
		.query = arena_copy(&request->arena, request->http->head.query),
		.trail = trail,
		.offboarded = &forgetting->ids};
	if (!ask->query.data || !trail.data || !admin_read_if_match(request, ask)) {
		request_refuse_memory(request);
		return;
	}
	request_actor(request, &ask->actor);
	request_hold(request);
	tenancy_ask_start(request->worker->services->tenancy, ask);
}

static void offboard_alone(struct request *request)
{
	admin_offboard(request, SLICE(""));
}

const struct route admin_leaver_routes[] = {
	{ADMIN_ROUTE(HTTP_DELETE, "/admin/people/*/accounts", ACTION_CHANGE_TEAMS, admin_forget_accounts),
		.bounds = BOUNDS_WORKSPACES},
	{ADMIN_ROUTE(HTTP_POST, "/admin/people/*/offboard", ACTION_CHANGE_TEAMS, offboard_alone),
		.bounds = BOUNDS_TENANTS},
	{0},
};

const struct route admin_trail_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/people/*/offboard", ACTION_CHANGE_TEAMS, admin_tenancy),
		.subject = TENANT_PERSON, .verb = TENANCY_TRAIL, .bounds = BOUNDS_TENANTS},
	{0},
};
