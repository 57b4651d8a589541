/* See invoice.h. */
#include "fuzz/sim/invoice.h"

/* Of a stream whose connection ended before its first text. */
static struct figures figures_by_time(const struct attempt *attempt)
{
	struct figures figures = invoice_stream_figures(attempt);
	int64_t made = (int64_t)((attempt->closed_ns - attempt->asked_ns) * attempt->tokens_per_s / NS_PER_S);

	figures.completion = MIN(figures.completion, made + INVOICE_STOPPING_TOKENS);
	return figures;
}

struct figures invoice_figures(const struct scenario *s, const struct attempt *attempt)
{
	if (attempt->refused ||
		(attempt->dropped && !attempt->sent_bytes && attempt->closed_ns - attempt->asked_ns <= NS_PER_S))
		return (struct figures){0};
	if (!call_is_stream(book_call(&s->book, attempt->call)))
		return attempt->figures;
	if (attempt->tokens_per_s && attempt->closed_ns && !attempt->deltas_sent)
		return figures_by_time(attempt);
	return invoice_stream_figures(attempt);
}

int64_t invoice_attempt_nusd(const struct scenario *s, const struct attempt *attempt)
{
	struct figures figures = invoice_figures(s, attempt);

	return scenario_cost_nusd(s, attempt->model, &figures) * invoice_times(attempt);
}

int64_t invoice_call_nusd(const struct scenario *s, const struct call *call)
{
	int64_t nusd = 0;

	for (uint32_t n = 1; n <= call->attempt_count; n++)
		nusd += invoice_attempt_nusd(s, book_attempt(&s->book, call->id, n));
	return nusd;
}
