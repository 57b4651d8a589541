/*
 * GET /admin/budgets: each budget's current window, from the accounts that admit calls. Their amounts are atomic, so
 * any shard may read them. A cursor is "PART.AFTER": an index into page_parts[], and the last id or number looked at.
 */
#include "route/admin/api/budgets.h"

#include "core/json_write.h"
#include "route/metering/money/budget_report.h"

#include <inttypes.h>
#include <stdio.h>

enum { WORK_A_PAGE = 1000 }; /* counts owners examined plus rows printed */
enum { KEYS_MAX = 100 };

struct cursor {
	uint64_t part;
	struct slice after;
	struct slice keys; /* the only ones to list, with commas between; NULL data: all */
};

struct page {
	const struct request *request;
	struct text *json;
	struct cursor cursor;
	unsigned owners, rows;
	char number[24]; /* for cursor.after */
};

void admin_print_budget(const struct budget_owner *owner, const struct budget_scope *scope, enum budget_window window,
	uint32_t moment, struct text *json)
{
	text_append(json, "{\"scope\":", QUOTED(slice_of_string(budget_scope_name(owner->place))));
	json_put_string(json, "id", owner->id);
	json_put_string(json, "name", owner->name);
	json_put_string(json, "workspace", owner->workspace);
	json_put_string(json, "match", scope->meter->match);
	json_put_string(json, "time_zone", owner->time_zone ? owner->time_zone : "UTC");
	budget_print_window(scope, window, moment, json);
	text_char(json, '}');
}

static const struct limit_subject *shared_subject(const struct request *request, char *workspace, char *team)
{
	return limit_subject_of(
		request->snapshot->limits, &(struct key_settings){.workspace = workspace, .team = team});
}

struct budget_owner admin_budget_owner(const struct request *request, enum tenant_kind kind, const void *tenant)
{
	const struct key_settings *key = tenant;
	const struct team_settings *team = tenant;
	const struct workspace_settings *workspace = tenant;

	if (kind == TENANT_KEY)
		return (struct budget_owner){BUDGET_KEY, key->id, key->name, key->workspace, key->budget.time_zone,
			limit_subject_of(request->snapshot->limits, key)};
	if (kind == TENANT_TEAM)
		return (struct budget_owner){BUDGET_TEAM, team->id, NULL, team->workspace, team->budget.time_zone,
			shared_subject(request, team->workspace, team->id)};
	return (struct budget_owner){BUDGET_WORKSPACE, workspace->id, NULL, workspace->id, workspace->budget.time_zone,
		shared_subject(request, workspace->id, NULL)};
}

struct budget_owner admin_tag_owner(
	const struct request *request, const struct workspace_settings *workspace, unsigned index)
{
	return (struct budget_owner){BUDGET_TAG, workspace->tag_budgets[index].tag, NULL, workspace->id,
		workspace->tag_budgets[index].budget.time_zone,
		&shared_subject(request, workspace->id, NULL)->tags[index]};
}

const struct budget_scope *admin_own_budget(const struct budget_owner *owner)
{
	for (unsigned i = 0; owner->subject && i < owner->subject->budget_count; i++)
		if (owner->subject->budgets[i].place == owner->place)
			return &owner->subject->budgets[i];
	return NULL;
}

static void print_scope(struct page *page, const struct budget_scope *scope, const struct budget_owner *owner)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		if (scope->limits_nusd[window] < 0)
			continue;
		text_string(page->json, page->rows++ ? "," : "");
		admin_print_budget(owner, scope, window, budget_moment(page->request->received_wall_ns), page->json);
	}
}

static void print_budgets(struct page *page, struct budget_owner owner)
{
	const struct budget_scope *scope = admin_own_budget(&owner);

	page->owners++;
	if (!scope)
		return;
	print_scope(page, scope, &owner);
	for (unsigned i = 0; scope->settings && i < scope->settings->model_count; i++) {
		const struct budget_scope bound = limit_model_bound(scope, i);

		print_scope(page, &bound, &owner);
	}
}

static const void *next_tenant(struct page *page, enum tenant_kind kind)
{
	struct tenant_walk walk = {.index = page->request->snapshot->keys, .kind = kind, .after = page->cursor.after};
	const void *tenant = bounds_walk_next(page->request->admin.bounds, &walk);

	page->cursor.after = walk.after;
	return tenant;
}

static bool sees_spend(const struct request *request, enum tenant_kind kind, const void *item)
{
	return bounds_reach(request->admin.bounds, kind, item) >= REACH_BINDING;
}

static bool print_next_workspace(struct page *page)
{
	const struct workspace_settings *workspace = next_tenant(page, TENANT_WORKSPACE);

	if (!workspace)
		return false;
	if (!sees_spend(page->request, TENANT_WORKSPACE, workspace))
		return true;
	print_budgets(page, admin_budget_owner(page->request, TENANT_WORKSPACE, workspace));
	for (unsigned i = 0; i < workspace->tag_budget_count; i++)
		print_budgets(page, admin_tag_owner(page->request, workspace, i));
	return true;
}

static bool print_next_team(struct page *page)
{
	const struct team_settings *team = next_tenant(page, TENANT_TEAM);

	if (team)
		print_budgets(page, admin_budget_owner(page->request, TENANT_TEAM, team));
	return team;
}

