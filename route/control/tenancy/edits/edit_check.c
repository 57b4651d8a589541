#include "route/control/tenancy/edits/edit_check.h"

#include "core/version.h"
#include "route/control/tenancy/edits/carry.h"
#include "route/control/tenancy/edits/marks.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

struct check {
	const struct settings *file;
	const struct tenant_tables *stored;
	struct tenant_index *index; /* under the file, without stored keys, since those may be millions */
	struct trie names;          /* the history's rows for the file's own names */
	char *why;
	size_t why_bytes;
	bool refused;
};

/* What had a mark before. */
struct earlier {
	struct slice workspace, name;
};

/* The functions below return false if the file is refused. */
static __attribute__((format(printf, 2, 3))) bool refuse(struct check *check, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(check->why, check->why_bytes, format, arguments);
	va_end(arguments);
	check->refused = true;
	return false;
}

/* ---- people ---- */

static bool check_issuer(struct check *check, const struct issuer_settings *issuer)
{
	const struct tenant_tables *stored = check->stored;
	char row[RECORD_ID_BYTES_MAX];
	struct slice prefix = history_get(stored, history_issuer_row(row, HISTORY_PREFIX_OF_ISSUER, issuer->url));
	struct slice owner =
		history_get(stored, history_issuer_row(row, HISTORY_ISSUER_OF_PREFIX, issuer->user_prefix));

	if (!prefix.data && issuer->replaces)
		prefix = history_get(stored, history_issuer_row(row, HISTORY_PREFIX_OF_ISSUER, issuer->replaces));
	if (prefix.data && !issuer->user_prefix_written && !slice_equal(prefix, slice_of_string(issuer->user_prefix)))
		return refuse(check,
			"the people of the issuer %s would get new ids, and lose their spend and settings (expected "
			"`user_prefix: \"%.*s\"` in that issuer)",
			issuer->url, SLICE_ARGUMENTS(prefix));
	if (!owner.data || slice_equal(owner, slice_of_string(issuer->url)) ||
		slice_equal(owner, slice_of_string(issuer->replaces)))
		return true;
	return refuse(check,
		"the people of the issuer %s would get the ids, spend and data of an earlier issuer's people (expected "
		"`user_prefix: \"%s#\"` in that issuer, or `replaces: \"%.*s\"` if they are the same people)",
		issuer->url, issuer->url, SLICE_ARGUMENTS(owner));
}

static bool knows_people(const struct tenant_tables *stored)
{
	return stored->of[TENANT_PERSON].count || stored->of[TENANT_PERSONAL_KEY].count ||
	       stored->of[TENANT_SCIM_USER].count;
}

/* An edit that also adds, changes or removes the line of the prefix is known to be about ids. */
static bool check_user_claim(struct check *check, const struct issuer_settings *issuer)
{
	const struct tenant_tables *stored = check->stored;
	char row[RECORD_ID_BYTES_MAX];
	struct slice claim = history_get(stored, history_issuer_row(row, HISTORY_CLAIM_OF_ISSUER, issuer->url));
	struct slice prefix = history_get(stored, history_issuer_row(row, HISTORY_PREFIX_OF_ISSUER, issuer->url));

	if (!claim.size || !knows_people(stored) || (claim.data[0] == '+') != issuer->user_prefix_written ||
		!slice_equal(prefix, slice_of_string(issuer->user_prefix)))
		return true;
	claim = slice_after(claim, 1);
	if (slice_equal(claim, slice_of_string(issuer->user_claim)))
		return true;
	return refuse(check,
		"the people of the issuer %s would get new ids, lose their spend, settings and personal keys, and be "
		"disabled no longer (expected `user_claim: \"%.*s\"` in that issuer, or `user_prefix: \"%s%s\"` to "
		"start from zero)",
		issuer->url, SLICE_ARGUMENTS(claim), issuer->user_prefix, issuer->user_prefix_written ? "new#" : "");
}

/* ---- what an id holds ---- */

