/*
 * What the steps of a call share; each file calls only those listed before it. A function that returns a step gives
 * CALL_NEXT when all is well, and else what its caller has to return.
 */
#ifndef ROUTE_SERVE_MODEL_INTERNAL_H
#define ROUTE_SERVE_MODEL_INTERNAL_H

#include "route/serve/model/call.h"
#include "route/serve/request/authenticate.h"

/* Whether a candidate may be called. */
enum admission { ADMITTED, ADMISSION_PENDING /* CALL_ATTEMPT is woken */, ADMISSION_REFUSED };

static inline void call_add_verdict(struct call *call, const struct model_settings *model, enum receipt_verdict verdict)
{
	struct receipt *receipt = &call->receipt;

	if (receipt->candidate_count < RECEIPT_CANDIDATES_MAX)
		receipt->candidates[receipt->candidate_count++] =
			(struct receipt_candidate){slice_of_string(model->id), verdict};
}

/* A candidate of the plan is not called after all. */
static inline void call_skip(struct call *call, const struct candidate *candidate, enum receipt_verdict verdict)
{
	call->plan.verdicts_given |= 1u << verdict;
	call_add_verdict(call, candidate->model, verdict);
}

static inline bool call_may_use(const struct call *call, const struct model_settings *model)
{
	const struct request *request = call->request;

	return lists_allow_model(
		request->snapshot->catalog, &request->settings->routing.more, request->workspace, request->key, model);
}

static inline uint32_t call_day(const struct call *call)
{
	return (uint32_t)(call->request->received_wall_ns / LIMIT_DAY_NS);
}

static inline uint32_t call_fee_ppm(const struct call *call)
{
	return call->request->workspace ? call->request->workspace->platform_fee_ppm : 0;
}

/* The key's own, without its endpoint's and its tags'. */
static inline const struct limit_subject *call_key_subject(const struct call *call)
{
	return request_key_subject(call->request);
}

/* A budget or a balance reserves one attempt at a time, and a conversation keeps one provider's answer. */
static inline bool call_may_pay_twice(const struct call *call)
{
	bool reserves_money = call->limits.key.ask.price_count > 0;

	return payload_is_chat(&call->payload) && !call->payload.conversation && !reserves_money;
}

/* NULL: the plan, or routing.max_attempts, is used up. */
static inline const struct candidate *call_next_candidate(const struct call *call)
{
	const struct call_attempts *attempts = &call->attempts;

	if (attempts->next_candidate >= call->plan.candidate_count ||
		attempts->count >= call->request->settings->routing.max_attempts)
		return NULL;
	return &call->plan.candidates[attempts->next_candidate];
}

/* The answer was bought, so SDKs are not to buy it again. */
static inline struct api_error call_error_not_stored(const struct call *call, struct slice message)
{
	return (struct api_error){.status = 503,
		.code = SLICE("store_not_writable"),
		.message = message,
		.retry_after_s = call->payload.stream ? 0 : 1,
		.final = true};
}

static inline bool call_has_failover(const struct call *call)
{
	return call->endpoint && call->endpoint->settings->failover.count;
}

static inline struct call *call_of_kept(const struct kept *kept)
{
	const struct request *request = kept->scope.user;

	return request->handler;
}

static inline enum call_step step_after_kept(enum kept_progress progress)
{
	static const enum call_step steps[] = {
		[KEPT_READY] = CALL_NEXT, [KEPT_WAITING] = CALL_WAIT, [KEPT_REFUSED] = CALL_REFUSE};

	return steps[progress];
}

/* tags.c */
unsigned call_tags(const struct call *call, struct receipt_tag tags[static RECEIPT_TAGS_MAX]);
uint32_t call_budgeted_tags(const struct call *call); /* a bit for each of the workspace's tag budgets that it names */

/* choice.c: the view holds the payload for the first two. */
json_ref choice_hint(const struct call *call, struct slice name); /* JSON_NONE: not given, or null */
enum call_step choice_make(struct call *call);
struct slice choice_priority_name(enum route_priority priority);
struct slice choice_strategy(const struct call *call);
bool choice_shows_score(const struct call *call);
struct slice choice_bucket(const struct call *call);

