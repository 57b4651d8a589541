/* The state that a model call adds to struct call. ../steps.c has the table of its steps. */
#ifndef ROUTE_SERVE_MODEL_STATE_CALL_H
#define ROUTE_SERVE_MODEL_STATE_CALL_H

#include "route/serve/attempt/attempt.h"
#include "route/routing/auto/score.h"
#include "route/serve/call/shared.h"
#include "route/serve/model/state/budget.h"
#include "route/serve/model/state/shard.h"
#include "route/content/stored/recording.h"
#include "route/metering/money/budget_bound.h"

/* What planning needs of a payload, found by one walk through all of it: survey.c. */
struct survey {
	struct slice reference; /* names data at a provider; NULL data: none, or there is only one workspace */
	struct slice messages;  /* as written; NULL data: it has none */
	const uint8_t *provider_ranks;
	struct side_models *side_models; /* NULL: no side call names a model, or the key may use all */
	uint64_t conversation; /* see deployments/sticky.h; 0: the payload is small, and is searched on demand */
	unsigned fit_count;    /* of the call's fit_options */
	bool sticky;
	bool is_long;  /* it is a conversation whose prompt cache is worth a short wait */
	bool excludes; /* the request's hints exclude a provider */
};

/* What a provider may do besides answering, as far as money is concerned: side_calls.h. */
struct side_bound {
	int64_t nusd;                    /* upper bound, at the most expensive candidate and the least output */
	const struct sides *growing;     /* NULL: a longer response does not make side calls cost more */
	const struct api_error *refusal; /* NULL: the cost has a bound */
	struct slice field;              /* static: what the refusal is about */
};

/* A call's wait for a model that no provider has listed so far: queue/new_model.c. */
struct list_wait {
	struct model_call *call;
	struct timer poll;
	uint64_t round_count, deadline_ns;
};

struct model_body {
	struct usage_wait *usage_wait; /* keeps the body after the client has left; NULL: none. unfinished.c */
	struct timer forget_timer;     /* frees the body of a long stream: read.c */
	const char *user;              /* the end user that it names; NULL: none. intake/user.c */
	struct list_wait *list_wait;   /* NULL: it has not waited for a list of models */
	struct survey survey;
	struct prompt_bound prompt; /* price.c */
	struct side_bound side;
	struct prompt_count *count; /* NULL: no count of the prompt was looked for. prompt_count.h */
	struct prompt_turn *turn;   /* NULL: the call is no turn of a long conversation. prompt_turn.h */
	struct grown_size *grown;   /* a list, which outlives a wait. sent_prompt.c */
};

/* The gateway's routing decision for the call: choice.c, auto.c. */
struct call_choice {
	struct slice model;                 /* as asked for, or as a rule says */
	const struct model_settings *named; /* NULL: the model is `auto`, or the call was not planned */
	bool automatic;                     /* the model is `auto` */
	bool scored, quality_asked;
	bool simple_sample; /* sample.h */
	bool is_share;      /* a rule's `percent` has put `model` in the place of the one that was asked for */
	bool leaves_share;  /* the last failure was that model's: plan_leave_share() */
	unsigned rule;      /* the number of the rule that applied; 0: none did */
	uint32_t place;     /* rules_place(); 0: no rule has asked for it */
	struct score score;
	enum route_priority priority;
	uint32_t quality_milli; /* lower bound */
	uint64_t latency_ns;    /* upper bound */
	uint64_t tokens;        /* prompt plus output, which a model's context must hold */
	struct slice reason;    /* why `auto` chose its model */
	unsigned ranked_count;
	struct ranked_figures *ranked; /* for the receipt */
};

/* The chat's place in its conversation; zeros unless `prompt_cache` may apply: prompt_cache.h. */
struct call_prompt_cache {
	uint64_t conversation, later_bytes; /* see deployments/sticky.h */
	bool keeps_model;                   /* `auto` is to keep the conversation at one model */
};

/* The tokens that limits reserve, and the limits that only a model call has: limits.c, credential.c, budget.c. */
struct model_limits {
	uint64_t prompt_tokens, output_tokens;
	uint64_t known_tokens;   /* of the prompt: its start, which a provider has counted and may have cached */
	uint32_t guessed_tokens; /* of known_tokens: those that only another node can have seen */
	bool output_guessed;     /* the payload does not bound its output */
	bool credential_asked;   /* for the next candidate */
	bool credential_busy;    /* a message about `credential` is under way */
	struct quota_claim *credential_claim; /* NULL: the cluster was not asked */
	struct limit_request *credential;     /* of a rare_limit; NULL: no candidate so far had limits */
	struct lone_claim *lone;              /* memory for extension.lone; NULL: none was needed so far */
	struct limit_extension extension;
};

