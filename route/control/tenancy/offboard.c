/*
 * Offboarding is one change: it disables a person under all their ids, ends their role, and revokes their own keys. It
 * covers every workspace of the admin's, unless they name a workspace or a team. Only a token tells a person's role, so
 * the check of ranks goes by the audit log. Whatever role they come with later, people_end_role() judges it by the rank
 * of the admin who offboarded them.
 *
 * When SCIM offboards somebody, its record of the user is what disables them and ends their role: see scim/index.h.
 */
#include "route/control/tenancy/draft.h"

#include "core/array.h"
#include "core/buffer.h"
#include "core/json_write.h"
#include "route/control/tenancy/audit/trail.h"
#include "route/control/tenancy/shown_urls.h"
#include "route/oidc/issuer.h"
#include "route/oidc/person.h"

#include <stdlib.h>
#include <sys/param.h>

enum { MESSAGE_BYTES = 1024 };

struct offboarding {
	struct draft *draft;
	struct person_settings person; /* only who and where */
	struct person_id_list ids;
	bool is_everywhere; /* in all workspaces of the admin's, and not only in that of `person` */
	struct trie trail;
	bool role_is_known; /* and then the next three are those of their latest change */
	enum admin_role role;
	enum admin_span span;
	struct slice bounds; /* ids, with spaces between */
	unsigned personal_key_count, virtual_key_count;
};

static bool covers(const struct offboarding *o, struct slice workspace)
{
	return o->is_everywhere ? workspace.data && bounds_cover(o->draft->ask->actor.bounds, workspace, SLICE_NONE)
				: slice_equal(workspace, slice_of_string(o->person.workspace));
}

/* ---- their role ---- */

static void read_role(struct offboarding *o)
{
	struct slice words = SLICE_NONE, span;

	for (const struct trie_entry *line = trie_after(&o->trail, SLICE("role"));
		line && slice_starts_with(line->name, SLICE("role ")); line = trie_after(&o->trail, line->name))
		words = slice_after(line->name, strlen("role ")); /* Ids of records begin with the time. */
	slice_cut(&words, ' ');
	if (!role_named(slice_cut(&words, ' '), &o->role))
		return;
	span = slice_cut(&words, ' ');
	o->role_is_known = span.size || o->role == ROLE_OWNER;
	o->span = slice_equal(span, SLICE("teams"))        ? SPAN_TEAMS
		  : slice_equal(span, SLICE("workspaces")) ? SPAN_WORKSPACES
							   : SPAN_GATEWAY;
	o->bounds = words;
}

/* The place of a team or a workspace in their bounds. NULL data in its workspace: the team is gone. */
static struct person_place place_of(const struct offboarding *o, struct slice id)
{
	const struct team_settings *team = tenancy_item(o->draft->tenancy, TENANT_TEAM, id);
	const struct slice user = slice_of_string(o->person.user);

	if (o->span == SPAN_WORKSPACES)
		return (struct person_place){id, user, SLICE_NONE};
	return (struct person_place){team ? slice_of_string(team->workspace) : SLICE_NONE, user, id};
}

static bool role_reaches_here(const struct offboarding *o)
{
	for (struct slice rest = o->bounds; rest.size;) {
		const struct person_place place = place_of(o, slice_cut(&rest, ' '));

		if (covers(o, place.workspace) && (!place.team.data || !o->person.team ||
							  slice_equal(place.team, slice_of_string(o->person.team))))
			return true;
	}
	return o->span == SPAN_GATEWAY;
}

static bool check_rank(const struct offboarding *o)
{
	const struct tenancy_actor *actor = &o->draft->ask->actor;

	if (actor->role == ROLE_OWNER || !o->role_is_known || !role_reaches_here(o) ||
		admin_outranks(bounds_span(actor->bounds), o->role, o->span))
		return true;
	return draft_refuse(o->draft, 403, SLICE("role_missing"), NULL,
		"This person has acted as an admin whom you do not outrank, so nothing was changed. Ask an owner to offboard "
		"them. You can still disable their calls.");
}

