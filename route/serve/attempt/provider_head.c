/* What is taken from the head of a provider's response: its id of the request, rate limits, and advice on repeats. */
#include "route/serve/attempt/internal.h"

enum { REQUEST_ID_BYTES_MAX = 128, LIMIT_HEADERS_BYTES_MAX = 4096 };

/* Every response comes here, so names are told apart by their last letter first. Azure's id is the last choice. */
static struct slice find_request_id(const struct http_head *head)
{
	struct slice id = SLICE_NONE;

	for (size_t i = 0; i < head->header_count; i++) {
		const struct http_header *h = &head->headers[i];

		if ((h->name.data[h->name.size - 1] | 0x20) != 'd')
			continue;
		if (slice_equal_nocase(h->name, SLICE("x-request-id")) ||
			slice_equal_nocase(h->name, SLICE("request-id")) ||
			slice_equal_nocase(h->name, SLICE("x-amzn-requestid")))
			return h->value;
		if (slice_equal_nocase(h->name, SLICE("apim-request-id")))
			id = h->value;
	}
	return id;
}

/*
 * The gateway writes the second group itself, except where the provider's refusal is relayed. A caller who pays gets
 * `anthropic-ratelimit-*` and `x-codex-*` with every response.
 */
static bool tells_limits(struct slice name, bool relayed)
{
	if (slice_starts_with_nocase(name, SLICE("anthropic-ratelimit-")) ||
		slice_starts_with_nocase(name, SLICE("x-codex-")))
		return true;
	return relayed && (slice_starts_with_nocase(name, SLICE("x-ratelimit-")) ||
				  slice_starts_with_nocase(name, SLICE("retry-after")) ||
				  slice_equal_nocase(name, SLICE("x-should-retry")));
}

struct slice provider_head_limits(struct attempt *attempt, bool relayed)
{
	const struct http_head *head = &attempt->head;
	struct text lines = {0};

	for (size_t i = 0; i < head->header_count; i++) {
		const struct http_header *h = &head->headers[i];
		size_t bytes = h->name.size + strlen(": \r\n") + h->value.size;

		if (!tells_limits(h->name, relayed) || lines.size + bytes > LIMIT_HEADERS_BYTES_MAX ||
			!arena_text_reserve(&attempt->request->arena, &lines, bytes))
			continue;
		text_append(&lines, h->name, ": ", h->value, "\r\n");
	}
	return lines.size ? provider_quote(attempt, text_slice(&lines)) : SLICE_NONE;
}

void provider_head_read(struct attempt *attempt)
{
	struct slice id = find_request_id(&attempt->head);
	bool is_own = attempt->payload->own_credential.data;

	if (id.size && id.size <= REQUEST_ID_BYTES_MAX)
		attempt->from_head.request_id = is_own || attempt->head.status != 200
							? provider_quote(attempt, id)
							: arena_copy(&attempt->request->arena, id);
	if (is_own)
		attempt->from_head.limit_headers = provider_head_limits(attempt, false);
}

/* What it says of the gateway's credential is no advice for the client, whose next call may get another one. */
void provider_head_take_advice(struct attempt *attempt)
{
	struct failure *failure = &attempt->failure;

	failure->forbids_repeat = slice_equal(http_header(&attempt->head, SLICE("x-should-retry")), SLICE("false"));
	failure->forbids_retry =
		failure->forbids_repeat && attempt->options.first && failure->kind != FAILURE_CREDENTIAL;
}
