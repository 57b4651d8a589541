#include "route/serve/request/own_credential.h"

#include "route/control/tenancy/keys.h"

const struct api_error own_credential_missing = {.status = 401,
	.code = SLICE_INIT("provider_credential_missing"),
	.message = SLICE_INIT("This request needs your own credential for the provider. Name a model, send that "
			      "credential in its usual header, and send the gateway's key in X-Gateway-Key.")};

const struct api_error own_credential_unserved = {.status = 401,
	.code = SLICE_INIT("provider_credential_missing"),
	.message = SLICE_INIT("The gateway has no credential for the provider, and this API cannot use yours. Call the "
			      "provider directly, or ask the gateway's operator.")};

static const struct slice carriers[] = {
	SLICE_INIT("authorization"), SLICE_INIT("x-api-key"), SLICE_INIT("api-key"), SLICE_INIT("x-goog-api-key")};

/* A token of a ChatGPT subscription is good only with this header. */
#define ACCOUNT_HEADER SLICE("chatgpt-account-id")

/* SDKs insist on a key, so clients fill in the gateway's. No provider may get that, nor another of its secrets. */
static bool is_own(const struct request *request, struct slice value, struct slice gateway_key)
{
	const char *space = value.size ? memrchr(value.data, ' ', value.size) : NULL;
	struct slice secret = space ? slice_after(value, (size_t)(space + 1 - value.data)) : value;

	return secret.size && !slice_equal_nocase(secret, SLICE("bearer")) && !slice_equal(secret, gateway_key) &&
	       !secret_is_known(request->snapshot->keys, request->settings, secret);
}

static void add_line(struct request *request, struct text *lines, struct slice name, struct slice value)
{
	lines->full |= !arena_text_reserve(&request->arena, lines, name.size + strlen(": \r\n") + value.size);
	text_add(lines, name);
	text_literal(lines, ": ");
	text_add(lines, value);
	text_literal(lines, "\r\n");
}

struct slice own_credential_read(struct request *request)
{
	struct slice gateway_key = key_presented_apart(&request->http->head);
	struct text lines = {0};

	for (size_t i = 0; gateway_key.data && i < sizeof(carriers) / sizeof(carriers[0]); i++) {
		struct slice value = request_header(request, carriers[i]);

		if (is_own(request, value, gateway_key))
			add_line(request, &lines, carriers[i], value);
	}
	if (!lines.size && !lines.full)
		return SLICE("");
	if (request_header(request, ACCOUNT_HEADER).size)
		add_line(request, &lines, ACCOUNT_HEADER, request_header(request, ACCOUNT_HEADER));
	return text_or(&lines, SLICE_NONE);
}
