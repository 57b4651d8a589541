/*
 * Realtime sessions, with one response at a time. A client asks for a response, which is admitted first, or it speaks,
 * and the provider begins one by itself. The events have to reach the client byte for byte.
 *
 * All receipts of a session have the handshake's tags. So the provider gives each response of a session another number
 * of prompt tokens, by which its receipt is known.
 */
#include "fuzz/sim/kinds/kind.h"

#include <inttypes.h>

#include "fuzz/sim/bill.h"
#include "fuzz/sim/invariants.h"
#include "fuzz/sim/kinds/frames.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/tongue.h"
#include "proto/http/websocket.h"

enum { OUTPUT_TOKENS_MAX = 300 };

static bool has_type(struct slice json, const char *type)
{
	return slice_equal(look_string(look_member(json, "type")), slice_of_string(type));
}

static bool is_response_of(const struct call *call, uint32_t session)
{
	return call_is_message(call) && call->parent == session;
}

/* Event 0 begins a response, and the one behind its deltas ends it. All output is audio. */
static void print_event(struct bytes *json, const struct attempt *attempt, unsigned number)
{
	const struct figures *f = &attempt->figures;

	if (number > 0 && number <= attempt->deltas) {
		bytes_print(json,
			"{\"type\":\"response.output_audio_transcript.delta\",\"response_id\":\"sim-%u-%u\",\"delta\":\"",
			attempt->call, attempt->number);
		tongue_print_content(json, attempt, number - 1);
		bytes_add(json, SLICE("\"}"));
		return;
	}
	bytes_print(json, "{\"type\":\"response.%s\",\"response\":{", number ? "done" : "created");
	tongue_print_id(json, attempt);
	if (number)
		bytes_print(json,
			",\"status\":\"completed\",\"usage\":{\"input_tokens\":%" PRId64 ",\"output_tokens\":%" PRId64
			",\"input_token_details\":{\"cached_tokens\":%" PRId64
			"},\"output_token_details\":{\"audio_tokens\":%" PRId64 "}}",
			f->prompt, f->completion, f->cached, f->completion);
	bytes_add(json, SLICE("}}"));
}

/* ---- The client ---- */

static struct call *add_call(struct scenario *s)
{
	return book_call_add(&s->book, CALL_SESSION);
}

static struct call *add_message(struct scenario *s)
{
	return book_call_add(&s->book, chance(s, ONE_IN_2) ? CALL_REALTIME_TEXT : CALL_REALTIME_SPEECH);
}

static void write_request(struct scenario *, struct call *call, struct outgoing *request)
{
	if (call->kind == CALL_SESSION) {
		kind_write_handshake(request, "/v1/realtime?model=sim/voice");
	} else if (call->kind == CALL_REALTIME_TEXT) {
		bytes_add(&request->body, SLICE("{\"type\":\"response.create\",\"response\":{\"instructions\":\""));
		kind_print_text(&request->body, call);
		bytes_add(&request->body, SLICE("\"}}"));
	} else {
		bytes_print(&request->body,
			"{\"type\":\"input_audio_buffer.append\",\"event_id\":\"sim-%u\",\"audio\":\"%0*d\"}", call->id,
			(int)call->text_bytes * 4, 0);
	}
}

/* A client that is behind while its session ends misses deltas. A refusal of speech ends it, and a flood outruns any
 * client. */
static bool may_miss_deltas(const struct scenario *s, const struct call *call)
{
	const struct terms *t = &s->terms;

	return call->spoilt || scenario_is_held_up(s) ||
	       (call->kind == CALL_REALTIME_SPEECH && t->flood &&
		       (t->calls_at_once || t->scarce_money || s->was_full || invariants_gate_was_disturbed(s, call)));
}

