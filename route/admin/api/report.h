/*
 * An answer that takes many receipts to work out. Each gets a thread for its time, so that nothing else waits for it.
 * Shards make no system calls: the tenancy's thread starts and joins it.
 */
#ifndef ROUTE_ADMIN_API_REPORT_H
#define ROUTE_ADMIN_API_REPORT_H

#include "route/admin/api/admin.h"
#include "route/control/tenancy/tables.h"
#include "route/admin/what_if/coverage.h"

/* It lies in its request's arena, which work() must not use. */
struct report {
	struct request *request;
	int (*work)(struct report *report);  /* 0, -ECANCELED, or as store/scan/scan.h */
	void (*done)(struct report *report); /* on the shard, after 0 and no refusal; NULL: `json` is the answer */
	/* For work(). */
	struct services *services;
	struct coverage coverage; /* up to now, without a beginning */
	struct tenant_tables stored;
	atomic_bool cancelled; /* the client has left, or the gateway drains */
	/* From work(). */
	struct text json;         /* from malloc() */
	struct api_error refusal; /* status 0: none */
	/* Its own. */
	struct store_query barrier;
	struct letter message;
	struct timer timer;
	pthread_t thread;
	int err;
};

void report_start(struct report *report); /* its first three members are set, and the others zero */

#endif
