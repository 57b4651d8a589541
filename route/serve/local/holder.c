/* Who the holder is, how often they may ask, and GET /v1/me. */
#include "route/serve/local/holder.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/control/access/lockout.h"
#include "route/metering/limits/user.h"
#include "route/oidc/person.h"
#include "route/serve/call/other_model.h"
#include "route/serve/call/own_budget.h"
#include "route/serve/call/scope_name.h"
#include "route/serve/call/user.h"
#include "route/serve/local/holder_keys.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/disabled_user.h"
#include "route/serve/request/personal_key.h"
#include "route/serve/request/user_header.h"
#include "route/settings/text.h"

#include <errno.h>

/* The page makes up to seven requests. A key's holder may name any end user, so those of one key have a joint rate too.
 */
enum { WINDOW_S = 10, REQUESTS_OF_ONE = 60, REQUESTS_OF_NAMED_USERS = 200 };

/* ---- admission ---- */

static bool is_key_of_people(const struct request *request)
{
	const struct caller_settings *callers = &request->settings->access.callers;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		for (unsigned k = 0; k < callers->issuers[i].key_count; k++)
			if (strcmp(callers->issuers[i].keys[k].key_id, request->key->id) == 0)
				return true;
	return false;
}

static bool set_user(struct request *request, struct slice name)
{
	struct person person = {.issuer = NULL};

	memcpy(person.user, name.data, name.size);
	memcpy(person.name, name.data, name.size);
	if (!request_set_person(request, &person))
		request_refuse_memory(request);
	return request->person;
}

/* Where people sign in to a key, its secret stands for the calls without a user, whatever a header says. */
static bool find_holder(struct request *request)
{
	struct slice header = request->workspace ? slice_of_string(request->workspace->users.header) : SLICE_NONE;
	struct slice name;

	if (request->person)
		return true;
	if (request->key->user)
		return set_user(request, slice_of_string(request->key->user));
	if (is_key_of_people(request))
		return set_user(request, SLICE(""));
	if (!header.data)
		return true;
	if (!user_header_read(&request->http->head, header, request->workspace->users.required, &name))
		return request_refuse_invalid(request, SLICE("invalid_user"),
			SLICE("This header has to name the end user, once, in " EXPECTED_LABEL "."), header);
	return !name.size || set_user(request, name);
}

/* The lockout's table counts these too. No secret has a line feed, so none shares such an id. */
static uint64_t rate_id(const struct request *request, const char *user)
{
	LOCAL_TEXT(name, sizeof(request->key->id) + PERSON_NAME_BYTES + 2);

	text_append(&name, request->key->id, user ? "\n" : "\n\n");
	text_string(&name, user ? user : "");
	return lockout_id_of_secret(request->worker->services->lockout, text_slice(&name));
}

static bool is_named_by_header(const struct request *request)
{
	return request->person && !request->person->issuer && !request->key->user;
}

bool holder_has_key_alone(const struct request *request)
{
	return !request->person || (request->key->user && !is_key_of_people(request));
}

static bool keeps_rate(struct request *request)
{
	static const struct lockout_settings one = {REQUESTS_OF_ONE, WINDOW_S * NS_PER_S, WINDOW_S * NS_PER_S};
	static const struct lockout_settings all = {REQUESTS_OF_NAMED_USERS, WINDOW_S * NS_PER_S, WINDOW_S * NS_PER_S};
	struct api_error error = api_error_of(429, SLICE("rate_limit_exceeded"),
		SLICE("You have asked for your usage too often. Try again in a few seconds."), SLICE_NONE);
	struct lockout *lockout = request->worker->services->lockout;
	const struct person *person = request->person;
	uint64_t now_ns = request_now_ns(request), own = rate_id(request, person ? person->user : "");
	uint64_t joint = rate_id(request, NULL), left_ns = lockout_left_ns(lockout, own, now_ns);
	bool is_named = is_named_by_header(request);

	if (is_named && !left_ns)
		left_ns = lockout_left_ns(lockout, joint, now_ns);
	if (left_ns) {
		error.retry_after_s = (uint32_t)((left_ns + NS_PER_S - 1) / NS_PER_S);
		request_refuse(request, &error);
		return false;
	}
	lockout_fail(lockout, &one, own, now_ns);
	if (is_named)
		lockout_fail(lockout, &all, joint, now_ns);
	return true;
}

bool holder_admit(struct request *request)
{
	return find_holder(request) && (!request->worker->services->lockout || keeps_rate(request));
}

