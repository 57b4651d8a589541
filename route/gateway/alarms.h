/* Tells the top-level `alerts.webhook_url` when an alarm of this node begins. All of it is the tenancy thread's. */
#ifndef ROUTE_GATEWAY_ALARMS_H
#define ROUTE_GATEWAY_ALARMS_H

#include "core/shard.h"
#include "route/settings/settings.h"

enum { ALARMS_MAX = 32 };

struct alarm_state {
	bool told;
	uint64_t next_ns;           /* an alarm that comes and goes is told once a minute at most */
	uint64_t raised, raised_ns; /* of a cluster's event: how often, and when that number last grew */
};

struct gateway;
void alarms_look(struct gateway *gateway, struct shard *shard, const struct settings *settings);

#endif
