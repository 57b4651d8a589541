#include "route/control/tenancy/people.h"

#include "core/json_write.h"
#include "core/text.h"
#include "route/control/tenancy/person_amounts.h"
#include "route/control/tenancy/tenant.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <xxhash.h>

enum { FILTER_BITS = 1 << 23 }; /* 100,000 people set about one in eighty */

#define REPLACEMENT "\uFFFD"

/*
 * A bit for the hash of each user who has had settings since the last reload. All versions of the index share it: bits
 * are only set, and before the version that needs them is sent to a shard.
 */
struct people_filter {
	_Atomic uint32_t references;
	atomic_bool has_listed_ids; /* somebody's id has REPLACEMENT */
	_Atomic uint8_t bits[FILTER_BITS / 8];
};

const char *const person_source_names[SOURCE_NONE + 1] = {"own", "own_in_team", "team", "workspace", NULL};

static size_t bit_of(struct slice user)
{
	return XXH3_64bits(user.data, user.size) % FILTER_BITS;
}

static bool may_have_settings(const struct people *people, struct slice user)
{
	size_t bit;

	if (!people->filter)
		return false;
	bit = bit_of(user);
	return atomic_load_explicit(&people->filter->bits[bit / 8], memory_order_relaxed) >> bit % 8 & 1;
}

struct slice person_place_print(struct person_place place, char memory[static PERSON_PLACE_BYTES])
{
	struct text name = text_over(memory, PERSON_PLACE_BYTES);

	text_add(&name, place.workspace);
	text_char(&name, '\0');
	text_add(&name, place.user);
	text_char(&name, '\0');
	text_add(&name, place.team);
	return name.full ? SLICE_NONE : text_slice(&name);
}

/* The place has the id that counts. */
static const struct person_settings *find_resolved(const struct people *people, struct person_place place)
{
	char memory[PERSON_PLACE_BYTES];
	struct slice name = person_place_print(place, memory);

	return name.data ? trie_get(&people->by_place, name) : NULL;
}

const struct person_settings *people_find(const struct people *people, struct person_place place)
{
	char memory[PERSON_NAME_BYTES];

	place.user = person_resolve(&people->ids, place.user, memory);
	return find_resolved(people, place);
}

const struct person_settings *people_after(const struct people *people, struct person_place place)
{
	char memory[PERSON_PLACE_BYTES];
	struct slice name = person_place_print(place, memory);
	const struct trie_entry *entry = name.data ? trie_after(&people->by_place, name) : NULL;

	return entry ? entry->value : NULL;
}

/* ---- what applies ---- */

/* Returns a person's own settings, or NULL. `source` is SOURCE_OWN or SOURCE_OWN_IN_TEAM. */
static const struct person_settings *find_own(const struct people *people, enum person_source source,
	const char *workspace, const char *team, struct slice user)
{
	struct person_place place = {slice_of_string(workspace), user, SLICE_NONE};

	if (source == SOURCE_OWN_IN_TEAM)
		place.team = slice_of_string(team);
	return source == SOURCE_OWN || team ? find_resolved(people, place) : NULL;
}

/* Whether the user is disabled in the key's workspace or team. It is not inlined, since most calls skip it. */
__attribute__((noinline)) static bool is_disabled(
	const struct people *people, const struct key_settings *key, struct slice user)
{
	for (enum person_source source = SOURCE_OWN; source <= SOURCE_OWN_IN_TEAM; source++) {
		const struct person_settings *own = find_own(people, source, key->workspace, key->team, user);

		if (own && own->disabled)
			return true;
	}
	return false;
}

struct slice person_id_as_listed(struct slice user, struct text *listed)
{
	while (user.size) {
		size_t bytes = text_utf8_bytes(user.data, user.size);

		text_add(listed, bytes ? slice_of(user.data, bytes) : SLICE(REPLACEMENT));
		user = slice_after(user, bytes ? bytes : 1);
	}
	return text_slice(listed);
}

__attribute__((noinline)) static bool is_disabled_as_listed(
	const struct people *people, const struct key_settings *key, struct slice user)
{
	char memory[PERSON_NAME_BYTES];
	LOCAL_TEXT(listed, PERSON_PLACE_BYTES);

	return is_disabled(people, key, person_resolve(&people->ids, person_id_as_listed(user, &listed), memory));
}

bool people_disable(const struct people *people, const struct key_settings *key, struct slice user)
{
	char memory[PERSON_NAME_BYTES];

	if (people->scim.blocked.count && scim_blocks_in(&people->scim, user, key->workspace))
		return true;
	if (!people->filter)
		return false;
	user = person_resolve(&people->ids, user, memory);
	if (atomic_load_explicit(&people->filter->has_listed_ids, memory_order_relaxed))
		return is_disabled_as_listed(people, key, user);
	return may_have_settings(people, user) && is_disabled(people, key, user);
}

