/* One call through the gateway: its stream with the times of its events, its receipt, and its file for --save. */
#include "proto/http/http.h"
#include "proto/http/sse.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/verify/verify.h"

#include <limits.h>
#include <sys/param.h>
#include <unistd.h>

enum { PART_BYTES = 256 << 10, EVENT_BYTES = 1 << 20, TRANSCRIPT_BYTES = 16 << 20 };
enum { SILENCE_S = 660 };            /* longer than the gateway waits for a provider */
enum { SHORT_ANSWER_TOKENS = 4096 }; /* most of it is room for reasoning, which some models do unasked */
enum { RECEIPT_TRIES = 20, RECEIPT_PAUSE_US = 250000 };

struct reception {
	struct verification *v;
	struct sse_parser events;
	char *document; /* a copy of an event, with the parser's padding */
	uint64_t started_ns;
};

static bool allocate_exchange(struct reception *reception)
{
	struct verify_exchange *x = &reception->v->last;
	struct verify_response *r = &x->response;
	struct text *const parts[] = {
		&x->body, &r->text, &r->thinking, &r->signature, &r->detail_text, &r->items, &r->details};
	char *event_memory;

	config_memory_fini(&x->memory);
	*x = (struct verify_exchange){0};
	config_memory_init(&x->memory, HTTP_GET_BYTES_MAX);
	for (size_t i = 0; i < countof(parts); i++)
		*parts[i] = config_text(&x->memory, PART_BYTES);
	for (unsigned i = 0; i < VERIFY_CALLS_MAX; i++)
		r->calls[i] = (struct verify_call){config_text(&x->memory, PART_BYTES / 8),
			config_text(&x->memory, VERIFY_NAME_BYTES), config_text(&x->memory, PART_BYTES / 8),
			config_text(&x->memory, PART_BYTES / 8)};
	x->transcript = config_text(&x->memory, reception->v->save_folder ? TRANSCRIPT_BYTES : 0);
	reception->document = config_alloc(&x->memory, 1, EVENT_BYTES + HTTP_GET_PADDING);
	event_memory = config_alloc(&x->memory, 2, EVENT_BYTES);
	if (x->memory.failed)
		return false;
	sse_init(&reception->events, event_memory, EVENT_BYTES);
	return true;
}

static uint64_t elapsed_ms(const struct reception *reception)
{
	return (clock_monotonic_ns() - reception->started_ns) / NS_PER_MS;
}

static bool parse_copy(struct reception *reception, struct slice json)
{
	if (!json.size || json.size > EVENT_BYTES)
		return false;
	memcpy(reception->document, json.data, json.size);
	return json_try_parse(reception->v->caller.parser, slice_of(reception->document, json.size)) == 0;
}

/* A balancer may put an id of its own into x-request-id, so the summary and an error are asked too. */
static void take_id(struct verify_exchange *x, struct slice id)
{
	if (!*x->id && slice_starts_with(id, SLICE("req_")) && slice_is_alnum_or(id, "_"))
		verify_copy(x->id, sizeof(x->id), id);
}

static void take_head(void *context, const struct http_head *head)
{
	/* Any other header may be a balancer's cookie or token. */
	static const char *const saved[] = {"content-type", "content-encoding", "server", "via", "retry-after",
		"x-request-id", "x-gateway-dropped", "x-gateway-retries", "x-accel-buffering"};
	struct reception *reception = context;
	struct verify_exchange *x = &reception->v->last;

	x->status = head->status;
	take_id(x, http_header(head, SLICE("x-request-id")));
	if (parse_copy(reception, http_header(head, SLICE("x-llm-gateway"))))
		take_id(x, verify_text(&reception->v->caller, 0, "request_id"));
	verify_copy(x->dropped, sizeof(x->dropped), http_header(head, SLICE("x-gateway-dropped")));
	text_format(&x->transcript, "--- response %u after %" PRIu64 " ms\n", x->status, elapsed_ms(reception));
	for (size_t i = 0; i < countof(saved); i++) {
		struct slice value = http_header(head, slice_of_string(saved[i]));

		if (value.size)
			text_append(&x->transcript, saved[i], ": ", value, "\n");
	}
	text_char(&x->transcript, '\n');
}

