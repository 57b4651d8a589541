/*
 * What a workspace's keys, teams or users have lately spent on each model, by the quarter of an hour. The counters do
 * not have that, so it is summed from the receipts in memory. One pass serves all names, and a later one reads only the
 * new receipts. One thread at a time, but no shard's.
 */
#ifndef STORE_SEARCH_MODEL_SUMS_H
#define STORE_SEARCH_MODEL_SUMS_H

#include "store/store.h"

struct model_sums;

/* `workspace` is copied. NULL: out of memory. */
struct model_sums *model_sums_open(struct slice workspace, enum dimension by, uint32_t first_day);
void model_sums_close(struct model_sums *sums);

/* Adds what has been committed since the last call. 0 or -errno; after an error the sums stay too low for good. */
int model_sums_update(struct model_sums *sums, const struct store *store);
struct kv;
int model_sums_read(struct model_sums *sums, struct kv *kv); /* the same, from a store's database */

/* `upstream_model` is empty for calls whose receipts have expired. */
typedef bool model_sums_covers(
	const void *context, struct slice model, struct slice provider, struct slice upstream_model);

/* The spend of `name` on the covered models in [since_ns, until_ns). Both times are whole quarters of an hour. */
int64_t model_sums_nusd(struct model_sums *sums, struct slice name, uint64_t since_ns, uint64_t until_ns,
	model_sums_covers *covers, const void *context);

#endif
