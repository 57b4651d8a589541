/*
 * What the steps of a model call share; each file calls only those listed before it. A function that returns a step
 * returns CALL_NEXT on success, and otherwise the step that its caller must return.
 */
#ifndef ROUTE_SERVE_MODEL_INTERNAL_H
#define ROUTE_SERVE_MODEL_INTERNAL_H

#include "route/serve/model/call.h"

/* Whether a candidate may be called. */
enum admission { ADMITTED, ADMISSION_PENDING /* CALL_ATTEMPT is woken */, ADMISSION_REFUSED };

static inline void call_add_verdict(
	struct model_call *call, const struct model_settings *model, enum receipt_verdict verdict)
{
	struct receipt *receipt = &call->base.receipt;

	if (receipt->candidate_count < RECEIPT_CANDIDATES_MAX)
		receipt->candidates[receipt->candidate_count++] =
			(struct receipt_candidate){slice_of_string(model->id), verdict};
}

/* Records that a candidate of the plan is skipped, and why. */
static inline void call_skip(struct model_call *call, const struct candidate *candidate, enum receipt_verdict verdict)
{
	call->plan.verdicts_given |= 1u << verdict;
	call_add_verdict(call, candidate->model, verdict);
}

static inline bool call_may_use(const struct model_call *call, const struct model_settings *model)
{
	const struct request *request = call->request;

	return lists_allow_model(request->snapshot->model_index, &request->settings->routing.more, request->workspace,
		request->key, model);
}

/* A budget or a balance reserves one attempt at a time, and a conversation keeps one provider's answer. */
static inline bool call_may_pay_twice(const struct model_call *call)
{
	bool reserves_money = call->base.limits.key.ask.price_count > 0;

	return payload_is_chat(&call->payload) && !call->payload.conversation && !reserves_money;
}

/* Returns NULL when the plan or routing.max_attempts is used up. */
static inline const struct candidate *call_next_candidate(const struct model_call *call)
{
	const struct call_attempts *attempts = &call->attempts;

	if (attempts->next_candidate >= call->plan.candidate_count ||
		attempts->count >= call->request->settings->routing.max_attempts)
		return NULL;
	return &call->plan.candidates[attempts->next_candidate];
}

static inline bool call_has_failover(const struct model_call *call)
{
	return call->base.endpoint && call->base.endpoint->settings->failover.count;
}

/* Whether the latest attempt went to another model than the one that was named. */
static inline bool call_is_at_fallback(const struct model_call *call)
{
	const struct attempt *attempt = call->attempts.latest;

	return attempt && attempt->candidate->model != call->choice.named && call->choice.named;
}

/* The value of `fallback_used` in a response's summary. */
static inline bool call_used_fallback(const struct model_call *call)
{
	return call->base.receipt.attempt_count || call_is_at_fallback(call);
}

/* choice.c. The first three functions need the payload in the view. */
json_ref choice_hint(const struct model_call *call, struct slice name); /* JSON_NONE: not given, or null */
enum call_step choice_make(struct model_call *call);
void choice_score(struct model_call *call);
struct slice choice_priority_name(enum route_priority priority);
struct slice choice_strategy(const struct model_call *call);
bool choice_shows_score(const struct model_call *call);
struct slice choice_bucket(const struct model_call *call);

/* auto.c */
int64_t auto_usual_cost_nusd(
	const struct model_call *call, const struct provider_settings *provider, const struct model_settings *model);
uint64_t auto_latency_ns(const struct model_call *call, const struct deployment_option *option); /* 0: not known */
enum call_step auto_plan(struct model_call *call, const struct plan_request *wanted);
void auto_fill_receipt(struct model_call *call); /* call after the tried candidates are on the receipt */

/* bill.c */
const struct allowance *bill_allowance(
	const struct model_call *call, const struct model_settings *model); /* NULL: none */
void bill_charge(struct model_call *call, struct attempt *attempt);         /* replaces the previous charge */
void bill_charge_earlier(struct model_call *call, struct attempt *attempt); /* permanent: later charges add to it */
void bill_print_summary(const struct model_call *call, const struct attempt *attempt, struct text *json);

