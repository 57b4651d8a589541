/*
 * What a provider may have billed beyond a call's receipt. An attempt that ends without the provider's usage is charged
 * by an estimate. The difference to the most that it can have cost stays held in its budgets, as unaccounted money.
 */
#ifndef ROUTE_SERVE_MODEL_BILLING_UNACCOUNTED_H
#define ROUTE_SERVE_MODEL_BILLING_UNACCOUNTED_H

#include "route/serve/model/state/call.h"

bool attempt_is_known_to_reason(const struct attempt *attempt); /* false also where nothing tells */

/* Call once the attempt is in call->base.charge. An estimate marks that incomplete. `whole`: the response has ended. */
void unaccounted_hold(struct model_call *call, const struct attempt *attempt, bool whole);

/* For an attempt that failed and is not charged, but may have been billed. */
void unaccounted_hold_uncharged(struct model_call *call, const struct attempt *attempt);

#endif
