/* The new process's side of a hand-over: see predecessor.c. */
#include "tools/tollgate/daemon/control.h"

#include "route/gateway/handover.h"
#include "store/disk.h"
#include "store/recovery.h"
#include "store/schema.h"
#include "tools/tollgate/daemon/listeners.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

static void keep_cluster_socket(int *kept, int fd, const struct cluster_settings *cluster)
{
	struct sockaddr_storage bound = {0};
	socklen_t bytes = sizeof(bound);

	if (cluster->enabled && getsockname(fd, (struct sockaddr *)&bound, &bytes) == 0 &&
		memcmp(&bound, &cluster->bind, bytes) == 0)
		*kept = fd;
	else
		close(fd);
}

static int keep_descriptor(
	struct control *control, struct message *message, const struct settings *settings, char *why, size_t why_bytes)
{
	int fd = message->fd, rc;

	message->fd = -1;
	snprintf(why, why_bytes, "out of memory");
	switch (message->body.data[0]) {
	case DESCRIPTOR_ACCOUNTS:
		control->accounts_fd = fd;
		return 0;
	case DESCRIPTOR_CONTROL:
		control->listener = fd;
		return 0;
	case DESCRIPTOR_CLUSTER_DATAGRAMS:
		keep_cluster_socket(&control->cluster_sockets.datagrams, fd, &settings->cluster);
		return 0;
	case DESCRIPTOR_CLUSTER_LISTENER:
		keep_cluster_socket(&control->cluster_sockets.listener, fd, &settings->cluster);
		return 0;
	case DESCRIPTOR_CLIENT_RELAY:
		return listeners_add(&control->sockets, fd, SOCKET_CLIENT_RELAY);
	case DESCRIPTOR_ADMIN_RELAY:
		return listeners_add(&control->sockets, fd, SOCKET_ADMIN_RELAY);
	default:
		rc = listeners_adopt(&control->sockets, fd, settings, why, why_bytes);
		return rc == -ENOENT ? 0 : rc; /* the address is no longer configured */
	}
}

int successor_prepare(struct control *control, const struct settings *settings, char *why, size_t why_bytes)
{
	const struct store_versions versions = {SCHEMA_VERSION, RECEIPT_VERSION};
	int rc = 0;

	control->predecessor = channel_dial(control->data_dir, 2 * HANDOVER_TIMEOUT_S, why, why_bytes);
	if (control->predecessor < 0)
		return control->predecessor;
	/* Here and below, a send that fails shows in the receive after it. */
	channel_send(control->predecessor, MESSAGE_TAKE_OVER, slice_of((const char *)&versions, sizeof(versions)), -1);
	while (rc == 0 && control->listener < 0) {
		struct message message;

		rc = channel_expect(control->predecessor, MESSAGE_DESCRIPTOR, &message, why, why_bytes);
		if (rc == 0)
			rc = keep_descriptor(control, &message, settings, why, why_bytes);
		message_fini(&message);
	}
	if (rc == 0)
		rc = listeners_try(&control->sockets, settings, why, why_bytes);
	if (rc == 0)
		rc = listeners_complete(&control->sockets, settings, control->shard_count, why, why_bytes);
	if (rc == 0 && settings->disk.durability != DURABILITY_RELAXED)
		rc = recovery_prepare(control->data_dir, control->shard_count, CONFIG_JOURNAL_BYTES, why, why_bytes);
	return rc;
}

static int step(struct control *control, enum message_type type, char *why, size_t why_bytes)
{
	struct message message;
	int rc;

	channel_send(control->predecessor, type, SLICE_NONE, -1);
	rc = channel_expect(control->predecessor, MESSAGE_OK, &message, why, why_bytes);
	message_fini(&message);
	return rc;
}

/* A process that was killed may close its connection before it releases its lock. */
static int wait_for_lock(const char *data_dir, char *why, size_t why_bytes)
{
	enum { TRIES = 500, TRY_AGAIN_MS = 10 };
	struct disk_lock *lock;
	int rc = disk_lock(&lock, data_dir, false, why, why_bytes);

	for (unsigned tries = 1; rc == -EBUSY && tries < TRIES; tries++) {
		poll(NULL, 0, TRY_AGAIN_MS);
		rc = disk_lock(&lock, data_dir, false, why, why_bytes);
	}
	if (rc == 0)
		disk_unlock(lock);
	return rc;
}

int successor_take_store(struct control *control, char *why, size_t why_bytes)
{
	int rc = step(control, MESSAGE_PREPARED, why, why_bytes);

	control->inherits_accounts = rc == 0;
	return rc == -ECONNRESET ? wait_for_lock(control->data_dir, why, why_bytes) : rc;
}

/* This process has the store's lock, so it serves whatever has become of its predecessor. */
void successor_serve(struct control *control)
{
	char text[256];

	if (step(control, MESSAGE_READY, text, sizeof(text)) < 0)
		run_say(control->config, LOG_WARN, "tollgate: warning: taking over all the same: %s", text);
	handover_accept(control->gateway);
	snprintf(text, sizeof(text), "tollgate %s serves as process %d", tollgate_version, (int)getpid());
	if (control->report >= 0)
		channel_send(control->report, MESSAGE_OK, slice_of_string(text), -1);
	close_descriptor(&control->predecessor);
	close_descriptor(&control->report);
}
