#include "core/tcp_options.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* A model may reason in silence for longer than a NAT gateway remembers a connection: 240 s at Azure, 350 s at AWS. */
enum { KEEPALIVE_IDLE_S = 60 };
/* A stream may be silent for ten minutes, so only these probes find a dead peer sooner: after two minutes. */
enum { KEEPALIVE_INTERVAL_S = 10, KEEPALIVE_PROBES = 6 };

const struct tcp_option tcp_options[TCP_OPTION_COUNT] = {
	{IPPROTO_TCP, TCP_NODELAY, 1},
	{IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S},
	{IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S},
	{IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES},
	{SOL_SOCKET, SO_KEEPALIVE, 1},
};

int tcp_options_set(int socket)
{
	for (const struct tcp_option *option = tcp_options; option < tcp_options + TCP_OPTION_COUNT; option++)
		if (setsockopt(socket, option->level, option->name, &option->value, sizeof(option->value)) < 0)
			return -errno;
	return 0;
}

int tcp_congestion_try(const char *name, char got[static TCP_CONGESTION_BYTES])
{
	int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), rc;
	socklen_t bytes = TCP_CONGESTION_BYTES - 1;

	memset(got, 0, TCP_CONGESTION_BYTES);
	if (probe < 0)
		return -errno;
	rc = setsockopt(probe, IPPROTO_TCP, TCP_CONGESTION, name, (socklen_t)strlen(name)) < 0 ? -errno : 0;
	getsockopt(probe, IPPROTO_TCP, TCP_CONGESTION, got, &bytes);
	close(probe);
	return rc;
}
