#include "route/control/tenancy/edits/marks.h"

#include "route/control/tenancy/edits/history.h"
#include "route/settings/projects.h"
#include "route/settings/tables.h"

#include <inttypes.h>
#include <xxhash.h>

enum { SETTINGS_BYTES = 16 << 10 /* Longer settings are known by their beginning. */ };

uint64_t mark_hash(uint64_t seed, struct slice part)
{
	return XXH64(part.size ? part.data : "", part.size, seed);
}

void mark_print_hash(uint64_t hash, struct text *text)
{
	text_format(text, "%0*" PRIx64, MARK_HASH_DIGITS, hash);
}

struct slice mark_row(char memory[static RECORD_ID_BYTES_MAX], const struct mark *mark)
{
	struct text row = text_over(memory, RECORD_ID_BYTES_MAX);

	text_char(&row, mark->is_credential ? HISTORY_CREDENTIAL : HISTORY_MARK);
	text_char(&row, (char)mark->kind);
	mark_print_hash(mark->hash, &row);
	if (!mark->is_credential)
		mark_print_hash(mark_hash(0, mark->name), &row);
	return text_slice(&row);
}

/* ---- names ---- */

struct mark mark_of_name(enum mark_kind kind, struct slice name)
{
	return (struct mark){.kind = kind, .hash = mark_hash(0, name), .is_name = true, .name = name};
}

static bool counts_use(const struct budget_settings *budget, const struct limit_settings *limits)
{
	return budget_has_amount(budget->nusd) || budget->model_count || limits_are_set(limits);
}

static bool is_limited(const struct tenant *tenant)
{
	const struct workspace_settings *workspace = &tenant->item.workspace;
	const struct team_settings *team = &tenant->item.team;

	if (tenant->kind == TENANT_KEY)
		return counts_use(&tenant->item.key.budget, &tenant->item.key.limits);
	if (tenant->kind == TENANT_TEAM) /* its people's use is counted in the workspace */
		return counts_use(&team->budget, &team->limits);
	return counts_use(&workspace->budget, &workspace->limits) ||
	       counts_use(&workspace->users.budget, &workspace->users.limits) || workspace->tag_budget_count ||
	       strcmp(workspace->plan, "enterprise") != 0;
}

struct mark mark_of_tenant(const struct tenant *tenant)
{
	static const enum mark_kind kinds[TENANT_KINDS] = {
		[TENANT_KEY] = MARK_KEY, [TENANT_TEAM] = MARK_TEAM, [TENANT_WORKSPACE] = MARK_WORKSPACE};
	struct mark mark = mark_of_name(kinds[tenant->kind], slice_of_string(tenant->id));

	mark.workspace = tenant_workspace_of(&tenant_shapes[tenant->kind], &tenant->item);
	mark.tenant = tenant;
	mark.is_limited = is_limited(tenant);
	return mark;
}

struct mark mark_of_secret(const struct tenant *key)
{
	struct mark mark = mark_of_tenant(key);

	mark.hash = mark_hash('s', secret_hash_slice(key->item.key.secret_sha256));
	mark.is_name = false;
	mark.is_credential = true;
	return mark;
}

/* ---- the walk ---- */

struct walk {
	const struct settings *file;
	const struct tenant_index *index;
	mark_visit *visit;
	void *context;
};

/* A way to call the gateway, and where it leads. */
struct marked_caller {
	uint64_t hash;
	bool is_credential;
	const struct tenant *key;
};

typedef bool caller_visit(const struct walk *walk, struct marked_caller caller);

static const struct tenant *find(const struct walk *walk, enum tenant_kind kind, const char *id)
{
	return id ? trie_get(&walk->index->by_id[kind], slice_of_string(id)) : NULL;
}

static bool visit_as(const struct walk *walk, struct mark mark, uint64_t hash)
{
	mark.hash = hash;
	mark.is_name = false;
	return walk->visit(walk->context, &mark);
}

static bool is_declared(const struct tenant *tenant)
{
	return tenant && tenant->declared && !(tenant->kind == TENANT_WORKSPACE && tenant->item.workspace.built_in);
}

