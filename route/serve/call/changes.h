/*
 * A request keeps the settings that it began with. A model call that has waited takes the present ones, unless a check
 * that it cannot repeat has changed. Any other call that has waited is not sent if a change could refuse it.
 */
#ifndef ROUTE_SERVE_CALL_CHANGES_H
#define ROUTE_SERVE_CALL_CHANGES_H

#include "route/serve/call/call.h"

/* Whether the restrictions of the call's key, team, workspace, person or endpoint have changed since it began. */
bool changes_restrict(const struct call *call);
/* The same for its lists of models and providers, where a call has no candidates to check against them. */
bool changes_alter_lists(const struct call *call);

/*
 * Moves the call to the present settings, or returns CALL_REFUSE. The caller then owns the reference to the earlier
 * ones, which it keeps until the call ends. The call must hold nothing of its limits.
 */
enum call_step changes_take(struct call *call, struct shard_snapshot **earlier);

#endif
