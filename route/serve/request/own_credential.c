#include "route/serve/request/own_credential.h"

#include "core/base64.h"
#include "route/control/tenancy/keys.h"
#include "route/providers/dialects/dialect.h"
#include "route/providers/kinds/provider_kind.h"

#include <sys/param.h>

const struct api_error own_credential_missing = {.status = 401,
	.code = SLICE_INIT("provider_credential_missing"),
	.message = SLICE_INIT("This request needs your own credential for the provider. Name a model, send that "
			      "credential in its usual header, and send the gateway's key in X-Gateway-Key. One that "
			      "looks like another company's is not sent, unless the operator sets caller_prefixes.")};

const struct api_error own_credential_unserved = {.status = 401,
	.code = SLICE_INIT("provider_credential_missing"),
	.message = SLICE_INIT("The gateway has no credential for the provider, and this API cannot use yours. Call the "
			      "provider directly, or ask the gateway's operator.")};

static const struct slice carriers[] = {
	SLICE_INIT("authorization"), SLICE_INIT("x-api-key"), SLICE_INIT("api-key"), SLICE_INIT("x-goog-api-key")};

/* A token of a ChatGPT subscription is good only with this header. */
#define ACCOUNT_HEADER SLICE("chatgpt-account-id")

/* ---- the gateway's secrets ---- */

/* The claims of a JSON Web Token without white space and backslashes. Empty: it is none. NULL data: out of memory. */
static struct slice bare_claims(struct request *request, struct slice token)
{
	struct slice code, claims;
	size_t size = 0;
	char *memory;

	slice_cut(&token, '.');
	code = slice_cut(&token, '.');
	if (!code.size)
		return SLICE("");
	memory = arena_alloc(&request->arena, code.size);
	claims = memory ? base64_decode_url(code, memory, code.size) : SLICE_NONE;
	for (size_t i = 0; i < claims.size; i++)
		if ((unsigned char)claims.data[i] > ' ' && claims.data[i] != '\\')
			memory[size++] = claims.data[i];
	return slice_of(memory, size);
}

/* A token that is bad here may be good elsewhere, so nothing is verified. The JSON parser holds the request's body. */
static bool is_of_an_issuer(struct request *request, struct slice token)
{
	const struct caller_settings *callers = &request->settings->access.callers;
	const struct slice name = SLICE("\"iss\":\"");
	struct slice claims = callers->issuer_count ? bare_claims(request, token) : SLICE("");
	const char *at;

	if (!claims.data)
		return true;
	while ((at = memmem(claims.data, claims.size, name.data, name.size))) {
		struct slice url;

		claims = slice_after(claims, (size_t)(at - claims.data) + name.size);
		url = slice_cut(&claims, '"');
		for (unsigned i = 0; i < callers->issuer_count; i++)
			if (slice_equal(url, slice_of_string(callers->issuers[i].url)))
				return true;
		if (!claims.data)
			break;
	}
	return false;
}

/* SDKs insist on a key, so clients fill in the gateway's, and a proxy that signs people in adds their tokens. */
static bool is_the_gateways(struct request *request, struct slice secret, struct slice gateway_key)
{
	return slice_equal(secret, gateway_key) ||
	       secret_is_known(request->snapshot->keys, request->settings, secret) || is_of_an_issuer(request, secret);
}

/* ---- whose credential it is ---- */

/* The size of the longest of the kind's prefixes that the secret has; 0: none. */
static size_t prefix_bytes(const struct provider_kind *kind, struct slice secret)
{
	size_t bytes = 0;

	for (struct slice rest = slice_of_string(kind->key_prefixes); rest.size;) {
		struct slice prefix = slice_cut(&rest, ' ');

		bytes = slice_starts_with(secret, prefix) ? MAX(bytes, prefix.size) : bytes;
	}
	return bytes;
}

