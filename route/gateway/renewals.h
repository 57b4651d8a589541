/*
 * Keeps the tokens of credentials that renew themselves. The courier's thread signs in and writes each token to a slot
 * (route/provider_auth/slot.h), where calls read it. Credentials with the same identity share a slot, also across
 * reloads.
 *
 *   renewals_open() -> renewals_bind() for each configuration -> renewals_stop() until true -> renewals_close()
 */
#ifndef ROUTE_GATEWAY_RENEWALS_H
#define ROUTE_GATEWAY_RENEWALS_H

#include "route/settings/settings.h"

struct courier;
struct deployments;
struct renewals;

struct renewals *renewals_open(struct courier *courier, struct deployments *deployments); /* NULL: out of memory */

/*
 * Gives each such credential its slot, before any call sees `settings`. Their snapshot gives the slots back. For the
 * control thread. False: out of memory.
 */
bool renewals_bind(struct renewals *renewals, struct settings *settings);

/* For the courier's thread, when no call is left. True: no token exchange is under way, and none will begin. */
bool renewals_stop(struct renewals *renewals);

/* After the courier and all snapshots have ended. NULL is ignored. */
void renewals_close(struct renewals *renewals);

#endif
