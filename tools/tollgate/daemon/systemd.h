/* Notifies a service manager by the protocol of sd_notify(3). Without one, every call does nothing. */
#ifndef TOOLS_TOLLGATE_DAEMON_SYSTEMD_H
#define TOOLS_TOLLGATE_DAEMON_SYSTEMD_H

#include "route/gateway/gateway.h"

struct systemd {
	int fd; /* kept open, for when descriptors run out */
	struct sockaddr_un address;
	socklen_t address_bytes; /* 0: nobody listens */
	uint64_t watchdog_ns;    /* 0: none */
	uint64_t probe_after_ns;
	struct systemd_probe {
		struct letter message;
		atomic_bool pending;
	} probes[SETTINGS_SHARDS_MAX];
};

/* Takes zeroed memory; call before any thread starts. Leaves the environment fit for a successor. */
void systemd_open(struct systemd *systemd);
void systemd_notify(const struct systemd *systemd, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Feeds the watchdog as long as every shard's loop runs. Call several times a second. */
void systemd_tick(struct systemd *systemd, struct gateway *gateway);

/* Call around work that keeps the control thread from ticking. The watchdog's timeout is longer in between. */
void systemd_set_busy(const struct systemd *systemd, bool busy);

/* Returns the number of activated sockets, which begin at SYSTEMD_FIRST_SOCKET. Only the first call reports them. */
enum { SYSTEMD_FIRST_SOCKET = 3 };
unsigned systemd_take_sockets(void);

bool systemd_started_us(void);

#endif
