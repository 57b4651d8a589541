/*
 * Asks a provider's counting route about the request that an attempt would send. A query costs no money, has no receipt
 * and says nothing about a deployment's health. It comes before the key's limits, so each key has a ration of them.
 */
#include "route/serve/model/billing/prompt_count.h"

#include "core/seeded_hash.h"
#include "proto/llm/gemini/client.h"
#include "route/routing/deployments/secrets.h"
#include "route/serve/attempt/client_headers.h"
#include "route/serve/attempt/refused_reasoning.h"
#include "route/serve/request/offload.h"
#include "route/serve/upstream/upstream.h"

#include <sys/param.h>

#define QUERY_WAIT_NS (10 * NS_PER_S)
#define RATION_NS NS_PER_S /* for each query of a call that is not served */

enum { RATION_BURST = 32, RESPONSE_BYTES_MAX = 4096, FRAME_BYTES = 1024, BODY_COPIES = 3 };

struct count_query {
	struct model_call *call;
	call_step_function *then;
	struct slice body;       /* NULL data: it could not be written */
	struct slice source;     /* the attempt's body in one piece, until `body` is written */
	uint64_t left_out_bytes; /* members that the route does not take, which count a token a byte */
	uint64_t text_bytes;     /* of the body that is counted (attempt/text_limit.h) */
	enum { COUNT_GOES_ON, COUNT_ASKS_AGAIN, COUNT_REFUSES } next; /* the last with call->base.error */
	struct upstream_call upstream;
	struct text response;
	char memory[RESPONSE_BYTES_MAX + BUFFER_PADDING_BYTES];
};

static const char *const of_messages[] = {"messages", "system", "tools", "tool_choice", "thinking", "output_config",
	"output_format", "context_management", "mcp_servers", "cache_control", "anthropic_version", NULL};
static const char *const of_responses[] = {"input", "instructions", "tools", "tool_choice", "parallel_tool_calls",
	"reasoning", "text", "truncation", NULL};

static const struct count_route {
	const struct chat_dialect *chat;
	enum api api;
	const char *const *members; /* that it takes besides `model`; NULL: Gemini's writer knows */
	struct slice total;         /* the member of the response */
} routes[] = {
	{&chat_anthropic, API_COUNT_TOKENS, of_messages, SLICE_INIT("input_tokens")},
	{&chat_responses, API_INPUT_TOKENS, of_responses, SLICE_INIT("input_tokens")},
	{&chat_gemini, API_GEMINI_COUNT, NULL, SLICE_INIT("totalTokens")},
};

static const struct dialect *dialect_of(const struct candidate *candidate, const struct count_route *route)
{
	return dialect_of_call(candidate->provider, candidate->model, candidate->deployment, route->api);
}

/* Returns the provider's route for counting tokens in the candidate's dialect, or NULL. */
static const struct count_route *route_of(const struct candidate *candidate)
{
	for (const struct count_route *route = routes; route < routes + countof(routes); route++)
		if (route->chat == candidate->dialect->chat && dialect_of(candidate, route)->paths[route->api])
			return route;
	return NULL;
}

bool count_query_is_possible(const struct candidate *candidate)
{
	return route_of(candidate) != NULL;
}

/* ---- the ration ---- */

static uint64_t *ration_of(const struct model_call *call)
{
	const struct request *request = call->request;
	uint64_t hash = seeded_hash(request->worker->services->sketch_seed, slice_of_string(request->key->id));

	return &call->shard->queries_paid_ns[hash % MODEL_RATION_SLOTS];
}

static bool take_ration(const struct model_call *call)
{
	uint64_t *paid_ns = ration_of(call), now_ns = request_now_ns(call->request);

	if (*paid_ns >= now_ns + RATION_BURST * RATION_NS)
		return false;
	*paid_ns = MAX(*paid_ns, now_ns) + RATION_NS;
	return true;
}

void count_query_refund(struct model_call *call)
{
	uint64_t *paid_ns = ration_of(call);

	*paid_ns -= MIN(*paid_ns, RATION_NS);
}

/* ---- the request ---- */

static void copy_members(struct count_query *query, const struct count_route *route, struct text *body)
{
	const struct json_parser *json = query->call->payload.json;

	text_literal(body, "{\"model\":");
	text_json(body, slice_of_string(query->call->plan.candidates[0].deployment->upstream_model));
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		if (slice_is_among(json_key(json, member), route->members))
			json_copy_member(body, json, member);
		else
			query->left_out_bytes += json_raw(json, member).size;
	}
	text_char(body, '}');
}

