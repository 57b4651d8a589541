/* Keys, teams, workspaces and tokens as rows and as JSON: see tenant.h. */
#include "route/control/tenancy/tenant.h"

#include "route/control/tenancy/replay.h"
#include "core/base64.h"
#include "core/buffer.h"
#include "core/clock.h"
#include "core/json_write.h"
#include "core/rand.h"
#include "route/control/tenancy/row_exact.h"
#include "route/control/tenancy/people.h"
#include "route/settings/callers.h"
#include "route/settings/guardrails.h"
#include "route/settings/projects.h"

#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>

enum {
	MEMORY_BYTES_MAX = 16 << 20, /* twice that of a draft: what was stored can be read again */
	SECRET_RANDOM_BYTES = 43,    /* as text */
	SECRET_SHOWN_BYTES = 4
};

_Static_assert(offsetof(struct workspace_settings, id) > 0, "a workspace_at of 0 would mean none");
#define TEXT_AT(type, member) (1 + offsetof(type, member))
#define MADE_ID(type) .id_at = offsetof(type, id), .id_bytes = sizeof(((type *)NULL)->id)

const struct tenant_shape tenant_shapes[TENANT_KINDS] = {
	[TENANT_KEY] = {.name = "key",
		.not_found_code = "key_not_found",
		.change_action = ACTION_CHANGE_KEYS,
		.name_at = TEXT_AT(struct key_settings, name),
		.team_at = TEXT_AT(struct key_settings, team),
		.id_prefix = "vk_",
		.table = RECORDS_KEYS,
		.schema = &key_admin_schema,
		.item_bytes = sizeof(struct key_settings),
		.list_at = offsetof(struct settings, keys),
		.count_at = offsetof(struct settings, key_count),
		MADE_ID(struct key_settings),
		.workspace_at = offsetof(struct key_settings, workspace)},
	[TENANT_TEAM] = {.name = "team",
		.not_found_code = "team_not_found",
		.change_action = ACTION_CHANGE_TEAMS,
		.param_id = "id",
		.table = RECORDS_TEAMS,
		.schema = &team_schema,
		.item_bytes = sizeof(struct team_settings),
		.list_at = offsetof(struct settings, teams),
		.count_at = offsetof(struct settings, team_count),
		.id_at = offsetof(struct team_settings, id),
		.workspace_at = offsetof(struct team_settings, workspace)},
	[TENANT_WORKSPACE] = {.name = "workspace",
		.not_found_code = "workspace_not_found",
		.change_action = ACTION_CHANGE_WORKSPACES,
		.param_id = "id",
		.table = RECORDS_WORKSPACES,
		.schema = &workspace_schema,
		.item_bytes = sizeof(struct workspace_settings),
		.list_at = offsetof(struct settings, workspaces),
		.count_at = offsetof(struct settings, workspace_count),
		.id_at = offsetof(struct workspace_settings, id),
		.workspace_at = offsetof(struct workspace_settings, id)},
	[TENANT_TOKEN] = {.name = "token",
		.not_found_code = "token_not_found",
		.change_action = ACTION_CHANGE_TOKENS,
		.name_at = TEXT_AT(struct admin_token_settings, name),
		.id_prefix = "tok_",
		.table = RECORDS_TOKENS,
		.schema = &token_schema,
		.item_bytes = sizeof(struct admin_token_settings),
		.list_at = offsetof(struct settings, admin_tokens),
		.count_at = offsetof(struct settings, admin_token_count),
		MADE_ID(struct admin_token_settings)},
	[TENANT_CONNECTION] = {.name = "connection",
		.not_found_code = "connection_not_found",
		.change_action = ACTION_CHANGE_CONNECTIONS,
		.name_at = TEXT_AT(struct connection_settings, name),
		.id_prefix = "conn_",
		.table = RECORDS_CONNECTIONS,
		.schema = &connection_schema,
		.input = &connection_input_schema,
		.item_bytes = sizeof(struct connection_settings),
		MADE_ID(struct connection_settings),
		.workspace_at = offsetof(struct connection_settings, workspace)},
	[TENANT_PROJECT] = {.name = "project",
		.not_found_code = "project_not_found",
		.change_action = ACTION_CHANGE_PROJECTS,
		.param_id = "id",
		.table = RECORDS_PROJECTS,
		.schema = &project_schema,
		.item_bytes = sizeof(struct project_settings),
		.list_at = offsetof(struct settings, projects),
		.count_at = offsetof(struct settings, project_count),
		.id_at = offsetof(struct project_settings, id),
		.workspace_at = offsetof(struct project_settings, workspace)},
	[TENANT_PERSONAL_KEY] = {.name = "personal_key",
		.not_found_code = "key_not_found",
		.change_action = ACTION_CHANGE_KEYS,
		.name_at = TEXT_AT(struct personal_key_settings, name),
		.team_at = TEXT_AT(struct personal_key_settings, team),
		.id_prefix = "pk_",
		.table = RECORDS_PERSONAL_KEYS,
		.schema = &personal_key_schema,
		.item_bytes = sizeof(struct personal_key_settings),
		MADE_ID(struct personal_key_settings),
		.workspace_at = offsetof(struct personal_key_settings, workspace)},
	[TENANT_PERSON] = {.name = "person",
		.not_found_code = "person_not_found",
		.change_action = ACTION_CHANGE_TEAMS,
		.team_at = TEXT_AT(struct person_settings, team),
		.table = RECORDS_PEOPLE,
		.schema = &person_schema,
		.item_bytes = sizeof(struct person_settings),
		MADE_ID(struct person_settings),
		.workspace_at = offsetof(struct person_settings, workspace)},
	[TENANT_SCIM_USER] = {.name = "scim_user",
		.table = RECORDS_SCIM_USERS,
		.schema = &scim_user_schema,
		.item_bytes = sizeof(struct scim_user_settings),
		MADE_ID(struct scim_user_settings)},
	[TENANT_LINK] = {.name = "person_id",
		.table = RECORDS_LINKS,
		.schema = &link_schema,
		.item_bytes = sizeof(struct person_link),
		MADE_ID(struct person_link)},
};

