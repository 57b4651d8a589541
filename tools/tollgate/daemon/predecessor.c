/*
 * The old process's side of a hand-over.
 *
 *   successor            predecessor
 *   TAKE_OVER   ->
 *               <-       DESCRIPTOR, for each socket
 *   PREPARED    ->       stops accepting, releases the store
 *               <-       OK
 *   READY       ->       retires
 *               <-       OK, and the successor accepts
 *
 * Until READY the successor has served nobody, so the predecessor can take the store back. Where either loses track of
 * the other, the store's lock decides who serves.
 */
#include "tools/tollgate/daemon/control.h"

#include "core/clock.h"
#include "route/gateway/handover.h"
#include "store/schema.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

enum { TICK_MS = 10, WHY_BYTES = 512 };

static const char *obstacle(const struct control *control)
{
	if (atomic_load(&control->gateway->services.drain_announced))
		return "the gateway is draining";
	if (control->backup >= 0)
		return "a backup is under way";
	if (!control->accounts)
		return "the gateway could not get shared memory when it started";
	if (getpid() == 1)
		return "the gateway is its container's first process, and its exit would stop the container";
	if (systemd_started_us() && !control->systemd.address_bytes)
		return "the gateway's systemd unit needs Type=notify, or it would stop with the old process";
	return NULL;
}

void predecessor_launch(struct control *control, struct control_request *request)
{
	const char *why = obstacle(control);

	if (!why && launcher_launch(&control->launcher, request->channel) < 0)
		why = "the gateway's launcher is not running: start `tollgate run --take-over` yourself";
	if (why)
		channel_refuse(request->channel, why);
}

/* A store that was migrated could not be taken back, and an older program could not read this one's receipts. */
static const char *mismatch(const struct control_request *request)
{
	struct store_versions theirs = {0};

	if (request->message.body.size == sizeof(theirs))
		memcpy(&theirs, request->message.body.data, sizeof(theirs));
	if (theirs.schema != SCHEMA_VERSION || theirs.receipt < RECEIPT_VERSION)
		return "the running gateway (" TOLLGATE_VERSION
		       ") has a different store format: this change needs a restart";
	return request->peer.uid == geteuid() ? NULL : "the new process has to run as the gateway's user";
}

static int send_descriptor(int channel, enum descriptor_kind kind, int fd)
{
	return channel_send(channel, MESSAGE_DESCRIPTOR, slice_of(&(char){(char)kind}, 1), fd);
}

static enum descriptor_kind kind_of(const struct gateway_socket *socket)
{
	if (socket->listener >= 0)
		return DESCRIPTOR_LISTENER;
	return socket->listener == SOCKET_CLIENT_RELAY ? DESCRIPTOR_CLIENT_RELAY : DESCRIPTOR_ADMIN_RELAY;
}

/* What other nodes send during the hand-over waits in these sockets. */
static int send_cluster_sockets(int channel, struct cluster_sockets sockets)
{
	int rc = send_descriptor(channel, DESCRIPTOR_CLUSTER_DATAGRAMS, sockets.datagrams);

	return rc < 0 ? rc : send_descriptor(channel, DESCRIPTOR_CLUSTER_LISTENER, sockets.listener);
}

static int send_descriptors(const struct control *control, int channel, char why[static WHY_BYTES])
{
	int rc = send_descriptor(channel, DESCRIPTOR_ACCOUNTS, control->accounts_fd);

	for (unsigned i = 0; rc == 0 && i < control->sockets.count; i++)
		rc = send_descriptor(channel, kind_of(&control->sockets.all[i]), control->sockets.all[i].fd);
	if (CONFIG(CLUSTER) && rc == 0 && control->gateway->services.cluster)
		rc = send_cluster_sockets(channel, cluster_sockets(control->gateway->services.cluster));
	if (rc == 0)
		rc = send_descriptor(channel, DESCRIPTOR_CONTROL, control->listener);
	if (rc < 0)
		snprintf(why, WHY_BYTES, "cannot pass the sockets on: %s", strerror(-rc));
	return rc;
}

