/* UDP in the simulated world. A datagram is lost if its path is cut (sim_path_cut) when it leaves or arrives. */
#ifndef CORE_SIM_DATAGRAM_H
#define CORE_SIM_DATAGRAM_H

#include "core/sim/sim.h"
#include "core/slice.h"

/* Of one direction between two hosts. sim_calm() clears all but `delay_ns`. */
struct sim_link {
	uint64_t delay_ns;        /* on top of the world's own; of TCP too */
	uint64_t jitter_ns;       /* each datagram waits up to so much longer, which reorders them */
	uint32_t loss, duplicate; /* of 65,536 datagrams */
};

/* All zero at first. The scenario changes it as it goes. */
struct sim_link *sim_link(struct sim_host *from, struct sim_host *to);

struct sim_datagram {
	struct sim_host *from, *to; /* `to` is NULL when no host has the address */
	uint16_t from_port, to_port;
	struct slice bytes;
};

/* Sees each datagram that a process sends, before any fault. False drops it. */
typedef bool sim_datagram_tap(void *context, const struct sim_datagram *datagram);
void sim_tap_datagrams(struct sim *sim, sim_datagram_tap *tap, void *context);

/* A copy arrives after exactly `delay_ns`, past the tap and the link's faults. */
void sim_datagram_inject(const struct sim_datagram *datagram, uint64_t delay_ns);

#endif
