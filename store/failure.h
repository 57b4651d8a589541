/* Why the store takes no receipts or no content, for the log and for clients. */
#ifndef STORE_FAILURE_H
#define STORE_FAILURE_H

#include <stddef.h>
#include <stdint.h>

struct store;

void store_explain_failure(const struct store *store, char *why, size_t why_bytes); /* any thread */
uint64_t store_disk_reserve_bytes(const struct store *store);

#endif
