/*
 * What the gateway knows of the deployments that it calls: a deployment is one provider, credential and upstream model,
 * a name of three parts. Each is an upstream of route/routing/health/, which has its breaker and its counts. On top of
 * that each shard keeps its latencies, its cooldowns and the state of its credential. A deployment is
 * kept until the gateway ends, over reloads: counts stay, and whoever reads them finds them.
 *
 * A view has a deployment's trunk, whose states are those of FAMILY_CHAT. Each other family of APIs that is called
 * there gets a branch: a deployment with states of its own, which shares only the provider's load.
 *
 * Views are made by the control thread and by the tenancy's, under the registry's lock; a view belongs to a
 * configuration and is read-only; a shard's states are that shard's, but for what is shown.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_DEPLOYMENTS_H
#define ROUTE_ROUTING_DEPLOYMENTS_DEPLOYMENTS_H

#include "core/trie.h"
#include "route/routing/deployments/family.h"
#include "route/routing/deployments/hedge.h"
#include "route/routing/deployments/history.h"
#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/pool_limit.h"
#include "route/routing/deployments/sticky.h"
#include "route/routing/deployments/recent_workspaces.h"
#include "route/routing/health/blame.h"
#include "route/routing/health/health.h"
#include "route/routing/health/retry_budget.h"
#include "route/settings/settings.h"

struct deployments;

/* One's own servers find their own limit: each shard adds what it sees, one of them takes a step a second. */
struct provider_pool {
	_Atomic uint64_t took_ns[BALANCE_KINDS]; /* since the last step */
	_Atomic uint32_t count[BALANCE_KINDS];
	_Atomic uint64_t step_at_ns;
	atomic_bool stepping; /* who has set it owns `limit` */
	struct pool_limit limit;
	_Atomic uint32_t calls_max; /* the current bound; 0: the configured bound */
};

enum outage_alert { OUTAGE_DOWN, OUTAGE_UP, OUTAGE_REJECTED, OUTAGE_ALERTS };

/* What the gateway's webhook knows of a deployment. Only route/outputs/notify/outages.c uses it, in one thread. */
struct deployment_outage {
	uint64_t down_ns, last_down_ns, last_rejected_ns; /* monotonic times at which it was seen so */
	uint64_t failing_since_ns, explained_ns;          /* wall: see follow_failures() */
	uint8_t untold, due;                              /* 1 << enum outage_alert: at the last look; at the last two */
	bool told_down, told_rejected;
	bool forbidden; /* its credential was rejected only for this model */
};

struct provider_load {
	_Atomic uint32_t in_flight; /* of all shards; counted where the provider has a bound */
	struct provider_pool pool;
	uint64_t next_alert_ns[OUTAGE_ALERTS]; /* as struct deployment_outage */
	atomic_bool ignored_own_credential;    /* the log has said that a client's own did not fit */
	atomic_bool disabled;                  /* by an operator, with all deployments that it has or will have */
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
	metric shown_cooling_until_ns, shown_rejected_until_ns, served_ns;
};

struct deployment_credential {
	struct credential_state *states;                   /* by family, and then by the shard's index */
	struct blame blames[FAMILY_COUNT][BLAME_SCOPES];   /* for its rejection */
	uint32_t number;                                   /* from 1 */
	_Atomic(const struct token_slot *) rejected_token; /* a new token there ends the rejection; never followed */
	_Atomic uint64_t polls_wait_until_ns;              /* as the provider of its batches has asked */
	char name[];                                       /* provider/credential */
};

struct deployment_state {
	struct cooling cooling;
	struct latency_ewma ewma[BALANCE_KINDS][BALANCE_CLASSES];
	struct hedge_times times[BALANCE_KINDS][HEDGE_CLASSES];
	uint64_t forbidden_until_ns, forbidden_probe_ns; /* its credential may not use this model; see probe_ns */
	uint32_t forbidden;
	uint16_t refused_options; /* that the model there has refused: enum refusable_option */
	uint32_t refused_cap_tokens; /* the last output cap of the gateway's that it has refused; 0: none */
	metric shown_ewma_ns[BALANCE_KINDS], shown_cooling_until_ns, shown_forbidden_until_ns;
	struct recent_workspaces served, failed; /* where there are several workspaces: closure.c */
	struct recent_counts recent;             /* of a trunk */
};

struct deployment {
	struct health health;
	struct provider_load *provider;
	struct deployment_credential *credential;
	struct deployment_state *states;            /* by the shard's index */
	struct credential_state *credential_states; /* likewise: the credential's, for this family */
	atomic_bool disabled;                       /* by an operator; of a trunk */
	atomic_bool warned_of_second_way;           /* of a trunk */
	_Atomic uint64_t unasked_way;               /* way_pack(): in which it has served calls unasked; of a trunk */
	enum api_family family;
	struct deployment *trunk;
	const struct health_group *group;
	_Atomic(struct deployment *) branches[FAMILY_COUNT]; /* of a trunk, which is the first; NULL: not called yet */
	struct blame breaker_blames[BLAME_SCOPES], forbidden_blames[BLAME_SCOPES];
	metric unanswered;                  /* see struct deployment_end; in a row, on all shards */
	metric next_resort_ns;              /* see last_resort_take_turn() */
	struct deployment_errors errors;    /* of a trunk */
	struct deployment_outage outage;    /* likewise */
	struct deployment_option *last_use; /* while a view is made; else NULL */
	char name[];                        /* provider/credential/model; a branch's begins with FAMILY: */
};

