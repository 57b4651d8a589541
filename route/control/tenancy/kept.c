#include "route/control/tenancy/kept.h"

#include "proto/pii/patterns.h"
#include "route/settings/guardrails.h"
#include "route/settings/model_list.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	METERS_BYTES = 4096,     /* what the book of limits has for one name */
	UPSTREAM_BYTES = 16384,  /* what the shards have for an MCP server, a route or a failover */
	PAIR_BYTES = 512,        /* a place in the table of failovers */
	OTHER_KIND_BYTES = 8192, /* so much that no share is worth all places of a kind */
	SPARE_BYTES = 1024,
};

/* ---- one tenant ---- */

/* Returns the budget of a key, a team or a person, or NULL for any other kind. */
static const struct budget_settings *budget_of(const struct tenant *tenant)
{
	if (tenant->kind == TENANT_KEY)
		return &tenant->item.key.budget;
	if (tenant->kind == TENANT_PERSON)
		return &tenant->item.person.budget;
	return tenant->kind == TENANT_TEAM ? &tenant->item.team.budget : NULL;
}

/* Returns the name of the tenant's model budget, endpoint or route at `index`, or NULL. Each has its own meters. */
static const char *metered_name(const struct tenant *tenant, unsigned index)
{
	const struct budget_settings *budget = budget_of(tenant);
	const struct project_settings *project = &tenant->item.project;

	if (budget)
		return index < budget->model_count ? budget->models[index].match : NULL;
	if (tenant->kind != TENANT_PROJECT)
		return NULL;
	if (index < project->endpoint_count)
		return project->endpoints[index].slug;
	return index < project->route_count ? project->routes[index].upstream.full_name : NULL;
}

static bool has_metered_name(const struct tenant *tenant, const char *name)
{
	const char *other;

	for (unsigned i = 0; tenant && (other = metered_name(tenant, i)); i++)
		if (strcmp(other, name) == 0)
			return true;
	return false;
}

static size_t patterns_bytes(const struct tenant *tenant)
{
	const struct guardrails *level;
	size_t bytes = 0;

	for (unsigned i = 0; (level = tenant_guardrails(tenant, i)); i++)
		for (unsigned list = 0; list < PATTERN_LISTS; list++)
			if (guardrails_patterns(level, list))
				bytes += patterns_memory_bytes(guardrails_patterns(level, list));
	return bytes;
}

/* Returns the memory that the tenant's meters may take. A key may get limits at any time, until it is revoked. */
static size_t entry_bytes(const struct tenant *tenant)
{
	const struct key_settings *key = &tenant->item.key;

	if (tenant->kind == TENANT_PERSON)
		return METERS_BYTES;
	if (tenant->kind == TENANT_SCIM_USER || tenant->kind == TENANT_LINK)
		return 0;
	if (tenant->kind != TENANT_KEY)
		return OTHER_KIND_BYTES;
	if (!tenant->meta.revoked_ns || budget_has_amount(key->budget.nusd))
		return METERS_BYTES;
	return limits_are_set(&key->limits) ? METERS_BYTES : 0;
}

size_t kept_own_bytes(const struct tenant *tenant)
{
	return sizeof(*tenant) + config_memory_bytes(&tenant->memory) + patterns_bytes(tenant);
}

/* Notes the name, and returns whether it was new. Without memory, a name counts as new again. */
static bool is_new_name(struct trie *seen, const char *name)
{
	if (trie_find(seen, slice_of_string(name)))
		return false;
	(void)trie_put(seen, slice_of_string(name), NULL, NULL);
	return true;
}

/*
 * Returns the memory that the project's failovers take. Each entry of `failover` is paired with its endpoint's model
 * and each rule's. Equal pairs share one deployment.
 */
