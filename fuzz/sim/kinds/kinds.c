/* See kinds.h, and kind.h for what the kinds share. */
#include "fuzz/sim/kinds/kinds.h"

#include <inttypes.h>

#include "core/kconfig.h"
#include "fuzz/sim/bill.h"
#include "fuzz/sim/certificates.h"
#include "fuzz/sim/invariants.h"
#include "fuzz/sim/kinds/frames.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/request.h"
#include "fuzz/sim/tongue.h"
#include "fuzz/sim/words.h"

#define UPSTREAM_SECRET "up-secret"
#define CLOSE_TRAVELS_NS (100 * NS_PER_MS) /* at most, unless the network is held up */
#define WIDE_BUDGET_NUSD (INT64_C(100000) * 1000000000)

static const struct kind *const kinds[OTHER_KINDS] = {
	&kind_http, &kind_mcp, &kind_batches, &kind_websocket, &kind_realtime, &kind_background};

enum {
	GOES_UPSTREAM = 1,
	OUTLIVES_CLIENT = 2,
	COUNTED = 4, /* it is the work that the kind is for */
	SENT_ONCE = 8,
};

static const struct {
	const struct kind *kind;
	unsigned flags;
} rows[CALL_KINDS] = {
	[CALL_HTTP_GET] = {&kind_http, GOES_UPSTREAM | COUNTED},
	[CALL_HTTP_POST] = {&kind_http, GOES_UPSTREAM | SENT_ONCE | COUNTED},
	[CALL_MCP_INITIALIZE] = {&kind_mcp, GOES_UPSTREAM},
	[CALL_TOOL] = {&kind_mcp, GOES_UPSTREAM | SENT_ONCE | COUNTED},
	[CALL_LEGACY_TOOL] = {&kind_mcp, GOES_UPSTREAM | SENT_ONCE | OUTLIVES_CLIENT | COUNTED},
	[CALL_UPLOAD] = {&kind_batches, GOES_UPSTREAM | OUTLIVES_CLIENT},
	[CALL_BATCH] = {&kind_batches, GOES_UPSTREAM | SENT_ONCE | OUTLIVES_CLIENT},
	[CALL_BATCH_LINE] = {&kind_batches, COUNTED},
	[CALL_BATCH_POLL] = {&kind_batches, GOES_UPSTREAM},
	[CALL_BATCH_RESULTS] = {&kind_batches, GOES_UPSTREAM},
	[CALL_SOCKET] = {&kind_websocket, 0},
	[CALL_TURN] = {&kind_websocket, GOES_UPSTREAM | COUNTED},
	[CALL_SESSION] = {&kind_realtime, GOES_UPSTREAM},
	[CALL_REALTIME_TEXT] = {&kind_realtime, GOES_UPSTREAM | OUTLIVES_CLIENT | COUNTED},
	[CALL_REALTIME_SPEECH] = {&kind_realtime, GOES_UPSTREAM | OUTLIVES_CLIENT | COUNTED},
	[CALL_BACKGROUND] = {&kind_background, GOES_UPSTREAM | OUTLIVES_CLIENT | COUNTED},
	[CALL_BACKGROUND_STREAM] = {&kind_background, GOES_UPSTREAM | OUTLIVES_CLIENT | COUNTED},
	[CALL_BACKGROUND_POLL] = {&kind_background, 0},
	[CALL_BACKGROUND_CANCEL] = {&kind_background, 0},
};

const struct kind *kind_of(const struct call *call)
{
	return rows[call->kind].kind;
}

bool call_goes_upstream(const struct call *call)
{
	return call_is_served(call) || rows[call->kind].flags & GOES_UPSTREAM;
}

bool call_outlives_client(const struct call *call)
{
	return rows[call->kind].flags & OUTLIVES_CLIENT;
}

bool call_may_have_met_close(const struct scenario *s, const struct call *call)
{
	return rows[call->kind].flags & SENT_ONCE && call->attempt_count == 0 && s->hung_up_ns &&
	       s->hung_up_ns + CLOSE_TRAVELS_NS + scenario_held_up_ns(s) >= call->sent_ns;
}

/* ---- The terms and the configuration ---- */

/*
 * Every history has a budget, so that money is reserved; in an eighth it runs out. A limit on a day's calls would end
 * most of a history, so only that on concurrent calls stays. There are too few model calls for hedging. Only OpenAI
 * itself has files and realtime sessions.
 */
