/*
 * GET /managed/settings: the company's settings for Claude Code, with those of the caller's team laid over them. They
 * are printed with sorted keys and without spaces, because Claude Code computes their checksum so.
 */
#include "route/serve/local/pages.h"

#include "core/json_write.h"
#include "proto/json/arena.h"
#include "route/control/tenancy/keys.h"
#include "route/routing/deployments/allowed.h"

#include <stdlib.h>

enum { FRAME_BYTES = 256 };

struct overlay {
	const struct json_parser *json; /* views both settings, as the two items of a list */
	struct arena *arena;
	struct text text;
};

/* One of the two may be JSON_NONE. */
struct member {
	struct slice key;
	json_ref below, above;
};

static void print_value(struct overlay *o, json_ref below, json_ref above, bool adds);

/* A team adds to all lists in or below these members, since replacing one would lift a rule of the company. */
static bool only_adds(struct slice key)
{
	static const char *const names[] = {"hooks", "deny", "ask", "deniedMcpServers", "disabledMcpjsonServers",
		"blockedMarketplaces", "denyRead", "denyWrite", "deniedDomains", nullptr};

	return slice_is_among(key, names);
}

static int compare_members(const void *a, const void *b)
{
	return slice_compare(((const struct member *)a)->key, ((const struct member *)b)->key);
}

