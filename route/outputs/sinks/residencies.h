/* The workspaces' `residency`, for the sinks' thread, which has no snapshot. A deleted workspace stays. Any thread. */
#ifndef ROUTE_OUTPUTS_SINKS_RESIDENCIES_H
#define ROUTE_OUTPUTS_SINKS_RESIDENCIES_H

#include "route/control/tenancy/tenant_index.h"

#include <pthread.h>

struct residencies {
	pthread_mutex_t lock;
	struct residency_row {
		char workspace[TENANT_ID_BYTES_MAX + 1], region[TENANT_ID_BYTES_MAX + 1];
	} * rows;
	size_t count, capacity;
	bool started, lost; /* Before the first learning, and once memory has run out, any workspace may have one. */
};

void residencies_learn(
	struct residencies *all, const struct tenant_index *tenants, struct slice id); /* NULL data: all */
bool residencies_allow(struct residencies *all, struct slice workspace, const char *region);
void residencies_fini(struct residencies *all);

#endif
