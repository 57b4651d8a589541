/* A name in `users` is that of a list, a NUL and a user's id. */
#include "route/control/tenancy/scim/index.h"

#include "route/control/tenancy/keys.h"
#include "route/control/tenancy/tenant.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/oidc/person.h"

#include <sys/param.h>

enum { KEY_BYTES = SCIM_NAME_BYTES_MAX + 64 };
enum { LIST_OF_ALL = 'a', LIST_OF_HOLDERS = 'h', LIST_OF_EARLIER_HOLDERS = 'e', LIST_BY_NAME = '0' /* + the source */ };

void scim_print_lower(struct slice name, struct text *text)
{
	const size_t start = text->size;

	text_add(text, name);
	for (char *at = text->data + start, *end = text->data + text->size; at < end; at++)
		*at = (char)(*at + ((unsigned char)(*at - 'A') < 26) * ('a' - 'A'));
}

/* The prefix keeps its case, and its size ends the key, so that no spelling reaches another issuer's people. */
static void print_person(const struct scim_index *index, struct slice person, struct text *key)
{
	const size_t prefix_bytes = person_prefix_bytes(index->callers, person);

	text_add(key, slice_of(person.data, prefix_bytes));
	scim_print_lower(slice_after(person, prefix_bytes), key);
	text_char(key, (char)(1 + prefix_bytes));
}

static const struct trie_entry *next_in_list(const struct scim_index *index, struct text list, const char *after)
{
	const struct trie_entry *entry;
	size_t list_bytes;

	text_char(&list, '\0');
	list_bytes = list.size;
	text_add(&list, slice_of_string(after));
	entry = list.full ? NULL : trie_after(&index->users, text_slice(&list));
	return entry && slice_starts_with(entry->name, slice_of(list.data, list_bytes)) ? entry : NULL;
}

/* ---- people ---- */

enum standing { STANDING_UNKNOWN, STANDING_DELETED, STANDING_ACTIVE, STANDING_INACTIVE }; /* The higher one wins. */

static enum standing standing_in(const struct scim_index *index, char list, struct slice person)
{
	enum standing highest = STANDING_UNKNOWN;
	const struct trie_entry *entry;
	const char *after = NULL;
	LOCAL_TEXT(key, KEY_BYTES);

	text_char(&key, list);
	print_person(index, person, &key);
	while ((entry = next_in_list(index, key, after))) {
		const struct scim_user_settings *user = entry->value;
		enum standing standing;

		after = user->id;
		standing = user->deleted ? STANDING_DELETED : user->active ? STANDING_ACTIVE : STANDING_INACTIVE;
		highest = standing > highest ? standing : highest;
	}
	return highest;
}

static enum standing standing_of(const struct scim_index *index, struct slice person)
{
	const enum standing now = standing_in(index, LIST_OF_HOLDERS, person);

	return now ? now : standing_in(index, LIST_OF_EARLIER_HOLDERS, person);
}

bool scim_knows_id(const struct scim_index *index, struct slice id)
{
	return standing_of(index, id) != STANDING_UNKNOWN;
}

bool scim_knows(const struct scim_index *index, struct slice person)
{
	struct person_id_list ids;

	person_list_ids(&index->tenants->people.ids, person, &ids);
	for (unsigned i = 0; i < ids.count; i++)
		if (scim_knows_id(index, slice_of_string(ids.of[i].name)))
			return true;
	return false;
}

bool scim_changes_hands(const struct scim_index *index, struct slice person, const struct scim_user_settings *taker)
{
	const struct trie_entry *entry;
	LOCAL_TEXT(key, KEY_BYTES);

	text_char(&key, LIST_OF_EARLIER_HOLDERS);
	print_person(index, person, &key);
	entry = next_in_list(index, key, NULL);
	if (entry && strcmp(((const struct scim_user_settings *)entry->value)->id, taker->id) == 0)
		entry = next_in_list(index, key, taker->id);
	return entry && !standing_in(index, LIST_OF_HOLDERS, person);
}

static uint64_t latest_change_ns(const struct scim_index *index, char list, struct slice person)
{
	const struct scim_user_settings *user = NULL;
	const struct trie_entry *entry;
	uint64_t latest_ns = 0;
	LOCAL_TEXT(key, KEY_BYTES);

	text_char(&key, list);
	print_person(index, person, &key);
	while ((entry = next_in_list(index, key, user ? user->id : NULL))) {
		user = entry->value;
		if (list == LIST_OF_EARLIER_HOLDERS || !user->active)
			latest_ns = MAX(latest_ns, container_of(user, struct tenant, item.scim_user)->meta.updated_ns);
	}
	return latest_ns;
}

