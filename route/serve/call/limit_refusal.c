/* The errors for when a limit is reached, or a budget or a balance has no room. */
#include "route/serve/call/shared.h"

#include <sys/param.h>

#include "core/clock.h"

enum {
	NEVER_RETRY_S = 60, /* a request above its whole limit never fits, but Retry-After needs a number */
	MESSAGE_BYTES = 1024,
	HEADER_BYTES = 64,
};

/* The names of the scopes in receipts. */
static const char *const limit_scopes[LIMIT_PLACES] = {[LIMIT_KEY] = "key",
	[LIMIT_TEAM] = "team",
	[LIMIT_WORKSPACE] = "workspace",
	[LIMIT_PLAN] = "plan",
	[LIMIT_ENDPOINT] = "endpoint",
	[LIMIT_TAG] = "tag",
	[LIMIT_ADDRESS] = "address",
	[LIMIT_CREDENTIAL] = "credential",
	[LIMIT_USER] = "user"};

static const char *const budget_scopes[BUDGET_PLACES] = {[BUDGET_KEY] = "key",
	[BUDGET_TEAM] = "team",
	[BUDGET_WORKSPACE] = "workspace",
	[BUDGET_ENDPOINT] = "endpoint",
	[BUDGET_TAG] = "tag",
	[BUDGET_USER] = "user",
	[BUDGET_BALANCE] = "balance"};

static uint32_t retry_after_s(const struct limit_answer *answer)
{
	uint64_t now_ns = answer->debited_ns, fits_ns = answer->fits_ns;

	if (fits_ns == LIMIT_NEVER_NS)
		return NEVER_RETRY_S;
	return fits_ns > now_ns + NS_PER_S ? (uint32_t)((fits_ns - now_ns + NS_PER_S - 1) / NS_PER_S) : 1;
}

static void print_limit(const struct limit_request *request, uint32_t retry_s, struct text *message)
{
	const struct limit_answer *answer = &request->answer;

	if (answer->fits_ns == LIMIT_NEVER_NS) {
		text_literal(message, "This request needs about ");
		text_u64(message, request->ask.tokens);
		text_literal(message, " tokens, more than all that ");
		text_string(message, limit_place_name(answer->place));
		text_literal(message, " may use: ");
	} else if (answer->cut_off) {
		text_literal(message, "This node cannot reach the one that counts the limits of ");
		text_string(message, limit_place_name(answer->place));
		text_literal(message, ", and meanwhile allows ");
	} else {
		text_literal(message, "The limit of ");
		text_string(message, limit_place_name(answer->place));
		text_literal(message, " is reached: ");
	}
	text_u64(message, answer->limit);
	text_literal(message, " ");
	text_string(message, limit_kind_unit(answer->kind));
	if (answer->fits_ns == LIMIT_NEVER_NS) {
		text_literal(message, ". Send less, or allow fewer output tokens.");
		return;
	}
	text_literal(message, ". Try again in ");
	text_u64(message, retry_s);
	text_string(message, retry_s == 1 ? " second." : " seconds.");
}

static enum call_step refuse_rate(struct call *call, const struct limit_request *limit)
{
	struct slice kind = slice_of_string(limit_kind_name(limit->answer.kind));
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);
	struct text header = arena_text(&call->request->arena, HEADER_BYTES);
	uint32_t wait_s = retry_after_s(&limit->answer);

	print_limit(limit, wait_s, &message);
	text_literal(&message, " The key is ");
	text_string(&message, call->request->key->id);
	text_char(&message, '.');
	header_add(&header, SLICE("X-Gateway-Limit-Kind: "), kind);
	call->error = (struct api_error){.status = 429,
		.code = SLICE("rate_limit_exceeded"),
		.message = text_or(&message, SLICE("A rate limit is reached. Try again later.")),
		.kind = kind,
		.scope = limit_scopes[limit->answer.place],
		.retry_after_s = wait_s,
		.headers = text_or(&header, SLICE_NONE),
		.final = limit->answer.fits_ns == LIMIT_NEVER_NS};
	return CALL_REFUSE;
}