/* ---- GET /v1/me ---- */

/* The holder's own meter, which only a key's owner or a person who has signed in sees. */
struct binding {
	struct limit_user_opening opening; /* its terms have a budget only if the holder has one as an end user */
	struct request *request;
	void (*respond)(struct request *request);
	struct strings teams; /* for GET /v1/me */
	char id[PERSON_NAME_BYTES];
};

const struct limit_user_binding *holder_meter(const struct request *request)
{
	const struct binding *binding = request_handler(request, HANDLER_HOLDER_BINDING);

	return &binding->opening.binding;
}

/* False: out of memory. */
static bool find_terms(struct request *request, struct person_terms *terms)
{
	*terms = (struct person_terms){.budget_source = SOURCE_NONE};
	if (request->workspace && request->person && request->person->user[0])
		*terms = request_user_terms(request, slice_of_string(request->person->user));
	return !terms->model_entry_count || request_list_models(request, terms);
}

/* What was spent of a shared budget would tell of the others. */
static bool is_own_scope(const struct request *request, const struct budget_scope *scope)
{
	return scope->place == BUDGET_USER ? !is_named_by_header(request)
					   : scope->place == BUDGET_KEY && holder_has_key_alone(request);
}

static const char *fallback_of(const struct request *request, const struct budget_scope *scope)
{
	const struct model_settings *model = other_model_fallback(request, scope);

	if (!model)
		return NULL;
	return model->public_name ? model->public_name : model->id;
}

static void print_window(const struct request *request, const struct budget_scope *scope, const char *match,
	enum budget_window window, struct text *json)
{
	bool is_own = is_own_scope(request, scope);
	uint32_t moment = budget_moment(request->received_wall_ns);
	struct budget_span span =
		scope->meter ? budget_span_at(budget_calendar_of(scope->meter), window, moment)
			     : limit_user_span(request->snapshot->limits, request->workspace, window, moment);

	json_put_object(json, NULL);
	json_put_string(json, "scope", budget_scope_name(scope->place));
	json_put_text(json, "scope_name", request_name_budget(request, scope->place, scope->name).name);
	json_put_string(json, "match", match);
	json_put_string(json, "fallback", fallback_of(request, scope));
	json_put_bool(json, "shared", !is_own);
	if (is_own) {
		budget_print_window(scope, window, moment, json);
	} else {
		json_put_string(json, "window", budget_window_name(window));
		json_put_usd(json, "limit_usd", scope->limits_nusd[window]);
		json_put_time(json, "starts_at", span.start * BUDGET_QUARTER_NS);
		json_put_time(json, "resets_at", span.end * BUDGET_QUARTER_NS);
	}
	text_char(json, '}');
}

static void print_windows(
	const struct request *request, const struct budget_scope *scope, const char *match, struct text *json)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
		if (scope->limits_nusd[window] >= 0)
			print_window(request, scope, match, window, json);
}

/* The scope of a user whom only a header names has no meter. */
static void print_with_bounds(const struct request *request, const struct budget_scope *scope, struct text *json)
{
	print_windows(request, scope, NULL, json);
	for (unsigned i = 0; scope->settings && i < scope->settings->model_count; i++) {
		const struct model_budget_settings *entry = &scope->settings->models[i];
		const struct budget_scope unmetered = {
			.place = scope->place, .limits_nusd = BUDGET_AMOUNTS(entry->nusd), .name = scope->name};
		const struct budget_scope bound = scope->meter ? limit_model_bound(scope, i) : unmetered;

		print_windows(request, &bound, entry->match, json);
	}
}

static void print_budgets(const struct request *request, const struct limit_user_binding *user, struct text *json)
{
	const struct limit_subject *subject = request->subject;
	const struct budget_settings *own = person_has_budget(&user->terms) ? &user->terms.budget : NULL;
	int64_t per_request_nusd = subject->per_request_nusd;

	json_put_array(json, "budgets");
	for (unsigned i = 0; i < subject->budget_count; i++)
		print_with_bounds(request, &subject->budgets[i], json);
	if (own) {
		const struct budget_scope unmetered = {.place = BUDGET_USER,
			.limits_nusd = BUDGET_AMOUNTS(own->nusd),
			.name = request->person->user,
			.settings = own};
		const struct budget_scope scope = user->user ? limit_user_scope(user->user, own) : unmetered;

		print_with_bounds(request, &scope, json);
		if ((uint64_t)own->per_request_nusd < (uint64_t)per_request_nusd) /* -1, no bound, is the greatest */
			per_request_nusd = own->per_request_nusd;
	}
	text_char(json, ']');
	if (json_put_known(json, "per_request_usd", per_request_nusd >= 0))
		text_usd(json, per_request_nusd);
}

