/*
 * A model's name as a plan: what follows "mock" is a list of options, "mock-events-100-paced-20" or
 * "mock-slow-250-no-usage". Words that are no option mean nothing, so that a name may carry more.
 */
#include "tools/mockllm/mock.h"

#include "core/clock.h"

enum option {
	EVENTS,
	WORDS,
	PER_REQUEST,
	PACED,
	STATUS,
	RETRY_AFTER,
	REFUSE,
	RESET,
	STALL_HEAD,
	STALL_BODY,
	TRUNCATED,
	INVALID_JSON,
	DRIP,
	CUT,
	NO_DONE,
	NO_FINISH,
	ERROR_EVENT,
	LARGE,
	SLOW,
	SPLIT,
	REASONS,
	BREAKS,
	TURN,
};

static const struct {
	struct slice name;
	enum option option;
	bool number; /* a number follows */
} options_table[] = {
	{SLICE("events-"), EVENTS, true},
	{SLICE("words-"), WORDS, true},
	{SLICE("per-request-"), PER_REQUEST, true},
	{SLICE("paced-"), PACED, true},
	{SLICE("status-"), STATUS, true},
	{SLICE("retry-after-"), RETRY_AFTER, true},
	{SLICE("refuse"), REFUSE, false},
	{SLICE("reset"), RESET, false},
	{SLICE("stall-head"), STALL_HEAD, false},
	{SLICE("stall-body"), STALL_BODY, false},
	{SLICE("truncated"), TRUNCATED, false},
	{SLICE("invalid-json"), INVALID_JSON, false},
	{SLICE("drip"), DRIP, false},
	{SLICE("cut"), CUT, false},
	{SLICE("no-done"), NO_DONE, false},
	{SLICE("no-finish"), NO_FINISH, false},
	{SLICE("error-event"), ERROR_EVENT, false},
	{SLICE("large-"), LARGE, true},
	{SLICE("slow-"), SLOW, true},
	{SLICE("split"), SPLIT, false},
	{SLICE("reasons-"), REASONS, true},
	{SLICE("breaks-"), BREAKS, true},
	{SLICE("turn-"), TURN, true},
};

/* Options that only set a member of the plan. */
static const struct {
	struct slice name;
	size_t offset;
} flags_table[] = {
	{SLICE("no-usage"), offsetof(struct mock_plan, no_usage)},
	{SLICE("tool"), offsetof(struct mock_plan, tool)},
	{SLICE("parallel"), offsetof(struct mock_plan, parallel)},
	{SLICE("empty-input"), offsetof(struct mock_plan, empty_input)},
	{SLICE("thinking"), offsetof(struct mock_plan, thinking)},
	{SLICE("cached"), offsetof(struct mock_plan, cached)},
	{SLICE("error-first"), offsetof(struct mock_plan, error_first)},
	{SLICE("json"), offsetof(struct mock_plan, json)},
	{SLICE("safety"), offsetof(struct mock_plan, safety)},
	{SLICE("blocked"), offsetof(struct mock_plan, blocked)},
	{SLICE("wrong-finish"), offsetof(struct mock_plan, wrong_finish)},
	{SLICE("hidden-thinking"), offsetof(struct mock_plan, hidden_thinking)},
	{SLICE("interleaved"), offsetof(struct mock_plan, interleaved)},
	{SLICE("too-long"), offsetof(struct mock_plan, too_long)},
	{SLICE("gives-up"), offsetof(struct mock_plan, gives_up)},
	{SLICE("agent"), offsetof(struct mock_plan, agent)},
	{SLICE("gzip"), offsetof(struct mock_plan, gzip)},
	{SLICE("crlf"), offsetof(struct mock_plan, crlf)},
	{SLICE("multiline"), offsetof(struct mock_plan, multiline)},
	{SLICE("frames"), offsetof(struct mock_plan, frames)},
};

enum { LARGE_MAX_KB = 65536 };

static unsigned take_number(struct slice *rest)
{
	unsigned number = 0;

	while (rest->size && rest->data[0] >= '0' && rest->data[0] <= '9') {
		number = number * 10 + (unsigned)(rest->data[0] - '0');
		if (number > MOCK_NUMBER_MAX)
			number = MOCK_NUMBER_MAX;
		*rest = slice_after(*rest, 1);
	}
	return number;
}

