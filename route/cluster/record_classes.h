/* The classes of the records that nodes gossip (proto/gossip/records.h). */
#ifndef ROUTE_CLUSTER_RECORD_CLASSES_H
#define ROUTE_CLUSTER_RECORD_CLASSES_H

/* These numbers are on the wire and in the store, so none may change or get another meaning. */
enum record_class {
	RECORD_CLASS_KEY = 1,          /* a virtual key */
	RECORD_CLASS_OBJECT = 2,       /* any other object of the tenancy */
	RECORD_CLASS_USAGE = 3,        /* metering/escrow/usage.c */
	RECORD_CLASS_RIGHTS = 4,       /* a node's row of an account in the escrow */
	RECORD_CLASS_HOME = 6,         /* metering/escrow/homes.c */
	RECORD_CLASS_PAYMENT = 7,      /* metering/escrow/payments.c */
	RECORD_CLASS_MAJORITY = 8,     /* a node's votes, and the latest decision that it knows */
	RECORD_CLASS_STOP = 9,         /* the boot that stopped cleanly, and what operators said of a node */
	RECORD_CLASS_BUDGET = 11,      /* a budget's resets and fixed windows */
	RECORD_CLASS_CONFIG = 13,      /* the configuration that a node serves */
	RECORD_CLASS_TOTALS = 14,      /* a node's daily totals */
	RECORD_CLASS_HEALTH = 16,      /* soft: an open breaker */
	RECORD_CLASS_COOLDOWN = 17,    /* soft: a provider's cooldown */
	RECORD_CLASS_LOCKOUT = 18,     /* soft: an address or a secret that is locked out */
	RECORD_CLASS_SPEND = 20,       /* soft: what a node has spent of an account */
	RECORD_CLASS_HAS_OBJECTS = 30, /* some node has had a provider's object */
	RECORD_CLASS_TOP_UP = 31,      /* an automatic top-up that is open */
	RECORD_CLASS_RUN_WRITER = 32,  /* which node is behind a writer of runs */
	RECORD_CLASS_HOLD = 33,        /* what a node's batches have reserved of a budget */
	RECORD_CLASS_ACCOUNT = 34,     /* a person's account at an MCP server */
	RECORD_CLASS_BOOKING = 36,     /* the batches that a node has booked */
};

#endif
