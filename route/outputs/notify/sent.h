/* A node's last alerts, and what became of each. Any thread may call these functions, or read under the lock. */
#ifndef ROUTE_OUTPUTS_NOTIFY_SENT_H
#define ROUTE_OUTPUTS_NOTIFY_SENT_H

#include "core/slice.h"

#include <pthread.h>

enum { SENT_ALERTS_MAX = 200 };

enum delivery { DELIVERY_PENDING, DELIVERY_DONE, DELIVERY_FAILED };

struct sent_alert {
	uint64_t number, at_ns;                   /* the time is wall time */
	int later_of_workspace, later_of_webhook; /* the listed alerts that are newer */
	enum delivery delivery;
	struct slice body; /* padded for the JSON parser */
	char webhook[];    /* its name: "WORKSPACE", "WORKSPACE/TEAM", or "" for the gateway's */
};

struct sent_alerts { /* it begins as SENT_ALERTS_NONE */
	pthread_mutex_t lock;
	uint64_t last_number;
	unsigned count;
	struct sent_alert *alerts[SENT_ALERTS_MAX]; /* the oldest first */
};

#define SENT_ALERTS_NONE ((struct sent_alerts){.lock = PTHREAD_MUTEX_INITIALIZER})

void sent_alerts_fini(struct sent_alerts *sent);

/* Copies an alert, and returns its number. If memory is out, that is 0, and the alert is not listed. */
uint64_t sent_alerts_add(struct sent_alerts *sent, const char *webhook, struct slice body, uint64_t wall_ns);
void sent_alerts_end(struct sent_alerts *sent, uint64_t number, enum delivery delivery);

#endif
