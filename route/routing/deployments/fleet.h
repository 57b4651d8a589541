/*
 * What the gateway knows of the deployments that it calls: a deployment is one provider, credential and upstream model,
 * a name of three parts. Each is an upstream of route/routing/health/, which has its breaker and its counts. On top of
 * that each shard keeps its latencies, its cooldowns and the state of its credential. A deployment is
 * kept until the gateway ends, over reloads: counts stay, and whoever reads them finds them.
 *
 * Views are made by the control thread and by the tenancy's, under the fleet's lock; a view belongs to a configuration
 * and is read-only; a shard's states are that shard's, but for what is shown.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_FLEET_H
#define ROUTE_ROUTING_DEPLOYMENTS_FLEET_H

#include "core/trie.h"
#include "route/routing/deployments/hedge.h"
#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/pool_limit.h"
#include "route/routing/deployments/rate_room.h"
#include "route/routing/deployments/sticky.h"
#include "route/routing/deployments/witnesses.h"
#include "route/routing/health/health.h"
#include "route/routing/health/retry_budget.h"
#include "route/settings/settings.h"

struct fleet;

/* One's own servers find their own limit: each shard adds what it sees, one of them takes a step a second. */
struct fleet_pool {
	_Atomic uint64_t took_ns[BALANCE_KINDS]; /* since the last step */
	_Atomic uint32_t count[BALANCE_KINDS];
	_Atomic uint64_t step_at_ns;
	atomic_bool stepping; /* who has set it owns `limit` */
	struct pool_limit limit;
	_Atomic uint32_t calls_max; /* the current bound; 0: the configured bound */
};

struct fleet_provider {
	_Atomic uint32_t in_flight; /* of all shards; counted where the provider has a bound */
	struct fleet_pool pool;
	char name[];
};

/* The wait after a 429, or after a 503 that names a time. */
struct cooling {
	uint64_t until_ns;
	uint64_t stated_until_ns; /* as far as the provider named the time; the rest is a guess */
	uint32_t guesses;         /* in a row */
	bool overloaded;          /* it was a 503 */
};

struct credential_state {
	struct cooling cooling;     /* of all its models */
	uint64_t rejected_until_ns; /* it was not accepted */
	uint64_t probe_ns;          /* from when a call that has no other candidate may try it meanwhile */
	uint32_t rejections;        /* in a row */
	metric shown_cooling_until_ns, shown_rejected_until_ns;
};

struct fleet_credential {
	struct credential_state *states; /* by the shard's index */
	uint32_t number;                 /* from 1 */
	char name[];                     /* provider/credential */
};

struct deployment_state {
	struct rate_room room;
	struct cooling cooling;
	struct peak_ewma ewma[BALANCE_KINDS][BALANCE_CLASSES];
	struct hedge_times times[BALANCE_KINDS][HEDGE_CLASSES];
	uint64_t forbidden_until_ns, forbidden_probe_ns; /* its credential may not use this model; see probe_ns */
	uint32_t forbidden;
	uint8_t refused_options; /* that the model there has refused: enum refusable_option */
	metric shown_ewma_ns[BALANCE_KINDS], shown_cooling_until_ns, shown_forbidden_until_ns;
	struct witnesses served, failed; /* where there are several workspaces: route/serve/attempt/deployment.c */
};

struct fleet_deployment {
	struct health health;
	struct fleet_provider *provider;
	struct fleet_credential *credential;
	struct deployment_state *states; /* by the shard's index */
	atomic_bool disabled;            /* by an operator */
	struct fleet_option *last_use;   /* while a view is made; else NULL */
	char name[];                     /* provider/credential/model */
};

/* One way to serve a model. */
struct fleet_option {
	const struct model_settings *model;
	const struct fleet_option *next_use; /* of the same deployment, in this view */
	const struct deployment_settings *deployment;
	const struct provider_settings *provider;
	const struct credential_settings *credential; /* NULL: none needed */
	struct fleet_deployment *of;
	uint64_t weight;
	uint32_t calls_max; /* of the provider at once; 0: no bound */
	bool filled_first;  /* of one's own hardware, which is paid for anyway */
};

/* Calls that the option's provider is given at once, as far as it is known to serve them; 0: no bound. */
static inline uint32_t fleet_calls_max(const struct fleet_option *option)
{
	const _Atomic uint32_t *learnt = &option->of->provider->pool.calls_max;
	uint32_t calls = option->filled_first ? atomic_load_explicit(learnt, memory_order_relaxed) : 0;

	return calls && calls < option->calls_max ? calls : option->calls_max;
}

/*
 * The deployments of one configuration. Those of a workspace's own credentials are a part of their own, which later
 * views share. A part is a view that has only options and deployments.
 */
struct fleet_view {
	const struct settings *settings;
	struct breaker_rules rules;
	unsigned option_count, deployment_count, shard_count;
	struct fleet_option *options;           /* model by model, as declared; then those of failovers */
	unsigned *first_option;                 /* by the model's index, and one behind the last */
	struct fleet_deployment **deployments;  /* each once */
	const struct fleet_option **first_uses; /* of each of these */
	struct trie parts;                      /* by workspace */
	unsigned failover_count;
	struct failover *failovers;   /* failover.h */
	struct sticky_table *sticky;  /* the fleet's, which shards write */
	struct retry_budget *budgets; /* of each shard, by the model's index */
	struct hedge_share *hedges;   /* likewise */
};

int fleet_open(struct fleet **fleet, unsigned shard_count);
void fleet_close(struct fleet *fleet);
struct health_group *fleet_health(struct fleet *fleet);

/* Takes a deployment out of use or puts it back, even if no configuration has it yet. 0 or -ENOMEM. */
int fleet_set_disabled(struct fleet *fleet, struct slice name, bool disabled);

/* A deployment's name, of any length, as the id of a record: hexadecimal. */
enum { FLEET_ID_BYTES = 32 };
void fleet_deployment_id(const char *name, char id[static FLEET_ID_BYTES]);

/* NULL when memory is out. `settings` outlive the view. */
struct fleet_view *fleet_view_make(struct fleet *fleet, const struct settings *settings);
void fleet_view_free(struct fleet_view *view);

/* NULL: this configuration has none of that name. */
struct fleet_deployment *fleet_view_find(const struct fleet_view *view, struct slice name);

struct fleet_span {
	const struct fleet_option *first, *end;
};

/* The options of the model of this index that are one workspace's own (NULL: nobody's), and those that all may use. */
struct fleet_span fleet_connections(const struct fleet_view *view, unsigned model, const char *workspace);

static inline struct fleet_span fleet_common(const struct fleet_view *view, unsigned model)
{
	return (struct fleet_span){
		view->options + view->first_option[model], view->options + view->first_option[model + 1]};
}

/* The models that only a failover names share the index behind the last. */
static inline unsigned fleet_model_index(const struct fleet_view *view, const struct model_settings *model)
{
	size_t index = ((uintptr_t)model - (uintptr_t)view->settings->models) / sizeof(*model);

	return index < view->settings->model_count ? (unsigned)index : view->settings->model_count;
}

static inline struct retry_budget *fleet_budget(
	const struct fleet_view *view, unsigned shard, const struct model_settings *model)
{
	return &view->budgets[shard * (view->settings->model_count + 1) + fleet_model_index(view, model)];
}

static inline struct hedge_share *fleet_hedges(
	const struct fleet_view *view, unsigned shard, const struct model_settings *model)
{
	return &view->hedges[shard * (view->settings->model_count + 1) + fleet_model_index(view, model)];
}

#endif