const struct person_settings *people_end_role(
	const struct people *people, struct slice user, enum admin_role role, enum admin_span span)
{
	struct person_place end = {.user = SLICE("\xff")}; /* of a workspace: no id in UTF-8 comes later */
	char memory[PERSON_NAME_BYTES];

	user = person_resolve(&people->ids, user, memory);
	if (!may_have_settings(people, user))
		return NULL;
	for (const struct person_settings *first; (first = people_after(people, end));) {
		const struct person_settings *own = find_own(people, SOURCE_OWN, first->workspace, NULL, user);

		if (own && own->disabled_by && own->disabled_by >= role)
			return own;
		if (own && own->offboarded_by == SPAN_GATEWAY && admin_outranks(SPAN_GATEWAY, role, span))
			return own;
		end.workspace = slice_of_string(first->workspace);
	}
	return NULL;
}

bool people_end_role_at(const struct people *people, struct person_place place, enum admin_role role)
{
	const enum admin_span span = place.team.size ? SPAN_TEAMS : SPAN_WORKSPACES;
	const struct person_settings *here = people_find(people, place);
	const struct person_settings *above =
		people_find(people, (struct person_place){place.workspace, place.user, SLICE_NONE});

	return (here && place.team.size && (here->disabled_by || admin_outranks(here->offboarded_by, role, span))) ||
	       (above && admin_outranks(above->offboarded_by, role, span));
}

static void lay_models(struct person_terms *terms, enum person_source source, const struct budget_settings *over)
{
	if (over->unlimited & UNLIMITED_MODELS) {
		memset(terms->with_models, 0, sizeof(terms->with_models));
		terms->model_entry_count = 0;
	}
	terms->with_models[source] = over;
	terms->model_entry_count += over->model_count;
}

/* A field that is unlimited is none in `over`, so it is taken like any other. */
static void lay_budget(struct person_terms *terms, enum person_source source, const struct budget_settings *over)
{
	for (unsigned i = 0; i < PERSON_AMOUNTS; i++) {
		if (PERSON_AMOUNT(over, i) < 0 && !(over->unlimited >> i & 1))
			continue;
		PERSON_AMOUNT(&terms->budget, i) = PERSON_AMOUNT(over, i);
		terms->amount_sources[i] = (uint8_t)source;
	}
	if (over->unbounded_reserve_nusd >= 0)
		terms->budget.unbounded_reserve_nusd = over->unbounded_reserve_nusd;
	if (over->reserve_output_tokens)
		terms->budget.reserve_output_tokens = over->reserve_output_tokens;
	lay_models(terms, source, over);
	terms->has_budget_in_team |= source == SOURCE_OWN_IN_TEAM;
	terms->budget_source = SOURCE_NONE;
	for (unsigned i = 0; i < PERSON_AMOUNTS; i++)
		if (PERSON_AMOUNT(&terms->budget, i) >= 0 && terms->amount_sources[i] < terms->budget_source)
			terms->budget_source = terms->amount_sources[i];
}

/* The two switches come with the limits that they qualify. */
static void lay_limits(struct person_terms *terms, enum person_source source, const struct limit_settings *over)
{
	for (unsigned i = 0; i < PERSON_LIMITS; i++) {
		if (!PERSON_LIMIT(over, i) && !(over->unlimited >> i & 1))
			continue;
		PERSON_LIMIT(&terms->limits, i) = PERSON_LIMIT(over, i);
		terms->limit_sources[i] = (uint8_t)source;
	}
	if (over->rpm || over->rph || over->rpd)
		terms->limits.smooth = over->smooth;
	if (over->tpm)
		terms->limits.tpm_counts_cached = over->tpm_counts_cached;
	terms->limits_source = limits_are_set(&terms->limits) ? source : SOURCE_NONE;
}

static inline void lay(struct person_terms *terms, enum person_source source, const struct budget_settings *budget,
	const struct limit_settings *limits)
{
	if (person_budget_is_given(budget))
		lay_budget(terms, source, budget);
	if (person_limits_are_given(limits))
		lay_limits(terms, source, limits);
}

static void lay_own(
	struct person_terms *terms, enum person_source source, const struct person_settings *own, uint64_t wall_ns)
{
	if (own) {
		const struct person_phase phase = person_phase_at(own, wall_ns);

		lay(terms, source, phase.budget, phase.limits);
	}
}

