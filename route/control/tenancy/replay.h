/*
 * Idempotency-Key on a request that creates a tenant. The tenant's row has a digest of that request, so any node knows
 * a repeat for as long as the tenant exists. The digest's first half stands for the admin and the header, and its
 * second half for the body.
 */
#ifndef ROUTE_CONTROL_TENANCY_REPLAY_H
#define ROUTE_CONTROL_TENANCY_REPLAY_H

#include "route/control/tenancy/tenant.h"

struct draft;

constexpr size_t REPLAY_HALF_BYTES = 16;
constexpr size_t REPLAY_NAME_BYTES = 2 * REPLAY_HALF_BYTES + 1;

static inline bool replay_is_possible(const struct tenant *tenant)
{
	static const uint8_t zeros[REPLAY_HALF_BYTES];

	return memcmp(tenant->meta.request_sha256, zeros, sizeof(zeros)) != 0;
}

/* Returns the digest's first half as a text. */
static inline const char *replay_name(const uint8_t *digest, char memory[static REPLAY_NAME_BYTES])
{
	struct text hex = text_over(memory, REPLAY_NAME_BYTES - 1);

	text_hex(&hex, digest, REPLAY_HALF_BYTES);
	memory[hex.size] = '\0';
	return memory;
}

/* Sets the digest of the ask, or zeros. False: the ask is a repeat or is invalid, and has its response. */
[[nodiscard]] bool replay_is_first(struct draft *d, uint8_t digest[static 2 * REPLAY_HALF_BYTES]);

#endif
