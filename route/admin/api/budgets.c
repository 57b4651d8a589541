/*
 * GET /admin/budgets: each budget's current window, from the accounts that admit calls. Their amounts are atomic, so
 * any shard may read them. A cursor is "PART.AFTER": an index into parts[], and the last id or number looked at.
 *
 * POST /admin/budgets/reset starts one row's window anew. POST /admin/budgets/release frees its unaccounted money,
 * or a balance's. Each is stored with its audit record first, and applied then.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/metering/limits/limits.h"
#include "route/metering/limits/reset.h"
#include "route/metering/limits/unaccounted.h"
#include "route/serve/request/authenticate.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { WORK_A_PAGE = 1000 }; /* counts owners examined plus rows printed */

struct cursor {
	uint64_t part;
	struct slice after;
};

struct page {
	const struct request *request;
	struct text *json;
	struct cursor cursor;
	unsigned owners, rows;
	char number[24]; /* for cursor.after */
};

struct owner {
	enum budget_place place;
	const char *id, *name, *workspace, *time_zone;
};

static void print_row(const struct owner *owner, const struct budget_scope *scope, enum budget_window window,
	uint32_t moment, struct text *json)
{
	text_literal(json, "{\"scope\":");
	text_json(json, slice_of_string(budget_scope_name(owner->place)));
	json_put_string(json, "id", owner->id);
	json_put_string(json, "name", owner->name);
	json_put_string(json, "workspace", owner->workspace);
	json_put_string(json, "match", scope->meter->match);
	json_put_string(json, "time_zone", owner->time_zone ? owner->time_zone : "UTC");
	budget_print_window(scope, window, moment, json);
	text_char(json, '}');
}

/* A subject also lists the budgets of its owner's parents. NULL: the owner has none. */
static const struct budget_scope *own_scope(const struct limit_subject *subject, enum budget_place place)
{
	for (unsigned i = 0; subject && i < subject->budget_count; i++)
		if (subject->budgets[i].place == place)
			return &subject->budgets[i];
	return NULL;
}

static void print_scope(struct page *page, const struct budget_scope *scope, const struct owner *owner)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		if (scope->limits_nusd[window] < 0)
			continue;
		text_string(page->json, page->rows++ ? "," : "");
		print_row(owner, scope, window, budget_moment(page->request->received_wall_ns), page->json);
	}
}

static void print_budgets(struct page *page, const struct limit_subject *subject, struct owner owner)
{
	const struct budget_scope *scope = own_scope(subject, owner.place);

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

static const struct limit_subject *shared_subject(const struct page *page, char *workspace, char *team)
{
	return limit_subject_of(
		page->request->snapshot->limits, &(struct key_settings){.workspace = workspace, .team = team});
}

static bool sees_spend(const struct request *request, enum tenant_kind kind, const void *item)
{
	return bounds_reach(request->admin.bounds, kind, item) >= REACH_BINDING;
}

static bool print_next_workspace(struct page *page)
{
	const struct workspace_settings *workspace = next_tenant(page, TENANT_WORKSPACE);
	const struct limit_subject *subject;

	if (!workspace)
		return false;
	if (!sees_spend(page->request, TENANT_WORKSPACE, workspace))
		return true;
	subject = shared_subject(page, workspace->id, NULL);
	print_budgets(page, subject,
		(struct owner){BUDGET_WORKSPACE, workspace->id, NULL, workspace->id, workspace->budget.time_zone});
	for (unsigned i = 0; i < workspace->tag_budget_count; i++)
		print_budgets(page, &subject->tags[i],
			(struct owner){BUDGET_TAG, workspace->tag_budgets[i].tag, NULL, workspace->id,
				workspace->tag_budgets[i].budget.time_zone});
	return true;
}

static bool print_next_team(struct page *page)
{
	const struct team_settings *team = next_tenant(page, TENANT_TEAM);

	if (team)
		print_budgets(page, shared_subject(page, team->workspace, team->id),
			(struct owner){BUDGET_TEAM, team->id, NULL, team->workspace, team->budget.time_zone});
	return team;
}

static bool print_next_key(struct page *page)
{
	const struct key_settings *key = next_tenant(page, TENANT_KEY);

	if (key && !key->revoked_at_ns && (budget_limits(&key->budget) || key->budget.model_count))
		print_budgets(page, limit_subject_of(page->request->snapshot->limits, key),
			(struct owner){BUDGET_KEY, key->id, key->name, key->workspace, key->budget.time_zone});
	else
		page->owners++;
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
		print_budgets(page, &subjects[i], (struct owner){BUDGET_ENDPOINT, id, NULL, project->workspace, NULL});
	}
	for (unsigned i = 0; i < project->route_count; i++)
		print_budgets(page, &subjects[i],
			(struct owner){BUDGET_ENDPOINT, project->routes[i].upstream.full_name, NULL, project->workspace,
				NULL});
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
static bool (*const parts[])(struct page *page) = {
	print_next_workspace, print_next_team, print_next_projects, print_next_key};

enum { PARTS = sizeof(parts) / sizeof(parts[0]) };

static void print_page(const struct request *request, struct text *json)
{
	struct page page = {.request = request,
		.json = json,
		.cursor = *(const struct cursor *)request_handler(request, HANDLER_BUDGETS_CURSOR)};

	text_literal(json, "{\"data\":[");
	while (page.cursor.part < PARTS && !is_full(&page))
		if (!parts[page.cursor.part](&page))
			page.cursor = (struct cursor){.part = page.cursor.part + 1};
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

static void admin_budgets(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct cursor *cursor = arena_zalloc(&request->arena, sizeof(*cursor));

	if (!cursor) {
		request_refuse_memory(request);
		return;
	}
	request_set_handler(request, HANDLER_BUDGETS_CURSOR, cursor);
	while (request_next_parameter(request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("cursor")) && (!value.size || read_cursor(value, cursor)))
			continue;
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("The only parameter is cursor, from the previous page."), name);
		return;
	}
	request_answer_printed(request, MEDIA_JSON, print_page);
}

