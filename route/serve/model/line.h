/*
 * One line of a batch. It is read, guarded, planned, priced and written as the model call that it stands for, by the
 * same steps. It is not sent, reserves nothing and leaves no receipt: its batch does all that.
 */
#ifndef ROUTE_SERVE_MODEL_LINE_H
#define ROUTE_SERVE_MODEL_LINE_H

#include "route/content/guardrails/demands.h"
#include "route/metering/money/price.h"
#include "route/providers/dialects/apis.h"
#include "route/routing/deployments/deployments.h"
#include "route/serve/call/call.h"

struct line {
	const struct dialect *dialect; /* the provider_kind's batch_dialect */
	enum api api;
	struct slice betas; /* of Anthropic, for the whole batch */
	void (*done)(struct line *line);
	/* In: the credential of the earlier lines; NULL: there are none. Out: what serves this one. */
	const struct deployment_option *option;
	/* Out, until line_end(). */
	const struct api_error *error; /* NULL: the line passed */
	const struct iovec *body;
	unsigned body_count;
	struct slice dropped;    /* as in X-Gateway-Dropped */
	int64_t most_nusd;       /* at the batch price; -1 without a budget */
	struct price_bound most; /* the tokens that most_nusd pays for, beside any side calls */
	bool has_side_calls;
	const struct side_models *side_models; /* billing/side_calls.h; NULL: it names none */
	bool names_unowned;                    /* it needs a credential that no other workspace can use */
	/* Its own. */
	struct model_call *call;
	bool busy, started;
	struct letter letter;
};

/* Results pass from the provider to the client unread, so a caller for whom this is true cannot have them. */
static inline bool line_has_checked_result(const struct guard_policy *policy, enum api api)
{
	return api_traits[api].guarded && demands_include_responses(policy);
}

extern const struct api_error line_result_unchecked; /* for such a caller's batch */

/*
 * Borrows `body`, which is padded, until line_end(). False: out of memory. If the line is `busy` afterwards, done()
 * follows.
 */
bool line_start(struct line *line, const struct call *batch, struct slice body);

void line_end(struct line *line); /* may be repeated; not while it is busy */

#endif
