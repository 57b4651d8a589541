/* See lifecycle.h. Other threads set flags, and the cluster's thread moves through its phases towards them. */
#include "core/why.h"
#include "route/cluster/internal.h"
#include "route/settings/text.h"
#include "store/replica.h"
#include "tls/server.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { RING_ENTRIES = 256, RING_BUFFERS = 32, RING_BUFFER_BYTES = 16384, BACKLOG = 512 };

#define POLL_NS NS_PER_MS
#define DRAIN_POLL_NS (10 * NS_PER_MS)
#define USERS_WAIT_NS (5 * NS_PER_S)
#define HANDLERS_WAIT_NS (250 * NS_PER_MS) /* until a hand-over takes the store from the handlers */
#define CLIENTS_WAIT_NS NS_PER_S           /* for clients to read their last replies and close */

/* ---- phases: each function returns the next one ---- */

static uint64_t in_phase_ns(const struct cluster *cluster)
{
	return cluster_now_ns(cluster) - cluster->life.since_ns;
}

static bool may_close(const struct cluster *cluster)
{
	return cluster->life.drain && cluster->options.shards_drained(cluster->options.context);
}

static void close_socket(struct cluster *cluster, int *socket)
{
	if (*socket >= 0)
		ring_close_socket(cluster->shard.ring, *socket, false);
	*socket = -1;
}

static enum cluster_phase while_silent(struct cluster *cluster)
{
	if (!cluster->life.retire && !cluster->life.drain)
		return cluster->life.speak ? PHASE_BOOTING : PHASE_SILENT;
	close_socket(cluster, &cluster->sockets.datagrams);
	close_socket(cluster, &cluster->sockets.listener);
	return PHASE_RETIRED;
}

static enum cluster_phase while_booting(struct cluster *cluster)
{
	if (!cluster->life.speak || may_close(cluster))
		return PHASE_SILENT;
	if (cluster->storage.boot_durable)
		return PHASE_SPEAKING;
	cluster_commit(cluster);
	return PHASE_BOOTING;
}

static void begin_speaking(struct cluster *cluster)
{
	cluster->life.stopped_users = 0;
	for (const struct cluster_user *user = cluster->users; user < cluster->users_end; user++)
		if (user->start)
			user->start(user->context);
	cluster_tick(cluster);
}

static void begin_draining(struct cluster *cluster)
{
	gossip_set_draining(cluster_gossip(cluster), true);
	cluster_views_refresh(cluster);
	for (const struct cluster_user *user = cluster->users; user < cluster->users_end; user++)
		if (user->drain)
			user->drain(user->context);
}

static enum cluster_phase while_speaking(struct cluster *cluster)
{
	if (cluster->life.drain && !cluster_self(cluster)->draining) {
		begin_draining(cluster);
		return PHASE_SPEAKING;
	}
	return !cluster->life.speak || may_close(cluster) ? PHASE_STOPPING : PHASE_SPEAKING;
}

static enum cluster_stop stop_reason(const struct cluster *cluster)
{
	if (!cluster->life.drain)
		return CLUSTER_STOP_HANDOVER;
	return cluster->life.leave ? CLUSTER_STOP_LEAVE : CLUSTER_STOP_EXIT;
}

/* A payment may have been booked since the node agreed to leave. */
static void begin_stopping(struct cluster *cluster)
{
	if (stop_reason(cluster) != CLUSTER_STOP_LEAVE || !cluster_has_only_copy(cluster))
		return;
	cluster_stay(cluster);
	cluster_say(cluster, LOG_ERROR, "this node stops without leaving, since no other node has its last payment",
		LOG_TEXT("detail", SLICE("Keep its disk. Start it, and let it leave when it reaches a member.")));
}

static enum cluster_phase while_stopping(struct cluster *cluster)
{
	unsigned busy = 0;

	for (const struct cluster_user *user = cluster->users; user < cluster->users_end; user++) {
		uint32_t bit = 1u << (user - cluster->users);

		if (!user->stop || cluster->life.stopped_users & bit)
			continue;
		if (user->stop(user->context, stop_reason(cluster)))
			cluster->life.stopped_users |= bit;
		else
			busy++;
	}
	if (busy && in_phase_ns(cluster) < USERS_WAIT_NS)
		return PHASE_STOPPING;
	if (busy)
		cluster_say(cluster, LOG_WARN, "cluster stops without all confirmations", LOG_INT("waiting", busy));
	return PHASE_FLUSHING;
}

