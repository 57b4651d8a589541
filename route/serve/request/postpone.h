/*
 * A whole request that waits for its turn on a busy shard (core/pace.h). Its client may leave meanwhile. It is handled
 * all the same and hears of that afterwards, as it would have on an idle shard, so a message that needs no response is
 * not lost. Only a request without a key is withdrawn then.
 */
#ifndef ROUTE_SERVE_REQUEST_POSTPONE_H
#define ROUTE_SERVE_REQUEST_POSTPONE_H

#include "route/serve/request/request.h"

/*
 * handle() follows in a later turn, unless the request has been answered by then. With NULL, only the news that its
 * client has left waits. False: out of memory.
 */
bool request_postpone(struct request *request, void (*handle)(struct request *request));

void request_withdraw(struct request *request); /* of a postponed one, when nobody needs it any more */

#endif
