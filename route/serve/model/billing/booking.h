/*
 * An attempt reserves and books for itself. key.ask and key.subject of a call are always the money and the accounts of
 * its latest attempt. An earlier attempt's cost is booked in its own accounts before the next one reserves.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_BOOKING_H
#define ROUTE_SERVE_MODEL_BILLING_BOOKING_H

#include "route/serve/model/state/call.h"

/* The money of the attempt that runs beside the latest one, during a hedge. */
struct rival_money {
	struct rare_limit held;
	uint64_t output_tokens; /* that it pays for */
};

/*
 * Both book what call->bill.earlier has gained. The first leaves the rest of the reservation to the next attempt. The
 * second gives it back, and holds the call against the candidate's accounts. False: out of memory, and nothing changed.
 */
bool booking_catch_up(struct model_call *call);
bool booking_move(struct model_call *call, const struct candidate *candidate);

/* Gives the reservation back to the accounts that are not `kept`. `left` has those. */
void booking_leave(struct model_call *call, const struct limit_subject *kept, const struct limit_subject *left);

/* For a hedge, and each does nothing without call->bill.rival. The second books and frees the latest attempt's money.
 */
void booking_swap(struct model_call *call);
void booking_take_rival(struct model_call *call);

#endif
