/* What an agent calls without a key. Requests are forms, and errors are OAuth's (RFC 6749 section 5.2). */
#include "route/serve/local/device_flow.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/control/access/client_address.h"
#include "route/control/access/lockout.h"
#include "route/control/tenancy/replication/replicator.h"
#include "route/control/tenancy/tenancy.h"
#include "route/serve/local/device_codes.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/text.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdlib.h>

enum { FORM_BYTES = 4096, ANSWER_BYTES = 2048, POLL_INTERVAL_S = 2, UNKNOWN_POLLS_A_MINUTE = 60 };

#define DEVICE_GRANT_TYPE "urn:ietf:params:oauth:grant-type:device_code"

bool device_flow_admit(struct request *request)
{
	const struct caller_settings *callers = &request->settings->access.callers;

	for (unsigned i = 0; i < callers->issuer_count; i++)
		for (unsigned k = 0; k < callers->issuers[i].key_count; k++)
			if (callers->issuers[i].keys[k].personal_keys)
				return true;
	return page_refuse(request, 404, SLICE("personal_keys_off"),
		SLICE("Agents cannot sign in here. Ask the gateway's operator to set personal_keys."), SLICE_NONE);
}

void device_flow_print_user_code(const char *letters, struct text *text)
{
	enum { HALF = USER_CODE_LETTERS / 2 };

	text_append(text, slice_of(letters, HALF), "-", slice_of(letters + HALF, HALF));
}

/* NULL data: the form has no such field. */
static struct slice form_field(struct request *request, struct slice wanted)
{
	for (struct slice rest = request->http->body, name, value;
		request_next_parameter(request, &rest, &name, &value);)
		if (slice_equal(name, wanted))
			return value;
	return SLICE_NONE;
}

static void answer(struct request *request, unsigned status, const struct text *json)
{
	struct response response;

	if (request->gone)
		return;
	response_init(&response, request, status, MEDIA_JSON);
	text_literal(&response.headers, "Cache-Control: no-store\r\n");
	response_set_body(&response, request, json->full ? SLICE_NONE : text_slice(json));
	request_send(request, &response);
}

static void refuse(struct request *request, unsigned status, const char *error, const char *description)
{
	struct text json = arena_text(&request->arena, ANSWER_BYTES);

	text_char(&json, '{');
	json_put_string(&json, "error", error);
	json_put_string(&json, "error_description", description);
	text_literal(&json, "}\n");
	answer(request, status, &json);
}

/* ---- discovery (RFC 8414) ---- */

static void print_metadata(const struct request *request, struct text *json)
{
	static const char *const urls[][2] = {{"issuer", ""},
		{"device_authorization_endpoint", "/oauth/device_authorization"}, {"token_endpoint", "/oauth/token"},
		{"revocation_endpoint", "/oauth/revoke"}};

	text_char(json, '{');
	for (size_t i = 0; i < countof(urls); i++)
		page_put_url(request, json, urls[i][0], urls[i][1]);
	text_literal(json, ",\"grant_types_supported\":[\"" DEVICE_GRANT_TYPE "\"],\"response_types_supported\":[],"
			   "\"token_endpoint_auth_methods_supported\":[\"none\"]}\n");
}

static void page_metadata(struct request *request)
{
	if (device_flow_admit(request))
		request_answer_printed(request, MEDIA_JSON, print_metadata);
}

/* ---- the start ---- */

/* The page shows this to the person, so only printable ASCII is kept. `to` is zeroed. */
static void copy_printable(char *to, size_t bytes, struct slice from)
{
	for (size_t i = 0; i < from.size && i + 1 < bytes; i++)
		to[i] = (char)(from.data[i] >= ' ' && from.data[i] <= '~' ? from.data[i] : '?');
}

static void describe_asker(struct request *request, struct device_asker *asker)
{
	struct slice surface = form_field(request, SLICE("surface"));
	struct text address = text_over(asker->address, sizeof(asker->address) - 1);

	if (check_name(surface))
		copy_printable(asker->surface, sizeof(asker->surface), surface);
	copy_printable(asker->user_agent, sizeof(asker->user_agent), request_header(request, SLICE("user-agent")));
	client_address_print(request->client, &address);
}