static void read_event(struct scenario *s, struct call *call, struct answer *answer, struct slice json)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);
	struct bytes due = {0};
	bool found = false;

	while (attempt && !found && answer->events <= attempt->deltas + 1) {
		due.size = 0;
		print_event(&due, attempt, (unsigned)answer->events++);
		found = slice_equal(json, bytes_slice(&due));
		if (!may_miss_deltas(s, call))
			break;
	}
	bytes_free(&due);
	if (!found) {
		WRONG_BYTES(
			s, call, "this event is not due: %.*s", (int)(json.size < 120 ? json.size : 120), json.data);
		return;
	}
	call->status = 200;
	call->served_by = attempt->number;
	call->decided = call->got_done = answer->events == attempt->deltas + 2;
}

static bool read_message(struct scenario *s, struct call *call, struct answer *answer, struct slice json)
{
	if (has_type(json, "session.created") || (!call && has_type(json, "error")))
		return false;
	if (!call) {
		scenario_break(s, "nothing is answered twice", "a session has an event, and no response that waits");
		return false;
	}
	if (!has_type(json, "error")) {
		read_event(s, call, answer, json);
		return call->got_done;
	}
	call->error_event = true;
	if (!kind_read_error_event(s, call, json))
		call->status = 400; /* the provider's own */
	return true;
}

/* A session that is ending for a drain does not say that its provider has failed meanwhile. */
static bool explains_break(const struct scenario *s, const struct call *call)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);

	return attempt && !attempt->good && invariants_gate_was_disturbed(s, call);
}

/* ---- The provider ---- */

static void add_event(struct scenario *s, struct reply *reply, struct bytes *json)
{
	frames_add_text(&reply->body, bytes_slice(json), FROM_SERVER, chance(s, ONE_IN_8) ? pick(s, 1, json->size) : 0);
	bytes_free(json);
}

/* The client of a socket checks the gateway's own answer to a key against RFC 6455. */
static const char *serve(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	char memory[WEBSOCKET_HEADERS_BYTES];
	struct text accept = text_over(memory, sizeof(memory));
	struct slice key = wire_header(request->head, "sec-websocket-key");
	struct http_header header = {.name = SLICE("sec-websocket-key"), .value = key};
	struct bytes json = {0};

	if (!kind_credential(request))
		return "a request without the provider's credential";
	if (!slice_equal(request->target, SLICE("/v1/realtime?model=voice-at-0")) || key.size != WEBSOCKET_KEY_BYTES)
		return "a handshake for another model, or without its key";
	if (request->refusal)
		return NULL;
	reply->status = 101;
	websocket_add_response_headers(&accept, &(struct http_head){.headers = &header, .header_count = 1});
	bytes_add(&reply->headers, text_slice(&accept));
	bytes_add(&json, SLICE("{\"type\":\"session.created\",\"session\":{\"type\":\"realtime\"}}"));
	add_event(s, reply, &json);
	return NULL;
}

static void draw_response(struct scenario *s, const struct call *call, struct attempt *attempt)
{
	attempt->model = MODEL_VOICE;
	attempt->status = 200;
	attempt->deltas = (unsigned)pick(s, 0, 8);
	attempt->delta_bytes = (unsigned)pick(s, 1, 100);
	if (chance(s, s->terms.flood)) {
		attempt->deltas = (unsigned)pick(s, 50, 100);
		attempt->delta_bytes = 8000;
	}
	for (uint32_t id = call->parent; id <= call->id; id++)
		attempt->figures.prompt += is_response_of(book_call(&s->book, id), call->parent);
	attempt->figures.cached = (int64_t)pick(s, 0, (uint64_t)attempt->figures.prompt);
	attempt->figures.completion = (int64_t)pick(s, 1, OUTPUT_TOKENS_MAX);
}

