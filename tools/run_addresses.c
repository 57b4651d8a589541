/*
 * Shards share each address among them (SO_REUSEPORT), and so would a second gateway: each would get a part of the
 * calls, by mistake more often than by wish. So each address is first asked for alone.
 */
#include "tools/run_addresses.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "core/clock.h"
#include "core/ring.h"
#include "route/settings/settings_text.h"

enum {
	/* A process that was killed is gone before its sockets are: the kernel closes those of an io_uring afterwards.
	 */
	TRIES = 100,
	TRY_AGAIN_MS = 10,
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

static int try_address(const struct sockaddr_storage *address, char *why, size_t why_bytes)
{
	char text[ADDRESS_TEXT_BYTES];
	int rc = try_patiently(address);

	if (rc == 0)
		return 0;
	format_address(address, text);
	if (rc == -EADDRINUSE)
		snprintf(why, why_bytes, "%s is in use by another process", text);
	else
		snprintf(why, why_bytes, "cannot listen on %s: %s", text, strerror(-rc));
	return rc;
}

int run_addresses_try(const struct settings *settings, char *why, size_t why_bytes)
{
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < settings_listener_total(settings); i++)
		rc = try_address(&settings_listener(settings, i)->address, why, why_bytes);
	return rc;
}