static void print_key(struct page *page, const struct key_settings *key)
{
	if (key && !key->revoked_at_ns && (budget_has_amount(key->budget.nusd) || key->budget.model_count))
		print_budgets(page, admin_budget_owner(page->request, TENANT_KEY, key));
	else
		page->owners++;
}

static bool print_next_key(struct page *page)
{
	const struct request *request = page->request;
	const struct key_settings *key = page->cursor.keys.data ? NULL : next_tenant(page, TENANT_KEY);

	print_key(page, key);
	for (struct slice ids = page->cursor.keys; ids.size;)
		print_key(page,
			bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, slice_cut(&ids, ',')));
	return key;
}

static bool is_full(const struct page *page)
{
	return page->owners + page->rows >= WORK_A_PAGE || page->json->full;
}

static void print_endpoints(
	struct page *page, const struct project_settings *project, const struct limit_subject *subjects)
{
	for (unsigned i = 0; i < project->endpoint_count; i++) {
		char id[2 * RECORD_ID_BYTES_MAX + 2];

		snprintf(id, sizeof(id), "%s/%s", project->id, project->endpoints[i].slug);
		print_budgets(
			page, (struct budget_owner){BUDGET_ENDPOINT, id, NULL, project->workspace, NULL, &subjects[i]});
	}
	for (unsigned i = 0; i < project->route_count; i++)
		print_budgets(page, (struct budget_owner){BUDGET_ENDPOINT, project->routes[i].upstream.full_name, NULL,
					    project->workspace, NULL, &subjects[i]});
}

/* The subjects of endpoints and routes are numbered consecutively across all projects. */
static bool print_next_projects(struct page *page)
{
	const struct limit_subject *subjects = page->request->snapshot->limits->endpoints;
	const struct settings *settings = page->request->settings;
	struct text after = text_over(page->number, sizeof(page->number));
	uint64_t done = 0, i;

	if (!subjects || (page->cursor.after.size && !parameter_u64(page->cursor.after, &done)))
		return false;
	for (i = 0; i < settings->project_count && !is_full(page); i++) {
		if (i >= done && sees_spend(page->request, TENANT_PROJECT, &settings->projects[i]))
			print_endpoints(page, &settings->projects[i], subjects);
		subjects += settings->projects[i].endpoint_count + settings->projects[i].route_count;
	}
	text_u64(&after, i);
	page->cursor.after = text_slice(&after);
	return i < settings->project_count;
}

/* Each returns false when its part has ended. */
static bool (*const page_parts[])(struct page *page) = {
	print_next_workspace, print_next_team, print_next_projects, print_next_key};

enum { PARTS = countof(page_parts) };

static void print_page(const struct request *request, struct text *json)
{
	struct page page = {.request = request,
		.json = json,
		.cursor = *(const struct cursor *)request_handler(request, HANDLER_BUDGETS_CURSOR)};

	text_literal(json, "{\"data\":[");
	while (page.cursor.part < PARTS && !is_full(&page))
		if (!page_parts[page.cursor.part](&page))
			page.cursor = (struct cursor){.part = page.cursor.part + 1, .keys = page.cursor.keys};
	if (page.cursor.part == PARTS) {
		text_literal(json, "],\"next_cursor\":null}\n");
		return;
	}
	text_format(json, "],\"next_cursor\":\"%" PRIu64 ".", page.cursor.part);
	text_add(json, page.cursor.after); /* an id needs no escapes */
	text_literal(json, "\"}\n");
}

static bool read_cursor(struct slice value, struct cursor *cursor)
{
	cursor->after = value;
	return parameter_u64(slice_cut(&cursor->after, '.'), &cursor->part) && cursor->part < PARTS &&
	       cursor->after.size <= RECORD_ID_BYTES_MAX;
}

static bool read_keys(struct slice value, struct cursor *cursor)
{
	unsigned count = 0;

	cursor->keys = value.size ? value : SLICE("");
	for (; value.size; slice_cut(&value, ','))
		count++;
	return count <= KEYS_MAX;
}

static void admin_budgets(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct cursor *cursor = page_alloc(request, sizeof(*cursor));

	if (!cursor)
		return;
	request_set_handler(request, HANDLER_BUDGETS_CURSOR, cursor);
	while (request_next_parameter(request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("cursor")) && (!value.size || read_cursor(value, cursor)))
			continue;
		if (slice_equal(name, SLICE("keys")) && read_keys(value, cursor))
			continue;
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("Parameters are keys (up to 100 ids), and cursor, from the previous page."), name);
		return;
	}
	request_answer_printed(request, MEDIA_JSON, print_page);
}

const struct route admin_budgets_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/budgets/carry", ACTION_CHANGE_BALANCE, admin_budget_carry),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_POST, "/admin/budgets/release", ACTION_CHANGE_BALANCE, admin_budget_release),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_POST, "/admin/budgets/reset", ACTION_CHANGE_BALANCE, admin_budget_reset),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/budgets", ACTION_VIEW_SPEND, admin_budgets), .bounds = BOUNDS_TENANTS},
	{0},
};
