/*
 * GET /admin/calls: the calls in flight, oldest first, and the keys whose calls wait for room. One message visits every
 * shard, and each shard copies its oldest calls into it and counts its waiting ones. So the listing adds no cost to a
 * call.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/serve/model/state/wait.h"
#include "route/serve/model/shard.h"

#include <stdlib.h>
#include <sys/param.h>

enum { CALLS_MAX = 100, KEYS_MAX = 100, NAME_BYTES_MAX = 200, ROW_BYTES = 3072, FRAME_BYTES = 128 };

struct row {
	uint64_t received_ns;
	struct text json;
};

struct waiting_key {
	uint64_t hash; /* as in its tickets */
	uint64_t call_count, longest_ns;
	struct text json; /* the object's start */
};

struct census {
	struct letter message;
	struct request *request; /* held; only `home` touches it */
	const struct services *services;
	const struct bounds *bounds;
	struct shard *home;
	unsigned shard_index, count;
	bool has_more;
	struct row rows[CALLS_MAX];
	uint64_t waiting_count; /* also of keys that found no place below */
	unsigned key_count;
	struct waiting_key keys[KEYS_MAX];
};

static const char *phase_of(const struct call *call, const struct model_call *model)
{
	if (call->step <= CALL_RECEIVE)
		return "receiving";
	if (!call_is_open(call))
		return "finishing";
	if (call->step == CALL_QUEUE || (model && model->wait && model->wait->has_turn))
		return "queued";
	if (model && model->stream.first_content_ns)
		return "streaming";
	return call->kind->work(call) == WORK_UPSTREAM ? "waiting" : "admitting";
}

static void add_name(struct text *json, const char *before, struct slice name)
{
	text_string(json, before);
	text_json_or_null(json, slice_of(name.data, name.size < NAME_BYTES_MAX ? name.size : NAME_BYTES_MAX));
}

static void print_progress(const struct call *call, struct text *json)
{
	const struct model_call *model = call->kind == &model_call_kind ? model_call_of(call) : NULL;
	const struct candidate *candidate = model && model->attempts.latest ? model->attempts.latest->candidate : NULL;
	struct slice asked = model ? model->model_name : SLICE_NONE;

	add_name(json, ",\"model\":", candidate ? slice_of_string(candidate->model->id) : asked);
	add_name(json, ",\"provider\":", slice_of_string(candidate ? candidate->provider->name : NULL));
	add_name(json, ",\"phase\":", slice_of_string(phase_of(call, model)));
	json_put_u64(json, "attempts", model ? model->attempts.count : 0);
}

static void print_key(const struct key_settings *key, struct text *json)
{
	add_name(json, "\"workspace\":", slice_of_string(key->workspace));
	add_name(json, ",\"key_id\":", slice_of_string(key->id));
	add_name(json, ",\"key_name\":", slice_of_string(key->name));
}

static void print_call(const struct call *call, struct text *json)
{
	const struct request *request = call->request;
	uint64_t now_ns = request_now_ns(request);

	add_name(json, "{\"request_id\":", request_id(request));
	text_char(json, ',');
	print_key(request->key, json);
	if (request->offloaded) /* another thread is writing the call */
		text_literal(json, ",\"model\":null,\"provider\":null,\"phase\":\"parsing\",\"attempts\":null");
	else
		print_progress(call, json);
	json_put_u64(json, "age_ms", now_ns > request->received_ns ? (now_ns - request->received_ns) / NS_PER_MS : 0);
	text_char(json, '}');
}

/* Returns false if the census is full of older calls. */
static bool insert(struct census *census, const struct call *call)
{
	struct row row = {.received_ns = call->request->received_ns};
	unsigned at;

	if (census->count == CALLS_MAX) {
		census->has_more = true;
		if (census->rows[CALLS_MAX - 1].received_ns <= row.received_ns)
			return false;
		census->count--;
	}
	row.json = text_over(census->rows[census->count].json.data, ROW_BYTES);
	print_call(call, &row.json);
	for (at = census->count++; at && census->rows[at - 1].received_ns > row.received_ns; at--)
		census->rows[at] = census->rows[at - 1];
	census->rows[at] = row;
	return true;
}

/* NULL: the census is full of other keys. */
static struct waiting_key *waiting_key_of(struct census *census, const struct call_wait *wait)
{
	struct waiting_key *key = census->keys;

	for (; key < census->keys + census->key_count; key++)
		if (key->hash == wait->ticket.key)
			return key;
	if (census->key_count == KEYS_MAX)
		return NULL;
	census->key_count++;
	key->hash = wait->ticket.key;
	text_char(&key->json, '{');
	print_key(wait->call->request->key, &key->json);
	json_put_u64(&key->json, "queue_weight", wait->ticket.weight);
	return key;
}