static bool visit_workspace(const struct walk *walk, struct marked_caller caller)
{
	const struct tenant *workspace = find(walk, TENANT_WORKSPACE, caller.key->item.key.workspace);

	return !is_declared(workspace) || visit_as(walk, mark_of_tenant(workspace), caller.hash);
}

static bool visit_team(const struct walk *walk, struct marked_caller caller)
{
	const struct tenant *team = find(walk, TENANT_TEAM, caller.key->item.key.team);

	return !is_declared(team) || visit_as(walk, mark_of_tenant(team), caller.hash);
}

/* Tags of different workspaces are apart, so the workspace is part of the name. */
static struct mark mark_of_tag(const struct workspace_settings *workspace, const char *tag, struct text *name)
{
	struct mark mark;

	text_append(name, tag, " of the workspace ", workspace->id);
	mark = mark_of_name(MARK_TAG, text_slice(name));
	mark.workspace = workspace->id;
	mark.is_limited = true;
	return mark;
}

/* Gives each tag whose budget holds the key's calls the mark `hash`. */
static bool visit_tags_of(const struct walk *walk, const struct key_settings *key, uint64_t hash)
{
	const struct tenant *tenant = find(walk, TENANT_WORKSPACE, key->workspace);

	for (unsigned i = 0; is_declared(tenant) && i < tenant->item.workspace.tag_budget_count; i++) {
		const char *tag = tenant->item.workspace.tag_budgets[i].tag;
		LOCAL_TEXT(name, MARK_VALUE_BYTES / 2);

		if (key_counts_for_tag(key, slice_of_string(tag)) &&
			!visit_as(walk, mark_of_tag(&tenant->item.workspace, tag, &name),
				mark_hash(hash, slice_of_string(key->workspace))))
			return false;
	}
	return true;
}

static bool visit_tags(const struct walk *walk, struct marked_caller caller)
{
	return visit_tags_of(walk, &caller.key->item.key, caller.hash);
}

static bool visit_key(const struct walk *walk, struct marked_caller caller)
{
	struct mark mark = mark_of_tenant(caller.key);

	mark.is_credential = caller.is_credential;
	return !caller.key->declared || caller.key->item.key.people || visit_as(walk, mark, caller.hash);
}

static bool walk_credentials(const struct walk *walk, caller_visit *visit, const struct key_settings *key)
{
	const struct tenant *tenant = find(walk, TENANT_KEY, key->id);
	const bool has_secret = memcmp(key->secret_sha256, key->id, sizeof(key->id)) != 0; /* see key_settings */
	const uint64_t secret = mark_of_secret(tenant).hash;
	const uint64_t certificate = mark_hash('c', slice_of_string(key->certificate_name));

	return (!has_secret || visit(walk, (struct marked_caller){secret, true, tenant})) &&
	       (!key->certificate_name || visit(walk, (struct marked_caller){certificate, true, tenant}));
}

static bool walk_rules(const struct walk *walk, caller_visit *visit, const struct issuer_settings *issuer)
{
	for (const struct claim_rule *rule = issuer->keys; rule && rule < issuer->keys + issuer->key_count; rule++) {
		struct marked_caller caller = {.hash = mark_hash('r', slice_of_string(issuer->user_prefix)),
			.key = find(walk, TENANT_KEY, rule->key_id)};

		caller.hash =
			mark_hash(mark_hash(caller.hash, slice_of_string(rule->claim)), slice_of_string(rule->value));
		if (caller.key && !visit(walk, caller))
			return false;
	}
	return true;
}

static bool walk_callers(const struct walk *walk, caller_visit *visit)
{
	const struct caller_settings *callers = &walk->file->access.callers;

	for (unsigned i = 0; i < walk->file->key_count; i++)
		if (!walk_credentials(walk, visit, &walk->file->keys[i]))
			return false;
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (!walk_rules(walk, visit, &callers->issuers[i]))
			return false;
	return true;
}

static bool walk_tag_names(const struct walk *walk, const struct workspace_settings *workspace)
{
	for (unsigned i = 0; i < workspace->tag_budget_count; i++) {
		LOCAL_TEXT(name, MARK_VALUE_BYTES / 2);
		const struct mark mark = mark_of_tag(workspace, workspace->tag_budgets[i].tag, &name);

		if (!walk->visit(walk->context, &mark))
			return false;
	}
	return true;
}

