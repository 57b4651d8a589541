/* The reservations of requests to gpt-5.5, whose million tokens cost 5 USD as input and 30 as output. */
#include "route/serve/model/billing/rule.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stddef.h>

#include <cmocka.h>

#define USD(amount) ((int64_t)((amount) * 1e9 + 0.5))

constexpr int64_t INPUT_NUSD = 5000;
constexpr int64_t OUTPUT_NUSD = 30000;

struct request_shape {
	uint64_t likely_prompt_tokens, bound_prompt_tokens, least_tokens, whole_tokens;
};

static const struct request_shape limited = {100, 400, 4096, 4096}, unlimited = {100, 400, 1024, 128000},
				  pdf = {1100, 1000000, 1024, 128000}, long_limit = {100, 400, 100000, 100000},
				  agent_turn = {100000, 400000, 256, 32000};

static const struct row {
	const char *name;
	const struct request_shape *shape;
	bool is_exact;
	double unspent_usd, free_usd, allowed_usd;
	enum rule_verdict verdict;
	double usd;
	uint64_t tokens;
} rows[] = {
	{"a short limit reserves its likely cost", &limited, false, 50, 50, 1000, RULE_GO, 0.12338, 4096},
	{"no limit reserves half of the worst case", &unlimited, false, 50, 50, 1000, RULE_GO, 1.921, 128000},
	{"a file counts as the whole window", &pdf, false, 50, 50, 1000, RULE_GO, 4.42, 128000},
	{"a long prompt halves its bound", &agent_turn, false, 50, 50, 1000, RULE_GO, 1.48, 32000},
	{"an exact limit reserves the worst case", &unlimited, true, 50, 50, 1000, RULE_GO, 3.842, 128000},
	{"others make it wait, and do not shorten it", &unlimited, false, 50, 1, 1000, RULE_WAIT, 1.921, 128000},
	{"it waits although less than the least is free", &limited, false, 50, 0, 1000, RULE_WAIT, 0.12338, 4096},
	{"little unspent money lowers the limit", &unlimited, false, 1.5005, 1.5005, 1000, RULE_GO, 0.751, 50000},
	{"an exact limit lowers it too", &unlimited, true, 1.502, 1.502, 1000, RULE_GO, 1.502, 50000},
	{"so does the budget for one request", &unlimited, true, 50, 50, 0.302, RULE_GO, 0.302, 10000},
	{"it does not wait for the last hundredth", &unlimited, true, 1.502, 1.499, 1000, RULE_GO, 1.499, 49900},
	{"it waits for more than that", &unlimited, true, 1.502, 1.4, 1000, RULE_WAIT, 1.502, 50000},
	{"a file under a small budget runs alone", &pdf, false, 1.5055, 1.5055, 1000, RULE_ALONE, 3.25, 50000},
	{"an exact limit refuses that file", &pdf, true, 1.5055, 1.5055, 1000, RULE_REFUSE, 5.03072, 1024},
	{"the least output is not paid for", &unlimited, false, 0.03, 0.03, 1000, RULE_REFUSE, 0.03122, 1024},
	{"a fixed limit is paid whole or refused", &long_limit, false, 2, 2, 1000, RULE_REFUSE, 3.0005, 100000},
	{"a fixed limit that is paid reserves half", &long_limit, false, 4, 2, 1000, RULE_GO, 1.501, 100000},
};

struct row_terms {
	struct rule_terms terms;
	const struct request_shape *shape;
};

static int64_t cost_nusd(const struct rule_terms *terms, uint64_t tokens)
{
	const struct request_shape *shape = ((const struct row_terms *)terms)->shape;

	return (int64_t)(terms->is_exact ? shape->bound_prompt_tokens : shape->likely_prompt_tokens) * INPUT_NUSD +
	       (int64_t)tokens * OUTPUT_NUSD;
}

static int64_t half_nusd(const struct rule_terms *terms, uint64_t tokens)
{
	const struct request_shape *shape = ((const struct row_terms *)terms)->shape;

	return ((int64_t)shape->bound_prompt_tokens * INPUT_NUSD + (int64_t)tokens * OUTPUT_NUSD) / 2;
}

static void each_row_is_decided_by_the_rule(void **)
{
	for (const struct row *row = rows; row < rows + countof(rows); row++) {
		const struct row_terms priced = {{row->shape->least_tokens, 16384, row->shape->whole_tokens,
							 row->is_exact, cost_nusd, half_nusd},
			row->shape};
		const struct rule_decision got = rule_decide(&priced.terms,
			(struct rule_money){USD(row->unspent_usd), USD(row->free_usd), USD(row->allowed_usd)});

		if (got.verdict != row->verdict || got.nusd != USD(row->usd) || got.tokens != row->tokens)
			fail_msg("%s: verdict %d, %lld nano-USD, %llu tokens", row->name, got.verdict,
				(long long)got.nusd, (unsigned long long)got.tokens);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_row_is_decided_by_the_rule)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
