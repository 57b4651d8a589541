/*
 * The memory of a shard's TLS records. wolfSSL encrypts and decrypts in these buffers and then hands them over
 * (record-memory.patch), so a record goes to the socket or to its reader without a copy. A connection holds one only
 * while a record is under way.
 *
 * The buffers hold no key material, so unlike the secret heap they are not wiped.
 */
#ifndef TLS_RECORDS_H
#define TLS_RECORDS_H

#include "core/buffer.h"

enum { TLS_RECORD_CLASSES = 2 };

struct tls_records {
	struct buffer *free[TLS_RECORD_CLASSES];
	unsigned free_count[TLS_RECORD_CLASSES];
	unsigned taken_count;
};

void tls_records_fini(struct tls_records *records); /* Every buffer has been given back. */

/* An empty buffer for at least `bytes`, or NULL when memory is out. */
[[nodiscard]] struct buffer *tls_records_take(struct tls_records *records, size_t bytes);

/* The buffer whose `data` was `memory` when it was taken. */
static inline struct buffer *tls_record_buffer(void *memory)
{
	return (struct buffer *)memory - 1;
}

/* The same buffer, narrowed to `bytes`, which lie in it. */
struct buffer *tls_record_narrow(void *memory, struct slice bytes);

/* The same buffer, standing for bytes that lie elsewhere. It does not keep them alive. */
struct buffer *tls_record_redirect(void *memory, char *data, size_t size);

/* Copies `bytes` behind what the buffer holds. False if they do not fit. */
static inline bool tls_record_append(struct buffer *buffer, struct slice bytes)
{
	if (bytes.size > buffer->capacity_bytes - buffer->used_bytes)
		return false;
	memcpy(buffer->data + buffer->used_bytes, bytes.data, bytes.size);
	buffer->used_bytes += (uint32_t)bytes.size;
	return true;
}

#endif
