/* Finished spans on their way from one shard to the exporter: a ring with one writer and one reader. */
#ifndef ROUTE_OUTPUTS_TELEMETRY_SPAN_H
#define ROUTE_OUTPUTS_TELEMETRY_SPAN_H

#include "core/metrics.h"
#include "route/outputs/telemetry/trace_context.h"
#include "store/api.h"

enum { SPAN_QUEUE_SLOTS = 4096, SPAN_TEXT_BYTES = 1536, SPAN_ONE_TEXT_BYTES_MAX = 256 };
enum { SPAN_MESSAGES_BYTES_MAX = 64 << 10, SPAN_QUEUE_MESSAGES_BYTES = 4 << 20, SPAN_OWNERS = 4096 };
enum span_messages { SPAN_INPUT, SPAN_OUTPUT, SPAN_MESSAGES };

/* otlp.c has their names. */
enum span_text {
	SPAN_ERROR,
	SPAN_REQUEST_ID,
	SPAN_ROUTE,
	SPAN_WORKSPACE,
	SPAN_TEAM,
	SPAN_KEY,
	SPAN_CACHE,
	SPAN_PROVIDER,
	SPAN_MODEL,
	SPAN_REQUEST_MODEL,
	SPAN_HOST,
	SPAN_FINISH_REASON,
	SPAN_RESPONSE_ID,
	SPAN_PATH,
	SPAN_SCHEME,
	SPAN_USER,
	SPAN_RUN,
	SPAN_EXTERNAL_ID,
	SPAN_TAGS,
	SPAN_TEXTS
};
enum span_number {
	SPAN_STATUS,
	SPAN_PORT,
	SPAN_MAX_TOKENS,
	SPAN_INPUT_TOKENS,
	SPAN_OUTPUT_TOKENS,
	SPAN_CACHE_READ_TOKENS,
	SPAN_CACHE_WRITE_TOKENS,
	SPAN_REASONING_TOKENS,
	SPAN_FIRST_CHUNK_NS,
	SPAN_OVERHEAD_NS,
	SPAN_COST_NUSD,
	SPAN_ATTEMPT_NUSD,
	SPAN_NUMBERS
};

/* A number that is 0 and a text that is empty are not exported. */
struct span {
	struct trace_context context;
	uint64_t parent_id; /* 0: none */
	uint64_t start_wall_ns, end_wall_ns;
	const char *provider_kind; /* static, as telemetry names it; NULL: the span is the call's, not an attempt's */
	enum api api;
	bool stream, failed;
	bool priced;                          /* SPAN_ATTEMPT_NUSD is exported even if it is 0 */
	uint16_t owner;                       /* of the messages: a hash of the workspace, below SPAN_OWNERS */
	struct slice messages[SPAN_MESSAGES]; /* JSON, in the queue */
	uint64_t numbers[SPAN_NUMBERS];
	struct {
		uint16_t at, size;
	} texts[SPAN_TEXTS];
	uint16_t used_bytes;
	char bytes[SPAN_TEXT_BYTES];
};

/* Copies as much as there is room for. */
void span_set_text(struct span *span, enum span_text which, struct slice text);

static inline struct slice span_text(const struct span *span, enum span_text which)
{
	return slice_of(span->bytes + span->texts[which].at, span->texts[which].size);
}

struct span_queue {
	_Atomic uint64_t written;
	metric dropped, messages_dropped;
	_Atomic uint32_t message_bytes, owner_bytes[SPAN_OWNERS];
	uint32_t next_message_at;
	struct span slots[SPAN_QUEUE_SLOTS];
	char messages[SPAN_QUEUE_MESSAGES_BYTES + SPAN_MESSAGES_BYTES_MAX]; /* a ring; a text may run past its end */
	_Atomic uint64_t read;
};

/* Leaves the slots untouched, so that they take no memory without tracing. */
void span_queue_init(struct span_queue *queue);

/* For the writer: returns a cleared span, which push publishes. NULL: the queue is full, and the loss is counted. */
[[nodiscard]] struct span *span_queue_reserve(struct span_queue *queue);
void span_queue_push(struct span_queue *queue);

/* Copies messages for a reserved span, if its owner's share has room and few spans wait. A loss is counted. */
void span_add_messages(struct span_queue *queue, struct span *span, enum span_messages which, struct slice json);

/* For the reader: returns the oldest span, valid until pop. NULL: there is none. */
const struct span *span_queue_peek(const struct span_queue *queue);
void span_queue_pop(struct span_queue *queue);

#endif
