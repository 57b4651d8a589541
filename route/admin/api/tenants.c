/*
 * The admin API of keys, teams, workspaces, tokens and the audit log: what of a request the tenancy's thread needs,
 * copied since the client may leave, and its answer.
 */
#include "route/admin/api/admin.h"

#include "route/cluster/write_claims.h"
#include "route/routing/deployments/allowed.h"
#include "route/serve/request/authenticate.h"

#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>

struct admin_ask {
	struct tenancy_ask ask;
	struct request *request;
	struct slice noted;        /* of a note that is stored: the answer */
	struct tenant_walk people; /* of a deleted team or workspace, whose rows are still to delete */
	struct write_claim claim;
	bool has_claim;
};

bool admin_reaches(struct request *request, enum tenant_kind kind, const void *item, enum reach needed)
{
	if (bounds_reach(request->admin.bounds, kind, item) >= needed)
		return true;
	return page_refuse(request, 403, SLICE("out_of_bounds"), SLICE(BOUNDS_REFUSAL), SLICE_NONE);
}

bool admin_read_object(struct request *request, const char *expected)
{
	struct json_parser *json = request->worker->json;

	if (json_try_parse(json, request->http->body) == 0 && json_type(json, 0) == JSON_OBJECT)
		return true;
	return request_refuse_invalid(request, SLICE("invalid_json"),
		slice_of_string(expected ? expected : "The body is not a JSON object."), SLICE_NONE);
}

bool admin_read_if_match(struct request *request, struct tenancy_ask *ask)
{
	const struct slice header = request_header(request, SLICE("if-match"));

	ask->if_match = header.size ? arena_copy(&request->arena, header) : SLICE("");
	return ask->if_match.data;
}

char *admin_etag(struct request *request)
{
	char *etag = arena_zalloc(&request->arena, ETAG_BYTES);

	request->admin.etag = etag;
	return etag;
}

struct slice admin_with_list(struct request *request, struct slice json, const char *name, struct slice items)
{
	const char *end = json.size ? memrchr(json.data, '}', json.size) : NULL;
	struct text text = arena_text(&request->arena, json.size + strlen(name) + items.size + sizeof(",\"\":[]"));

	if (!end)
		return SLICE_NONE;
	text_add(&text, slice_of(json.data, (size_t)(end - json.data)));
	text_format(&text, ",\"%s\":[", name);
	text_append(&text, items, "]}");
	return text_or(&text, SLICE_NONE);
}

/* An entry is a text, or a bound's `match`. Each takes a pass over the models, so only the first ones are checked. */
static void add_unmatched(const struct request *request, json_ref object, struct slice name, struct text *items)
{
	enum { CHECKED_MAX = 64, ENTRY_BYTES = 257 };
	const struct json_parser *json = request->worker->json;
	json_ref list = json_member(json, object, name);
	unsigned count = 0;

	if (!json_is(json, list, JSON_ARRAY))
		return;
	for (json_ref m = json_first(json, list); m != JSON_NONE && count++ < CHECKED_MAX; m = json_next(json, m)) {
		char entry[ENTRY_BYTES] = "";
		struct text text = text_over(entry, sizeof(entry) - 1);
		json_ref match = json_type(json, m) == JSON_OBJECT ? json_member(json, m, SLICE("match")) : m;

		if (match == JSON_NONE || json_type(json, match) != JSON_STRING)
			continue;
		text_add(&text, json_string(json, match));
		if (!model_entry_is_idle(request->snapshot->model_index, entry))
			continue;
		text_append(items, items->size ? "," : "", json_raw(json, match));
	}
}

/* The entries that match no model, of the lists that a change of a key, a team or a workspace has set. */
static struct slice unmatched_models(struct request *request, const struct tenancy_ask *ask)
{
	enum { BODY_BYTES_MAX = 64 * 1024 };
	struct json_parser *json = request->worker->json;
	struct text items;
	json_ref routing, users;

	if ((ask->verb != TENANCY_CREATE && ask->verb != TENANCY_UPDATE) ||
		(ask->kind != TENANT_KEY && ask->kind != TENANT_TEAM && ask->kind != TENANT_WORKSPACE) ||
		ask->body.size > BODY_BYTES_MAX || json_try_parse(json, ask->body) < 0 ||
		json_type(json, 0) != JSON_OBJECT)
		return SLICE_NONE;
	items = arena_text(&request->arena, ask->body.size);
	routing = json_member(json, 0, SLICE("routing"));
	add_unmatched(request, 0, SLICE("models"), &items);
	add_unmatched(request, routing, SLICE("allowed_models"), &items);
	add_unmatched(request, routing, SLICE("blocked_models"), &items);
	add_unmatched(request, json_member(json, 0, SLICE("budget")), SLICE("models"), &items);
	users = json_member(json, 0, SLICE("users"));
	if (json_is(json, users, JSON_OBJECT))
		add_unmatched(request, json_member(json, users, SLICE("budget")), SLICE("models"), &items);
	return text_or(&items, SLICE_NONE);
}

