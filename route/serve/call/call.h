/*
 * What every call has, whatever its kind: its state from the request's head to its receipt, and the driver that leads
 * it through its kind's table of steps. A kind embeds struct call in a struct of its own. Only the driver writes
 * `step`. A call lives as long as its request; whoever sends a message for it holds that request until the reply was
 * handled.
 */
#ifndef ROUTE_SERVE_CALL_CALL_H
#define ROUTE_SERVE_CALL_CALL_H

#include "proto/http/content_coding.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/metering/limits/limits.h"
#include "route/metering/money/price.h"
#include "route/serve/call/shard.h"
#include "route/serve/call/steps.h"
#include "route/serve/request/offload.h"
#include "route/serve/request/respond.h"

/* What has been done for a call so far. */
enum call_work { WORK_NONE, WORK_CACHED, WORK_UPSTREAM };

/* What the shared steps need to know of a kind of call. */
struct call_kind {
	const struct call_step_row *steps; /* CALL_DONE rows; the driver skips the empty ones */
	enum call_work (*work)(const struct call *call);

	/* The others may be NULL. */

	/* Whether the end of its key ends an open call at once. NULL: it does. */
	bool (*can_be_cut)(const struct call *call);
	/* Stops what runs upstream. If the outcome is OUTCOME_ABANDONED, it charges what was used. */
	void (*cancel)(struct call *call);
	/* The key is accepted, and the body has not been read, or is forgotten. Returns CALL_NEXT or CALL_REFUSE. */
	call_step_function *accept_head;
	/* True: the open call goes on although its client has left. */
	bool (*outlives_client)(struct call *call);
	/* True: the call may last for ever, so it ends with its token. See revocation_watch_endless(). */
	bool (*is_endless)(const struct call *call);
	/*
	 * For a WebSocket or an endless call, after a change. The request has the current configuration and key until
	 * this returns, with CALL_NEXT or CALL_REFUSE.
	 */
	call_step_function *admit_again;
	/* Replaces request_offload() in call_offload(). False: the work has to run on the shard. */
	bool (*offload)(struct call *call);
	/* The tokens to reserve of a limit that counts them. */
	uint64_t (*tokens)(const struct call *call, const struct limit_request *limit);
	/* The budgets had no room for the first `count` prices, and reserved the next one. Required with several. */
	void (*skip_prices)(struct call *call, unsigned count);
	/* Forgets what the steps from CALL_USER on have read, for changes.h. False: it cannot be read again. */
	bool (*forget)(struct call *call);
	/* False ends or rules out a pause for money (money_wait.h). NULL: true. */
	bool (*may_wait_for_money)(const struct call *call);
	/* Completes `use` before the shared limits are settled, and settles the kind's own. May be repeated. */
	void (*settle)(struct call *call, struct limit_use *use);
	/* Adds the kind's fields to call->receipt. */
	void (*fill_receipt)(struct call *call);
	/* Completes the response to call->error, or sets last_bytes if the head has been sent. */
	void (*end_with_error)(struct call *call);
};

struct call_body {
	uint64_t counted_bytes, address_id, team_id; /* see body_count() */
	uint64_t arriving_since_ns;                  /* of a body or message that is gathered; 0: none is arriving */
	struct list counted_link;                    /* in its shard's `bodies`, while it has counted bytes */
	struct list hold_link;                       /* while the body is on hold: route/gateway/floods.h */
	call_step_function *work, *then;             /* these four belong to call_offload() */
	enum call_step step, result;
	enum content_coding coding; /* it and the rest belong to body_decompress() */
	size_t plain_bytes;
	char *plain;
	call_step_function *decompressed;
};

/* A limit that few calls have, so it lies in the arena: an address's or a credential's. */
struct rare_limit {
	struct limit_request request;
	struct call *call;
};

/* The second part of a subject that limit_subject_split() has split. It is asked before the first. */
struct uncached_limit {
	struct rare_limit rare;
	struct quota_claim *claim;
	struct limit_subject subject, rest;
};

struct call_limits {
	bool admitting;        /* it waits in call_admit() */
	bool may_be_repeated;  /* something is stored under its Idempotency-Key */
	bool asked;            /* the call has come as far as its limits */
	bool only_counted;     /* the call is refused already, and passes its limits to count as a request */
	bool overrun_expected; /* a cost above the reservation is no reason for a warning */
	bool is_undecided;     /* it was interrupted while an owner shard may be writing an answer */
	const char *advice;    /* how a client gets past a budget; NULL: "Send less" */
	const struct model_settings *first_model; /* of its first price, if it has bounds by model; else NULL */
	call_step_function *after_trial;          /* of call_try_admission() */
	call_step_function *after_look;           /* of call_admit_unless_repeated() */
	struct quota_claim *key_claim;            /* NULL: the cluster was not asked */
	struct limit_request *address;   /* of a rare_limit; NULL: addresses are not limited, or were not asked yet */
	struct limit_request *admission; /* of a rare_limit; NULL: call_admit() has not asked */
	struct uncached_limit *uncached; /* NULL: `key` has all limits of its subject */
	struct money_pause *pause;       /* NULL: it has never paused for money */
	struct limit_request key;
};