/* A device code is the user code, the secret, and the id of the node that has them. */
static void page_authorize(struct request *request)
{
	struct device_note note = {.verb = DEVICE_SHOW};
	LOCAL_TEXT(page, 64);
	struct text json;

	if (!device_flow_admit(request))
		return;
	describe_asker(request, &note.asker);
	if (!device_code_add(request, &note)) {
		refuse(request, 429, "slow_down",
			"Too many sign-ins have begun at this address. Try again in ten minutes.");
		return;
	}
	json = arena_text(&request->arena, ANSWER_BYTES);
	text_append(&json, "{\"device_code\":\"", slice_of_string(note.user_code), ".", slice_of_string(note.secret),
		".", device_codes_node(request->worker->services), "\",\"user_code\":\"");
	device_flow_print_user_code(note.user_code, &json);
	text_char(&json, '"');
	page_put_url(request, &json, "verification_uri", "/ui/me?user_code=");
	text_literal(&page, "/ui/me?user_code=");
	device_flow_print_user_code(note.user_code, &page);
	text_char(&page, '\0');
	page_put_url(request, &json, "verification_uri_complete", page.data);
	json_put_u64(&json, "expires_in", DEVICE_CODE_LIFETIME_S);
	json_put_u64(&json, "interval", POLL_INTERVAL_S);
	text_literal(&json, "}\n");
	answer(request, 200, &json);
}

/* ---- polling ---- */

/* Only unknown codes count and are slowed, so nobody behind a shared address suffers for a neighbour. */
static void refuse_unknown(struct request *request)
{
	static const struct lockout_settings rules = {UNKNOWN_POLLS_A_MINUTE, 60 * NS_PER_S, 60 * NS_PER_S};
	struct lockout *lockout = request->worker->services->lockout;
	uint64_t id;

	if (request->gone)
		return;
	id = lockout_id_of_address(lockout, request->client) ^ UINT64_C(1) << 61; /* a count of its own */
	if (lockout_left_ns(lockout, id, request_now_ns(request))) {
		refuse(request, 429, "expired_token", "Too many unknown codes came from this address. Sign in again.");
		return;
	}
	lockout_fail(lockout, &rules, id, request_now_ns(request));
	refuse(request, 400, "expired_token", "This code has expired, or was never given out. Sign in again.");
}

static void answer_token(struct request *request, const struct device_grant *grant)
{
	struct text json = arena_text(&request->arena, ANSWER_BYTES);
	uint64_t ends_ns = 0, now_ns = request->received_wall_ns;

	read_time(slice_of_string(grant->expires_at), &ends_ns);
	text_char(&json, '{');
	json_put_string(&json, "access_token", grant->key);
	json_put_string(&json, "token_type", "Bearer");
	json_put_u64(&json, "expires_in", ends_ns > now_ns ? (ends_ns - now_ns) / NS_PER_S : 0);
	json_put_string(&json, "email", grant->name);
	text_literal(&json, "}\n");
	answer(request, 200, &json);
}

/* A node that does not reply may be back before the code ends, so the agent goes on asking. */
static void on_polled(struct device_ask *ask)
{
	struct request *request = ask->request;
	enum device_state state = ask->result < 0 ? DEVICE_PENDING : ask->note.state;

	if (ask->result == -ENOENT)
		refuse_unknown(request);
	else if (state == DEVICE_GRANTED)
		answer_token(request, &ask->note.grant);
	else if (state == DEVICE_USED)
		refuse(request, 400, "expired_token", "This code has been used. Sign in again.");
	else if (state == DEVICE_DENIED)
		refuse(request, 400, "access_denied", "This sign-in was denied on the gateway's page.");
	else
		refuse(request, 400, "authorization_pending", "Nobody has confirmed this code yet.");
	explicit_bzero(&ask->note, sizeof(ask->note));
}

