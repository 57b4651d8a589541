/* See redeem.h. The requests are those of RFC 6749, sections 4.1.3 and 6, with PKCE (RFC 7636). */
#include "route/serve/request/redeem.h"

#include "core/base64.h"
#include "core/clock.h"
#include "core/json_write.h"
#include "route/control/access/lockout.h"
#include "route/oidc/issuer.h"
#include "route/providers/dialects/upstream.h"
#include "route/serve/request/respond.h"
#include "route/settings/text.h"

#include <stdlib.h>

enum { GRANT_FIELDS_MAX = 3, FAILURES_MAX = 20, RESPONSE_BYTES_MAX = 1 << 16, MESSAGE_BYTES = 256 };

#define FAILURES_WINDOW_NS (10 * NS_PER_S)

/* No other grant passes: with client_credentials, anybody would get the client's own token. */
static const struct grant {
	const char *type, *fields[GRANT_FIELDS_MAX + 1];
} grants[] = {
	{"authorization_code", {"code", "code_verifier", "redirect_uri"}},
	{"refresh_token", {"refresh_token"}},
};

struct exchange {
	struct redemption redemption;
	struct request *request;
	uint64_t address;
};

/* Anybody can ask, so an address whose grants keep failing has to pause. It has an id of its own in the lockout. */
static uint64_t address_of(const struct request *request)
{
	return lockout_id_of_address(request->worker->services->lockout, request->client) ^ UINT64_C(1) << 62;
}

/* ---- the issuer's response ---- */

static void send_tokens(struct request *request, const struct json_parser *json, size_t response_bytes)
{
	static const char *const names[] = {"access_token", "id_token", "refresh_token"};
	struct text tokens = arena_text(&request->arena, 6 * response_bytes);

	text_char(&tokens, '{');
	for (size_t i = 0; i < countof(names); i++) {
		struct slice token = jwt_member_text(json, 0, slice_of_string(names[i]));

		if (token.size)
			json_put_text(&tokens, names[i], token);
	}
	text_literal(&tokens, "}\n");
	request_answer_json(request, &tokens);
}

static void refuse_grant(struct request *request, struct slice error)
{
	LOCAL_TEXT(message, MESSAGE_BYTES);

	text_literal(&message, "The issuer refused: ");
	text_add(&message, check_name(error) ? error : SLICE("it gave no usable reason"));
	text_char(&message, '.');
	request_refuse_invalid(request, SLICE("grant_refused"), text_slice(&message), SLICE_NONE);
}

/* True: the client got tokens. */
static bool respond(struct request *request, unsigned status, struct slice response)
{
	struct json_parser *json = request->worker->json;
	struct slice padded = response.size && response.size <= RESPONSE_BYTES_MAX
				      ? arena_copy_padded(&request->arena, response)
				      : SLICE_NONE;
	bool is_json = padded.data && json_try_parse(json, padded) == 0;

	if (is_json && status == 200 && jwt_member_text(json, 0, SLICE("access_token")).size) {
		send_tokens(request, json, response.size);
		return true;
	}
	if (is_json && (status == 400 || status == 401))
		refuse_grant(request, jwt_member_text(json, 0, SLICE("error")));
	else
		request_refuse_overloaded(request, SLICE("issuer_unavailable"),
			SLICE("The issuer's token endpoint gave no usable response. Try again in a moment."));
	return false;
}

static void on_redeemed(struct letter *letter)
{
	static const struct lockout_settings rules = {FAILURES_MAX, FAILURES_WINDOW_NS, FAILURES_WINDOW_NS};
	struct exchange *exchange = container_of(letter, struct exchange, redemption.letter);
	struct redemption *redemption = &exchange->redemption;
	struct request *request = exchange->request;

	assert_on_shard(request->worker->shard);
	if (request->gone || !respond(request, redemption->status, text_slice(&redemption->response)))
		lockout_fail(request->worker->services->lockout, &rules, exchange->address, request_now_ns(request));
	free(redemption->response.data);
	request_release(request);
}

/* ---- the request to the issuer ---- */

static const struct issuer_settings *find_issuer(const struct caller_settings *callers, struct slice url)
{
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].client_secret && slice_equal(url, slice_of_string(callers->issuers[i].url)))
			return &callers->issuers[i];
	return NULL;
}

static const struct grant *find_grant(struct slice type)
{
	for (size_t i = 0; i < countof(grants); i++)
		if (slice_equal(type, slice_of_string(grants[i].type)))
			return &grants[i];
	return NULL;
}

