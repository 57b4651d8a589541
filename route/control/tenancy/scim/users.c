/*
 * A user is kept as they were sent, beside the three attributes that count: userName, externalId and active. A change
 * goes in stages, so that it and the offboarding that follows from it are stored whole or not at all.
 */
#include "route/control/tenancy/scim/users.h"

#include "core/json_write.h"
#include "route/control/tenancy/draft.h"
#include "route/control/tenancy/scim/attributes.h"
#include "route/settings/callers.h"

#include <sys/param.h>

enum { USERS_MAX = 200000, ATTRIBUTES_BYTES_MAX = 16384, EARLIER_NAMES_MAX = 64, PAGE_USERS = 100 };

struct scim_work {
	struct draft *draft;
	struct scim_ask *ask;
	const struct scim_index *index;
	const struct issuer_settings *issuer;
	struct scim_reader reader;
	struct attribute *parameters;
	/* What the response shows. */
	const struct scim_user_settings *users[SCIM_PAGE_USERS_MAX];
	unsigned count;
	uint64_t start, total;
};

static const struct tenant *tenant_of(const struct scim_user_settings *user)
{
	return container_of(user, struct tenant, item.scim_user);
}

static bool refuse_fault(struct scim_work *w)
{
	if (!w->reader.fault || w->draft->memory.failed)
		return draft_refuse_memory(w->draft);
	w->ask->fault = w->reader.fault;
	return draft_refuse(w->draft, strcmp(w->reader.fault, "uniqueness") == 0 ? 409 : 400, SLICE("invalid_value"),
		NULL, "%s", w->reader.detail);
}

/* ---- parameters ---- */

/* Entra ID writes a space as "+". */
static bool read_query(struct scim_work *w)
{
	struct slice rest = w->draft->ask->query, name, value;

	w->parameters = attributes_parse(&w->reader, SLICE("{}"));
	while (w->parameters && tenancy_next_parameter(&rest, &name, &value)) {
		char *spaced = config_copy(w->reader.memory, value), *plain = config_copy(w->reader.memory, value);

		if (!spaced || !plain)
			return false;
		for (char *plus = spaced; (plus = strchr(plus, '+'));)
			*plus = ' ';
		value = slice_of(plain, text_percent_decode(slice_of(spaced, value.size), plain));
		if (!attribute_set(&w->reader, w->parameters, name, JSON_STRING, value))
			return false;
	}
	return w->parameters != NULL;
}

/* A search has lists where a query has commas. NULL data: it is not given. */
static struct slice parameter(const struct scim_work *w, const char *name)
{
	const struct attribute *given = attribute_find(w->parameters, slice_of_string(name));
	struct text joined;

	if (!given || given->type != JSON_ARRAY)
		return given && given->type != JSON_NULL ? given->text : SLICE_NONE;
	joined = config_text(w->reader.memory, w->draft->ask->body.size);
	for (const struct attribute *item = given->first; item; item = item->next)
		text_append(&joined, item->text, ",");
	return text_slice(&joined);
}

/* A negative number counts as 0. */
static bool read_number(struct scim_work *w, const char *name, uint64_t *number)
{
	const struct slice text = parameter(w, name);
	const bool is_negative = slice_starts_with(text, SLICE("-"));

	if (text.data && !slice_decimal(slice_after(text, is_negative), 18, number))
		return scim_fault(&w->reader, "invalidValue", "%s is invalid (expected a whole number).", name);
	*number = is_negative ? 0 : *number;
	return true;
}

/* ---- responses ---- */

static bool set_text(struct scim_reader *reader, struct attribute *object, const char *name, struct slice text)
{
	const char *copy = config_copy(reader->memory, text);

	return copy && attribute_set(reader, object, slice_of_string(name), JSON_STRING, slice_of(copy, text.size));
}

static bool set_time(struct scim_reader *reader, struct attribute *object, const char *name, uint64_t wall_ns)
{
	LOCAL_TEXT(time, 64);

	text_rfc3339(&time, wall_ns);
	return set_text(reader, object, name, text_slice(&time));
}

