/* The courier thread, from its start to its end: see courier.h. */
#include "route/outputs/notify/courier.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/log.h"
#include "core/spawner.h"
#include "route/settings/proxy.h"
#include "tls/client.h"
#include "tls/worker.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	RING_ENTRIES = 64,
	RING_BUFFERS = 16,
	RING_BUFFER_BYTES = 4096,
	IDLE_CONNECTIONS_MAX = 4, /* of an address */
};

#define IDLE_CONNECTION_NS (10 * NS_PER_S)
#define DRAIN_LOOK_NS (5 * NS_PER_MS)

static void look_at_drain(struct timer *timer)
{
	struct courier *courier = container_of(timer, struct courier, drain_timer);

	assert_on_shard(&courier->shard);
	if (courier->options.senders_drained(courier->options.context) && !courier->client_closed) {
		assert(list_empty(&courier->webhooks)); /* a shard waits for its own */
		courier->client_closed = true;
		http_client_close(courier->client);
	}
	if (courier->client_closed && http_client_idle(courier->client))
		atomic_store(&courier->drained, true);
	else
		timer_arm(&courier->shard.timers, timer, shard_now_ns(&courier->shard) + DRAIN_LOOK_NS);
}

static void on_drain(struct letter *message)
{
	look_at_drain(&container_of(message, struct courier, drain_message)->drain_timer);
}

bool courier_drained(const struct courier *courier)
{
	return spawner_is_unused(&courier->shard) || atomic_load(&courier->drained);
}

void courier_drain(struct courier *courier)
{
	if (courier_drained(courier) || atomic_exchange(&courier->draining, true))
		return;
	shard_send(&courier->shard, &courier->drain_message, on_drain, NULL);
}

struct courier_change {
	struct letter message;
	struct courier *courier;
	struct proxy_rules *proxy;
};

static void on_change(struct letter *message)
{
	struct courier_change *change = container_of(message, struct courier_change, message);

	assert_on_shard(&change->courier->shard);
	proxy_rules_free(change->courier->proxy);
	change->courier->proxy = change->proxy;
	free(change);
}

struct courier_change *courier_change_make(struct courier *courier, const struct proxy_rules *proxy)
{
	struct courier_change *change = calloc(1, sizeof(*change));

	if (!change || !proxy_rules_copy(&change->proxy, proxy)) {
		free(change);
		return NULL;
	}
	change->message.open = on_change;
	change->courier = courier;
	return change;
}

void courier_change_send(struct courier_change *change)
{
	struct courier *courier = change->courier;

	if (!change->proxy && !atomic_load(&courier->had_proxy)) { /* a letter would start the thread for nothing */
		courier_change_free(change);
		return;
	}
	atomic_store(&courier->had_proxy, true);
	shard_post(&courier->shard, &change->message, NULL);
}

void courier_change_free(struct courier_change *change)
{
	if (change)
		proxy_rules_free(change->proxy);
	free(change);
}

static int open_parts(struct courier *courier)
{
	int rc = http_client_open(&courier->client, &courier->shard, IDLE_CONNECTIONS_MAX, IDLE_CONNECTION_NS);

	if (rc == 0 && CONFIG(TLS))
		rc = tls_worker_open(&courier->tls, &courier->shard);
	if (rc == 0 && courier->options.log) {
		courier->log = log_writer_open(courier->options.log);
		rc = courier->log ? 0 : -ENOMEM;
	}
	return rc;
}

int courier_open(struct courier **courier, const struct courier_options *options, char *why, size_t why_bytes)
{
	struct courier *made = calloc(1, sizeof(*made));
	struct shard_options shard = {.name = options->name,
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = options->ring_without}};
	int rc;

	snprintf(why, why_bytes, "out of memory");
	if (!made)
		return -ENOMEM;
	made->options = *options;
	list_init(&made->webhooks);
	made->sent = SENT_ALERTS_NONE;
	timer_init(&made->drain_timer, look_at_drain);
	rand_system(&shard.seed, sizeof(shard.seed));
	rc = shard_open(&made->shard, &shard, why, why_bytes);
	if (rc < 0) {
		free(made);
		return rc;
	}
	*courier = made;
	rc = open_parts(made);
	if (rc == 0)
		rc = spawner_defer(options->spawner, &made->shard);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot start the courier: %s", strerror(-rc));
	atomic_store(&made->drained, rc < 0);
	return rc;
}

void courier_stop(struct courier *courier)
{
	shard_end(&courier->shard);
}

void courier_close(struct courier *courier)
{
	if (!courier)
		return;
	if (courier->client && !courier->client_closed) /* it has never had a shard to call for */
		http_client_close(courier->client);
	if (courier->client)
		http_client_free(courier->client);
	if (CONFIG(TLS) && courier->tls)
		tls_worker_close(courier->tls);
	if (CONFIG(TLS))
		tls_client_give(&courier->issuers);
	proxy_rules_free(courier->proxy);
	sent_alerts_fini(&courier->sent);
	shard_close(&courier->shard);
	free(courier);
}
