#include "tools/tollgate/config/effects.h"

#include "core/clock.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/tenancy/edits/edit_check.h"
#include "route/control/tenancy/personal_use.h"
#include "route/control/tenancy/references.h"
#include "route/control/tenancy/shown_urls.h"
#include "route/settings/model_index.h"
#include "tools/tollgate/config/setting.h"

#include <stdarg.h>
#include <stdio.h>

enum { MEMORY_BYTES_MAX = 64 << 20, PATH_BYTES = 512, SHOWN_BYTES_MAX = 512 };

struct review {
	struct effects_reader reader;
	struct tenant_tables stored;
	struct in_force before, after;
	struct setting_scratch scratch;
	struct json_parser *json;
	/* The comparison that is under way. */
	void (*on_difference)(struct review *review, const char *path, struct setting before, struct setting after);
	const char *parent; /* the name of the map or list that has the setting */
	const struct tenant *tenant;
};

static __attribute__((format(printf, 2, 3))) void warn(const struct review *review, const char *format, ...)
{
	char line[CONFIG_COMPLAINT_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	review->reader.warn(review->reader.context, line);
}

/* ---- comparing two structs by their table ---- */

/* `path` is that of `parent`, with a final dot, or empty. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void compare(struct review *review, const char *path, const struct schema_field *parent, const char *before,
	const char *after)
{
	char inner[PATH_BYTES];

	for (unsigned i = 0; i < parent->object->count; i++) {
		const struct schema_field *field = &parent->object->fields[i];
		const struct setting old = {field, before}, next = {field, after};

		if (field->file_only)
			continue;
		if (setting_has_members(old)) {
			snprintf(inner, sizeof(inner), "%s%s.", path, field->name);
			compare(review, inner, field, before + field->offset, after + field->offset);
		} else if (field->type == SCHEMA_LIST && setting_item_count(old) == setting_item_count(next)) {
			for (unsigned k = 0; k < setting_item_count(old); k++) {
				snprintf(inner, sizeof(inner), "%s%s.%u.", path, field->name, k);
				compare(review, inner, field, setting_item(old, k), setting_item(next, k));
			}
		} else if (!setting_is_same(old, after, &review->scratch)) {
			snprintf(inner, sizeof(inner), "%s%s", path, field->name);
			review->parent = parent->name;
			review->on_difference(review, inner, old, next);
		}
	}
}

static void compare_tenants(
	struct review *review, const char *path, const struct tenant *before, const struct tenant *after)
{
	const struct tenant_shape *shape = &tenant_shapes[after->kind];

	review->tenant = after;
	compare(review, path, &(struct schema_field){.name = shape->name, .object = shape->schema},
		(const char *)&before->item, (const char *)&after->item);
}

/* ---- values that change ---- */

/* urls_shorten() knows a URL by its name and its parent's, so the value is printed below both. */
static struct slice show(const struct review *review, struct setting setting, struct text *json)
{
	size_t value_at;

	*json = text_over(json->data, json->capacity);
	text_format(json, "{\"%s\":{", review->parent);
	value_at = json->size + strlen("\"\":") + strlen(setting.field->name);
	schema_print_members(&(struct schema){setting.field, 1}, setting.base, json);
	urls_shorten(json, 0, WHOLE_URLS_NONE);
	if (json->full)
		return SLICE("…");
	if (json->size > value_at + SHOWN_BYTES_MAX) {
		json->size = value_at + SHOWN_BYTES_MAX;
		text_literal(json, "…");
	}
	return slice_after(text_slice(json), value_at);
}

static void tell_change(struct review *review, const char *path, struct setting before, struct setting after)
{
	review->reader.change(review->reader.context, path, show(review, before, &review->scratch.one),
		show(review, after, &review->scratch.other));
}

/* The file's own changes already name a tenant that comes or goes. A people's key only repeats its team's settings. */
static void tell_changed_tenants(struct review *review, enum tenant_kind kind)
{
	const struct trie *all = &review->after.version.tenants->by_id[kind];
	char path[PATH_BYTES];

	for (const struct trie_entry *at = trie_first(all); at; at = trie_after(all, at->name)) {
		const struct tenant *before = in_force_find(&review->before, kind, at->name), *after = at->value;

		if (!before || before == after || (kind == TENANT_KEY && after->item.key.people))
			continue;
		snprintf(path, sizeof(path), "%ss.%s.", tenant_shapes[kind].name,
			kind == TENANT_KEY ? after->item.key.name : after->id);
		compare_tenants(review, path, before, after);
	}
}

static void tell_changes(struct review *review)
{
	static const enum tenant_kind kinds[] = {TENANT_WORKSPACE, TENANT_TEAM, TENANT_PROJECT, TENANT_KEY};
	char path[PATH_BYTES];

	review->on_difference = tell_change;
	for (enum section section = 0; section < SECTION_COUNT; section++) {
		const struct schema_field *row = section_row(section);

		snprintf(path, sizeof(path), "%s.", row->name);
		compare(review, path, row, (const char *)review->before.version.settings + row->offset,
			(const char *)review->after.version.settings + row->offset);
	}
	for (size_t i = 0; i < countof(kinds); i++)
		tell_changed_tenants(review, kinds[i]);
}

bool effects_tell_carried(const struct in_force *in_force, struct effects_reader reader, struct config_memory *memory)
{
	static const enum tenant_kind kinds[] = {TENANT_WORKSPACE, TENANT_TEAM, TENANT_PROJECT};
	struct review review = {
		.reader = reader, .scratch = setting_scratch_make(memory), .on_difference = tell_change};
	char path[PATH_BYTES];

	for (size_t i = 0; i < countof(kinds) && !memory->failed; i++) {
		const struct trie *all = &in_force->version.tenants->by_id[kinds[i]];

		for (const struct trie_entry *at = trie_first(all); at; at = trie_after(all, at->name)) {
			const struct tenant *tenant = at->value, *declared = tenant;

			while (declared->original)
				declared = declared->original;
			snprintf(path, sizeof(path), "%ss.%s.", tenant_shapes[kinds[i]].name, tenant->id);
			if (tenant->declared && tenant != declared)
				compare_tenants(&review, path, declared, tenant);
		}
	}
	return !memory->failed;
}

/* ---- retention that the file leaves out ---- */

static void tell_kept(struct review *review, const char *path, struct setting, struct setting kept)
{
	struct slice value = setting_print(kept, &review->scratch.one);

	warn(review,
		"the workspace %s keeps its earlier %s of %.*s, because the default would erase data. Set the value "
		"that you want",
		review->tenant->id, path, SLICE_ARGUMENTS(value));
}

static void warn_of_kept_retention(struct review *review)
{
	const struct trie *all = &review->after.version.tenants->by_id[TENANT_WORKSPACE];

	review->on_difference = tell_kept;
	for (const struct trie_entry *at = trie_first(all); at; at = trie_after(all, at->name)) {
		const struct tenant *workspace = at->value;

		if (workspace->original && !workspace->row)
			compare_tenants(review, "", workspace->original, workspace);
	}
}

/* ---- people and keys that lose their access ---- */

static void warn_of_missing_bounds(const struct review *review, const struct admin_bounds *bounds)
{
	enum tenant_kind kind = bounds->teams.count ? TENANT_TEAM : TENANT_WORKSPACE;
	const struct strings *ids = admin_bounds_ids(bounds);

	for (unsigned i = 0; i < ids->count; i++)
		if (!in_force_find(&review->after, kind, slice_of_string(ids->list[i])))
			warn(review, "an issuer's rule gives a role in the %s %s, which does not exist",
				tenant_shapes[kind].name, ids->list[i]);
}

static void warn_of_missing_teams(const struct review *review)
{
	const struct caller_settings *callers = &review->after.file.settings->access.callers;

	for (unsigned i = 0; i < callers->team_key_count; i++)
		if (!in_force_find(&review->after, TENANT_KEY, slice_of_string(callers->team_keys[i].id)))
			warn(review,
				"an issuer's rule names the team %s, which does not exist in the workspace %s, so its "
				"people get 403",
				callers->team_keys[i].team, callers->team_keys[i].workspace);
	for (unsigned i = 0; i < callers->issuer_count; i++)
		for (unsigned k = 0; k < callers->issuers[i].role_count; k++)
			warn_of_missing_bounds(review, &callers->issuers[i].roles[k].bounds);
}

static bool key_works(const struct review *review, const struct in_force *in_force, const struct tenant *tenant)
{
	const struct key_settings *key = &tenant->item.key;
	struct person person;

	if (tenant->kind == TENANT_PERSONAL_KEY)
		return personal_key_use(&tenant->item.personal_key, in_force->file.settings, in_force->version.tenants,
			review->json, clock_wall_ns(), &person);
	return in_force_find(in_force, TENANT_WORKSPACE, slice_of_string(key->workspace)) &&
	       (!key->team || in_force_find(in_force, TENANT_TEAM, slice_of_string(key->team))) &&
	       strcmp(tenant_key_status(key, clock_wall_ns()), "active") == 0;
}

static void warn_of_stopped_keys(const struct review *review, enum tenant_kind kind, const char *name, const char *why)
{
	const struct trie *keys = &review->stored.of[kind];
	size_t count = 0;

	for (const struct trie_entry *at = trie_first(keys); at; at = trie_after(keys, at->name))
		count += !key_works(review, &review->after, at->value) && key_works(review, &review->before, at->value);
	if (count)
		warn(review, "%zu %s %s working, because %s", count, name, count == 1 ? "key stops" : "keys stop", why);
}

/* ---- what is removed while it is in use ---- */

struct removal {
	struct referents before, after;
	struct reference_list *users;
	bool of_others; /* It lists the removals that are never refused, in place of those that are. */
};

static void note_if_stranded(void *context, const struct reference *reference)
{
	const struct removal *removal = context;

	if ((reference->target >= REFERS_TO_CREDENTIAL) == removal->of_others &&
		!reference_holds(&removal->after, reference) && reference_holds(&removal->before, reference) &&
		!reference_lost_by_list(&removal->before, &removal->after, reference))
		reference_list_add(removal->users, reference);
}

static struct slice list_stranded(const struct review *review, bool of_others, struct reference_list *users)
{
	const struct tenancy_version *before = &review->before.version, *after = &review->after.version;
	struct removal removal = {{before->settings, before->settings->model_index, before->tenants},
		{after->settings, after->settings->model_index, after->tenants}, users, of_others};
	const struct trie *keys = &review->stored.of[TENANT_KEY];

	references_walk(&removal.after, SIZE_MAX, note_if_stranded, &removal);
	for (const struct trie_entry *at = trie_first(keys); at; at = trie_after(keys, at->name))
		references_of_tenant(TENANT_KEY, &((const struct tenant *)at->value)->item, note_if_stranded, &removal);
	return reference_list_end(users);
}

static void warn_of_stranded(const struct review *review, bool of_others)
{
	char memory[CONFIG_COMPLAINT_BYTES - 64];
	struct reference_list users = {.text = text_over(memory, sizeof(memory))};
	const struct slice list = list_stranded(review, of_others, &users);

	if (list.size)
		warn(review, "this removes what is in use%s: %.*s",
			of_others ? ", so calls may fail" : ", which takes --force", SLICE_ARGUMENTS(list));
}

/* A provider needs no credential, so the file stays valid without its last one. */
static void warn_of_last_credentials(const struct review *review)
{
	const struct settings *before = review->before.version.settings, *after = review->after.version.settings;

	for (unsigned i = 0; i < after->provider_count; i++)
		for (unsigned k = 0; !after->providers[i].credential_count && k < before->provider_count; k++)
			if (before->providers[k].credential_count &&
				strcmp(before->providers[k].name, after->providers[i].name) == 0)
				warn(review,
					"the provider %s loses its last credential, so its calls fail unless it needs none",
					after->providers[i].name);
}

bool effects_spare_users(const struct in_force_past *past, const struct settings *next, char *why, size_t why_bytes)
{
	struct review review = {.stored = past->stored};
	char memory[EFFECTS_WHY_BYTES - 256];
	struct reference_list users = {.text = text_over(memory, sizeof(memory))};
	const bool is_known = in_force_make(&review.after, next, &past->stored) &&
			      in_force_make(&review.before, past->file->settings, &past->stored);
	const struct slice list = is_known ? list_stranded(&review, false, &users) : SLICE("");

	in_force_fini(&review.before);
	in_force_fini(&review.after);
	if (!is_known)
		snprintf(why, why_bytes, "there is not enough memory to tell whether it removes what is in use");
	else
		snprintf(why, why_bytes,
			"it removes what is in use: %.*s (change those first, or add ?force=true, or run `tollgate reload --force`)",
			SLICE_ARGUMENTS(list));
	return is_known && !users.count;
}

/* ---- the report ---- */

static void report_difference(struct review *review)
{
	if (review->reader.change)
		tell_changes(review);
	warn_of_stranded(review, false);
	warn_of_stranded(review, true);
	warn_of_last_credentials(review);
	warn_of_stopped_keys(review, TENANT_KEY, "virtual", "a team or a workspace has left the file");
	warn_of_stopped_keys(review, TENANT_PERSONAL_KEY, "personal",
		"the issuers' rules no longer accept the claims that were stored with each");
	in_force_warn_of_tokens(&review->before, &review->after, review->reader.warn, review->reader.context);
}

static void report_state(struct review *review)
{
	warn_of_missing_teams(review);
	warn_of_kept_retention(review);
}

void effects_report(
	struct node *node, const struct in_force_past *past, const struct settings *next, struct effects_reader reader)
{
	struct review review = {.reader = reader,
		.stored = past ? tenant_tables_share(&past->stored) : in_force_fetch_stored(node),
		.json = json_parser_open(TENANT_ROW_BYTES_MAX)};
	struct config_memory memory;
	bool is_ready;

	config_memory_init(&memory, MEMORY_BYTES_MAX);
	review.scratch = setting_scratch_make(&memory);
	is_ready = review.json && !memory.failed && in_force_make(&review.after, next, &review.stored) &&
		   (!past || in_force_make(&review.before, past->file->settings, &review.stored));
	if (is_ready && past)
		report_difference(&review);
	if (is_ready)
		report_state(&review);
	if (!is_ready || memory.failed)
		warn(&review, "there is not enough memory to compare the file with the stored settings");
	in_force_fini(&review.before);
	in_force_fini(&review.after);
	tenant_tables_fini(&review.stored);
	json_parser_close(review.json);
	config_memory_fini(&memory);
}

void effects_predict(struct node *node, const struct settings *next, struct effects_reader reader)
{
	struct in_force_past now = in_force_past_take(node);

	effects_report(node, &now, next, reader);
	in_force_past_fini(&now);
}

bool effects_allow(struct node *node, const struct settings *next, char *why, size_t why_bytes)
{
	struct tenant_tables stored = in_force_fetch_stored(node);
	int rc = edit_check(next, &stored, why, why_bytes);

	tenant_tables_fini(&stored);
	return rc == 0;
}
