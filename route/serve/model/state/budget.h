/* What a model call reserves money for, and how far it has come in asking for that. */
#ifndef ROUTE_SERVE_MODEL_STATE_BUDGET_H
#define ROUTE_SERVE_MODEL_STATE_BUDGET_H

#include "route/serve/attempt/attempt.h"

/* A bound on the prompt that rests on a provider's count: prompt_count.h. */
struct counted_bound {
	uint64_t reader, tokens; /* 0: there is none */
	uint64_t bytes;          /* of the text that may be sent for them: sent_prompt.h */
	uint64_t likely_tokens;  /* the count itself, and an estimate of what it does not cover */
};

/* What the call has last asked for the candidate `asked_for`: budget.c. */
enum reservation_state : uint8_t {
	RESERVATION_NEW,
	RESERVATION_LEAST, /* what it lacked of its least price */
	RESERVATION_REST,  /* the rest that the rule reserves, or what is left of that */
	RESERVATION_ALL,   /* all of that rest or nothing, which may make it run alone */
	RESERVATION_UNPAID /* a price that the unspent money seems not to pay, to learn which account refuses */
};

/* What money is reserved for. Without a budget or a balance, only the cap is set: price.c, output.c, budget.c. */
struct call_budget {
	uint64_t prompt_tokens, output_tokens; /* upper bounds, unless estimated; output is summed over all answers */
	uint64_t uncounted_tokens;             /* what `prompt_tokens` would be without `counted` */
	struct counted_bound counted;
	uint64_t predicted_tokens;    /* per answer; rejected predictions are billed as output */
	uint64_t least_tokens;        /* per answer; the call is admitted for this many */
	uint64_t output_cap_tokens;   /* to be sent as the limit of an answer; 0: none */
	uint64_t sure_cap_tokens;     /* a lower one, if the provider may refuse that; else 0 */
	uint64_t endpoint_cap_tokens; /* the cap that the endpoint set */
	int64_t drawn_nusd;           /* the price of reserved output beyond the least, where tokens may be free */
	uint32_t answer_count;
	uint32_t price_extras; /* enum price_extra */
	struct way way;        /* that is reserved for: service_tier.h */
	bool estimates;        /* no exact limit pays, so it does not reserve its worst case: reservation.h */
	bool lacks_rest;       /* a candidate was skipped or capped for the rest of its reservation */
	bool open_ended;       /* the answer may be longer than the least */
	bool bounded;          /* a bound by model covers some candidate: bounds.c */
	bool unbounded;        /* the cost has no bound, so call->body.side.nusd has a reserve for it */
	bool refused_all;      /* no planned candidate has a price that is allowed */
	bool extending;        /* the owner shard's reply is awaited */
	bool run_refused;      /* the last extension, so no budget was asked */
	enum reservation_state state;
	const struct candidate *asked_for;           /* NULL: the next one begins at RESERVATION_NEW */
	struct hedge_ask *hedge;                     /* NULL: no extension for a hedge is on its way */
	const struct deployment_settings *ample_for; /* it was admitted with the whole reservation for this one */
	struct {
		const struct candidate *of; /* NULL: no body was larger than its reservation */
		uint64_t tokens;            /* 0 once a free allowance has been asked for them */
		int64_t nusd;
		const struct api_error *refusal; /* NULL: the money for it was not refused */
	} growth;                                /* the latest: sent_prompt.h */
};

#endif
