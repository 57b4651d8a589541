/* The fixture with model calls. */
#ifndef ROUTE_SERVE_ATTEMPT_TESTS_MODELS_H
#define ROUTE_SERVE_ATTEMPT_TESTS_MODELS_H

#include "route/serve/attempt/tests/samples.h"
#include "route/serve/call/tests/fixture.h"
#include "route/serve/model/shard.h"
#include "route/serve/model/state/call.h"

extern struct model_shard models;

#endif