static struct tenant *wrap(enum tenant_kind kind, const void *item)
{
	struct tenant *tenant = calloc(1, sizeof(*tenant));
	const char *id = tenant_id_of(&tenant_shapes[kind], item);

	if (!tenant)
		return NULL;
	assert(strlen(id) <= TENANT_ID_BYTES_MAX);
	tenant->kind = kind;
	tenant->references = 1;
	memcpy(tenant->id, id, strlen(id) + 1);
	memcpy(&tenant->item, item, tenant_shapes[kind].item_bytes);
	return tenant;
}

struct tenant *tenant_of_declared(enum tenant_kind kind, const void *item)
{
	struct tenant *tenant = wrap(kind, item);

	if (tenant)
		tenant->declared = true;
	return tenant;
}

struct tenant *tenant_of_people_key(const struct key_settings *derived, struct tenant *team)
{
	const struct people_key_settings *settings = &team->item.team.people_key;
	struct tenant *tenant = tenant_of_declared(TENANT_KEY, derived);

	if (!tenant)
		return NULL;
	tenant->team = tenant_borrow(team); /* it owns the tags */
	tenant->item.key.runs = settings->runs;
	tenant->item.key.tags = settings->tags;
	tenant->item.key.tag_count = settings->tag_count;
	tenant->item.key.prompt_cache = settings->prompt_cache;
	return tenant;
}

struct tenant *tenant_with_state(struct tenant *key, bool disabled, uint64_t revoked_ns, struct tenant *team)
{
	struct tenant *tenant;

	if (key->item.key.disabled == disabled && key->item.key.revoked_at_ns == revoked_ns && !team)
		return tenant_borrow(key);
	tenant = wrap(TENANT_KEY, &key->item);
	if (!tenant)
		return NULL;
	tenant->declared = key->declared;
	tenant->meta = key->meta;
	tenant->original = tenant_borrow(key);
	tenant->team = team ? tenant_borrow(team) : NULL;
	tenant->item.key.team_rules = team ? &team->item.team : NULL;
	tenant->item.key.disabled = disabled;
	tenant->item.key.revoked_at_ns = revoked_ns;
	return tenant;
}

struct tenant *tenant_refused(struct tenant *tenant)
{
	struct tenant *refused = wrap(tenant->kind, &tenant->item);