struct charge {
	struct usage usage;
	struct cost cost;
	uint64_t free_tokens; /* drawn from an allowance */
	int64_t prompt_cache_savings_nusd;
	int64_t list_nusd;        /* what the caller pays the provider, in place of `cost` */
	int64_t unaccounted_nusd; /* what the provider may have billed beyond an estimated `cost` */
};

/* The part of a call's charge that its earlier attempts have booked in their own accounts. Its run still holds that. */
struct call_booked {
	int64_t nusd, unaccounted_nusd;
	uint64_t free_tokens;
};

/* The receipt that the call gets if the process dies now: receipt.c. */
struct call_interim {
	uint32_t place;        /* in store/interim.h; 0: there is none */
	uint32_t exact_places; /* a bit for each of `scopes` that has noted its cost */
	const struct budget_scope *scopes;
	int64_t nusd;
};

enum call_outcome {
	OUTCOME_OPEN,
	OUTCOME_SERVED,
	OUTCOME_FAILED,
	OUTCOME_REPLAYED,  /* the response to an earlier request with its Idempotency-Key */
	OUTCOME_ESTIMATED, /* the gateway counted tokens itself */
	OUTCOME_REFUSED,
	OUTCOME_ABANDONED
};

struct call {
	const struct call_kind *kind;
	struct request *request;
	struct call_shard *shard;
	enum call_step step;
	bool waiting;
	bool counts_as_socket;
	bool has_id_header;         /* its external id goes before one in the body */
	enum call_step stored_step; /* see call_stored_waker() */
	enum call_step after_await; /* see call_end_await() */
	struct list link;           /* in shard->revocation */
	struct call_body body;
	struct slice tags_header; /* a copy: the receipt may be written after the client has left */
	struct slice own_tag;     /* the gateway's own tag, with the value "true"; empty: none */
	/* Each is NULL where the call has none. */
	const struct endpoint *endpoint;
	struct idempotency *idempotency;
	struct call_user *user;
	struct call_guard *guard;
	struct earlier_settings *earlier_settings; /* changes.h */
	struct call_run *run;                      /* only under a key that bounds its runs; receipt.run has the name */
	struct charge charge;                      /* set by the kind; the receipt and the limits book it */
	struct call_booked booked;
	int64_t rival_nusd; /* what its run holds for the other attempt of a hedge */
	struct call_interim interim;
	uint64_t overhead_ns;
	uint64_t postponed_ns; /* by which it counts as later than its request, since it has waited across midnight */
	/* What the client gets once the receipt is stored: a response, or the end of what it is being sent. */
	enum call_outcome outcome;
	struct response response;
	struct slice last_bytes; /* empty: the response is broken off */
	bool receipt_lost;
	/* call_init() clears up to the receipt's lists. They, and what follows, are large and written before read. */
	struct receipt receipt;
	char address[RECEIPT_ADDRESS_BYTES_MAX],
		agent[RECEIPT_AGENT_BYTES_MAX + 1]; /* the receipt's, copied as tags are */
	struct api_error error;                     /* for CALL_REFUSE and CALL_FAIL */
	struct store_ticket ticket;
	struct call_limits limits;
};

/* ---- the driver: call.c ---- */

/* The kind owns the memory. The call becomes the request's handler, and `type` names the struct around it. */
void call_init(struct call *call, enum handler_type type, const struct call_kind *kind, struct request *request);
void call_fini(struct call *call);

void call_start(struct call *call, enum call_step first);

/* What `step` waited for has happened. False: the call does not wait there any more. */
bool call_wake(struct call *call, enum call_step step);
void call_resume(struct call *call, call_step_function *function); /* in place of the row's, for call_offload() */

/* Wakes CALL_AWAIT in a kind whose row resumes with step_after_await(). The call goes on at `next`. */
void call_end_await(struct call *call, enum call_step next);

/* Returns the done() for an operation on a stored row. It wakes the current step, if the call still waits there. */
stored_done *call_stored_waker(struct call *call);

/* Takes an open call out of its wait, to CALL_REFUSE, CALL_ABANDON or CALL_CUT. */
void call_interrupt(struct call *call, enum call_step way_out);

void call_client_left(struct request *request, unsigned status); /* for request_events.broken */

/* Returns the time of its receipt, which decides its windows. */
static inline uint64_t call_wall_ns(const struct call *call)
{
	return call->request->received_wall_ns + call->postponed_ns;
}

static inline bool call_is_open(const struct call *call)
{
	return call->step < CALL_SETTLE;
}

/* It keeps what a node's shards share. Until it has started, the call's own shard stands in. */
static inline struct call_shard *call_first_shard(const struct call *call)
{
	struct worker *first = atomic_load(&call->request->worker->services->workers[0]);

	return first ? call_shard_of(first) : call->shard;
}

static inline void call_cancel(struct call *call)
{
	if (call->kind->cancel)
		call->kind->cancel(call);
}

/* For a kind with one price for each call. It may be repeated. */
static inline void call_charge_once(struct call *call, struct cost price)
{
	call->charge.cost = price;
	cost_items_take_back(&call->receipt.items);
	cost_items_add(&call->receipt.items, COST_CALLS, price.provider_nusd > 0, (uint64_t)price.provider_nusd);
}

/* ---- for a step to return ---- */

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