static bool has_people(const struct check *check, enum tenant_kind kind, struct slice id)
{
	struct tenant_walk people = tenant_members(check->index, TENANT_PERSON, kind, id);

	return tenant_walk_next(&people);
}

static const struct tenant *next_stored_key(const struct check *check, const struct tenant *after)
{
	const struct trie_entry *at =
		trie_after(&check->stored->of[TENANT_KEY], after ? slice_of_string(after->id) : SLICE(""));

	return at ? at->value : NULL;
}

/* A team's settings do not apply to a key of another workspace. */
static bool leaves_keys_behind(const struct check *check, const struct mark *team)
{
	for (const struct tenant *key = NULL; (key = next_stored_key(check, key));)
		if (!key->meta.revoked_ns && slice_equal(slice_of_string(key->item.key.team), team->name) &&
			strcmp(key->item.key.workspace, team->workspace) != 0)
			return true;
	return false;
}

static bool lifts_stop(const struct check *check, const struct mark *key, struct slice earlier_id)
{
	const struct tenant_override *override = trie_get(&check->stored->overrides, earlier_id);
	const struct key_settings *now = &key->tenant->item.key;

	return override && !now->revoked_at_ns && (override->revoked_ns || (override->disabled && !now->disabled));
}

static bool loses_something(const struct check *check, const struct mark *mark, struct earlier earlier)
{
	enum tenant_kind kind;

	if (mark->is_limited || !mark->tenant)
		return mark->is_limited;
	kind = mark->tenant->kind;
	if (kind == TENANT_KEY)
		return lifts_stop(check, mark, earlier.name);
	return has_people(check, kind, earlier.name) ||
	       (mark->is_name ? leaves_keys_behind(check, mark)
			      : trie_find(&check->stored->of[kind], earlier.name) != NULL);
}

/* ---- moves and new names ---- */

static const char *noun_of(const struct mark *mark)
{
	if (mark->tenant)
		return tenant_shapes[mark->tenant->kind].name;
	return mark->kind == MARK_TAG ? "tag" : "endpoint or route";
}

static struct slice label_of(const struct mark *mark)
{
	return mark->kind == MARK_KEY ? slice_of_string(mark->tenant->item.key.name) : mark->name;
}

static struct earlier read_earlier(struct slice value)
{
	const struct slice workspace = slice_cut(&value, '\n');

	return (struct earlier){workspace, value};
}

static bool check_move(struct check *check, const struct mark *mark, struct earlier earlier)
{
	if (slice_equal(earlier.workspace, slice_of_string(mark->workspace)) || !loses_something(check, mark, earlier))
		return true;
	return refuse(check,
		"the %s %.*s would move to the workspace %s, without its spend and what was set for it (expected "
		"`workspace: %.*s`, or a new `id` to start from zero)",
		noun_of(mark), SLICE_ARGUMENTS(label_of(mark)), mark->workspace, SLICE_ARGUMENTS(earlier.workspace));
}

static bool check_new_key_id(struct check *check, const struct mark *key, struct earlier earlier)
{
	const bool stays = slice_equal(earlier.workspace, slice_of_string(key->workspace));

	if (key->tenant->item.key.id_written || !loses_something(check, key, earlier))
		return true;
	return refuse(check,
		"the key %.*s would get a new id, without its spend and what was set for it (expected `%s: %.*s` in that "
		"key, or `id: %s` to start from zero)",
		SLICE_ARGUMENTS(label_of(key)), stays ? "id" : "workspace",
		SLICE_ARGUMENTS(stays ? earlier.name : earlier.workspace), key->tenant->id);
}