static void apply(struct mock_plan *plan, enum option option, unsigned number)
{
	switch (option) {
	case EVENTS:
		plan->words = number;
		plan->words_fixed = true;
		break;
	case WORDS: /* unlike events, these end at the request's limit */
		plan->words = number;
		break;
	case REASONS:
		plan->reasoning_tokens = number;
		break;
	case BREAKS:
		plan->break_percent = number;
		break;
	case TURN:
		plan->turn = number;
		break;
	case PER_REQUEST:
		plan->request_words = number;
		break;
	case PACED:
		plan->interval_ns = number * NS_PER_MS;
		break;
	case STATUS:
		plan->status = number >= 400 && number <= 599 ? number : 500;
		break;
	case RETRY_AFTER:
		plan->status = 429;
		plan->retry_after_s = number;
		break;
	case LARGE:
		plan->words = (number < LARGE_MAX_KB ? number : LARGE_MAX_KB) * 1024 / MOCK_WORD_BYTES + 1;
		plan->words_fixed = true;
		break;
	case SLOW:
		plan->head_delay_ns = number * NS_PER_MS;
		break;
	case DRIP:
		plan->pieces = MOCK_DRIP;
		break;
	case SPLIT:
		plan->pieces = MOCK_SPLIT;
		break;
	case REFUSE:
		plan->fault = MOCK_REFUSE;
		break;
	case RESET:
		plan->fault = MOCK_RESET;
		break;
	case STALL_HEAD:
		plan->fault = MOCK_STALL_HEAD;
		break;
	case STALL_BODY:
		plan->fault = MOCK_STALL_BODY;
		break;
	case TRUNCATED:
		plan->fault = MOCK_TRUNCATED;
		break;
	case INVALID_JSON:
		plan->fault = MOCK_INVALID_JSON;
		break;
	case CUT:
		plan->fault = MOCK_CUT;
		break;
	case NO_DONE:
		plan->fault = MOCK_NO_DONE;
		break;
	case NO_FINISH:
		plan->fault = MOCK_NO_FINISH;
		break;
	case ERROR_EVENT:
		plan->fault = MOCK_ERROR_EVENT;
		break;
	}
}

/* Takes one option, or skips one word. */
static void take_option(struct mock_plan *plan, struct slice *rest)
{
	const struct mock_quirk *quirk;

	for (size_t i = 0; i < sizeof(options_table) / sizeof(options_table[0]); i++) {
		if (!slice_starts_with(*rest, options_table[i].name))
			continue;
		*rest = slice_after(*rest, options_table[i].name.size);
		apply(plan, options_table[i].option, options_table[i].number ? take_number(rest) : 0);
		return;
	}
	for (size_t i = 0; i < sizeof(flags_table) / sizeof(flags_table[0]); i++) {
		if (!slice_starts_with(*rest, flags_table[i].name))
			continue;
		*rest = slice_after(*rest, flags_table[i].name.size);
		*(bool *)((char *)plan + flags_table[i].offset) = true;
		return;
	}
	quirk = mock_quirk_find(*rest);
	if (quirk) {
		plan->quirk = quirk;
		*rest = slice_after(*rest, strlen(quirk->name));
	}
	while (rest->size && rest->data[0] != '-')
		*rest = slice_after(*rest, 1);
}

void mock_plan_make(struct mock_plan *plan, const struct mock_options *options, struct slice model)
{
	const char *mock = model.size ? memmem(model.data, model.size, "mock", 4) : NULL;
	struct slice rest;

	*plan = (struct mock_plan){
		.words = options->answer_words,
		.head_delay_ns = options->ttft_ns,
		.interval_ns = options->interval_ns,
	};
	if (!mock)
		return;
	rest = slice_after(model, (size_t)(mock - model.data) + 4);
	while (rest.size) {
		if (rest.data[0] == '-')
			rest = slice_after(rest, 1);
		else
			take_option(plan, &rest);
	}
	plan->thinking |= plan->hidden_thinking || plan->interleaved;
	plan->tool |= plan->interleaved;
	plan->parallel |= plan->interleaved;
}

struct slice mock_plan_name(struct slice model, struct slice body)
{
	struct slice name = model;
	const char *at;

	if (memmem(model.data, model.size, "mock", 4))
		return model;
	while (body.size && (at = memmem(body.data, body.size, "[mock", 5))) {
		body = slice_after(body, (size_t)(at - body.data) + 1);
		name = slice_cut(&body, ']');
	}
	return name;
}
