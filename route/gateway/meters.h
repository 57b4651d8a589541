/*
 * Carries the meters of rate limits from one process to the next, on the control thread. A failure is logged and stops
 * nothing: limits then forget some calls, which is better than a gateway that does not start.
 */
#ifndef ROUTE_GATEWAY_METERS_H
#define ROUTE_GATEWAY_METERS_H

#include "route/gateway/gateway.h"

void meters_save(struct gateway *gateway); /* in a hand-over, while the tenancy and the cluster are paused */

void meters_restore(struct gateway *gateway, bool takes_over); /* before any limit is bound */
void meters_restore_totals(struct gateway *gateway);           /* of a home in a hand-over, before cluster_start() */

#endif
