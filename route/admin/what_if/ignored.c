/*
 * The changes in a posted configuration whose effect a replay does not show, or not all of it.
 *
 * Settings that took the default of an environment variable are listed too, since the running gateway may have another
 * value. Listeners, TLS, logs, telemetry, sinks, the cluster, guardrails, alerts and endpoint schemas have no effect on
 * a replay.
 */
#include "route/admin/what_if/what_if.h"

#include "route/control/tenancy/tenant_index.h"
#include "route/settings/fields.h"

#include <fnmatch.h>

#define GLOBS(...) .paths = ((const char *const[]){__VA_ARGS__, NULL})

static const char unread[] = "A replay does not read it.";

/* The first row that matches applies. */
static const struct gap {
	const char *reason;
	const char *const *paths;
	bool shows_part;
} gaps[] = {
	{unread, GLOBS("listen.*", "admin.*", "data_dir", "disk_reserve_bytes", "durability", "shards", "io", "log.*",
			 "drain_*", "webhooks.*", "telemetry.*", "receipt_sinks.*", "cluster.*", "providers.base_url",
			 "providers.api_version", "providers.tls.*", "providers.credentials.organization", "*.alerts.*",
			 "*.retention.*", "*.auto_reload.*", "*.display_name", "proxy.*", "refusal_note", "alerts.*",
			 "public_url", "providers.congestion", "providers.idle_connection_ms")},
	{"What comes before routing stays as it was.",
		GLOBS("http.*", "lockout.*", "*guardrails.*", "*.allow_ips", "keys.scopes", "keys.expires_at",
			"identity.*", "keys.client_certificate.*", "*.users.header", "*.users.from_body",
			"*.users.required", "*routing.default_model", "*.input_schema", "*.streaming_enabled")},
	{"Prompts and responses stay as they were.",
		GLOBS("models.defaults", "providers.unknown_fields", "*.system_prompt", "*.user_template",
			"*.claude_api", "*.plain_model", "providers.extra_*", "*.output_schema", "*.sessions.*",
			"*.max_tokens_per_request")},
	{"Providers fail and are skipped where they were.",
		GLOBS("providers.timeouts.*", "providers.*max_concurrency", "routing.breaker.*",
			"routing.retries.budget_percent", "routing.retries.pause_ms")},
	{"Providers' prompt caches are read and written as they were.", GLOBS("*.prompt_cache")},
	{"No call waits in the queue.", GLOBS("*routing.max_wait_ms", "keys.queue_weight")},
	{"No new hedge is sent.", GLOBS("routing.hedge.*")},
	{"A stream that broke off is not continued.", GLOBS("routing.stream_recovery")},
	{"Shadow calls stay as they were.",
		GLOBS("routing.shadow_percent", "routing.trials*", "routing.baseline_model")},
	{"A hit can become a miss, but a miss never becomes a hit.",
		GLOBS("*cache.cache_enabled", "*cache.exclude_models"), .shows_part = true},
	{"Hits and misses stay as they were.", GLOBS("*cache.*")},
	{"A call that was refused before routing stays refused.", GLOBS("keys.endpoints", "*.users.max"),
		.shows_part = true},
	{"Tool and HTTP calls stay as they were.",
		GLOBS("projects.kind", "projects.max_streams", "projects.servers*", "projects.routes*")},
	{"A replay counts budgets in UTC, and without their model budgets.",
		GLOBS("*budget.time_zone", "*budget.models*")},
	{"Runs stop where they did.", GLOBS("keys.runs.*", "teams.people_key.runs.*")},
	{"A call also keeps the tags that it had.", GLOBS("keys.tags", "teams.tags", "teams.people_key.tags"),
		.shows_part = true},
	{"An optional provider that needs a variable is on only if it is so now.", GLOBS("providers.optional"),
		.shows_part = true},
};

/* Returns why the field is not replayed, or NULL if it is. */
static const struct gap *gap_of(const char *path)
{
	for (size_t i = 0; i < countof(gaps); i++)
		for (const char *const *glob = gaps[i].paths; *glob; glob++)
			if (fnmatch(*glob, path, 0) == 0)
				return &gaps[i];
	return NULL;
}

static void print_item(struct text *json, const char *path, const char *reason)
{
	json_put_object(json, NULL);
	json_put_string(json, "field", path);
	json_put_string(json, "reason", reason);
	text_char(json, '}');
}

struct listing {
	struct text *json, *unshown;
	bool shows_change;
};

static void print_field(void *context, const char *path, bool changed, bool has_variable)
{
	struct listing *listing = context;
	const struct gap *gap = gap_of(path);
	const bool matters = !gap || gap->reason != unread;

	if (changed && gap)
		print_item(listing->json, path, gap->reason);
	else if (has_variable && matters)
		print_item(listing->json, path, "Its variable is not looked up, so it has its default.");
	if (changed && (!gap || gap->shows_part))
		listing->shows_change = true;
	else if (changed && matters)
		text_append(listing->unshown, "\n", path, ": ", gap->reason);
}

bool what_if_print_ignored(
	const struct settings *running, const struct settings *posted, struct text *json, struct text *unshown)
{
	struct listing listing = {.json = json, .unshown = unshown};
	const size_t size = unshown->size;

	settings_compare_fields(running, posted, print_field, &listing);
	return listing.shows_change || unshown->size == size;
}

struct budget_uses {
	bool zone, bounds;
};

static void note_budget(struct budget_uses *uses, const struct budget_settings *budget)
{
	uses->zone |= budget->time_zone && strcmp(budget->time_zone, "UTC") != 0;
	uses->bounds |= budget->model_count > 0;
}

static void note_workspace(
	struct budget_uses *uses, const struct tenant_index *tenants, const struct workspace_settings *workspace)
{
	struct tenant_walk teams =
		tenant_members(tenants, TENANT_TEAM, TENANT_WORKSPACE, slice_of_string(workspace->id));
	struct tenant_walk keys = tenant_members(tenants, TENANT_KEY, TENANT_WORKSPACE, slice_of_string(workspace->id));

	note_budget(uses, &workspace->budget);
	note_budget(uses, &workspace->users.budget);
	for (unsigned i = 0; i < workspace->tag_budget_count; i++)
		note_budget(uses, &workspace->tag_budgets[i].budget);
	for (const struct team_settings *team; (team = tenant_walk_next(&teams));) {
		note_budget(uses, &team->budget);
		note_budget(uses, &team->users.budget);
	}
	for (const struct key_settings *key; (key = tenant_walk_next(&keys));)
		note_budget(uses, &key->budget);
}

void what_if_print_budget_gaps(const struct tenant_index *tenants, bool has_reset, struct text *json)
{
	struct tenant_walk workspaces = tenant_workspaces(tenants);
	struct budget_uses uses = {0};

	for (const struct workspace_settings *workspace; (workspace = tenant_walk_next(&workspaces));)
		note_workspace(&uses, tenants, workspace);
	if (uses.zone)
		print_item(json, "budget.time_zone", "Some budgets have a time zone, but a replay counts them in UTC.");
	if (uses.bounds)
		print_item(json, "budget.models", "Some budgets have model budgets, which a replay does not apply.");
	if (has_reset)
		print_item(
			json, "budget.reset", "Some budgets were reset, but a replay counts their earlier spend too.");
}
