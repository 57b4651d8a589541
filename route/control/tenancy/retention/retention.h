/*
 * The persistent state that decides when receipts and audit records are erased: the trusted clock, the running time
 * since the last sweep, and each workspace's retention, even after its deletion. For the tenancy's thread.
 *
 *   RECORDS_RETENTION  "/clock"     u64 time, u64 doubted, u64 doubted for, u64 since the sweep (nanoseconds)
 *                      a workspace  u32 receipts_days, u32 audit_days, u8 exists, u8 declared,
 *                                   u64 kept_bytes, u64 hidden_row_ns, u64 left_ns,
 *                                   u32 content_days, u32 longest_content_days; older rows end earlier
 */
#ifndef ROUTE_CONTROL_TENANCY_RETENTION_RETENTION_H
#define ROUTE_CONTROL_TENANCY_RETENTION_RETENTION_H

#include "core/trie.h"
#include "route/control/tenancy/retention/trusted_clock.h"
#include "store/retention.h"
#include "store/vault/shorten.h"

struct tenancy;
struct tenancy_ask;

/* A longer retention applies at once, and a shorter one only after a sweep has seen it. */
struct known_workspace {
	uint32_t receipts_days, audit_days, content_days;
	uint32_t longest_content_days;      /* that stored content may still have, until a sweep has shortened it */
	uint64_t kept_bytes, hidden_row_ns; /* see chosen.h */
	uint64_t left_ns;                   /* when it last ceased to exist; 0: never */
	bool exists;
	bool declared; /* The file has declared it at some time. */
	bool unsaved;
};

struct tenancy_retention {
	struct trusted_clock clock;
	uint64_t since_sweep_ns;
	struct trie workspaces;                   /* of struct known_workspace; none is removed */
	uint64_t started_ns, ticked_ns, saved_ns; /* monotonic */
	bool all_known;                           /* `workspaces` includes all those of the current configuration */
	bool unsaved, ahead;
	bool content_just_lowered;     /* Calls in flight may still store content for its former lifetime. */
	struct retention_write *write; /* NULL: no write in flight */
	_Atomic uint64_t ahead_s;      /* any thread may read it */
	atomic_bool unshared;          /* A long retention may have changed. The cluster's thread clears this. */
};

struct tenancy_sweep {
	bool running;
	uint64_t now_ns; /* by the trusted clock */
	uint64_t receipts, audit_records;
	struct content_shortening shortening;
	int shortening_result;
	struct store_retention blanking;
	struct retention_rule *list;
	struct retention_rules rules;
	struct list asks, next_asks; /* the requests that wait for this sweep, and for the next */
};

/* retention.c */
int tenancy_retention_load(struct tenancy *tenancy); /* 0, -ENOMEM, -EIO */
void tenancy_retention_fini(struct tenancy_retention *retention);
void tenancy_retention_tick(struct tenancy *tenancy);
void tenancy_retention_confirm(struct tenancy *tenancy); /* accepts the wall clock as correct */
void tenancy_retention_save(struct tenancy *tenancy);    /* in the background */
/* Records the current configuration's workspaces; with `shorten`, also applies their shorter retention. */
void tenancy_retention_learn(struct tenancy *tenancy, bool shorten);

/* sweep.c */
void tenancy_sweep_if_due(struct tenancy *tenancy);
void tenancy_sweep_ask(struct tenancy *tenancy, struct tenancy_ask *ask); /* responds when the sweep has ended */
void tenancy_sweep_show(struct tenancy *tenancy, struct tenancy_ask *ask);

#endif
