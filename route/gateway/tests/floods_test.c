/* Which requests of a flood are held, and how they leave. The test plays the server and the shard's capacity. */
#include "route/gateway/floods.h"

#include "route/serve/call/shared.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { CLIENTS = 40, BODY_BYTES = 128 * 1024 };

struct client {
	struct http_request http;
	struct http_sender sender;
	struct request request;
	struct call call;
	bool held;
};

static const struct key_settings flooding = {.id = "vk_flooding"}, modest = {.id = "vk_modest"};

static struct world {
	struct shard shard;
	struct call_shard calls;
	struct services services;
	struct settings settings;
	struct floods floods;
	struct client clients[CLIENTS];
	unsigned capacity; /* the calls that the shard still admits */
} w;

bool call_finds_capacity(struct call *)
{
	if (!w.capacity)
		return false;
	w.capacity--;
	return true;
}

struct http_sender *http_sender_of(struct http_request *request)
{
	return &container_of(request, struct client, http)->sender;
}

void http_pause_body(struct http_request *request)
{
	container_of(request, struct client, http)->held = true;
}

void http_resume_body(struct http_request *request)
{
	container_of(request, struct client, http)->held = false;
}

void request_release(struct request *request)
{
	request->holds--;
}

static void pass_ms(unsigned ms)
{
	while (ms--)
		timers_run(&w.shard.timers, w.shard.now_ns += NS_PER_MS);
}

static int set_up(void **)
{
	memset(&w, 0, sizeof(w));
	w.shard.now_ns = NS_PER_S;
	w.services.shard_count = 1;
	w.settings.http.max_connections = w.settings.http.max_connections_per_ip = 1000;
	w.calls.worker = (struct worker){.shard = &w.shard, .services = &w.services};
	w.calls.overload.shedding = true;
	timers_init(&w.shard.timers, w.shard.now_ns);
	floods_init(&w.floods);
	return 0;
}

static int tear_down(void **)
{
	pass_ms(6000);
	for (unsigned i = 0; i < CLIENTS; i++)
		assert_int_equal(w.clients[i].request.holds, 0);
	assert_false(timer_armed(&w.floods.timer));
	return 0;
}

/* Sends the head of a request on a connection, and tells whether it is held. */
static bool send_head(struct client *c, const struct key_settings *key, uint64_t body_bytes)
{
	c->http = (struct http_request){.head = {.has_length = true, .content_length = body_bytes}};
	c->call = (struct call){.request = &c->request, .step = CALL_RECEIVE};
	c->request = (struct request){.worker = &w.calls.worker,
		.http = &c->http,
		.settings = &w.settings,
		.key = key,
		.received_ns = w.shard.now_ns};
	request_set_handler(&c->request, HANDLER_CALL, &c->call);
	c->http.dropping = !call_finds_capacity(&c->call);
	floods_watch(&w.floods, &c->request);
	assert_int_equal(c->http.on_hold, c->held);
	return c->held;
}

/* The first refusal is prompt. */
static bool flood(struct client *c)
{
	assert_false(send_head(c, &flooding, BODY_BYTES));
	return send_head(c, &flooding, BODY_BYTES);
}

static unsigned count_held(void)
{
	unsigned count = 0;

	for (unsigned i = 0; i < CLIENTS; i++)
		count += w.clients[i].held;
	return count;
}

static void a_client_that_waits_for_retry_after_is_never_held(void **)
{
	for (unsigned i = 0; i < 5; i++, pass_ms(1000))
		assert_false(send_head(w.clients, &flooding, BODY_BYTES));
}

static void a_small_or_admitted_request_is_not_held(void **)
{
	assert_false(send_head(w.clients, &flooding, BODY_BYTES));
	assert_false(send_head(w.clients, &flooding, 1500));
	w.capacity = 1;
	assert_false(send_head(w.clients, &flooding, BODY_BYTES));
	assert_true(send_head(w.clients, &flooding, BODY_BYTES));
}

static void a_modest_key_is_never_held(void **)
{
	w.calls.overload.was_modest = true;
	assert_false(flood(w.clients));
}

static void a_connection_that_keys_share_is_never_held(void **)
{
	assert_false(send_head(&w.clients[0], &modest, 1500));
	assert_false(flood(&w.clients[0]));
	assert_false(send_head(&w.clients[1], &flooding, BODY_BYTES));
	assert_false(send_head(&w.clients[1], &modest, BODY_BYTES));
	assert_false(flood(&w.clients[1]));
}

static void held_requests_are_served_in_order_as_capacity_comes(void **)
{
	for (unsigned i = 0; i < CLIENTS; i++)
		assert_true(flood(&w.clients[i]));
	for (unsigned i = 0; i < 10; i++) {
		w.capacity = 1;
		pass_ms(200);
		assert_false(w.clients[i].held || w.clients[i].http.dropping);
		assert_int_equal(count_held(), CLIENTS - 1 - i);
	}
	w.capacity = CLIENTS;
	pass_ms(1);
	assert_int_equal(count_held(), CLIENTS - 10 - 4); /* half a megabyte at a time */
}

/* Without holds, these connections would have a body read at each of the 1,000 steps. */
static void a_flood_has_one_body_of_a_connection_read_in_five_seconds(void **)
{
	unsigned bodies = 0;

	for (unsigned step = 0; step < 1000; step++, pass_ms(12))
		for (unsigned i = 0; i < CLIENTS; i++) {
			if (w.clients[i].held)
				continue;
			assert_true(step == 0 || w.clients[i].http.dropping);
			bodies += step > 0;
			send_head(&w.clients[i], &flooding, BODY_BYTES);
		}
	assert_int_equal(bodies, 3 * CLIENTS); /* the first refusal, and those after 5 and 10 s */
}

static void the_overload_lasts_while_a_request_is_held(void **)
{
	assert_true(flood(w.clients));
	w.calls.overload.contrary_periods = 3;
	pass_ms(2);
	assert_int_equal(w.calls.overload.contrary_periods, 0);
}

static void a_request_that_has_ended_takes_no_capacity(void **)
{
	assert_true(flood(&w.clients[0]) && flood(&w.clients[1]) && flood(&w.clients[2]));
	w.clients[0].request.gone = true;
	w.clients[0].request.http = NULL;
	w.clients[1].call =
		(struct call){.request = &w.clients[1].request, .step = CALL_DONE, .body = w.clients[1].call.body};
	w.capacity = 1;
	pass_ms(2);
	assert_false(w.clients[2].held || w.clients[2].http.dropping);
}

static void held_connections_leave_an_address_room_for_others(void **)
{
	w.settings.http.max_connections_per_ip = 80;
	w.services.shard_count = 2;
	for (unsigned i = 0; i < CLIENTS; i++)
		flood(&w.clients[i]);
	assert_int_equal(count_held(), 10);
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_client_that_waits_for_retry_after_is_never_held),
		TEST(a_small_or_admitted_request_is_not_held),
		TEST(a_modest_key_is_never_held),
		TEST(a_connection_that_keys_share_is_never_held),
		TEST(held_requests_are_served_in_order_as_capacity_comes),
		TEST(a_flood_has_one_body_of_a_connection_read_in_five_seconds),
		TEST(the_overload_lasts_while_a_request_is_held),
		TEST(a_request_that_has_ended_takes_no_capacity),
		TEST(held_connections_leave_an_address_room_for_others),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
