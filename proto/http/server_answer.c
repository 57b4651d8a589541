/*
 * Answers: heads, framing, and when bytes leave. What a turn writes is gathered and leaves in one send at its end;
 * what is written while a send is in flight leaves when that has ended. A finished answer is done with when its last
 * send has.
 *
 * A send costs the kernel more than an event costs us. So a busy shard holds unhurried writes in one batch, and sends
 * when its timer expires. A stream that gets several events in that time sends them as one.
 */
#include "proto/http/server_internal.h"

#include "core/clock.h"
#include "proto/http/chunked.h"

#include <assert.h>
#include <sys/param.h>

enum { COPIED_BYTES = 2048 }; /* a borrowed body up to this long is copied behind its head: below a chunk's room */

/* A shard is busy from 2,000 unhurried writes a second on. */
#define BUSY_PERIOD_NS (10 * NS_PER_MS)
enum { BUSY_WRITES = 20 };

static bool can_send(const struct http_exchange *x)
{
	return x->connection && x->connection->phase != PHASE_CLOSED;
}

static void ask_turn_end(struct http_exchange *x)
{
	if (x->unhurried)
		turn_hook_withdraw(&x->hook);
	x->unhurried = false;
	shard_at_turn_end(x->server->shard, &x->hook);
}

void http_send_batch(struct timer *timer)
{
	struct send_batch *batch = container_of(timer, struct send_batch, timer);

	while (!list_empty(&batch->hooks))
		ask_turn_end(container_of(batch->hooks.next, struct http_exchange, hook.link));
}

/* Counts a write, and tells whether the period before had many. */
static bool count_write(struct send_batch *batch, uint64_t now_ns)
{
	uint64_t period = now_ns / BUSY_PERIOD_NS;

	if (period != batch->period) {
		batch->previous_count = period == batch->period + 1 ? batch->write_count : 0;
		batch->period = period;
		batch->write_count = 0;
	}
	batch->write_count++;
	return batch->previous_count >= BUSY_WRITES;
}

static void ask_batch(struct http_exchange *x)
{
	struct http_server *server = x->server;
	uint64_t now_ns = shard_now_ns(server->shard), hold_ns = server->options.stream_hold_ns;

	if (!x->unhurried && !list_empty(&x->hook.link)) /* it leaves in this turn anyway */
		return;
	if (!hold_ns || !count_write(&server->batch, now_ns) || x->output.waiting_bytes >= OUTPUT_LOW_BYTES) {
		ask_turn_end(x);
		return;
	}
	if (x->unhurried)
		return;
	x->unhurried = true;
	list_append(&server->batch.hooks, &x->hook.link);
	if (!timer_armed(&server->batch.timer)) /* it may expire a tick late */
		timer_arm(&server->shard->timers, &server->batch.timer, now_ns + hold_ns - NS_PER_MS);
}

/* The answer has left, or nothing will be: what now. */
static void finish(struct http_exchange *x)
{
	struct connection *c = x->connection;

	if (x->broken)
		connection_lose(c, x->framing == FRAMING_TO_END || !x->answered);
	else
		connection_next(c);
}

static void flush(struct http_exchange *x)
{
	struct connection *c = x->connection;
	unsigned count;

	if (x->output.failed) {
		connection_lose(c, true);
		return;
	}
	if (stream_sending(&c->stream))
		return;
	count = output_take(&x->output);
	if (count) {
		stream_send(&c->stream, x->output.vectors, count);
		connection_set_deadline(c, c->server->options.write_stall_timeout_ns);
	} else if (x->ended) {
		finish(x);
	}
}

void http_exchange_turn_end(struct turn_hook *hook)
{
	struct http_exchange *x = container_of(hook, struct http_exchange, hook);

	if (can_send(x))
		flush(x);
	else if (x->inner)
		http_inner_turn_end(x);
	else if (!x->connection && x->ended)
		http_exchange_release(x);
}

static size_t unsent_bytes(const struct http_exchange *x)
{
	return x->output.waiting_bytes + x->output.flying_bytes;
}

/* For a write that leaves the output above the high mark. What is copied is counted until it has left. */
static __attribute__((noinline)) void hold_output(struct http_exchange *x, size_t written_bytes)
{
	struct holding *held = &x->output_held;
	size_t more_bytes = unsent_bytes(x) - held->bytes;

	if (x->held_back) /* What came before is counted already, or is borrowed. */
		more_bytes = MIN(more_bytes, written_bytes + HTTP_CHUNK_FRAME_BYTES);
	held->is_paid = x->request.holding && x->request.holding->is_paid; /* its service holds back until on_drained */
	if (!x->request.holding || holding_take(held, more_bytes, HELD_BEGUN))
		return;
	x->output.failed = true;
	ask_turn_end(x);
}

void http_exchange_output_landed(struct http_exchange *x)
{
	output_landed(&x->server->output_pool, &x->output);
	if (x->output_held.bytes > x->output.waiting_bytes)
		holding_give(&x->output_held, x->output_held.bytes - x->output.waiting_bytes);
}