	if (!refused)
		return NULL;
	refused->meta = tenant->meta;
	refused->original = tenant_borrow(tenant);
	if (tenant->kind == TENANT_TOKEN)
		refused->item.token.expires_at_ns = NS_PER_S;
	else if (tenant->kind == TENANT_PERSONAL_KEY)
		refused->item.personal_key.expires_at_ns = NS_PER_S;
	else if (tenant->kind == TENANT_CONNECTION)
		refused->item.connection.disabled = true;
	else if (tenant->kind == TENANT_PERSON)
		refused->item.person.disabled = true;
	else if (tenant->kind == TENANT_SCIM_USER)
		refused->item.scim_user.active = false;
	else if (tenant->kind == TENANT_PROJECT)
		refused->item.project.endpoint_count = refused->item.project.server_count =
			refused->item.project.route_count = 0;
	return refused;
}

static struct tenant *read_settings(
	enum tenant_kind kind, const struct config_node *tree, struct outdated_reading reading)
{
	const struct json_config *document = reading.document;
	const struct tenant_shape *shape = &tenant_shapes[kind];
	struct tenant *tenant = calloc(1, sizeof(*tenant));
	struct config_report warnings;
	struct schema_walk walk = {.errors = document->report,
		.warnings = &warnings,
		.typed = true,
		.stored = reading.is_row,
		.may_keep = json_config_may_keep,
		.context = &reading};

	if (!tenant)
		return NULL;
	config_report_init(&warnings, document->memory);
	config_memory_init(&tenant->memory, MEMORY_BYTES_MAX);
	tenant->kind = kind;
	tenant->references = 1;
	walk.memory = reading.memory = &tenant->memory;
	schema_read(&walk, shape->input ? shape->input : shape->schema, tree, tree, &tenant->item);
	if (kind == TENANT_PROJECT)
		project_finish(&walk, tree, &tenant->item);
	tenant->outdated = reading.found;
	if (tenant->memory.failed)
		tenant_give(&tenant);
	return tenant;
}

struct tenant *tenant_read(enum tenant_kind kind, const struct config_node *tree, struct json_config *document)
{
	return tenant_read_change(kind, tree, document, NULL);
}

struct tenant *tenant_read_change(
	enum tenant_kind kind, const struct config_node *tree, struct json_config *document, const struct tenant *before)
{
	return read_settings(
		kind, tree, (struct outdated_reading){.document = document, .before = before ? before->outdated : NULL});
}

const struct guardrails *tenant_guardrails(const struct tenant *tenant, unsigned index)
{
	const struct project_settings *project = &tenant->item.project;

	if (tenant->kind == TENANT_PROJECT)
		return index < project->endpoint_count ? &project->endpoints[index].guardrails : NULL;
	if (tenant->kind == TENANT_KEY && index == 0)
		return &tenant->item.key.guardrails;
	if (tenant->kind == TENANT_TEAM && index == 0)
		return &tenant->item.team.guardrails;
	return tenant->kind == TENANT_WORKSPACE && index == 0 ? &tenant->item.workspace.guardrails : NULL;
}

static void print_digest(struct slice name, char digest[static PERSON_DIGEST_BYTES])
{
	struct text hex = text_over(digest, PERSON_DIGEST_BYTES - 1);
	uint8_t sha256[SECRET_HASH_BYTES];
	int rc = wc_Sha256Hash((const uint8_t *)name.data, (word32)name.size, sha256);

	assert(rc == 0);
	text_hex(&hex, sha256, sizeof(sha256));
	digest[hex.size] = '\0';
}

void tenant_person_digest(const char *user, char digest[static PERSON_DIGEST_BYTES])
{
	print_digest(slice_of_string(user), digest);
}

void tenant_person_id(const struct person_settings *person, char id[static PERSON_DIGEST_BYTES])
{
	char memory[PERSON_PLACE_BYTES];

	print_digest(person_place_print(person_place_of(person), memory), id);
}

void tenant_copy_models(struct tenant *tenant, struct budget_settings *budget)
{
	const struct model_budget_settings *from = budget->models;

	budget->models = budget->model_count ? config_alloc(&tenant->memory, budget->model_count, sizeof(*from)) : NULL;
	for (unsigned i = 0; budget->models && i < budget->model_count; i++) {
		budget->models[i] = from[i];
		budget->models[i].match = config_copy(&tenant->memory, slice_of_string(from[i].match));
	}
}

