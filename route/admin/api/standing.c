/* GET /admin/standing: whether keys are refused now, and which budget binds each, by the meters that decide calls. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/metering/limits/user.h"
#include "route/metering/money/calendar.h"

enum { KEYS_MAX = 200, ROW_BYTES = 4096 };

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

/* An owner has a meter once they have called since the start. */
static void weigh_owner(const struct request *request, const struct limit_subject *subject,
	const struct key_settings *key, struct tightest *tightest)
{
	const struct limit_entry *user = limit_user_find(request->worker->limits->book, key->workspace, key->user);
	const struct person_terms terms = people_terms_with_key(&request->snapshot->keys->people, subject->workspace,
		key, slice_of_string(key->user), request->received_wall_ns);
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

static void print_standing(const struct request *request, const struct key_settings *key, struct text *json)
{
	const struct limit_subject *subject =
		key->revoked_at_ns ? NULL : limit_subject_of(request->snapshot->limits, key);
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

static void admin_standing(struct request *request)
{
	struct slice rest = request->http->head.query, name, ids = SLICE_NONE;
	unsigned count = 0;
	bool good = true;
	struct text json;

	while (good && request_next_parameter(request, &rest, &name, &ids))
		good = slice_equal(name, SLICE("keys"));
	for (rest = ids; rest.size; slice_cut(&rest, ','))
		count++;
	if (!good || count > KEYS_MAX) {
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("The only parameter is keys: up to 200 ids, with commas between."), name);
		return;
	}
	json = arena_text(&request->arena, (count + 1) * (size_t)ROW_BYTES);
	text_literal(&json, "{\"data\":[");
	while (ids.size) {
		const struct key_settings *key =
			bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, slice_cut(&ids, ','));

		if (key)
			print_standing(request, key, &json);
	}
	text_literal(&json, "]}\n");
	request_answer_json(request, &json);
}

const struct route admin_standing_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/standing", ACTION_VIEW_SPEND, admin_standing), .bounds = BOUNDS_TENANTS},
	{0},
};
