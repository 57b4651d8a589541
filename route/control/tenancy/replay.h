/*
 * Idempotency-Key on a request that creates a tenant or rotates a key. The tenant's row has a digest of that request,
 * so any node knows a repeat for as long as the tenant exists, or until the next rotation. The digest's first half
 * stands for the admin and the header, and its second half for the body.
 */
#ifndef ROUTE_CONTROL_TENANCY_REPLAY_H
#define ROUTE_CONTROL_TENANCY_REPLAY_H

#include "route/control/tenancy/tenant.h"

struct draft;

constexpr size_t REPLAY_HALF_BYTES = 16;
constexpr size_t REPLAY_NAME_BYTES = 2 * REPLAY_HALF_BYTES + 1;

static inline bool replay_is_set(const uint8_t *digest)
{
	static const uint8_t zeros[REPLAY_HALF_BYTES];

	return memcmp(digest, zeros, sizeof(zeros)) != 0;
}

/* Returns the digest's first half as a text, or NULL if it is not set. */
static inline const char *replay_name(const uint8_t *digest, char memory[static REPLAY_NAME_BYTES])
{
	struct text hex = text_over(memory, REPLAY_NAME_BYTES - 1);

	if (!replay_is_set(digest))
		return nullptr;
	text_hex(&hex, digest, REPLAY_HALF_BYTES);
	memory[hex.size] = '\0';
	return memory;
}

/* Sets the digest of the ask, or zeros. False: the ask is a repeat or is invalid, and has its response. */
[[nodiscard]] bool replay_is_first(struct draft *d, uint8_t digest[static 2 * REPLAY_HALF_BYTES]);

/* The same for a rotation of `key`, whose digest stays if the ask has none. */
[[nodiscard]] bool replay_is_first_rotation(struct draft *d, struct tenant *key);

#endif
