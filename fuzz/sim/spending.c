/* See spending.h. */
#include "fuzz/sim/spending.h"

#include <sys/param.h>

#include "fuzz/sim/agents.h"
#include "fuzz/sim/bytes.h"
#include "fuzz/sim/tongue.h"

enum {
	HALF = 32768, /* of 65,536 */
	DEPOSITS_MAX = 8,
	OUTPUT_TOKENS_MAX = 8000,  /* of each model, whether or not the gateway knows it */
	OLD_WINDOW_TOKENS = 10000, /* less than the provider takes today */
	DELTAS_MAX = 200,
	DELTA_TOKENS_MAX = 8,
};
#define CENT_NUSD INT64_C(10000000)

static void draw_weather(struct scenario *s)
{
	struct terms *t = &s->terms;

	t->clock_steps = false; /* they make days of their own */
	t->flood = 0;
	t->mischief = chance(s, HALF) ? HALF : t->mischief;
	t->drains |= chance(s, HALF);
	/* What the other modes may lose is allowed for, and would hide a fault. */
	if (chance(s, HALF + HALF / 2))
		t->durability = DURABILITY_PROCESS;
	t->kills_only = chance(s, HALF + HALF / 2);
	if (s->seed % 8 == 0)
		terms_remove_faults(s);
}

void spending_draw(struct scenario *s)
{
	struct terms *t = &s->terms;

	t->spending.on = true;
	draw_weather(s);
	t->gate_count = 1;
	t->client_count = (unsigned)pick(s, 4, 12);
	t->calls_a_day = t->calls_at_once = 0;
	t->budget_nusd = (int64_t)pick(s, 2, chance(s, HALF) ? 100 : 2000) * CENT_NUSD;
	t->spending.key_budget_nusd = t->budget_nusd * (int64_t)pick(s, 5, 25) / 10;
	t->spending.fixed_cap = chance(s, HALF / 2);
	t->spending.midnight_ns = pick(s, 1, chance(s, HALF) ? 5000 : 60000) * NS_PER_MS;
	t->spending.facts = (enum model_facts)pick(s, FACTS_NONE, FACTS_KINDS - 1);
	t->race.hosted = chance(s, HALF);
	if (chance(s, HALF / 2))
		t->provider_tongues[1] = TONGUE_XAI;
}

void spending_print(const struct scenario *s, FILE *file)
{
	const struct terms *t = &s->terms;

	fprintf(file, "%lld nano-USD a day and %lld a month%s%s; midnight after %llu ms; facts %d of sim/two\n",
		(long long)t->budget_nusd, (long long)t->spending.key_budget_nusd,
		t->race.hosted ? ", and a balance" : "", t->spending.fixed_cap ? ", with a fixed cap" : "",
		(unsigned long long)(t->spending.midnight_ns / NS_PER_MS), t->spending.facts);
}

void spending_print_model(const struct scenario *s, struct bytes *yaml)
{
	enum model_facts facts = s->terms.spending.facts;

	if (s->terms.spending.agents.knows_output_limit)
		bytes_print(yaml, ", max_output_tokens: %d", AGENT_OUTPUT_TOKENS);
	if (facts != FACTS_NONE)
		bytes_print(yaml, ", max_output_tokens: %d", OUTPUT_TOKENS_MAX);
	if (facts == FACTS_OLD_WINDOW)
		bytes_print(yaml, ", context_window: %d", OLD_WINDOW_TOKENS);
	if (facts == FACTS_OF_CATALOG && s->terms.provider_tongues[1] == TONGUE_XAI)
		bytes_add(yaml, SLICE(", catalog_model: grok-4, " SIM_CAPABILITIES));
	else if (facts == FACTS_OF_CATALOG)
		bytes_add(yaml, SLICE(", catalog_provider: openai, catalog_model: gpt-5, " SIM_CAPABILITIES));
}

bool spending_draw_deposit(struct scenario *s)
{
	if (!s->terms.spending.on || !s->terms.race.hosted || s->race.deposits == DEPOSITS_MAX ||
		!chance(s, s->race.deposits ? HALF / 32 : HALF))
		return false;
	s->race.deposits++;
	return true;
}

void spending_write_limit(struct scenario *s, const struct call *call, struct bytes *json)
{
	if (call->kind >= CALL_EMBEDDING || call->tongue == TONGUE_ANTHROPIC /* it has one */ || chance(s, HALF))
		return;
	bytes_print(json, ",\"%s\":%u", call->tongue == TONGUE_RESPONSES ? "max_output_tokens" : "max_tokens",
		(unsigned)pick(s, 16, chance(s, HALF) ? 300 : OUTPUT_TOKENS_MAX));
}

unsigned spending_draw_text(struct scenario *s, const struct call *call, struct attempt *attempt, unsigned most_tokens)
{
	unsigned delta_tokens = (unsigned)pick(s, 1, MIN(DELTA_TOKENS_MAX, most_tokens));
	unsigned deltas = (unsigned)pick(s, 1, chance(s, HALF / 2) ? DELTAS_MAX : 12);
	unsigned tokens = MIN(deltas, most_tokens / delta_tokens) * delta_tokens;

	attempt->deltas = call_is_stream(call) ? tokens / delta_tokens : 1;
	attempt->delta_bytes = tokens / attempt->deltas * (unsigned)pick(s, 1, 5);
	return tokens;
}

void spending_draw_output(struct scenario *s, const struct call *call, struct attempt *attempt)
{
	const struct tongue *tongue = tongue_named(s->terms.provider_tongues[attempt->provider]);
	unsigned limit_tokens = call->output_max ? MIN(call->output_max, OUTPUT_TOKENS_MAX) : OUTPUT_TOKENS_MAX;
	unsigned text_tokens = spending_draw_text(s, call, attempt, limit_tokens);
	unsigned room_tokens = (tongue->reasons_beside_limit ? OUTPUT_TOKENS_MAX : limit_tokens) - text_tokens;
	struct figures *f = &attempt->figures;

	*f = (struct figures){
		.prompt = call->prompt_tokens ? call->prompt_tokens : (int64_t)(call->text_bytes / pick(s, 1, 5))};
	f->cached = chance(s, HALF / 2) ? (int64_t)pick(s, 0, (uint64_t)f->prompt) : 0;
	if (model_reasons(attempt->model))
		f->reasoning = chance(s, HALF) ? room_tokens : (int64_t)pick(s, 0, room_tokens);
	f->completion = text_tokens + f->reasoning;
}
