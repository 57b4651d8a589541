#include "route/control/tenancy/shard.h"

static const struct metrics_row rows[] = {
	{"tollgate_lockouts_total", METRICS_COUNTER, "Addresses and unknown keys that were locked out.",
		.offset = offsetof(struct tenancy_metrics, lockouts)},
	{"tollgate_lockout_refusals_total", METRICS_COUNTER,
		"Calls refused because their address or key is locked out.",
		.offset = offsetof(struct tenancy_metrics, lockout_refusals)},
};

void tenancy_metrics_print(struct metrics_shards shards, struct text *text)
{
	metrics_print_rows(text, shards, rows, countof(rows));
}

struct lookup_slot *tenancy_shard_lookup(struct tenancy_shard *shard, const uint8_t *sha256, uint64_t now_ns)
{
	for (struct lookup_slot *slot = shard->lookups; slot < shard->lookups + LOOKUP_SLOTS; slot++)
		if (slot->until_ns > now_ns && memcmp(slot->sha256, sha256, SECRET_HASH_BYTES) == 0)
			return slot;
	return NULL;
}