struct person_terms people_terms(const struct people *people, const struct workspace_settings *workspace,
	const char *team_id, const struct team_settings *team, struct slice user, uint64_t wall_ns)
{
	const struct user_settings *users = &workspace->users;
	char memory[PERSON_NAME_BYTES];
	struct person_terms terms;

	terms.budget = users->budget;
	terms.budget.model_count = 0;
	memset(terms.with_models, 0, sizeof(terms.with_models));
	terms.with_models[SOURCE_WORKSPACE] = &users->budget;
	terms.model_entry_count = users->budget.model_count;
	terms.limits = users->limits;
	terms.budget_source = budget_is_set(&users->budget) ? SOURCE_WORKSPACE : SOURCE_NONE;
	terms.limits_source = limits_are_set(&users->limits) ? SOURCE_WORKSPACE : SOURCE_NONE;
	terms.has_budget_in_team = false;
	memset(terms.amount_sources, SOURCE_WORKSPACE, sizeof(terms.amount_sources));
	memset(terms.limit_sources, SOURCE_WORKSPACE, sizeof(terms.limit_sources));
	if (team)
		lay(&terms, SOURCE_TEAM, &team->users.budget, &team->users.limits);
	if (people->filter && may_have_settings(people, user = person_resolve(&people->ids, user, memory))) {
		lay_own(&terms, SOURCE_OWN_IN_TEAM, find_own(people, SOURCE_OWN_IN_TEAM, workspace->id, team_id, user),
			wall_ns);
		lay_own(&terms, SOURCE_OWN, find_own(people, SOURCE_OWN, workspace->id, team_id, user), wall_ns);
	}
	return terms;
}

/* Returns the index of the entry with that match, or else `count`. */
static unsigned find_model(const struct model_budget_settings *models, unsigned count, const char *match)
{
	unsigned i = 0;

	while (i < count && strcmp(models[i].match, match) != 0)
		i++;
	return i;
}

void people_list_models(struct person_terms *terms, struct model_budget_settings *memory)
{
	unsigned count = 0;

	for (enum person_source source = 0; source < SOURCE_NONE; source++) {
		const struct budget_settings *budget = terms->with_models[source];

		for (unsigned i = 0; budget && i < budget->model_count; i++) {
			const struct model_budget_settings *entry = &budget->models[i];
			unsigned at = find_model(memory, count, entry->match);

			if (at == count)
				memory[count++] = *entry;
			for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
				if (memory[at].nusd[window] < 0)
					memory[at].nusd[window] = entry->nusd[window];
		}
	}
	terms->budget.models = memory;
	terms->budget.model_count = count;
}

enum person_source people_model_source(const struct person_terms *terms, const char *match, enum budget_window window)
{
	for (enum person_source source = 0; source < SOURCE_NONE; source++) {
		const struct budget_settings *budget = terms->with_models[source];
		unsigned at = budget ? find_model(budget->models, budget->model_count, match) : 0;

		if (budget && at < budget->model_count && budget->models[at].nusd[window] >= 0)
			return source;
	}
	return SOURCE_NONE;
}

/* ---- rows ---- */

enum { ROW_NAME_BYTES = PERSON_PLACE_BYTES + PERSON_NAME_BYTES + 1 };

/* A row's name is its id as folded, its workspace, its team and its id as written, with NULs between. */
static void print_row_prefix(struct slice id, const struct person_place *place, struct text *name)
{
	const struct slice nul = slice_of("", 1);

	text_append(name, id, nul);
	if (place)
		text_append(name, place->workspace, nul, place->team, nul);
}

static struct slice print_row_name(const struct people *people, const struct person_settings *row, struct text *name)
{
	const struct person_place place = person_place_of(row);
	char memory[PERSON_NAME_BYTES];

	print_row_prefix(person_fold(&people->ids, place.user, memory), &place, name);
	text_add(name, place.user);
	return text_slice(name);
}

/* What was set for an address before it passed to somebody else is not meant for them. */
static bool is_of_earlier_holder(const struct person_settings *row, const struct person_link *link)
{
	return link && link->passed_ns &&
	       container_of(row, struct tenant, item.person)->meta.updated_ns < link->passed_ns;
}

const struct person_settings *people_next_row(struct person_row_walk *walk)
{
	for (; walk->at < walk->ids->count; walk->at++, walk->last = NULL) {
		const struct person_id *id = &walk->ids->of[walk->at];
		LOCAL_TEXT(prefix, ROW_NAME_BYTES);

		print_row_prefix(slice_of_string(id->name), walk->place, &prefix);
		while ((walk->last = trie_after(
				&walk->people->rows, walk->last ? walk->last->name : text_slice(&prefix))) &&
			slice_starts_with(walk->last->name, text_slice(&prefix)))
			if (!is_of_earlier_holder(walk->last->value, id->link))
				return walk->last->value;
	}
	return NULL;
}

bool people_has_row(const struct people *people, const struct person_settings *row)
{
	LOCAL_TEXT(name, ROW_NAME_BYTES);

	return trie_find(&people->rows, print_row_name(people, row, &name));
}