void tenant_settle(struct tenant *tenant)
{
	const struct tenant_shape *shape = &tenant_shapes[tenant->kind];
	struct key_settings *key = &tenant->item.key;
	struct admin_token_settings *token = &tenant->item.token;
	struct workspace_settings *workspace = &tenant->item.workspace;

	for (unsigned i = 0; !tenant->meta.revoked_ns && tenant_guardrails(tenant, i); i++)
		guardrails_compile_later(tenant_guardrails(tenant, i));
	if (shape->id_bytes) {
		assert(strlen(tenant->id) < shape->id_bytes);
		memcpy((char *)&tenant->item + shape->id_at, tenant->id, strlen(tenant->id) + 1);
	}
	if (tenant->kind == TENANT_KEY) {
		memcpy(key->secret_sha256, tenant->meta.secret_sha256, sizeof(key->secret_sha256));
		memcpy(key->previous_sha256, tenant->meta.previous_sha256, sizeof(key->previous_sha256));
		key->previous_until_ns = tenant->meta.previous_until_ns;
		key->revoked_at_ns = tenant->meta.revoked_ns;
		key->ungranted_weight = tenant->meta.ungranted_weight;
	} else if (tenant->kind == TENANT_WORKSPACE) {
		workspace->alert_webhook_source = workspace->auto_reload_webhook_source = WEBHOOK_GUARDED;
	} else if (tenant->kind == TENANT_TEAM) {
		tenant->item.team.alerts.source = WEBHOOK_GUARDED;
	} else if (tenant->kind == TENANT_TOKEN) {
		memcpy(token->secret_sha256, tenant->meta.secret_sha256, sizeof(token->secret_sha256));
	} else if (tenant->kind == TENANT_PERSONAL_KEY) {
		tenant_person_digest(tenant->item.personal_key.user, tenant->item.personal_key.person);
	}
}

struct tenant *tenant_borrow(struct tenant *tenant)
{
	atomic_fetch_add_explicit(&tenant->references, 1, memory_order_relaxed);
	return tenant;
}

/* NOLINTNEXTLINE(misc-no-recursion): a team or a row refers to no other */
void tenant_release(void *tenant)
{
	struct tenant *t = tenant;

	while (t && atomic_fetch_sub_explicit(&t->references, 1, memory_order_acq_rel) == 1) {
		struct tenant *original = t->original;

		tenant_release(t->team);
		tenant_release(t->row);
		config_memory_fini(&t->memory);
		explicit_bzero(t, sizeof(*t));
		free(t);
		t = original;
	}
}

void tenant_give(struct tenant **tenant)
{
	tenant_release(*tenant);
	*tenant = NULL;
}

/* ---- rows ---- */

#define ROW_TIME(n, m) ROW_INT(n, struct tenant_meta, m, 0, INT64_MAX, "0")
#define ROW_SHA256(n, m)                                                                                               \
	{                                                                                                              \
		.name = (n), .type = SCHEMA_PARSED, MEMBER(struct tenant_meta, m), .parse = parse_sha256_hex,          \
		.print = print_sha256, .expected = EXPECTED_SHA256, .secret = true                                     \
	}

static const struct schema_field meta_fields[] = {
	ROW_TIME("created_ns", created_ns),
	ROW_TIME("updated_ns", updated_ns),
	ROW_TIME("revoked_ns", revoked_ns),
	ROW_TIME("previous_until_ns", previous_until_ns),
	ROW_SHA256("secret_sha256", secret_sha256),
	ROW_SHA256("previous_sha256", previous_sha256),
	ROW_TEXT("secret_prefix", struct tenant_meta, secret_prefix),
	{FORMER("alert_guarded")},
	{FORMER("auto_reload_guarded")},
	ROW_INT("ungranted_weight", struct tenant_meta, ungranted_weight, INT32_MIN, INT32_MAX, "0"), /* from here on */
	ROW_TEXT("maker", struct tenant_meta, maker), /* a row may end */
	ROW_TEXT("maker_name", struct tenant_meta, maker_name),
	ROW_SHA256("request_sha256", request_sha256),
	ROW_SHA256("rotation_sha256", rotation_sha256),
};
const struct schema tenant_meta_schema = SCHEMA(meta_fields);

