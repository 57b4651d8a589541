/*
 * Makes a call of a receipt, and leads it through the gateway's own steps from the plan to the settlement. Its facts
 * stand in for its request (route/serve/model/recall.h) and for the providers' answers (attempts.c).
 */
#ifndef ROUTE_ADMIN_WHAT_IF_REPLAY_H
#define ROUTE_ADMIN_WHAT_IF_REPLAY_H

#include "route/admin/what_if/speeds.h"
#include "route/admin/what_if/meters.h"
#include "route/admin/what_if/timeline.h"
#include "route/admin/what_if/world.h"

struct replay {
	struct world *world;
	struct speeds speeds;
	struct meters meters;
	struct timeline endings;
};

struct replay_result {
	struct outcome past, what_if;
	bool replayed; /* false: the receipt is older than facts, and was only priced anew */
	bool assumed, without_history;
};

/* Receipts come in the order of their times. 0, or as store/scan/scan.h. */
int replay_receipt(struct replay *replay, const struct receipt *receipt, struct replay_result *result);
int replay_book(struct replay *replay, const struct receipt *receipt); /* counts it in its limits, as it was */
void replay_fini(struct replay *replay);

/* attempts.c, for replay.c. */
void replay_guess_output(const struct model_call *call, const struct limit_subject *subject, uint64_t deployment);
enum call_step replay_attempts(
	struct replay *replay, struct model_call *call, const struct receipt *receipt, struct replay_result *result);
void replay_charge(struct model_call *call, const struct candidate *candidate, const struct fact_charge *charge);
struct fact_charge replay_charge_of(const struct receipt *receipt);

#endif
