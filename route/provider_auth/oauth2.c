/* The client credentials grant of OAuth 2 (RFC 6749, sections 4.4 and 2.3.1), and token exchange (RFC 8693). */
#include "route/provider_auth/source.h"

#define ACCESS_TOKEN "urn:ietf:params:oauth:token-type:access_token"

/* The sign-in token is the subject_token. Both its type and the requested type are access_token. */
void oauth2_begin(struct token_exchange *exchange)
{
	const struct identity_settings *identity = &exchange->credential->identity;
	const char *subject = exchange->credential->api_key; /* the person's token; NULL: there is none to trade */

	/* A wildcard's models are listed before the settings' fields are checked against each other. */
	if (!identity->token_url || !identity->client_id || !identity->client_secret) {
		token_exchange_fail(
			exchange, "the identity is incomplete (expected token_url, client_id and client_secret)");
		return;
	}
	token_exchange_ask(exchange, "the token endpoint", "POST", identity->token_url, token_exchange_read_bearer);
	token_exchange_header(exchange, "Accept", "application/json");
	token_exchange_form(exchange, "grant_type",
		subject ? "urn:ietf:params:oauth:grant-type:token-exchange" : "client_credentials");
	token_exchange_form(exchange, "subject_token", subject);
	token_exchange_form(exchange, "subject_token_type", subject ? ACCESS_TOKEN : NULL);
	token_exchange_form(exchange, "requested_token_type", subject ? ACCESS_TOKEN : NULL);
	token_exchange_client(exchange, identity->client_id, identity->client_secret, identity->basic_auth);
	token_exchange_form(exchange, "scope", identity->scope);
	token_exchange_form(exchange, "audience", identity->audience);
	if (identity->resource && *identity->resource && !exchange->asked) /* a second request goes without it */
		token_exchange_form(exchange, "resource", identity->resource);
}