static inline bool deployment_is_disabled(const struct deployment *trunk)
{
	return atomic_load_explicit(&trunk->disabled, memory_order_relaxed) ||
	       atomic_load_explicit(&trunk->provider->disabled, memory_order_relaxed);
}

/* One way to serve a model. */
struct deployment_option {
	const struct model_settings *model;
	const struct deployment_option *next_use; /* of the same deployment, in this view */
	const struct deployment_settings *deployment;
	const struct provider_settings *provider;
	const struct credential_settings *credential; /* NULL: none needed */
	struct deployment *of;
	uint64_t weight;
	uint32_t calls_max; /* of the provider at once; 0: no bound */
	bool filled_first;  /* of one's own hardware, which is paid for anyway */
};

/* Calls that the option's provider is given at once, as far as it is known to serve them; 0: no bound. */
static inline uint32_t deployment_calls_max(const struct deployment_option *option)
{
	const _Atomic uint32_t *learnt = &option->of->provider->pool.calls_max;
	uint32_t calls = option->filled_first ? atomic_load_explicit(learnt, memory_order_relaxed) : 0;

	return calls && calls < option->calls_max ? calls : option->calls_max;
}

/*
 * The deployments of one configuration. Those of a workspace's own credentials are a part of their own, which later
 * views share. A part is a view that has only options and deployments.
 */
struct deployment_view {
	const struct settings *settings;
	struct breaker_rules rules;
	bool breaker_is_last_resort;
	unsigned option_count, deployment_count, shard_count;
	struct deployment_option *options;           /* model by model, as declared; then those of failovers */
	unsigned *first_option;                      /* by the model's index, and one behind the last */
	const struct deployment_option **first_uses; /* of each deployment */
	struct trie parts;                           /* by workspace */
	unsigned failover_count;
	struct failover *failovers;   /* failover.h */
	struct sticky_table *sticky;  /* shared by all views; shards write it */
	bool has_prompt_cache_model;  /* some model has `prompt_cache: auto` */
	bool takes_own_credentials;   /* some option's credential is `from_caller` */
	struct retry_budget *budgets; /* of each shard, by the model's index */
	struct hedge_share *hedges;   /* likewise */
};

int deployments_open(struct deployments **deployments, unsigned shard_count);
void deployments_close(struct deployments *deployments);
struct health_group *deployments_health(struct deployments *deployments);

/*
 * Takes a deployment out of use or puts it back, even if no configuration has it yet. A name without a slash is a whole
 * provider's. 0 or -ENOMEM.
 */
int deployments_set_disabled(struct deployments *deployments, struct slice name, bool disabled);

/* A deployment's name, of any length, as the id of a record: hexadecimal. */
enum { DEPLOYMENT_ID_BYTES = 32 };
void deployment_id(const char *name, char id[static DEPLOYMENT_ID_BYTES]);

/* NULL when memory is out. `settings` outlive the view. */
struct deployment_view *deployment_view_make(struct deployments *deployments, const struct settings *settings);
void deployment_view_free(struct deployment_view *view);

/* NULL: this configuration has none of that name. */
struct deployment *deployment_view_find(const struct deployment_view *view, struct slice name);

struct deployment_options {
	const struct deployment_option *first, *end;
};

/* The options of the model of this index that are one workspace's own (NULL: nobody's), and those that all may use. */
struct deployment_options deployment_connection_options(
	const struct deployment_view *view, unsigned model, const char *workspace);

static inline struct deployment_options deployment_common_options(const struct deployment_view *view, unsigned model)
{
	return (struct deployment_options){
		view->options + view->first_option[model], view->options + view->first_option[model + 1]};
}

/* The models that only a failover names share the index behind the last. */
static inline unsigned deployment_view_slot(const struct deployment_view *view, const struct model_settings *model)
{
	size_t index = ((uintptr_t)model - (uintptr_t)view->settings->models) / sizeof(*model);

	return index < view->settings->model_count ? (unsigned)index : view->settings->model_count;
}

static inline struct retry_budget *model_retry_budget(
	const struct deployment_view *view, unsigned shard, const struct model_settings *model)
{
	return &view->budgets[shard * (view->settings->model_count + 1) + deployment_view_slot(view, model)];
}

static inline struct hedge_share *model_hedge_share(
	const struct deployment_view *view, unsigned shard, const struct model_settings *model)
{
	return &view->hedges[shard * (view->settings->model_count + 1) + deployment_view_slot(view, model)];
}

#endif
