#include "tools/tollgate/daemon/systemd.h"

#include "core/clock.h"
#include "tools/tollgate/client/channel.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { PROBES_A_PERIOD = 4, SOCKETS_MAX = 4096, BUSY_S = 600 };

/* Returns 0 if the variable is unset or not a number. */
static uint64_t variable(const char *name)
{
	const char *value = getenv(name);
	char *end = NULL;
	uint64_t number = value ? strtoull(value, &end, 10) : 0;

	return end && *end ? 0 : number;
}

static bool names_us(const char *name)
{
	return variable(name) == (uint64_t)getpid();
}

bool systemd_started_us(void)
{
	return names_us("SYSTEMD_EXEC_PID");
}

unsigned systemd_take_sockets(void)
{
	uint64_t count = names_us("LISTEN_PID") ? variable("LISTEN_FDS") : 0;

	unsetenv("LISTEN_PID");
	unsetenv("LISTEN_FDS");
	unsetenv("LISTEN_FDNAMES");
	return count < SOCKETS_MAX ? (unsigned)count : SOCKETS_MAX;
}

void systemd_open(struct systemd *systemd)
{
	const char *path = getenv("NOTIFY_SOCKET");
	size_t bytes = path ? strlen(path) : 0;

	if (bytes == 0 || bytes >= sizeof(systemd->address.sun_path))
		return;
	systemd->address.sun_family = AF_UNIX;
	memcpy(systemd->address.sun_path, path, bytes);
	if (path[0] == '@')
		systemd->address.sun_path[0] = '\0';
	systemd->address_bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + bytes);
	if (getenv("WATCHDOG_PID") && !names_us("WATCHDOG_PID"))
		unsetenv("WATCHDOG_USEC");
	unsetenv("WATCHDOG_PID");
	systemd->watchdog_ns = variable("WATCHDOG_USEC") * 1000;
	systemd->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	channel_set_timeout(systemd->fd, 1);
}

/* Errors are ignored: the service manager sees a lost message as a timeout. */
void systemd_notify(const struct systemd *systemd, const char *format, ...)
{
	char text[1024];
	va_list arguments;

	if (!systemd->address_bytes)
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	sendto(systemd->fd, text, strlen(text), MSG_NOSIGNAL, (const struct sockaddr *)&systemd->address,
		systemd->address_bytes);
}

/* A reload, a backup's checkpoint and the handover of the store extend the watchdog's timeout by ten minutes. */
void systemd_set_busy(const struct systemd *systemd, bool busy)
{
	if (systemd->watchdog_ns)
		systemd_notify(
			systemd, "WATCHDOG_USEC=%llu", (systemd->watchdog_ns + (busy ? BUSY_S * NS_PER_S : 0)) / 1000);
}

static void on_probe(struct letter *message)
{
	atomic_store(&container_of(message, struct systemd_probe, message)->pending, false);
}

void systemd_tick(struct systemd *systemd, struct gateway *gateway)
{
	const struct services *services = &gateway->services;

	if (!systemd->watchdog_ns || clock_monotonic_ns() < systemd->probe_after_ns)
		return;
	for (unsigned i = 0; i < services->shard_count; i++)
		if (atomic_load(&systemd->probes[i].pending))
			return;
	systemd_notify(systemd, "WATCHDOG=1");
	systemd->probe_after_ns = clock_monotonic_ns() + systemd->watchdog_ns / PROBES_A_PERIOD;
	for (unsigned i = 0; i < services->shard_count; i++) {
		systemd->probes[i].message.open = on_probe;
		atomic_store(&systemd->probes[i].pending, true);
		shard_post(atomic_load(&services->workers[i])->shard, &systemd->probes[i].message, NULL);
	}
}
