/* What the sources' responses have in common: see source.h. */
#include "route/provider_auth/source.h"

#include "core/clock.h"

#include <ctype.h>
#include <sys/param.h>

enum { CODE_BYTES_MAX = 40, LIFE_MAX_S = 366 * 86400, SECONDS_DIGITS_MAX = 12 };

char *token_exchange_required(struct token_exchange *exchange, const char *name, struct slice value)
{
	if (!value.size)
		token_exchange_fail(exchange, "the response of %s has no %s", exchange->request.peer, name);
	return token_exchange_line(
		exchange, token_exchange_print(exchange, "the %s from %s", name, exchange->request.peer), value);
}

static void expire_at(struct token_exchange *exchange, uint64_t end_s)
{
	uint64_t now_s = exchange->wall_ns / NS_PER_S;

	if (end_s <= now_s)
		token_exchange_fail(exchange, "the token from %s has expired already (is this host's clock right?)",
			exchange->request.peer);
	else
		exchange->token.life_ns = MIN(end_s - now_s, LIFE_MAX_S) * NS_PER_S - exchange->wall_ns % NS_PER_S;
}

void token_exchange_expires_at(struct token_exchange *exchange, const char *name, struct slice rfc3339)
{
	uint64_t end_ns;

	if (rfc3339.size && read_time(rfc3339, &end_ns))
		expire_at(exchange, end_ns / NS_PER_S);
	else
		token_exchange_fail(exchange, "the response of %s has no valid %s", exchange->request.peer, name);
}

/* Some issuers send numbers as strings. False: the member is absent or invalid. */
static bool read_seconds(struct token_exchange *exchange, const char *name, uint64_t *seconds)
{
	json_ref value = token_exchange_child(exchange, 0, name);
	double number;

	if (value == JSON_NONE || json_is(exchange->json, value, JSON_NULL))
		return false;
	if (json_is(exchange->json, value, JSON_STRING)) {
		if (slice_decimal(json_string(exchange->json, value), SECONDS_DIGITS_MAX, seconds))
			return true;
	} else if (json_number(exchange->json, value, &number) && number >= 0 && number < 1e12) {
		*seconds = (uint64_t)number;
		return true;
	}
	token_exchange_fail(exchange, "the response of %s has no valid %s", exchange->request.peer, name);
	return false;
}

/* Slack's type says whose token it is. So any word passes, but for tokens that need a proof or give no access. */
static bool is_bearer(const char *type)
{
	static const char *const others[] = {"DPoP", "PoP", "mac", "N_A"};

	for (size_t i = 0; i < countof(others); i++)
		if (strcasecmp(type, others[i]) == 0)
			return false;
	return check_name(slice_of_string(type));
}

void token_exchange_take_bearer(struct token_exchange *exchange, struct slice body)
{
	const char *peer = exchange->request.peer, *token, *type;
	uint64_t seconds;

	if (!token_exchange_parse(exchange, token_exchange_print(exchange, "the response of %s", peer), body))
		return;
	token = token_exchange_member(exchange, 0, "access_token");
	if (!token && token_exchange_child(exchange, 0, "error") != JSON_NONE)
		token_exchange_refused(exchange, 200, body); /* as Slack and GitHub do it */
	exchange->token.parts[TOKEN_KEY] = token_exchange_required(exchange, "access_token", slice_of_string(token));
	type = token_exchange_member(exchange, 0, "token_type");
	if (type && !is_bearer(type))
		token_exchange_fail(exchange, "the response of %s has another token_type (expected Bearer)", peer);
	exchange->token.life_ns = 0;
	if (read_seconds(exchange, "expires_in", &seconds)) {
		exchange->token.life_ns = MIN(seconds, LIFE_MAX_S) * NS_PER_S;
		if (!seconds)
			token_exchange_fail(exchange, "the token from %s has expired already", peer);
	} else if (read_seconds(exchange, "expires_on", &seconds)) {
		expire_at(exchange, seconds);
	}
}

void token_exchange_read_bearer(struct token_exchange *exchange, struct slice body)
{
	token_exchange_take_bearer(exchange, body);
	token_exchange_finish(exchange);
}

/* OAuth's `error`, Google's `error.status`, the `code` of AWS's agents, or STS's <Code>. */
static struct slice find_code(struct token_exchange *exchange, struct slice body)
{
	const char *code;

	if (!token_exchange_try_parse(exchange, body))
		return token_exchange_element(exchange, body, "Code");
	code = token_exchange_member(exchange, 0, "error");
	if (!code)
		code = token_exchange_member(exchange, token_exchange_child(exchange, 0, "error"), "status");
	return slice_of_string(code ? code : token_exchange_member(exchange, 0, "code"));
}

/* An issuer may repeat what it was sent. So only a plain word is quoted, and none that the request had. */
static bool may_quote(const struct token_exchange *exchange, struct slice code)
{
	const struct token_exchange_request *request = &exchange->request;
	struct slice secret = slice_of_string(exchange->credential->identity.client_secret);

	for (size_t i = 0; i < code.size; i++)
		if (!isalpha((unsigned char)code.data[i]) && code.data[i] != '_')
			return false;
	return code.size && code.size <= CODE_BYTES_MAX && !(secret.size > 3 && slice_contains(code, secret)) &&
	       !slice_contains(text_slice(&request->body), code) &&
	       !slice_contains(text_slice(&request->headers), code);
}

/* Entra ID has few codes, and tells the real reason by a number. */
static const char *entra_number(struct token_exchange *exchange, struct slice body)
{
	json_ref codes =
		token_exchange_try_parse(exchange, body) ? token_exchange_child(exchange, 0, "error_codes") : JSON_NONE;
	json_ref first = json_is(exchange->json, codes, JSON_ARRAY) ? json_first(exchange->json, codes) : JSON_NONE;
	int64_t number;

	if (!json_is(exchange->json, first, JSON_INTEGER) || !json_integer(exchange->json, first, &number))
		return "";
	return token_exchange_print(exchange, " AADSTS%lld", (long long)number);
}

void token_exchange_refused(struct token_exchange *exchange, unsigned status, struct slice body)
{
	const struct token_exchange_request *request = &exchange->request;
	struct slice code = find_code(exchange, body);

	/* Azure's metadata service responds with 404 and 410 while it is being updated. */
	exchange->may_pass = status >= 500 || status == 408 || status == 429 ||
			     (request->direct && (status == 404 || status == 410));
	token_exchange_fail(exchange, "%s at %.*s responded with status %u%s%s", request->peer,
		(int)request->url.host.size, request->url.host.data, status,
		may_quote(exchange, code) ? token_exchange_print(exchange, ": %.*s", (int)code.size, code.data) : "",
		entra_number(exchange, body));
}