/* A null counts as unset. */
static json_ref set_member(const struct json_parser *json, json_ref object, struct slice key)
{
	json_ref member = json_is(json, object, JSON_OBJECT) ? json_member(json, object, key) : JSON_NONE;

	return json_is(json, member, JSON_NULL) ? JSON_NONE : member;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as a configuration may be */
static void print_object(struct overlay *o, json_ref below, json_ref above, bool adds)
{
	const struct json_parser *json = o->json;
	size_t most = json_count(json, above) + (below == JSON_NONE ? 0 : json_count(json, below)), count = 0;
	struct member *members = arena_alloc(o->arena, (most + 1) * sizeof(*members));

	if (!members) {
		o->text.full = true;
		return;
	}
	for (json_ref at = json_first(json, above); at != JSON_NONE; at = json_next(json, at))
		if (json_type(json, at) != JSON_NULL)
			members[count++] =
				(struct member){json_key(json, at), set_member(json, below, json_key(json, at)), at};
	for (json_ref at = below == JSON_NONE ? JSON_NONE : json_first(json, below); at != JSON_NONE;
		at = json_next(json, at))
		if (json_type(json, at) != JSON_NULL && set_member(json, above, json_key(json, at)) == JSON_NONE)
			members[count++] = (struct member){json_key(json, at), JSON_NONE, at};
	qsort(members, count, sizeof(*members), compare_members);
	text_char(&o->text, '{');
	for (size_t i = 0; i < count; i++) {
		json_put_key(&o->text, members[i].key);
		print_value(o, members[i].below, members[i].above, adds || only_adds(members[i].key));
	}
	text_char(&o->text, '}');
}

static bool lists(const struct json_parser *json, json_ref list, json_ref item)
{
	for (json_ref at = json_first(json, list); at != JSON_NONE; at = json_next(json, at))
		if (slice_equal(json_raw(json, at), json_raw(json, item)))
			return true;
	return false;
}

/* `except` may be JSON_NONE. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as a configuration may be */
static void print_items(struct overlay *o, json_ref list, json_ref except)
{
	for (json_ref at = json_first(o->json, list); at != JSON_NONE; at = json_next(o->json, at)) {
		if (except != JSON_NONE && lists(o->json, except, at))
			continue;
		json_put(&o->text, NULL);
		print_value(o, JSON_NONE, at, false);
	}
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as a configuration may be */
static void print_value(struct overlay *o, json_ref below, json_ref above, bool adds)
{
	const bool stays = json_is(o->json, below, JSON_OBJECT) || (adds && json_is(o->json, below, JSON_ARRAY));
	const enum json_type type = json_type(o->json, stays ? below : above);

	if (!json_is(o->json, above, type)) /* a value of another kind would take its place */
		above = below;
	if (!stays || above == below)
		below = JSON_NONE;
	if (type == JSON_OBJECT) {
		print_object(o, below, above, adds);
	} else if (type == JSON_ARRAY) {
		text_char(&o->text, '[');
		if (below != JSON_NONE)
			print_items(o, below, JSON_NONE);
		print_items(o, above, below);
		text_char(&o->text, ']');
	} else {
		text_add(&o->text, json_raw(o->json, above));
	}
}

/* NULL data: memory ran out. */
static struct slice lay_over(struct request *request, struct slice company, struct slice team)
{
	const struct iovec pieces[] = {
		iovec_of(SLICE("[")), iovec_of(company), iovec_of(SLICE(",")), iovec_of(team), iovec_of(SLICE("]"))};
	struct json_parser *json = request->worker->json;
	struct overlay o = {json, &request->arena, arena_text(&request->arena, company.size + team.size)};
	json_ref below;

	if (json_parse_pieces(json, &request->arena, pieces, countof(pieces)) < 0)
		return SLICE_NONE;
	below = json_first(json, 0);
	print_value(&o, below, json_next(json, below), false);
	return text_or(&o.text, SLICE_NONE);
}

/* The same settings have the same uuid at each node. */
static void answer(struct request *request, struct slice settings, const uint8_t *sha256)
{
	static const unsigned uuid_parts[] = {4, 2, 2, 2, 6};
	struct text json = arena_text(&request->arena, settings.size + FRAME_BYTES);
	struct response response;
	LOCAL_TEXT(etag, FRAME_BYTES);
	bool is_known;

	text_literal(&etag, "\"sha256:");
	text_hex(&etag, sha256, SECRET_HASH_BYTES);
	text_char(&etag, '"');
	text_append(&json, "{\"checksum\":", text_slice(&etag), ",\"uuid\":");
	for (size_t i = 0, at = 0; i < countof(uuid_parts); at += uuid_parts[i++]) {
		text_char(&json, i ? '-' : '"');
		text_hex(&json, sha256 + at, uuid_parts[i]);
	}
	text_append(&json, "\",\"settings\":", settings, "}\n");
	is_known = slice_equal(request_header(request, SLICE("if-none-match")), text_slice(&etag));
	response_init(&response, request, is_known ? 304 : 200, MEDIA_JSON);
	header_add(&response.headers, SLICE("ETag: "), text_slice(&etag));
	text_literal(&response.headers, "Cache-Control: private, no-cache\r\n");
	if (!is_known)
		response_set_body(&response, request, text_or(&json, SLICE_NONE));
	request_send(request, &response);
}

/* Other workspaces may be other companies. */
static bool people_sign_in_to(const struct request *request, const char *workspace)
{
	const struct caller_settings *callers = &request->settings->access.callers;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		for (unsigned k = 0; k < callers->issuers[i].key_count; k++) {
			const struct key_settings *key = tenant_index_item(request->snapshot->keys, TENANT_KEY,
				slice_of_string(callers->issuers[i].keys[k].key_id));

			if (key && strcmp(key->workspace, workspace) == 0)
				return true;
		}
	return false;
}

/* Claude Code shows only the model that it asked for. After each turn, this reads the last answer in its transcript. */
static const char fallback_hook[] = {
#embed "fallback_hook.json" suffix(, )
	0};

static bool has_fallbacks(const struct request *request)
{
	const struct settings *settings = request->settings;

	for (unsigned i = 0; i < settings->model_count; i++)
		if (settings->models[i].fallback.count)
			return true;
	return routing_defaults(settings, request->workspace, request->key).fallback_chain->count;
}

static void page_settings(struct request *request)
{
	const char *id = request->key->team, *company = request->settings->for_people.agents.claude_code;
	const struct team_settings *team =
		id ? tenant_index_item(request->snapshot->keys, TENANT_TEAM, slice_of_string(id)) : NULL;
	const char *own = team ? team->agents.claude_code : NULL;
	/* Served settings replace the machine's own policy, so the hook alone is no reason to serve any. */
	const bool hooks = request->identifying.personal_key_id && has_fallbacks(request);
	uint8_t sha256[SECRET_HASH_BYTES];
	struct slice settings;

	if ((!company && !own) || !people_sign_in_to(request, request->key->workspace)) {
		page_refuse(request, 404, SLICE("settings_not_found"),
			SLICE("No agents.claude_code is set here, or no sign-in rule leads to this key's workspace."),
			SLICE_NONE);
		return;
	}
	settings = lay_over(request, slice_of_string(company ? company : "{}"), slice_of_string(own ? own : "{}"));
	if (hooks && settings.data)
		settings = lay_over(request, slice_of_string(fallback_hook), settings);
	if (settings.data && secret_hash(settings, sha256))
		answer(request, settings, sha256);
	else
		request_refuse_memory(request);
}

const struct route page_managed_settings_routes[] = {
	{HTTP_GET, SLICE_INIT("/managed/settings"), ACCESS_KEY, UINT32_MAX, .handle = page_settings},
	{0},
};
