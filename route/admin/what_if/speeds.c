#include "route/admin/what_if/speeds.h"

#include "route/routing/deployments/parts.h"
#include "route/admin/what_if/outcome.h"
#include "route/admin/what_if/rows.h"

#include <math.h>

static bool add(struct speeds_sums *sums, const struct receipt *receipt)
{
	enum balance_kind kind = receipt->stream ? BALANCE_STREAM : BALANCE_UNARY;
	double tokens = (double)receipt->completion_tokens, took_ns = (double)receipt->latency_ns;

	if (!sums)
		return false;
	sums->count++;
	sums->tokens += tokens;
	sums->tokens_squared += tokens * tokens;
	sums->took_ns += took_ns;
	sums->tokens_by_took_ns += tokens * took_ns;
	sums->counts[kind]++;
	sums->first_ns[kind] += receipt->stream ? (double)receipt->ttft_ns : took_ns;
	return true;
}

bool speeds_add(struct speeds *speeds, const struct receipt *receipt)
{
	char memory[ROW_NAME_BYTES];

	if (!receipt_was_bought(receipt) || receipt->attempt_count)
		return true;
	return add(&speeds->all, receipt) &&
	       add(row_table_add(&speeds->rows, receipt->provider, sizeof(speeds->all)), receipt) &&
	       add(row_table_add(
			   &speeds->rows, row_name(memory, receipt->provider, receipt->model), sizeof(speeds->all)),
		       receipt);
}

const struct speeds_sums *speeds_of(const struct speeds *speeds, const struct deployment_option *option)
{
	char memory[ROW_NAME_BYTES];
	struct slice provider = slice_of_string(option->provider->name);
	const struct speeds_sums *sums =
		row_table_find(&speeds->rows, row_name(memory, provider, slice_of_string(option->model->id)));

	return sums ? sums : row_table_find(&speeds->rows, provider);
}

uint64_t speeds_answer_tokens(const struct speeds_sums *sums)
{
	return (uint64_t)llround(sums->tokens / fmax(sums->count, 1));
}

/* Clamps the fit, so that neither the time per token nor the wait for the first token is negative. */
uint64_t speeds_took_ns(const struct speeds_sums *sums, uint64_t answer_tokens)
{
	double tokens = sums->tokens / sums->count, took_ns = sums->took_ns / sums->count;
	double variance = sums->tokens_squared / sums->count - tokens * tokens;
	double covariance = sums->tokens_by_took_ns / sums->count - tokens * took_ns;
	double token_ns = variance < 1 ? 0 : fmin(fmax(covariance / variance, 0), took_ns / tokens);

	return (uint64_t)llround(fmax(took_ns + token_ns * ((double)answer_tokens - tokens), 0));
}

static void teach(struct deployment *deployment, const struct speeds_sums *sums)
{
	for (unsigned kind = 0; kind < BALANCE_KINDS; kind++) {
		uint64_t mean_ns = (uint64_t)llround(sums->first_ns[kind] / fmax(sums->counts[kind], 1));

		deployment->states[0].ewma[kind][0] = (struct latency_ewma){
			.usual_ns = mean_ns, .peak_ns = mean_ns, .sampled_ns = UINT64_MAX}; /* it never ages */
	}
}

void speeds_teach(const struct speeds *speeds, const struct deployment_view *view)
{
	struct deployment_walk walk = {.view = view};
	const struct deployment_option *option;

	while ((option = deployment_walk_next(&walk))) {
		const struct speeds_sums *sums = speeds_of(speeds, option);

		for (enum api_family family = 0; sums && family < FAMILY_COUNT; family++)
			teach(deployment_branch(option->of, family), sums);
	}
}
