/* See shard_snapshot.h. */
#include "route/snapshot/shard_snapshot.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/snapshot/snapshot_tls.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { RESOLVE_AGAIN_MIN_S = 5, RESOLVE_AGAIN_MAX_S = 300 };

static void config_free(struct shard_config *config)
{
	struct shard *shard = config->owner->shard;
	struct shard_config *root = config->root;

	for (unsigned i = 0; !root && i < config->origin_count; i++)
		timer_disarm(&shard->timers, &config->origins[i].again);
	list_remove(&config->link);
	gateway_config_give(&config->config);
	if (!root)
		free(config->origins);
	free(config);
	if (root)
		shard_config_give(root);
}

static bool config_is_resolving(const struct shard_config *config)
{
	for (unsigned i = 0; !config->root && i < config->origin_count; i++)
		if (config->origins[i].resolving)
			return true;
	return false;
}

bool shard_configs_resolving(const struct shard_configs *owner)
{
	for (struct list *l = owner->all.next; l != &owner->all; l = l->next)
		if (config_is_resolving(container_of(l, struct shard_config, link)))
			return true;
	return false;
}

/* A retired configuration goes with its last user and its last question to the resolver. */
static void config_free_if_unused(struct shard_config *config)
{
	if (config->retired && config->users == 0 && !config_is_resolving(config))
		config_free(config);
}

void shard_config_give(struct shard_config *config)
{
	assert(config->users > 0);
	config->users--;
	config_free_if_unused(config);
}

static void resolved(struct resolve_query *query)
{
	struct gateway_origin *origin = container_of(query, struct gateway_origin, query);
	struct shard_config *config = origin->config;
	struct shard_configs *owner = config->owner;
	uint64_t again_s = query->ttl_s;

	origin->resolving = false;
	/* Calls that began before a drain or a reload may wait for it. */
	http_origin_set_addresses(origin->origin, query->addresses, query->result == 0 ? query->count : 0);
	if (config->retired || owner->draining) {
		config_free_if_unused(config);
		return;
	}
	if (query->result != 0 || again_s < RESOLVE_AGAIN_MIN_S)
		again_s = RESOLVE_AGAIN_MIN_S;
	if (again_s > RESOLVE_AGAIN_MAX_S)
		again_s = RESOLVE_AGAIN_MAX_S;
	timer_arm(&owner->shard->timers, &origin->again, shard_now_ns(owner->shard) + again_s * NS_PER_S);
}

static void ask_resolver(struct gateway_origin *origin)
{
	struct resolve_query *query = &origin->query;
	size_t size = strlen(origin->provider->host);

	if (size > RESOLVE_NAME_MAX || !origin->config->owner->resolver) {
		http_origin_set_addresses(origin->origin, NULL, 0); /* calls to it fail as unresolved */
		return;
	}
	memset(query, 0, sizeof(*query));
	query->shard = origin->config->owner->shard;
	query->done = resolved;
	query->port = origin->provider->port;
	memcpy(query->name, origin->provider->host, size + 1);
	origin->resolving = true;
	resolve_start(origin->config->owner->resolver, query);
}

static void again_expired(struct timer *timer)
{
	ask_resolver(container_of(timer, struct gateway_origin, again));
}

static int find_origin(struct shard_configs *owner, struct gateway_origin *origin, const struct gateway_config *config,
	struct slice host)
{
	const struct provider_settings *provider = origin->provider;
	struct slice name = provider->tls_server_name ? slice_of_string(provider->tls_server_name) : host;
	char memory[SNAPSHOT_TRUST_BYTES];
	struct text trust = text_over(memory, sizeof(memory));

	if (CONFIG(TLS) && provider->tls)
		snapshot_tls_trust(provider, &trust);
	origin->origin = http_client_origin(owner->client, host, provider->port, text_slice(&trust));
	if (!origin->origin)
		return -ENOMEM;
	if (CONFIG(TLS) && provider->tls)
		return http_origin_set_tls(origin->origin, owner->tls,
			snapshot_tls_client(config->tls, (unsigned)(provider - config->settings->providers)), name);
	return 0;
}

static int origin_open(struct shard_configs *owner, struct gateway_origin *origin, const struct gateway_config *config,
	const struct provider_settings *provider)
{
	struct slice host = slice_of_string(provider->host);
	struct sockaddr_storage address;
	int err;

	origin->provider = provider;
	timer_init(&origin->again, again_expired);
	err = find_origin(owner, origin, config, host);
	if (err)
		return err;
	if (resolve_literal(host, provider->port, &address))
		http_origin_set_addresses(origin->origin, &address, 1);
	else
		ask_resolver(origin);
	return 0;
}

/* `c` is zeroed memory. */
static struct shard_config *config_open(
	struct shard_configs *owner, struct gateway_config *config, struct shard_config *c)
{
	const struct settings *settings = config->settings;

	if (!c)
		return NULL;
	c->owner = owner;
	c->config = gateway_config_borrow(config);
	list_init(&c->link);
	list_append(&owner->all, &c->link);
	c->origins = calloc(settings->provider_count ? settings->provider_count : 1, sizeof(*c->origins));
	while (c->origins && c->origin_count < settings->provider_count) {
		unsigned i = c->origin_count++;

		c->origins[i].config = c;
		if (origin_open(owner, &c->origins[i], config, &settings->providers[i]) < 0)
			break;
	}
	if (!c->origins || c->origin_count < settings->provider_count ||
		(c->origin_count && !c->origins[c->origin_count - 1].origin)) {
		c->retired = true;
		config_free_if_unused(c);
		return NULL;
	}
	return c;
}

/* Other keys alone: origins, certificates and bounds stay. */
static struct shard_config *config_open_over(
	struct shard_config *current, struct gateway_config *config, struct shard_config *c)
{
	struct shard_config *root = current->root ? current->root : current;
	struct shard_configs *owner = current->owner;

	*c = (struct shard_config){.config = gateway_config_borrow(config),
		.root = root,
		.origins = root->origins,
		.origin_count = root->origin_count,
		.owner = owner};
	root->users++;
	list_init(&c->link);
	list_append(&owner->all, &c->link);
	return c;
}

static void retire(struct shard_config *config, bool with_root)
{
	struct shard_config *root = config->root;

	if (root && with_root)
		root->retired = true; /* it goes with the last that uses its origins */
	config->retired = root || with_root;
	config_free_if_unused(config);
}

struct shard_config *shard_config_open(struct shard_configs *owner, struct gateway_config *config)
{
	return config_open(owner, config, calloc(1, sizeof(struct shard_config)));
}

struct shard_config *shard_config_replace(
	struct shard_config *current, struct gateway_config *config, struct shard_config *spare)
{
	bool same_base = gateway_config_same_base(current->config, config);
	struct shard_config *next =
		same_base ? config_open_over(current, config, spare) : config_open(current->owner, config, spare);

	if (next)
		retire(current, !same_base);
	return next;
}

void shard_config_drain(struct shard_config *current)
{
	current->owner->draining = true;
	for (unsigned i = 0; i < current->origin_count; i++)
		timer_disarm(&current->owner->shard->timers, &current->origins[i].again);
}

void shard_config_close(struct shard_config *current)
{
	retire(current, true);
}