/* Whether the secret looks more like another company's than like the kind's. */
static bool is_of_another_kind(const struct provider_kind *kind, struct slice secret)
{
	size_t common_bytes = slice_starts_with(secret, SLICE(PREFIX_OF_ANYONE)) ? strlen(PREFIX_OF_ANYONE) : 0;
	size_t bytes = MAX(prefix_bytes(kind, secret), common_bytes);

	for (const struct provider_kind *other = provider_kinds; other->name; other++)
		if (prefix_bytes(other, secret) > bytes)
			return true;
	return false;
}

/*
 * The API in whose likeness a dialect was made. A kind without prefixes takes a credential only from a request in that
 * style of API.
 */
static const struct chat_dialect *family_of(const struct dialect *dialect)
{
	if (dialect == &dialect_interactions)
		return &chat_gemini;
	return dialect->chat == &chat_anthropic || dialect->chat == &chat_gemini ? dialect->chat : &chat_openai;
}

/* A client sends the same credential whichever model it names, and only the company that issued it may get it. */
static bool fits(const struct request *request, const struct deployment_option *option, struct slice secret)
{
	const struct strings *listed = &option->credential->caller_prefixes;
	const struct provider_kind *kind = option->provider->kind;

	for (unsigned i = 0; i < listed->count; i++)
		if (slice_starts_with(secret, slice_of_string(listed->list[i])))
			return true;
	if (slice_starts_with(secret, SLICE("eyJ")) && request_header(request, ACCOUNT_HEADER).size)
		secret = SLICE(PREFIX_OF_CHATGPT);
	if (listed->count || is_of_another_kind(kind, secret))
		return false;
	return kind->key_prefixes ? prefix_bytes(kind, secret) > 0
				  : family_of(request->dialect) == family_of(kind->dialect);
}

/* ---- the lines ---- */

/* Empty: the header has at most the name of a scheme. */
static struct slice secret_in(struct slice value)
{
	const char *space = value.size ? memrchr(value.data, ' ', value.size) : NULL;
	struct slice secret = space ? slice_after(value, (size_t)(space + 1 - value.data)) : value;

	return slice_equal_nocase(secret, SLICE("bearer")) ? SLICE_NONE : secret;
}

static void add_line(struct request *request, struct text *lines, struct slice name, struct slice value)
{
	lines->full |= !arena_text_reserve(&request->arena, lines, name.size + strlen(": \r\n") + value.size);
	text_append(lines, name, ": ", value, "\r\n");
}

/* The credential goes on in the header that it came in, even in a translated request, with chatgpt-account-id. */
struct slice own_credential_read(struct request *request, const struct deployment_option *option)
{
	struct slice gateway_key = key_presented_apart(&request->http->head);
	struct text lines = {0};

	for (size_t i = 0; gateway_key.data && i < countof(carriers); i++) {
		struct slice value = request_header(request, carriers[i]), secret = secret_in(value);

		if (secret.size && fits(request, option, secret) && !is_the_gateways(request, secret, gateway_key))
			add_line(request, &lines, carriers[i], value);
	}
	if (!lines.size && !lines.full)
		return SLICE("");
	if (request_header(request, ACCOUNT_HEADER).size)
		add_line(request, &lines, ACCOUNT_HEADER, request_header(request, ACCOUNT_HEADER));
	return text_or(&lines, SLICE_NONE);
}

static bool has_foreign_secret(struct request *request)
{
	struct slice gateway_key = key_presented_apart(&request->http->head);

	for (size_t i = 0; gateway_key.data && i < countof(carriers); i++) {
		struct slice secret = secret_in(request_header(request, carriers[i]));

		if (secret.size && !is_the_gateways(request, secret, gateway_key))
			return true;
	}
	return false;
}

void own_credential_warn_if_ignored(struct request *request, const struct deployment_option *option)
{
	atomic_bool *warned = &option->of->provider->ignored_own_credential;
	const struct log_field provider = LOG_TEXT("provider", slice_of_string(option->provider->name));

	if (request->worker->log && !atomic_load(warned) && has_foreign_secret(request) &&
		!atomic_exchange(warned, true))
		log_say(request->worker->log, LOG_WARN,
			"a client's own credential was ignored, since it does not look like this provider's, so yours pays or "
			"the call gets 401: to pass it on, list how it begins in `caller_prefixes`",
			&provider, 1);
}
