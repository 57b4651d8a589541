#include "route/control/tenancy/row_exact.h"

#include "route/settings/tables.h"

/*
 * A key's `settings` lists the first nine scopes alone, where all nine stand for every scope. A key that differs from
 * that has its bits in `exact`.
 */
enum {
	SCOPES_FIRST_NINE = SCOPE_FILES - 1,
	SCOPES_ALL = SCOPES_FIRST_NINE | SCOPE_FILES | SCOPE_BATCHES | SCOPE_REALTIME | SCOPE_RERANK
};

struct exact_key {
	uint32_t scopes;
	bool owned; /* Stored rows have it, but only `user` counts. */
};

static const struct schema_field exact_fields[] = {
	ROW_INT("scopes", struct exact_key, scopes, 0, SCOPES_ALL, "0"),
	ROW_BOOL("owned", struct exact_key, owned, "false"),
};
static const struct schema exact_schema = SCHEMA(exact_fields);

static uint32_t scopes_implied_by(uint32_t listed)
{
	return listed == SCOPES_FIRST_NINE ? SCOPES_ALL : listed;
}

void row_exact_print_key(const struct key_settings *key, struct text *json)
{
	struct key_settings listed = *key;

	listed.scopes &= SCOPES_FIRST_NINE;
	schema_print_stored(tenant_shapes[TENANT_KEY].schema, &listed, json);
	if (key->scopes != scopes_implied_by(listed.scopes))
		text_format(json, "},\"exact\":{\"scopes\":%u", (unsigned)key->scopes);
}

static void read_scopes(struct schema_walk *walk, const struct config_node *row, struct key_settings *key)
{
	const struct config_node *exact = config_member(row, "exact");
	uint32_t listed = key->scopes;
	struct exact_key read = {0};

	if (exact)
		schema_read(walk, &exact_schema, exact, row, &read);
	key->scopes = read.scopes;
	if (!exact || (key->scopes & SCOPES_FIRST_NINE) != listed) /* Release 0.1.1 changed only the list. */
		key->scopes = scopes_implied_by(listed);
}

/* The expiry in `exact` counts. Releases up to 0.6.0 wrote a past one into `settings`. */
struct bound_row {
	uint64_t expires_ns;
	struct strings births;
};

static const struct schema_field bound_fields[] = {
	{.name = "expires_at",
		.type = SCHEMA_PARSED,
		MEMBER(struct bound_row, expires_ns),
		.parse = parse_rfc3339,
		.print = print_time_or_null,
		.expected = EXPECTED_RFC3339},
	{.name = "births", .type = SCHEMA_STRINGS, MEMBER(struct bound_row, births)},
};
static const struct schema bound_schema = SCHEMA(bound_fields);

static void print_bound_row(const struct admin_token_settings *token, struct text *json)
{
	const struct bound_row exact = {token->expires_at_ns, token->bounds.births};

	schema_print_stored(tenant_shapes[TENANT_TOKEN].schema, token, json);
	text_literal(json, "},\"exact\":{");
	schema_print_stored(&bound_schema, &exact, json);
}

/*
 * Reads a bound token's real expiry and births from the member `exact`. A row that release 0.2.0 has rewritten lacks
 * both the bounds and `exact`, so its token stays expired.
 */
static void read_bound_row(struct schema_walk *walk, const struct config_node *row, struct admin_token_settings *token)
{
	const struct config_node *exact = config_member(row, "exact");
	struct bound_row bound = {0};

	if (!exact || !admin_bounds_ids(&token->bounds)->count)
		return;
	schema_read(walk, &bound_schema, exact, row, &bound);
	token->expires_at_ns = bound.expires_ns;
	token->bounds.births = bound.births;
}

static const struct schema_field person_exact_fields[] = {
	{.name = "disabled_by",
		.type = SCHEMA_ENUM,
		MEMBER(struct person_settings, disabled_by),
		.names = admin_role_names},
};
static const struct schema person_exact_schema = SCHEMA(person_exact_fields);

/* The row has only what is set, `afterwards` too, so that two nodes' first changes of a person merge by field. */
static void print_person_row(const struct person_settings *person, struct text *json)
{
	const bool is_set[] = {person_budget_is_given(&person->budget), person_limits_are_given(&person->limits),
		person->until_ns, person->disabled};

	assert(person_patch_schema.count == countof(is_set));
	for (unsigned i = 0; i < person_schema.count - !person->offboarded_by; i++) {
		const struct schema_field *field = &person_schema.fields[i];
		const bool is_empty = (field->type == SCHEMA_OBJECT && !person_has_afterwards(person)) ||
				      (field->type == SCHEMA_LIST && !person->step_count);

		if (i < person_patch_schema.count ? is_set[i] : !is_empty)
			schema_print_stored(&(struct schema){field, 1}, person, json);
	}
}

/* A form sends `routing` even if all its fields are empty. */
static bool has_preferences(const struct routing_preferences *routing)
{
	return routing->given &&
	       (routing->default_priority >= 0 || routing->fallback_enabled >= 0 ||
		       routing->quality_threshold_milli >= 0 || routing->max_latency_ms >= 0 ||
		       routing->max_wait_ms >= 0 || routing->default_model || routing->allowed_providers.count ||
		       routing->blocked_providers.count || routing->allowed_models.count ||
		       routing->blocked_models.count || routing->fallback_chain.count);
}

