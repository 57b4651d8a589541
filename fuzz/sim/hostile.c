/* A hostile workspace: see hostile.h. */
#include "fuzz/sim/hostile.h"

#include "fuzz/sim/bill.h"
#include "fuzz/sim/bytes.h"

enum { CLIENTS = 10, HONEST_CLIENTS = 2, HALF = 32768 /* of 65,536 */ };
enum { TEXT_BYTES_PER_TOKEN = 4, ESTIMATE_LEAST_PERCENT = 75 };

#define SERVED_LATELY_NS (10 * NS_PER_S)
#define UNPAID(s, ...) scenario_break((s), "a hostile tenant pays what the provider bills", __VA_ARGS__)

/* In a quarter of the seeds the budget runs out. */
static int64_t budget_nusd(const struct scenario *s)
{
	return s->seed % 4 ? INT64_C(900000000000) : 200000000;
}

void hostile_draw(struct scenario *s)
{
	const struct terms drawn = s->terms;
	struct sim_network_faults *network = sim_network_faults(s->sim);

	network->reset = network->connect_refused = network->connect_timed_out = network->connect_reset = SIM_NEVER;
	network->stall = sim_ring_faults(s->sim)->accept_no_files = sim_ring_faults(s->sim)->accept_aborted = SIM_NEVER;
	s->terms = (struct terms){.hostile = true,
		.gate_count = 1,
		.client_count = CLIENTS,
		.shard_count = drawn.shard_count,
		.requests_each = 40,
		.durability = DURABILITY_PROCESS,
		.buffer_count = 512,
		.buffer_bytes = drawn.buffer_bytes,
		.journal_bytes = drawn.journal_bytes,
		.fee_percent = drawn.fee_percent};
	terms_draw_timeouts(s);
	s->terms.keepalive_ms = 1000; /* clients pause for up to twice as long */
}

void hostile_print_workspace(const struct scenario *s, struct bytes *yaml)
{
	bytes_print(yaml, ", budget: { daily_usd: %lld.%09lld }", (long long)(budget_nusd(s) / 1000000000),
		(long long)(budget_nusd(s) % 1000000000));
}

/* ---- what the hostile workspace sends ---- */

/* Only another workspace's success tells the gateway that a 500 is the request's fault. */
static bool other_was_served_lately(const struct scenario *s, unsigned model)
{
	for (size_t i = s->book.call_count; i-- > 0;) {
		const struct call *call = &s->book.calls[i];

		if (!call->of_other && call->served_by && call->model == model && call->outcome == OUTCOME_WHOLE)
			return call->ended_ns + SERVED_LATELY_NS > sim_now_ns(s->sim);
	}
	return false;
}

/* Each seed has one abuse that most calls try, so that failures come in a row. */
static enum abuse draw_abuse(struct scenario *s)
{
	enum abuse abuse = (enum abuse)(chance(s, HALF / 2) ? pick(s, 0, ABUSES - 1) : 1 + s->seed % (ABUSES - 1));

	return abuse == ABUSE_PROVOKE && !other_was_served_lately(s, MODEL_TWO) ? ABUSE_LEAVE : abuse;
}

static enum sim_call_kind draw_kind(struct scenario *s)
{
	static const enum sim_call_kind bad[] = {CALL_BAD_JSON, CALL_UNKNOWN_PATH, CALL_WRONG_METHOD,
		CALL_UNKNOWN_MODEL, CALL_NO_MESSAGES, CALL_TOO_LARGE, CALL_WRONG_TYPE, CALL_BAD_HTTP,
		CALL_COSTLY_PATTERN};

	if (!s->hostile.deposited) {
		s->hostile.deposited = true;
		return CALL_DEPOSIT;
	}
	if (chance(s, HALF / 4))
		return bad[pick(s, 0, countof(bad) - 1)];
	return (enum sim_call_kind)pick(s, CALL_CHAT, CALL_COMPLETION_STREAM);
}

struct call *hostile_add_call(struct scenario *s, unsigned client)
{
	struct call *call;

	if (client < HONEST_CLIENTS)
		return NULL;
	call = book_call_add(&s->book, draw_kind(s));
	call->of_other = true;
	call->abuse = call_is_served(call) ? draw_abuse(s) : ABUSE_NONE;
	call->model = chance(s, HALF / 2) ? MODEL_HOSTED : (unsigned)pick(s, MODEL_ONE, MODEL_BOTH);
	if (call->abuse == ABUSE_PROVOKE || (call->abuse == ABUSE_HUGE && chance(s, HALF)))
		call->model = MODEL_TWO;
	return call;
}