static void begin_flushing(struct cluster *cluster)
{
	if (stop_reason(cluster) != CLUSTER_STOP_HANDOVER)
		cluster_announce_stop(cluster);
	cluster->storage.last_commits = 0;
	cluster_datagrams_cancel(cluster);
	if (cluster->server.accepting.op.in_flight)
		ring_cancel(cluster->shard.ring, &cluster->server.accepting.op);
	if (stop_reason(cluster) == CLUSTER_STOP_HANDOVER)
		cluster_server_hand_over(cluster);
	else
		cluster_server_dismiss(cluster);
}

/* A failed commit is not waited for. This is as safe as a crash, since its records never left this node. */
static enum cluster_phase while_flushing(struct cluster *cluster)
{
	gossip_run(cluster->gossip);
	cluster_commit(cluster);
	if (cluster->storage.committing)
		return PHASE_FLUSHING;
	if (stop_reason(cluster) == CLUSTER_STOP_LEAVE) {
		cluster->life.leave = false;
		gossip_leave(cluster_gossip(cluster));
		return PHASE_FLUSHING;
	}
	if (cluster->server.unanswered && in_phase_ns(cluster) < HANDLERS_WAIT_NS)
		return PHASE_FLUSHING;
	return cluster->datagram_ops || cluster->server.accepting.op.in_flight ? PHASE_FLUSHING : PHASE_SILENT;
}

static enum cluster_phase while_retired(struct cluster *cluster)
{
	return may_close(cluster) && !cluster->server.unanswered ? PHASE_CLOSING : PHASE_RETIRED;
}

static enum cluster_phase while_closing(struct cluster *cluster)
{
	cluster_calls_abort(cluster, 0);
	if (in_phase_ns(cluster) >= CLIENTS_WAIT_NS)
		cluster_server_abort(cluster);
	return list_empty(&cluster->outbound) && list_empty(&cluster->server.connections) ? PHASE_CLOSED
											  : PHASE_CLOSING;
}

static const struct {
	void (*begin)(struct cluster *cluster);
	enum cluster_phase (*next)(struct cluster *cluster);
	bool lasts; /* The phase lasts until a flag changes. */
} phases[] = {
	[PHASE_SILENT] = {.next = while_silent, .lasts = true},
	[PHASE_BOOTING] = {.next = while_booting},
	[PHASE_SPEAKING] = {.begin = begin_speaking, .next = while_speaking, .lasts = true},
	[PHASE_STOPPING] = {.begin = begin_stopping, .next = while_stopping},
	[PHASE_FLUSHING] = {.begin = begin_flushing, .next = while_flushing},
	[PHASE_RETIRED] = {.next = while_retired, .lasts = true},
	[PHASE_CLOSING] = {.begin = cluster_server_dismiss, .next = while_closing},
	[PHASE_CLOSED] = {.lasts = true},
};

/* Changes phase at most once per turn, so that the ring submits what one phase began before the next one ends. */
static void advance(struct timer *timer)
{
	struct cluster *cluster = container_of(timer, struct cluster, life.timer);
	enum cluster_phase phase = cluster->life.phase, next;
	uint64_t now_ns = cluster_now_ns(cluster);

	assert_on_shard(&cluster->shard);
	if (phase == PHASE_CLOSED)
		return;
	next = phases[phase].next(cluster);
	if (next != phase) {
		cluster->life.since_ns = now_ns;
		cluster->life.phase = next;
		if (phases[next].begin)
			phases[next].begin(cluster);
	}
	if (next != phase || !phases[phase].lasts)
		timer_arm(&cluster->shard.timers, timer, now_ns + POLL_NS);
	else if (cluster->life.drain)
		timer_arm(&cluster->shard.timers, timer, now_ns + DRAIN_POLL_NS);
}

/* ---- requests from other threads ---- */

