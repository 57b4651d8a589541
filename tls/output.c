/* See output.h. Two lists: a buffer that a send refers to is never written to again. */
#include "tls/output.h"

#include "tls/records.h"

static void give_all(struct buffer **list)
{
	while (*list) {
		struct buffer *buffer = *list;

		*list = buffer->next;
		buffer_give(&buffer);
	}
}

void tls_output_add(struct tls_output *output, struct buffer *buffer)
{
	/* The small records of a handshake share a buffer, so that they leave in one send. */
	if (output->last && tls_record_append(output->last, slice_of(buffer->data, buffer->used_bytes))) {
		buffer_give(&buffer);
		return;
	}
	buffer->next = NULL;
	if (output->last)
		output->last->next = buffer;
	else
		output->first = buffer;
	output->last = buffer;
	output->waiting_count++;
}

unsigned tls_output_take(struct tls_output *output)
{
	unsigned count = 0;
	struct buffer *last = NULL;

	assert(!output->flying);
	output->flying = output->first;
	while (output->first && count < TLS_FLIGHT_BUFFERS) {
		last = output->first;
		output->vectors[count++] = (struct iovec){last->data, last->used_bytes};
		output->first = last->next;
	}
	if (last)
		last->next = NULL;
	if (!output->first)
		output->last = NULL;
	output->waiting_count -= count;
	return count;
}

void tls_output_landed(struct tls_output *output)
{
	give_all(&output->flying);
}

void tls_output_drop(struct tls_output *output)
{
	give_all(&output->flying);
	give_all(&output->first);
	output->last = NULL;
	output->waiting_count = 0;
}
