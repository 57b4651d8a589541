/* Changes of the links between a person's ids: what tokens and SCIM show, and what an admin says. */
#include "route/control/tenancy/draft.h"

#include "core/json_write.h"
#include "core/utf8.h"
#include "route/settings/text.h"

#include <strings.h>

constexpr size_t LINKS_MAX = 2000000; /* all of them are in memory */

static const struct person_ids *ids_of(const struct draft *d)
{
	return &draft_index(d)->people.ids;
}

/* NULL: out of memory. */
static char *copy_folded(struct draft *d, struct slice id)
{
	char memory[PERSON_NAME_BYTES];

	return config_copy(&d->memory, person_fold(ids_of(d), id, memory));
}

/* Stages a link, in place of the one with its name. Without a verb, the audit log gets no record. False: refused. */
static bool stage_link(struct draft *d, const char *verb, struct person_link *link)
{
	struct tenant *before, *borrowed, *after = nullptr;

	if (d->memory.failed)
		return draft_refuse_memory(d);
	tenant_person_digest(link->name, link->id);
	before = tenancy_stored(d->tenancy, TENANT_LINK, slice_of_string(link->id));
	borrowed = tenant_of_declared(TENANT_LINK, link);
	if (borrowed) {
		borrowed->meta =
			before ? before->meta : (struct tenant_meta){.created_ns = tenancy_wall_ns(d->tenancy)};
		borrowed->meta.updated_ns = tenancy_wall_ns(d->tenancy);
		after = tenant_copy(borrowed, d->tenancy->json);
	}
	tenant_give(&borrowed);
	if (!after)
		return draft_refuse_memory(d);
	draft_turn_to(d, TENANT_LINK);
	return draft_commit(d, verb, 200, before, before ? &before->item : nullptr, after);
}

/* ---- an address that changes hands ---- */

static bool give_key_to(struct draft *d, const struct key_settings *key, const char *person)
{
	struct tenant *before = tenancy_stored(d->tenancy, TENANT_KEY, slice_of_string(key->id)), *after;

	if (!before || key->revoked_at_ns) /* The file says whose a declared key is. */
		return true;
	after = tenant_copy(before, d->tenancy->json);
	if (after)
		after->item.key.user = config_copy(&after->memory, slice_of_string(person));
	if (!after || !after->item.key.user) {
		tenant_give(&after);
		return draft_refuse_memory(d);
	}
	after->meta.updated_ns = tenancy_wall_ns(d->tenancy);
	draft_turn_to(d, TENANT_KEY);
	return draft_commit(d, "update", 200, before, key, after);
}

/* The keys under the address, and the ids that were linked to it, stay with whoever has had it. */
static bool leave_behind(struct draft *d, const struct person_link *held)
{
	const struct tenant_index *index = d->tenancy->config->tenants;
	char digest[PERSON_DIGEST_BYTES];
	struct tenant_walk keys = tenant_keys_in_any_case(index, TENANT_KEY, held->name, digest);
	struct person_id_list ids;
	bool good = true;

	for (const struct key_settings *key; good && (key = tenant_walk_next(&keys));)
		good = strcasecmp(key->user, held->name) != 0 || give_key_to(d, key, held->person);
	person_list_ids(&index->people.ids, slice_of_string(held->name), &ids);
	for (unsigned i = 1; good && i < ids.count; i++) {
		struct person_link moved = *ids.of[i].link;

		moved.person = held->person;
		good = strcmp(ids.of[i].link->person, held->name) != 0 || stage_link(d, nullptr, &moved);
	}
	return good;
}

/* Somebody who had only claimed the address may have made keys, which would call as its real holder. */
static bool revoke_personal_keys(struct draft *d, const char *name)
{
	char digest[PERSON_DIGEST_BYTES];
	struct tenant_walk keys =
		tenant_keys_in_any_case(d->tenancy->config->tenants, TENANT_PERSONAL_KEY, name, digest);
	bool good = true;

	for (const struct personal_key_settings *key; good && (key = tenant_walk_next(&keys));) {
		draft_turn_to(d, TENANT_PERSONAL_KEY);
		good = strcasecmp(key->user, name) != 0 ||
		       draft_remove(d, key, tenancy_stored(d->tenancy, TENANT_PERSONAL_KEY, keys.after));
	}
	return good;
}

/* ---- what tokens and SCIM show ---- */

/* A stage frees the link that it replaces, so this copies what it needs. False: refused. */
static bool take(struct draft *d, const struct person_claim *claim, enum claim_verdict verdict)
{
	const struct person_link *held = person_link_of(ids_of(d), slice_of_string(claim->name));
	const bool is_own_id = claim->subject && claim->name == claim->person;
	const bool ousts = held && held->is_unverified && !draft_same_text(held->subject, claim->subject);
	struct person_link link = {.name = copy_folded(d, slice_of_string(claim->name)),
		.person = copy_folded(d, slice_of_string(claim->person)),
		.spelling = is_own_id ? config_copy(&d->memory, slice_of_string(claim->name)) : nullptr,
		.subject = (char *)(uintptr_t)claim->subject,
		.source = claim->subject ? LINKED_BY_TOKEN : LINKED_BY_SCIM,
		.is_unverified = claim->is_unverified,
		.issued_ns = claim->issued_ns};

	if (verdict == CLAIM_IDLE || (!held && ids_of(d)->links.count >= LINKS_MAX))
		return true;
	if (verdict == CLAIM_TAKES_OVER) {
		link.earlier = config_copy(&d->memory, slice_of_string(held->person));
		link.passed_ns = tenancy_wall_ns(d->tenancy);
		return leave_behind(d, held) && stage_link(d, "pass", &link);
	}
	if (held && held->earlier && !is_own_id) {
		link.earlier = config_copy(&d->memory, slice_of_string(held->earlier));
		link.passed_ns = held->passed_ns;
	}
	return (!ousts || revoke_personal_keys(d, claim->name)) && stage_link(d, ousts ? "pass" : nullptr, &link);
}

