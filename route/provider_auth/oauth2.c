/* The client credentials grant of OAuth 2 (RFC 6749, sections 4.4 and 2.3.1). */
#include "route/provider_auth/source.h"

void oauth2_begin(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;

	/* A wildcard's models are listed before the settings' fields are checked against each other. */
	if (!identity->token_url || !identity->client_id || !identity->client_secret) {
		token_exchange_fail(
			exchange, "the identity is incomplete (expected token_url, client_id and client_secret)");
		return;
	}
	token_exchange_ask(exchange, "the token endpoint", "POST", identity->token_url, token_exchange_read_bearer);
	token_exchange_header(exchange, "Accept", "application/json");
	token_exchange_form(exchange, "grant_type", "client_credentials");
	if (identity->basic_auth) {
		const char *pair =
			token_exchange_print(exchange, "%s:%s", token_exchange_encode(exchange, identity->client_id),
				token_exchange_encode(exchange, identity->client_secret));

		token_exchange_header(exchange, "Authorization",
			token_exchange_print(
				exchange, "Basic %s", token_exchange_base64(exchange, slice_of_string(pair), false)));
	} else {
		token_exchange_form(exchange, "client_id", identity->client_id);
		token_exchange_form(exchange, "client_secret", identity->client_secret);
	}
	token_exchange_form(exchange, "scope", identity->scope);
	token_exchange_form(exchange, "audience", identity->audience);
	token_exchange_form(
		exchange, "resource", identity->resource && *identity->resource ? identity->resource : NULL);
}
