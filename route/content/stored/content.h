/*
 * Stores prompts and responses where `retention.store_prompts` or `store_responses` asks for it: encrypted, apart from
 * the receipt, with its id, and for no longer. Nothing waits for the write, and lost content is counted.
 *
 *   row: u8 version, u8 flags, u32 bytes of the request, [u16 bytes of the message, the message,]
 *        [u32 bytes of the tool calls, the tool calls,] the request, the response
 *
 * A stream is stored as the text and the tool calls of its first choice. Content over CONTENT_BYTES_MAX is truncated
 * and flagged.
 */
#ifndef ROUTE_CONTENT_STORED_CONTENT_H
#define ROUTE_CONTENT_STORED_CONTENT_H

#include "core/metrics.h"
#include "route/content/stored/recording.h"
#include "route/content/stored/stored_content.h"

enum {
	CONTENT_BYTES_MAX = 1 << 20, /* each, for a request, a response, and a stream's events */
	CONTENT_WAITING_MAX = 64,    /* per shard: each write holds memory until the store has it */
};

struct content {
	struct slice request, answer;  /* NULL data: not kept */
	struct slice tool_calls;       /* of a stream, as a JSON array */
	struct slice provider_message; /* why the provider failed or refused, which may quote either */
	bool request_cut, answer_cut, streamed;
};

struct content_shard {
	unsigned waiting; /* writes that wait for the store */
	metric lost;
};

/* Makes a stream's events the content's response. */
void content_set_stream(struct content *content, struct recorded recorded);

/* The content is copied. */
void content_keep(struct content_shard *shard, const struct stored_scope *scope, struct slice request_id,
	const struct content *content);

/* The slices point into the row. -EBADMSG: the row is malformed. */
int content_read(struct slice row, struct content *content);

#endif