static bool may_keep_a_role(const struct offboarding *o, const struct people *people)
{
	const struct slice user = slice_of_string(o->person.user);

	if (people_end_role(people, user, o->role_is_known ? o->role : ROLE_OWNER, o->span))
		return false;
	for (struct slice rest = o->bounds; rest.size;) {
		const struct person_place place = place_of(o, slice_cut(&rest, ' '));

		if (place.workspace.data && !people_end_role_at(people, place, o->role))
			return true;
	}
	return !o->bounds.size;
}

/* ---- the stages ---- */

static bool is_here(const struct offboarding *o, enum tenant_kind kind, const void *item)
{
	return covers(o, slice_of_string(tenant_workspace_of(&tenant_shapes[kind], item))) &&
	       (!o->person.team || draft_same_text(tenant_team_of(&tenant_shapes[kind], item), o->person.team));
}

/* A personal key may call elsewhere than it is stored, since its owner has moved or the rules have changed. */
static bool is_theirs_here(const struct offboarding *o, enum tenant_kind kind, const void *item)
{
	const struct key_settings *key = kind == TENANT_KEY ? item : draft_key_acts_as(o->draft, item);

	if (kind == TENANT_KEY)
		return !key->revoked_at_ns && is_here(o, kind, key);
	return is_here(o, kind, item) || (key && is_here(o, TENANT_KEY, key));
}

static bool revoke_key(struct draft *d, enum tenant_kind kind, const void *item)
{
	draft_turn_to(d, kind);
	return draft_remove(
		d, item, tenancy_stored(d->tenancy, kind, slice_of_string(tenant_id_of(&tenant_shapes[kind], item))));
}

/* Accounts at MCP servers are stored under a hash of the id, so each spelling must be known. False: refused. */
static bool note_spelling(struct draft *d, struct trie *spellings, const char *id)
{
	return !id || trie_put(spellings, slice_of_string(id), NULL, NULL) || draft_refuse_memory(d);
}

static bool note_spellings(struct draft *d, struct trie *spellings, const struct person_id_list *ids)
{
	for (const struct person_id *id = ids->of; id < ids->of + ids->count; id++)
		if (!note_spelling(d, spellings, id->name) ||
			!note_spelling(d, spellings, id->link ? id->link->spelling : NULL))
			return false;
	return true;
}

static bool revoke_keys(struct offboarding *o, enum tenant_kind kind, unsigned *count)
{
	struct draft *d = o->draft;
	struct owned_walk walk = {d->tenancy->config->tenants, kind, .ids = &o->ids};
	const void *item;

	while ((item = owned_walk_next(&walk))) {
		if (!is_theirs_here(o, kind, item))
			continue;
		if (!note_spelling(d, d->ask->offboarded, tenant_owner_of(kind, item)) || !revoke_key(d, kind, item))
			return false;
		++*count;
	}
	return true;
}

static bool disable_everywhere(struct draft *d)
{
	struct tenant_walk workspaces = tenant_workspaces(d->tenancy->config->tenants);
	const struct slice given = d->ask->query;
	bool good = true;

	while (good && bounds_walk_next(d->ask->actor.bounds, &workspaces)) {
		struct draft *one = malloc(sizeof(*one)); /* whose memory does not add up over the workspaces */
		LOCAL_TEXT(query, sizeof("workspace=") + TENANT_ID_BYTES_MAX);

		if (!one)
			return draft_refuse_memory(d);
		text_append(&query, "workspace=", workspaces.after);
		d->ask->query = text_slice(&query);
		draft_open(one, d->tenancy, d->ask);
		one->in_stages = true;
		good = draft_change_person(one);
		draft_close(one);
		free(one);
		d->ask->query = given;
	}
	return good;
}

