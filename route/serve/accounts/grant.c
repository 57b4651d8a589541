/*
 * The requests to an issuer's token endpoint (RFC 6749, sections 4.1.3 and 6): see flow.h.
 *
 * A caller is disconnected if the issuer refuses a renewal with an `error` that is `invalid_grant` or contains
 * `refresh_token`, under any status below 500 except 408 and 429. After any other refusal the tokens are kept, and
 * calls retry the renewal at least once a minute.
 */
#include "route/serve/accounts/flow.h"

#include "route/provider_auth/slot.h"

/* An issuer that rotates refresh tokens has ended the old one, even if the rest of its response is of no use. */
static bool note_response(struct flow *flow, const struct http_head *head, struct slice body)
{
	struct token_exchange *exchange = &flow->exchange;
	const char *refresh_token;

	flow->is_refused = head->status < 500 && head->status != 408 && head->status != 429;
	if (!flow->is_refused || !token_exchange_try_parse(exchange, body) || !json_is(exchange->json, 0, JSON_OBJECT))
		return false;
	flow->error = token_exchange_member(exchange, 0, "error");
	refresh_token = token_exchange_member(exchange, 0, "refresh_token");
	flow->has_rotated = head->status / 100 == 2 && refresh_token && strlen(refresh_token) < TOKEN_BYTES_MAX;
	if (flow->has_rotated)
		flow->account.fields[FIELD_REFRESH_TOKEN] = refresh_token;
	return false;
}

static void read_tokens(struct token_exchange *exchange, struct slice body)
{
	struct account_value *account = &flow_of(exchange)->account;
	uint64_t life_ns;

	token_exchange_read_bearer(exchange, body);
	if (token_exchange_failed(exchange))
		return;
	life_ns = exchange->token.life_ns;
	account->fields[FIELD_ACCESS_TOKEN] = exchange->token.parts[TOKEN_KEY];
	account->fields[FIELD_REFUSED] = NULL;
	account->expires_ns = life_ns ? exchange->wall_ns + life_ns : UINT64_MAX;
	account->renew_at_ns = life_ns && account->fields[FIELD_REFRESH_TOKEN]
				       ? exchange->wall_ns + token_renew_after_ns(life_ns)
				       : account->expires_ns;
}

static void authenticate(struct flow *flow)
{
	const struct identity_settings *identity = &flow->exchange.credential->identity;
	const char *secret = account_has(&flow->account, FIELD_CLIENT_ID, identity->client_id)
				     ? identity->client_secret
				     : flow->account.fields[FIELD_CLIENT_SECRET];

	token_exchange_client(&flow->exchange, flow->account.fields[FIELD_CLIENT_ID], secret,
		secret && !account_has(&flow->account, FIELD_AUTH_METHOD, "client_secret_post"));
}

void flow_grant(struct flow *flow, const char *code)
{
	struct token_exchange *exchange = &flow->exchange;
	const char *const *fields = flow->account.fields;

	flow->intercept = note_response;
	token_exchange_ask(exchange, "the token endpoint", "POST", fields[FIELD_TOKEN_URL], read_tokens);
	token_exchange_header(exchange, "Accept", "application/json");
	token_exchange_form(exchange, "grant_type", code ? "authorization_code" : "refresh_token");
	token_exchange_form(exchange, "code", code);
	token_exchange_form(exchange, "code_verifier", fields[FIELD_VERIFIER]);
	token_exchange_form(exchange, "redirect_uri", code ? fields[FIELD_REDIRECT_URI] : NULL);
	token_exchange_form(exchange, "refresh_token", fields[FIELD_REFRESH_TOKEN]);
	token_exchange_form(exchange, "resource", fields[FIELD_RESOURCE]);
	authenticate(flow);
}
