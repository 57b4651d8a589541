/*
 * A call to a deployment, from its beginning to its end, and the updates that it causes on other shards.
 * Everything here runs in the shard's thread.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_CALL_H
#define ROUTE_ROUTING_DEPLOYMENTS_CALL_H

#include "route/routing/deployments/rejection.h"
#include "store/receipt.h"

struct deployment_call {               /* zeroed: none */
	struct deployment *deployment; /* the trunk or a branch */
	const struct deployment_view *view;
	uint64_t workspace, caller;
	uint32_t pool_max;               /* the concurrency bound of a self-hosted server, else 0 */
	uint8_t passes, probes;          /* 1 << enum closure */
	uint8_t passes_as[BLAME_SCOPES]; /* `passes`, by the scope that allows them */
	bool probe, counted;             /* the first is what health_begin() returned */
	bool has_content;                /* see deployment_call_take_content() */
	bool despite_breaker;            /* it goes only because it has no other candidate */
	bool is_overdue;                 /* see deployment_call_count_overdue() */
	bool probes_credential;          /* the credential is out of use, but the call has no other candidate */
};

struct deployment_ask {
	const struct deployment_view *view;
	const struct deployment_option *option;
	uint64_t workspace; /* party_number(); 0: the gateway has only one */
	uint64_t caller;    /* likewise, of the person whom the call names, or else of its key; 0: unknown */
	enum api api;
	bool last_resort; /* the plan has it as one */
	bool is_last;     /* the call has no other candidate left */
	bool repeats;     /* the call has failed here, which may have opened the breaker */
};

/* VERDICT_CHOSEN, or why the call has not begun. VERDICT_LIMITED: the provider's bound is reached. */
enum receipt_verdict deployment_call_begin(
	struct deployment_call *call, const struct deployment_ask *ask, struct health_shard *own);

/* The provider has accepted the credential of a call that probes it, so it is in use again. */
void deployment_call_accepted(struct deployment_call *call, struct health_shard *own);

enum deployment_outcome {
	DEPLOYMENT_SERVED = HEALTH_SERVED, /* `took_ns` is to the first token, or to the whole answer */
	DEPLOYMENT_ANSWERED = HEALTH_ANSWERED,
	DEPLOYMENT_ABANDONED = HEALTH_ABANDONED,
	DEPLOYMENT_OUTRUN = HEALTH_OUTRUN,
	DEPLOYMENT_FAULT = HEALTH_FAULT,
	/* The breaker counts the rest as abandoned. */
	DEPLOYMENT_THROTTLED,     /* retry after `wait_ns`; 0: the provider named no time */
	DEPLOYMENT_ALL_THROTTLED, /* the same for all models of its credential */
	DEPLOYMENT_REJECTED,      /* the provider rejected the credential */
	DEPLOYMENT_FORBIDDEN      /* the credential may not use this model */
};

struct deployment_end {
	enum deployment_outcome outcome;
	enum balance_kind kind;
	uint64_t took_ns, wait_ns;
	uint64_t tokens;      /* an estimate of the prompt's size */
	bool overloaded;      /* it is throttled by a 503, not by a rate limit */
	bool may_be_provoked; /* the request may have caused the failure */
	bool unanswered;      /* neither content nor an error came, so the provider may bill the call */
	bool hung_up;         /* the connection closed without a response */
	struct slice error;   /* as in receipts; NULL data: none, or one that says nothing against the deployment */
	uint16_t status;
	enum receipt_cause cause;
	bool lacks_credit;
	struct slice words; /* the provider's, if they may be kept: they have no secret, and are not about the prompt */
};

/* What the end of a call changed for all shards; for the log. */
enum deployment_change {
	DEPLOYMENT_SAME,
	DEPLOYMENT_BREAKER_OPENED,
	DEPLOYMENT_BREAKER_CLOSED,
	DEPLOYMENT_COOLING,
	DEPLOYMENT_CREDENTIAL_OUT
};

/* A stream that probes or passes has its first content. It may last for hours, so others do not wait for its end. */
enum deployment_change deployment_call_take_content(struct deployment_call *call, struct health_shard *own);

/* The provider has sent content or an error. */
static inline void deployment_note_answer(struct deployment *deployment)
{
	if (metric_get(&deployment->unanswered))
		metric_set(&deployment->unanswered, 0);
}

/* Counts the fault `end` of a call that goes on waiting. If the call then fails, that is not counted again. */
enum deployment_change deployment_call_count_overdue(
	struct deployment_call *call, const struct deployment_end *end, struct health_shard *own);

/* Ends the call, zeroes it, and sends any change of state to the other shards. */
enum deployment_change deployment_call_end(
	struct deployment_call *call, const struct deployment_end *end, struct health_shard *own);

/* Clears the breakers, cooldowns and rejections of a trunk and its branches on every shard, for an operator. */
void deployment_reset(struct deployment *deployment, struct health_shard *own);

#endif