static void on_notified(struct letter *message)
{
	struct cluster_life *life = container_of(message, struct cluster_life, message);

	life->notified = false;
	advance(&life->timer);
}

static void set_flag(struct cluster *cluster, atomic_bool *flag, bool value)
{
	*flag = value;
	if (!atomic_exchange(&cluster->life.notified, true))
		shard_post(&cluster->shard, &cluster->life.message, NULL);
}

void cluster_speak(struct cluster *cluster)
{
	set_flag(cluster, &cluster->life.speak, true);
}

void cluster_pause(struct cluster *cluster)
{
	set_flag(cluster, &cluster->life.speak, false);
}

void cluster_retire(struct cluster *cluster)
{
	set_flag(cluster, &cluster->life.retire, true);
}

void cluster_drain(struct cluster *cluster)
{
	set_flag(cluster, &cluster->life.drain, true);
}

void cluster_leave(struct cluster *cluster)
{
	cluster->life.leave = true;
}

void cluster_stay(struct cluster *cluster)
{
	cluster->life.leave = false;
}

void cluster_note_only_copy(struct cluster *cluster, bool has_only_copy)
{
	cluster->life.has_only_copy = has_only_copy;
}

bool cluster_has_only_copy(const struct cluster *cluster)
{
	return cluster->life.has_only_copy;
}

bool cluster_speaks(const struct cluster *cluster)
{
	enum cluster_phase phase = cluster->life.phase;

	return phase >= PHASE_SPEAKING && phase <= PHASE_FLUSHING;
}

bool cluster_paused(const struct cluster *cluster)
{
	return cluster->life.phase == PHASE_SILENT;
}

bool cluster_drained(const struct cluster *cluster)
{
	return !cluster->shard.running || cluster->life.phase == PHASE_CLOSED;
}

struct cluster_sockets cluster_sockets(const struct cluster *cluster)
{
	return cluster->sockets;
}

/* ---- opening and closing ---- */

static int open_sockets(struct cluster *cluster, char *why, size_t why_bytes)
{
	struct cluster_sockets *sockets = &cluster->sockets;
	char address[ADDRESS_TEXT_BYTES];
	int rc;

	if (sockets->datagrams < 0)
		sockets->datagrams = ring_bind_datagrams(cluster->shard.ring, &cluster->bound);
	if (sockets->listener < 0)
		sockets->listener = ring_listen(cluster->shard.ring, &cluster->bound, BACKLOG, false);
	rc = sockets->datagrams < 0 ? sockets->datagrams : sockets->listener;
	if (rc >= 0)
		return 0;
	format_address(&cluster->bound, address);
	snprintf(why, why_bytes, "cannot listen on cluster.bind %s (%s): %s", address,
		sockets->datagrams < 0 ? "UDP" : "TCP", strerror(-rc));
	return rc;
}

/* The kernel closes a killed process's ring, and the sockets that it waits on, a moment after the process has gone. */
static int open_sockets_patiently(struct cluster *cluster, char *why, size_t why_bytes)
{
	enum { TRIES = 100, TRY_AGAIN_MS = 10 };
	int rc = open_sockets(cluster, why, why_bytes);

	for (unsigned tries = 1; rc == -EADDRINUSE && tries < TRIES; tries++) {
		nanosleep(&(struct timespec){.tv_nsec = TRY_AGAIN_MS * NS_PER_MS}, NULL);
		rc = open_sockets(cluster, why, why_bytes);
	}
	return rc;
}

static int open_tls(struct cluster *cluster)
{
	if (!CONFIG(TLS))
		return -ENOTSUP;
	cluster->server.tls.server = tls_psk_server(&cluster->psk);
	cluster->target.client = tls_psk_client(&cluster->psk);
	if (!cluster->server.tls.server || !cluster->target.client)
		return -ENOMEM;
	return tls_worker_open(&cluster->server.tls.worker, &cluster->shard);
}

