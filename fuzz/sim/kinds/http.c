/*
 * HTTP calls: a GET or a POST below /api/site, with bodies that are gathered or stream. The upstream names its attempt
 * in a header, so the client knows every byte that it has to get. A POST must reach the upstream at most once.
 */
#include "fuzz/sim/kinds/kind.h"

#include <inttypes.h>

#include "fuzz/sim/bill.h"
#include "fuzz/sim/invariants.h"

enum { PRICE_NUSD = 250000, GATHERED_BYTES_MAX = 64 << 10 };

static void print_project(const struct scenario *s, struct bytes *yaml)
{
	bytes_add(yaml, SLICE("  - { id: site, kind: http, routes: [{ name: all, upstreams: ["));
	for (unsigned i = 0; i < PROVIDERS; i++) {
		bytes_add(yaml, i ? SLICE(", \"") : SLICE("\""));
		kind_print_origin(s, i, yaml);
		bytes_add(yaml, SLICE("/base\""));
	}
	bytes_print(yaml, "], idle_timeout_ms: %u, price: { per_call_usd: 0.%09d }, ", s->terms.idle_ms, PRICE_NUSD);
	kind_print_access(s, yaml);
	bytes_add(yaml, SLICE(" }] }\n"));
}

/* ---- The client ---- */

static struct call *add_call(struct scenario *s)
{
	return book_call_add(&s->book, chance(s, ONE_IN_2) ? CALL_HTTP_GET : CALL_HTTP_POST);
}

static void write_request(struct scenario *s, struct call *call, struct outgoing *request)
{
	bytes_print(&request->target, "/api/site/items/sim-%u?page=1", call->id);
	if (call->kind == CALL_HTTP_GET) {
		request->method = "GET";
		return;
	}
	if (chance(s, ONE_IN_16))
		call->text_bytes = pick(s, GATHERED_BYTES_MAX - 1000, 3 * GATHERED_BYTES_MAX);
	scenario_text(&request->body, call->id, call->text_bytes);
}

static void read_head(struct scenario *s, struct call *call, const struct wire *head)
{
	struct slice name = wire_header(head, "x-attempt");
	const struct attempt *attempt = name.data ? answer_find_attempt(s, call, name) : NULL;

	if (!attempt)
		return;
	call->served_by = attempt->number;
	call->decided = true;
	if (call->status != attempt->status)
		WRONG_BYTES(s, call, "the upstream's status is %u", attempt->status);
}

static void compare(struct scenario *s, struct call *call, struct slice body, bool whole)
{
	struct bytes sent = {0};

	kind_add_content(&sent, book_attempt(&s->book, call->id, call->served_by));
	if (!slice_starts_with(bytes_slice(&sent), body) || (whole && body.size != sent.size))
		WRONG_BYTES(
			s, call, "its %zu bytes are not the %zu of attempt %u", body.size, sent.size, call->served_by);
	bytes_free(&sent);
}

/* An upstream's last words on an idle connection may cross with a request, and are then its response. */
static bool got_idle_timeout(const struct scenario *s, const struct call *call)
{
	return call->status == 408 && s->terms.misery;
}

static void read_body(struct scenario *s, struct call *call, struct slice body)
{
	if (call->served_by)
		compare(s, call, body, true);
	else if (body.size || !got_idle_timeout(s, call))
		answer_check_error(s, call, body);
}

static void read_part(struct scenario *s, struct call *call, struct slice body)
{
	if (call->served_by)
		compare(s, call, body, false);
}

static bool explains_status(const struct scenario *s, const struct call *call)
{
	return call->served_by || got_idle_timeout(s, call);
}

/* A response that has begun can fail only by the end of its connection. */
static bool explains_break(const struct scenario *s, const struct call *call)
{
	const struct attempt *last = book_attempt(&s->book, call->id, call->attempt_count);

	return last && (s->was_full || (last->status == 200 && !last->good));
}

/* ---- The upstream ---- */

static bool is_the_clients(const struct call *call, const struct incoming *request)
{
	bool post = call->kind == CALL_HTTP_POST, same;
	struct bytes target = {0}, body = {0};

	bytes_print(&target, "/base/items/sim-%u?page=1", call->id);
	if (post)
		scenario_text(&body, call->id, call->text_bytes);
	same = slice_equal(request->method, post ? SLICE("POST") : SLICE("GET")) &&
	       slice_equal(request->target, bytes_slice(&target)) && slice_equal(request->body, bytes_slice(&body));
	bytes_free(&target);
	bytes_free(&body);
	return same;
}

static const char *serve(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	struct call *call = kind_find_call(s, &kind_http, request->target);
	struct attempt *attempt;

	if (!kind_has_access(request))
		return "an HTTP request without the route's secret, or with the client's key";
	if (!call || !is_the_clients(call, request))
		return "an HTTP request that is not the client's";
	if (call->kind == CALL_HTTP_POST && call->attempt_count)
		return "a POST that was sent before";
	attempt = kind_add_attempt(s, call, request, reply);
	attempt->deltas = (unsigned)pick(s, 0, 4);
	attempt->delta_bytes = (unsigned)pick(s, 1, chance(s, ONE_IN_16) ? 100000 : 500);
	reply->type = "application/octet-stream";
	bytes_print(&reply->headers, "X-Attempt: sim-%u-%u\r\n", call->id, attempt->number);
	kind_add_content(&reply->body, attempt);
	return NULL;
}

/* ---- The receipt ---- */

/* It pays if it got the head of a response below 400, or left while nothing kept its upstream from sending one. */
static bool has_to_pay(const struct scenario *s, const struct call *call)
{
	const struct attempt *first = book_attempt(&s->book, call->id, 1);

	if (call->served_by)
		return call->status < 400;
	return call->outcome == OUTCOME_LEFT && first && first->good && invariants_upstream_was_heard(s, call);
}

/* A caller who has left may pay for a request that was still on its way. A full disk turns a response into a 503. */
static bool may_pay(const struct scenario *s, const struct call *call)
{
	if (call->served_by)
		return call->status < 400;
	if (call->outcome != OUTCOME_WHOLE)
		return call->sent_whole || call->attempt_count;
	return call->attempt_count && (call->status == 408 || (call->status == 503 && s->was_full));
}

static void check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt)
{
	int64_t cost_nusd = bill_cost_nusd(receipt), price_nusd = kind_with_fee_nusd(s, PRICE_NUSD);

	if (receipt->api != API_HTTP)
		WRONG_RECEIPT(s, call, "its receipt is of another API");
	if (cost_nusd ? cost_nusd != price_nusd || !may_pay(s, call) : has_to_pay(s, call))
		WRONG_RECEIPT(s, call, "it costs %" PRId64 " nano-USD, and the route's price is %" PRId64, cost_nusd,
			price_nusd);
	if (call->served_by && call->cost_nusd != cost_nusd)
		WRONG_RECEIPT(s, call, "the client was told %" PRId64 " nano-USD, the receipt says %" PRId64,
			call->cost_nusd, cost_nusd);
}

const struct kind kind_http = {
	.name = "HTTP calls",
	.print_project = print_project,
	.add_call = add_call,
	.write_request = write_request,
	.read_head = read_head,
	.read_body = read_body,
	.read_part = read_part,
	.explains_status = explains_status,
	.explains_break = explains_break,
	.paths = {"/base/"},
	.serve = serve,
	.check_receipt = check_receipt,
};
