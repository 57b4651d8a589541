/* The memory that a shard's streams pass through. */
#include "route/serve/attempt/shard.h"

#include "core/buffer.h"
#include "core/heap.h"

#include <errno.h>
#include <stdlib.h>

int attempt_shard_init(struct attempt_shard *shard)
{
	shard->event_joined = heap_table(STREAM_EVENT_BYTES + BUFFER_PADDING_BYTES);
	shard->event_written = malloc(STREAM_WRITTEN_BYTES);
	return shard->event_joined && shard->event_written ? 0 : -ENOMEM;
}

void attempt_shard_fini(struct attempt_shard *shard)
{
	free(shard->event_joined);
	free(shard->event_written);
}
