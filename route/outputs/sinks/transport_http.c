/* Sends a batch as the body of one POST. Any 2xx confirms it. */
#include "route/outputs/sinks/transport.h"

#include "core/kconfig.h"
#include "route/outputs/notify/post.h"
#include "tls/client.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

struct http_transport {
	struct transport transport;
	struct post post;
	struct text head_start; /* the start of `head`, which all requests share */
	char url[SINK_TEXT_BYTES_MAX + 1], trust[SINK_TEXT_BYTES_MAX + sizeof("sink ")];
	char head[3 * SINK_TEXT_BYTES_MAX];
};

static struct http_transport *http_of(struct transport *transport)
{
	return container_of(transport, struct http_transport, transport);
}

/* The response's body is not reported, since it may repeat the URL or the credentials. */
static void on_posted(struct post *post)
{
	struct transport *transport = &container_of(post, struct http_transport, post)->transport;
	char status[32];

	snprintf(status, sizeof(status), "status %u", post->status);
	transport->too_large = post->status == 413;
	transport->done(transport->owner, post->status / 100 == 2 ? NULL : post->status ? status : post->failure);
}

static void send_lines(struct transport *transport, struct slice lines)
{
	struct http_transport *http = http_of(transport);
	struct text head = http->head_start;

	http->post.body = lines;
	post_end_head(&http->post, &head);
	assert(!head.full);
	if (!post_start(&http->post))
		on_posted(&http->post);
}

static void cancel(struct transport *transport)
{
	post_cancel(&http_of(transport)->post);
}

static void free_transport(struct transport *transport)
{
	struct http_transport *http = http_of(transport);

	if (CONFIG(TLS))
		tls_client_give(&http->post.issuers);
	explicit_bzero(http->url, sizeof(http->url));
	explicit_bzero(http->head, sizeof(http->head));
	free(http);
}

static void start_head(struct http_transport *http, const char *authorization)
{
	struct text *head = &http->head_start;

	*head = text_over(http->head, sizeof(http->head));
	post_begin_head(head, "POST", http->post.url.path);
	text_literal(head, "Content-Type: application/x-ndjson\r\n");
	if (authorization)
		text_format(head, "Authorization: %s\r\n", authorization);
}

static bool load_issuers(struct http_transport *http, const char *ca, char *why, size_t why_bytes)
{
	const struct tls_client_options options = {.ca = ca};

	snprintf(http->trust, sizeof(http->trust), "sink %s", ca ? ca : "");
	http->post.trust = slice_of_string(http->trust);
	snprintf(why, why_bytes, "its url needs CONFIG_TLS, which is not in this build");
	return CONFIG(TLS) && tls_client_make(&http->post.issuers, &options, why, why_bytes) == 0;
}

struct transport *transport_http_make(
	const struct sink_settings *settings, struct courier *courier, char *why, size_t why_bytes)
{
	struct http_transport *http = calloc(1, sizeof(*http));

	snprintf(why, why_bytes, "out of memory");
	if (!http)
		return NULL;
	http->transport = (struct transport){.send = send_lines, .cancel = cancel, .free = free_transport};
	http->post = (struct post){.courier = courier, .timeout_ns = settings->timeout_ns, .done = on_posted};
	snprintf(http->url, sizeof(http->url), "%s", settings->url);
	url_split(slice_of_string(http->url), &http->post.url);
	start_head(http, settings->authorization);
	if (!http->post.url.https || load_issuers(http, settings->ca, why, why_bytes))
		return &http->transport;
	free_transport(&http->transport);
	return NULL;
}
