#include "core/tcp_options.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

/* A model may reason in silence for longer than a NAT gateway remembers a connection: 240 s at Azure, 350 s at AWS. */
enum { KEEPALIVE_IDLE_S = 60 };

const struct tcp_option tcp_options[TCP_OPTION_COUNT] = {
	{IPPROTO_TCP, TCP_NODELAY, 1},
	{IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S},
	{SOL_SOCKET, SO_KEEPALIVE, 1},
};

int tcp_options_set(int socket)
{
	for (const struct tcp_option *option = tcp_options; option < tcp_options + TCP_OPTION_COUNT; option++)
		if (setsockopt(socket, option->level, option->name, &option->value, sizeof(option->value)) < 0)
			return -errno;
	return 0;
}
