/*
 * Rebuilds a call from a receipt, and runs it through the gateway's own steps from the plan to the settlement. The
 * receipt's inputs stand in for the request (route/serve/model/replay/recall.h) and the providers' responses
 * (attempts.c).
 */
#ifndef ROUTE_ADMIN_WHAT_IF_REPLAY_H
#define ROUTE_ADMIN_WHAT_IF_REPLAY_H

#include "route/admin/what_if/speeds.h"
#include "route/admin/what_if/callers.h"
#include "route/admin/what_if/timeline.h"
#include "route/admin/what_if/world.h"

struct what_if_replay {
	struct world *world;
	const struct snapshot *running;
	struct what_if_callers callers;
	bool limits_credentials; /* some credential has limits */
	struct freelist spare_reruns;
	struct speeds speeds;
	struct meters meters;
	struct timeline endings;
};

struct replay_result {
	struct outcome past, what_if;
	bool replayed; /* false if it was only repriced: the receipt predates inputs, or its caller is gone */
	bool assumed, without_history;
};

/* Takes over the world, which may be NULL. The replay starts zeroed. */
void replay_init(struct what_if_replay *replay, struct world *world, const struct snapshot *running);

/* Pass receipts in time order. Returns 0 or an error of store/scan/scan.h. */
int replay_receipt(struct what_if_replay *replay, const struct receipt *receipt, struct replay_result *result);
int replay_book(struct what_if_replay *replay, const struct receipt *receipt); /* counts it in its limits, unchanged */
void replay_fini(struct what_if_replay *replay);

/* attempts.c, for replay.c. */
void replay_guess_output(const struct model_call *call, const struct limit_subject *subject, uint64_t deployment);
enum call_step replay_attempts(struct what_if_replay *replay, struct model_call *call, const struct receipt *receipt,
	struct replay_result *result);
void replay_charge(struct model_call *call, const struct candidate *candidate, const struct input_charge *charge);
struct input_charge replay_charge_of(const struct receipt *receipt);

#endif
