/* Draining and aborting, by messages to every shard. */
#include "route/gateway/gateway.h"

#include "route/cluster/lifecycle.h"
#include "route/outputs/notify/courier.h"
#include "route/gateway/shard.h"
#include "route/outputs/notify/watch.h"
#include "route/outputs/sinks/sinks.h"
#include "route/control/tenancy/tenancy.h"

#include <errno.h>
#include <stdlib.h>

struct wish {
	struct letter message;
	struct gateway_shard *gateway_shard;
	void (*grant)(struct gateway_shard *gs);
};

static void wish_opened(struct letter *message)
{
	struct wish *wish = container_of(message, struct wish, message);

	assert_on_shard(wish->gateway_shard->shard);
	wish->grant(wish->gateway_shard);
	free(wish);
}

static int tell_all(struct gateway *gateway, void (*grant)(struct gateway_shard *gs))
{
	int err = 0;

	for (unsigned i = 0; i < SETTINGS_SHARDS_MAX; i++) {
		struct gateway_shard *gs = gateway_shard_at(gateway, i);
		struct wish *wish = gs ? calloc(1, sizeof(*wish)) : NULL;

		if (gs && !wish)
			err = -ENOMEM;
		if (!wish)
			continue;
		wish->message.open = wish_opened;
		wish->gateway_shard = gs;
		wish->grant = grant;
		shard_post(gs->shard, &wish->message, NULL);
	}
	return err;
}

int gateway_drain(struct gateway *gateway)
{
	atomic_store(&gateway->services.drain_announced, true);
	atomic_store(&gateway->services.draining, true);
	if (gateway->services.courier)
		courier_drain(gateway->services.courier);
	sinks_drain(gateway->services.sinks);
	if (CONFIG(CLUSTER) && gateway->services.cluster)
		cluster_drain(gateway->services.cluster);
	return tell_all(gateway, gateway_shard_drain);
}

int gateway_abort(struct gateway *gateway)
{
	return tell_all(gateway, gateway_shard_abort);
}

bool gateway_quiet(const struct gateway *gateway)
{
	for (unsigned i = 0; i < SETTINGS_SHARDS_MAX; i++) {
		const struct gateway_shard *gs = gateway_shard_at(gateway, i);

		if (gs && !atomic_load(&gs->quiet))
			return false;
	}
	return true;
}

bool gateway_shards_drained(const struct gateway *gateway)
{
	for (unsigned i = 0; i < SETTINGS_SHARDS_MAX; i++) {
		const struct gateway_shard *gs = gateway_shard_at(gateway, i);

		if (gs && !atomic_load(&gs->drained))
			return false;
	}
	return true;
}

bool gateway_drained(const struct gateway *gateway)
{
	if (CONFIG(CLUSTER) && gateway->services.cluster && !cluster_drained(gateway->services.cluster))
		return false;
	if (gateway->services.tenancy && !tenancy_settled(gateway->services.tenancy))
		return false;
	if (gateway->watch && !watch_settled(gateway->watch))
		return false;
	if (!gateway_shards_drained(gateway) || !sinks_drained(gateway->services.sinks))
		return false;
	if (!gateway->services.courier)
		return true;
	courier_drain(gateway->services.courier);
	return courier_drained(gateway->services.courier);
}
