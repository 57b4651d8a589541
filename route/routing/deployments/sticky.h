/*
 * Which credential served a conversation last. A provider's prompt cache and signatures belong to one account, so
 * later turns go there again. All shards share one table of fixed size without a lock. A conversation that loses its
 * slot is balanced like a new one. A cluster uses no table, but a hash from the first turn on. The table also holds the
 * models of `auto`, under names of their own: route/serve/model/routing/prompt_cache.c.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_STICKY_H
#define ROUTE_ROUTING_DEPLOYMENTS_STICKY_H

#include "proto/json/json.h"

#include <stdatomic.h>

enum { STICKY_SLOTS = 65536 };

struct sticky_table {
	_Atomic uint64_t slots[STICKY_SLOTS]; /* the upper half of a conversation's hash, and a credential's number */
};

/* The same for each turn of the chat in the view, and never 0: a hash of the key and the first user message's texts. */
uint64_t sticky_conversation(const struct json_parser *json, json_ref messages, const char *key_id);

/* Likewise of all messages up to the model's first answer, since an agent may begin each of its tasks with the same
 * one. */
uint64_t sticky_opening(const struct json_parser *json, json_ref messages, const char *key_id);

/* Whether that chat has cache marks or signatures, or a history that providers cache unasked. */
bool sticky_is_needed(const struct json_parser *json, json_ref messages);

/* Whether affinity matters now or may on the next turn: the chat is long, or has tools or thoughts. */
bool sticky_is_foreseen(const struct json_parser *json, json_ref messages);

/*
 * The bytes that a chat has gained since its first turn: its messages from the model's first answer on. 0: it is a
 * first turn, which nothing tells from a single call. Any other chat has come back once, so a later turn is likely.
 */
size_t sticky_later_bytes(const struct json_parser *json, json_ref messages);

void sticky_remember(struct sticky_table *table, uint64_t conversation, uint32_t credential);
uint32_t sticky_recall(const struct sticky_table *table, uint64_t conversation); /* 0: not known */

#endif