static void print_retention(const struct request *request, struct text *json)
{
	const bool has_prompts = request_stores(request, STORED_PROMPTS),
		   has_responses = request_stores(request, STORED_RESPONSES);

	json_put_object(json, "retention");
	json_put_bool(json, "store_prompts", has_prompts);
	json_put_bool(json, "store_responses", has_responses);
	if (json_put_known(json, "content_days", has_prompts || has_responses))
		text_u64(json, stored_content_days(request->workspace));
	text_char(json, '}');
}

static void print_me(const struct request *request, struct text *json)
{
	const struct key_settings *key = request->key;
	const struct person *person = request->person;
	const struct binding *binding = request_handler(request, HANDLER_HOLDER_BINDING);

	text_literal(json, "{\"key\":{");
	json_put_string(json, "id", key->id);
	json_put_string(json, "name", key->name);
	json_put_string(json, "workspace", key->workspace);
	json_put_string(json, "team", key->team);
	json_put_time_or_null(json, "expires_at", key->expires_at_ns);
	text_char(json, '}');
	if (json_put_known(json, "user", person && person->user[0])) {
		text_char(json, '{');
		json_put_string(json, "id", person->user);
		json_put_string(json, "name", person->name);
		text_char(json, '}');
	}
	print_retention(request, json);
	json_put_bool(json, "sees_calls", key->scopes & SCOPE_RECEIPTS);
	json_put_bool(json, "sees_models", key->scopes & SCOPE_MODELS);
	json_put_u64(json, "personal_keys",
		person && person->key_rule && !request->identifying.personal_key_id ? person->key_rule->personal_keys
										    : 0);
	json_put_strings(json, "teams", binding->teams.list, binding->teams.count);
	print_budgets(request, holder_meter(request), json);
	text_literal(json, "}\n");
}

static void print_cents(int64_t nusd, struct text *line)
{
	enum { NUSD_A_CENT = 10000000 };
	uint64_t cents = (uint64_t)nusd / NUSD_A_CENT;

	text_append(line, "$", cents / 100, ".", cents / 10 % 10, cents % 10);
}

static bool find_own_budget(const struct request *request, struct own_budget *budget)
{
	const struct limit_user_binding *user = holder_meter(request);
	bool of_key = holder_has_key_alone(request) && own_budget_of_key(request, budget);
	struct budget_scope scope;

	if (!user->user)
		return of_key;
	scope = limit_user_scope(user->user, &user->terms.budget);
	return own_budget_of_scope(request, &scope, budget) || of_key;
}

static void print_use(const struct own_budget *budget, struct text *line)
{
	print_cents(budget->used_nusd, line);
	text_literal(line, " of ");
	print_cents(budget->limit_nusd, line);
	text_append(line, " ", budget_window_name(budget->window), " (", budget->percent, "%)");
}

/* The bound by model that matters most: one that a fallback stands in for, or else the holder's fullest. */
struct shown_bound {
	const char *match, *fallback;
	struct own_budget budget; /* zeroed if it is shared */
};

static void weigh_bounds(const struct request *request, const struct budget_scope *scope, struct shown_bound *shown)
{
	for (unsigned i = 0; scope->settings && i < scope->settings->model_count; i++) {
		const struct budget_scope bound = limit_model_bound(scope, i);
		struct shown_bound next = {bound.meter->match, fallback_of(request, &bound), {0}};

		if (is_own_scope(request, &bound))
			own_budget_of_scope(request, &bound, &next.budget);
		if (next.fallback || (next.budget.limit_nusd && !shown->fallback &&
					     (!shown->match || next.budget.percent > shown->budget.percent)))
			*shown = next;
	}
}

static void print_budget_use(const struct request *request, struct text *line)
{
	const struct limit_user_binding *user = holder_meter(request);
	struct own_budget budget = {0};
	struct shown_bound shown = {0};
	bool has_budget = find_own_budget(request, &budget);

	for (unsigned i = 0; i < request->subject->budget_count; i++)
		weigh_bounds(request, &request->subject->budgets[i], &shown);
	if (user->user) {
		const struct budget_scope scope = limit_user_scope(user->user, &user->terms.budget);

		weigh_bounds(request, &scope, &shown);
	}
	if (has_budget)
		print_use(&budget, line);
	if (!shown.match) {
		text_string(line, has_budget ? "" : "No budget of your own");
		return;
	}
	text_append(line, has_budget ? " | " : "", shown.match, ": ");
	if (shown.budget.limit_nusd)
		print_use(&shown.budget, line);
	else
		text_literal(line, "no budget left");
	if (shown.fallback)
		text_append(line, ", now served by ", shown.fallback);
}

