#include "route/serve/attempt/text_limit.h"

#include "route/serve/attempt/attempt.h"

#include <sys/param.h>

static uint64_t media_bytes_of(const struct chat_parts *parts)
{
	uint64_t bytes = 0;

	for (const struct chat_part *part = parts->first; part; part = part->next)
		bytes += (part->source_written ? part->data.size + part->url.size : 0) + media_bytes_of(&part->content);
	return bytes;
}

/* Translation may drop an image or what stands beside it, so the client's sizes say nothing about such a body. */
void text_limit_measure_translation(struct attempt *attempt, const struct chat *chat)
{
	uint64_t bytes = iovec_bytes(attempt->body, attempt->http.body_count), media_bytes = 0;

	for (const struct chat_message *message = chat->messages; message; message = message->next)
		media_bytes += media_bytes_of(&message->parts);
	attempt->notes.text_bytes = bytes - MIN(media_bytes, bytes - 1);
}

/* Edits leave images and files as they are, so whatever they add is text. */
void text_limit_measure_edits(struct attempt *attempt)
{
	uint64_t bytes =
		attempt->options.text_limit.client_text_bytes + iovec_bytes(attempt->body, attempt->http.body_count);

	attempt->notes.text_bytes = bytes - MIN(payload_document(attempt->payload).size, bytes);
}

bool attempt_has_outgrown(const struct attempt *attempt)
{
	return attempt->options.text_limit.text_bytes &&
	       attempt->notes.text_bytes > attempt->options.text_limit.text_bytes;
}