static void answer(struct request *request, const struct tenancy_ask *ask, struct slice noted)
{
	struct slice json = noted.data && ask->status == 200 ? noted : slice_of(ask->answer, ask->answer_bytes);
	struct slice unmatched;

	if (!json.data) {
		page_refuse_ask(request, ask);
		return;
	}
	if (ask->etag[0])
		request->admin.etag = ask->etag;
	unmatched = unmatched_models(request, ask);
	if (unmatched.size)
		json = admin_with_list(request, json, "unmatched_models", unmatched);
	if (ask->replication.unconfirmed)
		json = admin_with_list(request, json, "unconfirmed", slice_of_string(ask->replication.unconfirmed));
	else if (ask->answer)
		json = arena_copy(&request->arena, json);
	request_answer(request, ask->status, MEDIA_JSON, json);
}

static void free_answer(struct tenancy_ask *ask)
{
	if (ask->answer)
		explicit_bzero(ask->answer, ask->answer_bytes);
	free(ask->answer);
	free(ask->replication.unconfirmed);
}

/*
 * People's settings have ended with their team or workspace. Their rows are deleted after the response, one at a time,
 * so that other changes get their turn. A row that a failure or a stop leaves behind has no effect.
 */
static void delete_next_person(struct tenancy_ask *ask)
{
	struct admin_ask *whole = container_of(ask, struct admin_ask, ask);
	const struct services *services = whole->request->worker->services;

	free_answer(ask);
	if (ask->status != 200 || atomic_load(&services->draining) || !tenant_walk_next(&whole->people)) {
		request_release(whole->request);
		return;
	}
	ask->done = delete_next_person;
	ask->kind = TENANT_PERSON;
	ask->if_match = SLICE_NONE;
	ask->id = whole->people.after;
	tenancy_ask_start(services->tenancy, ask);
}

static void conclude(struct tenancy_ask *ask);

static void on_claim_given(struct cluster_call *call)
{
	free(call->reply);
	conclude(&container_of(call, struct admin_ask, claim.call)->ask);
}

static void conclude(struct tenancy_ask *ask)
{
	struct admin_ask *whole = container_of(ask, struct admin_ask, ask);
	struct request *request = whole->request;

	if (CONFIG(CLUSTER) && whole->has_claim) {
		whole->has_claim = false;
		write_claim_give(&whole->claim, request->worker->services->cluster, on_claim_given);
		return;
	}
	if (ask->status != 200 && ask->verb == TENANCY_NOTE && ask->note.undo)
		ask->note.undo(request, &ask->note);
	if (!request->gone)
		answer(request, ask, whole->noted);
	if (ask->verb == TENANCY_REMOVE && (ask->kind == TENANT_TEAM || ask->kind == TENANT_WORKSPACE)) {
		whole->people = tenant_members(request->snapshot->keys, TENANT_PERSON, ask->kind, ask->id);
		delete_next_person(ask);
		return;
	}
	free_answer(ask);
	request_release(request);
}

/*
 * Raises that have ended are deleted only when they fill a limited admin's share: one at a time, until the change fits.
 * In a cluster, a deletion wins over another node's change of the same moment, so none happens without need.
 */
struct making_room {
	struct tenancy_ask deletion;
	struct admin_ask *refused;
};

static void on_room_made(struct tenancy_ask *deletion)
{
	struct making_room *room = container_of(deletion, struct making_room, deletion);
	struct tenancy_ask *ask = &room->refused->ask;
	const struct services *services = room->refused->request->worker->services;

	if (deletion->status == 200 && !atomic_load(&services->draining)) {
		free_answer(ask);
		tenancy_ask_start(services->tenancy, ask);
	} else {
		conclude(ask);
	}
	free_answer(deletion);
	free(room);
}