/* NULL: none is. A code that was meant for another page than the dashboard is not redeemed. */
static const char *find_wrong_field(const struct grant *grant, const struct json_parser *json)
{
	for (const char *const *name = grant->fields; *name; name++) {
		struct slice value = jwt_member_text(json, 0, slice_of_string(*name));

		if (!value.size || (strcmp(*name, "redirect_uri") == 0 && !slice_ends_with(value, SLICE("/ui/"))))
			return *name;
	}
	return NULL;
}

static void add_field(struct arena *arena, struct text *form, const char *name, struct slice value)
{
	if (form->full || !arena_text_reserve(arena, form, 3 * (strlen(name) + value.size) + 2)) {
		form->full = true;
		return;
	}
	text_string(form, form->size ? "&" : "");
	upstream_add_segment(form, slice_of_string(name));
	text_char(form, '=');
	upstream_add_segment(form, value);
}

/* This and the next return NULL data when memory is out. */
static struct slice make_form(struct request *request, const struct issuer_settings *issuer, const struct grant *grant)
{
	struct text form = {0};

	add_field(&request->arena, &form, "grant_type", slice_of_string(grant->type));
	for (const char *const *name = grant->fields; *name; name++)
		add_field(&request->arena, &form, *name,
			jwt_member_text(request->worker->json, 0, slice_of_string(*name)));
	for (unsigned i = 0; i < issuer->parameter_count; i++)
		add_field(&request->arena, &form, issuer->parameters[i].name,
			slice_of_string(issuer->parameters[i].value));
	return text_or(&form, SLICE_NONE);
}

/* Every issuer has to accept this way of sending the secret (RFC 6749 section 2.3.1). */
static struct slice make_authorization(struct arena *arena, const struct issuer_settings *issuer)
{
	size_t bytes = 3 * (strlen(issuer->client_id) + strlen(issuer->client_secret)) + 1;
	struct text pair = arena_text(arena, bytes), header = arena_text(arena, strlen("Basic ") + (bytes + 2) / 3 * 4);

	upstream_add_segment(&pair, slice_of_string(issuer->client_id));
	text_char(&pair, ':');
	upstream_add_segment(&pair, slice_of_string(issuer->client_secret));
	text_literal(&header, "Basic ");
	base64_encode(&header, text_slice(&pair));
	return pair.full ? SLICE_NONE : text_or(&header, SLICE_NONE);
}

static void ask_issuer(struct request *request, const struct issuer_settings *issuer, const struct grant *grant)
{
	struct exchange *exchange = arena_alloc(&request->arena, sizeof(*exchange));
	const struct redemption redemption = {.shard = request->worker->shard,
		.done = on_redeemed,
		.issuer = issuer->state,
		.authorization = make_authorization(&request->arena, issuer),
		.form = make_form(request, issuer, grant)};

	if (!exchange || !redemption.authorization.data || !redemption.form.data) {
		request_refuse_memory(request);
		return;
	}
	*exchange = (struct exchange){redemption, request, address_of(request)};
	request_hold(request);
	redemption_start(&exchange->redemption);
}

static void refuse_paused(struct request *request, uint64_t left_ns)
{
	struct api_error refusal = api_error_of(429, SLICE("locked_out"),
		SLICE("Too many sign-ins from this address have failed. Try again in a moment."), SLICE_NONE);

	refusal.retry_after_s = (uint32_t)((left_ns + NS_PER_S - 1) / NS_PER_S);
	request_refuse(request, &refusal);
}

static void refuse_field(struct request *request, const char *name)
{
	request_refuse_invalid(request, SLICE("invalid_value"),
		SLICE("Send an issuer that has a client_secret here, and a grant_type: refresh_token with that token, or "
		      "authorization_code with code, code_verifier and the dashboard's redirect_uri."),
		slice_of_string(name));
}

void redeem_grant(struct request *request)
{
	struct json_parser *json = request->worker->json;
	uint64_t left_ns =
		lockout_left_ns(request->worker->services->lockout, address_of(request), request_now_ns(request));
	const struct issuer_settings *issuer;
	const struct grant *grant;
	const char *wrong;

	if (!CONFIG(TLS) || !request->http->body.size || json_try_parse(json, request->http->body) != 0) {
		refuse_field(request, NULL);
		return;
	}
	issuer = find_issuer(&request->settings->access.callers, jwt_member_text(json, 0, SLICE("issuer")));
	grant = find_grant(jwt_member_text(json, 0, SLICE("grant_type")));
	wrong = !issuer ? "issuer" : !grant ? "grant_type" : find_wrong_field(grant, json);
	if (wrong)
		refuse_field(request, wrong);
	else if (left_ns)
		refuse_paused(request, left_ns);
	else
		ask_issuer(request, issuer, grant);
}