static bool check_new_name(struct check *check, const struct mark *mark, struct earlier earlier)
{
	if (mark->kind == MARK_KEY)
		return check_new_key_id(check, mark, earlier);
	if (!loses_something(check, mark, earlier))
		return true;
	if (!mark->tenant)
		return refuse(check,
			"the %s %.*s would replace %.*s, without its spend (expected the earlier name, or both in the "
			"file to start from zero)",
			noun_of(mark), SLICE_ARGUMENTS(mark->name), SLICE_ARGUMENTS(earlier.name));
	return refuse(check,
		"the %s %s would replace %.*s, without its spend and what was set for it (expected `id: %.*s` and "
		"`display_name: %s`, or both in the file to start from zero)",
		noun_of(mark), mark->tenant->id, SLICE_ARGUMENTS(earlier.name), SLICE_ARGUMENTS(earlier.name),
		mark->tenant->id);
}

static struct slice name_row(char memory[static RECORD_ID_BYTES_MAX], enum mark_kind kind, struct slice name)
{
	const struct mark mark = mark_of_name(kind, name);

	return mark_row(memory, &mark);
}

static const struct tenant *stored_twin(const struct check *check, const struct mark *mark)
{
	return mark->tenant ? trie_get(&check->stored->of[mark->tenant->kind], mark->name) : NULL;
}

/* Whether two "PROJECT/SLUG" have a part in common. */
static bool are_related(struct slice one, struct slice other)
{
	return slice_equal(slice_cut(&one, '/'), slice_cut(&other, '/')) || slice_equal(one, other);
}

/*
 * Something was renamed if it is new, and has the mark of something that leaves the file with the same edit. Another
 * release may hash an endpoint's settings differently, so across an upgrade only its project and its slug tell.
 */
static bool check_shared_mark(struct check *check, const struct mark *mark, struct slice row)
{
	const struct trie *history = &check->stored->history;
	const bool by_name = mark->kind == MARK_ENDPOINT && !slice_equal(history_get(check->stored, HISTORY_RELEASE),
								    slice_of_string(tollgate_version));
	const struct slice prefix = slice_of(row.data, row.size - (by_name ? 2 : 1) * MARK_HASH_DIGITS);
	char memory[RECORD_ID_BYTES_MAX];

	if (trie_find(history, name_row(memory, mark->kind, mark->name)) || stored_twin(check, mark))
		return true;
	for (const struct trie_entry *at = history_next(history, prefix, prefix); at;
		at = history_next(history, prefix, at->name)) {
		const struct earlier earlier = read_earlier(slice_of_string(at->value));

		if ((!by_name || are_related(earlier.name, mark->name)) &&
			!trie_find(&check->names, name_row(memory, mark->kind, earlier.name)) &&
			!check_new_name(check, mark, earlier))
			return false;
	}
	return true;
}

static bool check_first_declaration(struct check *check, const struct mark *mark)
{
	const struct tenant *twin = stored_twin(check, mark);

	if (twin && mark->kind == MARK_KEY)
		return refuse(check, "the key %.*s has the id of a stored key (expected another `id`)",
			SLICE_ARGUMENTS(label_of(mark)));
	return !twin ||
	       check_move(check, mark, (struct earlier){slice_of_string(mark_of_tenant(twin).workspace), mark->name});
}

static bool check_mark(void *context, const struct mark *mark)
{
	struct check *check = context;
	char memory[RECORD_ID_BYTES_MAX];
	const struct slice row = mark_row(memory, mark), value = history_get(check->stored, row);
	struct earlier earlier;

	if (!value.data && mark->is_name)
		return check_first_declaration(check, mark);
	if (!value.data)
		return mark->is_credential || check_shared_mark(check, mark, row);
	earlier = read_earlier(value);
	if (!slice_equal(earlier.name, mark->name))
		return check_new_key_id(check, mark, earlier);
	return !(mark->is_name || mark->is_credential) || check_move(check, mark, earlier);
}

static bool note_name(void *context, const struct mark *mark)
{
	struct check *check = context;
	char memory[RECORD_ID_BYTES_MAX];

	return !mark->is_name || trie_put(&check->names, mark_row(memory, mark), NULL, NULL);
}

/* ---- declaring and undeclaring ---- */

