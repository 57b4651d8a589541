/* Why the store takes no receipts, for the log. */
#ifndef STORE_FAILURE_H
#define STORE_FAILURE_H

#include <stddef.h>

struct store;

void store_explain_failure(const struct store *store, char *why, size_t why_bytes); /* any thread */

#endif