/* Returns how many of the last fields say nothing. Earlier releases do not know them. */
static unsigned idle_field_count(const struct tenant_meta *meta)
{
	if (replay_is_set(meta->rotation_sha256))
		return 0;
	if (replay_is_set(meta->request_sha256))
		return 1;
	return meta->maker ? 2 : 4 + !meta->ungranted_weight;
}

void tenant_print_row(const struct tenant *tenant, struct text *json)
{
	const struct schema meta = {meta_fields, tenant_meta_schema.count - idle_field_count(&tenant->meta)};

	assert(!tenant->abridged);
	text_literal(json, "{\"meta\":{");
	schema_print_members(&meta, &tenant->meta, json);
	text_literal(json, "},\"settings\":{");
	row_exact_print(tenant, json);
	text_literal(json, "}}");
}

size_t tenant_row_bytes(const struct tenant *tenant)
{
	struct text row = text_over(malloc(TENANT_ROW_BYTES_MAX), TENANT_ROW_BYTES_MAX);
	size_t bytes;

	if (row.data)
		tenant_print_row(tenant, &row);
	bytes = row.data && !row.full ? row.size : SIZE_MAX;
	free(row.data);
	return bytes;
}

static struct tenant *read_row(enum tenant_kind kind, const struct config_node *tree, struct json_config *document)
{
	const struct config_entry *settings = json_config_find(tree, SLICE("settings"));
	const struct config_entry *meta = json_config_find(tree, SLICE("meta"));
	const struct outdated_reading reading = {.document = document, .is_row = true};
	struct schema_walk walk = {.errors = document->report, .warnings = document->report, .typed = true};
	struct unknown_settings unknown = {0};
	struct tenant *tenant;

	if (!settings || !meta)
		return NULL;
	row_exact_find_models(kind, settings->value);
	unknown_settings_take(&unknown, tenant_shapes[kind].schema, settings->value, document);
	unknown_settings_take(&unknown, &tenant_meta_schema, meta->value, document);
	tenant = read_settings(kind, settings->value, reading);
	if (!tenant)
		return NULL;
	tenant->meta.unknown = unknown;
	walk.memory = &tenant->memory;
	schema_read(&walk, &tenant_meta_schema, meta->value, tree, &tenant->meta);
	row_exact_read(&walk, tree, tenant);
	if (document->report->count || document->memory->failed || tenant->memory.failed)
		tenant_give(&tenant);
	return tenant;
}

static struct tenant *parse_row(
	enum tenant_kind kind, struct slice id, struct json_parser *json, struct slice row, struct text *why)
{
	struct json_config *document = malloc(sizeof(*document)); /* its paths are written before they are read */
	struct config_memory scratch;
	struct config_report report;
	struct config_node *tree;
	struct tenant *tenant = NULL;

	if (!document || id.size > TENANT_ID_BYTES_MAX) {
		free(document);
		return NULL;
	}
	config_memory_init(&scratch, MEMORY_BYTES_MAX);
	scratch.packed = true;
	config_report_init(&report, &scratch);
	document->count = 0;
	document->paths[0] = "";
	document->memory = &scratch;
	document->report = &report;
	tree = json_config_parse(document, json, row);
	if (tree)
		tenant = read_row(kind, tree, document);
	if (tenant) {
		memcpy(tenant->id, id.data, id.size);
		tenant_settle(tenant);
	} else {
		json_config_explain(document, why);
	}
	config_memory_fini(&scratch);
	free(document);
	return tenant;
}

struct tenant *tenant_read_row(enum tenant_kind kind, struct slice id, struct json_parser *json, struct slice row)
{
	return parse_row(kind, id, json, row, NULL);
}

void tenant_explain_row(enum tenant_kind kind, struct json_parser *json, struct slice row, struct text *why)
{
	tenant_release(parse_row(kind, SLICE(""), json, row, why));
}

/* A revoked key can neither be used nor changed. */
void tenant_warn(const struct tenant *tenant, struct log_writer *log, struct trie *told)
{
	const char *kind = tenant_shapes[tenant->kind].name;

	if (tenant->meta.revoked_ns)
		return;
	outdated_warn(log, kind, slice_of_string(tenant->id), tenant->outdated);
	unknown_settings_warn(&tenant->meta.unknown, log, told, kind, slice_of_string(tenant->id));
}