static bool was_declared(const struct check *check, const struct tenant *tenant, struct earlier *earlier)
{
	const struct mark mark = mark_of_tenant(tenant);
	char memory[RECORD_ID_BYTES_MAX];
	const struct slice value = history_get(check->stored, mark_row(memory, &mark));

	if (value.data)
		*earlier = read_earlier(value);
	return value.data;
}

/* The stored team applies again once the file lacks it. */
static bool check_undeclared_teams(struct check *check)
{
	const struct trie *teams = &check->index->by_id[TENANT_TEAM];

	for (const struct trie_entry *at = trie_first(teams); at; at = trie_after(teams, at->name)) {
		const struct tenant *team = at->value;
		const struct mark mark = mark_of_tenant(team);
		struct earlier earlier;

		if (!team->declared && was_declared(check, team, &earlier) && !check_move(check, &mark, earlier))
			return false;
	}
	return true;
}

/* The file has put the key into the workspace that the team would have by default. */
static bool check_team_of_key(struct check *check, const struct key_settings *key)
{
	const struct tenant *team =
		trie_get(&check->index->by_id[TENANT_TEAM], slice_of_string(key->team ? key->team : ""));
	struct earlier earlier;

	if (!team || !team->row || strcmp(team->item.team.workspace, key->workspace) == 0 ||
		(was_declared(check, trie_get(&check->index->by_id[TENANT_KEY], slice_of_string(key->id)), &earlier) &&
			was_declared(check, team, &earlier)))
		return true;
	return refuse(check,
		"the team %s is stored in another workspace than its key %s (expected `workspace: %s` in both)",
		team->id, key->name, team->item.team.workspace);
}

/* A declared key takes a stored key's secret over, but nothing else of it. */
static bool check_stored_secrets(struct check *check)
{
	for (const struct tenant *row = NULL; check->file->key_count && (row = next_stored_key(check, row));) {
		const struct tenant *key =
			trie_get(&check->index->keys_by_secret, secret_hash_slice(row->meta.secret_sha256));
		char memory[RECORD_ID_BYTES_MAX];
		struct mark secret;

		if (!key && row->meta.previous_until_ns)
			key = trie_get(&check->index->keys_by_secret, secret_hash_slice(row->meta.previous_sha256));
		if (!key || row->meta.revoked_ns || key->item.key.id_written)
			continue;
		secret = mark_of_secret(key);
		if (history_get(check->stored, mark_row(memory, &secret)).data)
			continue;
		return refuse(check,
			"the key %s has the secret of the stored key %s, without its spend and what was set for it "
			"(expected another secret, or `id: %s` in that key to start from zero)",
			key->item.key.name, row->id, key->id);
	}
	return true;
}

static bool check_all(struct check *check)
{
	const struct settings *file = check->file;

	for (unsigned i = 0; i < file->access.callers.issuer_count; i++)
		if (!check_issuer(check, &file->access.callers.issuers[i]) ||
			!check_user_claim(check, &file->access.callers.issuers[i]))
			return false;
	for (unsigned i = 0; i < file->key_count; i++)
		if (!check_team_of_key(check, &file->keys[i]))
			return false;
	return marks_walk(file, check->index, note_name, check) && marks_walk(file, check->index, check_mark, check) &&
	       check_undeclared_teams(check) && check_stored_secrets(check);
}

int edit_check(const struct settings *file, const struct tenant_tables *stored, char *why, size_t why_bytes)
{
	struct check check = {.file = file, .stored = stored, .why = why, .why_bytes = why_bytes};
	struct tenant_tables view = *stored;
	bool good;

	if (!history_has_begun(stored))
		return 0;
	view.of[TENANT_KEY] = view.of[TENANT_PERSONAL_KEY] = (struct trie){0};
	check.index = tenant_index_make(file, &view);
	good = check.index && check_all(&check);
	tenant_index_free(check.index);
	trie_fini(&check.names);
	if (good || check.refused)
		return good ? 0 : -EINVAL;
	snprintf(why, why_bytes, "out of memory");
	return -ENOMEM;
}