uint64_t scim_given_up_ns(const struct scim_index *index, struct slice person)
{
	const uint64_t inactive_ns = latest_change_ns(index, LIST_OF_HOLDERS, person);

	return inactive_ns ? inactive_ns : latest_change_ns(index, LIST_OF_EARLIER_HOLDERS, person);
}

/* Also tells whether one of the blocked person's ids is an address. */
static const struct issuer_settings *find_blocker(
	const struct scim_index *index, struct slice person, bool *has_address)
{
	const struct issuer_settings *issuer = NULL;
	struct person_id_list ids;

	if (!index->blocked.count)
		return NULL;
	person_list_ids(&index->tenants->people.ids, person, &ids);
	for (unsigned i = 0; !issuer && i < ids.count; i++) {
		LOCAL_TEXT(key, PERSON_NAME_BYTES);

		print_person(index, slice_of_string(ids.of[i].name), &key);
		issuer = key.full ? NULL : trie_get(&index->blocked, text_slice(&key));
	}
	for (unsigned i = 0; issuer && i < ids.count; i++)
		*has_address |= person_is_address(slice_of_string(ids.of[i].name));
	return issuer;
}

const struct issuer_settings *scim_blocker(const struct scim_index *index, struct slice person)
{
	return find_blocker(index, person, &(bool){false});
}

bool scim_is_same_person(const struct scim_index *index, const char *a, const char *b)
{
	LOCAL_TEXT(first, KEY_BYTES);
	LOCAL_TEXT(second, KEY_BYTES);

	print_person(index, slice_of_string(a), &first);
	print_person(index, slice_of_string(b), &second);
	return slice_equal(text_slice(&first), text_slice(&second));
}

static bool key_rule_reaches(const struct tenant_index *tenants, const struct claim_rule *rule, const char *workspace)
{
	const struct key_settings *key = tenant_index_item(tenants, TENANT_KEY, slice_of_string(rule->key_id));
	const char *named = rule->workspace ? rule->workspace : "default"; /* The team may not exist yet. */

	return key ? strcmp(key->workspace, workspace) == 0 : rule->team && strcmp(named, workspace) == 0;
}

static bool bounds_reach_into(
	const struct tenant_index *tenants, const struct admin_bounds *bounds, const char *workspace)
{
	for (unsigned i = 0; i < bounds->teams.count; i++) {
		const struct team_settings *team =
			tenant_index_item(tenants, TENANT_TEAM, slice_of_string(bounds->teams.list[i]));

		if (team && strcmp(team->workspace, workspace) == 0)
			return true;
	}
	return strings_contain(&bounds->workspaces, workspace);
}

/*
 * The only issuer, or one that makes admins of the whole gateway, reaches every workspace. But a name such as "admin"
 * may be another person's there. So that counts for somebody with an address, or if admins are all that it makes.
 */
static bool reaches(const struct tenant_index *tenants, const struct issuer_settings *issuer, const char *workspace,
	bool has_address)
{
	if (has_address && tenants->people.scim.callers->issuer_count == 1)
		return true;
	for (unsigned i = 0; i < issuer->key_count; i++)
		if (key_rule_reaches(tenants, &issuer->keys[i], workspace))
			return true;
	for (unsigned i = 0; i < issuer->role_count; i++) {
		const struct admin_bounds *bounds = &issuer->roles[i].bounds;

		if (admin_bounds_ids(bounds)->count ? bounds_reach_into(tenants, bounds, workspace)
						    : has_address || !issuer->key_count)
			return true;
	}
	return false;
}

bool scim_blocks_in(const struct scim_index *index, struct slice person, const char *workspace)
{
	bool has_address = false;
	const struct issuer_settings *issuer = find_blocker(index, person, &has_address);

	return issuer && reaches(index->tenants, issuer, workspace, has_address);
}

void scim_hash_person(const struct scim_index *index, struct slice person, uint8_t sha256[static 32])
{
	LOCAL_TEXT(key, KEY_BYTES);

	print_person(index, person, &key);
	secret_hash(text_slice(&key), sha256);
}

bool scim_blocks_hash_in(const struct scim_index *index, const uint8_t sha256[static 32], const char *workspace)
{
	const struct issuer_settings *issuer = trie_get(&index->blocked_by_hash, secret_hash_slice(sha256));

	return issuer && reaches(index->tenants, issuer, workspace, false);
}

/* ---- users ---- */

const struct issuer_settings *scim_issuer_of(const struct scim_index *index, const struct scim_user_settings *user)
{
	const struct issuer_settings *found = NULL;

	for (unsigned i = 0; i < index->callers->issuer_count; i++) {
		const struct issuer_settings *issuer = &index->callers->issuers[i];

		if (strcmp(issuer->url, user->issuer) == 0 ||
			(!found && issuer->replaces && strcmp(issuer->replaces, user->issuer) == 0))
			found = issuer;
	}
	return found && found->scim.token ? found : NULL;
}

