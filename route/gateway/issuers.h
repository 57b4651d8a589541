/*
 * Keeps the public keys of the issuers of callers' tokens, and checks signatures with them, on the courier's thread.
 * The latest keys are stored, so they serve while an issuer is down, also after a restart. That thread also takes
 * the dashboard's codes to an issuer's token endpoint.
 *
 *   issuers_open() -> issuers_bind() for each configuration -> issuers_stop() until true -> issuers_close()
 */
#ifndef ROUTE_GATEWAY_ISSUERS_H
#define ROUTE_GATEWAY_ISSUERS_H

#include "route/settings/settings.h"

struct courier;
struct issuers;

struct issuers *issuers_open(struct courier *courier, struct store *store); /* NULL: out of memory */

/*
 * Gives each issuer its state before any request sees `callers`, and has its keys fetched. Their snapshot gives the
 * states back. For the control thread. False: out of memory.
 */
bool issuers_bind(struct issuers *issuers, struct caller_settings *callers);

/* For the courier's thread, when no request is left. True: no fetch is under way, and none will begin. */
bool issuers_stop(struct issuers *issuers);

/* After the courier and all snapshots have ended. NULL is ignored. */
void issuers_close(struct issuers *issuers);

#endif
