/* See invoice.h. */
#include "fuzz/sim/invoice.h"

#include <sys/param.h>

struct figures invoice_figures_after(const struct attempt *attempt, unsigned deltas)
{
	struct figures figures = attempt->figures;
	int64_t text_tokens = figures.completion - attempt->unseen_tokens;

	if (deltas < attempt->deltas)
		figures.completion = attempt->unseen_tokens + text_tokens * deltas / attempt->deltas;
	return figures;
}

struct figures invoice_figures(const struct scenario *s, const struct attempt *attempt)
{
	struct figures figures;

	if (attempt->refused)
		return (struct figures){0};
	if (!call_is_stream(book_call(&s->book, attempt->call)))
		return attempt->figures;
	figures = invoice_figures_after(attempt, attempt->deltas_sent);
	figures.completion = MIN(figures.completion + INVOICE_STOPPING_TOKENS, attempt->figures.completion);
	return figures;
}

int64_t invoice_attempt_nusd(const struct scenario *s, const struct attempt *attempt)
{
	struct figures figures = invoice_figures(s, attempt);

	return scenario_cost_nusd(s, attempt->model, &figures);
}

int64_t invoice_call_nusd(const struct scenario *s, const struct call *call)
{
	int64_t nusd = 0;

	for (uint32_t n = 1; n <= call->attempt_count; n++)
		nusd += invoice_attempt_nusd(s, book_attempt(&s->book, call->id, n));
	return nusd;
}
