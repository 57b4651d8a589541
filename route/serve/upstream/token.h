/*
 * The token that a call sends for a credential that renews itself (route/provider_auth/slot.h): when one is worth
 * waiting for, and what a 401 does. Waiting is rare, since it follows a start, a new identity or a 401. So a call looks
 * again every few milliseconds, and no message has to find it.
 */
#ifndef ROUTE_SERVE_UPSTREAM_TOKEN_H
#define ROUTE_SERVE_UPSTREAM_TOKEN_H

#include "core/clock.h"
#include "route/provider_auth/slot.h"

#define UPSTREAM_LOOK_AGAIN_NS (2 * NS_PER_MS)
#define TOKEN_WAIT_NS (10 * NS_PER_S)

/* It starts zeroed, and serves one credential. */
struct upstream_token {
	const struct credential_settings *credential; /* a copy with the token; NULL: none was read yet */
	uint64_t generation;
	uint64_t rejected_generation; /* 0: the upstream has rejected no token of this call */
};

/* Whether the slot has no token for this call now, but may have one soon. */
bool upstream_token_is_coming(const struct upstream_token *token, const struct token_slot *slot, uint64_t now_ns);

/* Copies the current token of a credential with a valid slot. False: out of memory. */
bool upstream_token_read(
	struct upstream_token *token, const struct credential_settings *credential, struct arena *arena);

/* The upstream has rejected the token. Asks for a renewal, once for each call. True: a newer one may come. */
bool upstream_token_reject(struct upstream_token *token, struct shard *shard);

#endif