struct config_node *tenant_tree(
	enum tenant_kind kind, const void *item, struct json_parser *json, struct json_config *document)
{
	struct text row = text_over(malloc(TENANT_ROW_BYTES_MAX + BUFFER_PADDING_BYTES), TENANT_ROW_BYTES_MAX);
	struct config_node *tree = NULL;

	if (!row.data)
		return NULL;
	text_char(&row, '{');
	schema_print_members(tenant_shapes[kind].schema, item, &row);
	text_char(&row, '}');
	memset(row.data + row.size, 0, BUFFER_PADDING_BYTES);
	if (!row.full)
		tree = json_config_parse(document, json, text_slice(&row));
	free(row.data);
	return tree;
}

struct tenant *tenant_copy(const struct tenant *tenant, struct json_parser *json)
{
	struct text row = text_over(malloc(TENANT_ROW_BYTES_MAX + BUFFER_PADDING_BYTES), TENANT_ROW_BYTES_MAX);
	struct tenant *copy = NULL;

	if (!row.data)
		return NULL;
	tenant_print_row(tenant, &row);
	memset(row.data + row.size, 0, BUFFER_PADDING_BYTES);
	if (!row.full)
		copy = tenant_read_row(tenant->kind, slice_of_string(tenant->id), json, text_slice(&row));
	if (copy)
		copy->meta.unknown = tenant->meta.unknown;
	free(row.data);
	return copy;
}

/* ---- as people see them ---- */

const char *tenant_key_status(const struct key_settings *key, uint64_t wall_ns)
{
	if (key->revoked_at_ns)
		return "revoked";
	if (key->disabled)
		return "disabled";
	return key->expires_at_ns && key->expires_at_ns <= wall_ns ? "expired" : "active";
}

static void print_key(const struct key_settings *key, const struct tenant *tenant, uint64_t wall_ns, struct text *json)
{
	json_put_string(json, "status", tenant_key_status(key, wall_ns));
	json_put_string(json, "secret_prefix", tenant ? tenant->meta.secret_prefix : NULL);
	print_time_or_null(
		&(uint64_t){key->revoked_at_ns ? 0 : key->previous_until_ns}, json_put(json, "previous_secret_until"));
	print_time_or_null(&(uint64_t){key->revoked_at_ns}, json_put(json, "revoked_at"));
	json_put_bool(json, "people", key->people);
}

/* A phase without a budget is that of somebody who has no settings. */
static void print_person_terms(struct person_phase phase, struct text *json)
{
	const struct schema *schema = schema_find(&person_schema, SLICE("afterwards"))->object;
	const bool is_set[] = {phase.budget && person_budget_is_given(phase.budget),
		phase.budget && person_limits_are_given(phase.limits)};

	for (size_t i = 0; i < countof(is_set); i++) {
		const struct schema_field *field = &schema->fields[i];

		if (is_set[i])
			schema_print_members(&(struct schema){field, 1},
				&(struct person_afterwards){*phase.budget, *phase.limits, 0}, json);
		else
			json_put_string(json, field->name, NULL);
	}
}

void tenant_print_person_settings(const struct person_settings *person, uint64_t wall_ns, struct text *json)
{
	const struct person_phase now = person ? person_phase_at(person, wall_ns) : (struct person_phase){};
	struct person_phase step = now.until_ns ? person_phase_at(person, now.until_ns) : now;

	print_person_terms(now, json);
	print_time_or_null(&now.until_ns, json_put(json, "until"));
	if (step.until_ns) {
		json_put_array(json, "steps");
		for (; step.until_ns; step = person_phase_at(person, step.until_ns)) {
			json_put_object(json, NULL);
			print_person_terms(step, json);
			print_time_or_null(&step.until_ns, json_put(json, "until"));
			text_char(json, '}');
		}
		text_char(json, ']');
	}
	if (now.until_ns && person_has_afterwards(person)) {
		json_put_object(json, "afterwards");
		print_person_terms(step, json);
		text_char(json, '}');
	}
	json_put_bool(json, "disabled", person && person->disabled);
}

static void print_person(const struct person_settings *person, uint64_t wall_ns, struct text *json)
{
	json_put_string(json, "id", person->user);
	json_put_string(json, "object", "person");
	json_put_string(json, "workspace", person->workspace);
	json_put_string(json, "team", person->team);
	tenant_print_person_settings(person, wall_ns, json);
}

