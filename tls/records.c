/* See records.h. A buffer and its bytes are one allocation, and `index` is its class. */
#include "tls/records.h"

#include "core/kconfig.h"
#include "tls/hello.h"

#include <stdlib.h>

/* A shard keeps up to 1.3 MB of free buffers. A sanitizer sees more when nothing is used again. */
static const struct {
	uint32_t bytes;
	unsigned kept_max;
} classes[TLS_RECORD_CLASSES] = {
	{1024, CONFIG(SANITIZE) ? 0 : 256},                      /* a stream's event */
	{TLS_RECORD_MAX_BYTES + 512, CONFIG(SANITIZE) ? 0 : 64}, /* a full record with its header and tag */
};

_Static_assert(sizeof(struct buffer) % 16 == 0, "wolfSSL expects the alignment of malloc()");

static void release(struct buffer *buffer)
{
	struct tls_records *records = buffer->pool;
	unsigned class = buffer->index;

	records->taken_count--;
	if (class == TLS_RECORD_CLASSES || records->free_count[class] == classes[class].kept_max) {
		free(buffer);
		return;
	}
	buffer->next = records->free[class];
	records->free[class] = buffer;
	records->free_count[class]++;
}

struct buffer *tls_records_take(struct tls_records *records, size_t bytes)
{
	struct buffer *buffer = NULL;
	unsigned class = 0;

	while (class < TLS_RECORD_CLASSES && bytes > classes[class].bytes)
		class++;
	if (class < TLS_RECORD_CLASSES) {
		bytes = classes[class].bytes;
		buffer = records->free[class];
	}
	if (buffer) {
		records->free[class] = buffer->next;
		records->free_count[class]--;
	} else {
		buffer = calloc(1, sizeof(*buffer) + bytes + BUFFER_PADDING_BYTES);
		if (!buffer)
			return NULL;
	}
	*buffer = (struct buffer){.data = (char *)(buffer + 1),
		.capacity_bytes = (uint32_t)bytes,
		.references = 1,
		.release = release,
		.pool = records,
		.index = class};
	records->taken_count++;
	return buffer;
}

struct buffer *tls_record_narrow(void *memory, struct slice bytes)
{
	struct buffer *buffer = tls_record_buffer(memory);
	size_t skipped_bytes = (size_t)(bytes.data - buffer->data);

	assert(bytes.data >= buffer->data && skipped_bytes + bytes.size <= buffer->capacity_bytes);
	buffer->data += skipped_bytes;
	buffer->capacity_bytes -= (uint32_t)skipped_bytes;
	buffer->used_bytes = (uint32_t)bytes.size;
	return buffer;
}

struct buffer *tls_record_redirect(void *memory, char *data, size_t size)
{
	struct buffer *buffer = tls_record_buffer(memory);

	buffer->data = data;
	buffer->capacity_bytes = buffer->used_bytes = (uint32_t)size;
	return buffer;
}

void tls_records_fini(struct tls_records *records)
{
	assert(!records->taken_count);
	for (unsigned class = 0; class < TLS_RECORD_CLASSES; class++) {
		for (struct buffer *buffer = records->free[class], *next; buffer; buffer = next) {
			next = buffer->next;
			free(buffer);
		}
	}
	*records = (struct tls_records){0};
}
