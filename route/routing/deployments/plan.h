/*
 * The plan of a request: which deployments may serve the models that it names, in the order in which they are tried,
 * and why the others may not. Pure: it reads a configuration's deployments and one shard's states of them as they are
 * now, and notes those states in the call's facts. A replay takes them from there.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_PLAN_H
#define ROUTE_ROUTING_DEPLOYMENTS_PLAN_H

#include "core/clock.h"
#include "route/routing/replay_inputs/replay_inputs.h"
#include "route/routing/deployments/rejection.h"
#include "store/receipt.h"

enum { PLAN_DOWN_MAX = 8, PLAN_RESORTS_MAX = 4 };
enum { PLAN_CANDIDATES_MAX = RECEIPT_CANDIDATES_MAX, PLAN_PROVIDER_EXCLUDED = 255, PLAN_PROVIDER_UNRANKED = 254 };

/* How long a conversation waits for the deployment that has its prompt cache. */
#define PLAN_PATIENCE_NS (5 * NS_PER_S)

/* What follows if Bedrock refuses a call: see route/serve/attempt/bedrock.h. */
enum second_way {
	SECOND_WAY_NONE,
	SECOND_WAY_OPEN,
	SECOND_WAY_UNFIT, /* Converse cannot express the request, so the next candidate gets it */
	SECOND_WAY_TAKEN,
};

struct candidate {
	const struct model_settings *model;
	const struct deployment_settings *deployment;
	const struct provider_settings *provider;
	const struct credential_settings *credential; /* NULL: none needed */
	const struct dialect *dialect;
	const struct deployment_option *option;
	bool last_resort;  /* it would be skipped, and so it stands behind all others */
	uint8_t skipped_for; /* the enum receipt_verdict of a last resort that the call has not tried yet; else 0 */
	bool probe_due;    /* its breaker is not closed */
	uint64_t ready_ns; /* it must not be called earlier; 0: at once */
	enum second_way second_way;
	int64_t most_nusd; /* what a call of it costs at most; as its call finds, where that is reserved */
	int64_t unreserved_nusd; /* where most_nusd is only an estimate: what the worst case adds to it */
	uint64_t bound_tokens;  /* where most_nusd is only an estimate: the most that the prompt can have */
	uint64_t covered_bytes; /* of the text in its request, by most_nusd; 0: any */
	const struct limit_subject *subject; /* what it is held against, where its call has bounds by model */
};

struct plan_request {
	const struct deployment_view *view;
	unsigned shard; /* whose states */
	uint64_t now_ns;
	uint64_t seed; /* of all that is drawn */
	struct replay_inputs *facts;
	enum api api;
	bool stream;
	bool doubts_catalog; /* a model that it knows only for chats may complete a text too */
	bool has_own_credential; /* otherwise credentials with `from_caller` are passed over */
	uint64_t tokens;       /* about what it takes */
	const char *residency; /* NULL: anywhere */
	const char *workspace; /* whose own credentials go first; NULL: nobody's */
	uint64_t caller;       /* as in struct deployment_ask */
	uint64_t max_wait_ns;  /* for which the call would queue; 0: it does not */
	/* What tells one conversation from others (route/routing/deployments/affinity.h); NULL data: nothing does. */
	struct slice conversation;
	/* VERDICT_CHOSEN, or why what the request holds cannot go there. May change the dialect. NULL: none. */
	enum receipt_verdict (*judge)(void *context, struct candidate *candidate);
	/* Whether to wait for an option's short cooldown, and not to skip it. NULL: never. */
	bool (*awaits)(const struct plan_request *request, const struct deployment_option *option);
	void *context;
	const uint8_t
		*provider_ranks; /* by index: the least first, PLAN_PROVIDER_EXCLUDED: not at all; NULL: all alike */
};

