/* The cluster thread's own copy of the settings, including the ring keys. */
#include "route/cluster/internal.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

_Static_assert(
	(int)GOSSIP_KEYS_MAX == TLS_PSK_KEYS_MAX && (int)GOSSIP_KEY_BYTES == TLS_PSK_BYTES, "a PSK for each key");

struct cluster_config {
	struct letter message;
	struct cluster *cluster;
	struct cluster_settings settings;
	struct gossip_key keys[GOSSIP_KEYS_MAX];
	struct tls_psk_keys psk;
	char *join[GOSSIP_SEEDS_MAX];
};

static void free_config(struct cluster_config *config)
{
	if (!config)
		return;
	free(config->settings.node);
	free(config->settings.home);
	for (unsigned i = 0; i < GOSSIP_SEEDS_MAX; i++)
		free(config->join[i]);
	explicit_bzero(config, sizeof(*config));
	free(config);
}

static char *copy_text(const char *text, bool *whole)
{
	char *copy = text ? strdup(text) : NULL;

	if (text && !copy)
		*whole = false;
	return copy;
}

static bool add_key(struct cluster_config *config, const char *text)
{
	struct gossip_key *key = &config->keys[config->psk.count];
	struct tls_psk *psk = &config->psk.keys[config->psk.count++];

	if (!settings_read_ring_key(slice_of_string(text), key))
		return false;
	snprintf(psk->identity, sizeof(psk->identity), "%08x", gossip_key_fingerprint(key));
	return gossip_key_psk(key, psk->key);
}

static struct cluster_config *make_config(struct cluster *cluster, const struct cluster_settings *settings)
{
	struct cluster_config *config = calloc(1, sizeof(*config));
	bool whole = true;

	assert(settings->enabled && settings->keys.count <= GOSSIP_KEYS_MAX &&
		settings->join.count <= GOSSIP_SEEDS_MAX);
	if (!config)
		return NULL;
	config->cluster = cluster;
	config->settings = *settings;
	config->settings.node = copy_text(settings->node, &whole);
	config->settings.home = copy_text(settings->home, &whole);
	config->settings.keys = (struct strings){0};
	config->settings.join.list = config->join;
	for (unsigned i = 0; i < settings->join.count; i++)
		config->join[i] = copy_text(settings->join.list[i], &whole);
	for (unsigned i = 0; whole && i < settings->keys.count; i++)
		whole = add_key(config, settings->keys.list[i]);
	if (whole)
		return config;
	free_config(config);
	return NULL;
}

static void use_keys(struct cluster *cluster, const struct cluster_config *config)
{
	int rc = gossip_set_keys(cluster_gossip(cluster), config->keys, config->psk.count);

	if (rc < 0) {
		cluster_say(cluster, LOG_ERROR, "cluster keys were not changed", LOG_INT("errno", -rc));
		return;
	}
	cluster->psk = config->psk;
	/* A connection must not outlive the key that opened it. */
	cluster_server_dismiss(cluster);
	cluster_calls_reconnect(cluster);
}

static void use_config(struct letter *message)
{
	struct cluster_config *config = container_of(message, struct cluster_config, message);
	struct cluster *cluster = config->cluster;

	assert_on_shard(&cluster->shard);
	if (memcmp(&cluster->psk, &config->psk, sizeof(config->psk)) != 0)
		use_keys(cluster, config);
	cluster_seeds_configure(cluster, &config->settings.join);
	if (cluster->config) /* Shares of limits must fit the member table, whose size is fixed. */
		config->settings.max_nodes = cluster->config->settings.max_nodes;
	free_config(cluster->config);
	cluster->config = config;
}

int cluster_config_open(struct cluster *cluster)
{
	struct cluster_config *config = make_config(cluster, cluster->options.settings);

	if (config)
		use_config(&config->message);
	return cluster->psk.count ? 0 : -ENOMEM;
}

int cluster_reload(struct cluster *cluster, const struct cluster_settings *settings)
{
	struct cluster_config *config;

	if (!settings->enabled) /* Disabling needs a restart, and the other fields were not validated. */
		return 0;
	config = make_config(cluster, settings);
	if (!config)
		return -ENOMEM;
	shard_send(&cluster->shard, &config->message, use_config, NULL);
	return 0;
}

const struct cluster_settings *cluster_settings(const struct cluster *cluster)
{
	return &cluster->config->settings;
}

void cluster_config_close(struct cluster *cluster)
{
	free_config(cluster->config);
	explicit_bzero(&cluster->psk, sizeof(cluster->psk));
}