static bool set_active(struct scim_reader *reader, struct attribute *tree, bool active)
{
	return attribute_set(reader, tree, SLICE("active"), active ? JSON_TRUE : JSON_FALSE,
		active ? SLICE("true") : SLICE("false"));
}

/* Two nodes' changes merge by field, so what counts is laid over what was sent. NULL: out of memory. */
static struct attribute *tree_of(struct scim_reader *reader, const struct scim_user_settings *user)
{
	struct attribute *tree = attributes_parse(reader, slice_of_string(user->attributes));

	for (enum scim_id_from by = 0; tree && by < SCIM_ID_SOURCES; by++)
		if (user->names[by] &&
			!set_text(reader, tree, scim_id_from_names[by], slice_of_string(user->names[by])))
			return NULL;
	return !attribute_find(tree, SLICE("active")) || set_active(reader, tree, user->active) ? tree : NULL;
}

static bool add_meta(const struct scim_work *w, struct scim_reader *reader, struct attribute *tree,
	const struct scim_user_settings *user)
{
	struct attribute *meta = attribute_set(reader, tree, SLICE("meta"), JSON_OBJECT, SLICE(""));
	struct text url = config_text(reader->memory, w->ask->users_url.size + sizeof(user->id));

	text_append(&url, w->ask->users_url, user->id);
	return meta && set_text(reader, meta, "resourceType", SLICE("User")) &&
	       set_time(reader, meta, "created", tenant_of(user)->meta.created_ns) &&
	       set_time(reader, meta, "lastModified", tenant_of(user)->meta.updated_ns) &&
	       set_text(reader, meta, "location", text_slice(&url));
}

static void print_tree(const struct attribute *tree, const char *id, struct text *json)
{
	json_put_object(json, NULL);
	text_literal(json, "\"schemas\":[\"" SCIM_USER_SCHEMA "\"");
	for (const struct attribute *at = tree->first; at; at = at->next)
		if (at->type == JSON_OBJECT && slice_starts_with_nocase(at->name, SLICE("urn:")))
			json_put_text(json, NULL, at->name);
	text_char(json, ']');
	json_put_string(json, "id", id);
	attributes_print_members(tree, json);
	text_char(json, '}');
}

static void print_users(const struct tenancy *tenancy, const void *context, struct text *json)
{
	const struct scim_work *w = context;
	const struct slice wanted = parameter(w, "attributes"), unwanted = parameter(w, "excludedAttributes");

	for (unsigned i = 0; i < w->count && !json->full; i++) {
		struct config_memory memory;
		struct scim_reader reader = {.memory = &memory, .json = tenancy->json};
		struct attribute *tree;

		config_memory_init(&memory, SCRATCH_BYTES_MAX);
		memory.packed = true;
		tree = tree_of(&reader, w->users[i]);
		json->full = !tree || !add_meta(w, &reader, tree, w->users[i]);
		if (!json->full) {
			attributes_choose(tree, wanted, unwanted);
			print_tree(tree, w->users[i]->id, json);
		}
		config_memory_fini(&memory);
	}
}

static void print_list(const struct tenancy *tenancy, const void *context, struct text *json)
{
	const struct scim_work *w = context;

	text_literal(json, "{\"schemas\":[\"" SCIM_LIST_SCHEMA "\"]");
	json_put_u64(json, "totalResults", w->total);
	json_put_u64(json, "startIndex", w->start);
	json_put_u64(json, "itemsPerPage", w->count);
	json_put_array(json, "Resources");
	print_users(tenancy, w, json);
	text_literal(json, "]}");
}

/* ---- finding users ---- */

static const struct scim_user_settings *find_user(const struct scim_work *w, struct slice id)
{
	const struct scim_user_settings *user = tenancy_item(w->draft->tenancy, TENANT_SCIM_USER, id);

	return user && !user->deleted && scim_issuer_of(w->index, user) == w->issuer ? user : NULL;
}

static void add_match(struct scim_work *w, const struct scim_user_settings *user, uint64_t most)
{
	if (user && ++w->total >= w->start && w->count < most)
		w->users[w->count++] = user;
}