void kinds_draw(struct scenario *s)
{
	struct terms *t = &s->terms;

	t->all_kinds = t->mixed = true;
	t->gate_count = 1; /* an id is known only where it was made */
	t->calls_a_day = t->hedge_percent = 0;
	t->requests_each = (unsigned)pick(s, 5, 40);
	t->scarce_money = t->budget_nusd != 0;
	t->budget_nusd = t->scarce_money ? 4 * t->budget_nusd : WIDE_BUDGET_NUSD;
	t->provider_tongues[0] = TONGUE_NATIVE;
	t->provider_tongues[1] = tongue_of_providers(pick(s, 0, UINT32_MAX));
}

void kinds_print_models(struct bytes *yaml)
{
	for (unsigned i = 0; i < OTHER_KINDS; i++)
		bytes_add(yaml, slice_of_string(kinds[i]->models));
}

void kinds_print_projects(const struct scenario *s, struct bytes *yaml)
{
	bytes_add(yaml, SLICE("projects:\n"));
	for (unsigned i = 0; i < OTHER_KINDS; i++)
		if (kinds[i]->print_project)
			kinds[i]->print_project(s, yaml);
}

void kind_print_origin(const struct scenario *s, unsigned index, struct bytes *yaml)
{
	bytes_print(
		yaml, "%s://%s:8000", s->terms.provider_tls ? "https" : "http", index ? "10.0.2.2" : "provider.sim");
}

void kind_print_access(const struct scenario *s, struct bytes *yaml)
{
	bytes_print(yaml, "headers: { X-Secret: " UPSTREAM_SECRET " }, connect_timeout_ms: %u, timeout_ms: %u",
		s->terms.connect_ms, s->terms.first_token_ms);
	if (CONFIG(TLS) && s->terms.provider_tls)
		bytes_print(yaml, ", tls: { ca: %s, server_name: " CERTIFIED_PROVIDER " }",
			certificates_issuer(s->certificates));
}

/* ---- Clients ---- */

struct call *kinds_add_call(struct scenario *s)
{
	static const struct kind *const drawn[] = {NULL, NULL, &kind_http, &kind_http, &kind_mcp, &kind_mcp,
		&kind_batches, &kind_batches, &kind_batches, &kind_background, &kind_background, &kind_background,
		&kind_websocket, &kind_realtime};
	const struct kind *kind = drawn[pick(s, 0, countof(drawn) - 1)];

	if (s->terms.focus.kind)
		kind = s->terms.focus.kind;
	if (s->following_up)
		kind = &kind_background;
	return kind ? kind->add_call(s) : NULL;
}

struct call *kinds_add_message(struct scenario *s, uint32_t handshake)
{
	struct call *call = kind_of(book_call(&s->book, handshake))->add_message(s);

	call->parent = handshake;
	return call;
}

static void write_http(
	struct scenario *s, const struct call *call, const struct outgoing *request, bool close, struct bytes *bytes)
{
	bool chunked = request->body.size && chance(s, ONE_IN_8);

	bytes_print(bytes,
		"%s %.*s HTTP/1.1\r\nHost: gate\r\nAuthorization: Bearer " KEY_OF_ALL
		"\r\nX-Gateway-Tags: sim=sim-%u\r\n%s",
		request->method, (int)request->target.size, request->target.data, call->id,
		close ? "Connection: close\r\n" : "");
	bytes_add(bytes, bytes_slice(&request->headers));
	if (chunked)
		bytes_print(bytes, "Transfer-Encoding: chunked\r\n\r\n%zx", request->body.size);
	else if (strcmp(request->method, "GET") != 0)
		bytes_print(bytes, "Content-Length: %zu\r\n", request->body.size);
	bytes_add(bytes, SLICE("\r\n"));
	bytes_add(bytes, bytes_slice(&request->body));
	if (chunked)
		bytes_add(bytes, SLICE("\r\n0\r\n\r\n"));
}