/* A cancellation comes too late for a response, since the provider reads on only when it has sent all of it. */
static const char *serve_message(struct scenario *s, const struct incoming *message, struct reply *reply)
{
	struct slice event = look_valid(message->body) ? message->body : SLICE("{}");
	struct slice text = look_string(look_member(look_member(event, "response"), "instructions"));
	struct slice event_id = look_member(event, "event_id");
	bool asked = has_type(event, "response.create");
	struct call *call = kind_find_call(s, &kind_realtime, asked ? text : event_id);
	struct bytes json = {0};
	struct attempt *attempt;

	if (has_type(event, "response.cancel"))
		return NULL;
	if (!call || !event_id.data ||
		(asked ? !kind_has_text(call, text)
		       : look_string(look_member(event, "audio")).size != 4 * call->text_bytes))
		return "an event that is not the client's";
	if (call->attempt_count)
		return "an event that was sent before";
	if (asked && message->refusal) {
		bytes_print(&json, "{\"type\":\"error\",\"error\":{\"message\":\"No.\",\"event_id\":%.*s}}",
			(int)event_id.size, event_id.data);
		add_event(s, reply, &json);
		return NULL;
	}
	attempt = kind_add_attempt(s, call, message, reply);
	draw_response(s, call, attempt);
	for (unsigned number = 0; number <= attempt->deltas + 1; number++) {
		print_event(&json, attempt, number);
		add_event(s, reply, &json);
	}
	return NULL;
}

/* ---- The receipts ---- */

/* An estimate is for the last response, since a response without its usage ends the session. NULL: there is none. */
static struct call *find_response(const struct scenario *s, const struct call *session, const struct receipt *receipt)
{
	for (size_t id = s->book.call_count; id-- > session->id;) {
		struct call *call = &s->book.calls[id];
		const struct attempt *attempt = book_attempt(&s->book, call->id, 1);

		if (is_response_of(call, session->id) && attempt &&
			(receipt->tokens_estimated || attempt->figures.prompt == (int64_t)receipt->prompt_tokens))
			return call;
	}
	return NULL;
}

static void check_response(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);

	if (!receipt->tokens_estimated)
		kind_check_tokens(s, call, attempt, receipt);
	else if (call->got_done || (attempt->good && !call->spoilt && invariants_upstream_was_heard(s, call) &&
					   !s->terms.drains)) /* which wait only a second */
		WRONG_RECEIPT(s, call, "its usage was to be had, and is estimated");
}

/* The session's own receipt pays for a response that was refused after it had begun. Other refusals are free. */
static struct call *find_billed(struct scenario *s, struct call *session, const struct receipt *receipt)
{
	bool own = !session->request_id[0] || kind_names_request(session, receipt);
	bool bills = receipt->prompt_tokens || receipt->tokens_estimated || bill_cost_nusd(receipt);
	struct call *response = bills ? find_response(s, session, receipt) : NULL;

	if (!response && (bills || (!own && receipt->status < 400)))
		WRONG_RECEIPT(s, session, "a receipt is for none of its responses");
	if (!own)
		return response;
	if (response) {
		response->receipt_count++;
		check_response(s, response, receipt);
	}
	return session;
}

static void check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	if (receipt->api != API_REALTIME)
		WRONG_RECEIPT(s, call, "its receipt is of another API");
	if (call->kind != CALL_SESSION)
		check_response(s, call, receipt);
}

/* The gateway has to bill a response once it can know that the provider has begun it. */
static void check_end(struct scenario *s, const struct call *call)
{
	const struct attempt *attempt = book_attempt(&s->book, call->id, 1);
	bool known = call->status == 101 || call->served_by ||
		     (attempt && attempt->good && invariants_upstream_was_heard(s, call) && !s->terms.drains);

	if (known && !call->receipt_count && invariants_work_has_receipt(s, call))
		answer_wrong(s, call, "every call to a provider has its receipt", "it has none");
}

const struct kind kind_realtime = {
	.name = "realtime responses",
	.models = "  - { id: sim/voice, provider: p0, upstream_model: voice-at-0, context_window: 4000,"
		  " max_output_tokens: 300, price: { input: 4, cached_input: 0.4, output: 16, audio_output: 64 } }\n",
	.add_call = add_call,
	.add_message = add_message,
	.write_request = write_request,
	.read_head = kind_read_handshake,
	.read_body = kind_read_refusal,
	.read_message = read_message,
	.explains_break = explains_break,
	.paths = {"/v1/realtime"},
	.serve = serve,
	.serve_message = serve_message,
	.find_billed = find_billed,
	.check_receipt = check_receipt,
	.check_end = check_end,
};
