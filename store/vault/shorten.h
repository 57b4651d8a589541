/*
 * Brings the expiry of stored prompts and responses forward, after a workspace has lowered their lifetime. A row knows
 * neither its age nor its request, so a pass goes through all receipts. It can be repeated, and never prolongs a row.
 */
#ifndef STORE_VAULT_SHORTEN_H
#define STORE_VAULT_SHORTEN_H

#include "store/retention.h"
#include "store/scan/scan.h"

/* It, and the rules, are the store's until done() runs. */
struct content_shortening {
	const struct retention_rules *rules; /* with 0 days, a workspace's rows stay as they are */
	uint64_t now_ns;                     /* What has ended by then is erased at once. */
	void (*done)(struct content_shortening *shortening, int result); /* 0 or -errno */
	struct store_sealed step;
	struct scan rest;
};

void content_shortening_start(struct store *store, struct content_shortening *shortening, struct shard *shard);

#endif
