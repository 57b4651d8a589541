/* GET /admin/standing: whether keys are refused now, and which budget binds each, by the meters that decide calls. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/metering/limits/user.h"
#include "route/metering/money/calendar.h"
#include "route/serve/request/disabled_user.h"

#include <errno.h>

enum { KEYS_MAX = 200, ROW_BYTES = 4096 };

/* A request's keys, while their owners get meters. */
struct asked {
	struct request *request;
	struct slice ids, unseen_ids;
	unsigned count;
	struct limit_user_opening owner;
	char owner_id[PERSON_NAME_BYTES];
};

/* The window with the least money left. */
struct tightest {
	struct budget_scope scope; /* without a meter: there is none */
	enum budget_window window;
	int64_t left_nusd;
	bool is_used_up; /* any window is, also one whose spend the admin may not see */
};

static bool sees_spend(const struct request *request, enum budget_place place)
{
	return !bounds_are_of_teams(request->admin.bounds) || place == BUDGET_KEY || place == BUDGET_TEAM;
}

static void weigh(const struct request *request, const struct budget_scope *scope, struct tightest *tightest)
{
	const uint32_t moment = budget_moment(request->received_wall_ns);

	for (enum budget_window window = 0; scope->meter && window < BUDGET_WINDOWS; window++) {
		int64_t gone_nusd, left_nusd;

		if (scope->limits_nusd[window] < 0)
			continue;
		gone_nusd = add_nusd(budget_spent_nusd(scope->meter, window, moment),
			budget_unaccounted_nusd(scope->meter, window, moment));
		left_nusd = gone_nusd < scope->limits_nusd[window] ? scope->limits_nusd[window] - gone_nusd : 0;
		tightest->is_used_up |= !left_nusd;
		if (sees_spend(request, scope->place) && (!tightest->scope.meter || left_nusd < tightest->left_nusd))
			*tightest = (struct tightest){*scope, window, left_nusd, tightest->is_used_up};
	}
}

static struct person_terms owner_terms(
	const struct request *request, const struct limit_subject *subject, const struct key_settings *key)
{
	return people_terms_with_key(&request->snapshot->keys->people, subject->workspace, key,
		slice_of_string(key->user), request->received_wall_ns);
}

/* An owner lacks a meter if they have no budget, or if there is no room for one. */
static void weigh_owner(const struct request *request, const struct limit_subject *subject,
	const struct key_settings *key, struct tightest *tightest)
{
	char memory[PERSON_NAME_BYTES];
	const struct limit_entry *user = limit_user_find(
		request->worker->limits->book, key->workspace, request_resolve_user(request, key->user, memory));
	const struct person_terms terms = owner_terms(request, subject, key);
	struct budget_scope scope;

	if (!user)
		return;
	scope = limit_user_scope(user, &terms.budget);
	weigh(request, &scope, tightest);
}

/* Returns why every call with the key is refused now, or NULL. */
static const char *refusal_of(
	const struct request *request, const struct key_settings *key, const struct tightest *tightest)
{
	const struct tenant_index *index = request->snapshot->keys;
	const char *status = tenant_key_status(key, request->received_wall_ns);

	if (strcmp(status, "active") != 0)
		return status;
	if (!tenant_index_item(index, TENANT_WORKSPACE, slice_of_string(key->workspace)) ||
		(key->team && !tenant_index_item(index, TENANT_TEAM, slice_of_string(key->team))))
		return "orphaned";
	if (key->user && people_disable(&index->people, key, slice_of_string(key->user)))
		return "user_disabled";
	return tightest->is_used_up ? "budget" : NULL;
}

static const struct limit_subject *subject_of(const struct request *request, const struct key_settings *key)
{
	return key && !key->revoked_at_ns ? limit_subject_of(request->snapshot->limits, key) : NULL;
}

