/* Questions: what is asked by id or as a list, refusals, and memory for answers. */
#include "route/control/tenancy/internal.h"

#include "route/control/tenancy/audit/trail.h"
#include "route/control/tenancy/shown_urls.h"
#include "route/settings/projects.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { ANSWER_BYTES_FIRST = 16384, ANSWER_BYTES_MAX = 16 << 20, LIST_DEFAULT = 100, LIST_MAX = 1000 };
enum { SEARCH_BYTES_MAX = 256, SEARCHED_A_PAGE = 20000 /* changes and new users wait meanwhile */ };

bool tenancy_refuse(
	struct tenancy_ask *ask, unsigned status, struct slice code, const char *param, const char *format, ...)
{
	va_list arguments;

	if (ask->answer)
		explicit_bzero(ask->answer, ask->answer_bytes); /* it may hold a secret */
	free(ask->answer);
	ask->answer = NULL;
	ask->status = status;
	ask->code = code;
	snprintf(ask->param, sizeof(ask->param), "%s", param ? param : "");
	va_start(arguments, format);
	vsnprintf(ask->message, sizeof(ask->message), format, arguments);
	va_end(arguments);
	return false;
}

void tenancy_refuse_memory(struct tenancy_ask *ask)
{
	tenancy_refuse(ask, 503, SLICE("out_of_memory"), NULL,
		"The gateway is out of memory. Nothing was changed; try again in a moment.");
}

void tenancy_refuse_not_everywhere(struct tenancy_ask *ask)
{
	tenancy_refuse(ask, 503, SLICE("not_everywhere"), NULL,
		"The change is stored, but the gateway ran out of memory while applying it. Try again.");
}

void tenancy_refuse_unknown(struct tenancy_ask *ask)
{
	const char *name = ask->kind == TENANT_PERSONAL_KEY ? "personal-key" : tenant_shapes[ask->kind].name;

	tenancy_refuse(ask, 404, slice_of_string(tenant_shapes[ask->kind].not_found_code), "id",
		"No %s has this id. GET /admin/%ss lists them.", name, name);
}

bool tenancy_print_answer(const struct tenancy *tenancy, struct tenancy_ask *ask, unsigned status, tenancy_print *print,
	const void *context)
{
	for (size_t capacity = ANSWER_BYTES_FIRST; capacity <= ANSWER_BYTES_MAX; capacity *= 4) {
		struct text text = text_over(malloc(capacity), capacity);

		if (!text.data)
			break;
		print(tenancy, context, &text);
		if (!text.full) {
			ask->status = status;
			ask->answer = text.data;
			ask->answer_bytes = text.size;
			return true;
		}
		free(text.data);
	}
	return tenancy_refuse(ask, 503, SLICE("out_of_memory"), NULL,
		"The gateway is out of memory for this response. Ask for fewer with limit.");
}

const void *tenancy_find(const struct tenancy *tenancy, const struct tenancy_ask *ask)
{
	return bounds_item(ask->actor.bounds, tenancy->config->tenants, ask->kind, ask->id);
}

/* Takes the place from the query as a change does, which refuses what is wrong with it. */
static void find_person_etag(const struct tenant_index *index, struct tenancy_ask *ask)
{
	struct person_place place = {.user = ask->id};
	struct slice rest = ask->query, name, value;
	const struct team_settings *team;

	while (tenancy_next_parameter(&rest, &name, &value))
		*(slice_equal(name, SLICE("team")) ? &place.team : &place.workspace) = value;
	team = place.team.data ? bounds_item(ask->actor.bounds, index, TENANT_TEAM, place.team) : NULL;
	if (!place.workspace.data)
		place.workspace = bounds_default_workspace(ask->actor.bounds, team);
	if (bounds_cover(ask->actor.bounds, place.workspace, place.team))
		etag_of_person(people_find(&index->people, place), ask->etag);
}