static void answered(struct tenancy_ask *ask)
{
	bool lacks_room = ask->status == 409 && ask->actor.bounds && slice_equal(ask->code, SLICE("too_many"));
	struct making_room *room = lacks_room ? malloc(sizeof(*room)) : NULL;

	if (!room) {
		conclude(ask);
		return;
	}
	room->refused = container_of(ask, struct admin_ask, ask);
	room->deletion = (struct tenancy_ask){.shard = ask->shard,
		.done = on_room_made,
		.actor = ask->actor,
		.verb = TENANCY_REMOVE,
		.kind = TENANT_PERSON,
		.id = SLICE("")};
	tenancy_ask_start(room->refused->request->worker->services->tenancy, &room->deletion);
}

struct admin_ask *admin_ask_make(struct request *request)
{
	struct admin_ask *ask = arena_zalloc(&request->arena, sizeof(*ask));

	if (!ask)
		return NULL;
	ask->request = request;
	ask->ask.shard = request->worker->shard;
	ask->ask.done = answered;
	request_actor(request, &ask->ask.actor);
	return ask;
}

/* A member that does not reply holds up no change. */
static void on_claim_taken(struct cluster_call *call)
{
	struct admin_ask *ask = container_of(call, struct admin_ask, claim.call);

	free(call->reply);
	ask->has_claim = call->result == 0;
	ask->ask.is_outrun = call->result == -EBUSY;
	tenancy_ask_start(ask->request->worker->services->tenancy, &ask->ask);
}

static void start(struct request *request, struct admin_ask *ask)
{
	const struct services *services = request->worker->services;
	const struct slice id = ask->ask.id;
	struct slice etag = ask->ask.if_match;

	slice_cut(&etag, '"'); /* It may be weak, and `*` names no version. */
	request_hold(request);
	if (CONFIG(CLUSTER) && services->cluster && etag.size && request->route->method != HTTP_GET)
		write_claim_take(&ask->claim, services->cluster, request->worker->shard,
			XXH64(etag.data, etag.size, XXH64(id.size ? id.data : "", id.size, 0)), on_claim_taken);
	else
		tenancy_ask_start(services->tenancy, &ask->ask);
}

static void ask_tenancy(struct request *request, struct slice body)
{
	struct admin_ask *ask = admin_ask_make(request);

	if (!ask) {
		request_refuse_memory(request);
		return;
	}
	ask->ask.verb = request->route->verb;
	if (ask->ask.verb == TENANCY_SECTION)
		ask->ask.section = request->route->subject;
	else
		ask->ask.kind = request->route->subject;
	ask->ask.unsets_person = ask->ask.kind == TENANT_PERSON && request->route->method == HTTP_DELETE;
	ask->ask.id = request_unescape(request, request->argument);
	if (ask->ask.kind == TENANT_PROJECT)
		tenancy_split_endpoint(&ask->ask);
	ask->ask.query = arena_copy(&request->arena, request->http->head.query);
	ask->ask.body = arena_copy_padded(&request->arena, body);
	ask->ask.idempotency_key = arena_copy(&request->arena, request_header(request, SLICE("idempotency-key")));
	if (ask->ask.query.data && ask->ask.body.data && ask->ask.idempotency_key.data && admin_read_if_match(request, &ask->ask))
		start(request, ask);
	else
		request_refuse_memory(request);
}

void admin_tenancy(struct request *request)
{
	ask_tenancy(request, request->http->body);
}

static void unset_person(struct request *request)
{
	ask_tenancy(request, SLICE("{\"budget\":null,\"limits\":null,\"until\":null,\"disabled\":null}"));
}

void admin_workspace_update(struct request *request, struct slice id, struct slice body)
{
	struct admin_ask *ask = admin_ask_make(request);

	if (!ask) {
		request_refuse_memory(request);
		return;
	}
	ask->ask.verb = TENANCY_UPDATE;
	ask->ask.kind = TENANT_WORKSPACE;
	ask->ask.id = id;
	ask->ask.query = SLICE("");
	ask->ask.body = arena_copy_padded(&request->arena, body);
	if (ask->ask.body.data && admin_read_if_match(request, &ask->ask))
		start(request, ask);
	else
		request_refuse_memory(request);
}

void admin_ask_note(struct admin_ask *ask, const struct tenancy_note *note, struct slice answer)
{
	ask->noted = answer;
	ask->ask.verb = TENANCY_NOTE;
	ask->ask.note = *note;
	start(ask->request, ask);
}

void admin_ask_composed(struct admin_ask *ask, const struct tenancy_ask *change, struct slice answer)
{
	ask->noted = answer;
	ask->ask.verb = change->verb;
	ask->ask.section = change->section;
	ask->ask.kind = change->kind;
	ask->ask.id = change->id;
	ask->ask.query = SLICE("");
	ask->ask.compose = change->compose;
	ask->ask.context = change->context;
	start(ask->request, ask);
}

