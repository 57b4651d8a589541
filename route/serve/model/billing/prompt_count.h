/*
 * A better bound on a prompt than one token a byte: what its provider has counted. That is the count of the
 * conversation's unchanged start, from an earlier turn, or else the answer of the provider's free counting route.
 * Counts are kept in a memo that all shards share, and nowhere else.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_PROMPT_COUNT_H
#define ROUTE_SERVE_MODEL_BILLING_PROMPT_COUNT_H

#include "route/content/memo/memo.h"
#include "route/serve/model/state/call.h"

struct prompt_count {
	struct memo_name name;     /* of the whole prompt */
	uint64_t unnamed_bytes;    /* of the request: white space, cache marks and members that no model reads */
	bool is_whole;             /* the count that was found is of the whole prompt */
	struct count_query *query; /* NULL: the provider was not asked */
};

/* ---- count_policy.c ---- */

/*
 * The first bounds a prompt's tokens by its size. The second lowers that bound to call->budget.counted. False: the
 * prompt has no bound, and `tokens` are those of its text.
 */
bool prompt_tokens_by_size(const struct model_call *call, const struct candidate *candidate, uint64_t *tokens);
bool prompt_tokens_most(const struct model_call *call, const struct candidate *candidate, uint64_t *tokens);

bool prompt_is_counted_for(const struct model_call *call, const struct candidate *candidate); /* by its provider */
bool prompt_count_is_wanted(const struct model_call *call, bool has_price); /* whether to look for a start */
bool prompt_count_needs_query(const struct model_call *call);               /* after that */

/* ---- prompt_count.c ---- */

/* Returns a hash of what decides how a prompt is counted: the provider, its model and its dialect. It is never 0. */
uint64_t prompt_count_reader(const struct candidate *candidate);

/* Whether a count of the prompt's tokens stays valid over time. It needs call->body.prompt and call->body.side. */
bool prompt_count_holds(const struct model_call *call);

/*
 * Looks for a prefix of the prompt whose tokens a provider has counted. Sets call->body.count, and from what it finds
 * call->budget.counted and call->limits.known_tokens. Either thread; the view holds the payload. False: out of memory.
 */
bool prompt_count_find(struct model_call *call);

/* These need call->body.count. Both remember a count of the whole prompt; the second also bounds this call by it. */
void prompt_count_learn(struct model_call *call, const struct attempt *served);
void prompt_count_take(
	struct model_call *call, const struct candidate *candidate, uint64_t tokens, uint64_t text_bytes);

/* ---- count_query.c ---- */

bool count_query_is_possible(const struct candidate *candidate);

/*
 * Asks the first candidate's provider to count the prompt's tokens, and goes on with then(). CALL_PRICE returns the
 * result. A query that fails leaves the bound as it was.
 */
enum call_step count_query_start(struct model_call *call, call_step_function *then);
void count_query_cancel(struct model_call *call); /* these two need call->body.count->query */
void count_query_refund(struct model_call *call); /* a call that was served has passed its key's limits */

#endif
