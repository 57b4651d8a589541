/*
 * The courier: a thread, a shard without listeners, whose HTTP client makes the calls that no request waits for
 * (webhooks), so that these cost the shards of requests one message each way. Jobs come as messages to its shard and
 * run in its thread.
 *
 *   courier_open() -> messages to courier->shard -> courier_drain(), courier_drained() -> courier_stop() ->
 * courier_close()
 */
#ifndef ROUTE_OUTPUTS_NOTIFY_COURIER_H
#define ROUTE_OUTPUTS_NOTIFY_COURIER_H

#include "core/shard.h"
#include "proto/http/client.h"
#include "route/outputs/notify/sent.h"

#include <stdatomic.h>

struct log;
struct log_writer;
struct proxy_rules;
struct resolver;
struct spawner;

struct courier_options {
	const char *name;          /* of the thread; static */
	struct log *log;           /* NULL: no log */
	struct resolver *resolver; /* NULL: only literal addresses work */
	struct spawner *spawner;   /* NULL: the thread starts at once */
	uint32_t ring_without;
	bool (*senders_drained)(void *context); /* runs in the courier's thread */
	void *context;
};

struct courier {
	struct shard shard;
	struct courier_options options;
	struct http_client *client;
	struct tls_worker *tls;     /* NULL without CONFIG_TLS */
	struct tls_client *issuers; /* the system's; NULL until a webhook needs them */
	struct log_writer *log;     /* NULL: no log */
	struct proxy_rules *proxy;  /* of the current configuration; NULL: none */
	struct list webhooks;       /* under way: route/outputs/notify/webhook.h */
	struct sent_alerts sent;
	struct timer drain_timer;
	struct letter drain_message;
	bool client_closed;
	atomic_bool draining, drained;
	atomic_bool had_proxy; /* in any configuration so far */
};

/* The log and the resolver outlive its thread. */
int courier_open(struct courier **courier, const struct courier_options *options, char *why, size_t why_bytes);

/* A reload makes the change first, which may fail, and then sends or frees it. Any thread. */
struct courier_change;
struct courier_change *courier_change_make(struct courier *courier, const struct proxy_rules *proxy); /* NULL: no memory */
void courier_change_send(struct courier_change *change);
void courier_change_free(struct courier_change *change); /* accepts NULL */

/*
 * Ends its connections once every gateway shard has drained. Any thread. An unused courier counts as drained, so that a
 * stop needs no new thread. Call this again after the last sender has ended: it may have sent the first letter.
 */
void courier_drain(struct courier *courier);
bool courier_drained(const struct courier *courier); /* any thread */

void courier_stop(struct courier *courier);  /* after the shards' threads; drained */
void courier_close(struct courier *courier); /* NULL is nothing */

#endif
