/*
 * The state of a compressed answer. inflate.c reads a whole one and needs only `gzip`. body.c reads a stream, a bounded
 * amount in each turn of the shard: the rest of a read waits for the timer, while the provider is paused.
 */
#ifndef ROUTE_SERVE_ATTEMPT_INFLATION_H
#define ROUTE_SERVE_ATTEMPT_INFLATION_H

#include "proto/http/gzip.h"
#include "route/serve/attempt/attempt.h"

struct inflation {
	struct gzip *gzip;
	struct timer timer;
	struct attempt *attempt;
	struct slice rest;
	struct text copy; /* holds `rest` while it waits */
	uint64_t turn_ns;
	size_t turn_bytes, read_bytes; /* inflated */
};

#endif