/* ---- a reset or a release ---- */

enum { ROW_JSON_BYTES = 4096 };

struct reset {
	struct request *request;
	bool releases;
	const char *scope, *id, *window_name, *workspace, *match; /* of the body; NULL: not given */
	struct owner owner;
	enum tenant_kind kind;
	const void *tenant; /* whose settings have the budget */
	const struct limit_subject *subject;
	struct budget_scope budget;
	enum budget_window window;
	uint32_t moment;
	struct tenancy_ask ask;
	struct limit_reset limit;
};

static bool refuse_field(struct request *request, const char *message, struct slice field)
{
	request_refuse_invalid(request, SLICE("invalid_value"), slice_of_string(message), field);
	return false;
}

static const char **field_of(struct reset *reset, struct slice name)
{
	const char *const names[] = {"scope", "id", "window", "workspace", "match"};
	const char **fields[] = {&reset->scope, &reset->id, &reset->window_name, &reset->workspace, &reset->match};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (slice_equal(name, slice_of_string(names[i])))
			return fields[i];
	return NULL;
}

/* False, here and below: the request was refused. */
static bool read_body(struct reset *reset)
{
	static const char expected[] = "Send a JSON object with the texts scope, id and window of a row of GET "
				       "/admin/budgets, and its workspace and match where these tell rows apart.";
	struct request *request = reset->request;
	struct json_parser *json = request->worker->json;
	struct json_error error;

	if (json_parse(json, request->http->body, &error) || json_type(json, 0) != JSON_OBJECT) {
		request_refuse_invalid(request, SLICE("invalid_json"), slice_of_string(expected), SLICE_NONE);
		return false;
	}
	for (json_ref m = json_first(json, 0); m != JSON_NONE; m = json_next(json, m)) {
		const char **field = field_of(reset, json_key(json, m));
		struct slice value;

		if (field && json_type(json, m) == JSON_NULL)
			continue;
		if (!field || json_type(json, m) != JSON_STRING)
			return refuse_field(request, expected, json_key(json, m));
		value = json_string(json, m);
		if (!value.size || memchr(value.data, '\0', value.size))
			return refuse_field(request, expected, json_key(json, m));
		*field = arena_copy_padded(&request->arena, value).data;
		if (!*field) {
			request_refuse_memory(request);
			return false;
		}
	}
	return reset->id || refuse_field(request, expected, SLICE("id"));
}

static bool read_names(struct reset *reset)
{
	struct slice scope = slice_of_string(reset->scope), window = slice_of_string(reset->window_name);
	enum budget_place *place = &reset->owner.place;

	if (reset->releases && slice_equal(scope, SLICE("balance"))) {
		*place = BUDGET_BALANCE;
		return !(reset->window_name || reset->match) ||
		       refuse_field(reset->request, "A balance has no window and no match. Send only scope and id.",
			       reset->match ? SLICE("match") : SLICE("window"));
	}
	while (*place < BUDGET_USER && !slice_equal(scope, slice_of_string(budget_scope_name(*place))))
		++*place;
	if (*place == BUDGET_USER)
		return refuse_field(reset->request,
			reset->releases ? "'scope' has to be key, team, workspace, tag, endpoint or balance."
					: "'scope' has to be key, team, workspace, tag or endpoint.",
			SLICE("scope"));
	while (reset->window < BUDGET_WINDOWS &&
		!slice_equal(window, slice_of_string(budget_window_name(reset->window))))
		reset->window++;
	return reset->window < BUDGET_WINDOWS ||
	       refuse_field(reset->request, "'window' has to be daily, weekly or monthly.", SLICE("window"));
}

