/* The provider, which bills by the rules of fuzz/sim/invoice.h, and the billing system behind the top-ups. */
#include <assert.h>

#include "fuzz/cluster/everything/everything.h"
#include "fuzz/sim/invoice.h"
#include "fuzz/sim/kinds/batch_formats.h"
#include "fuzz/sim/tongue.h"

enum {
	PIECES = 4,         /* of a stream's text */
	TOKENS_PER_S = 950, /* a gateway assumes 1,000, by a clock that may be slow */
	FAILURES_MAX = 4,   /* for each machine; a fifth in a row would open its breaker */
};
#define STREAM_STEP_NS (100 * NS_PER_MS)

static _Noreturn void refuse(const struct connection *connection, const char *what)
{
	broken(connection->world->sim, "the provider gets what clients sent", "%s from %s: %.*s%.*s", what,
		connection->from->name, (int)connection->wire.head.size, connection->wire.head.data,
		(int)connection->request.size, connection->request.data);
}

static struct order *order_in(const struct connection *connection, struct slice text)
{
	struct history *history = connection->world->context;
	uint32_t id;

	if (!book_find_marker(text, &id) || id >= history->order_count)
		refuse(connection, "a request for no order");
	return &history->orders[id];
}

/* Frees the body. */
static void answer(struct connection *connection, unsigned status, struct bytes *body, uint64_t most_ns)
{
	struct sim *sim = connection->world->sim;

	bytes_print(&connection->answer,
		"HTTP/1.1 %u X\r\ncontent-type: application/json\r\ncontent-length: %zu\r\n\r\n", status, body->size);
	bytes_add(&connection->answer, bytes_slice(body));
	bytes_free(body);
	sim_after(sim, &connection->ready, sim_between(sim, NS_PER_MS, most_ns));
}

static void note_arrival(const struct connection *connection, struct order *order)
{
	if (order->arrived_ns && !order->fails)
		refuse(connection, "a request that was sent before");
	if (order->fails)
		served(SERVED_REPEATED_CALL);
	order->attempt_ns = sim_now_ns(connection->world->sim);
	order->arrived_ns = order->arrived_ns ? order->arrived_ns : order->attempt_ns;
	order->earlier_nusd = order->billed_nusd;
	order->sent_unaware |= operator_sees_unaware(connection->from);
	order->site = site_of(connection->from);
	order->site->machine = connection->from;
}

static void bill(struct order *order, struct figures figures)
{
	order->billed_nusd = order->earlier_nusd + price_nusd(figures.prompt, figures.completion);
	judge_bill(order);
}

/* ---- model calls ---- */

static struct answer_told told_of(const struct order *order)
{
	return (struct answer_told){.kind = order->kind == ORDER_CALL ? CALL_CHAT : CALL_CHAT_STREAM,
		.attempt = &order->attempt,
		.model = "one"};
}

static void write_piece(struct connection *connection)
{
	struct order *order = connection->context;
	struct sim *sim = connection->world->sim;
	const struct answer_told told = told_of(order);
	unsigned piece = order->attempt.deltas_sent;
	bool last = piece + 1 == PIECES;
	struct bytes events = {0};

	order->attempt.deltas_sent++;
	if (piece == 0)
		order->tongue->write_event(&events, &told, TOLD_START, 0);
	order->tongue->write_event(&events, &told, TOLD_TEXT, piece);
	for (enum event_told event = TOLD_FINISH; last && event <= TOLD_END; event++)
		order->tongue->write_event(&events, &told, event, PIECES);
	bytes_print(&connection->answer, "%zx\r\n%.*s\r\n%s", events.size, (int)events.size, events.data,
		last ? "0\r\n\r\n" : "");
	bytes_free(&events);
	order->piece_due_ns = sim_now_ns(sim) + sim_between(sim, 300 * NS_PER_MS, 700 * NS_PER_MS);
}

/* The model reasons unseen, and then writes. Each step bills what it has made, whether or not that arrives. */
static void stream_on(struct connection *connection)
{
	struct order *order = connection->context;
	const struct attempt *attempt = &order->attempt;
	uint64_t now_ns = sim_now_ns(connection->world->sim);
	int64_t made_tokens = (int64_t)((now_ns - order->attempt_ns) * TOKENS_PER_S / NS_PER_S);
	struct figures figures = invoice_stream_figures(attempt);
	bool is_due = now_ns >= order->piece_due_ns;

	figures.completion = MIN(figures.completion, made_tokens + INVOICE_STOPPING_TOKENS);
	bill(order, figures);
	connection->sent = NULL;
	if (attempt->deltas_sent == PIECES)
		return;
	if (is_due && order->fails && attempt->deltas_sent == order->hang_up_piece) {
		provider_hang_up(connection);
		return;
	}
	if (is_due && made_tokens >= invoice_figures_after(attempt, attempt->deltas_sent + 1).completion)
		write_piece(connection);
	connection->sent = stream_on;
	sim_after(connection->world->sim, &connection->ready, connection->answer.size ? 0 : STREAM_STEP_NS);
}

