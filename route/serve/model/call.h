/* A model call: what it has besides the state of every call. steps.c has the table of its steps. */
#ifndef ROUTE_SERVE_MODEL_CALL_H
#define ROUTE_SERVE_MODEL_CALL_H

#include "route/serve/attempt/attempt.h"
#include "route/routing/auto/score.h"
#include "route/serve/call/shared.h"
#include "route/serve/model/shard.h"
#include "route/serve/model/steps.h"
#include "route/content/kept/recording.h"
#include "route/metering/money/budget_bound.h"

/* What planning needs of a payload, and only a walk through all of it can tell: plan.c. */
struct survey {
	struct slice reference; /* NULL data: it names nothing that a provider stores, or there is one workspace */
	struct slice beginning; /* of the prompt */
	const uint8_t *provider_ranks;
	struct side_models *side_models; /* NULL: no side call names a model, or the key may use all */
	uint64_t conversation; /* as route/routing/deployments/sticky.h has it; 0: a small payload, which is searched on
				  demand */
	bool sticky;
	bool excludes; /* its hints exclude a provider */
};

/* What a provider may do besides answering, as far as money is concerned: side_calls.h. */
struct side_bound {
	int64_t nusd;                    /* at most, at the dearest candidate, for the call's least output */
	const struct sides *growing;     /* NULL: a longer answer makes them no dearer */
	const struct api_error *refusal; /* NULL: there is such a bound */
	struct slice field;              /* static: what the refusal is about */
};

struct model_body {
	struct usage_wait *usage_wait; /* keeps the body after the client has left; NULL: none. unfinished.c */
	struct survey survey;
	struct prompt_bound prompt; /* price.c */
	struct side_bound side;
};

/* Where the call goes, as far as that is the gateway's choice: choice.c, auto.c. */
struct call_choice {
	struct slice model;                 /* as asked for, or as a rule says */
	const struct model_settings *named; /* what that name means; NULL: it is `auto`, or was not planned */
	bool automatic;                     /* it is `auto` */
	bool scored, quality_asked;
	unsigned rule; /* the number of the one that applied; 0: none did */
	struct score score;
	enum route_priority priority;
	uint32_t quality_milli; /* at least */
	uint64_t latency_ns;    /* at most */
	uint64_t tokens;        /* prompt and answer, which a model's context has to hold */
	struct slice reason;    /* of `auto` */
	unsigned ranked_count;
	struct ranked_figures *ranked; /* for the receipt */
};

/* What money is reserved for; all 0 without a budget or a balance, but for the cap: price.c, output.c, budget.c. */
struct call_budget {
	uint64_t prompt_tokens, output_tokens; /* at most; the output of all answers together */
	uint64_t predicted_tokens;             /* of each answer: what is rejected of them is billed as output */
	uint64_t least_tokens;                 /* of each answer: what the call is admitted for */
	uint64_t output_cap_tokens;            /* to be sent as the limit of an answer; 0: none */
	uint64_t endpoint_cap_tokens;          /* that cap as the endpoint set it */
	uint64_t extend_at_bytes;              /* of a stream's output: more is asked for then; 0: never */
	uint64_t end_tokens;                   /* of a metered stream: it cannot have more output */
	uint64_t asked_tokens;                 /* by a stream's extension */
	int64_t drawn_nusd; /* the price of the output beyond the least that is reserved where tokens may be free */
	uint32_t answer_count;
	uint32_t price_extras; /* enum price_extra */
	bool open_ended;       /* the answer may be longer than the least */
	bool reasoning_asked;
	bool extending;                      /* the owner shard's reply is awaited */
	const struct candidate *asked_for;   /* last; if it still needs more, that was refused */
	const struct candidate *widened_for; /* the last for which more than the least output was asked */
};

/* The tokens that limits reserve, and the limits that only a model call has: limits.c, credential.c, budget.c. */
struct model_limits {
	uint64_t prompt_tokens, output_tokens;
	bool output_guessed;                  /* the payload does not bound its answer */
	bool credential_asked;                /* for the next candidate */
	bool credential_busy;                 /* a message about `credential` is under way */
	struct quota_claim *credential_claim; /* NULL: the cluster was not asked */
	struct limit_request credential;
	struct limit_extension extension;
};

/* attempts.c. */
struct call_attempts {
	unsigned next_candidate, count;
	struct attempt *latest;        /* that headers and the receipt name; NULL: no provider was called */
	struct attempt *rival;         /* the earlier one, while `latest` is a hedge that runs beside it */
	struct attempt *ended;         /* whose report woke CALL_AWAIT */
	const struct attempt *broken;  /* whose stream the next one continues */
	const struct failure *failure; /* what the client is told if no other attempt serves */
	struct attempt *unused;        /* memory for the next one */
	struct timer hedge_timer;
};

/* An answer that passes while it comes: client_stream.c. */
struct client_stream {
	bool opened;
	uint64_t first_content_ns; /* 0: the client has seen nothing of any attempt */
	uint64_t last_write_ns;
	struct timer keepalive_timer;
	struct recording recording; /* for a session or stored content; bytes_max 0: nobody wants it */
};

/* The parts of the call's charge: bill.c. */
struct call_bill {
	struct charge earlier;         /* the part of attempts that were outrun or continued */
	struct slice summary;          /* as a whole answer tells it */
	const struct attempt *charged; /* beyond the earlier ones; NULL: none */
};

struct model_call {
	struct call base;        /* first, so request->handler points to both */
	struct request *request; /* the same as base.request */
	struct model_shard *shard;
	struct model_body body;
	struct payload payload;
	struct slice model_name; /* as asked for */
	/* Each is NULL where the call has none. */
	struct call_guard *guard;
	struct call_cache *cache;
	struct session *session;
	struct call_semantic *semantic;
	struct shadow *shadow; /* the call is one */
	struct call_choice choice;
	struct call_budget budget;
	struct call_attempts attempts;
	struct client_stream stream;
	struct call_bill bill;
	/* model_call_make() clears up to limits.credential. That, and what follows, is large and written before read.
	 */
	struct model_limits limits;
	struct plan plan;
	struct attempt first_attempt;
	struct facts facts;
};

#define model_call_of(call) container_of(call, struct model_call, base)

/* The call becomes request->handler. NULL: out of memory. */
struct model_call *model_call_make(struct request *request, enum api api);
void model_call_free(struct request *request);

#endif