static void copy_for_gemini(struct count_query *query, struct text *body)
{
	struct model_call *call = query->call;
	size_t whole_bytes = json_document(call->payload.json).size;
	const struct candidate *candidate = &call->plan.candidates[0];
	const struct chat_target target = dialect_target(candidate->model, candidate->deployment, candidate->provider);
	struct chat notes;
	const struct gemini_passing passing = {.target = &target,
		.purpose = candidate->dialect == &dialect_gemini ? GEMINI_TO_COUNT : GEMINI_TO_COUNT_AT_VERTEX,
		.notes = &notes};

	chat_init(&notes, &call->request->arena);
	gemini_write_passing(call->payload.json, &passing, body);
	query->left_out_bytes = whole_bytes - MIN(body->size, whole_bytes);
}

/*
 * Writes the query's body from the request that the provider would get. Either thread. The attempt is never started, so
 * its memory stays free for the first real one.
 */
static enum call_step write_body(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct count_query *query = call->body.count->query;
	const struct count_route *route = route_of(&call->plan.candidates[0]);
	struct attempt *attempt = call->attempts.unused;
	struct arena *arena = &call->request->arena;
	struct text body;

	attempt_init(attempt, &call->shard->attempts, &call->payload, &call->plan.candidates[0],
		&(struct attempt_options){.text_limit.client_text_bytes = call->body.prompt.bytes});
	if (attempt_write_body(attempt) < 0)
		return CALL_NEXT;
	query->text_bytes = attempt->notes.text_bytes;
	query->source = arena_join_padded(arena, attempt->body, attempt->http.body_count);
	body = arena_text(arena, query->source.size + FRAME_BYTES);
	if (query->source.data && json_try_parse(call->payload.json, query->source) == 0) {
		if (route->members)
			copy_members(query, route, &body);
		else
			copy_for_gemini(query, &body);
		query->body = text_or(&body, SLICE_NONE);
	}
	return CALL_NEXT;
}

/* ---- the response ---- */

static struct count_query *query_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct count_query, upstream);
}

/* A call that is counted often waits for money next, and would hold the query's copies of its prompt all the while. */
static void free_copy(struct request *request, struct slice *copy)
{
	struct arena freed;

	arena_init(&freed, request->arena.pool, SIZE_MAX);
	request_hand_over(request, copy->data, &freed); /* a small one stays */
	arena_fini(&freed);
	*copy = SLICE_NONE;
}

static enum call_step go_on(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct count_query *query = call->body.count->query;

	free_copy(call->request, &query->body);
	body_uncount(base);
	if (query->next == COUNT_ASKS_AGAIN)
		return count_query_start(call, query->then);
	return query->next == COUNT_REFUSES ? CALL_REFUSE : query->then(base);
}

static void finish(struct count_query *query)
{
	struct request *request = query->call->request;

	call_resume(&query->call->base, go_on);
	request_release(request);
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	text_add(&query_of(upstream)->response, data);
}

static void tell_refusal(struct count_query *query, const struct provider_error *error)
{
	struct model_call *call = query->call;
	const struct candidate *candidate = &call->plan.candidates[0];
	const struct secrets secrets = {candidate->provider, candidate->credential, SLICE_NONE};
	struct arena *arena = &call->request->arena;
	struct failure failure = {.kind = FAILURE_REFUSED_REQUEST, .status = 400};

	failure.message = failure.words = secrets_remove(&secrets, error->message, arena);
	failure.headers =
		secrets_remove(&secrets, refused_reasoning_headers(call->request, &query->upstream.head), arena);
	call->base.error = failure_error(&failure);
	query->next = COUNT_REFUSES;
}

/*
 * Handles a query that was refused for a thinking block: tells the client, or has the query repeated. Without a count,
 * the budget might refuse the call, and its client would never hear of that block.
 */
static void take_refusal(struct count_query *query)
{
	struct payload *payload = &query->call->payload;
	const struct candidate *candidate = &query->call->plan.candidates[0];
	struct provider_error error;

	if (candidate->dialect->chat != &chat_anthropic || payload->refused_reasoning.model)
		return;
	dialect_read_error(candidate->dialect, payload->request->worker->json, text_slice(&query->response), &error);
	if (dialect_error_cause(400, &error) != CAUSE_BOUND_THINKING)
		return;
	if (refused_reasoning_is_for_client(payload, CAUSE_BOUND_THINKING)) {
		tell_refusal(query, &error);
		return;
	}
	payload->refused_reasoning.model = candidate->model;
	query->next = COUNT_ASKS_AGAIN;
}