static void find_tenant(struct reset *reset, enum tenant_kind kind)
{
	const struct snapshot *snapshot = reset->request->snapshot;
	const void *item = bounds_item(reset->request->admin.bounds, snapshot->keys, kind, slice_of_string(reset->id));
	const struct key_settings *key = item;
	const struct team_settings *team = item;
	const struct workspace_settings *workspace = item;
	struct key_settings anybody = {0};

	if (!item)
		return;
	reset->kind = kind;
	reset->tenant = item;
	if (kind == TENANT_KEY) {
		reset->owner = (struct owner){BUDGET_KEY, key->id, key->name, key->workspace, key->budget.time_zone};
	} else if (kind == TENANT_TEAM) {
		reset->owner = (struct owner){BUDGET_TEAM, team->id, NULL, team->workspace, team->budget.time_zone};
		anybody = (struct key_settings){.workspace = team->workspace, .team = team->id};
	} else {
		reset->owner = (struct owner){
			BUDGET_WORKSPACE, workspace->id, NULL, workspace->id, workspace->budget.time_zone};
		anybody.workspace = workspace->id;
	}
	reset->subject = limit_subject_of(snapshot->limits, kind == TENANT_KEY ? key : &anybody);
}

/* A tag is a row of each workspace that gives it a budget. False: several do, and the body names none. */
static bool find_tag(struct reset *reset)
{
	const struct snapshot *snapshot = reset->request->snapshot;
	struct tenant_walk walk = tenant_workspaces(snapshot->keys);
	const struct workspace_settings *workspace;

	while ((workspace = bounds_walk_next(reset->request->admin.bounds, &walk))) {
		unsigned i = 0;

		while (i < workspace->tag_budget_count && strcmp(workspace->tag_budgets[i].tag, reset->id) != 0)
			i++;
		if (i == workspace->tag_budget_count ||
			(reset->workspace && strcmp(workspace->id, reset->workspace) != 0))
			continue;
		if (reset->subject)
			return refuse_field(reset->request,
				"Several workspaces have a budget for this tag. Name one in 'workspace'.",
				SLICE("workspace"));
		reset->kind = TENANT_WORKSPACE;
		reset->tenant = workspace;
		reset->owner = (struct owner){
			BUDGET_TAG, reset->id, NULL, workspace->id, workspace->tag_budgets[i].budget.time_zone};
		reset->subject = &limit_subject_of(snapshot->limits, &(struct key_settings){.workspace = workspace->id})
					  ->tags[i];
	}
	return true;
}

static void find_endpoint(struct reset *reset)
{
	const struct limit_subject *subject = reset->request->snapshot->limits->endpoints;
	const struct settings *settings = reset->request->settings;

	for (unsigned i = 0; subject && i < settings->project_count; i++) {
		const struct project_settings *project = &settings->projects[i];

		for (unsigned k = 0; k < project->endpoint_count + project->route_count; k++, subject++) {
			if (!subject->budget_count || strcmp(subject->budgets[0].meter->id, reset->id) != 0 ||
				!bounds_reach(reset->request->admin.bounds, TENANT_PROJECT, project))
				continue;
			reset->kind = TENANT_PROJECT;
			reset->tenant = project;
			reset->owner = (struct owner){BUDGET_ENDPOINT, reset->id, NULL, project->workspace, NULL};
			reset->subject = subject;
		}
	}
}

static bool find_balance(struct reset *reset)
{
	const struct limit_balance *balance =
		limit_balance_of(reset->request->snapshot->limits, slice_of_string(reset->id));

	reset->kind = TENANT_WORKSPACE;
	reset->tenant = bounds_item(
		reset->request->admin.bounds, reset->request->snapshot->keys, reset->kind, slice_of_string(reset->id));
	if (!balance || !reset->tenant || (reset->workspace && strcmp(reset->workspace, reset->id) != 0)) {
		page_refuse(reset->request, 404, SLICE("budget_not_found"),
			SLICE("No workspace with a balance has this id."), SLICE("id"));
		return false;
	}
	reset->owner.workspace = reset->id;
	reset->budget.balance = balance->meter;
	return true;
}

