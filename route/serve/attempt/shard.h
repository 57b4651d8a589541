/* What the attempts of one shard share. It belongs to the shard's thread; any thread may read `metrics`. */
#ifndef ROUTE_SERVE_ATTEMPT_SHARD_H
#define ROUTE_SERVE_ATTEMPT_SHARD_H

#include "core/metrics.h"
#include "proto/json/arena.h"
#include "route/serve/attempt/failure.h"

/* The sizes of the scratch buffers. A stream with larger events allocates its own memory. */
enum {
	STREAM_EVENT_BYTES = 256 * 1024,
	STREAM_WRITTEN_BYTES = 2 * STREAM_EVENT_BYTES, /* an event as it is translated */
	STREAM_GATHERED_BYTES = 16384,
};

struct attempt_metrics {
	metric attempts, stream_events;
	metric failures[FAILURE_KINDS];
};

struct attempt_shard {
	struct attempt_metrics metrics;
	uint32_t borrowed_buffers; /* how many receive buffers hold a response */
	struct {
		uint64_t turn_ns;
		size_t bytes;
	} estimated; /* the long prompts whose tokens were estimated in that turn */
	/* Scratch buffers for the stream that is being read. Their content is invalid once that callback returns. */
	char *event_joined;  /* STREAM_EVENT_BYTES, and the padding */
	char *event_written; /* STREAM_WRITTEN_BYTES */
	struct iovec event_pieces[JSON_PIECES_MAX];
	size_t gathered_size;
	char gathered[STREAM_GATHERED_BYTES];
};

int attempt_shard_init(struct attempt_shard *shard); /* `shard` must be zeroed; 0 or -ENOMEM */
void attempt_shard_fini(struct attempt_shard *shard);

#endif