/* Its guardrails and its routing cost each call time once they are given, and release 0.7.0 warns of `retention`.
 * So the row has them only if they set something. */
static void print_team_row(const struct tenant *tenant, struct text *json)
{
	const struct team_settings *team = &tenant->item.team;
	const bool has_guardrails = guardrails_are_given(&team->guardrails);
	const bool has_routing = has_preferences(&team->routing);

	for (const struct schema_field *field = team_schema.fields; field < team_schema.fields + team_schema.count;
		field++) {
		bool is_unset = (field->offset == offsetof(struct team_settings, guardrails) && !has_guardrails) ||
				(field->offset == offsetof(struct team_settings, routing) && !has_routing) ||
				(!strcmp(field->name, "retention") && !storing_is_given(&team->storing));

		if (!is_unset || tenant->meta.unknown.path[0]) /* it may hold a setting of a newer release */
			schema_print_stored(&(struct schema){field, 1}, team, json);
	}
}

static bool has_persons_budget(enum tenant_kind kind)
{
	return kind == TENANT_PERSON || kind == TENANT_TEAM || kind == TENANT_WORKSPACE;
}

static struct config_node *map_in(const struct config_node *map, struct slice name)
{
	const struct config_entry *entry = map && map->kind == CONFIG_MAP ? json_config_find(map, name) : NULL;

	return entry && entry->value->kind == CONFIG_MAP ? entry->value : NULL;
}

void row_exact_find_models(enum tenant_kind kind, struct config_node *settings)
{
	struct config_node *budget =
		map_in(kind == TENANT_PERSON ? settings : map_in(settings, SLICE("users")), SLICE("budget"));
	struct config_entry *stored =
		budget && has_persons_budget(kind) ? json_config_find(budget, SLICE("bounds")) : NULL;
	struct config_entry *empty = stored ? json_config_find(budget, SLICE("models")) : NULL; /* 0.6.0 adds it */

	if (empty)
		json_config_unlink(budget, empty);
	if (stored)
		stored->key->text = SLICE("models");
}

void row_exact_print(const struct tenant *tenant, struct text *json)
{
	if (tenant->kind == TENANT_KEY)
		row_exact_print_key(&tenant->item.key, json);
	else if (tenant->kind == TENANT_TOKEN && admin_bounds_ids(&tenant->item.token.bounds)->count)
		print_bound_row(&tenant->item.token, json);
	else if (tenant->kind == TENANT_PERSON && !tenant->meta.unknown.any)
		print_person_row(&tenant->item.person, json);
	else if (tenant->kind == TENANT_TEAM)
		print_team_row(tenant, json);
	else
		schema_print_stored(tenant_shapes[tenant->kind].schema, &tenant->item, json);
	if (tenant->kind == TENANT_PERSON && tenant->item.person.disabled_by) {
		text_literal(json, "},\"exact\":{");
		schema_print_stored(&person_exact_schema, &tenant->item.person, json);
	}
}

/*
 * Up to release 0.6.0, a budget replaced the inherited one as a whole, and had no `unlimited`. One with the amount of
 * a window keeps that meaning.
 */
static void read_whole_budget(const struct config_node *owner, struct budget_settings *budget)
{
	if (!budget_has_amount(budget->nusd) || config_member(config_member(owner, "budget"), "unlimited"))
		return;
	for (unsigned i = 0; i < PERSON_AMOUNTS; i++)
		budget->unlimited |= (uint32_t)(PERSON_AMOUNT(budget, i) < 0) << i;
}

/* Release 0.7.0 stored `false` where nothing was set, and it barred no team or key there. */
static void read_bars(const struct config_node *retention, struct storing_settings *storing)
{
	static const char *const marks[STORED_PARTS] = {"bars_prompts", "bars_responses"};

	for (enum stored_part part = 0; part < STORED_PARTS; part++)
		if (!storing->parts[part] && !config_member(retention, marks[part]))
			storing->parts[part] = -1;
}

void row_exact_read(struct schema_walk *walk, const struct config_node *row, struct tenant *tenant)
{
	if (tenant->kind == TENANT_KEY)
		read_scopes(walk, row, &tenant->item.key);
	if (tenant->kind == TENANT_TOKEN)
		read_bound_row(walk, row, &tenant->item.token);
	if (tenant->kind == TENANT_WORKSPACE)
		read_bars(config_member(config_member(row, "settings"), "retention"), &tenant->item.workspace.storing);
	if (tenant->kind == TENANT_TEAM)
		read_whole_budget(
			config_member(config_member(row, "settings"), "users"), &tenant->item.team.users.budget);
	if (tenant->kind == TENANT_PERSON) {
		schema_read(walk, &person_exact_schema, config_member(row, "exact"), row, &tenant->item.person);
		read_whole_budget(config_member(row, "settings"), &tenant->item.person.budget);
	}
}
