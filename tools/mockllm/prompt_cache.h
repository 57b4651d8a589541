/*
 * Claude's prompt cache, at Anthropic, Vertex, Bedrock and OpenRouter, as their documentation describes it:
 *
 * - A prompt is a sequence of blocks: tools, system, messages. Only a marked block makes an entry, for the prefix that
 *   ends with it, and only from the model's minimum length on.
 * - A mark finds an entry at its own block or one of the 19 before. The longest one that any mark finds is read, and
 * the rest is written up to the last mark.
 * - An entry belongs to one account and model. It exists from the start of its answer, and lives for a fixed time after
 *   its last use: twelve times as long with `ttl: "1h"`.
 * - Another tool choice, other thinking settings, or a first image make all messages new.
 *
 * All shards share the cache. A request that its quota refuses writes nothing.
 */
#ifndef TOOLS_MOCKLLM_PROMPT_CACHE_H
#define TOOLS_MOCKLLM_PROMPT_CACHE_H

#include "tools/mockllm/mock.h"

struct mock_prompt_cache *mock_prompt_cache_open(uint64_t lifetime_ns); /* free() closes it */

/*
 * Sets `cache` of a planned request of Messages or Converse. If the simulator has a cache, `prompt_tokens` becomes what
 * is left of the whole prompt. Without one, only the option "cached" gives figures, which are fixed.
 */
void mock_prompt_cache_bill(struct mock_connection *c, const struct json_parser *p);

/*
 * The same for the other APIs of a script or the pace, if the simulator has a cache. As at OpenAI, the longest
 * prefix that the account has sent to the model with the same settings is read, from 1,024 tokens on and in steps of
 * 128. Its entry lives six times as long as Claude's.
 */
void mock_prompt_cache_bill_unasked(struct mock_connection *c, const struct json_parser *p);

/* Hashes a block as the cache reads it: marks are no content, and a string is the same as a list of one text block. */
uint64_t mock_content_hash(const struct json_parser *p, json_ref value, uint64_t seed);
uint64_t mock_hash(struct slice bytes, uint64_t seed);
uint64_t mock_account_hash(const struct mock_connection *c);

/* Providers scale an image down, so a large one costs a few thousand tokens. This sums the bytes beyond that. */
size_t mock_unbilled_bytes(const struct json_parser *p, json_ref value);

#endif