static bool find_budget(struct reset *reset)
{
	static const enum tenant_kind kinds[] = {
		[BUDGET_KEY] = TENANT_KEY, [BUDGET_TEAM] = TENANT_TEAM, [BUDGET_WORKSPACE] = TENANT_WORKSPACE};
	enum budget_place place = reset->owner.place;
	const struct budget_scope *scope;

	if (place == BUDGET_BALANCE)
		return find_balance(reset);
	if (place == BUDGET_ENDPOINT)
		find_endpoint(reset);
	else if (place != BUDGET_TAG)
		find_tenant(reset, kinds[place]);
	else if (!find_tag(reset))
		return false;
	scope = own_scope(reset->subject, place);
	if (scope && !reset->match)
		reset->budget = *scope;
	for (unsigned i = 0; scope && scope->settings && reset->match && i < scope->settings->model_count; i++)
		if (strcmp(scope->settings->models[i].match, reset->match) == 0)
			reset->budget = limit_model_bound(scope, i);
	if (reset->budget.meter && reset->budget.limits_nusd[reset->window] >= 0 &&
		(!reset->workspace || strcmp(reset->workspace, reset->owner.workspace) == 0))
		return true;
	page_refuse(reset->request, 404, SLICE("budget_not_found"),
		SLICE("No budget has this scope, id and window. GET /admin/budgets lists them."), SLICE("id"));
	return false;
}

static void print_balance(const struct reset *reset, struct text *json)
{
	text_literal(json, "{\"scope\":\"balance\"");
	json_put_string(json, "id", reset->id);
	json_put_string(json, "workspace", reset->id);
	json_put_usd(json, "unaccounted_usd",
		limit_balance_unaccounted_nusd(reset->request->worker->limits->book, reset->budget.balance));
	text_char(json, '}');
}

/* NULL data: out of memory. */
static struct slice row_of(const struct reset *reset)
{
	struct text json = arena_text(&reset->request->arena, ROW_JSON_BYTES);

	if (reset->budget.balance)
		print_balance(reset, &json);
	else
		print_row(&reset->owner, &reset->budget, reset->window, reset->moment, &json);
	return text_or(&json, SLICE_NONE);
}

static void on_applied(struct limit_reset *limit)
{
	struct reset *reset = container_of(limit, struct reset, limit);
	struct request *request = reset->request;
	struct slice json = limit->applied ? row_of(reset) : SLICE_NONE;

	if (limit->unconfirmed)
		json = admin_with_list(request, json, "unconfirmed", slice_of_string(limit->unconfirmed));
	free(limit->unconfirmed);
	if (!request->gone && json.data)
		request_answer(request, 200, MEDIA_JSON, json);
	else if (!request->gone)
		request_refuse_memory(request);
	request_release(request);
}

static void on_stored(struct tenancy_ask *ask)
{
	struct reset *reset = container_of(ask, struct reset, ask);
	struct request *request = reset->request;
	const struct worker *worker = request->worker;

	free(ask->answer);
	free(ask->replication.unconfirmed);
	if (ask->status == 200) {
		reset->limit.done = on_applied;
		limit_reset_start(&reset->limit, worker->limits->book, worker->shard, worker->services->tenancy_thread);
		return;
	}
	if (!request->gone)
		page_refuse_ask(request, ask);
	request_release(request);
}

static void prepare(struct reset *reset)
{
	if (reset->budget.balance)
		limit_release_prepare_balance(
			&reset->limit, reset->request->worker->limits->book, reset->budget.balance);
	else if (reset->releases)
		limit_release_prepare(&reset->limit, reset->budget.meter, reset->window, reset->moment);
	else
		limit_reset_prepare(&reset->limit, reset->budget.meter, reset->window, reset->moment);
}

static void start(struct request *request, bool releases)
{
	struct reset *reset = arena_zalloc(&request->arena, sizeof(*reset));
	struct tenancy_ask *ask;

	if (!reset) {
		request_refuse_memory(request);
		return;
	}
	reset->request = request;
	reset->releases = releases;
	if (!read_body(reset) || !read_names(reset) || !find_budget(reset) ||
		!admin_reaches(request, reset->kind, reset->tenant, REACH_FULL))
		return;
	reset->moment = budget_moment(request->received_wall_ns);
	prepare(reset);
	ask = &reset->ask;
	*ask = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_stored,
		.verb = TENANCY_NOTE,
		.note = {.kind = "budget",
			.verb = releases ? "release" : "reset",
			.object = slice_of_string(reset->id),
			.before = row_of(reset),
			.workspace = reset->owner.workspace,
			.record = reset->limit.record}};
	if (!ask->note.before.data) {
		request_refuse_memory(request);
		return;
	}
	request_actor(request, &ask->actor);
	request_hold(request);
	tenancy_ask_start(request->worker->services->tenancy, ask);
}

static void admin_reset(struct request *request)
{
	start(request, false);
}

static void admin_release(struct request *request)
{
	start(request, true);
}

const struct route admin_budgets_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/budgets/release", ACTION_CHANGE_BALANCE, admin_release),
		.bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_POST, "/admin/budgets/reset", ACTION_CHANGE_BALANCE, admin_reset), .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/budgets", ACTION_VIEW_SPEND, admin_budgets), .bounds = BOUNDS_TENANTS},
	{0},
};