void admin_note(struct request *request, const struct tenancy_note *note, struct slice answer)
{
	struct admin_ask *ask = admin_ask_make(request);

	if (ask) {
		admin_ask_note(ask, note, answer);
		return;
	}
	if (note->undo)
		note->undo(request, note);
	request_refuse_memory(request);
}

#define TENANT_ROUTE(method, path, kind, what, action)                                                                 \
	ADMIN_ROUTE(HTTP_##method, path, ACTION_##action, admin_tenancy), .subject = TENANT_##kind,                    \
									  .verb = TENANCY_##what

const struct route admin_tenants_routes[] = {
	{TENANT_ROUTE(GET, "/admin/keys", KEY, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/keys", KEY, CREATE, CHANGE_KEYS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(GET, "/admin/keys/*", KEY, SHOW, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(PATCH, "/admin/keys/*", KEY, UPDATE, CHANGE_KEYS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(DELETE, "/admin/keys/*", KEY, REMOVE, CHANGE_KEYS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/keys/*/rotate", KEY, ROTATE, CHANGE_KEYS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(GET, "/admin/teams", TEAM, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/teams", TEAM, CREATE, CHANGE_TEAMS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/teams/*", TEAM, SHOW, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(PATCH, "/admin/teams/*", TEAM, UPDATE, CHANGE_TEAMS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(DELETE, "/admin/teams/*", TEAM, REMOVE, CHANGE_TEAMS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/workspaces", WORKSPACE, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/workspaces", WORKSPACE, CREATE, CHANGE_WORKSPACES)},
	{TENANT_ROUTE(GET, "/admin/workspaces/*", WORKSPACE, SHOW, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(PATCH, "/admin/workspaces/*", WORKSPACE, UPDATE, CHANGE_WORKSPACES), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(DELETE, "/admin/workspaces/*", WORKSPACE, REMOVE, CHANGE_WORKSPACES), .bounds = BOUNDS_REFUSED},
	{TENANT_ROUTE(GET, "/admin/connections", CONNECTION, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/connections", CONNECTION, CREATE, CHANGE_CONNECTIONS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/connections/*", CONNECTION, SHOW, VIEW_TENANTS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(PATCH, "/admin/connections/*", CONNECTION, UPDATE, CHANGE_CONNECTIONS),
		.bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(DELETE, "/admin/connections/*", CONNECTION, REMOVE, CHANGE_CONNECTIONS),
		.bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/projects", PROJECT, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/projects", PROJECT, CREATE, CHANGE_PROJECTS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/projects/**", PROJECT, SHOW, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(PUT, "/admin/projects/**", PROJECT, PUT, CHANGE_PROJECTS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(PATCH, "/admin/projects/**", PROJECT, UPDATE, CHANGE_PROJECTS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(DELETE, "/admin/projects/**", PROJECT, REMOVE, CHANGE_PROJECTS), .bounds = BOUNDS_WORKSPACES},
	{TENANT_ROUTE(GET, "/admin/tokens", TOKEN, LIST, VIEW_TOKENS)},
	{TENANT_ROUTE(POST, "/admin/tokens", TOKEN, CREATE, CHANGE_TOKENS)},
	{TENANT_ROUTE(GET, "/admin/tokens/*", TOKEN, SHOW, VIEW_TOKENS), .bounds = BOUNDS_REFUSED},
	{TENANT_ROUTE(DELETE, "/admin/tokens/*", TOKEN, REMOVE, CHANGE_TOKENS)},
	{TENANT_ROUTE(GET, "/admin/personal-keys", PERSONAL_KEY, LIST, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(GET, "/admin/personal-keys/*", PERSONAL_KEY, SHOW, VIEW_TENANTS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(DELETE, "/admin/personal-keys/*", PERSONAL_KEY, REMOVE, CHANGE_KEYS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(PATCH, "/admin/people/*", PERSON, UPDATE, CHANGE_TEAMS), .bounds = BOUNDS_TENANTS},
	{TENANT_ROUTE(POST, "/admin/people/*/link", LINK, LINK, CHANGE_TEAMS)},
	{TENANT_ROUTE(POST, "/admin/people/*/part", LINK, PART, CHANGE_TEAMS)},
	{ADMIN_ROUTE(HTTP_DELETE, "/admin/people/*", ACTION_CHANGE_TEAMS, unset_person), .subject = TENANT_PERSON,
		.verb = TENANCY_UPDATE, .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/audit", ACTION_VIEW_AUDIT, admin_audit), .bounds = BOUNDS_TENANTS},
	{0},
};