static size_t failover_bytes(const struct project_settings *project)
{
	struct trie entries = {0}, models = {0};
	size_t pair_count = 0, entry_count = 0, model_count = 0;

	for (unsigned i = 0; i < project->endpoint_count; i++) {
		const struct endpoint_settings *endpoint = &project->endpoints[i];

		if (!endpoint->failover.count)
			continue;
		pair_count += (size_t)endpoint->failover.count * (1 + endpoint->rule_count);
		model_count += is_new_name(&models, endpoint->model ? endpoint->model : "auto");
		for (unsigned k = 0; k < endpoint->rule_count; k++)
			model_count +=
				endpoint->rules[k].use_model && is_new_name(&models, endpoint->rules[k].use_model);
		for (unsigned k = 0; k < endpoint->failover.count; k++)
			entry_count += is_new_name(&entries, endpoint->failover.list[k]);
	}
	trie_fini(&entries);
	trie_fini(&models);
	return pair_count * PAIR_BYTES + MIN(pair_count, entry_count * model_count) * UPSTREAM_BYTES;
}

static size_t compiled_list_bytes(const struct schema_field *field, const struct strings *list)
{
	if (!list->compiled)
		return 0;
	return glob_list_bytes(list->compiled) +
	       (field->compile == model_list_compile ? MODEL_LIST_WORDS * sizeof(uint64_t) : 0);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the schema */
static size_t compiled_bytes(const struct schema *schema, const char *base)
{
	size_t bytes = 0;

	for (const struct schema_field *field = schema->fields; field < schema->fields + schema->count; field++) {
		const void *place = base + field->offset, *count = base + field->count_offset;

		if (field->compile == glob_list_compile || field->compile == model_list_compile)
			bytes += compiled_list_bytes(field, place);
		if (field->type == SCHEMA_OBJECT)
			bytes += compiled_bytes(field->object, place);
		for (size_t i = 0; field->type == SCHEMA_LIST && i < *(const unsigned *)count; i++)
			bytes += compiled_bytes(
				field->object, *(char *const *)place + i * field->item_size + field->item_offset);
	}
	return bytes;
}

/*
 * Returns the memory that the tenant counts as in its share. Release 0.4.0 counted neither compiled lists nor
 * failovers, and what fitted a share then should still fit. So they count only where they exceed all the rest, and a
 * tenant takes at most twice what it counts as.
 */
size_t kept_bytes_of(const struct tenant *tenant)
{
	const struct project_settings *project = &tenant->item.project;
	/* A tenant without memory of its own borrows another's lists. */
	size_t derived_bytes = tenant->memory.pieces
				       ? compiled_bytes(tenant_shapes[tenant->kind].schema, (const char *)&tenant->item)
				       : 0;
	size_t bytes = kept_own_bytes(tenant) + entry_bytes(tenant) - derived_bytes;

	for (unsigned i = 0; metered_name(tenant, i); i++)
		bytes += METERS_BYTES;
	if (tenant->kind == TENANT_PROJECT) {
		bytes += (size_t)(project->server_count + project->route_count) * UPSTREAM_BYTES;
		derived_bytes += failover_bytes(project);
	}
	return MAX(bytes, derived_bytes);
}

/* Returns the project's server or route with that name, or NULL. */
static const struct upstream_settings *find_upstream(const struct tenant *project, const char *full_name)
{
	const struct upstream_settings *upstream;

	for (unsigned i = 0; project && (upstream = project_upstream(&project->item.project, i)); i++)
		if (strcmp(upstream->full_name, full_name) == 0)
			return upstream;
	return NULL;
}

/*
 * Counts the addresses that a change removes from a project or moves in their list. Each leaves a health entry behind.
 */
static size_t lost_address_count(const struct tenant *before, const struct tenant *after)
{
	const struct upstream_settings *old;
	size_t count = 0;

	for (unsigned i = 0; before->kind == TENANT_PROJECT && (old = project_upstream(&before->item.project, i));
		i++) {
		const struct upstream_settings *now = find_upstream(after, old->full_name);

		for (unsigned k = 0; k < old->url_count; k++)
			count += !now || k >= now->url_count || old->urls[k].port != now->urls[k].port ||
				 strcmp(old->urls[k].host, now->urls[k].host) != 0;
	}
	return count;
}

/*
 * Returns the memory that stays in use for what a change removes. Neither the book of limits nor the registry of
 * healths forgets a name.
 */
size_t kept_residue_bytes(const struct tenant *before, const struct tenant *after)
{
	size_t bytes = !after && before->kind == TENANT_TEAM ? METERS_BYTES : 0;
	const char *name;

	for (unsigned i = 0; (name = metered_name(before, i)); i++)
		bytes += has_metered_name(after, name) ? 0 : METERS_BYTES;
	return bytes + lost_address_count(before, after) * METERS_BYTES;
}

const char *kept_team_of(const struct tenant *tenant)
{
	return tenant_team_of(&tenant_shapes[tenant->kind], &tenant->item);
}

/* ---- the sums ---- */

struct slice kept_sum_name(
	char memory[static KEPT_NAME_BYTES], const struct tenant *tenant, const char *team, enum kept_level level)
{
	struct text name = text_over(memory, KEPT_NAME_BYTES);

	text_char(&name, (char)('0' + level));
	if (level >= KEPT_WORKSPACE)
		text_add(&name, slice_of_string(tenant_workspace_of(&tenant_shapes[tenant->kind], &tenant->item)));
	text_char(&name, ' ');
	if (level == KEPT_TEAM)
		text_add(&name, slice_of_string(team));
	return text_slice(&name);
}

void kept_read(const struct trie *sums, const struct tenant *tenant, uint64_t bytes[static KEPT_LEVELS])
{
	char memory[KEPT_NAME_BYTES];

	for (enum kept_level level = 0; level < KEPT_LEVELS; level++) {
		const uint64_t *sum = trie_get(sums, kept_sum_name(memory, tenant, kept_team_of(tenant), level));

		bytes[level] = sum ? *sum : 0;
	}
}

/* Replaces a name's sum, or removes it for 0. Versions of the tables share their values, so none is changed. */
static bool set_sum(struct trie *sums, struct slice name, uint64_t bytes)
{
	uint64_t *sum = bytes ? malloc(sizeof(*sum)) : NULL;

	if (!sum)
		return !bytes && trie_remove(sums, name);
	*sum = bytes;
	return trie_put(sums, name, sum, free);
}

static bool change_sums(struct trie *sums, const struct tenant *tenant, size_t less_bytes, size_t more_bytes)
{
	uint64_t bytes[KEPT_LEVELS];
	char memory[KEPT_NAME_BYTES];

	kept_read(sums, tenant, bytes);
	for (enum kept_level level = 0; level < KEPT_LEVELS; level++) {
		assert(bytes[level] >= less_bytes);
		if (!set_sum(sums, kept_sum_name(memory, tenant, kept_team_of(tenant), level),
			    bytes[level] - less_bytes + more_bytes))
			return false;
	}
	return true;
}

/*
 * Returns the bytes to count for a changed tenant. They include SPARE_BYTES, so that a small change, such as a longer
 * name, works even in a full share. A change that fits gets no new spare bytes.
 */
static size_t bytes_to_count(const struct tenant *tenant, const struct tenant *before)
{
	size_t bytes = kept_bytes_of(tenant);

	return before && bytes <= before->kept_bytes ? MIN(bytes + SPARE_BYTES, before->kept_bytes)
						     : bytes + SPARE_BYTES;
}

bool kept_replace(struct trie *sums, const struct tenant *before, struct tenant *after)
{
	if (before && !change_sums(sums, before, before->kept_bytes, kept_residue_bytes(before, after)))
		return false;
	if (after && !after->kept_bytes)
		after->kept_bytes = bytes_to_count(after, before);
	return !after || change_sums(sums, after, 0, after->kept_bytes);
}