/* headers.c */
void headers_add(const struct model_call *call, struct text *headers);
void headers_add_model(const struct model_call *call, struct text *headers); /* omits the headers of limits */
void headers_add_cost(const struct model_call *call, struct text *headers);

/* client_stream.c */
void client_stream_open(struct model_call *call);                            /* may be repeated */
bool client_stream_commit(struct model_call *call, struct attempt *attempt); /* false: out of memory */
bool client_stream_write(struct model_call *call, struct slice bytes);       /* false: the client reads slowly */
bool client_stream_send(struct model_call *call, struct slice bytes);        /* the same, but skips the guardrails */
void client_stream_stop_timers(struct model_call *call);

/* keep.c */
void keep_content(struct model_call *call);

/* endpoint_schema.c */
enum call_step endpoint_check_input(struct model_call *call, json_ref input);
bool endpoint_sends_schema(const struct model_call *call);

/* endpoint.c */
enum call_step endpoint_find_for_call(struct model_call *call);
enum call_step endpoint_bound_tokens(struct model_call *call); /* the view holds the payload */
void endpoint_order_failover(struct model_call *call);

/* plan_refusal.c */
enum call_step plan_refuse_unknown(struct model_call *call, struct slice name, struct slice param);
enum call_step plan_refuse_for_now(struct model_call *call);
enum call_step plan_refuse_empty(struct model_call *call);

/* plan.c: the view holds the payload. The plan may come out empty. */
enum call_step plan_candidates(struct model_call *call);

/* limits.c */
bool limits_guess_output(const struct model_call *call, const struct limit_subject *subject); /* for token limits */
void limits_settle_credential(struct model_call *call, const struct limit_use *use);
uint64_t model_tokens(const struct call *base, const struct limit_request *limit);
void model_skip_prices(struct call *base, unsigned count);
void model_settle(struct call *base, struct limit_use *use);

/* read.c and plan.c: the work of two steps, which explain.c does too. plan_candidates() follows them. */
call_step_function call_read, plan_survey;
void body_forget_later(struct model_call *call); /* its stream is committed */

/* credential.c */
const struct limit_subject *credential_subject(
	const struct model_call *call, const struct candidate *candidate); /* or NULL */
enum admission credential_admit(struct model_call *call, const struct candidate *candidate);

/* price.c */
bool price_is_hosted(const struct model_call *call, const struct candidate *candidate); /* true: the balance pays */
int64_t price_most_nusd(const struct model_call *call, const struct model_settings *model, uint64_t prompt_tokens,
	uint64_t output_tokens);

/* budget.c */
enum { BUDGET_STEP_TOKENS = 256 }; /* a stream reserves this many more when only this many are left */
enum admission budget_admit(struct model_call *call, const struct candidate *candidate);
bool budget_meter_stream(struct model_call *call, struct attempt *attempt); /* false: there is no more money */

/* hedge.c */
uint64_t hedge_due_ns(struct model_call *call, const struct attempt *first);                   /* 0: never */
const struct candidate *hedge_candidate(struct model_call *call, const struct attempt *first); /* NULL: none now */

/* receipt.c */
void receipt_add_attempt(struct model_call *call, const struct attempt *attempt); /* for a failure or a lost hedge */
void model_fill_receipt(struct call *base);

/* The other members of model_call_kind: read.c, attempts.c, answer.c. */
call_step_function model_accept_head;
bool model_offload(struct call *base);
void model_cancel(struct call *base);
void model_end_with_error(struct call *base);

/* metrics.c */
void call_count_usage(const struct model_call *call);
void call_count_and_log(struct model_call *call);

/* ---- bounds.c ---- */

bool bounds_find(struct model_call *call); /* sets budget.bounded and each candidate's subject; false: out of memory */
bool bounds_differ(const struct model_call *call, const struct candidate *candidate); /* from those reserved in */
/* Gives back all that is reserved, and holds the call against the candidate's subject. False: out of memory. */
bool bounds_move(struct model_call *call, const struct candidate *candidate);

#endif
