/* Why an attempt failed: one row for each kind, with its name in receipts and metrics and what the client is told. */
#ifndef ROUTE_SERVE_ATTEMPT_FAILURE_H
#define ROUTE_SERVE_ATTEMPT_FAILURE_H

#include "route/providers/dialects/api_error.h"
#include "store/receipt.h"

enum failure_kind {
	/* These ten are enum http_failure's. */
	FAILURE_RESOLVE,
	FAILURE_CONNECT,
	FAILURE_CONNECT_TIMEOUT,
	FAILURE_TLS,
	FAILURE_SEND,
	FAILURE_HEAD_TIMEOUT,
	FAILURE_PROTOCOL,
	FAILURE_IDLE_TIMEOUT,
	FAILURE_TRUNCATED,
	FAILURE_TOTAL_TIMEOUT,

	FAILURE_FIRST_TOKEN_TIMEOUT,
	FAILURE_REFUSED_REQUEST,
	FAILURE_CREDENTIAL,
	FAILURE_RATE_LIMITED,
	FAILURE_OVER_QUOTA, /* too large for this credential, which serves smaller requests */
	FAILURE_MODEL_GONE,
	FAILURE_OVERLOADED,
	FAILURE_STATUS_TIMEOUT,
	FAILURE_STATUS,
	FAILURE_BAD_ANSWER,
	FAILURE_BROKEN_STREAM,
	FAILURE_STREAM_ERROR,
	FAILURE_NO_MEMORY,
	FAILURE_NO_SOCKET, /* out of descriptors or ports, which is not the provider's fault */
	FAILURE_KINDS
};

/* The strings of a failure are static, or live in the request's arena. */
struct failure {
	enum failure_kind kind;
	unsigned status;                 /* the provider's; 0: it did not answer */
	unsigned inner_status;           /* what an error inside a 200 counts as; 0: there was none */
	struct slice name, message;      /* NULL data: use the defaults of `kind` */
	struct slice code, param;        /* the provider's; NULL data: those of `kind` */
	struct slice members, headers;   /* the provider's: see struct api_error */
	struct slice upstream;           /* the provider's own error as JSON */
	struct slice words;              /* the message of that error; `message` may be this very text */
	const struct error_names *names; /* of that error; NULL: the provider reported none */
	const struct api_error *relayed; /* the provider's refusal of the caller's own credential; NULL: it is none */
	unsigned told_status;            /* for the client; 0: that of `kind` */
	uint32_t retry_after_s;
	uint32_t brief_wait_ns;   /* the stated wait, if it is under a second; else 0 */
	enum receipt_cause cause; /* of a connection that failed */
	bool is_deployments;      /* it is an error of the deployment, and not of the request or the gateway */
	bool provider_fault;      /* it counts against the deployment's breaker */
	bool only_this_call;      /* the deployment works, whatever its status says; another may serve the call */
	bool forbids_repeat;      /* the provider has said `x-should-retry: false` */
	bool forbids_retry;       /* and the client is told so, since no other candidate has failed the call */
	bool stops_codex;         /* its client is Codex, which gets `code` and then gives up */
	bool lacks_credit;        /* the credential is good, but its account cannot pay */
	bool too_large;           /* the response passed a bound of the gateway's */
	bool all_models;          /* the rate limit applies to the whole credential */
	bool try_same_again;      /* the gateway has learnt what to leave out, or the connection may have been stale */
	bool try_second_way;      /* with that: see bedrock.h */
	enum failure_kind kind_of_first_way; /* what `kind` would be without a second way */
	enum receipt_verdict skipped;        /* why the candidate took no further batch; else VERDICT_CHOSEN */
};

extern const struct failure failure_no_token; /* of a credential that could not be renewed */

const char *failure_kind_name(enum failure_kind kind);
enum failure_kind failure_kind_of_status(unsigned status);

/* The status by which the failure is judged. Receipts have the one that the provider sent. */
static inline unsigned failure_status(const struct failure *failure)
{
	return failure->inner_status ? failure->inner_status : failure->status;
}

/* Other candidates would refuse the request too, or send as large a response and bill it. */
static inline bool failure_is_final(const struct failure *failure)
{
	return failure->too_large || (failure->kind == FAILURE_REFUSED_REQUEST && !failure->only_this_call);
}

/* The server does not know the path, as many that chat do not know the one that counts tokens. */
static inline bool failure_lacks_route(const struct failure *failure)
{
	return failure->kind == FAILURE_STATUS && (failure->status == 404 || failure->status == 405);
}

/* Whether the same request may succeed there in a moment: 408, 5xx or a broken connection, with no time to wait. */
bool failure_may_pass(const struct failure *failure);

struct slice failure_name(const struct failure *failure);

/* The error for the client. It quotes the provider only where the provider's message is about the request. */
struct api_error failure_error(const struct failure *failure);

#endif
