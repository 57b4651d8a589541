/* Which candidates may serve a model call, and in which order. */
#ifndef ROUTE_SERVE_MODEL_ROUTING_ROUTING_H
#define ROUTE_SERVE_MODEL_ROUTING_ROUTING_H

#include "route/serve/model/state/queries.h"

/* choice.c. The first three functions need the payload in the view. */
json_ref choice_hint(const struct model_call *call, struct slice name); /* JSON_NONE: not given, or null */
enum call_step choice_make(struct model_call *call);
/* The place of the receipt's person or run in the shares of rules; 0: it has neither. */
uint32_t choice_place_of(const struct model_call *call, const struct receipt *receipt);
void choice_score(struct model_call *call);
struct slice choice_priority_name(enum route_priority priority);
struct slice choice_strategy(const struct model_call *call);
bool choice_shows_score(const struct model_call *call);
struct slice choice_bucket(const struct model_call *call);

/* auto.c */
int64_t auto_usual_cost_nusd(const struct model_call *call, const struct candidate *candidate);
uint64_t auto_latency_ns(const struct model_call *call, const struct deployment_option *option); /* 0: not known */
enum call_step auto_plan(struct model_call *call, const struct plan_request *wanted);
/* Returns the next model whose fallbacks follow the ranked ones, or NULL. `at` is 0 at first. */
const struct model_settings *auto_model_with_fallbacks(const struct model_call *call, unsigned *at);
/* False if the model has had its turn, or lacks a quality that the request has asked for. */
bool auto_takes_fallback(const struct model_call *call, const struct model_settings *model);
void auto_fill_receipt(struct model_call *call); /* call after the tried candidates are on the receipt */

/* fallbacks.c */
enum call_step plan_named(struct model_call *call, const struct plan_request *wanted); /* with its fallbacks */
/* Appends the request's chain, or else the configured fallbacks, to a named model or to the ranked ones. */
enum call_step plan_fallbacks(struct model_call *call, const struct plan_request *wanted);
/*
 * After a failure in a call that a rule's share has taken. If it was the share's model, and the requested one is
 * still to be tried, it costs that one no attempt, and does not end the call even if it is final.
 */
void plan_leave_share(struct model_call *call, const struct candidate *failed, bool is_final);
bool plan_has_model(const struct plan *plan, const struct model_settings *model);
void plan_failover(struct model_call *call, const struct plan_request *wanted);

/* stay.c */
uint64_t stay_conversation_of(const struct model_call *call);
bool stay_is_needed(const struct payload *payload);
void stay_with_credential(struct model_call *call, const struct plan_request *wanted);
bool stay_is_worth_awaiting(const struct plan_request *wanted, const struct deployment_option *option);

/* plan_refusal.c */
enum call_step plan_refuse_unknown(struct model_call *call, struct slice name, struct slice param);
enum call_step plan_refuse_for_now(struct model_call *call);
enum call_step plan_refuse_empty(struct model_call *call);

/* plan.c, after choice_make(): whether the plan for `model` would use the caller's own credential. */
bool plan_takes_own_credential(struct model_call *call, const struct model_settings *model);

/* plan.c: a plan of one of the call's fit_options, by its state alone. It changes nothing of the call. */
void plan_alone(struct model_call *call, const struct deployment_option *option, struct plan *plan);

/* count_estimate.c: answers a count of tokens that no provider makes. */
enum call_step plan_estimate_count(struct model_call *call);

/* plan.c and survey.c. explain.c plans with the last two, which need the payload in the view. The plan may come out
 * empty. */
call_step_function step_plan, plan_survey;
enum call_step plan_candidates(struct model_call *call);

/* fitness.c */
enum receipt_verdict fitness_judge(void *context, struct candidate *candidate); /* the context is the model call */
uint32_t fitness_media_of_tools(struct model_call *call);  /* CHAT_VISION, CHAT_FILES: what only results have */
void fitness_take_second_way(struct candidate *candidate); /* see route/serve/attempt/bedrock.h */

#endif
