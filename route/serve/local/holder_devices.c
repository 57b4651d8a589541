/* /v1/me/device-codes: a person who has signed in looks at an agent's code, and confirms or denies it. */
#include "route/serve/local/device_flow.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/json/arena.h"
#include "route/control/access/client_address.h"
#include "route/control/access/lockout.h"
#include "route/control/tenancy/tenancy.h"
#include "route/oidc/person.h"
#include "route/serve/local/device_codes.h"
#include "route/serve/local/holder_keys.h"

#include <ctype.h>
#include <errno.h>

enum { ANSWER_BYTES = 4096 };

struct confirmation {
	struct device_ask ask;
	struct slice settings; /* of the key, with the name that the agent's surface gives it */
	struct key_order order;
	struct slice key;         /* as the tenancy shows it, without its secret */
	struct api_error refusal; /* the tenancy's */
};

/* ---- wrong codes ---- */

/* A person is stopped long before their address is, so nobody alone can shut out those who share it. */
static const struct lockout_settings of_person = {10, 600 * NS_PER_S, 600 * NS_PER_S};
static const struct lockout_settings of_address = {100, 60 * NS_PER_S, 60 * NS_PER_S};

/* No secret has a line feed, so none shares this id. */
static uint64_t person_id(const struct request *request)
{
	LOCAL_TEXT(name, PERSON_NAME_BYTES + 16);

	text_append(&name, "\nuser_code\n", slice_of_string(request->person->user));
	return lockout_id_of_secret(request->worker->services->lockout, text_slice(&name));
}

static uint64_t address_id(const struct request *request)
{
	return lockout_id_of_address(request->worker->services->lockout, request->client) ^ UINT64_C(1) << 62;
}

/* False: refused. */
static bool may_try(struct request *request)
{
	const struct lockout *lockout = request->worker->services->lockout;
	uint64_t left_ns = lockout_left_ns(lockout, person_id(request), request_now_ns(request));
	struct api_error error = api_error_of(429, SLICE("locked_out"),
		SLICE("Too many wrong codes came from you or from this address. Try again later."), SLICE_NONE);

	if (!left_ns)
		left_ns = lockout_left_ns(lockout, address_id(request), request_now_ns(request));
	if (!left_ns)
		return true;
	error.retry_after_s = (uint32_t)((left_ns + NS_PER_S - 1) / NS_PER_S);
	request_refuse(request, &error);
	return false;
}

static void refuse_unknown(struct request *request)
{
	page_refuse(request, 404, SLICE("device_code_not_found"),
		SLICE("This code is wrong or has expired. Sign in again in your agent."), SLICE("user_code"));
}

/* Whether the code was found in the state `wanted`. False: refused. */
static bool check_found(const struct device_ask *ask, enum device_state wanted)
{
	struct request *request = ask->request;

	if (ask->result == -ENOENT)
		refuse_unknown(request);
	else if (ask->result < 0)
		request_refuse_overloaded(request, SLICE("cluster_stale"),
			SLICE("A node that may have this code does not respond. Try again."));
	else if (ask->note.state != wanted)
		page_refuse(request, 409, SLICE("device_code_used"),
			SLICE("This code has been confirmed or denied already. If your agent still waits, sign in again there."),
			SLICE("user_code"));
	return ask->result == 0 && ask->note.state == wanted;
}

/* ---- finding a code ---- */

/* People may type it in small letters, and without its dash. */
static bool read_user_code(struct slice typed, char *letters)
{
	unsigned count = 0;

	for (size_t i = 0; i < typed.size; i++) {
		char letter = (char)toupper((unsigned char)typed.data[i]);

		if (letter == '-' || letter == ' ')
			continue;
		if (count == USER_CODE_LETTERS || !letter || !strchr(USER_CODE_ALPHABET, letter))
			return false;
		letters[count++] = letter;
	}
	return count == USER_CODE_LETTERS;
}

static void take_step(struct device_ask *ask, enum device_verb verb, void (*done)(struct device_ask *ask))
{
	ask->note.verb = (uint8_t)verb;
	ask->done = done;
	device_ask_start(ask);
}

static void show(struct device_ask *ask);
static void claim(struct device_ask *ask);

static void on_denied(struct device_ask *ask)
{
	if (!ask->request->gone && check_found(ask, DEVICE_PENDING))
		request_answer(ask->request, 200, MEDIA_JSON, SLICE("{\"denied\":true}\n"));
}

/* Who has left learns nothing of their guess. */
static void on_found(struct device_ask *ask)
{
	struct request *request = ask->request;
	struct lockout *lockout = request->worker->services->lockout;

	if (request->gone || !may_try(request))
		return;
	if (ask->result < 0) {
		lockout_fail(lockout, &of_person, person_id(request), request_now_ns(request));
		lockout_fail(lockout, &of_address, address_id(request), request_now_ns(request));
	}
	if (!check_found(ask, DEVICE_PENDING))
		return;
	if (request->route->method == HTTP_GET)
		show(ask);
	else if (request->route->method == HTTP_POST)
		claim(ask);
	else
		take_step(ask, DEVICE_DENY, on_denied);
}

static void page_code(struct request *request)
{
	struct confirmation *confirmation =
		holder_admit_maker(request) && may_try(request) ? page_alloc(request, sizeof(*confirmation)) : NULL;

	if (!confirmation)
		return;
	confirmation->ask.request = request;
	confirmation->order = (struct key_order){.name = SLICE("agent"), .device_flow = true};
	if (request->route->method == HTTP_POST && !holder_read_order(request, &confirmation->order))
		return;
	if (read_user_code(request_unescape(request, request->argument), confirmation->ask.note.user_code))
		take_step(&confirmation->ask, DEVICE_SHOW, on_found);
	else
		refuse_unknown(request);
}