static bool take_event(struct reception *reception, struct slice data)
{
	struct verify_exchange *x = &reception->v->last;

	if (!x->event_count++)
		x->first_event_ms = x->last_byte_ms;
	x->event_gap_ms = MAX(x->event_gap_ms, x->last_byte_ms - x->last_event_ms);
	x->last_event_ms = x->last_byte_ms;
	if (slice_equal(data, SLICE("[DONE]")))
		x->response.ended |= reception->v->api == VERIFY_CHAT;
	else if (parse_copy(reception, data))
		verify_read_event(reception->v);
	else
		return false;
	return true;
}

static bool take_bytes(void *context, const char *bytes, size_t size)
{
	struct reception *reception = context;
	struct verify_exchange *x = &reception->v->last;
	struct slice rest = slice_of(bytes, size);
	uint64_t now_ms = elapsed_ms(reception);
	struct sse_event event;
	enum sse_result result;

	x->byte_gap_ms = MAX(x->byte_gap_ms, now_ms - x->last_byte_ms);
	x->last_byte_ms = now_ms;
	text_add(&x->transcript, rest);
	while ((result = sse_next(&reception->events, &rest, &event)) == SSE_EVENT)
		if (!event.comment && event.data.size && !take_event(reception, event.data))
			break;
	if (result != SSE_MORE)
		snprintf(x->message, sizeof(x->message), "an event is not JSON, or is too large");
	return result == SSE_MORE;
}

static void post_request(struct reception *reception, const char *path)
{
	struct verification *v = reception->v;
	struct verify_exchange *x = &v->last;
	char headers[2 * VERIFY_NAME_BYTES];
	const struct http_question question = {.method = "POST",
		.path = path,
		.bearer = v->caller.bearer,
		.json = x->body.data,
		.headers = headers,
		.timeout_s = SILENCE_S,
		.sink = take_bytes,
		.sink_context = reception,
		.on_head = take_head};
	struct http_answer answer = {0};
	char why[HTTP_GET_WHY_BYTES];

	snprintf(headers, sizeof(headers), "cache-control: no-store\r\n%s%s", v->user_header,
		v->api == VERIFY_MESSAGES ? "anthropic-version: 2023-06-01\r\n" : "");
	text_append(&x->transcript, "--- request\nPOST ", path, "\n\n", text_slice(&x->body), "\n\n");
	reception->started_ns = clock_monotonic_ns();
	x->is_broken = http_ask(v->caller.url, &v->caller.trust, &question, &answer, why) < 0;
	x->ended_ms = elapsed_ms(reception);
	x->retry_after_s = answer.retry_after_s;
	if (x->is_broken && !*x->message)
		snprintf(x->message, sizeof(x->message), "%s", why);
	if (answer.body)
		text_add(&x->transcript, slice_of(answer.body, answer.body_bytes));
	if (answer.body && parse_copy(reception, slice_of(answer.body, answer.body_bytes))) {
		verify_read_error(v);
		take_id(x, verify_text(&v->caller, 0, "error.request_id"));
	}
	text_format(&x->transcript, "\n--- end after %" PRIu64 " ms, first event after %" PRIu64 " ms\n%s\n",
		x->ended_ms, x->first_event_ms, x->message);
	http_answer_fini(&answer);
}

/* A receipt may be stored a moment after its response. A refusal may have none, and a cut call may still run. */
static bool fetch_receipt(struct verification *v)
{
	char path[VERIFY_NAME_BYTES];

	snprintf(path, sizeof(path), "/admin/receipts/%s", v->last.id);
	for (unsigned tries = v->last.response.ended ? RECEIPT_TRIES : VERIFY_TRIES; tries; tries--) {
		if (client_get(v->admin, path))
			return true;
		if (verify_has_lost_access(v))
			break;
		usleep(RECEIPT_PAUSE_US);
	}
	return false;
}