/* auto.c */
int64_t auto_usual_cost_nusd(
	const struct call *call, const struct provider_settings *provider, const struct model_settings *model);
uint64_t auto_latency_ns(const struct call *call, const struct fleet_option *option); /* 0: not known */
enum call_step auto_plan(struct call *call, const struct plan_request *wanted);
void auto_fill_receipt(struct call *call); /* once the receipt has the candidates that were tried */

/* bill.c */
const struct allowance *bill_allowance(const struct call *call, const struct model_settings *model); /* NULL: none */
void bill_charge(struct call *call, struct attempt *attempt);         /* in place of the last one that was charged */
void bill_charge_earlier(struct call *call, struct attempt *attempt); /* for good, and another attempt comes on top */
void bill_print_summary(const struct call *call, const struct attempt *attempt, struct text *json);

/* headers.c */
void headers_add(const struct call *call, struct text *headers);
void headers_add_cost(const struct call *call, struct text *headers);

/* client_stream.c */
void client_stream_open(struct call *call);                            /* of a stream; may be repeated */
bool client_stream_commit(struct call *call, struct attempt *attempt); /* false: memory is out */
bool client_stream_write(struct call *call, struct slice bytes);       /* false: the client reads slowly */
bool client_stream_send(struct call *call, struct slice bytes);        /* the same behind the guardrails */
void client_stream_stop_keepalive(struct call *call);

/* keep.c */
void keep_content(struct call *call);

/* endpoint_schema.c */
enum call_step endpoint_check_input(struct call *call, json_ref input);
bool endpoint_sends_schema(const struct call *call);

/* endpoint.c */
enum call_step endpoint_find_for_call(struct call *call);
enum call_step endpoint_bound_tokens(struct call *call); /* the view holds the payload */
void endpoint_order_failover(struct call *call);

/* plan_refusal.c */
enum call_step plan_refuse_unknown(struct call *call, struct slice name, struct slice param);
enum call_step plan_refuse_for_now(struct call *call);
enum call_step plan_refuse_empty(struct call *call);

/* plan.c: the view holds the payload. The plan may come out empty. */
enum call_step plan_candidates(struct call *call);

/* limit_refusal.c */
enum call_step limit_refuse(struct call *call, const struct limit_request *limit);
enum call_step limit_refuse_per_request(struct call *call, int64_t least_nusd);

/* limits.c: with 0, a message is under way, for which the request is held. */
int limits_ask(struct call *call, struct limit_request *limit, struct limit_ask ask);
void limits_settle_credential(struct call *call, const struct limit_use *use);
void limits_settle(struct call *call); /* all that is reserved; may be repeated */
bool limits_guess_output(const struct call *call, const struct limit_subject *subject); /* of one that counts tokens */
bool limits_count_balance(const struct call *call);

/* credential.c */
const struct limit_subject *credential_subject(
	const struct call *call, const struct candidate *candidate); /* or NULL */
enum admission credential_admit(struct call *call, const struct candidate *candidate);

/* price.c */
bool price_is_hosted(const struct call *call, const struct candidate *candidate); /* the balance pays */
int64_t price_most_nusd(
	const struct call *call, const struct model_settings *model, uint64_t prompt_tokens, uint64_t output_tokens);

/* budget.c */
enum { BUDGET_STEP_TOKENS = 256 }; /* of a stream's extension; it is asked for while as many are left */
enum admission budget_admit(struct call *call, const struct candidate *candidate);
bool budget_meter_stream(struct call *call, struct attempt *attempt); /* false: there is no more money */

/* hedge.c */
uint64_t hedge_due_ns(struct call *call, const struct attempt *first);                   /* 0: never */
const struct candidate *hedge_candidate(struct call *call, const struct attempt *first); /* NULL: none now */

/* receipt.c */
void receipt_add_attempt(struct call *call, const struct attempt *attempt); /* that failed, or was outrun */

/* attempts.c: breaks off what runs, and charges what it has used. */
void attempts_cancel(struct call *call);

/* metrics.c */
void call_count_usage(const struct call *call);
void call_report(const struct call *call); /* report.c */
void call_count_and_log(const struct call *call);

#endif
