/*
 * Where calls find a credential's current token. Only the renewal thread writes it. Any thread reads it without a lock,
 * and is never held up: the writer fills the other of two copies and then switches.
 */
#ifndef ROUTE_PROVIDER_AUTH_SLOT_H
#define ROUTE_PROVIDER_AUTH_SLOT_H

#include "core/arena.h"
#include "core/metrics.h"
#include "core/shard.h"
#include "route/provider_auth/token_exchange.h"

#define TOKEN_ENDLESS_RENEW_NS (300 * NS_PER_S) /* a token whose issuer names no end is renewed this often */

struct settings;

struct token_copy {
	_Atomic uint64_t bytes;
	_Atomic uint64_t words[TOKEN_BYTES_MAX / 8]; /* the parts, each with its NUL */
};

/* Its times are monotonic. */
struct token_slot {
	_Atomic uint64_t generation; /* counts the different tokens; its lowest bit selects the copy */
	_Atomic uint64_t expires_ns; /* 0: there has been no token; UINT64_MAX: it names no end */
	atomic_bool failing;         /* the latest renewal failed */
	atomic_bool given_up;        /* and calls are not to wait for the next */
	atomic_bool asked;           /* a renewal was asked for, and has not ended */
	_Atomic uint64_t next_ask_ns;
	atomic_uint users; /* credentials of snapshots */
	metric renewals, failures;
	struct shard *renewal_thread; /* NULL: the calls that wait take turns at renewing it */
	struct letter ask;            /* the renewal thread sets `open` */
	pthread_mutex_t why_lock;
	char why[TOKEN_EXCHANGE_WHY_BYTES];
	struct token_copy copies[2];
};

static inline bool token_slot_is_valid(const struct token_slot *slot, uint64_t now_ns)
{
	return atomic_load_explicit(&slot->expires_ns, memory_order_acquire) > now_ns;
}

/* It has no valid token, and none is to be expected soon. */
static inline bool token_slot_is_down(const struct token_slot *slot, uint64_t now_ns)
{
	return atomic_load(&slot->given_up) && !token_slot_is_valid(slot, now_ns);
}

/* A copy of `credential` with its slot's token, and the token's generation. NULL: the arena is full. */
const struct credential_settings *token_slot_read(
	const struct credential_settings *credential, struct arena *arena, uint64_t *generation);

/*
 * A provider has rejected the token of that generation. Asks for a renewal, at most once a second. True: there is a
 * newer token, or there may be one when `asked` is false again.
 */
bool token_slot_reject(struct token_slot *slot, uint64_t generation, struct shard *from);

/* Has the renewal thread renew now, unless it has been asked already. `from` may be NULL. */
void token_slot_ask(struct token_slot *slot, struct shard *from);

/* The reason of the latest failure. It takes a lock, so it is not for calls. */
void token_slot_why(struct token_slot *slot, char why[static TOKEN_EXCHANGE_WHY_BYTES]);

/* The credentials of `settings` stop using their slots, which the renewal thread frees later. */
void token_slots_give(const struct settings *settings);

/* For the writer. The first returns whether the token differs from the one before, the second whether `why` does. */
bool token_slot_write(struct token_slot *slot, const struct token *token, uint64_t expires_ns);
bool token_slot_fail(struct token_slot *slot, const char *why, bool give_up);

/* How long after its arrival a token of this life is renewed: five minutes early, or at half of a shorter life. */
uint64_t token_renew_after_ns(uint64_t life_ns);

#endif
