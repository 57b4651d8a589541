/* Sends a batch as the body of one POST. Any 2xx confirms it. */
#include "route/outputs/sinks/transport.h"

#include "route/outputs/sinks/receiver.h"

#include <stdio.h>
#include <stdlib.h>

struct http_transport {
	struct transport transport;
	struct post post;
	char head[RECEIVER_HEAD_BYTES];
};

static struct http_transport *http_of(struct transport *transport)
{
	return container_of(transport, struct http_transport, transport);
}

static void on_posted(struct post *post)
{
	struct transport *transport = &container_of(post, struct http_transport, post)->transport;

	transport->too_large = post->status == 413;
	transport->done(transport->owner, receiver_failure(transport->receiver, post));
}

static void send_lines(struct transport *transport, struct feed_batch *batch)
{
	struct http_transport *http = http_of(transport);

	http->post = transport->receiver->model;
	http->post.done = on_posted;
	http->post.body = text_slice(&batch->lines);
	receiver_post(transport->receiver, &http->post, SLICE(""), text_over(http->head, sizeof(http->head)));
}

static void cancel(struct transport *transport)
{
	post_cancel(&http_of(transport)->post);
}

static void free_transport(struct transport *transport)
{
	explicit_bzero(http_of(transport)->head, RECEIVER_HEAD_BYTES);
	free(http_of(transport));
}

struct transport *transport_http_make(
	const struct sink_settings *, enum sink_feed, struct sink_home *, char *why, size_t why_bytes)
{
	struct http_transport *http = calloc(1, sizeof(*http));

	snprintf(why, why_bytes, "out of memory");
	if (!http)
		return NULL;
	http->transport = (struct transport){.send = send_lines, .cancel = cancel, .free = free_transport};
	return &http->transport;
}
