/* The course of a token exchange, and the table of sources: see token_exchange.h. */
#include "route/provider_auth/source.h"

#include "route/settings/identity.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

enum { MEMORY_BYTES_MAX = 16 << 20 };

static void (*const sources[SOURCE_COUNT])(struct token_exchange *exchange) = {
	[SOURCE_OAUTH2] = oauth2_begin,
	[SOURCE_AWS] = aws_begin,
	[SOURCE_AZURE] = azure_begin,
	[SOURCE_GOOGLE] = google_begin,
	[SOURCE_TOKEN_EXCHANGE] = oauth2_begin,
	[SOURCE_USER_OAUTH] = oauth2_begin, /* which refuses it: it has no token_url */
};

const char *token_exchange_source_name(const struct credential_settings *credential)
{
	return credential->identity.given ? identity_source_names[credential->identity.source] : "file";
}

void token_exchange_fail(struct token_exchange *exchange, const char *format, ...)
{
	va_list arguments;

	if (token_exchange_failed(exchange))
		return;
	exchange->state = TOKEN_EXCHANGE_FAILED;
	va_start(arguments, format);
	vsnprintf(exchange->why, sizeof(exchange->why), format, arguments);
	va_end(arguments);
}

void token_exchange_finish(struct token_exchange *exchange)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < TOKEN_PARTS; i++)
		bytes += slice_of_string(exchange->token.parts[i]).size + 1;
	if (bytes > TOKEN_BYTES_MAX)
		token_exchange_fail(exchange, "the token has %zu bytes (expected at most %d)", bytes, TOKEN_BYTES_MAX);
	if (!token_exchange_failed(exchange))
		exchange->state = TOKEN_EXCHANGE_DONE;
}

static void check_step(struct token_exchange *exchange)
{
	if (exchange->memory.failed)
		token_exchange_fail(exchange, "out of memory");
	if (exchange->state != TOKEN_EXCHANGE_ASKS)
		return;
	assert(exchange->read);
	if (exchange->request.headers.full || exchange->request.body.full)
		token_exchange_fail(exchange, "the request to %s would be too long", exchange->request.peer);
}

void token_exchange_begin(struct token_exchange *exchange, const struct credential_settings *credential,
	const struct token_exchange_host *host, uint64_t wall_ns)
{
	*exchange = (struct token_exchange){.credential = credential, .host = host, .wall_ns = wall_ns};
	config_memory_init(&exchange->memory, MEMORY_BYTES_MAX);
	if (credential->identity.given) {
		sources[credential->identity.source](exchange);
	} else {
		exchange->token.parts[TOKEN_KEY] =
			token_exchange_file_line(exchange, "api_key_file", credential->api_key_file);
		token_exchange_finish(exchange);
	}
	check_step(exchange);
}

/* Entra ID and others refuse a `resource`. A person's token is never asked for without it: that would be a wider one.
 */
static bool may_refuse_resource(const struct token_exchange *exchange, unsigned status)
{
	const struct identity_settings *identity = &exchange->credential->identity;

	return identity->source == SOURCE_OAUTH2 && identity->resource_is_default && !exchange->asked &&
	       status >= 400 && status <= 403;
}

void token_exchange_read(struct token_exchange *exchange, unsigned status, struct slice body, uint64_t wall_ns)
{
	token_exchange_reader *read = exchange->read;
	bool asks_again = may_refuse_resource(exchange, status);

	assert(exchange->state == TOKEN_EXCHANGE_ASKS);
	exchange->read = NULL;
	exchange->asked = true;
	exchange->wall_ns = wall_ns;
	if (status / 100 == 2)
		read(exchange, body);
	else if (asks_again)
		oauth2_begin(exchange);
	else
		token_exchange_refused(exchange, status, body);
	check_step(exchange);
}

void token_exchange_unanswered(struct token_exchange *exchange, const char *failure)
{
	const struct token_exchange_request *request = &exchange->request;

	exchange->may_pass = !token_exchange_failed(exchange);
	token_exchange_fail(exchange, "%s at %.*s did not respond: %s", request->peer, (int)request->url.host.size,
		request->url.host.data, failure);
}

void token_exchange_end(struct token_exchange *exchange)
{
	json_parser_close(exchange->json);
	config_memory_fini(&exchange->memory);
	*exchange = (struct token_exchange){.state = TOKEN_EXCHANGE_FAILED};
}
