/*
 * What an exact limit keeps of a reservation as unaccounted money, where the provider's count never came. Most
 * providers stop a stream when its connection ends, so it can have cost only what there was time to write, like an
 * answer that has ended. Any other request can have cost its whole reservation.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_UNACCOUNTED_H
#define ROUTE_SERVE_MODEL_BILLING_UNACCOUNTED_H

#include "route/serve/model/state/call.h"

/* Whether the provider stops writing, and billing, when the attempt's connection ends. */
bool attempt_stops_when_cut(const struct attempt *attempt);

/* Adds to the call's charge what an attempt that was just charged an estimate may have cost besides. */
void unaccounted_keep(struct model_call *call, const struct attempt *attempt);

/*
 * A crash holds a call's whole reservation. Between these two, it holds only what the attempt's stream can have cost by
 * the time of the crash. The second may be repeated, and comes before any of the reservation is given back.
 */
void unaccounted_begin_stream(struct model_call *call, const struct attempt *attempt);
void unaccounted_end_stream(struct model_call *call);

#endif