static bool find_filtered(struct scim_work *w, struct slice filter, uint64_t most)
{
	struct scim_walk walk = {.index = w->index, .issuer = w->issuer};
	struct slice name;

	if (!scim_read_filter(&w->reader, filter, &name, &walk.name))
		return false;
	if (slice_equal_nocase(name, SLICE("id"))) {
		add_match(w, find_user(w, walk.name), most);
		return true;
	}
	while (walk.by < SCIM_ID_SOURCES && !slice_equal_nocase(name, slice_of_string(scim_id_from_names[walk.by])))
		walk.by++;
	if (walk.by == SCIM_ID_SOURCES)
		return scim_fault(&w->reader, "invalidFilter", "A filter can compare only userName, externalId or id.");
	while (scim_walk_next(&walk))
		add_match(w, walk.at, most);
	return true;
}

static bool list(struct scim_work *w)
{
	struct scim_walk walk = {.index = w->index, .issuer = w->issuer};
	const struct slice filter = parameter(w, "filter");
	uint64_t most = PAGE_USERS;

	if (!read_number(w, "startIndex", &w->start) || !read_number(w, "count", &most))
		return refuse_fault(w);
	w->start = MAX(w->start, 1);
	most = MIN(most, SCIM_PAGE_USERS_MAX);
	if (filter.data && !find_filtered(w, filter, most))
		return refuse_fault(w);
	if (!filter.data) {
		while (w->count < most && scim_walk_next(&walk))
			add_match(w, walk.at, most);
		w->total = w->index->user_counts[w->issuer - w->index->callers->issuers];
	}
	tenancy_print_answer(w->draft->tenancy, w->draft->ask, 200, print_list, w);
	return false;
}

/* ---- reading a change ---- */

static bool is_valid_name(const struct attribute *given)
{
	for (size_t i = 0; i < given->text.size; i++)
		if ((unsigned char)given->text.data[i] < ' ' || given->text.data[i] == 127)
			return false;
	return given->type == JSON_STRING && given->text.size <= SCIM_NAME_BYTES_MAX;
}

/* The last name stays among the earlier ones, unless it only changes its case. False: out of memory. */
static bool rename_user(struct scim_work *w, struct scim_user_settings *user, enum scim_id_from by, char *name)
{
	const struct strings earlier = user->earlier_names[by];
	struct strings *kept = &user->earlier_names[by];
	char *last = user->names[by];

	user->names[by] = name;
	if (!last || slice_equal_nocase(slice_of_string(last), slice_of_string(name)))
		return true;
	*kept = (struct strings){.list = config_alloc(w->reader.memory, earlier.count + 1, sizeof(char *))};
	if (!kept->list)
		return false;
	for (unsigned i = earlier.count >= EARLIER_NAMES_MAX; i < earlier.count; i++)
		if (strcasecmp(earlier.list[i], last) != 0)
			kept->list[kept->count++] = earlier.list[i];
	kept->list[kept->count++] = last;
	return true;
}

static bool take_name(
	struct scim_work *w, const struct attribute *tree, enum scim_id_from by, struct scim_user_settings *user)
{
	const char *attribute = scim_id_from_names[by];
	const struct attribute *given = attribute_find(tree, slice_of_string(attribute));
	struct scim_walk others = {w->index, w->issuer, by, .name = given ? given->text : SLICE_NONE};
	const bool identifies = by == SCIM_FROM_USER_NAME || by == w->issuer->scim.id_from;

	if (!given || given->type == JSON_NULL || (given->type == JSON_STRING && !given->text.size)) {
		if (!identifies)
			return rename_user(w, user, by, NULL);
		return scim_fault(&w->reader, w->ask->verb == SCIM_PATCH && !given ? "mutability" : "invalidValue",
			"%s is missing (it is required%s).", attribute,
			by == SCIM_FROM_USER_NAME ? "" : ", since this issuer's scim.id_from names it");
	}
	if (!is_valid_name(given))
		return scim_fault(&w->reader, "invalidValue",
			"%s is invalid (expected a string of up to %d bytes, without control characters).", attribute,
			SCIM_NAME_BYTES_MAX);
	while (identifies && !draft_same_text(user->names[by], given->text.data) && scim_walk_next(&others))
		if (strcmp(others.at->id, user->id) != 0)
			return scim_fault(
				&w->reader, "uniqueness", "The user %s has this %s.", others.at->id, attribute);
	return rename_user(w, user, by, (char *)(uintptr_t)given->text.data);
}