/* In a storm some attempts fail, and their repeats more often. Returns whether this one gets an error status. */
static bool draw_failure(const struct connection *connection, struct order *order)
{
	struct sim *sim = connection->world->sim;
	unsigned *failures = &order->history->provider_failures[connection->from->index];
	bool is_error;

	order->fails = connection->world->storming && *failures < FAILURES_MAX &&
		       sim_chance(sim, order->fails ? ONE_IN_2 : ONE_IN_8);
	if (!order->fails)
		return false;
	++*failures;
	is_error = sim_chance(sim, SIM_ALWAYS / 3);
	order->errors += is_error;
	order->hang_ups += !is_error;
	order->hang_up_piece = (unsigned)sim_between(sim, 0, PIECES - 1);
	served(is_error ? SERVED_PROVIDER_ERROR : SERVED_HANG_UP);
	return is_error;
}

static int64_t output_tokens(const struct order *order, struct slice request)
{
	static const char *const limits[] = {"max_tokens", "max_completion_tokens", "max_output_tokens"};
	int64_t tokens = order->tokens, limit;

	for (size_t i = 0; i < countof(limits); i++)
		if (look_integer(look_member(request, limits[i]), &limit))
			tokens = MIN(tokens, limit);
	return tokens;
}

static void serve_call(struct connection *connection, const struct tongue *tongue)
{
	struct slice request = bytes_slice(&connection->request);
	struct order *order = order_in(connection, request);
	struct sim *sim = connection->world->sim;
	struct attempt *attempt = &order->attempt;
	int64_t tokens = output_tokens(order, request);
	const struct answer_told told = told_of(order);
	struct bytes body = {0};

	note_arrival(connection, order);
	order->tongue = tongue;
	*attempt = (struct attempt){
		.call = order->id, .number = 1, .figures = {.prompt = PROMPT_TOKENS, .completion = tokens}};
	if (draw_failure(connection, order)) {
		bytes_print(&body, "{\"error\":{\"message\":\"The server had an error.\",\"type\":\"server_error\"}}");
		answer(connection, 500, &body, 300 * NS_PER_MS);
		return;
	}
	if (order->kind == ORDER_CALL && order->fails) { /* What it drops within a second, it has not begun. */
		uint64_t after_ns = sim_between(sim, 0, 2 * NS_PER_S);

		connection->sent = provider_hang_up;
		sim_after(sim, &connection->ready, after_ns);
		bill(order, after_ns > NS_PER_S + 100 * NS_PER_MS ? attempt->figures : (struct figures){0});
		return;
	}
	if (order->kind == ORDER_CALL) {
		tongue->write_answer(&body, &told);
		answer(connection, 200, &body, 300 * NS_PER_MS);
		bill(order, attempt->figures);
		return;
	}
	if (strcmp(order->model, PLAIN_MODEL) != 0)
		attempt->unseen_tokens = attempt->figures.reasoning = tokens * 9 / 10;
	attempt->deltas = PIECES;
	attempt->delta_bytes = (unsigned)(tokens - attempt->unseen_tokens) / PIECES + 1;
	bytes_print(&connection->answer,
		"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n");
	connection->context = order;
	order->piece_due_ns = order->attempt_ns + sim_between(sim, 400 * NS_PER_MS, 800 * NS_PER_MS);
	stream_on(connection);
}

/* ---- batches. Their lines cost half, and are served one after the other. ---- */

int64_t upstream_batch_nusd(const struct order *batch, unsigned lines)
{
	return lines * price_nusd(PROMPT_TOKENS, batch->tokens) / 2;
}

static void end_batch(struct order *batch)
{
	struct sim *sim = batch->history->world->sim;

	sim_event_cancel(sim, &batch->batch_end);
	batch->ended_ns = sim_now_ns(sim);
	batch->lines_served = (unsigned)(BATCH_LINES * (batch->ended_ns - batch->arrived_ns) /
					 (batch->attempt.ends_ns - batch->arrived_ns));
	batch->billed_nusd = upstream_batch_nusd(batch, batch->lines_served);
	judge_bill(batch);
}

static void on_batch_end(struct sim_event *event)
{
	end_batch(container_of(event, struct order, batch_end));
}

static uint64_t wall_s(const struct connection *connection)
{
	return sim_wall_ns(connection->world->provider.host) / NS_PER_S;
}

static void create_batch(const struct connection *connection, struct order *batch)
{
	struct sim *sim = connection->world->sim;
	uint64_t duration_ns = batch->batch_ns ? batch->batch_ns : sim_between(sim, NS_PER_S, 15 * NS_PER_S);

	note_arrival(connection, batch);
	batch->attempt = (struct attempt){.created_s = wall_s(connection), .ends_ns = batch->arrived_ns + duration_ns};
	batch->batch_end.run = on_batch_end;
	sim_after(sim, &batch->batch_end, duration_ns);
}

