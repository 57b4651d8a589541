/* Tells the operator, once for each model while the process runs, that a call met a model that lacks something. */
#ifndef ROUTE_SERVE_REQUEST_UNPRICED_H
#define ROUTE_SERVE_REQUEST_UNPRICED_H

#include "route/serve/request/worker.h"

/* The model has no price, or only that of a relative. From any shard. */
void unpriced_warn(const struct worker *worker, const struct model_settings *model);

/* The same for a call that was served in a way without a price. `setting` would give it one. */
void unpriced_warn_of_way(const struct worker *worker, const struct model_settings *model, const char *setting);

#endif