static void print_time_left(uint64_t left_ns, struct text *line)
{
	uint64_t hours = left_ns / (3600 * NS_PER_S);

	if (hours >= 48)
		text_append(line, (hours + 12) / 24, " days");
	else if (hours >= 2)
		text_append(line, hours, " hours");
	else
		text_literal(line, "under 2 hours");
}

/* For an agent's status line, so that a developer needs no program that reads JSON. */
static void print_status_line(const struct request *request, struct text *line)
{
	bool is_personal = request->identifying.personal_key_id;
	uint64_t ends_ns = is_personal ? request->person->expires_at_ns : request->key->expires_at_ns;

	print_budget_use(request, line);
	if (ends_ns > request->received_wall_ns) {
		text_literal(line, " | key expires in ");
		print_time_left(ends_ns - request->received_wall_ns, line);
	}
	if (is_personal && personal_key_ends_soon(request)) {
		text_literal(line, ", renew it at ");
		personal_key_print_page(request, line);
	}
	text_char(line, '\n');
}

static void answer(struct request *request)
{
	for (struct slice rest = request->http->head.query, name, value;
		request_next_parameter(request, &rest, &name, &value);)
		if (slice_equal(name, SLICE("format")) && slice_equal(value, SLICE("text"))) {
			request_answer_printed(request, SLICE("text/plain; charset=utf-8"), print_status_line);
			return;
		}
	request_answer_printed(request, MEDIA_JSON, print_me);
}

static void on_opened(struct limit_user_opening *opening)
{
	const struct binding *binding = container_of(opening, struct binding, opening);
	struct request *request = binding->request;

	assert_on_shard(request->worker->shard);
	if (opening->binding.result == -EDQUOT)
		page_refuse(request, 403, SLICE("too_many_users"), SLICE(TOO_MANY_USERS), SLICE_NONE);
	else if (opening->binding.result < 0)
		request_refuse_memory(request);
	else if (!request->gone)
		binding->respond(request);
	request_release(request);
}

/* The request is held, and with it the snapshot that has its workspace. */
static void open_meter(struct request *request, struct limit_user_opening *opening)
{
	const struct worker *worker = request->worker;

	*opening = (struct limit_user_opening){.binding = {.book = worker->limits->book,
						       .store = worker->services->store,
						       .workspace = request->workspace,
						       .name = request_resolve_user(request, request->person->user,
							       container_of(opening, struct binding, opening)->id),
						       .key = request->key,
						       .is_person = true,
						       .settings = request->settings,
						       .terms = opening->binding.terms},
		.shard = worker->shard,
		.binding_thread = worker->services->tenancy_thread,
		.done = on_opened,
		.is_shown = true};
	request_hold(request);
	limit_user_open(opening);
}

/* NULL: the request was refused. */
static struct binding *admit_with_terms(struct request *request, void (*respond)(struct request *request))
{
	struct binding *binding = page_alloc(request, sizeof(*binding));

	if (!binding)
		return NULL;
	request_set_handler(request, HANDLER_HOLDER_BINDING, binding);
	*binding = (struct binding){.request = request, .respond = respond};
	if (!holder_admit(request))
		return NULL;
	if (find_terms(request, &binding->opening.binding.terms))
		return binding;
	request_refuse_memory(request);
	return NULL;
}

void holder_open_meter(struct request *request, void (*respond)(struct request *request))
{
	struct binding *binding = admit_with_terms(request, respond);

	if (binding)
		open_meter(request, &binding->opening);
}

static void page_me(struct request *request)
{
	struct binding *binding = admit_with_terms(request, answer);

	if (!binding || !holder_find_teams(request, &binding->teams))
		return;
	/* A user's meter counts all keys of the workspace, and any of them can name anybody. So a name opens no meter.
	 */
	if (!person_has_budget(&binding->opening.binding.terms) || is_named_by_header(request))
		answer(request);
	else
		open_meter(request, &binding->opening);
}

const struct route page_holder_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me"), ACCESS_KEY, UINT32_MAX, .handle = page_me},
	{0},
};