bool draft_claim(struct draft *d, const struct person_claim *claim)
{
	return take(d, claim, person_judge_claim(ids_of(d), claim));
}

bool draft_release_address(struct draft *d, const char *address)
{
	return take(d, &(struct person_claim){address, address, .issued_ns = 1}, CLAIM_TAKES_OVER);
}

bool draft_learn_token(struct draft *d, const struct person *person, const struct person_shown *shown)
{
	struct person_claim claims[TOKEN_CLAIMS_MAX];
	const unsigned count = person_claims_of_token(ids_of(d), person, shown, claims);

	for (unsigned i = 0; i < count; i++)
		if (!draft_claim(d, &claims[i]))
			return false;
	return true;
}

/* ---- what an admin says ---- */

static bool check_id(struct draft *d, struct slice id, const char *param)
{
	return (check_label(id) && utf8_is_valid(id)) ||
	       draft_refuse(d, 400, SLICE("invalid_value"), param,
		       "%s: this names no person (expected " EXPECTED_LABEL ")", param);
}

/* A link could pass the end of a role on to an owner, and a parting could undo it. */
static bool may_regroup(struct draft *d, struct slice id)
{
	const struct people *people = &draft_index(d)->people;

	if (d->ask->actor.role == ROLE_OWNER ||
		(!people_end_role(people, id, ROLE_OWNER, SPAN_GATEWAY) && !scim_blocker(&people->scim, id)))
		return true;
	return draft_refuse(d, 403, SLICE("role_missing"), nullptr,
		"An owner or SCIM has shut this person out, so only an owner can link or part their ids.");
}

/* Returns the id that the body names. NULL data: refused. */
static struct slice read_other_id(struct draft *d)
{
	const struct config_node *body = draft_read_body(d), *id = body ? config_member(body, "id") : nullptr;
	const struct slice other = id && id->kind == CONFIG_SCALAR && !config_is_null(id) ? id->text : SLICE("");

	return body && check_id(d, d->ask->id, "id") && check_id(d, other, "id") ? other : SLICE_NONE;
}

static bool stage_by_admin(struct draft *d, const char *verb, struct slice name, struct slice person)
{
	const struct person_link *held = person_link_of(ids_of(d), name);
	struct person_link link = held ? *held : (struct person_link){};

	link.name = copy_folded(d, name);
	link.person = copy_folded(d, person);
	link.source = LINKED_BY_ADMIN;
	return stage_link(d, verb, &link);
}

static bool link_ids(struct draft *d, const struct person_id_list *person, struct slice other)
{
	struct person_id_list joining;

	person_list_ids(ids_of(d), other, &joining);
	if (strcmp(joining.memory, person->memory) == 0)
		return true;
	if (person->count + joining.count > PERSON_IDS_MAX || ids_of(d)->links.count >= LINKS_MAX)
		return draft_refuse(
			d, 409, SLICE("too_many"), "id", "A person can have at most %u ids.", PERSON_IDS_MAX);
	return stage_by_admin(d, "link", slice_of_string(joining.memory), slice_of_string(person->memory));
}

static bool part_ids(struct draft *d, const struct person_id_list *person, struct slice other)
{
	char memory[PERSON_NAME_BYTES];

	if (!person_is_same(ids_of(d), other, d->ask->id) ||
		slice_equal(person_fold(ids_of(d), other, memory), slice_of_string(person->memory)))
		return draft_refuse(d, 400, SLICE("invalid_value"), "id",
			"id: this is no further id of the person \"%s\" (expected one of their `ids` but the first)",
			person->memory);
	return stage_by_admin(d, "part", other, other);
}

static void print_person(const struct tenancy *, const void *context, struct text *json)
{
	const struct draft *d = context;
	struct person_id_list ids;

	person_list_ids(ids_of(d), slice_of_string(d->item), &ids);
	text_char(json, '{');
	json_put_string(json, "id", ids.memory);
	people_print_ids(&ids, json);
	text_char(json, '}');
}

bool draft_regroup(struct draft *d)
{
	const struct slice other = read_other_id(d);
	struct person_id_list person;
	bool good;

	if (!other.data || !may_regroup(d, d->ask->id) || !may_regroup(d, other))
		return false;
	person_list_ids(ids_of(d), d->ask->id, &person);
	d->in_stages = true;
	good = d->ask->verb == TENANCY_LINK ? link_ids(d, &person, other) : part_ids(d, &person, other);
	d->item = person.memory;
	return draft_end_stages(d, good && tenancy_print_answer(d->tenancy, d->ask, 200, print_person, d));
}