void tenancy_find_etag(const struct tenancy *tenancy, struct tenancy_ask *ask)
{
	const void *item;

	ask->etag[0] = '\0';
	if (ask->verb == TENANCY_SECTION)
		etag_of_section(tenancy->config->settings, ask->section, ask->etag);
	else if (ask->kind == TENANT_PERSON && ask->verb != TENANCY_REMOVE)
		find_person_etag(tenancy->config->tenants, ask);
	else if (!ask->id.size || !(item = tenancy_find(tenancy, ask)))
		return;
	else if (ask->part.size)
		etag_of_endpoint(item, ask->part, ask->etag);
	else
		etag_of_tenant(ask->kind, item, ask->etag);
}

void tenancy_shorten_urls(
	const struct tenancy_ask *ask, const void *item, bool declared, struct text *json, size_t from)
{
	enum reach reach = bounds_reach(ask->actor.bounds, ask->kind, item);
	enum whole_urls whole = whole_urls_of(ask->actor.role, ask->kind, declared);

	/* Of their own team or workspace, a limited admin changes the alerts, but not the hooks. */
	if (whole != WHOLE_URLS_NONE && reach != REACH_FULL)
		whole = reach == REACH_BINDING ? WHOLE_URLS_OF_ALERTS : WHOLE_URLS_NONE;
	urls_shorten(json, from, whole);
}

void tenancy_print_tenant(const struct tenancy *tenancy, enum tenant_kind kind, const void *item,
	const struct tenant *stored, struct text *json)
{
	struct tenant *whole = NULL;

	if (stored && stored->abridged && !json->full) {
		whole = tenant_read_whole(stored, tenancy->store, tenancy->json);
		json->full = !whole;
	}
	if (whole)
		whole->item.key.disabled = ((const struct key_settings *)item)->disabled;
	tenant_print(kind, whole ? &whole->item : item, stored, tenancy_wall_ns(tenancy), json);
	tenant_give(&whole);
}

static void print_item(const struct tenancy *tenancy, const struct tenancy_ask *ask, const void *item, struct text *text)
{
	enum tenant_kind kind = ask->kind;
	size_t from = text->size;
	struct slice id = slice_of_string(tenant_id_of(&tenant_shapes[kind], item));
	const struct tenant *stored = tenancy_stored(tenancy, kind, id);

	text_char(text, '{');
	tenancy_print_tenant(tenancy, kind, item, stored, text);
	text_char(text, '}');
	tenancy_shorten_urls(ask, item, !stored, text, from);
}

static void print_shown(const struct tenancy *tenancy, const void *ask, struct text *text)
{
	print_item(tenancy, ask, tenancy_find(tenancy, ask), text);
}

static void show(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	if (tenancy_find(tenancy, ask))
		tenancy_print_answer(tenancy, ask, 200, print_shown, ask);
	else
		tenancy_refuse_unknown(ask);
}

/* ---- lists ---- */

enum { IDS_MAX = 100, IDS_BYTES_MAX = 8192 };

struct list_query {
	const struct tenancy_ask *ask;
	enum tenant_kind kind;
	struct slice workspace, team, status, project_kind, cursor; /* NULL data: any */
	char search[SEARCH_BYTES_MAX + 1];                         /* empty: any */
	char user[SEARCH_BYTES_MAX + 1];                           /* likewise */
	struct slice ids; /* of keys, with commas between, in `ids_memory`; NULL data: any */
	char ids_memory[IDS_BYTES_MAX];
	struct slice searched; /* the last id of a page that ended before it was full; NULL data: none */
	unsigned limit;
	const void *items[LIST_MAX + 1]; /* one beyond the page tells that there are more */
	unsigned count;
};

static bool same(struct slice wanted, const char *value)
{
	return !wanted.data || (value && slice_equal(wanted, slice_of_string(value)));
}

static bool has_text(const struct key_settings *key, const char *text)
{
	const char *prefix = container_of(key, struct tenant, item.key)->meta.secret_prefix;

	return !text[0] || strcasestr(key->name, text) || (key->user && strcasestr(key->user, text)) ||
	       !strncasecmp(key->id, text, strlen(text)) ||
	       (prefix && !strncmp(prefix, text, strlen(text)));
}