/* A pattern that is accepted would be compiled by a real thread, which no seed controls. */
void hostile_write_admin_body(const struct call *call, struct bytes *json)
{
	if (call->kind == CALL_COSTLY_PATTERN)
		bytes_print(json,
			"{\"name\":\"sim-%u\",\"workspace\":\"other\","
			"\"guardrails\":{\"deny_patterns\":[\"ignore.{0,%u}instructions\"]}}",
			call->id, 200 + call->id % 200);
	else
		bytes_print(json, "{\"amount_usd\":900,\"reference\":\"sim-%u\"}", call->id);
}

/* An oversized response has all the tokens that its request allows. */
void hostile_draw_figures(struct scenario *s, const struct call *call, struct figures *figures)
{
	*figures = (struct figures){.prompt = (int64_t)(call->text_bytes / TEXT_BYTES_PER_TOKEN),
		.completion = call->abuse == ABUSE_HUGE ? call->output_max : (int64_t)pick(s, 1, call->output_max)};
	figures->reasoning = (int64_t)pick(s, 0, (uint64_t)figures->completion);
}

/* ---- invariants ---- */

void hostile_check_call(struct scenario *s, const struct call *call)
{
	if (call->of_other || !call_is_served(call))
		return;
	if (call->status != 200 || call->error_event || call->attempt_count != 1 ||
		book_attempt(&s->book, call->id, 1)->model != call->model)
		scenario_break(s, "a hostile tenant fails no other's call",
			"call %u (%s) got %u after %u attempts, or another model than %s", call->id,
			call_kind_name(call->kind), call->status, call->attempt_count, model_terms[call->model].id);
}

/* A budget that runs out may have chosen a cheaper model than was asked for. */
static unsigned model_called(const struct scenario *s, const struct call *call)
{
	return call->attempt_count ? book_attempt(&s->book, call->id, 1)->model : call->model;
}

static struct figures billed_figures(const struct scenario *s, const struct call *call)
{
	struct figures sum = {0};

	for (uint32_t n = 1; n <= call->attempt_count && call->abuse != ABUSE_PROVOKE; n++) {
		sum.prompt += book_attempt(&s->book, call->id, n)->figures.prompt;
		sum.completion += book_attempt(&s->book, call->id, n)->figures.completion;
	}
	return sum;
}

/*
 * The gateway cannot get the usage of an oversized response, or of a stream that it stops for a client who pays the
 * provider itself. It estimates their prompts, and does not know the output of such a stream that never reached it.
 */
static void check_estimate(
	struct scenario *s, const struct call *call, const struct receipt *receipt, const struct figures *billed)
{
	bool stopped = call_is_stream(call) && call->outcome == OUTCOME_LEFT && model_called(s, call) != MODEL_HOSTED;

	if (!stopped && call->abuse != ABUSE_HUGE)
		UNPAID(s, "call %u (%s): its usage was to be had, and is estimated", call->id,
			call_kind_name(call->kind));
	if ((int64_t)receipt->prompt_tokens * 100 < billed->prompt * ESTIMATE_LEAST_PERCENT ||
		(!stopped && (int64_t)receipt->completion_tokens < billed->completion))
		UNPAID(s, "call %u (%s): %llu and %llu tokens are estimated for %lld and %lld", call->id,
			call_kind_name(call->kind), (unsigned long long)receipt->prompt_tokens,
			(unsigned long long)receipt->completion_tokens, (long long)billed->prompt,
			(long long)billed->completion);
}

void hostile_check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	const struct figures billed = billed_figures(s, call);
	int64_t billed_nusd = scenario_cost_nusd(s, model_called(s, call), &billed);

	s->hostile.spent_nusd += bill_cost_nusd(receipt);
	if (s->hostile.spent_nusd > budget_nusd(s))
		scenario_break(s, "spend stays within the budget", "the hostile workspace has spent %lld nano-USD",
			(long long)s->hostile.spent_nusd);
	if (receipt->tokens_estimated && billed_nusd)
		check_estimate(s, call, receipt, &billed);
	else if (bill_cost_nusd(receipt) < billed_nusd)
		UNPAID(s, "call %u (%s) costs %lld nano-USD, and its provider bills %lld", call->id,
			call_kind_name(call->kind), (long long)bill_cost_nusd(receipt), (long long)billed_nusd);
}