static void print_standing(const struct request *request, const struct key_settings *key, struct text *json)
{
	const struct limit_subject *subject = subject_of(request, key);
	struct tightest tightest = {.is_used_up = false};
	enum budget_place place;

	for (unsigned i = 0; subject && i < subject->budget_count; i++)
		weigh(request, &subject->budgets[i], &tightest);
	if (subject && subject->workspace && key->user)
		weigh_owner(request, subject, key, &tightest);
	place = tightest.scope.place;
	json_put_object(json, NULL);
	json_put_string(json, "id", key->id);
	json_put_string(json, "refused", refusal_of(request, key, &tightest));
	if (json_put_known(json, "budget", tightest.scope.meter)) {
		text_char(json, '{');
		json_put_string(json, "scope", budget_scope_name(place));
		json_put_string(json, "id",
			place == BUDGET_KEY         ? key->id
			: place == BUDGET_TEAM      ? key->team
			: place == BUDGET_WORKSPACE ? key->workspace
						    : tightest.scope.name);
		budget_print_window(&tightest.scope, tightest.window, budget_moment(request->received_wall_ns), json);
		json_put_usd(json, "left_usd", tightest.left_nusd);
		text_char(json, '}');
	}
	text_char(json, '}');
}

/* Takes the first id off `ids`. NULL: the admin sees no such key. */
static const struct key_settings *take_key(const struct request *request, struct slice *ids)
{
	return bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, slice_cut(ids, ','));
}

static void answer(struct asked *asked)
{
	struct request *request = asked->request;
	struct text json = arena_text(&request->arena, (asked->count + 1) * (size_t)ROW_BYTES);

	text_literal(&json, "{\"data\":[");
	while (asked->ids.size) {
		const struct key_settings *key = take_key(request, &asked->ids);

		if (key)
			print_standing(request, key, &json);
	}
	text_literal(&json, "]}\n");
	request_answer_json(request, &json);
}

static void open_next_owner(struct asked *asked);

static void on_owner_opened(struct limit_user_opening *opening)
{
	struct asked *asked = container_of(opening, struct asked, owner);
	struct request *request = asked->request;

	if (opening->binding.result == -ENOMEM)
		request_refuse_memory(request);
	else if (!request->gone)
		open_next_owner(asked);
	request_release(request);
}

/* A person's first call makes their meter, so one who has not called this process gets it here. Then it answers. */
static void open_next_owner(struct asked *asked)
{
	struct request *request = asked->request;
	const struct worker *worker = request->worker;

	while (asked->unseen_ids.size) {
		const struct key_settings *key = take_key(request, &asked->unseen_ids);
		const struct limit_subject *subject = subject_of(request, key);
		const char *owner = subject && subject->workspace && key->user
					    ? request_resolve_user(request, key->user, asked->owner_id)
					    : NULL;
		struct person_terms terms;

		if (!owner || limit_user_find(worker->limits->book, key->workspace, owner))
			continue;
		terms = owner_terms(request, subject, key);
		if (!budget_has_amount(terms.budget.nusd))
			continue;
		asked->owner = (struct limit_user_opening){.binding = {worker->limits->book, worker->services->store,
								   subject->workspace, owner, .terms = terms},
			.shard = worker->shard,
			.binding_thread = worker->services->tenancy_thread,
			.done = on_owner_opened,
			.is_shown = true};
		request_hold(request);
		limit_user_open(&asked->owner);
		return;
	}
	answer(asked);
}

static void admin_standing(struct request *request)
{
	struct slice rest = request->http->head.query, name, ids = SLICE_NONE;
	unsigned count = 0;
	bool good = true;
	struct asked *asked;

	while (good && request_next_parameter(request, &rest, &name, &ids))
		good = slice_equal(name, SLICE("keys"));
	for (rest = ids; rest.size; slice_cut(&rest, ','))
		count++;
	if (!good || count > KEYS_MAX) {
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("The only parameter is keys: up to 200 ids, with commas between."), name);
		return;
	}
	asked = page_alloc(request, sizeof(*asked));
	if (!asked)
		return;
	*asked = (struct asked){.request = request, .ids = ids, .unseen_ids = ids, .count = count};
	open_next_owner(asked);
}

const struct route admin_standing_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/standing", ACTION_VIEW_SPEND, admin_standing), .bounds = BOUNDS_TENANTS},
	{0},
};