static void on_end(struct upstream_call *upstream)
{
	struct count_query *query = query_of(upstream);
	struct model_call *call = query->call;
	const struct candidate *candidate = &call->plan.candidates[0];
	struct json_parser *json = call->request->worker->json;
	json_ref total = JSON_NONE;
	int64_t tokens;

	if (upstream->head.status == 200 && json_try_parse(json, text_slice(&query->response)) == 0)
		total = json_member(json, 0, route_of(candidate)->total);
	if (total != JSON_NONE && json_integer(json, total, &tokens) && tokens > 0 && tokens <= UINT32_MAX)
		prompt_count_take(call, candidate, (uint64_t)tokens + query->left_out_bytes, query->text_bytes);
	else
		metric_add(&call->shard->metrics.count_queries_failed, 1);
	if (upstream->head.status == 400)
		take_refusal(query);
	finish(query);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *)
{
	metric_add(&query_of(upstream)->call->shard->metrics.count_queries_failed, 1);
	finish(query_of(upstream));
}

/* ---- the way there ---- */

static struct upstream_request request_of(const struct model_call *call, size_t body_bytes)
{
	const struct candidate *candidate = &call->plan.candidates[0];
	const struct count_route *route = route_of(candidate);
	struct upstream_request request = {.provider = candidate->provider,
		.credential = candidate->credential,
		.dialect = dialect_of(candidate, route),
		.api = route->api,
		.model = slice_of_string(candidate->deployment->upstream_model),
		.body_bytes = body_bytes,
		.content_type = SLICE("application/json")};

	if (call->payload.api == API_MESSAGES && route->api == API_COUNT_TOKENS) {
		request.anthropic_version = request_header(call->request, SLICE("anthropic-version"));
		request.anthropic_beta = client_betas(call->request, SLICE("anthropic-beta"));
	}
	if (refused_reasoning_applies(&call->payload, candidate))
		request.anthropic_beta = refused_reasoning_add_beta(call->request, request.anthropic_beta);
	return request;
}

static struct slice path_of(struct arena *arena, const struct upstream_request *request)
{
	struct text path = arena_text(arena, UPSTREAM_HEAD_BYTES);

	upstream_add_path(request, &path);
	return text_or(&path, SLICE_NONE);
}

static enum call_step send_query(struct call *base)
{
	static const struct upstream_handler handler = {.on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	struct model_call *call = model_call_of(base);
	struct count_query *query = call->body.count->query;
	struct request *request = call->request;
	const struct upstream_request provider = request_of(call, query->body.size);
	uint64_t wait_ns = MIN(QUERY_WAIT_NS, provider.provider->total_ns / 4);

	free_copy(request, &query->source);
	if (!query->body.data)
		return go_on(base);
	metric_add(&call->shard->metrics.count_queries, 1);
	request_hold(request);
	upstream_start(&query->upstream,
		&(struct upstream_options){.handler = &handler,
			.snapshot = request->shard_snapshot,
			.arena = &request->arena,
			.provider = provider,
			.provider_index = call->plan.candidates[0].deployment->provider,
			.method = SLICE("POST"),
			.path = path_of(&request->arena, &provider),
			.lines = SLICE(""),
			.body = query->body,
			.timeouts = {.connect_ns = provider.provider->connect_ns, .total_ns = wait_ns},
			.wait_max_ns = wait_ns,
			.body_bytes_max = RESPONSE_BYTES_MAX});
	return CALL_WAIT;
}

enum call_step count_query_start(struct model_call *call, call_step_function *then)
{
	struct count_query *query;

	if (!take_ration(call) || !body_hold(&call->base, BODY_COPIES * call->payload.body.size)) {
		call->base.error = (struct api_error){0}; /* the call itself needs no room */
		return then(&call->base);
	}
	if (!call->attempts.unused) /* the call has made an attempt, and waited since */
		call->attempts.unused = arena_alloc(&call->request->arena, sizeof(struct attempt));
	query = arena_zalloc(&call->request->arena, sizeof(*query));
	if (!query || !call->attempts.unused)
		return call_refuse_memory(&call->base);
	query->call = call;
	query->then = then;
	query->response = text_over(query->memory, RESPONSE_BYTES_MAX);
	call->body.count->query = query;
	return call_offload(&call->base, call->payload.body.size, write_body, send_query);
}

void count_query_cancel(struct model_call *call)
{
	struct upstream_call *upstream = &call->body.count->query->upstream;

	if (!upstream_is_running(upstream))
		return;
	upstream_cancel(upstream);
	request_release(call->request);
}