static const struct tenant *find_declared(const struct walk *walk, enum tenant_kind kind, unsigned i)
{
	return find(walk, kind, tenant_id_of(&tenant_shapes[kind], tenant_item_of(walk->file, kind, i)));
}

static bool walk_names(const struct walk *walk, enum tenant_kind kind)
{
	for (unsigned i = 0; i < tenant_count_of(walk->file, kind); i++) {
		const struct tenant *tenant = find_declared(walk, kind, i);
		const struct mark mark = mark_of_tenant(tenant);

		if (is_declared(tenant) &&
			(!walk->visit(walk->context, &mark) ||
				(kind == TENANT_WORKSPACE && !walk_tag_names(walk, &tenant->item.workspace))))
			return false;
	}
	return true;
}

/* A declared team stands for its stored keys, which are not walked. */
static bool walk_tags_of_teams(const struct walk *walk)
{
	for (unsigned i = 0; i < walk->file->team_count; i++) {
		const struct team_settings *team = &find_declared(walk, TENANT_TEAM, i)->item.team;
		const struct key_settings key = {.workspace = team->workspace, .team_rules = team};

		if (!visit_tags_of(walk, &key, mark_hash('t', slice_of_string(team->id))))
			return false;
	}
	return true;
}

struct endpoint {
	const struct project_settings *project;
	const char *slug;
	const struct schema *schema; /* its first field is the slug */
	const void *settings;
	bool is_limited;
};

/* It is the same if only its slug or only its project's id has changed. */
static bool visit_endpoint(const struct walk *walk, struct endpoint endpoint)
{
	LOCAL_TEXT(name, MARK_VALUE_BYTES / 2);
	LOCAL_TEXT(settings, SETTINGS_BYTES);
	struct mark mark;
	uint64_t hash;

	text_append(&name, endpoint.project->id, "/", endpoint.slug);
	mark = mark_of_name(MARK_ENDPOINT, text_slice(&name));
	mark.workspace = endpoint.project->workspace;
	mark.is_limited = endpoint.is_limited;
	text_char(&settings, '{');
	schema_print_members(&(struct schema){endpoint.schema->fields + 1, endpoint.schema->count - 1},
		endpoint.settings, &settings);
	hash = mark_hash('p', text_slice(&settings));
	return walk->visit(walk->context, &mark) &&
	       visit_as(walk, mark, mark_hash(hash, slice_of_string(endpoint.project->id))) &&
	       visit_as(walk, mark, mark_hash('e', slice_of_string(endpoint.slug)) ^ hash);
}

static bool walk_project(const struct walk *walk, const struct project_settings *project)
{
	bool good = true;

	for (unsigned i = 0; good && i < project->endpoint_count; i++) {
		const struct endpoint_settings *one = &project->endpoints[i];

		good = visit_endpoint(walk, (struct endpoint){project, one->slug, &endpoint_schema, one,
						    budget_has_amount(one->nusd) || one->rpm || one->rph});
	}
	for (unsigned i = 0; good && i < project->route_count; i++) {
		const struct http_route_settings *one = &project->routes[i];

		good = visit_endpoint(walk, (struct endpoint){project, one->upstream.name, &http_route_schema, one,
						    counts_use(&one->budget, &one->limits)});
	}
	return good;
}

bool marks_walk(const struct settings *file, const struct tenant_index *index, mark_visit *visit, void *context)
{
	const struct walk walk = {file, index, visit, context};
	bool good = walk_names(&walk, TENANT_WORKSPACE) && walk_callers(&walk, visit_workspace) &&
		    walk_names(&walk, TENANT_TEAM) && walk_callers(&walk, visit_team) &&
		    walk_callers(&walk, visit_tags) && walk_tags_of_teams(&walk) && walk_names(&walk, TENANT_KEY) &&
		    walk_callers(&walk, visit_key);

	for (unsigned i = 0; good && i < file->project_count; i++)
		good = walk_project(&walk, &find_declared(&walk, TENANT_PROJECT, i)->item.project);
	return good;
}