static bool matches(const struct tenancy *tenancy, const struct list_query *query, const void *item)
{
	const struct tenant_shape *shape = &tenant_shapes[query->kind];
	const struct key_settings *key = item;

	if (!same(query->workspace, tenant_workspace_of(shape, item)))
		return false;
	if (query->user[0] && !person_is_same(&tenancy->config->tenants->people.ids, slice_of_string(query->user),
				      slice_of_string(tenant_owner_of(query->kind, item))))
		return false;
	if (query->kind == TENANT_PERSONAL_KEY)
		return same(query->team, ((const struct personal_key_settings *)item)->team);
	if (query->kind == TENANT_PROJECT)
		return same(query->project_kind, project_kind_names[((const struct project_settings *)item)->kind]);
	return query->kind != TENANT_KEY ||
	       (has_text(key, query->search) && same(query->team, key->team) &&
		       same(query->status, tenant_key_status(key, tenancy_wall_ns(tenancy))));
}

static void print_list(const struct tenancy *tenancy, const void *context, struct text *text)
{
	const struct list_query *query = context;
	const struct tenant_shape *shape = &tenant_shapes[query->kind];
	unsigned end = query->count > query->limit ? query->limit : query->count;

	text_literal(text, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; i < end; i++) {
		if (i)
			text_char(text, ',');
		print_item(tenancy, query->ask, query->items[i], text);
	}
	text_literal(text, "],\"next_cursor\":");
	if (end < query->count)
		text_json(text, slice_of_string(tenant_id_of(shape, query->items[end - 1])));
	else
		text_json_or_null(text, query->searched);
	text_char(text, '}');
}

bool tenancy_read_limit(struct slice value, unsigned *limit)
{
	uint64_t number;

	if (!slice_decimal(value, 4, &number))
		return false;
	*limit = (unsigned)number;
	return number >= 1 && number <= LIST_MAX;
}

bool tenancy_next_parameter(struct slice *query, struct slice *name, struct slice *value)
{
	while (query->size) {
		*value = slice_cut(query, '&');
		*name = slice_cut(value, '=');
		if (!value->data) /* a name alone has an empty value */
			*value = SLICE("");
		if (name->size)
			return true;
	}
	return false;
}

static bool read_search(struct slice value, char search[static SEARCH_BYTES_MAX + 1])
{
	char decoded[3 * SEARCH_BYTES_MAX];
	size_t size = value.size <= sizeof(decoded) ? text_percent_decode(value, decoded) : SIZE_MAX;

	if (size > SEARCH_BYTES_MAX || memchr(decoded, '\0', size))
		return false;
	*(char *)mempcpy(search, decoded, size) = '\0';
	return true;
}

static bool read_ids(struct slice value, struct list_query *query)
{
	size_t size = value.size <= IDS_BYTES_MAX ? text_percent_decode(value, query->ids_memory) : SIZE_MAX;
	unsigned count = 0;

	if (size > IDS_BYTES_MAX)
		return false;
	query->ids = slice_of(query->ids_memory, size);
	for (struct slice rest = query->ids; rest.size; slice_cut(&rest, ','))
		count++;
	return count <= IDS_MAX;
}

static bool read_query(struct tenancy_ask *ask, struct list_query *query)
{
	static const char expected[] =
		"Lists take limit (1 to 1000) and cursor, and those of teams and keys workspace; of keys "
		"also team, user, ids (up to 100), search (up to 256 bytes) and status (active, disabled, revoked or expired); of projects "
		"kind (endpoints, mcp or http); of personal keys team and user.";
	struct slice rest = ask->query, name, value;
	bool keys = ask->kind == TENANT_KEY, personal = ask->kind == TENANT_PERSONAL_KEY, good = true;
	char param[32];

	while (good && tenancy_next_parameter(&rest, &name, &value)) {
		if (slice_equal(name, SLICE("limit")))
			good = tenancy_read_limit(value, &query->limit);
		else if (slice_equal(name, SLICE("cursor")))
			query->cursor = value;
		else if (slice_equal(name, SLICE("workspace")) && tenant_shapes[ask->kind].workspace_at)
			query->workspace = value;
		else if (slice_equal(name, SLICE("team")) && (keys || personal))
			query->team = value;
		else if (slice_equal(name, SLICE("user")) && (keys || personal))
			good = read_search(value, query->user) && query->user[0];
		else if (slice_equal(name, SLICE("status")) && keys)
			query->status = value;
		else if (slice_equal(name, SLICE("search")) && keys)
			good = read_search(value, query->search);
		else if (slice_equal(name, SLICE("ids")) && keys)
			good = read_ids(value, query);
		else if (slice_equal(name, SLICE("kind")) && ask->kind == TENANT_PROJECT)
			query->project_kind = value;
		else
			good = false;
	}
	if (good)
		return true;
	snprintf(param, sizeof(param), "%.*s", (int)(name.size < 31 ? name.size : 31), name.data);
	return tenancy_refuse(ask, 400, SLICE("invalid_query"), param, "%s", expected);
}