static bool read_device_code(struct slice code, struct device_ask *ask)
{
	struct slice letters = slice_cut(&code, '.'), secret = slice_cut(&code, '.');

	if (letters.size != USER_CODE_LETTERS || secret.size != DEVICE_SECRET_DIGITS || !code.size)
		return false;
	memcpy(ask->note.user_code, letters.data, letters.size);
	memcpy(ask->note.secret, secret.data, secret.size);
	for (size_t i = 0; i < code.size; i++)
		if (code.data[i] < '0' || code.data[i] > '9' || ckd_mul(&ask->node, ask->node, 10) ||
			ckd_add(&ask->node, ask->node, code.data[i] - '0'))
			return false;
	return true;
}

static void page_token(struct request *request)
{
	struct device_ask *ask = device_flow_admit(request) ? page_alloc(request, sizeof(*ask)) : NULL;
	struct slice type, code;

	if (!ask)
		return;
	*ask = (struct device_ask){.request = request, .done = on_polled, .note.verb = DEVICE_POLL};
	type = form_field(request, SLICE("grant_type"));
	code = form_field(request, SLICE("device_code"));
	if (type.size && !slice_equal(type, SLICE(DEVICE_GRANT_TYPE)))
		refuse(request, 400, "unsupported_grant_type", "The only grant_type is " DEVICE_GRANT_TYPE ".");
	else if (!type.size || !code.size)
		refuse(request, 400, "invalid_request", "Send a form with grant_type and device_code.");
	else if (!read_device_code(code, ask))
		refuse_unknown(request);
	else
		device_ask_start(ask);
}

/* ---- revocation (RFC 7009) ---- */

static void answer_revoked(struct request *request)
{
	request_answer(request, 200, MEDIA_JSON, SLICE("{}\n"));
}

static void on_revoked(struct tenancy_ask *ask)
{
	struct request *request = ask->context;

	assert_on_shard(request->worker->shard);
	if (!request->gone && (ask->answer || ask->status == 404))
		answer_revoked(request);
	else if (!request->gone)
		refuse(request, 503, "temporarily_unavailable", ask->message);
	free(ask->answer);
	free(ask->replication.unconfirmed);
	request_release(request);
}

static bool is_behind(const struct request *request)
{
	const struct services *services = request->worker->services;

	return CONFIG(CLUSTER) && services->cluster && replicator_is_behind(services->tenancy);
}

/* It works while the flow is off too, since the key would come back with its rule. */
static void page_revoke(struct request *request)
{
	struct slice token = form_field(request, SLICE("token"));
	const struct personal_key_settings *key = token.size ? personal_key_find(request->snapshot->keys, token) : NULL;
	struct tenancy_ask *ask = key ? page_alloc(request, sizeof(*ask)) : NULL;

	if (!token.size)
		refuse(request, 400, "invalid_request", "Send a form with a token.");
	else if (!key && is_behind(request))
		refuse(request, 503, "temporarily_unavailable",
			"This node has not caught up with its cluster. Try again.");
	else if (!key)
		answer_revoked(request);
	if (!ask)
		return;
	*ask = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_revoked,
		.context = request,
		.verb = TENANCY_REMOVE,
		.kind = TENANT_PERSONAL_KEY,
		.id = slice_of_string(key->id),
		.query = SLICE("")};
	request_actor(request, &ask->actor);
	ask->actor.is_person = true;
	ask->actor.id = ask->actor.name = slice_of_string(key->user);
	request_hold(request);
	tenancy_ask_start(request->worker->services->tenancy, ask);
}

#define FORM_ROUTE(path) HTTP_POST, SLICE_INIT(path), ACCESS_OPEN, 0, FORM_BYTES, .takes_form = true, .is_costly = true

const struct route page_device_flow_routes[] = {
	{HTTP_GET, SLICE_INIT("/.well-known/oauth-authorization-server"), ACCESS_OPEN, .handle = page_metadata},
	{FORM_ROUTE("/oauth/device_authorization"), .handle = page_authorize},
	{FORM_ROUTE("/oauth/token"), .handle = page_token},
	{FORM_ROUTE("/oauth/revoke"), .handle = page_revoke},
	{0},
};