/* Waits a moment, without starving the log or the watchdog. Returns true if `channel` is readable. */
static bool tick(struct control *control, int channel)
{
	log_flush(control->gateway->log);
	systemd_tick(&control->systemd, control->gateway);
	return poll(&(struct pollfd){.fd = channel, .events = POLLIN}, 1, TICK_MS) > 0;
}

/* A successor that hangs may hold the store's lock, so it is killed. Its pid is 0 in another namespace. */
static int await(struct control *control, const struct control_request *request, enum message_type type,
	char why[static WHY_BYTES])
{
	uint64_t deadline_ns = clock_monotonic_ns() + HANDOVER_TIMEOUT_S * NS_PER_S;
	struct message message;
	int rc;

	while (!tick(control, request->channel)) {
		if (clock_monotonic_ns() < deadline_ns)
			continue;
		if (request->peer.pid > 0)
			tgkill(request->peer.pid, request->peer.pid, SIGKILL);
		snprintf(why, WHY_BYTES, "the new process was not ready after %d s", HANDOVER_TIMEOUT_S);
		return -ETIMEDOUT;
	}
	rc = channel_expect(request->channel, type, &message, why, WHY_BYTES);
	message_fini(&message);
	return rc;
}

static void retire(struct control *control, struct handover *handover)
{
	close_descriptor(&control->listener);
	handover_retire(handover, retired_forward_kept, control);
	launcher_close(&control->launcher);
}

/* Without the store this process drains and fails, so that its supervisor starts another. */
static void reclaim(struct control *control, struct handover *handover)
{
	uint64_t deadline_ns = clock_monotonic_ns() + HANDOVER_TIMEOUT_S * NS_PER_S;
	char why[WHY_BYTES];
	int rc;

	while ((rc = handover_reclaim(handover, why, sizeof(why))) == -EBUSY && clock_monotonic_ns() < deadline_ns)
		tick(control, -1);
	if (rc == 0)
		return;
	run_say(control->config, LOG_ERROR, "tollgate: cannot take the store back: %s", why);
	control->failed = control->must_drain = true;
	retire(control, handover);
}

static int hand_over(struct control *control, const struct control_request *request, char why[static WHY_BYTES])
{
	struct handover handover = {.gateway = control->gateway};
	int rc = send_descriptors(control, request->channel, why);

	if (rc == 0)
		rc = await(control, request, MESSAGE_PREPARED, why);
	if (rc < 0)
		return rc;
	systemd_set_busy(&control->systemd, true);
	rc = handover_release(&handover, why, WHY_BYTES);
	systemd_set_busy(&control->systemd, false);
	if (rc < 0)
		return rc;
	channel_send(request->channel, MESSAGE_OK, SLICE_NONE, -1); /* a failure shows in await() */
	rc = await(control, request, MESSAGE_READY, why);
	if (rc < 0) {
		reclaim(control, &handover);
		return rc;
	}
	systemd_notify(&control->systemd, "MAINPID=%d", (int)request->peer.pid);
	control->systemd.address_bytes = 0; /* the successor notifies from now on */
	channel_send(request->channel, MESSAGE_OK, SLICE_NONE, -1);
	retire(control, &handover);
	run_say(control->config, LOG_INFO,
		"tollgate: process %d has handed over to process %d in %llu ms, and finishes its calls", (int)getpid(),
		(int)request->peer.pid, (clock_monotonic_ns() - handover.paused_ns) / NS_PER_MS);
	return 0;
}

void predecessor_hand_over(struct control *control, struct control_request *request)
{
	const char *refusal = obstacle(control);
	char why[WHY_BYTES];

	if (!refusal)
		refusal = mismatch(request);
	if (!refusal && hand_over(control, request, why) < 0)
		refusal = why;
	if (refusal) {
		channel_refuse(request->channel, refusal);
		run_say(control->config, LOG_ERROR, "tollgate: not handed over to process %d: %s",
			(int)request->peer.pid, refusal);
	}
}
