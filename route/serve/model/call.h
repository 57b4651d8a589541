/*
 * One model call, from its head to its receipt: its state, and the driver that leads it through the table in steps.c.
 * Only the driver writes `step`. A call lives as long as its request; whoever sends a message for it holds that request
 * until the reply was handled.
 */
#ifndef ROUTE_SERVE_MODEL_CALL_H
#define ROUTE_SERVE_MODEL_CALL_H

#include "route/serve/attempt/attempt.h"
#include "route/routing/auto/score.h"
#include "route/serve/model/body.h"
#include "route/serve/model/shard.h"
#include "route/serve/model/steps.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/content/kept/recording.h"
#include "route/metering/limits/limits.h"
#include "route/metering/money/price.h"
#include "route/serve/request/respond.h"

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

/* limits.c, credential.c. */
struct call_limits {
	uint64_t prompt_tokens, output_tokens; /* what limits of tokens reserve */
	bool output_guessed;                   /* the payload does not bound its answer */
	bool asked;                            /* the call has come as far as its limits */
	bool only_counted;                     /* it is refused already, and passes them to count as a request */
	bool credential_asked;                 /* for the next candidate */
	bool credential_busy;                  /* a message about `credential` is under way */
	struct quota_claim *key_claim, *credential_claim; /* NULL: the cluster was not asked */
	struct limit_request key, address, credential;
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

/* bill.c. */
struct charge {
	struct usage usage;
	struct cost cost;
	uint64_t free_tokens; /* of an allowance */
};

struct call_bill {
	struct charge total;
	struct charge earlier;         /* the part of attempts that were outrun or continued */
	struct slice summary;          /* as a whole answer tells it */
	const struct attempt *charged; /* beyond the earlier ones; NULL: none */
};

enum call_outcome {
	OUTCOME_OPEN,
	OUTCOME_SERVED,
	OUTCOME_FAILED,
	OUTCOME_REPLAYED,  /* from what is kept */
	OUTCOME_ESTIMATED, /* the gateway counted tokens itself */
	OUTCOME_REFUSED,
	OUTCOME_ABANDONED
};

struct call {
	struct request *request;
	struct call_shard *shard;
	enum call_step step;
	bool waiting;
	struct list link; /* in shard->revocation */
	struct call_body body;
	struct payload payload;
	struct slice model_name;  /* as asked for */
	struct slice tags_header; /* a copy: the receipt may be written after the client has left */
	/* Each is NULL where the call has none. */
	const struct endpoint *endpoint;
	struct call_guard *guard;
	struct call_cache *cache;
	struct session *session;
	struct idempotency *idempotency;
	struct call_user *user;
	struct call_semantic *semantic;
	struct shadow *shadow; /* the call is one */
	struct call_choice choice;
	struct call_budget budget;
	struct call_attempts attempts;
	struct client_stream stream;
	struct call_bill bill;
	uint64_t overhead_ns;
	/* What the client gets once the receipt is stored: a response, or the end of what it is being sent. */
	enum call_outcome outcome;
	struct response response;
	struct slice last_bytes; /* empty: the answer is broken off */
	bool receipt_lost;
	/* call_make() clears up to the receipt's lists. They, and what follows, are large and written before read. */
	struct receipt receipt;
	struct api_error error; /* for CALL_REFUSE and CALL_FAIL */
	struct store_ticket ticket;
	struct call_limits limits;
	struct plan plan;
	struct attempt first_attempt;
	struct facts facts;
};

/* Becomes request->handler. NULL: memory is out. */
struct call *call_make(struct request *request, enum api api);
void call_free(struct request *request);

void call_start(struct call *call, enum call_step first);

/* What `step` waited for has happened. False: the call does not wait there any more. */
bool call_wake(struct call *call, enum call_step step);
void call_resume(struct call *call, call_step_function *function); /* in place of the row's, for call_offload() */

/* Takes an open call out of its wait, to CALL_REFUSE, CALL_ABANDON or CALL_CUT. */
void call_interrupt(struct call *call, enum call_step way_out);

static inline bool call_is_open(const struct call *call)
{
	return call->step < CALL_SETTLE;
}

/* For a step to return. */
static inline enum call_step call_refuse(struct call *call, struct api_error error)
{
	call->error = error;
	return CALL_REFUSE;
}

static inline enum call_step call_refuse_memory(struct call *call)
{
	return call_refuse(call, api_error_no_memory());
}

static inline enum call_step call_fail(struct call *call, struct api_error error)
{
	call->error = error;
	return CALL_FAIL;
}

#endif