void kinds_write_request(struct scenario *s, struct call *call, bool close, struct bytes *bytes)
{
	struct outgoing request = {.method = "POST"};

	call->question = call->source = call->id;
	call->text_bytes = pick(s, 16, chance(s, ONE_IN_8) ? 12000 : 400);
	kind_of(call)->write_request(s, call, &request);
	call->body_bytes = request.body.size;
	if (call_is_message(call))
		frames_add_text(bytes, bytes_slice(&request.body), FROM_CLIENT,
			chance(s, ONE_IN_4) ? pick(s, 1, request.body.size) : 0);
	else
		write_http(s, call, &request, close, bytes);
	bytes_free(&request.target);
	bytes_free(&request.headers);
	bytes_free(&request.body);
}

void kind_print_text(struct bytes *json, const struct call *call)
{
	struct bytes text = {0};

	scenario_text(&text, call->id, call->text_bytes);
	words_escape(json, bytes_slice(&text), call->id % WORDS_STYLES);
	bytes_free(&text);
}

/* Frees `wanted`. */
static bool string_says(struct slice string, struct bytes *wanted)
{
	struct bytes came = {0};
	bool same;

	look_text(string, &came);
	same = slice_equal(bytes_slice(&came), bytes_slice(wanted));
	bytes_free(&came);
	bytes_free(wanted);
	return same;
}

bool kind_has_text(const struct call *call, struct slice string)
{
	struct bytes text = {0};

	scenario_text(&text, call->id, call->text_bytes);
	return string_says(string, &text);
}

void kind_add_content(struct bytes *text, const struct attempt *attempt)
{
	for (unsigned k = 0; k < attempt->deltas; k++)
		tongue_content(text, attempt, k);
}

bool kind_has_content(const struct attempt *attempt, struct slice string)
{
	struct bytes text = {0};

	kind_add_content(&text, attempt);
	return string_says(string, &text);
}

/* ---- Clients of WebSockets ---- */

/* The key and its answer are the example of RFC 6455. */
void kind_write_handshake(struct outgoing *request, const char *target)
{
	request->method = "GET";
	bytes_print(&request->target, "%s", target);
	bytes_add(&request->headers, SLICE("Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
					   "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"));
}

void kind_read_handshake(struct scenario *s, struct call *call, const struct wire *head)
{
	if (call->status == 101 &&
		!slice_equal(wire_header(head, "sec-websocket-accept"), SLICE("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")))
		answer_wrong(s, call, "answers are well-formed", "the handshake does not answer its key");
}

void kind_read_refusal(struct scenario *s, struct call *call, struct slice body)
{
	if (call_is_handshake(call) && call->status != 101)
		answer_check_error(s, call, body);
}

bool kind_read_error_event(struct scenario *s, struct call *call, struct slice json)
{
	int64_t status;

	if (!slice_equal(look_string(look_member(json, "type")), SLICE("error")) ||
		!look_integer(look_member(json, "status"), &status))
		return false;
	call->status = (unsigned)status;
	answer_check_error(s, call, json);
	return true;
}

bool kinds_close_is_explained(const struct scenario *s, const struct call *call, unsigned code)
{
	bool realtime = kind_of(call) == &kind_realtime;

	switch (code) {
	case CLOSE_GOING_AWAY:
		return invariants_gate_was_disturbed(s, call);
	case CLOSE_POLICY:
		return call->spoilt || scenario_is_held_up(s) || (realtime && s->terms.scarce_money);
	case CLOSE_FAILED:
		return realtime && invariants_had_trouble(s, call);
	case CLOSE_TRY_LATER:
		return realtime && (s->terms.calls_at_once || s->was_full || invariants_gate_was_disturbed(s, call));
	default:
		return false;
	}
}

/* ---- Upstreams ---- */

const struct kind *kind_serving(struct slice target)
{
	for (unsigned i = 0; i < OTHER_KINDS; i++)
		for (unsigned p = 0; p < countof(kinds[i]->paths); p++)
			if (kinds[i]->paths[p] && slice_starts_with(target, slice_of_string(kinds[i]->paths[p])))
				return kinds[i];
	return NULL;
}

struct call *kind_find_call(const struct scenario *s, const struct kind *kind, struct slice text)
{
	uint32_t id;
	struct call *call = book_find_marker(text, &id) ? book_call(&s->book, id) : NULL;

	return call && kind_of(call) == kind ? call : NULL;
}

struct attempt *kind_add_attempt(
	struct scenario *s, struct call *call, const struct incoming *request, struct reply *reply)
{
	uint32_t index = book_attempt_add(&s->book, call);
	struct attempt *attempt = &s->book.attempts[index];

