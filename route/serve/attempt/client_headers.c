#include "route/serve/attempt/client_headers.h"

static bool header_starts_with(const struct payload *payload, struct slice name, struct slice start)
{
	return slice_starts_with_nocase(request_header(payload->request, name), start);
}

bool client_is_codex(const struct payload *payload)
{
	return payload->api == API_RESPONSES &&
	       (header_starts_with(payload, SLICE("originator"), SLICE("codex")) ||
		       header_starts_with(payload, SLICE("user-agent"), SLICE("codex")));
}

bool client_mends_refusals(const struct payload *payload)
{
	return payload->api == API_MESSAGES && !payload->request->head_sent &&
	       header_starts_with(payload, SLICE("user-agent"), SLICE("claude-cli/"));
}

/* The head's size bounds the list. */
static __attribute__((noinline)) struct slice join_lines(struct request *request, struct slice name)
{
	const struct http_head *head = &request->http->head;
	struct text list = {0};

	for (size_t i = 0; i < head->header_count; i++) {
		const struct http_header *h = &head->headers[i];

		if (h->value.size && slice_equal_nocase(h->name, name) &&
			arena_text_reserve(&request->arena, &list, h->value.size + 1))
			text_append(&list, list.size ? "," : "", h->value);
	}
	return text_slice(&list);
}

/* Several lines of the header count as one list. */
struct slice client_betas(struct request *request, struct slice name)
{
	const struct http_head *head = &request->http->head;
	struct slice betas = SLICE_NONE;

	for (size_t i = 0; i < head->header_count; i++) {
		const struct http_header *h = &head->headers[i];

		if (!slice_equal_nocase(h->name, name))
			continue;
		if (betas.size)
			return join_lines(request, name);
		betas = h->value;
	}
	return betas;
}

struct slice client_openai_betas(struct request *request)
{
	const struct slice of_socket = SLICE("responses_websockets");
	struct slice rest = client_betas(request, SLICE("openai-beta"));
	struct text list;

	if (!rest.size || !slice_contains(rest, of_socket))
		return rest;
	list = arena_text(&request->arena, rest.size);
	while (rest.size) {
		struct slice beta = slice_trim(slice_cut(&rest, ','));

		if (!slice_starts_with(beta, of_socket))
			text_append(&list, list.size ? "," : "", beta);
	}
	return text_or(&list, SLICE_NONE);
}