static int open_parts(struct cluster *cluster, char *why, size_t why_bytes)
{
	int rc = replica_open(&cluster->storage.replica, cluster->options.store, &cluster->shard, why, why_bytes);

	if (rc < 0)
		return rc;
	snprintf(why, why_bytes, "out of memory");
	if (cluster->options.log) {
		cluster->log = log_writer_open(cluster->options.log);
		rc = cluster->log ? 0 : -ENOMEM;
	}
	if (rc == 0)
		rc = cluster_gossip_open(cluster);
	if (rc == 0)
		rc = cluster_seeds_open(cluster);
	if (rc == 0)
		rc = cluster_config_open(cluster);
	if (rc == 0)
		rc = cluster_voters_open(cluster);
	return rc == 0 ? open_tls(cluster) : rc;
}

/* Gossip's timers count from here, however long the loading took. */
static void on_start(struct shard *shard)
{
	shard->now_ns = clock_monotonic_ns();
	gossip_start(cluster_gossip(container_of(shard, struct cluster, shard)));
}

int cluster_open(struct cluster **cluster, const struct cluster_options *options, char *why, size_t why_bytes)
{
	struct cluster *made = calloc(1, sizeof(*made));
	struct shard_options shard = {.name = "cluster",
		.cpu = -1,
		.on_start = on_start,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = options->ring_without}};
	int rc;

	snprintf(why, why_bytes, "out of memory");
	rand_system(&shard.seed, sizeof(shard.seed));
	rc = made ? shard_open(&made->shard, &shard, why, why_bytes) : -ENOMEM;
	if (rc < 0) {
		free(made);
		return rc;
	}
	*cluster = made;
	made->options = *options;
	made->users_end = made->users;
	made->bound = options->settings->bind;
	made->sockets = options->inherited ? *options->inherited : (struct cluster_sockets){-1, -1};
	made->life.message.open = on_notified;
	timer_init(&made->life.timer, advance);
	list_init(&made->outbound);
	list_init(&made->server.connections);
	unknown_peers_init(&made->server.unknown_peers, shard.seed);
	return open_parts(made, why, why_bytes);
}

static int load_row(void *gossip, struct slice key, struct slice value)
{
	return gossip_load(gossip, key, value);
}

/* Beside an outdated member this node would stay joining, whereas its predecessor serves. */
static int check_take_over(const struct gossip *gossip, char *why, size_t why_bytes)
{
	for (size_t i = 0; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (gossip_is_live(member) && gossip_is_outdated(member))
			return fail_why(-ENOTSUP, why, why_bytes,
				"node %s runs a release before " GOSSIP_OLDEST_RELEASE
				": bring every node to " GOSSIP_OLDEST_RELEASE
				" first, or stop all nodes and upgrade them together",
				member->is.name);
	}
	return 0;
}

int cluster_start(struct cluster *cluster, struct resolver *resolver, char *why, size_t why_bytes)
{
	int rc = replica_load(cluster->storage.replica, load_row, cluster->gossip);

	if (rc < 0)
		return fail_why(rc, why, why_bytes, "the cluster's records cannot be read: %s", strerror(-rc));
	rc = cluster->options.takes_over ? check_take_over(cluster->gossip, why, why_bytes) : 0;
	if (rc < 0)
		return rc;
	cluster_views_refresh(cluster);
	cluster->resolver = resolver;
	rc = open_sockets_patiently(cluster, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = shard_start(&cluster->shard);
	cluster->life.has_started = rc == 0;
	if (rc < 0)
		snprintf(why, why_bytes, "cannot start the cluster's thread: %s", strerror(-rc));
	return rc;
}

void cluster_stop(struct cluster *cluster)
{
	shard_end(&cluster->shard);
	if (!cluster->life.has_started) /* what was posted before a start that failed frees itself when it is opened */
		mailbox_open_all(&cluster->shard.mailbox);
}

void cluster_close(struct cluster *cluster)
{
	if (!cluster)
		return;
	if (cluster->gossip)
		gossip_close(cluster->gossip);
	if (CONFIG(TLS)) {
		tls_worker_close(cluster->server.tls.worker);
		tls_server_give(&cluster->server.tls.server);
		tls_target_fini(&cluster->target);
	}
	cluster_voters_close(cluster);
	cluster_config_close(cluster);
	cluster_views_free(cluster);
	replica_close(cluster->storage.replica);
	shard_close(&cluster->shard);
	free(cluster->seeds);
	free(cluster);
}
