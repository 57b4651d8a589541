/* What a SCIM user shows of a person's ids: their address, beside the attribute that gives their id. */
#include "route/control/tenancy/draft.h"

#include "route/control/tenancy/scim/attributes.h"
#include "route/settings/text.h"

#include <strings.h>

struct linking {
	struct draft *draft;
	const struct issuer_settings *issuer;
};

static bool is_usable(struct slice address)
{
	return person_is_address(address) && check_label(address);
}

/* Returns their userName if that is an address, or else their primary one, or NULL. */
static const char *address_of(struct draft *d, const struct scim_user_settings *user)
{
	struct scim_reader reader = {.memory = &d->memory, .json = d->tenancy->json};
	const struct attribute *emails;
	const char *found = nullptr;

	if (is_usable(slice_of_string(user->names[SCIM_FROM_USER_NAME])))
		return user->names[SCIM_FROM_USER_NAME];
	emails = attribute_find(attributes_parse(&reader, slice_of_string(user->attributes)), SLICE("emails"));
	for (const struct attribute *at = emails ? emails->first : nullptr; at; at = at->next) {
		const struct attribute *value = attribute_find(at, SLICE("value"));
		const struct attribute *primary = attribute_find(at, SLICE("primary"));

		if (value && is_usable(value->text) &&
			(!found || (primary && slice_equal_nocase(primary->text, SLICE("true")))))
			found = value->text.data;
	}
	return found;
}

static bool stands_for(const struct linking *l, const struct scim_user_settings *user, const char *person)
{
	const struct scim_index *index = &draft_index(l->draft)->people.scim;
	char id[PERSON_NAME_BYTES];
	const char *name;

	for (unsigned i = 0; (name = scim_user_name(l->issuer, user, i)); i++)
		if (person_make_id(index->callers, l->issuer, slice_of_string(name), id) &&
			scim_is_same_person(index, id, person))
			return true;
	return false;
}

/* Returns the link by which a token has made the address that of somebody for whom `user` does not stand, or NULL. */
static const struct person_link *find_holder(
	const struct linking *l, const struct scim_user_settings *user, const char *address)
{
	const struct person_ids *ids = &draft_index(l->draft)->people.ids;
	const struct person_link *link = address ? person_link_of(ids, slice_of_string(address)) : nullptr;

	if (!link || link->source != LINKED_BY_TOKEN || link->spelling || strcmp(link->name, link->person) == 0 ||
		!person_is_of_issuer(ids, link->person, l->issuer) || stands_for(l, user, link->person))
		return nullptr;
	return link->earlier && stands_for(l, user, link->earlier) ? nullptr : link;
}

/*
 * A userName is often not what tokens have as the id. The user then also stands for whoever signs in with their
 * address. That id is kept among their earlier names, so that it stays blocked when the address passes to somebody
 * else.
 */
static bool adopt_holder(const struct linking *l, struct scim_user_settings *user, const char *address, bool is_new)
{
	const struct person_link *link = find_holder(l, user, address);
	struct strings *names = &user->earlier_names[SCIM_FROM_USER_NAME];
	char **list;

	if (!link)
		return true;
	if (scim_knows_id(&draft_index(l->draft)->people.scim, slice_of_string(link->person)))
		return !is_new || !user->active || draft_release_address(l->draft, address);
	list = config_alloc(&l->draft->memory, names->count + 1, sizeof(*list));
	if (!list)
		return draft_refuse_memory(l->draft);
	for (unsigned i = 0; i < names->count; i++)
		list[i] = names->list[i];
	names->list = list;
	list[names->count] =
		config_copy(&l->draft->memory, slice_of_string(link->person + strlen(l->issuer->user_prefix)));
	return list[names->count++] || draft_refuse_memory(l->draft);
}

/* Without `user`, `before` is as it is stored. */
bool draft_link_scim_user(struct draft *d, const struct scim_user_settings *before, struct scim_user_settings *user)
{
	const struct people *people = &d->tenancy->config->tenants->people;
	const struct scim_user_settings *either = user ? user : before;
	const struct linking l = {d, scim_issuer_of(&people->scim, either)};
	const char *was, *address;
	char person[PERSON_NAME_BYTES];
	bool is_new;

	if (!l.issuer || (!user && l.issuer->scim.id_from == SCIM_FROM_USER_NAME))
		return true;
	was = before ? address_of(d, before) : nullptr;
	address = user ? address_of(d, user) : was;
	is_new = address && (!was || strcasecmp(was, address) != 0);
	if (l.issuer->scim.id_from == SCIM_FROM_USER_NAME)
		return adopt_holder(&l, user, was, false) && (!is_new || adopt_holder(&l, user, address, true));
	if (!address || !person_may_link(&people->ids, l.issuer, true) ||
		person_prefix_bytes(people->ids.callers, slice_of_string(address)) ||
		!person_make_id(
			people->ids.callers, l.issuer, slice_of_string(either->names[SCIM_FROM_EXTERNAL_ID]), person))
		return true;
	return draft_claim(d, &(struct person_claim){address, person, .issuer = l.issuer,
				      .issued_ns = is_new && either->active ? tenancy_wall_ns(d->tenancy) : 0});
}