/* They all come on one page, in the order asked. */
static void list_by_ids(struct tenancy *tenancy, struct tenancy_ask *ask, struct list_query *query)
{
	query->limit = IDS_MAX;
	while (query->ids.size) {
		const void *key = bounds_item(
			ask->actor.bounds, tenancy->config->tenants, TENANT_KEY, slice_cut(&query->ids, ','));

		if (key && matches(tenancy, query, key))
			query->items[query->count++] = key;
	}
	tenancy_print_answer(tenancy, ask, 200, print_list, query);
}

static void list(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	struct list_query query = {.ask = ask, .kind = ask->kind, .limit = LIST_DEFAULT};
	struct tenant_walk walk = {.index = tenancy->config->tenants, .kind = ask->kind};
	char person[PERSON_DIGEST_BYTES];
	struct person_id_list ids;
	const void *item;

	if (!read_query(ask, &query))
		return;
	if (query.ids.data) {
		list_by_ids(tenancy, ask, &query);
		return;
	}
	person_list_ids(&walk.index->people.ids, slice_of_string(query.user), &ids);
	if (ids.count == 1)
		walk = tenant_keys_in_any_case(walk.index, ask->kind, query.user, person);
	else if (query.user[0] && ask->kind == TENANT_KEY)
		walk = tenant_owned_keys(walk.index);
	else if (query.team.data && ask->kind == TENANT_KEY)
		walk = tenant_members(walk.index, ask->kind, TENANT_TEAM, query.team);
	else if (query.workspace.data)
		walk = tenant_members(walk.index, ask->kind, TENANT_WORKSPACE, query.workspace);
	walk.after = query.cursor;
	for (unsigned seen = 1; query.count <= query.limit && !query.searched.data &&
				(item = bounds_walk_next(ask->actor.bounds, &walk));
		seen++) {
		if (matches(tenancy, &query, item))
			query.items[query.count++] = item;
		if (query.search[0] && seen == SEARCHED_A_PAGE)
			query.searched = walk.after;
	}
	tenancy_print_answer(tenancy, ask, 200, print_list, &query);
}

void tenancy_work(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	switch (ask->verb) {
	case TENANCY_SHOW:
		if (ask->part.data)
			tenancy_show_endpoints(tenancy, ask);
		else
			show(tenancy, ask);
		tenancy_find_etag(tenancy, ask);
		break;
	case TENANCY_LIST:
		list(tenancy, ask);
		break;
	case TENANCY_AUDIT:
		tenancy_audit_list(tenancy, ask);
		break;
	case TENANCY_TRAIL:
		trail_answer(tenancy, ask);
		break;
	case TENANCY_RETENTION:
		tenancy_sweep_show(tenancy, ask);
		break;
	case TENANCY_SWEEP:
	case TENANCY_CONFIRM_AND_SWEEP:
		tenancy_sweep_ask(tenancy, ask);
		return;
	case TENANCY_NOTE:
		tenancy_audit_note(tenancy, ask);
		return; /* answered, or on its way */
	case TENANCY_CREATE:
	case TENANCY_UPDATE:
	case TENANCY_PUT:
	case TENANCY_REMOVE:
	case TENANCY_ROTATE:
	case TENANCY_OFFBOARD:
	case TENANCY_SCIM:
	case TENANCY_FOLLOW:
	case TENANCY_RELINK:
	case TENANCY_LINK:
	case TENANCY_PART:
	case TENANCY_SECTION:
		tenancy_change(tenancy, ask);
		return; /* likewise */
	}
	tenancy_answer(tenancy, ask);
}