struct plan { /* plan_begin() empties it */
	unsigned candidate_count, verdict_count;
	uint32_t verdicts_given;        /* 1 << enum receipt_verdict, of all that were skipped */
	uint64_t again_ns;              /* when the first that is skipped for a time is back; 0: none is */
	uint64_t conversation;          /* route/routing/deployments/sticky.h; 0: there is no choice to remember */
	struct slice refused_reference; /* the field for which a shared credential was skipped */
	bool lacks_streaming;           /* a model was skipped for that */
	bool overloaded;                /* a deployment was skipped that cools down after a 503 */
	bool lacks_token;               /* one was skipped because its credential could not be renewed */
	bool lacks_own_credential;      /* one was passed over that the caller's own credential would have opened */
	uint8_t resort_kind; /* the best enum last_resort so far; `resorts` has those of this kind */
	uint8_t resort_count, down_count;
	struct candidate candidates[PLAN_CANDIDATES_MAX];
	struct candidate resorts[PLAN_RESORTS_MAX];
	struct receipt_candidate verdicts[RECEIPT_CANDIDATES_MAX];
	struct plan_down {
		struct deployment *trunk;
		unsigned place; /* so many candidates would have gone before it */
	} down[PLAN_DOWN_MAX];
};

/* Of the deployment, for its state. */
static inline uint64_t plan_fact_name(const struct deployment_option *option)
{
	return input_name(slice_of_string(option->of->name));
}

/* For an attempt: two models of a plan may share a deployment. */
static inline uint64_t plan_attempt_name(const struct candidate *candidate)
{
	return (plan_fact_name(candidate->option) ^ input_name(slice_of_string(candidate->model->id))) | 1;
}

void plan_begin(struct plan *plan);

/* Appends a model's candidates behind those that are there. */
void plan_model(struct plan *plan, const struct plan_request *request, const struct model_settings *model);

/* Whether an operator has disabled every deployment of the model with this index. */
bool plan_is_out_of_rotation(const struct plan_request *request, unsigned model);

/* Appends one option, if it can serve. */
void plan_option(struct plan *plan, const struct plan_request *request, const struct deployment_option *option);

/* Of each model's candidates, the one at this credential goes first, unless more than balance put it behind. */
void plan_stay(struct plan *plan, const struct plan_request *request, uint32_t credential);
/* The same without a memory, so that all nodes of a cluster choose alike. */
void plan_stay_by_hash(struct plan *plan, const struct plan_request *request, uint64_t conversation);

/* Whether that hash prefers the option to the others of its span, whatever their states. */
bool plan_hash_prefers(struct deployment_options span, const struct deployment_option *option, uint64_t conversation);

/* For a plan whose only candidate cools down: no cache is at stake, so that is skipped like any other. */
void plan_skip_awaited(struct plan *plan, const struct plan_request *request);

/* When the cooldown ends that a provider stated or the gateway guessed. */
uint64_t plan_cooling_until_ns(const struct deployment *deployment, unsigned shard);

/* Whether the deployment is not closed in this way, or only for another party. */
bool plan_passes(const struct plan_request *request, struct deployment *deployment, enum closure closure);

/* Whether a call has another candidate to go to after this one. A last resort is not worth leaving a healthy one for. */
static inline bool plan_has_other(const struct plan *plan, const struct candidate *candidate, unsigned next)
{
	return next < plan->candidate_count && (candidate->last_resort || !plan->candidates[next].last_resort);
}

/* The same, but a last resort counts too if it only cools down, since that will probably serve. */
bool plan_may_fall_back(const struct plan *plan, const struct candidate *candidate, unsigned next);

/* A model that may not be used at all. */
void plan_verdict(struct plan *plan, const struct model_settings *model, enum receipt_verdict verdict);

/* After the last model: appends the last resorts (last_resort.h). */
void plan_end(struct plan *plan);

/*
 * After a failure of candidate `failed`: of those from `next` on, for the same model, one at another provider goes
 * first, since what ails a provider seldom ails one credential alone.
 */
void plan_other_provider_first(struct plan *plan, unsigned failed, unsigned next);

/* Notes a deployment that was skipped as down, or has failed. A call that is then served elsewhere counts for it. */
void plan_note_down(struct plan *plan, const struct deployment_option *option, unsigned place);
void plan_count_served(const struct plan *plan, const struct candidate *served, const struct shard *shard);

#endif
