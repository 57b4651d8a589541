/* The client credentials grant of OAuth 2 (RFC 6749, sections 4.4 and 2.3.1). */
#include "route/identity/source.h"

void oauth2_begin(struct signin *signin)
{
	const struct identity_settings *identity = &signin->credential->identity;

	/* A wildcard's models are listed before the settings' fields are checked against each other. */
	if (!identity->token_url || !identity->client_id || !identity->client_secret) {
		signin_fail(signin, "the identity is incomplete (expected token_url, client_id and client_secret)");
		return;
	}
	signin_ask(signin, "the token endpoint", "POST", identity->token_url, signin_read_bearer);
	signin_header(signin, "Accept", "application/json");
	signin_form(signin, "grant_type", "client_credentials");
	if (identity->basic_auth) {
		const char *pair = signin_print(signin, "%s:%s", signin_encode(signin, identity->client_id),
			signin_encode(signin, identity->client_secret));

		signin_header(signin, "Authorization",
			signin_print(signin, "Basic %s", signin_base64(signin, slice_of_string(pair), false)));
	} else {
		signin_form(signin, "client_id", identity->client_id);
		signin_form(signin, "client_secret", identity->client_secret);
	}
	signin_form(signin, "scope", identity->scope);
	signin_form(signin, "audience", identity->audience);
}