/* Entra ID sends "False" and "True". A request that says nothing of it neither blocks a user nor lets one in again. */
static bool take_active(struct scim_work *w, struct attribute *tree, struct scim_user_settings *user)
{
	const struct attribute *given = attribute_find(tree, SLICE("active"));

	if (given) {
		user->active = slice_equal_nocase(given->text, SLICE("true"));
		if (!user->active && !slice_equal_nocase(given->text, SLICE("false")))
			return scim_fault(&w->reader, "invalidValue", "active is invalid (expected true or false).");
	}
	return (!given && w->ask->verb == SCIM_PATCH) || set_active(&w->reader, tree, user->active);
}

/* The size of what is of no use here must not keep a leaver active. */
static bool take_attributes(struct scim_work *w, struct attribute *tree, struct scim_user_settings *user)
{
	static const char *const unkept[] = {"schemas", "id", "meta", "password", "groups", NULL};
	struct text json = config_text(w->reader.memory, ATTRIBUTES_BYTES_MAX);

	for (const char *const *name = unkept; *name; name++)
		attribute_remove(tree, slice_of_string(*name));
	text_char(&json, '{');
	attributes_print_members(tree, &json);
	text_char(&json, '}');
	if (!json.full && attributes_parse(&w->reader, text_slice(&json))) /* Patches add up beyond its limits. */
		user->attributes = json.data;
	else if (user->active || !user->attributes || w->draft->memory.failed)
		return scim_fault(&w->reader, "invalidValue", "This user is too large (expected up to %d bytes).",
			ATTRIBUTES_BYTES_MAX);
	return true;
}

/* Two nodes that are sent the same new user choose the same id, so that no twin stays active. */
static void make_id(const struct scim_work *w, struct scim_user_settings *user)
{
	char digest[PERSON_DIGEST_BYTES];
	LOCAL_TEXT(seed, 4 * SCIM_NAME_BYTES_MAX);

	text_append(&seed, w->issuer->url, " ");
	scim_print_lower(slice_of_string(user->names[SCIM_FROM_USER_NAME]), &seed);
	text_char(&seed, '\0');
	tenant_person_digest(seed.data, digest);
	for (;;) {
		memcpy(user->id, digest, sizeof(user->id) - 1);
		if (!tenancy_item(w->draft->tenancy, TENANT_SCIM_USER, slice_of_string(user->id)))
			return;
		tenant_person_digest(user->id, digest);
	}
}

static bool read_user(struct scim_work *w, struct scim_user_settings *user)
{
	struct attribute *body = attributes_parse(&w->reader, w->draft->ask->body), *tree = body;

	if (body && w->ask->verb == SCIM_PATCH) {
		tree = tree_of(&w->reader, user);
		if (tree && !attributes_patch(&w->reader, tree, body))
			return false;
	}
	return tree && take_name(w, tree, SCIM_FROM_USER_NAME, user) &&
	       take_name(w, tree, SCIM_FROM_EXTERNAL_ID, user) && take_active(w, tree, user) &&
	       take_attributes(w, tree, user);
}

/* ---- making it ---- */

static bool offboard(struct scim_work *w, const struct scim_user_settings *before, struct scim_user_settings *user)
{
	struct tenant_index *next = tenant_index_share(draft_index(w->draft));
	struct scim_index *users = next ? &next->people.scim : NULL;
	bool good = next && (!before || scim_index_link(users, before, false)) && scim_index_link(users, user, true);

	good = good ? draft_offboard_scim_user(w->draft, users, user, &w->ask->offboarded)
		    : draft_refuse_memory(w->draft);
	tenant_index_free(next);
	return good;
}

static const char *verb_of(const struct scim_user_settings *before, const struct scim_user_settings *user)
{
	if (!before || user->deleted)
		return before ? "delete" : "create";
	return before->active == user->active ? "update" : user->active ? "activate" : "deactivate";
}

