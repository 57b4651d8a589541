/* An attempt whose credential renews itself: which token it sends, how it waits for one, and what a 401 does. */
#ifndef ROUTE_SERVE_ATTEMPT_TOKEN_H
#define ROUTE_SERVE_ATTEMPT_TOKEN_H

#include "route/serve/attempt/attempt.h"
#include "route/serve/upstream/token.h"

struct attempt_token {
	struct attempt *attempt;
	struct upstream_token sent;
	struct timer wait;
	uint64_t wait_until_ns;
	bool rejected; /* the provider did not accept the token */
	bool excused;  /* the attempt's failure says nothing about its deployment */
};

/* The credential as it is sent. NULL: the provider needs none. */
static inline const struct credential_settings *attempt_credential(const struct attempt *attempt)
{
	return attempt->token ? attempt->token->sent.credential : attempt->candidate->credential;
}

/*
 * Takes the current token of a credential that has a slot. False: the attempt has failed, or it waits, and then `again`
 * is called with token->wait.
 */
bool token_take(struct attempt *attempt, timer_expired *again);

/* The attempt has failed, because its provider rejected the token. */
void token_rejected(struct attempt *attempt);

#endif