void tenant_print(
	enum tenant_kind kind, const void *item, const struct tenant *tenant, uint64_t wall_ns, struct text *json)
{
	const struct tenant_shape *shape = &tenant_shapes[kind];

	if (kind == TENANT_PERSON) {
		print_person(item, wall_ns, json);
		return;
	}
	if (!shape->param_id)
		json_put_string(json, "id", tenant_id_of(shape, item));
	json_put_string(json, "object", shape->name);
	json_put_bool(json, "declared", !tenant);
	print_time_or_null(&(uint64_t){tenant ? tenant->meta.created_ns : 0}, json_put(json, "created_at"));
	print_time_or_null(&(uint64_t){tenant ? tenant->meta.updated_ns : 0}, json_put(json, "updated_at"));
	if (kind == TENANT_KEY)
		print_key(item, tenant, wall_ns, json);
	if (kind == TENANT_WORKSPACE)
		json_put_bool(json, "built_in", !tenant && ((const struct workspace_settings *)item)->built_in);
	if (kind == TENANT_TOKEN || kind == TENANT_PERSONAL_KEY)
		json_put_string(json, "secret_prefix", tenant ? tenant->meta.secret_prefix : NULL);
	if (kind == TENANT_SCIM_USER)
		schema_print_members(&scim_user_shown_schema, item, json);
	else if (kind == TENANT_LINK)
		schema_print_members(&link_shown_schema, item, json);
	else
		schema_print_members(
			kind == TENANT_PERSONAL_KEY ? &personal_key_shown_schema : shape->schema, item, json);
}

/* ---- secrets ---- */

enum { PREFIX_TOKEN, PREFIX_ENDPOINTS, PREFIX_PLAIN, PREFIX_PROD, PREFIX_DEV, PREFIX_PERSONAL, PREFIXES };
static const char *const prefixes[PREFIXES] = {
	"gw_admin_", "pg_live_", "gw_virt_", "llm_gw_prod_", "llm_gw_dev_", "gw_user_"};

static const char *prefix_of(const struct tenant *tenant)
{
	const struct key_settings *key = &tenant->item.key;

	if (tenant->kind == TENANT_TOKEN)
		return prefixes[PREFIX_TOKEN];
	if (tenant->kind == TENANT_PERSONAL_KEY)
		return prefixes[PREFIX_PERSONAL];
	if (key->scopes == SCOPE_ENDPOINTS)
		return prefixes[PREFIX_ENDPOINTS];
	if (!key->environment)
		return prefixes[PREFIX_PLAIN];
	return prefixes[strcmp(key->environment, "prod") == 0 ? PREFIX_PROD : PREFIX_DEV];
}

/* RFC 4648, base64url: 32 bytes are 43 characters, and the last two bits of the last are 0. */
size_t tenant_make_secret(const struct tenant *tenant, char secret[static TENANT_SECRET_BYTES_MAX])
{
	struct text text = text_over(secret, TENANT_SECRET_BYTES_MAX);
	uint8_t bytes[32];

	rand_system(bytes, sizeof(bytes));
	text_string(&text, prefix_of(tenant));
	base64_encode_url(&text, slice_of(bytes, sizeof(bytes)));
	explicit_bzero(bytes, sizeof(bytes));
	assert(!text.full);
	return text.size;
}

bool tenant_secret_is_well_formed(struct slice secret)
{
	for (unsigned i = 0; i < PREFIXES; i++)
		if (secret.size == strlen(prefixes[i]) + SECRET_RANDOM_BYTES &&
			slice_starts_with(secret, slice_of_string(prefixes[i])))
			return true;
	return false;
}

int tenant_set_secret(struct tenant *tenant, struct slice secret)
{
	size_t shown = strlen(prefix_of(tenant)) + SECRET_SHOWN_BYTES;

	tenant->meta.secret_prefix = config_copy(&tenant->memory, slice_of(secret.data, shown));
	if (!tenant->meta.secret_prefix ||
		wc_Sha256Hash((const uint8_t *)secret.data, (word32)secret.size, tenant->meta.secret_sha256) != 0)
		return -ENOMEM;
	return 0;
}