/* Only this frees their address. Somebody who still works in another workspace may show a second subject there. */
static bool leaves_gateway(const struct offboarding *o)
{
	return !o->person.team && ((o->is_everywhere && !o->draft->ask->actor.bounds) ||
					  tenant_workspace_count(draft_index(o->draft)) == 1);
}

static bool stage_all(struct offboarding *o)
{
	static const char patch[32 + BUFFER_PADDING_BYTES] = "{\"disabled\":true}";
	struct draft *d = o->draft;
	bool good;

	d->in_stages = true;
	d->ask->body = slice_of_string(patch);
	good = (o->is_everywhere ? disable_everywhere(d) : draft_change_person(d)) &&
	       revoke_keys(o, TENANT_PERSONAL_KEY, &o->personal_key_count) &&
	       revoke_keys(o, TENANT_KEY, &o->virtual_key_count) && note_spellings(d, d->ask->offboarded, &o->ids);
	for (unsigned i = 0; good && leaves_gateway(o) && i < o->ids.count; i++)
		good = draft_note_leaving(d, o->ids.of[i].name);
	draft_turn_to(d, TENANT_PERSON);
	return good;
}

/* ---- by SCIM ---- */

struct scim_offboarding {
	struct draft *draft;
	const struct scim_index *next;
	const struct issuer_settings *issuer;
	struct trie *offboarded;
	struct trie done;     /* the ids of the keys that have a stage, since two names may be one person's */
	char **disabled_keys; /* from malloc() */
	size_t disabled_count, disabled_capacity;
	bool forgets; /* the accounts of the name at hand */
};

/* Any later change of a key changes its mark. Then an admin has decided about it, and SCIM leaves it alone. */
static char *print_mark(struct draft *d, const struct key_settings *key)
{
	const struct tenant *stored = trie_get(&d->tenancy->tables.of[TENANT_KEY], slice_of_string(key->id));
	const struct tenant_override *override = tenant_tables_override(&d->tenancy->tables, key);
	const uint64_t changed_ns = MAX(stored ? stored->meta.updated_ns : 0, override ? override->updated_ns : 0);
	struct text mark = config_text(&d->memory, sizeof(key->id) + 32);

	text_append(&mark, key->id, "@", changed_ns);
	return mark.data;
}

static bool keep_mark(struct scim_offboarding *o, char *mark)
{
	if (!mark || !ARRAY_RESERVE(o->disabled_keys, o->disabled_capacity, o->disabled_count + 1))
		return draft_refuse_memory(o->draft);
	o->disabled_keys[o->disabled_count++] = mark;
	return true;
}

static bool review_mark(struct scim_offboarding *o, char *mark)
{
	struct draft *d = o->draft;
	const struct key_settings *key = tenancy_item(d->tenancy, TENANT_KEY, slice_of(mark, strcspn(mark, "@")));

	if (!key || !key->user || key->revoked_at_ns || tenant_item_is_refused(key) ||
		!draft_same_text(mark, print_mark(d, key)))
		return !d->memory.failed || draft_refuse_memory(d);
	if (scim_blocks_in(o->next, slice_of_string(key->user), key->workspace))
		return keep_mark(o, mark);
	draft_turn_to(d, TENANT_KEY);
	return draft_set_key_disabled(d, key, false);
}

static bool disable_key(struct scim_offboarding *o, const struct key_settings *key)
{
	if (key->disabled || key->revoked_at_ns || !scim_blocks_in(o->next, slice_of_string(key->user), key->workspace))
		return true;
	draft_turn_to(o->draft, TENANT_KEY);
	return draft_set_key_disabled(o->draft, key, true) && keep_mark(o, print_mark(o->draft, key));
}

