/* What the calls of one shard share: see shard.h. */
#include "route/serve/model/shard.h"

#include "route/routing/auto/analysis.h"
#include "route/content/cache/shard.h"
#include "route/serve/model/steps.h"
#include "route/content/guardrails/guard.h"

#include <errno.h>

int call_shard_init(struct call_shard *shard)
{
	shard->steps = call_steps;
	revocation_init(&shard->revocation);
	list_init(&shard->usage_waits);
	rand_system(&shard->bodies.by_workspace.seed, sizeof(shard->bodies.by_workspace.seed));
	shard->bodies.by_address.seed = shard->bodies.by_workspace.seed;
	shard->terms = analysis_terms_make();
	shard->cache = cache_shard_open();
	return shard->cache && shard->terms ? attempt_shard_init(&shard->attempts) : -ENOMEM;
}

void call_shard_fini(struct call_shard *shard)
{
	attempt_shard_fini(&shard->attempts);
	cache_shard_close(shard->cache);
	guard_tools_close(shard->guard_tools);
	analysis_terms_free(shard->terms);
	spares_fini(&shard->spare_calls);
	spares_fini(&shard->worker.spare_requests);
}