void http_exchange_sent(struct http_exchange *x)
{
	struct connection *c = x->connection;

	x->server->counts.bytes_out += x->output.flying_bytes;
	http_exchange_output_landed(x);
	if (c->phase == PHASE_SERVING || c->phase == PHASE_DROPPING || c->paused)
		c->deadline_ns = 0;
	else
		connection_set_deadline(c, c->server->options.body_timeout_ns); /* the body is still coming */
	flush(x);
	if (c->exchange != x || c->phase == PHASE_CLOSED) /* it has ended, and its memory may be gone */
		return;
	if (x->held_back && unsent_bytes(x) <= OUTPUT_LOW_BYTES) {
		x->held_back = false;
		x->server->service->on_drained(x->server->context, &x->request);
	}
}

static struct slice date_of(struct http_server *server)
{
	uint64_t now_s = shard_wall_ns(server->shard) / 1000000000u;

	if (now_s != server->date_s) {
		server->date_s = now_s;
		http_date(now_s, server->date);
	}
	return slice_of(server->date, HTTP_DATE_BYTES);
}

static bool status_has_body(unsigned status)
{
	return status >= 200 && status != 204 && status != 304;
}

static bool begin_inner(struct http_exchange *x)
{
	x->framing = FRAMING_TO_END;
	ask_turn_end(x);
	return !x->request.gone;
}

/* Decides how the answer is framed and whether the connection lives on; false when there is nobody to answer. */
static bool begin(struct http_exchange *x, unsigned status, bool known_length)
{
	struct connection *c = x->connection;
	const struct http_head *head = &x->request.head;
	bool whole;

	assert(!x->answered);
	assert(status >= 200 && status <= 599);
	x->answered = true;
	if (!can_send(x) || x->request.gone)
		return x->inner && begin_inner(x);
	whole = c->phase == PHASE_SERVING || (c->phase == PHASE_BODY && x->in_hand);
	x->keep_alive = whole && head->keep_alive && !x->server->last_answers && !c->origin;
	if (!status_has_body(status))
		x->framing = FRAMING_NONE;
	else if (known_length)
		x->framing = FRAMING_LENGTH;
	else
		x->framing = head->minor_version ? FRAMING_CHUNKED : FRAMING_TO_END;
	if (x->framing == FRAMING_TO_END)
		x->keep_alive = false;
	if (!whole && !(x->request.proxied && x->request.passing))
		c->phase = PHASE_DROPPING;
	ask_turn_end(x);
	return true;
}

static void write_head(struct http_exchange *x, unsigned status, struct slice headers, uint64_t length)
{
	struct slice reason = http_reason(status);
	size_t most = 256 + reason.size + headers.size;
	char *memory;
	struct text t;

	if (x->inner) {
		http_inner_write_head(x, status, headers);
		return;
	}
	memory = output_reserve(&x->server->output_pool, &x->output, most);
	if (!memory)
		return;
	t = text_over(memory, most);
	text_append(&t, "HTTP/1.1 ", status, " ", reason, "\r\nDate: ", date_of(x->server));
	if (x->framing == FRAMING_LENGTH)
		text_append(&t, "\r\nContent-Length: ", length);
	else if (x->framing == FRAMING_CHUNKED)
		text_literal(&t, "\r\nTransfer-Encoding: chunked");
	if (!x->keep_alive)
		text_literal(&t, "\r\nConnection: close");
	else if (x->request.head.minor_version == 0)
		text_literal(&t, "\r\nConnection: keep-alive");
	text_append(&t, "\r\n", headers, "\r\n");
	assert(!t.full);
	output_commit(&x->output, t.size);
}

static bool body_wanted(const struct http_exchange *x)
{
	return x->framing != FRAMING_NONE && x->request.head.method != HTTP_HEAD;
}

void http_respond(struct http_request *request, unsigned status, struct slice headers, struct slice body)
{
	struct http_exchange *x = exchange_of(request);

	if (begin(x, status, true)) {
		write_head(x, status, headers, body.size);
		if (body_wanted(x))
			output_copy(&x->server->output_pool, &x->output, body);
	}
	http_end(request);
}

/* What goes into the head's chunk makes one plain send, which costs the kernel less than gathering several pieces. */
static void add_body(struct output_pool *pool, struct output *output, struct slice piece, bool copy)
{
	if (copy)
		output_copy(pool, output, piece);
	else
		output_refer(pool, output, piece);
}

void http_respond_borrowed(
	struct http_request *request, unsigned status, struct slice headers, const struct iovec *body, unsigned count)
{
	struct http_exchange *x = exchange_of(request);
	uint64_t length = 0;

	for (unsigned i = 0; i < count; i++)
		length += body[i].iov_len;
	if (begin(x, status, true)) {
		write_head(x, status, headers, length);
		for (unsigned i = 0; i < count && body_wanted(x); i++)
			add_body(&x->server->output_pool, &x->output, slice_of(body[i].iov_base, body[i].iov_len),
				length <= COPIED_BYTES);
	}
	http_end(request);
}