void limit_add_usd(struct text *message, const char *before, int64_t nusd)
{
	text_string(message, before);
	text_usd(message, nusd);
	text_literal(message, " USD");
}

/* Whether one of the prices would fit if no other call were under way. */
static bool fits_later(const struct limit_request *limit)
{
	const struct budget_refusal *refusal = &limit->answer.budget;
	int64_t unspent_nusd = refusal->limit_nusd - add_nusd(refusal->used_nusd, refusal->lost_nusd);

	for (unsigned i = 0; refusal->reserved_nusd > 0 && i < limit->ask.price_count; i++) {
		const struct limit_price *price = &limit->ask.prices[i];
		const struct limit_subject *subject = price->subject ? price->subject : limit->subject;
		const struct portion_ask ask = {.portion = PORTION_UNSPENT, .wanted = price->nusd};
		unsigned count = subject->budget_count + (price->hosted && subject->has_balance);

		if (price->nusd <= unspent_nusd &&
			portion_of_budgets(subject->budgets, count, limit->ask.moment, &ask) == price->nusd)
			return true;
	}
	return false;
}

static const char *advice(const struct call *call, const struct limit_request *limit)
{
	if (fits_later(limit))
		return "Try again when those requests have ended";
	return call->limits.advice ? call->limits.advice : "Send less";
}

/* An end user's budget has no row that a release could name. */
static void name_release(const struct budget_refusal *refusal, struct text *message)
{
	if (refusal->lost_nusd && refusal->place != BUDGET_USER)
		text_literal(message, " An operator can free the unaccounted money with POST /admin/budgets/release.");
}

static enum call_step refuse_balance(struct call *call, const struct limit_request *limit)
{
	const struct budget_refusal *refusal = &limit->answer.budget;
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);

	limit_add_usd(&message, "This model is paid from the workspace's balance, and this request may cost up to ",
		limit->ask.nusd);
	limit_add_usd(&message, ": of ", refusal->limit_nusd - refusal->forgiven_nusd);
	limit_add_usd(&message, " paid in, ", refusal->used_nusd - MIN(refusal->forgiven_nusd, refusal->used_nusd));
	if (refusal->lost_nusd)
		limit_add_usd(&message, " are used, ", refusal->lost_nusd);
	limit_add_usd(
		&message, refusal->lost_nusd ? " are unaccounted and " : " are used and ", refusal->reserved_nusd);
	text_literal(&message, " are reserved for requests in flight. ");
	text_string(&message, advice(call, limit));
	text_literal(&message, ", or make a deposit.");
	name_release(refusal, &message);
	call->error = (struct api_error){.status = 402,
		.type = SLICE("insufficient_balance"),
		.code = SLICE("insufficient_balance"),
		.message = text_or(&message, SLICE("This workspace's balance does not cover this request.")),
		.scope = budget_scopes[BUDGET_BALANCE],
		.final = true};
	return CALL_REFUSE;
}

static enum call_step over_budget(
	struct call *call, enum budget_place place, const char *kind, const struct text *message)
{
	bool of_defined_endpoint = place == BUDGET_ENDPOINT && call->endpoint->project->kind == PROJECT_ENDPOINTS;

	call->error = (struct api_error){.status = of_defined_endpoint ? 422 : 402,
		.type = SLICE("budget_exceeded"),
		.code = SLICE("budget_exceeded"),
		.message = text_or(message, SLICE("A budget has no room for this request.")),
		.kind = slice_of_string(kind),
		.scope = budget_scopes[place],
		.final = true};
	return CALL_REFUSE;
}

