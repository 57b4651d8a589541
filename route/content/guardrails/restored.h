/*
 * The secrets that a caller has lately got back in responses. A value that only words such as DB_PASSWORD= revealed may
 * return without them, as in a summary that the client has asked for in its own words, and must be masked again.
 *
 * Only keyed hashes are kept. A memo has those that this process knows, and a row in the store brings them to other
 * nodes and to later processes.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_RESTORED_H
#define ROUTE_CONTENT_GUARDRAILS_RESTORED_H

#include "proto/pii/pii.h"
#include "route/content/memo/memo.h"

enum { RESTORED_VALUES_MAX = 64 };

struct restored {
	struct memo_name name;
	uint64_t seed, row_id;
	bool is_known;  /* the memo has an entry for the caller, even an empty one */
	bool has_grown; /* by restored_add() */
	size_t count;
	uint64_t hashes[RESTORED_VALUES_MAX]; /* the oldest first */
};

/* Reads the values of a key's user, who may be empty. `workspace` is the name of the key's workspace in their memo. */
void restored_open(struct restored *restored, struct memo_name workspace, const char *master_key, const char *key_id,
	struct slice user);

/* Adds what restored_bytes() has returned in any process. The row may be empty. */
void restored_add_row(struct restored *restored, struct slice row);

bool restored_has(const struct restored *restored, enum pii_kind kind, struct slice value);

/* Beyond RESTORED_VALUES_MAX, the oldest is forgotten. */
void restored_add(struct restored *restored, enum pii_kind kind, struct slice value);

static inline struct slice restored_bytes(const struct restored *restored)
{
	return slice_of(restored->hashes, restored->count * sizeof(*restored->hashes));
}

#endif