void verify_name_deployment(struct verification *v, json_ref attempt)
{
	struct slice provider = verify_text(v->admin, attempt, "provider"),
		     credential = verify_text(v->admin, attempt, "credential");
	struct slice model = verify_text(v->admin, attempt, "model");
	bool is_target = slice_equal(model, slice_of_string(v->target->model));

	for (const struct verify_upstream *each = v->target->upstreams; is_target && each; each = each->next)
		if (!*each->credential || slice_equal(credential, slice_of_string(each->credential)))
			model = slice_of_string(each->model);
	if (!credential.size)
		credential = SLICE("none");
	if (provider.size)
		snprintf(v->last.deployment, sizeof(v->last.deployment), "%.*s/%.*s/%.*s", SLICE_ARGUMENTS(provider),
			SLICE_ARGUMENTS(credential), SLICE_ARGUMENTS(model));
}

static void read_receipt(struct verification *v)
{
	const struct client *c = v->admin;
	struct verify_exchange *x = &v->last;
	uint64_t latency_ms = verify_number(c, 0, "execution.latency_ms"),
		 cap = verify_number(c, 0, "execution.output_cap");
	bool has_content = client_find(c, 0, "execution.ttft_ms") != JSON_NONE;

	x->receipt = (struct verify_receipt){.found = true,
		.prompt_tokens = verify_number(c, 0, "execution.tokens.prompt"),
		.output_tokens = verify_number(c, 0, "execution.tokens.completion"),
		.cached_tokens = verify_number(c, 0, "execution.tokens.cached"),
		.stream_ms = has_content ? latency_ms - MIN(latency_ms, verify_number(c, 0, "execution.ttft_ms")) : 0,
		.is_capped = cap && cap < x->limit_tokens,
		.has_hooks = client_first(c, 0, "guardrails.checks") != JSON_NONE,
		.attempt_status = (unsigned)verify_number(c, client_first(c, 0, "fallback.attempts"), "status")};
	for (json_ref at = client_first(c, 0, "cost.items"); at != JSON_NONE; at = json_next(c->parser, at)) {
		if (client_has_text(c, at, "kind", "cache_write") && !verify_nusd(c, at, "usd"))
			x->receipt.wrote_cache_free = true;
		if (client_has_text(c, at, "kind", "input") ||
			slice_starts_with(verify_text(c, at, "kind"), SLICE("cache_")))
			x->receipt.input_nusd += verify_nusd(c, at, "usd");
	}
	if (*x->code &&
		client_find(c, 0, "error.code") != JSON_NONE) /* not every API's errors have the gateway's code */
		verify_copy(x->code, sizeof(x->code), verify_text(c, 0, "error.code"));
	verify_name_deployment(v, client_find(c, 0, "execution"));
	v->spent_nusd += verify_nusd(c, 0, "cost.total_usd");
	text_append(&x->transcript, "--- receipt\n", json_raw(c->parser, 0), "\n");
}

static void save_exchange(struct verification *v)
{
	struct text *transcript = &v->last.transcript;
	char path[PATH_MAX];
	int rc;

	snprintf(path, sizeof(path), "%s/%03u-%s-%s.txt", v->save_folder, ++v->exchange_count,
		verify_check_names[v->check], verify_api_names[v->api]);
	verify_hide_secrets(v, transcript->data, transcript->size);
	rc = private_file_replace(path, text_slice(transcript));
	if (rc < 0 && !v->failed_to_save)
		fprintf(stderr, "\ntollgate: %s cannot be written: %s\n", path, strerror(-rc));
	v->failed_to_save |= rc < 0;
}

static uint64_t limit_of(const struct verify_target *target, const struct verify_request *request)
{
	uint64_t tokens = request->output_tokens ? request->output_tokens : SHORT_ANSWER_TOKENS;

	if (target->output_tokens)
		tokens = MIN(tokens, target->output_tokens);
	return target->context_tokens ? MIN(tokens, target->context_tokens / 2) : tokens;
}

void verify_send(struct verification *v, const struct verify_request *request)
{
	struct reception reception = {.v = v};
	char path[CLIENT_PATH_BYTES];

	if (!allocate_exchange(&reception)) {
		snprintf(v->last.message, sizeof(v->last.message), "this command is out of memory");
		return;
	}
	v->last.limit_tokens = limit_of(v->target, request);
	verify_write_request(v, request, path);
	post_request(&reception, path);
	if (*v->last.id && fetch_receipt(v))
		read_receipt(v);
	if (v->save_folder)
		save_exchange(v);
}