void people_print_ids(const struct person_id_list *ids, struct text *json)
{
	json_put_array(json, "ids");
	for (unsigned i = 0; i < ids->count; i++) {
		json_put_object(json, NULL);
		json_put_string(json, "id", ids->of[i].name);
		json_put_string(json, "linked_by", i ? link_source_names[ids->of[i].link->source] : NULL);
		text_char(json, '}');
	}
	text_char(json, ']');
}

/* ---- versions ---- */

static bool note_in_filter(struct people *people, const char *user)
{
	const size_t bit = bit_of(slice_of_string(user));

	if (!people->filter) {
		people->filter = calloc(1, sizeof(*people->filter));
		if (!people->filter)
			return false;
		people->filter->references = 1;
	}
	if (strstr(user, REPLACEMENT))
		atomic_store_explicit(&people->filter->has_listed_ids, true, memory_order_relaxed);
	atomic_fetch_or_explicit(&people->filter->bits[bit / 8], (uint8_t)(1u << bit % 8), memory_order_relaxed);
	return true;
}

/* It points into the rows, so it is made anew whenever one of them changes. */
struct merged_settings {
	struct person_settings settings; /* first, for free() */
	char user[PERSON_NAME_BYTES];
	struct person_memory memory;
};

/* Works out what is in force for a person at a place. With `in` false, it takes that away. */
static bool settle_place(struct people *people, const struct person_id_list *ids, struct person_place place, bool in)
{
	struct person_row_walk walk = {people, ids, .place = &place};
	const struct person_settings *first = in ? people_next_row(&walk) : NULL, *next;
	char memory[PERSON_PLACE_BYTES];
	struct merged_settings *merged;
	struct slice name;

	place.user = slice_of_string(ids->memory);
	name = person_place_print(place, memory);
	if (!first)
		return trie_remove(&people->by_place, name);
	if (!note_in_filter(people, ids->memory))
		return false;
	next = people_next_row(&walk);
	if (!next && strcmp(first->user, ids->memory) == 0)
		return trie_put(&people->by_place, name, (void *)(uintptr_t)first, NULL);
	merged = malloc(sizeof(*merged));
	if (!merged)
		return false;
	merged->settings = *first;
	merged->settings.user = memcpy(merged->user, ids->memory, sizeof(merged->user));
	for (; next; next = people_next_row(&walk))
		person_merge(&merged->settings, next, &merged->memory);
	return trie_put(&people->by_place, name, merged, free);
}

static bool settle_row(struct people *people, const struct person_settings *row)
{
	struct person_id_list ids;

	person_list_ids(&people->ids, slice_of_string(row->user), &ids);
	return !ids.count || settle_place(people, &ids, person_place_of(row), true);
}

bool people_put(struct people *people, const struct person_settings *person)
{
	LOCAL_TEXT(name, ROW_NAME_BYTES);

	return trie_put(&people->rows, print_row_name(people, person, &name), (void *)(uintptr_t)person, NULL) &&
	       settle_row(people, person);
}

bool people_remove(struct people *people, const struct person_settings *person)
{
	LOCAL_TEXT(name, ROW_NAME_BYTES);

	return trie_remove(&people->rows, print_row_name(people, person, &name)) && settle_row(people, person);
}

static bool settle_person(struct people *people, const char *id, bool in)
{
	struct person_id_list ids;
	struct person_row_walk walk = {people, .ids = &ids};

	person_list_ids(&people->ids, slice_of_string(id), &ids);
	for (const struct person_settings *row; (row = people_next_row(&walk));)
		if (!settle_place(people, &ids, person_place_of(row), in))
			return false;
	return true;
}

static bool settle_both(struct people *people, const struct person_link *link, bool in)
{
	return !people->rows.count ||
	       (settle_person(people, link->name, in) && settle_person(people, link->person, in));
}

bool people_link(struct people *people, const struct person_link *link, bool in)
{
	return settle_both(people, link, false) && person_ids_link(&people->ids, link, in) &&
	       settle_both(people, link, true);
}

struct people people_share(const struct people *people)
{
	if (people->filter)
		atomic_fetch_add_explicit(&people->filter->references, 1, memory_order_relaxed);
	return (struct people){trie_share(&people->by_place), trie_share(&people->rows), people->filter,
		person_ids_share(&people->ids), scim_index_share(&people->scim)};
}

void people_fini(struct people *people)
{
	if (people->filter && atomic_fetch_sub_explicit(&people->filter->references, 1, memory_order_acq_rel) == 1)
		free(people->filter);
	trie_fini(&people->by_place);
	trie_fini(&people->rows);
	person_ids_fini(&people->ids);
	scim_index_fini(&people->scim);
}