static void print_batch(const struct order *batch, struct bytes *json)
{
	unsigned failed = batch->ended_ns ? BATCH_LINES - batch->lines_served : 0;
	const char *status = failed ? "cancelled" : batch->ended_ns ? "completed" : "in_progress";

	batch_print_object(json, &(struct batch_told){batch->id, batch->id, status, batch->attempt.created_s,
					 BATCH_LINES, batch->lines_served, failed});
}

static void print_list(const struct history *history, struct bytes *json)
{
	const char *separator = "";

	bytes_print(json, "{\"object\":\"list\",\"has_more\":false,\"data\":[");
	for (unsigned i = history->order_count; i-- > 0;) {
		if (history->orders[i].kind != ORDER_BATCH || !history->orders[i].arrived_ns)
			continue;
		bytes_print(json, "%s", separator);
		print_batch(&history->orders[i], json);
		separator = ",";
	}
	bytes_print(json, "]}");
}

static void print_results(const struct order *batch, bool good, struct bytes *lines)
{
	for (unsigned i = good ? 0 : batch->lines_served; i < (good ? batch->lines_served : BATCH_LINES); i++)
		batch_print_result(lines,
			&(struct attempt){.call = batch->id * BATCH_LINES + i,
				.status = good ? 200 : 499,
				.figures = {.prompt = PROMPT_TOKENS, .completion = batch->tokens}},
			"one");
}

static void end_results_late(struct connection *connection)
{
	connection->sent = NULL;
	bytes_add(&connection->answer, SLICE("\n"));
	sim_after(connection->world->sim, &connection->ready, 10 * NS_PER_S);
}

static void serve_batches(struct connection *connection, struct slice target)
{
	struct slice request = bytes_slice(&connection->request);
	struct bytes body = {0};
	bool stalls = false;

	if (slice_starts_with(target, SLICE("/v1/batches?"))) {
		print_list(connection->world->context, &body);
	} else if (slice_equal(target, SLICE("/v1/files"))) {
		batch_print_file(&body, order_in(connection, request)->id, request.size, wall_s(connection));
	} else if (slice_equal(target, SLICE("/v1/batches"))) {
		create_batch(connection, order_in(connection, request));
		print_batch(order_in(connection, request), &body);
	} else if (!order_in(connection, target)->arrived_ns) {
		refuse(connection, "a request for a batch that was never created");
	} else if (slice_starts_with(target, SLICE("/v1/files/"))) {
		print_results(order_in(connection, target), slice_contains(target, SLICE("output-")), &body);
		stalls = order_in(connection, target)->stalls;
	} else {
		struct order *batch = order_in(connection, target);

		if (slice_ends_with(target, SLICE("/cancel")) && !batch->ended_ns)
			end_batch(batch);
		print_batch(batch, &body);
	}
	answer(connection, 200, &body, 300 * NS_PER_MS);
	connection->answer.size -= stalls;
	connection->sent = stalls ? end_results_late : NULL;
}

/* ---- the billing system. It decides each id once, as the manual demands. ---- */

static const struct charge *decide(struct history *history, struct slice id)
{
	struct charge *charge = history->charges;

	for (; charge < history->charges + history->charge_count; charge++) {
		if (slice_equal(id, slice_of_string(charge->id))) {
			served(SERVED_REPEATED_TOP_UP);
			return charge;
		}
	}
	assert(history->charge_count < CHARGES_MAX);
	history->charge_count++;
	snprintf(charge->id, sizeof(charge->id), "%.*s", (int)id.size, id.data);
	charge->declined = history->world->storming && sim_chance(history->world->sim, ONE_IN_8 / 2);
	if (charge->declined)
		return charge;
	judge_top_up(history);
	history->charged_nusd += TOP_UP_NUSD;
	history->charged_ns = sim_now_ns(history->world->sim);
	served(SERVED_TOP_UP);
	return charge;
}

/* In a storm it is slow, and may fail after it has charged. */
static void serve_charge(struct connection *connection)
{
	struct world *world = connection->world;
	struct slice request = bytes_slice(&connection->request);
	unsigned status;
	int64_t nusd;

	if (!look_valid(request) || !look_nusd(look_member(request, "amount_usd"), &nusd) || nusd != TOP_UP_NUSD)
		refuse(connection, "a top-up of another amount");
	status = decide(world->context, look_string(look_member(request, "id")))->declined ? 402 : 200;
	if (world->storming && sim_chance(world->sim, ONE_IN_4))
		status = 500;
	answer(connection, status, &(struct bytes){0}, world->storming ? 4 * NS_PER_S : 100 * NS_PER_MS);
}

void upstream_serve(struct connection *connection)
{
	struct slice line = bytes_slice(&connection->wire.head), target;

	slice_cut(&line, ' ');
	target = slice_cut(&line, ' ');
	if (slice_equal(target, SLICE("/charge")))
		serve_charge(connection);
	else if (slice_equal(target, SLICE("/v1/chat/completions")))
		serve_call(connection, &tongue_openai);
	else if (slice_equal(target, SLICE("/v1/responses")))
		serve_call(connection, &tongue_responses);
	else
		serve_batches(connection, target);
}