static void count_waiting(struct census *census, const struct call_wait *wait)
{
	const struct model_call *call = wait->call;
	struct waiting_key *key = waiting_key_of(census, wait);
	uint64_t waited_ns =
		call->base.receipt.queued_ns + (wait->parked ? request_now_ns(call->request) - wait->parked_ns : 0);

	census->waiting_count++;
	if (!key)
		return;
	key->call_count++;
	key->longest_ns = MAX(key->longest_ns, waited_ns);
}

static int by_most_calls(const void *first, const void *second)
{
	const struct waiting_key *a = first, *b = second;

	return (a->call_count < b->call_count) - (a->call_count > b->call_count);
}

static void print_queue(struct census *census, struct text *json)
{
	qsort(census->keys, census->key_count, sizeof(census->keys[0]), by_most_calls);
	text_literal(json, ",\"queue\":{\"keys\":[");
	for (unsigned i = 0; i < census->key_count; i++) {
		struct waiting_key *key = &census->keys[i];

		json_put_u64(&key->json, "calls", key->call_count);
		json_put_u64(&key->json, "longest_wait_ms", key->longest_ns / NS_PER_MS);
		text_char(&key->json, '}');
		text_add(json_put(json, NULL), text_slice(&key->json));
		json->full |= key->json.full;
	}
	text_char(json, ']');
	json_put_u64(json, "calls", census->waiting_count);
	text_char(json, '}');
}

static void answer(struct census *census)
{
	size_t bytes = (census->count + census->key_count) * (ROW_BYTES + 1) + FRAME_BYTES;
	struct text json = arena_text(&census->request->arena, bytes);

	text_literal(&json, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; i < census->count; i++) {
		text_add(json_put(&json, NULL), text_slice(&census->rows[i].json));
		json.full |= census->rows[i].json.full;
	}
	text_string(&json, census->has_more ? "],\"has_more\":true" : "],\"has_more\":false");
	print_queue(census, &json);
	text_literal(&json, "}\n");
	request_answer_json(census->request, &json);
}

static void on_reply(struct letter *message)
{
	struct census *census = container_of(message, struct census, message);

	assert_on_shard(census->home);
	if (!census->request->gone)
		answer(census);
	request_release(census->request);
}

/* Shards stop only when all have drained, and the held request keeps its own shard from draining. */
static void send_on(struct census *census, struct shard *from)
{
	for (; census->shard_index < census->services->shard_count; census->shard_index++) {
		const struct worker *worker = atomic_load(&census->services->workers[census->shard_index]);

		if (worker) {
			shard_post(worker->shard, &census->message, from);
			return;
		}
	}
	shard_send(census->home, &census->message, on_reply, from);
}

static bool is_shown(const struct census *census, const struct request *request)
{
	return bounds_cover(
		census->bounds, slice_of_string(request->key->workspace), slice_of_string(request->key->team));
}

/* A shard lists its calls in the order of their arrival. */
static void on_visit(struct letter *message)
{
	struct census *census = container_of(message, struct census, message);
	struct worker *worker = atomic_load(&census->services->workers[census->shard_index]);
	struct call_shard *shard = call_shard_of(worker);

	assert_on_shard(worker->shard);
	list_for_each (call, &shard->revocation.calls, struct call, link)
		if (is_shown(census, call->request) && !insert(census, call))
			break;
	list_for_each (wait, &shard->models->waits, struct call_wait, link)
		if (is_shown(census, wait->call->request))
			count_waiting(census, wait);
	census->shard_index++;
	send_on(census, worker->shard);
}

static void admin_calls(struct request *request)
{
	struct census *census = arena_alloc(&request->arena, sizeof(*census));
	char *memory = arena_alloc(&request->arena, (CALLS_MAX + KEYS_MAX) * ROW_BYTES);

	if (!census || !memory) {
		request_refuse_memory(request);
		return;
	}
	*census = (struct census){.message.open = on_visit,
		.request = request,
		.services = request->worker->services,
		.bounds = request->admin.bounds,
		.home = request->worker->shard};
	for (unsigned i = 0; i < CALLS_MAX; i++)
		census->rows[i].json = text_over(memory + i * ROW_BYTES, ROW_BYTES);
	for (unsigned i = 0; i < KEYS_MAX; i++)
		census->keys[i].json = text_over(memory + (CALLS_MAX + i) * ROW_BYTES, ROW_BYTES);
	request_hold(request);
	send_on(census, census->home);
}

const struct route admin_calls_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/calls", ACTION_VIEW, admin_calls), .bounds = BOUNDS_CALLS},
	{0},
};