static enum call_step refuse_budget(struct call *call, const struct limit_request *limit)
{
	const struct budget_refusal *refusal = &limit->answer.budget;
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);

	text_literal(&message, "The ");
	text_string(&message, budget_window_name(refusal->window));
	text_literal(&message, " budget of ");
	text_string(&message, budget_place_name(refusal->place));
	if (refusal->name) {
		text_char(&message, ' ');
		text_string(&message, refusal->name);
	}
	if (refusal->meter && refusal->meter->match) {
		text_literal(&message, " for the models ");
		text_string(&message, refusal->meter->match);
	}
	limit_add_usd(&message, " has no room for this request, which may cost up to ", limit->ask.nusd);
	limit_add_usd(&message, ": of ", refusal->limit_nusd - refusal->forgiven_nusd);
	limit_add_usd(&message, ", ", refusal->used_nusd - MIN(refusal->forgiven_nusd, refusal->used_nusd));
	limit_add_usd(&message, " are spent and ", refusal->reserved_nusd);
	text_literal(&message, " are reserved for requests in flight");
	if (refusal->lost_nusd) {
		limit_add_usd(&message, ", and ", refusal->lost_nusd);
		text_literal(&message, " are unaccounted, for requests that were cut off");
	}
	text_literal(&message, ". ");
	text_string(&message, advice(call, limit));
	text_literal(&message, ", or raise the budget.");
	name_release(refusal, &message);
	return over_budget(call, refusal->place, budget_window_name(refusal->window), &message);
}

static void invite_retry(struct api_error *error)
{
	error->final = false;
	error->retry_after_s = 1;
	error->headers = SLICE("x-should-retry: true\r\n"); /* SDKs repeat no 402 without it */
}

/* Money is left, so the same call may pass in a moment, or at another node. */
static enum call_step refuse_unreachable(struct call *call, const struct budget_refusal *refusal)
{
	call->error = api_error_overloaded(SLICE("budget_unreachable"),
		refusal->cause == BUDGET_HOMELESS
			? SLICE("This workspace has no owner node yet, so none of its money can be spent. Choosing one "
				"needs every node of cluster.join, and that of cluster.home, to be up.")
			: SLICE("Money is left for this request, but this node cannot reach the nodes that hold it. "
				"Try again."));
	call->error.scope = budget_scopes[refusal->place];
	if (refusal->place != BUDGET_BALANCE)
		call->error.kind = slice_of_string(budget_window_name(refusal->window));
	invite_retry(&call->error);
	return CALL_REFUSE;
}

enum call_step limit_refuse(struct call *call, const struct limit_request *limit)
{
	enum call_step step;

	if (!limit->answer.over_budget)
		return refuse_rate(call, limit);
	if (limit->answer.budget.cause != BUDGET_SPENT)
		return refuse_unreachable(call, &limit->answer.budget);
	step = limit->answer.budget.place == BUDGET_BALANCE ? refuse_balance(call, limit) : refuse_budget(call, limit);
	if (fits_later(limit))
		invite_retry(&call->error);
	return step;
}

enum call_step limit_refuse_extension(struct call *call, const struct limit_extension *more)
{
	const struct limit_request *key = &call->limits.key;
	bool of_balance = more->refusal.place == BUDGET_BALANCE;
	int64_t own_nusd = of_balance ? limit_ask_balance_nusd(&key->ask) : key->ask.nusd;
	const struct limit_price price = {
		.nusd = own_nusd + (of_balance ? more->balance_nusd : more->nusd), .hosted = more->balance_nusd > 0};
	struct limit_request whole = {.subject = key->subject,
		.ask = {.prices = &price, .price_count = 1, .nusd = price.nusd, .moment = call_moment(call)},
		.answer = {.over_budget = true, .budget = more->refusal}};

	whole.answer.budget.reserved_nusd -= MIN(own_nusd, whole.answer.budget.reserved_nusd);
	return limit_refuse(call, &whole);
}

enum call_step limit_refuse_per_request(struct call *call, int64_t least_nusd)
{
	const struct limit_subject *subject = call->limits.key.subject;
	struct text message = arena_text(&call->request->arena, MESSAGE_BYTES);

	limit_add_usd(&message, "This request may cost up to ", least_nusd);
	text_literal(&message, ", and one request of ");
	text_string(&message, budget_place_name(subject->per_request_place));
	limit_add_usd(&message, " may cost ", subject->per_request_nusd);
	text_literal(&message, ". Send less, allow fewer output tokens, or use a cheaper model.");
	return over_budget(call, subject->per_request_place, "per_request", &message);
}