static void show(struct device_ask *ask)
{
	struct request *request = ask->request;
	const struct personal_key_settings *replaced = holder_replaced_key(request);
	struct text json = arena_text(&request->arena, ANSWER_BYTES);
	LOCAL_TEXT(own, CLIENT_ADDRESS_TEXT_BYTES);

	client_address_print(request->client, &own);
	text_literal(&json, "{\"user_code\":\"");
	device_flow_print_user_code(ask->note.user_code, &json);
	text_char(&json, '"');
	json_put_nonempty(&json, "surface", ask->note.asker.surface);
	json_put_nonempty(&json, "user_agent", ask->note.asker.user_agent);
	json_put_string(&json, "address", ask->note.asker.address);
	json_put_bool(&json, "same_address", slice_equal(text_slice(&own), slice_of_string(ask->note.asker.address)));
	json_put_string(&json, "replaces", replaced ? replaced->name : NULL);
	text_literal(&json, "}\n");
	request_answer_json(request, &json);
}

/* ---- confirming it: these steps go on when the client has left, so that no code stays claimed ---- */

static void on_granted(struct device_ask *ask)
{
	explicit_bzero(&ask->note.grant, sizeof(ask->note.grant));
	if (!ask->request->gone && check_found(ask, DEVICE_CLAIMED))
		request_answer(ask->request, 201, MEDIA_JSON, container_of(ask, struct confirmation, ask)->key);
}

static void on_released(struct device_ask *ask)
{
	const struct api_error *refusal = &container_of(ask, struct confirmation, ask)->refusal;

	if (!ask->request->gone && refusal->status)
		request_refuse(ask->request, refusal);
}

static void copy_member(const struct json_parser *json, struct slice name, char *to, size_t bytes)
{
	struct text text = text_over(to, bytes - 1);

	text_add(&text, json_string(json, json_member(json, 0, name)));
	assert(!text.full);
}

/* The secret goes to the agent alone. False: memory ran out. */
static bool take_key(struct confirmation *confirmation, struct slice answer)
{
	struct request *request = confirmation->ask.request;
	struct device_grant *grant = &confirmation->ask.note.grant;
	struct json_parser *json = request->worker->json;
	struct text key = arena_text(&request->arena, answer.size);

	if (json_parse_copy(json, &request->arena, answer) < 0)
		return false;
	copy_member(json, SLICE("secret"), grant->key, sizeof(grant->key));
	copy_member(json, SLICE("expires_at"), grant->expires_at, sizeof(grant->expires_at));
	memcpy(grant->name, request->person->name, sizeof(grant->name));
	text_char(&key, '{');
	for (json_ref at = json_first(json, 0); at != JSON_NONE; at = json_next(json, at))
		if (!slice_equal(json_key(json, at), SLICE("secret")))
			json_copy_member(&key, json, at);
	text_char(&key, '}');
	confirmation->key = text_slice(&key);
	return !key.full;
}

static void on_made(void *context, const struct tenancy_ask *made)
{
	struct confirmation *confirmation = context;
	struct request *request = confirmation->ask.request;

	if (made->answer && take_key(confirmation, slice_of(made->answer, made->answer_bytes))) {
		take_step(&confirmation->ask, DEVICE_GRANT, on_granted);
		return;
	}
	if (made->answer)
		api_error_refuse_memory(&confirmation->refusal);
	else
		confirmation->refusal = api_error_of(made->status, made->code,
			arena_format(&request->arena, SLICE("The key could not be made."), "%s", made->message),
			SLICE_NONE);
	take_step(&confirmation->ask, DEVICE_RELEASE, on_released);
}

static void on_claimed(struct device_ask *ask)
{
	struct confirmation *confirmation = container_of(ask, struct confirmation, ask);
	struct request *request = ask->request;

	if (ask->result < 0 || ask->note.state != DEVICE_PENDING) {
		if (!request->gone)
			check_found(ask, DEVICE_PENDING);
	} else if (request->gone || !holder_make_key(request, confirmation->settings, true, on_made, confirmation)) {
		take_step(ask, DEVICE_RELEASE, on_released);
	}
}

/* The key is called after the agent and the code, so that a person can tell their sign-ins apart. */
static void claim(struct device_ask *ask)
{
	struct confirmation *confirmation = container_of(ask, struct confirmation, ask);
	struct key_order order = confirmation->order;
	LOCAL_TEXT(name, sizeof(ask->note.asker.surface) + USER_CODE_LETTERS + 2);

	text_append(&name, ask->note.asker.surface[0] ? slice_of_string(ask->note.asker.surface) : order.name, " ");
	device_flow_print_user_code(ask->note.user_code, &name);
	order.name = text_slice(&name);
	confirmation->settings = holder_print_key(ask->request, &order);
	if (confirmation->settings.data)
		take_step(ask, DEVICE_CLAIM, on_claimed);
}

const struct route page_holder_devices_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me/device-codes/*"), ACCESS_KEY, UINT32_MAX, .handle = page_code},
	{HTTP_POST, SLICE_INIT("/v1/me/device-codes/*"), ACCESS_KEY, UINT32_MAX, KEY_ORDER_BODY_BYTES,
		.handle = page_code},
	{HTTP_DELETE, SLICE_INIT("/v1/me/device-codes/*"), ACCESS_KEY, UINT32_MAX, .handle = page_code},
	{0},
};
