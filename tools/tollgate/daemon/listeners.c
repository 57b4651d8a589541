/*
 * Shards share each address (SO_REUSEPORT), and so would a second gateway, which would get a part of the calls, most
 * likely by mistake. So each address is first bound exclusively as a test.
 */
#include "tools/tollgate/daemon/listeners.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/clock.h"
#include "core/ring/ring.h"
#include "core/tcp_options.h"
#include "core/why.h"
#include "route/settings/text.h"

enum {
	/* A process that was killed is gone before its sockets are: the kernel closes those of an io_uring afterwards.
	 */
	TRIES = 100,
	TRY_AGAIN_MS = 10,
	BACKLOG = 4096,
};

static int try_patiently(const struct sockaddr_storage *address)
{
	static const struct timespec pause = {.tv_nsec = TRY_AGAIN_MS * (long)NS_PER_MS};
	int rc = ring_try_address(address);

	for (unsigned tries = 1; rc == -EADDRINUSE && tries < TRIES; tries++) {
		nanosleep(&pause, NULL);
		rc = ring_try_address(address);
	}
	return rc;
}

static int explain(int rc, const struct sockaddr_storage *address, char *why, size_t why_bytes)
{
	char text[ADDRESS_TEXT_BYTES];

	if (rc == 0)
		return 0;
	format_address(address, text);
	if (rc == -EADDRINUSE)
		snprintf(why, why_bytes, "%s is in use by another process", text);
	else
		snprintf(why, why_bytes, "cannot listen on %s: %s", text, strerror(-rc));
	return rc;
}

static bool has_socket(const struct gateway_sockets *sockets, int listener)
{
	for (unsigned i = 0; i < sockets->count; i++)
		if (sockets->all[i].listener == listener)
			return true;
	return false;
}

int listeners_try(const struct gateway_sockets *sockets, const struct settings *settings, char *why, size_t why_bytes)
{
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < settings_listener_total(settings); i++) {
		const struct sockaddr_storage *address = &settings_listener(settings, i)->address;

		if (!has_socket(sockets, (int)i))
			rc = explain(try_patiently(address), address, why, why_bytes);
	}
	return rc;
}

int listeners_add(struct gateway_sockets *sockets, int fd, int listener)
{
	struct gateway_socket *all = reallocarray(sockets->all, sockets->count + 1, sizeof(*all));

	if (!all) {
		close(fd);
		return -ENOMEM;
	}
	all[sockets->count++] = (struct gateway_socket){.fd = fd, .listener = listener};
	sockets->all = all;
	return 0;
}

/* Accepted connections inherit the listener's TCP options. */
static bool prepare_inherited(int fd, struct sockaddr_storage *address)
{
	socklen_t address_bytes = sizeof(*address), flag_bytes = sizeof(int);
	int listens = 0;

	return getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &flag_bytes) == 0 && listens &&
	       tcp_options_set(fd) == 0 && getsockname(fd, (struct sockaddr *)address, &address_bytes) == 0;
}

int listeners_adopt(
	struct gateway_sockets *sockets, int fd, const struct settings *settings, char *why, size_t why_bytes)
{
	struct sockaddr_storage address = {0};
	char text[ADDRESS_TEXT_BYTES], configured[ADDRESS_TEXT_BYTES];

	if (!prepare_inherited(fd, &address))
		return fail_why(
			-ENOTSOCK, why, why_bytes, "the inherited descriptor %d is not a listening TCP socket", fd);
	format_address(&address, text);
	for (unsigned i = 0; i < settings_listener_total(settings); i++) {
		format_address(&settings_listener(settings, i)->address, configured);
		if (strcmp(text, configured) == 0)
			return explain(listeners_add(sockets, fd, (int)i), &address, why, why_bytes);
	}
	snprintf(why, why_bytes, "the inherited socket on %s is neither in `listen` nor admin.address", text);
	close(fd);
	return -ENOENT;
}

/*
 * Closing a socket resets the connections in its queue. So all inherited sockets stay in use, and further shards share
 * them: a new socket would lose its queue if this process failed to start.
 */
static int spread(struct gateway_sockets *sockets, int listener, unsigned shard_count)
{
	unsigned count = 0;
	int rc = 0;

	for (unsigned i = 0; i < sockets->count; i++)
		count += sockets->all[i].listener == listener;
	for (unsigned i = 0, next = 0; rc == 0 && i < sockets->count; i++) {
		int copy;

		if (sockets->all[i].listener != listener)
			continue;
		sockets->all[i].shard = next++ % shard_count;
		if (count++ >= shard_count)
			continue;
		copy = fcntl(sockets->all[i].fd, F_DUPFD_CLOEXEC, 0);
		rc = copy < 0 ? -errno : listeners_add(sockets, copy, listener);
	}
	return rc;
}

static int open_own(
	struct gateway_sockets *sockets, int listener, const struct sockaddr_storage *address, unsigned shard_count)
{
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < shard_count; i++) {
		int fd = ring_listen(NULL, address, BACKLOG, true);

		rc = fd < 0 ? fd : listeners_add(sockets, fd, listener);
	}
	return rc;
}

int listeners_complete(struct gateway_sockets *sockets, const struct settings *settings, unsigned shard_count,
	char *why, size_t why_bytes)
{
	int total = (int)settings_listener_total(settings), rc = 0;

	for (int i = 0; rc == 0 && i < total; i++) {
		const struct sockaddr_storage *address = &settings_listener(settings, (unsigned)i)->address;

		if (!has_socket(sockets, i))
			rc = explain(open_own(sockets, i, address, shard_count), address, why, why_bytes);
	}
	for (int i = SOCKET_ADMIN_RELAY; rc == 0 && i < total; i++) {
		rc = spread(sockets, i, shard_count);
		if (rc < 0)
			snprintf(why, why_bytes, "cannot share a socket among the worker threads: %s", strerror(-rc));
	}
	return rc;
}
