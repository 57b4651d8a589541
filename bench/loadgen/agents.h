/* The load of --agent: each request is the next turn of one of several conversations, and each answer is checked. */
#ifndef BENCH_LOADGEN_AGENTS_H
#define BENCH_LOADGEN_AGENTS_H

#include "bench/agent/traffic.h"

struct agents {
	struct agent_shape shape;
	unsigned conversations;
	uint32_t first_conversation; /* names count from here, so that another run can send other requests */
	struct agent_script *script;
};

/* What has come of one answer. It starts zeroed. */
struct agent_answer {
	unsigned deltas;
	char tail[64]; /* its last bytes */
};

/*
 * The body of the run's request `number`, valid until the next call. The conversations take turns. They start at
 * different turns, and a new one replaces each that ends, so the mix of sizes is the same throughout a run.
 */
struct slice agents_request(const struct agents *agents, uint64_t number);

void agent_answer_add(struct agent_answer *answer, struct slice body);

/* Whether it has every delta once, and ends as a stream of that dialect does. */
bool agent_answer_whole(const struct agent_answer *answer, const struct agent_shape *shape);

#endif
