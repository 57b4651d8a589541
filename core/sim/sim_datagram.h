/* UDP in the simulated world. A datagram is lost if its path is cut (sim_path_cut) when it leaves or arrives. */
#ifndef CORE_SIM_DATAGRAM_H
#define CORE_SIM_DATAGRAM_H

#include "core/sim/sim.h"
#include "core/slice.h"

/* One direction between two hosts. sim_calm() clears everything but `delay_ns`. */
struct sim_link {
	uint64_t delay_ns;        /* added to the world's delay; applies to TCP too */
	uint64_t jitter_ns;       /* the most extra delay per datagram, which reorders them */
	uint32_t loss, duplicate; /* per 65,536 datagrams */
};

/* A link starts zeroed. The scenario may change it at any time. */
struct sim_link *sim_link(struct sim_host *from, struct sim_host *to);

struct sim_datagram {
	struct sim_host *from, *to; /* `to` is NULL when no host has the address */
	uint16_t from_port, to_port;
	struct slice bytes;
};

/* Sees each datagram that a process sends, before any fault. Returns false to drop the datagram. */
typedef bool sim_datagram_tap(void *context, const struct sim_datagram *datagram);
void sim_tap_datagrams(struct sim *sim, sim_datagram_tap *tap, void *context);

/* Delivers a copy after exactly `delay_ns`, bypassing the tap and the link's faults. */
void sim_datagram_inject(const struct sim_datagram *datagram, uint64_t delay_ns);

#endif