static bool stage_user(struct scim_work *w, const struct scim_user_settings *before, struct scim_user_settings *user)
{
	struct draft *d = w->draft;
	struct tenant *stored = tenancy_stored(d->tenancy, TENANT_SCIM_USER, slice_of_string(user->id));
	struct tenant *borrowed = tenant_of_declared(TENANT_SCIM_USER, user), *after = NULL;

	if (borrowed) {
		borrowed->meta.updated_ns = tenancy_wall_ns(d->tenancy);
		borrowed->meta.created_ns = stored ? stored->meta.created_ns : borrowed->meta.updated_ns;
		borrowed->meta.unknown = stored ? stored->meta.unknown : borrowed->meta.unknown;
		after = tenant_copy(borrowed, d->tenancy->json);
	}
	tenant_give(&borrowed);
	if (!after)
		return draft_refuse_memory(d);
	w->users[w->count++] = &after->item.scim_user; /* The tables keep it from here on. */
	return draft_commit(d, verb_of(before, user), 200, stored, before, after);
}

static bool change(struct scim_work *w, const struct scim_user_settings *before)
{
	struct draft *d = w->draft;
	struct scim_user_settings user = before ? *before : (struct scim_user_settings){.active = true};
	char nothing[] = "{}";

	user.issuer = w->issuer->url;
	if (w->ask->verb == SCIM_DELETE) {
		user.active = false;
		user.deleted = true;
		user.attributes = nothing;
	} else if (!read_user(w, &user)) {
		return refuse_fault(w);
	}
	if (!before && d->tenancy->tables.of[TENANT_SCIM_USER].count >= USERS_MAX)
		return draft_refuse(d, 403, SLICE("too_many"), NULL,
			"There are already %d users, deleted ones included, which is the limit.", USERS_MAX);
	if (!before)
		make_id(w, &user);
	memcpy(w->ask->made_id, user.id, sizeof(user.id));
	d->in_stages = true;
	return draft_end_stages(d,
		draft_link_scim_user(d, before, &user) && offboard(w, before, &user) && stage_user(w, before, &user) &&
			tenancy_print_answer(d->tenancy, d->ask, before ? 200 : 201, print_users, w));
}

/* A reload may have replaced the token while the request was under way. */
static const struct issuer_settings *find_issuer(const struct scim_work *w)
{
	const struct caller_settings *callers = w->index->callers;

	for (const struct issuer_settings *at = callers->issuers; at < callers->issuers + callers->issuer_count; at++)
		if (strcmp(at->url, w->ask->issuer->url) == 0 &&
			draft_same_text(at->scim.token, w->ask->issuer->scim.token))
			return at;
	return NULL;
}

bool draft_scim(struct draft *d)
{
	struct scim_work w = {.draft = d,
		.ask = d->ask->context,
		.index = &d->tenancy->config->tenants->people.scim,
		.reader = {.memory = &d->memory, .json = d->tenancy->json}};
	const enum scim_verb verb = w.ask->verb;
	const struct scim_user_settings *user;

	w.issuer = find_issuer(&w);
	if (!w.issuer)
		return draft_refuse(d, 401, SLICE("invalid_api_key"), NULL, TENANCY_ACTOR_ENDED);
	if (verb == SCIM_SEARCH ? !(w.parameters = attributes_parse(&w.reader, d->ask->body)) : !read_query(&w))
		return refuse_fault(&w);
	if (verb == SCIM_LIST || verb == SCIM_SEARCH)
		return list(&w);
	if (verb == SCIM_CREATE)
		return change(&w, NULL);
	user = find_user(&w, w.ask->user_id);
	if (!user)
		return draft_refuse(d, 404, SLICE("person_not_found"), NULL, "No user has this id.");
	if (verb != SCIM_SHOW)
		return draft_knows_settings(d, &tenant_of(user)->meta.unknown) && change(&w, user);
	w.users[w.count++] = user;
	tenancy_print_answer(d->tenancy, d->ask, 200, print_users, &w);
	return false;
}