void http_begin(struct http_request *request, unsigned status, struct slice headers)
{
	struct http_exchange *x = exchange_of(request);

	if (begin(x, status, false))
		write_head(x, status, headers, 0);
}

void http_begin_sized(struct http_request *request, unsigned status, struct slice headers, uint64_t length)
{
	struct http_exchange *x = exchange_of(request);

	if (begin(x, status, true))
		write_head(x, status, headers, length);
}

static inline void write_long_chunk(struct output_pool *pool, struct output *output, struct slice bytes, bool copy)
{
	char line[HTTP_CHUNK_FRAME_BYTES];

	output_copy(pool, output, slice_of(line, (size_t)(http_chunk_write_size(line, bytes.size) - line)));
	add_body(pool, output, bytes, copy);
	output_copy(pool, output, SLICE("\r\n"));
}

static void write_chunk(struct output_pool *pool, struct output *output, struct slice bytes)
{
	char *begin, *at;

	if (bytes.size > COPIED_BYTES) {
		write_long_chunk(pool, output, bytes, true);
		return;
	}
	begin = output_reserve(pool, output, bytes.size + HTTP_CHUNK_FRAME_BYTES);
	if (!begin)
		return;
	at = mempcpy(http_chunk_write_size(begin, bytes.size), bytes.data, bytes.size);
	at = mempcpy(at, "\r\n", 2);
	output_commit(output, (size_t)(at - begin));
}

static inline bool takes_body(const struct http_exchange *x)
{
	assert(x->answered && !x->ended);
	return (can_send(x) || x->inner) && !x->request.gone && body_wanted(x);
}

static inline bool write_body(struct http_exchange *x, struct slice bytes, void (*ask_send)(struct http_exchange *x))
{
	if (!takes_body(x) || !bytes.size)
		return true;
	if (x->framing == FRAMING_CHUNKED)
		write_chunk(&x->server->output_pool, &x->output, bytes);
	else
		output_copy(&x->server->output_pool, &x->output, bytes);
	ask_send(x);
	if (unsent_bytes(x) <= OUTPUT_HIGH_BYTES)
		return true;
	hold_output(x, bytes.size);
	x->held_back = true;
	return false;
}

bool http_write(struct http_request *request, struct slice bytes)
{
	return write_body(exchange_of(request), bytes, ask_turn_end);
}

bool http_write_unhurried(struct http_request *request, struct slice bytes)
{
	return write_body(exchange_of(request), bytes, ask_batch);
}

bool http_write_borrowed(struct http_request *request, struct slice bytes)
{
	struct http_exchange *x = exchange_of(request);

	if (!takes_body(x) || !bytes.size)
		return true;
	if (x->framing == FRAMING_CHUNKED)
		write_long_chunk(&x->server->output_pool, &x->output, bytes, false);
	else
		output_refer(&x->server->output_pool, &x->output, bytes);
	ask_turn_end(x);
	x->held_back |= unsent_bytes(x) > OUTPUT_HIGH_BYTES;
	return unsent_bytes(x) <= OUTPUT_HIGH_BYTES;
}

void http_end(struct http_request *request)
{
	struct http_exchange *x = exchange_of(request);

	assert(!x->ended);
	assert(x->answered || request->gone);
	if (x->framing == FRAMING_CHUNKED && can_send(x) && body_wanted(x))
		output_copy(&x->server->output_pool, &x->output, SLICE("0\r\n\r\n"));
	x->ended = true;
	x->held_back = false;
	ask_turn_end(x);
}

void http_break(struct http_request *request)
{
	struct http_exchange *x = exchange_of(request);

	assert(!x->ended);
	x->ended = true;
	x->broken = true;
	x->held_back = false;
	ask_turn_end(x);
}

bool http_answered(const struct http_request *request)
{
	return exchange_of(request)->answered;
}

void http_exchange_continue(struct http_exchange *x)
{
	x->continued = true;
	output_copy(&x->server->output_pool, &x->output, SLICE("HTTP/1.1 100 Continue\r\n\r\n"));
	ask_turn_end(x);
}

/* The one path that answers what the server itself refuses; the connection ends with it. */
void http_exchange_fail(struct http_exchange *x, unsigned status, struct slice code, struct slice message)
{
	struct http_server *server = x->server;
	char header_memory[1024], body_memory[4096];
	struct text headers = text_over(header_memory, sizeof(header_memory));
	struct text body = text_over(body_memory, sizeof(body_memory));

	server->counts.bad_requests++;
	x->connection->phase = PHASE_DROPPING;
	x->connection->deadline_ns = 0;
	if (x->answered && !x->ended && x->request.proxied) {
		connection_lose(x->connection, true); /* the service waits for the rest of the body */
		return;
	}
	if (x->answered) {
		/* Refused by the service already: a second answer would be taken for the next one's. */
		x->keep_alive = false;
		return;
	}
	server->service->write_error(
		server->context, x->introduced ? &x->request : NULL, status, code, message, &headers, &body);
	http_respond(&x->request, status, text_slice(&headers), text_slice(&body));
}
