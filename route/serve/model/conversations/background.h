/*
 * Responses with `background`. The gateway runs them itself, as an ordinary call that goes on without its client, so
 * they work with every provider and are billed like any other. Those who poll or cancel one know only its row
 * (route/content/stored/background.h), which the call reads once a second.
 */
#ifndef ROUTE_SERVE_MODEL_CONVERSATIONS_BACKGROUND_H
#define ROUTE_SERVE_MODEL_CONVERSATIONS_BACKGROUND_H

#include "route/serve/model/state/call.h"

call_step_function step_background, step_background_stored;

bool background_is_cancelled(const struct model_call *call); /* false for a call in the foreground */

/* For a call that has a `background`. */
void background_accept(struct model_call *call); /* A provider has begun, so a waiting client gets the id. */
bool background_outlives_client(struct model_call *call);
void background_fill_receipt(struct model_call *call);
enum call_step background_end(struct model_call *call); /* in place of step_answer(), and again after each wait */

void background_abort(struct model_shard *shard);

#endif