/* The call's attempts: attempts.c. */
struct call_attempts {
	unsigned next_candidate, count;
	unsigned excused_count;        /* left out of max_attempts: 429s waited out, and learnt refusals */
	struct attempt *latest;        /* the one that headers and the receipt name; NULL: no provider was called */
	struct attempt *rival;         /* the earlier one, while `latest` is a hedge that runs beside it */
	struct attempt *ended;         /* the one whose report woke CALL_AWAIT */
	const struct attempt *broken;  /* the one whose stream the next one continues */
	const struct failure *failure; /* what the client gets if no other attempt serves */
	struct attempt *unused;        /* memory for the next one */
	struct timer hedge_timer;
	struct call_repeat *repeat; /* NULL: no failure so far could be repeated. repeat.c */
	bool retry_refused;         /* by the retry budget */
	bool has_stayed;            /* at its first candidate, for the prompt cache */
	bool withdrawn;             /* the next one takes the place of one that sent nothing */
};

/* The places of a stream's filters, in the order in which its bytes pass them: response/response.h. */
enum stream_place { STREAM_CACHE, STREAM_GUARD, STREAM_RECORD, STREAM_RESHAPE, STREAM_CLIENT };

/* A response that is streamed to the client as it arrives: client_stream.c. */
struct client_stream {
	bool opened, paused;
	uint8_t places;            /* a bit for each place that has a filter */
	bool lost_events;          /* memory ran out for events that are reshaped, so it is broken off */
	uint64_t first_content_ns; /* 0: the client has seen nothing of any attempt */
	uint64_t last_content_ns;  /* when the provider's bytes last came */
	uint64_t last_write_ns;
	uint64_t last_comment_ns, last_event_ns; /* as of the last keep-alive */
	const struct stream_filter *filters[STREAM_CLIENT];
	struct timer keepalive_timer;
	struct recording recording; /* for a session or stored content; bytes_max 0: not recorded */
};

/* The parts of the call's charge: bill.c. */
struct call_bill {
	struct charge earlier;       /* of the attempts that were booked for themselves */
	struct rival_money *rival;   /* NULL: no hedge runs under a budget. booking.h */
	uint64_t interim_bytes;      /* of output, at which its interim receipt is written anew: unfinished.h */
	struct timer interim_timer;  /* does that for output that is not seen */
	struct budget_stream stream; /* what a crash need not hold: unaccounted.h */
	struct slice summary;        /* as written into a non-streamed response */
	struct {
		const struct model_settings *model; /* NULL: every way that served the call has a price */
		enum price_gap gap;
	} unpriced;                    /* service_tier.h */
	const struct attempt *charged; /* the attempt charged on top of `earlier`; NULL: none */
};

enum { FIT_OPTIONS_MAX = 2 * PLAN_CANDIDATES_MAX };

/* Its state is base.step. model_call_free() gives it back to its shard when its request is freed. */
struct model_call {
	struct call base;        /* first, so the request's handler is both */
	struct request *request; /* the same as base.request */
	struct model_shard *shard;
	struct model_body body;
	struct payload payload;
	struct slice model_name; /* as asked for */
	bool is_unstored;        /* its client is told that the turn was not stored: response/summary.c */
	/* Each is NULL where the call has none. */
	struct stored_content *session_map; /* the placeholders of a session */
	struct call_cache *cache;
	struct session *session;
	struct background *background;
	struct call_semantic *semantic;
	struct shadow *shadow;        /* set if this call is a shadow */
	struct call_objects *objects; /* the files that it names, or its batch: provider_objects.h */
	struct call_wait *wait;       /* set once it has lacked room, if it may wait: wait.h */
	struct call_choice choice;
	struct call_prompt_cache prompt_cache;
	struct call_budget budget;
	struct call_attempts attempts;
	struct client_stream stream;
	struct call_bill bill;
	/* model_call_make() clears up to limits.extension. The rest is large, and written before it is read. */
	struct model_limits limits;
	struct plan plan;
	const struct deployment_option
		*fit_options[FIT_OPTIONS_MAX]; /* those that could serve it, whatever their state */
	struct attempt first_attempt;
	struct replay_inputs inputs;
};

#define model_call_of(call) container_of(call, struct model_call, base)

/* Known from CALL_PLAN on. Such a call has one candidate, and costs the gateway nothing. */
static inline bool call_is_paid_by_caller(const struct model_call *call)
{
	return call->payload.own_credential.data;
}

/* The call becomes the request's handler. NULL: out of memory. */
struct model_call *model_call_make(struct request *request, enum api api);
void model_call_free(struct request *request);

#endif