const char *scim_user_name(const struct issuer_settings *issuer, const struct scim_user_settings *user, unsigned i)
{
	const struct strings *earlier = &user->earlier_names[issuer->scim.id_from];

	return i < earlier->count ? earlier->list[i] : i == earlier->count ? user->names[issuer->scim.id_from] : NULL;
}

static void print_list(const struct scim_walk *walk, struct text *key)
{
	text_char(key, (char)(walk->name.data ? LIST_BY_NAME + walk->by : LIST_OF_ALL));
	text_char(key, (char)('a' + (walk->issuer - walk->index->callers->issuers)));
	if (walk->by == SCIM_FROM_USER_NAME)
		scim_print_lower(walk->name, key);
	else
		text_add(key, walk->name);
}

const struct scim_user_settings *scim_walk_next(struct scim_walk *walk)
{
	const struct trie_entry *entry;
	LOCAL_TEXT(key, KEY_BYTES);

	print_list(walk, &key);
	entry = next_in_list(walk->index, key, walk->at ? walk->at->id : NULL);
	return walk->at = entry ? entry->value : NULL;
}

static bool link_in_list(struct scim_index *index, struct text key, const struct scim_user_settings *user, bool in)
{
	text_char(&key, '\0');
	text_string(&key, user->id);
	return key.full || (in ? trie_put(&index->users, text_slice(&key), (void *)(uintptr_t)user, NULL)
			       : trie_remove(&index->users, text_slice(&key)));
}

static bool link_for_walk(
	struct scim_index *index, struct scim_walk walk, const struct scim_user_settings *user, bool in)
{
	LOCAL_TEXT(key, KEY_BYTES);

	print_list(&walk, &key);
	return link_in_list(index, key, user, in);
}

static bool set_blocker(struct trie *blocked, struct slice name, const struct issuer_settings *issuer)
{
	return issuer ? trie_put(blocked, name, (void *)(uintptr_t)issuer, NULL) : trie_remove(blocked, name);
}

static bool link_name(struct scim_index *index, const struct issuer_settings *issuer,
	const struct scim_user_settings *user, const char *name, bool in)
{
	const bool holds = !user->deleted && name == user->names[issuer->scim.id_from];
	uint8_t sha256[SECRET_HASH_BYTES] = {0};
	char person[PERSON_NAME_BYTES];
	enum standing standing;
	LOCAL_TEXT(key, KEY_BYTES);

	if (!person_make_id(index->callers, issuer, slice_of_string(name), person))
		return true;
	text_char(&key, holds ? LIST_OF_HOLDERS : LIST_OF_EARLIER_HOLDERS);
	print_person(index, slice_of_string(person), &key);
	if (!link_in_list(index, key, user, in))
		return false;
	standing = standing_of(index, slice_of_string(person));
	issuer = standing == STANDING_DELETED || standing == STANDING_INACTIVE ? issuer : NULL;
	scim_hash_person(index, slice_of_string(person), sha256);
	return set_blocker(&index->blocked, slice_after(text_slice(&key), 1), issuer) &&
	       set_blocker(&index->blocked_by_hash, secret_hash_slice(sha256), issuer);
}

bool scim_index_link(struct scim_index *index, const struct scim_user_settings *user, bool in)
{
	const struct issuer_settings *issuer = scim_issuer_of(index, user);
	const char *name;

	for (unsigned i = 0; issuer && (name = scim_user_name(issuer, user, i)); i++)
		if (!link_name(index, issuer, user, name, in))
			return false;
	if (!issuer || user->deleted)
		return true;
	index->user_counts[issuer - index->callers->issuers] += in ? 1 : UINT32_MAX;
	for (enum scim_id_from by = 0; by < SCIM_ID_SOURCES; by++)
		if (user->names[by] &&
			!link_for_walk(index,
				(struct scim_walk){index, issuer, by, .name = slice_of_string(user->names[by])}, user,
				in))
			return false;
	return link_for_walk(index, (struct scim_walk){.index = index, .issuer = issuer}, user, in);
}

struct scim_index scim_index_share(const struct scim_index *index)
{
	struct scim_index version = *index;

	version.users = trie_share(&index->users);
	version.blocked = trie_share(&index->blocked);
	version.blocked_by_hash = trie_share(&index->blocked_by_hash);
	return version;
}

void scim_index_fini(struct scim_index *index)
{
	trie_fini(&index->users);
	trie_fini(&index->blocked);
	trie_fini(&index->blocked_by_hash);
}