	attempt->provider = request->provider;
	attempt->credential = kind_credential(request);
	attempt->status = request->refusal ? request->refusal : 200;
	attempt->asked_ns = sim_now_ns(s->sim);
	attempt->open = reply != NULL;
	if (reply)
		reply->attempt = index;
	return attempt;
}

bool kind_has_access(const struct incoming *request)
{
	return slice_equal(wire_header(request->head, "x-secret"), SLICE(UPSTREAM_SECRET)) &&
	       !slice_contains(bytes_slice(&request->head->head), SLICE(KEY_OF_ALL));
}

char kind_credential(const struct incoming *request)
{
	struct slice value = wire_header(request->head, "authorization");
	char lead[32];
	size_t size = (size_t)snprintf(lead, sizeof(lead), "Bearer up-key-%u-", request->provider);

	return value.size == size + 1 && slice_starts_with(value, slice_of(lead, size)) ? value.data[size] : 0;
}

/* ---- Receipts ---- */

bool kind_names_request(const struct call *call, const struct receipt *receipt)
{
	char id[ULID_TEXT_BYTES];

	ulid_print(&receipt->request_id, id);
	return memcmp(call->request_id + strlen("req_"), id, sizeof(id)) == 0;
}

int64_t kind_with_fee_nusd(const struct scenario *s, int64_t price_nusd)
{
	return (price_nusd * (100 + s->terms.fee_percent) + 99) / 100;
}

void kind_check_tokens(
	struct scenario *s, const struct call *call, const struct attempt *attempt, const struct receipt *receipt)
{
	const struct figures *served = &attempt->figures;
	int64_t due_nusd = scenario_cost_nusd(s, attempt->model, served);

	if (receipt->tokens_estimated || (int64_t)receipt->prompt_tokens != served->prompt ||
		(int64_t)receipt->completion_tokens != served->completion ||
		(int64_t)receipt->cached_tokens != served->cached)
		WRONG_RECEIPT(s, call,
			"the provider served %" PRId64 " and %" PRId64 " tokens, the receipt has %" PRIu64
			" and %" PRIu64,
			served->prompt, served->completion, receipt->prompt_tokens, receipt->completion_tokens);
	if (bill_cost_nusd(receipt) != due_nusd)
		WRONG_RECEIPT(s, call, "it costs %" PRId64 " nano-USD, and its tokens %" PRId64,
			bill_cost_nusd(receipt), due_nusd);
}

void kinds_check_end(struct scenario *s)
{
	for (size_t i = 0; i < s->book.call_count && !s->broken; i++) {
		const struct call *call = &s->book.calls[i];

		if (kind_of(call) && kind_of(call)->check_end)
			kind_of(call)->check_end(s, call);
	}
}

/* ---- How often each kind was reached ---- */

static bool was_served(const struct scenario *s, const struct call *call)
{
	if (call->kind == CALL_BATCH_LINE)
		return call->receipt_count && book_attempt(&s->book, call->id, 1)->status == 200;
	return call->outcome == OUTCOME_WHOLE && call->status == 200 && !call->error_event;
}

/* A client that has left was told of no failure. */
static bool has_failed(const struct scenario *s, const struct call *call)
{
	if (call->kind == CALL_BATCH_LINE)
		return call->receipt_count && !was_served(s, call);
	return call->status >= 400 || call->error_event || call->progress == PROGRESS_FAILED;
}

void kinds_count(const struct scenario *s, struct kind_count counts[static OTHER_KINDS])
{
	for (size_t i = 0; i < s->book.call_count; i++) {
		const struct call *call = &s->book.calls[i];

		for (unsigned k = 0; k < OTHER_KINDS && rows[call->kind].flags & COUNTED; k++)
			if (kinds[k] == kind_of(call)) {
				counts[k].served += was_served(s, call);
				counts[k].failed += has_failed(s, call);
			}
	}
}

void kinds_print_counts(const struct kind_count counts[static OTHER_KINDS], FILE *file)
{
	for (unsigned k = 0; k < OTHER_KINDS; k++)
		fprintf(file, "%s: %" PRIu64 " served, %" PRIu64 " failed\n", kinds[k]->name, counts[k].served,
			counts[k].failed);
}
