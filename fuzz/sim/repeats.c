/* Repeated questions: see repeats.h. */
#include "fuzz/sim/repeats.h"

#include "fuzz/sim/bill.h"
#include "fuzz/sim/tongue.h"
#include "fuzz/sim/words.h"

enum { CALLS_A_QUESTION = 10, HALF = 32768 /* of 65,536 */ };

#define COURTESY SLICE("Please\n")

static bool rewords(const struct scenario *s)
{
	return s->seed / 8 % 2;
}

struct slice repeats_first_wording(struct slice text)
{
	return slice_starts_with(text, COURTESY) ? slice_after(text, COURTESY.size) : text;
}

/* A stream that others share is not held back by its own client, so there are no floods. */
void repeats_draw(struct scenario *s)
{
	s->terms.repeats = s->terms.mixed = true;
	s->terms.flood = 0;
}

void repeats_print_cache(const struct scenario *s, struct bytes *yaml)
{
	bytes_print(yaml,
		"  - { name: other, secret: " KEY_OF_OTHER ", workspace: other }\n"
		"cache: { cache_enabled: true, ttl_seconds: %u, max_bytes: %u,"
		" semantic: { enabled: %s, verify_percent: 0 } }\n",
		s->seed / 2 % 2 ? 2 : 3600, s->seed % 2 ? 20000 : 1 << 30, rewords(s) ? "true" : "false");
}

void repeats_write_body(struct scenario *s, struct call *call, struct bytes *json)
{
	const struct tongue *tongue = tongue_named(call->tongue);
	uint32_t newest = call->id / CALLS_A_QUESTION;
	struct bytes text = {0};

	call->question = chance(s, HALF / 2) ? (uint32_t)pick(s, 0, newest) : newest;
	call->model = call->question % (MODEL_BOTH + 1);
	/* Limits and budgets are counted over all of a store's receipts. */
	call->of_other = !s->terms.calls_a_day && !s->terms.budget_nusd && chance(s, HALF);
	call->include_usage = call_is_stream(call) && tongue->usage_is_asked && chance(s, HALF);
	if (rewords(s) && chance(s, HALF))
		bytes_add(&text, COURTESY);
	scenario_text(&text, call->question, 16 + call->question * 37 % 900);
	bytes_print(json, "{\"model\":\"%s\",\"%s\":1000,\"stream\":%s%s,%s", model_terms[call->model].id,
		call->tongue == TONGUE_RESPONSES ? "max_output_tokens" : "max_tokens",
		call_is_stream(call) ? "true" : "false",
		call->include_usage ? ",\"stream_options\":{\"include_usage\":true}" : "", tongue->before);
	words_escape(json, bytes_slice(&text), call->id % WORDS_STYLES);
	bytes_print(json, "%s%s}", tongue->behind, call->tongue == TONGUE_RESPONSES ? tongue->besides : "");
	bytes_free(&text);
}

bool repeats_note_source(struct scenario *s, struct call *call, uint32_t source)
{
	const struct call *first = book_call(&s->book, source);

	if (!first || first->question != call->question)
		scenario_break(
			s, "a cached answer is that of the same question", "call %u got call %u's", call->id, source);
	else if (first->of_other != call->of_other)
		scenario_break(s, "no answer reaches another workspace", "call %u got call %u's", call->id, source);
	call->source = source;
	return !s->broken;
}

void repeats_check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	bool cached = slice_equal(receipt->cache_status, SLICE("hit")) ||
		      slice_equal(receipt->cache_status, SLICE("shared")) ||
		      (rewords(s) && slice_equal(receipt->cache_status, SLICE("semantic")));

	if (!cached || bill_cost_nusd(receipt) || call->attempt_count)
		scenario_break(s, "an answer is bought once", "call %u got call %u's, and its receipt says %.*s",
			call->id, call->source, (int)receipt->cache_status.size, receipt->cache_status.data);
}
