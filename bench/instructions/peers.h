/* The simulated clients and provider around the measured gateway. They send fixed bytes and check each response. */
#ifndef BENCH_INSTRUCTIONS_PEERS_H
#define BENCH_INSTRUCTIONS_PEERS_H

#include "bench/agent/traffic.h"
#include "core/sim/sim.h"

enum { CLIENT_COUNT = 16, AGENT_COUNT = 2, INBOX_BYTES = 1 << 20 };

struct client_request {
	const char *path, *key, *body;
	const char *answer_end;   /* text that only a complete response has */
	struct agent_shape agent; /* takes the place of `body` if it has turns */
	bool paced;               /* each event of the answer to an agent has its own write */
};

struct peer {
	struct sim_peer socket;
	struct bench_peers *peers;
	struct sim_event next_event; /* the next event of the provider's stream */
	unsigned events_left;
	size_t inbox_bytes;
	char inbox[INBOX_BYTES]; /* NUL-terminated */
};

struct bench_peers {
	struct sim *sim;
	struct sim_listener listener;
	struct peer clients[CLIENT_COUNT], upstreams[CLIENT_COUNT + 1 /* for the keys of token.h */];
	unsigned upstream_count, event_count;
	const struct client_request *request;
	struct agent_script *script; /* NULL until an agent's first turn */
	unsigned turn;
};

/* `peers` must be zeroed. The provider listens at 10.0.0.2:80, and the clients connect to port 80 of `gateway`. */
void peers_connect(struct bench_peers *peers, struct sim *sim, const struct sim_host *gateway);

/* All clients make one call at once. The response is a stream of `event_count` text events, or unary when that is 0. */
void peers_call(struct bench_peers *peers, const struct client_request *request, unsigned event_count);

/* AGENT_COUNT clients each send the next turn of their own conversation. */
void peers_take_turn(struct bench_peers *peers, const struct client_request *request);

void peers_free(struct bench_peers *peers);

#endif