/* SCIM knows no case of letters, also in ids that are no addresses. */
static bool end_keys(struct scim_offboarding *o, enum tenant_kind kind, const char *id)
{
	char digest[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_keys_in_any_case(o->next->tenants, kind, id, digest);
	const void *item;

	while ((item = tenant_walk_next(&walk))) {
		const char *owner = tenant_owner_of(kind, item);

		if (!scim_is_same_person(o->next, owner, id) || trie_find(&o->done, walk.after))
			continue;
		if (!trie_put(&o->done, walk.after, NULL, NULL))
			return draft_refuse_memory(o->draft);
		if ((o->forgets && !note_spelling(o->draft, o->offboarded, owner)) ||
			!(kind == TENANT_KEY ? disable_key(o, item) : revoke_key(o->draft, kind, item)))
			return false;
	}
	return true;
}

static bool guess_spellings(struct scim_offboarding *o, const char *person)
{
	const struct slice id = slice_of_string(person);
	const size_t prefix_bytes = person_prefix_bytes(o->next->callers, id);
	char signed_in[PERSON_NAME_BYTES];
	LOCAL_TEXT(lower, PERSON_NAME_BYTES);

	text_add(&lower, slice_of(person, prefix_bytes));
	scim_print_lower(slice_after(id, prefix_bytes), &lower);
	text_char(&lower, '\0');
	return note_spelling(o->draft, o->offboarded, person) && note_spelling(o->draft, o->offboarded, lower.data) &&
	       (!o->issuer->state || !issuer_find_signed_in(o->issuer->state, person, signed_in) ||
		       note_spelling(o->draft, o->offboarded, signed_in));
}

/*
 * Lifting a block revokes personal keys too: another node may have made one before it heard of the block. So does
 * taking another user's earlier name, since their keys would call as the newcomer, and outlast their own leaving.
 */
static bool offboard_name(struct scim_offboarding *o, const struct scim_user_settings *user, const char *name)
{
	const struct scim_index *index = &o->draft->tenancy->config->tenants->people.scim;
	char person[PERSON_NAME_BYTES];
	struct person_id_list ids;
	bool changes_hands, is_blocked, was_blocked, good;

	if (!person_make_id(index->callers, o->issuer, slice_of_string(name), person))
		return true;
	changes_hands = name == user->names[o->issuer->scim.id_from] &&
			scim_changes_hands(index, slice_of_string(person), user);
	is_blocked = scim_blocker(o->next, slice_of_string(person));
	was_blocked = scim_blocker(index, slice_of_string(person));
	if (!changes_hands && !is_blocked && !was_blocked)
		return true;
	o->forgets = changes_hands || is_blocked;
	person_list_ids(&o->next->tenants->people.ids, slice_of_string(person), &ids);
	if (changes_hands && !is_blocked) /* Its other ids may be the newcomer's by now. */
		ids.count = 0;
	good = (!o->forgets || (guess_spellings(o, person) && note_spellings(o->draft, o->offboarded, &ids))) &&
	       end_keys(o, TENANT_PERSONAL_KEY, person) && end_keys(o, TENANT_KEY, person);
	for (unsigned i = 0; good && i < ids.count; i++)
		good = end_keys(o, TENANT_PERSONAL_KEY, ids.of[i].name) && end_keys(o, TENANT_KEY, ids.of[i].name);
	return good;
}

bool draft_offboard_scim_user(
	struct draft *d, const struct scim_index *next, struct scim_user_settings *user, struct trie *offboarded)
{
	struct scim_offboarding o = {d, next, scim_issuer_of(next, user), .offboarded = offboarded};
	struct strings *marks = &user->disabled_keys;
	const char *name;
	bool good = true;

	for (unsigned i = 0; good && i < marks->count; i++)
		good = review_mark(&o, marks->list[i]);
	for (unsigned i = 0; good && (name = scim_user_name(o.issuer, user, i)); i++)
		good = offboard_name(&o, user, name);
	*marks = (struct strings){.list = config_alloc(&d->memory, o.disabled_count + 1, sizeof(char *))};
	for (; marks->list && marks->count < o.disabled_count; marks->count++)
		marks->list[marks->count] = o.disabled_keys[marks->count];
	free(o.disabled_keys);
	trie_fini(&o.done);
	draft_turn_to(d, TENANT_SCIM_USER);
	return good && (marks->list || draft_refuse_memory(d));
}

/* ---- what still works ---- */

/* `id` has NULL data if the entry is about no one object. */
static void print_entry(const char *kind, struct slice id, struct slice message, struct text *json)
{
	json_put_object(json, NULL);
	json_put_string(json, "kind", kind);
	json_put_text_or_null(json, "id", id);
	json_put_text(json, "message", message);
	text_char(json, '}');
}

/* Returns the tenant that a line of the trail names, if it still serves and the actor can see it. */
static const void *find_serving(
	const struct offboarding *o, struct slice kind_name, struct slice id, enum tenant_kind *kind)
{
	const struct tenancy *tenancy = o->draft->tenancy;
	const struct key_settings *key;
	uint64_t expires_ns = 0;
	const void *item;

	for (*kind = 0; !slice_equal(kind_name, slice_of_string(tenant_shapes[*kind].name)); ++*kind)
		if (*kind == TENANT_KINDS - 1)
			return NULL;
	key = item = bounds_item(o->draft->ask->actor.bounds, tenancy->stages.config->tenants, *kind, id);
	if (item && *kind == TENANT_KEY)
		expires_ns = key->revoked_at_ns ? 1 : key->expires_at_ns;
	else if (item && *kind == TENANT_TOKEN)
		expires_ns = ((const struct admin_token_settings *)item)->expires_at_ns;
	return expires_ns && expires_ns <= tenancy_wall_ns(tenancy) ? NULL : item;
}

static void print_secret(const struct offboarding *o, struct slice words, struct text *json)
{
	const struct slice kind_name = slice_cut(&words, ' ');
	enum tenant_kind kind;
	const void *item = find_serving(o, kind_name, words, &kind);
	LOCAL_TEXT(message, MESSAGE_BYTES);

	if (!item)
		return;
	text_format(&message, "The %s \"%s\", whose secret they were shown.",
		kind == TENANT_KEY ? "virtual key" : "admin token", tenant_label_of(&tenant_shapes[kind], item));
	print_entry(tenant_shapes[kind].name, words, text_slice(&message), json);
}

static void print_url(const struct offboarding *o, struct slice words, struct text *json)
{
	const struct slice kind_name = slice_cut(&words, ' '), id = slice_cut(&words, ' ');
	struct text settings = text_over(malloc(TENANT_ROW_BYTES_MAX), TENANT_ROW_BYTES_MAX);
	enum tenant_kind kind;
	const void *item = find_serving(o, kind_name, id, &kind);
	struct url_walk walk = {0};

	json->full |= !settings.data;
	if (!settings.data)
		return;
	text_char(&settings, '{');
	if (item)
		schema_print_members(tenant_shapes[kind].schema, item, &settings);
	else if (section_named(id) >= 0 && slice_equal(kind_name, id) && !o->draft->ask->actor.bounds)
		section_print(section_named(id), draft_settings(o->draft), &settings);
	urls_shorten(&settings, 0, WHOLE_URLS_NONE);
	while (url_walk_next(&walk, text_slice(&settings))) {
		LOCAL_TEXT(message, MESSAGE_BYTES);

		if (!slice_equal(walk.url, words))
			continue;
		text_append(&message, "The ", walk.place->kind, " ", words, " of the ",
			item ? kind_name : SLICE("gateway's"));
		text_append(&message, " ", id, ", which they set. It still gets ", walk.place->gets, ".");
		print_entry(walk.place->kind, id, text_slice(&message), json);
	}
	free(settings.data);
}

static void print_trail(const struct offboarding *o, struct text *json)
{
	for (const struct trie_entry *line = trie_first(&o->trail); line; line = trie_after(&o->trail, line->name)) {
		struct slice words = line->name, first = slice_cut(&words, ' ');

		if (slice_equal(first, SLICE("secret")))
			print_secret(o, words, json);
		else if (slice_equal(first, SLICE("url")))
			print_url(o, words, json);
		else if (slice_equal(first, SLICE("file")))
			print_entry("configuration", SLICE_NONE,
				SLICE("Any webhook, hook or secret that they wrote into the configuration file. Its history has their changes."),
				json);
		else if (slice_equal(first, SLICE(TRAIL_MISSING)))
			print_entry("unanswered", SLICE_NONE,
				SLICE("Whatever they set up at a node that did not respond. Offboard them again when it is back or upgraded."),
				json);
	}
}

/* Those of the workspace that they have left are gone by now. */
static void print_personal_keys(const struct offboarding *o, const struct tenancy *tenancy, struct text *json)
{
	struct owned_walk walk = {tenancy->stages.config->tenants, TENANT_PERSONAL_KEY, .ids = &o->ids};
	const struct personal_key_settings *key;

	while ((key = owned_walk_next(&walk))) {
		LOCAL_TEXT(message, MESSAGE_BYTES);

		text_format(&message,
			"Their personal key \"%s\" in the workspace %s, unless they are offboarded there too.",
			key->name, key->workspace);
		if (key->expires_at_ns > tenancy_wall_ns(tenancy) &&
			bounds_reach(o->draft->ask->actor.bounds, TENANT_PERSONAL_KEY, key) != REACH_NONE)
			print_entry("elsewhere", slice_of_string(key->id), text_slice(&message), json);
	}
}

static void print_workspaces(const struct offboarding *o, const struct tenant_index *index, struct text *json)
{
	json_put_array(json, "workspaces");
	for (struct tenant_walk walk = tenant_workspaces(index); tenant_walk_next(&walk);)
		if (covers(o, walk.after))
			json_put_text(json, NULL, walk.after);
	text_char(json, ']');
}

static void print_answer(const struct tenancy *tenancy, const void *context, struct text *json)
{
	const struct offboarding *o = context;
	const struct tenant_index *index = tenancy->stages.config->tenants;

	text_char(json, '{');
	json_put_string(json, "id", o->person.user);
	if (!o->draft->ask->actor.bounds)
		people_print_ids(&o->ids, json);
	json_put_string(json, "workspace", o->person.workspace);
	print_workspaces(o, index, json);
	json_put_string(json, "team", o->person.team);
	json_put_bool(json, "disabled", true);
	json_put_u64(json, "revoked_keys", o->personal_key_count + o->virtual_key_count);
	json_put_u64(json, "revoked_personal_keys", o->personal_key_count);
	json_put_array(json, "still_works");
	if (o->person.team)
		print_entry("elsewhere", SLICE_NONE,
			SLICE("Their calls in other teams, and their accounts at MCP servers."), json);
	else if (o->draft->ask->actor.bounds || (!o->is_everywhere && tenant_workspace_count(index) > 1))
		print_entry("elsewhere", SLICE_NONE,
			SLICE("Their calls in other workspaces, unless they are offboarded there too."), json);
	if (!o->person.team)
		print_personal_keys(o, tenancy, json);
	print_trail(o, json);
	if (may_keep_a_role(o, &index->people))
		print_entry("role", SLICE_NONE,
			SLICE("Any admin role that is as high as yours or reaches further, until an owner offboards them from a "
			      "workspace or your issuer takes it away."),
			json);
	print_entry("given", SLICE_NONE,
		SLICE("Shared keys and admin tokens that somebody gave them, and what they set up with such a token."),
		json);
	text_literal(json, "]}");
}

bool draft_offboard(struct draft *d)
{
	struct offboarding o = {.draft = d, .is_everywhere = !d->ask->query.size};
	bool good = draft_identify_person(d, &o.person) && trail_read(d->tenancy, d->ask, &o.trail);

	person_list_ids(&d->tenancy->config->tenants->people.ids, d->ask->id, &o.ids);
	read_role(&o);
	good = good && check_rank(&o) && stage_all(&o) &&
	       tenancy_print_answer(d->tenancy, d->ask, 200, print_answer, &o);
	trie_fini(&o.trail);
	return draft_end_stages(d, good);
}
