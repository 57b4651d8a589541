/*
 * A response that is computed from many receipts. Each report runs on a thread of its own, so that nothing else waits
 * for it. Shards make no system calls, so the tenancy's thread starts and joins that thread.
 */
#ifndef ROUTE_ADMIN_API_REPORT_H
#define ROUTE_ADMIN_API_REPORT_H

#include "route/admin/api/admin.h"
#include "route/control/tenancy/tables.h"
#include "route/admin/what_if/coverage.h"

/* A report lives in its request's arena, which work() must not use. */
struct report {
	struct request *request;
	int (*work)(struct report *report);  /* returns 0, -ECANCELED, or an error of store/scan/scan.h */
	void (*done)(struct report *report); /* runs on the shard after success; if NULL, `json` is sent */
	/* Inputs of work(). */
	struct services *services;
	struct coverage coverage; /* ends now, and has no start */
	struct tenant_tables stored;
	atomic_bool cancelled; /* the client has left, or the gateway drains */
	/* Outputs of work(). */
	struct text json;         /* from malloc() */
	struct api_error refusal; /* status 0 if there is none */
	/* Private to report.c. */
	struct store_query barrier;
	struct letter message;
	struct timer timer;
	pthread_t thread;
	int err;
};

void report_start(struct report *report); /* Set the first three members, and zero the others. */

#endif
