/* The clients. Each follows one order to its end, and sends every request to the node that the load balancer draws. */
#include <assert.h>

#include "fuzz/cluster/everything/everything.h"
#include "fuzz/sim/kinds/batch_formats.h"

#define OVERREACH_NUSD (BUDGET_NUSD / 1000)

const char *const payer_names[PAYERS] = {"budget", "balance", "ann", "bob", "runs"};

static void on_next(struct sim_event *event);
static void on_answer(struct ask *ask);

struct machine *clients_pick(struct history *history)
{
	for (unsigned i = 0; i < 4 * MACHINES_MAX; i++) {
		struct machine *machine = world_pick(history->world);

		if (machine && site_of(machine)->is_ready)
			return machine;
	}
	return NULL;
}

static struct order *add_order(struct machine *machine, enum order_kind kind, enum payer payer)
{
	struct history *history = history_of(machine);
	struct order *order = &history->orders[history->order_count];

	assert(history->order_count < ORDERS_MAX);
	*order = (struct order){.history = history,
		.id = history->order_count++,
		.kind = kind,
		.payer = payer,
		.model = payer == PAYER_BALANCE ? HOSTED_MODEL : WORLD_MODEL,
		.site = site_of(machine),
		.next.run = on_next};
	return order;
}

/* ---- requests ---- */

static void write_chat(const struct order *order, struct bytes *body)
{
	bytes_print(body, "{\"model\":\"%s\",\"messages\":[{\"role\":\"user\",\"content\":\"sim-%u\"}]", order->model,
		order->id);
	if (order->max_tokens)
		bytes_print(body, ",\"max_tokens\":%u", order->max_tokens);
	bytes_print(body, "%s}", order->kind == ORDER_STREAM ? ",\"stream\":true" : "");
}

static void write_form(const struct order *order, struct bytes *form)
{
	batch_open_form(form, order->id);
	for (unsigned i = 0; i < BATCH_LINES; i++) {
		batch_open_line(form, order->id * BATCH_LINES + i, order->model, order->max_tokens);
		bytes_add(form, SLICE("a" BATCH_LINE_END));
	}
	bytes_add(form, SLICE(BATCH_FORM_END));
}

/* Returns the method. */
static const char *write_request(const struct order *order, struct bytes *target, struct bytes *body)
{
	switch (order->step) {
	case SERVED_BACKGROUND:
		bytes_print(target, "/v1/responses");
		bytes_print(body,
			"{\"model\":\"%s\",\"background\":true,\"max_output_tokens\":%u,\"input\":\"sim-%u\"}",
			order->model, order->max_tokens, order->id);
		return "POST";
	case SERVED_BACKGROUND_POLL:
		bytes_print(target, "/v1/responses/%s", order->response_id);
		return "GET";
	case SERVED_BACKGROUND_CANCEL:
		bytes_print(target, "/v1/responses/%s/cancel", order->response_id);
		return "POST";
	case SERVED_UPLOAD:
		bytes_print(target, "/v1/files");
		write_form(order, body);
		return "POST";
	case SERVED_BATCH:
		bytes_print(target, "/v1/batches");
		batch_print_creation(body, order->id, order->id);
		return "POST";
	case SERVED_BATCH_POLL:
		bytes_print(target, "/v1/batches/batch_sim-%u", order->id);
		return "GET";
	case SERVED_BATCH_CANCEL:
		bytes_print(target, "/v1/batches/batch_sim-%u/cancel", order->id);
		return "POST";
	case SERVED_BATCH_RESULTS:
		bytes_print(target, "/v1/files/output-sim-%u/content", order->id);
		return "GET";
	case SERVED_DEPOSIT:
	case SERVED_REPEATED_DEPOSIT:
		bytes_print(target, "/admin/workspaces/shop/deposits");
		bytes_print(body, "{\"amount_usd\":0.%09" PRId64 ",\"reference\":\"sim-%u\"}", order->deposit_nusd,
			order->id);
		return "POST";
	default:
		bytes_print(target, "/v1/chat/completions");
		write_chat(order, body);
		return "POST";
	}
}

static void write_headers(const struct order *order, struct bytes *headers)
{
	if (order->step == SERVED_UPLOAD)
		bytes_print(headers, BATCH_FORM_TYPE);
	if (order->payer == PAYER_RUNS)
		bytes_print(headers, "x-gateway-run: job-%u\r\n", order->run);
	if (payer_is_person(order->payer))
		bytes_print(headers, "x-user: %s\r\n", payer_names[order->payer]);
	bytes_add(headers, slice_of("", 1));
}

static void send_step(struct order *order, struct machine *machine, enum served_kind step)
{
	struct bytes target = {0}, body = {0}, headers = {0};
	char key[64];
	const char *method;

	order->step = step;
	method = write_request(order, &target, &body);
	bytes_add(&target, slice_of("", 1));
	bytes_add(&body, slice_of("", 1));
	snprintf(key, sizeof(key), "sk-%s" KEY_END,
		payer_is_person(order->payer) ? "people" : payer_names[order->payer]);
	write_headers(order, &headers);
	machine->world->headers = headers.data;
	order->latest = ask_http(machine, order->kind == ORDER_DEPOSIT ? WORLD_MASTER_KEY : key, method, target.data,
		*method == 'P' ? body.data : NULL);
	machine->world->headers = NULL;
	order->latest->context = order;
	order->latest->done = on_answer;
	if (!order->first)
		order->first = order->latest;
	bytes_free(&target);
	bytes_free(&body);
	bytes_free(&headers);
}

static enum served_kind draw_step(struct order *order)
{
	bool cancels = !order->done_ns && sim_chance(order->history->world->sim, ONE_IN_8 / 2);

	if (order->kind == ORDER_DEPOSIT)
		return SERVED_REPEATED_DEPOSIT;
	if (order->kind == ORDER_BACKGROUND)
		return cancels ? SERVED_BACKGROUND_CANCEL : SERVED_BACKGROUND_POLL;
	if (!order->has_batch)
		return SERVED_BATCH;
	if (order->has_results)
		return SERVED_BATCH_RESULTS;
	return cancels ? SERVED_BATCH_CANCEL : SERVED_BATCH_POLL;
}

static void on_next(struct sim_event *event)
{
	struct order *order = container_of(event, struct order, next);
	struct machine *machine = clients_pick(order->history);

	if (order->kind == ORDER_STREAM) {
		order->cancelled = true;
		ask_hang_up(order->first);
	} else if (machine) {
		enum served_kind step = draw_step(order);

		order->cancelled |= step == SERVED_BACKGROUND_CANCEL || step == SERVED_BATCH_CANCEL;
		send_step(order, machine, step);
	} else {
		sim_after(order->history->world->sim, event, NS_PER_S);
	}
}

/* ---- answers. Each function returns whether the order needs a further request. ---- */

static struct slice string_in(const struct ask *ask, const char *name)
{
	if (!look_valid(bytes_slice(&ask->body)))
		broken(ask->machine->world->sim, "an answer is JSON", "%.*s", (int)ask->body.size, ask->body.data);
	return look_string(look_member(bytes_slice(&ask->body), name));
}

static void note_done(struct order *order)
{
	if (!order->done_ns)
		order->done_ns = sim_now_ns(order->history->world->sim);
}

static bool read_response(struct order *order, const struct ask *ask)
{
	struct slice id = string_in(ask, "id"), status = string_in(ask, "status");

	snprintf(order->response_id, sizeof(order->response_id), "%.*s", (int)id.size, id.data);
	if (slice_equal(status, SLICE("completed")))
		note_done(order);
	return slice_equal(status, SLICE("in_progress"));
}

static bool read_batch(struct order *order, const struct ask *ask)
{
	order->has_batch = true;
	if (slice_equal(string_in(ask, "status"), SLICE("in_progress")))
		return true;
	note_done(order);
	order->has_results = string_in(ask, "output_file_id").size != 0;
	return order->has_results;
}

static bool read_results(const struct order *order, const struct ask *ask)
{
	unsigned lines = 0;

	for (size_t i = 0; i < ask->body.size; i++)
		lines += ask->body.data[i] == '\n';
	if (lines != order->lines_served)
		broken(ask->machine->world->sim, "P19 an id works at any node",
			"batch %u has %u results, and %s sent %u", order->id, order->lines_served, ask->machine->name,
			lines);
	return false;
}

static bool read_success(struct order *order, const struct ask *ask)
{
	if (order->step == SERVED_STREAM && (!slice_contains(bytes_slice(&ask->body), SLICE("[DONE]")) ||
						    slice_contains(bytes_slice(&ask->body), SLICE("\"error\":"))))
		return false;
	served(order->step);
	if (payer_is_person(order->payer))
		served(SERVED_PERSON_CALL);
	if (order->payer == PAYER_RUNS)
		served(SERVED_RUN_CALL);
	if (order->kind == ORDER_BACKGROUND)
		return read_response(order, ask);
	if (order->step == SERVED_UPLOAD)
		return true;
	if (order->step == SERVED_BATCH_RESULTS)
		return read_results(order, ask);
	if (order->kind == ORDER_BATCH)
		return read_batch(order, ask);
	note_done(order);
	return false;
}

/* A deposit and a request for an id are repeated. What may have cost money is not. */
static bool read_failure(const struct order *order, const struct ask *ask)
{
	if (order->kind == ORDER_STREAM && order->cancelled && order->arrived_ns)
		served(SERVED_CUT_STREAM);
	if (order->payer == PAYER_RUNS && ask->status == 402)
		served(SERVED_RUN_END);
	if (order->kind == ORDER_DEPOSIT)
		return true;
	return ask != order->first && order->step != SERVED_BATCH && ask->status != 404 &&
	       !(order->history->healed && (site_is_gone(order->site) || judge_may_be_unknown(order)));
}

static void on_answer(struct ask *ask)
{
	struct order *order = ask->context;
	struct sim *sim = ask->machine->world->sim;
	bool names_id = ask != order->first && order->kind != ORDER_DEPOSIT;

	judge_status(order, ask, names_id);
	judge_note_answer(order);
	if ((ask->status == 402 || ask->status == 503) && (!names_id || order->step == SERVED_BATCH)) {
		order->refused_ns = sim_now_ns(sim);
		judge_refusal(order, ask);
	}
	if (names_id && ask->status == 200 && ask->machine != order->site->machine)
		served(SERVED_ELSEWHERE);
	if (names_id && ask->status == 503)
		served(SERVED_NODE_DOWN);
	order->finished = !(ask->status == 200 ? read_success(order, ask) : read_failure(order, ask));
	if (order->finished)
		sim_event_cancel(sim, &order->next);
	else
		sim_after(sim, &order->next, sim_between(sim, 0, (order->has_batch ? 4 : 2) * NS_PER_S));
}

/* ---- new orders ---- */

struct order *clients_call(struct machine *machine, enum payer payer, int64_t nusd)
{
	struct order *order = add_order(machine, ORDER_CALL, payer);

	order->max_tokens = order->tokens = nusd > OUTPUT_TOKEN_NUSD ? (unsigned)(nusd / OUTPUT_TOKEN_NUSD) : 1;
	send_step(order, machine, SERVED_CALL);
	return order;
}

/* The amounts differ, so that one that is lost and one that is doubled do not cancel out. */
void clients_deposit(struct machine *machine)
{
	struct order *order = add_order(machine, ORDER_DEPOSIT, PAYER_BALANCE);

	order->deposit_nusd = (int64_t)sim_between(machine->world->sim, 1000, 20000) * 1000;
	send_step(order, machine, SERVED_DEPOSIT);
}

/* Bob calls so seldom that some nodes never see him. */
static enum payer draw_budget(const struct machine *machine)
{
	if (sim_chance(machine->world->sim, ONE_IN_2))
		return PAYER_BUDGET;
	return sim_chance(machine->world->sim, ONE_IN_4) ? PAYER_BOB : PAYER_ANN;
}

static enum payer draw_payer(const struct machine *machine)
{
	if (sim_chance(machine->world->sim, ONE_IN_2))
		return draw_budget(machine);
	return sim_chance(machine->world->sim, ONE_IN_2) ? PAYER_BALANCE : PAYER_RUNS;
}

static void call(struct machine *machine)
{
	static const int64_t most_nusd[PAYERS] = {
		BUDGET_NUSD / 30, TOP_UP_NUSD / 2, BUDGET_NUSD / 15, BUDGET_NUSD / 5, RUN_NUSD / 3};
	enum payer payer = draw_payer(machine);
	struct order *order =
		clients_call(machine, payer, (int64_t)sim_between(machine->world->sim, 0, (uint64_t)most_nusd[payer]));

	if (sim_chance(machine->world->sim, ONE_IN_4))
		order->tokens = order->tokens / 2 + 1;
}

/* Only a cluster that has lost count serves this call, and the bill then shows it. */
struct order *clients_overreach(struct machine *machine, enum payer payer)
{
	struct order *order =
		clients_call(machine, payer, judge_left_nusd(history_of(machine), payer) + OVERREACH_NUSD);

	order->overreaches = true;
	return order;
}

static void overreach(struct machine *machine)
{
	clients_overreach(machine, sim_chance(machine->world->sim, ONE_IN_4) ? PAYER_BALANCE : draw_budget(machine));
}

static void on_overreach(struct sim_event *event)
{
	struct history *history = container_of(event, struct history, overreach);
	struct machine *machine = history->world->storming ? clients_pick(history) : NULL;

	if (machine)
		overreach(machine);
}

void clients_overreach_soon(struct history *history)
{
	history->overreach.run = on_overreach;
	sim_after(history->world->sim, &history->overreach, sim_between(history->world->sim, 0, NS_PER_S / 2));
}

static struct order *add_stream(struct machine *machine, enum order_kind kind)
{
	struct sim *sim = machine->world->sim;
	struct order *order = add_order(machine, kind, draw_payer(machine));

	order->run = (unsigned)sim_between(sim, 0, RUNS - 1);
	order->max_tokens = order->tokens = (unsigned)sim_between(sim, 100, 1500);
	if (order->payer != PAYER_BALANCE && sim_chance(sim, ONE_IN_2))
		order->model = PLAIN_MODEL;
	return order;
}

static void stream(struct machine *machine)
{
	struct sim *sim = machine->world->sim;
	struct order *order = add_stream(machine, ORDER_STREAM);

	if (sim_chance(sim, ONE_IN_4))
		order->max_tokens = 0;
	send_step(order, machine, SERVED_STREAM);
	if (sim_chance(sim, ONE_IN_2))
		sim_after(sim, &order->next, sim_between(sim, 0, 2 * NS_PER_S));
}

static void respond_in_background(struct machine *machine)
{
	send_step(add_stream(machine, ORDER_BACKGROUND), machine, SERVED_BACKGROUND);
}

struct order *clients_upload(struct machine *machine, enum payer payer, unsigned line_tokens)
{
	struct order *order = add_order(machine, ORDER_BATCH, payer);

	order->max_tokens = order->tokens = line_tokens;
	send_step(order, machine, SERVED_UPLOAD);
	return order;
}

static void upload(struct machine *machine)
{
	unsigned tokens = (unsigned)sim_between(machine->world->sim, 100, 8000);
	bool writes_less = sim_chance(machine->world->sim, ONE_IN_4);

	clients_upload(machine, draw_budget(machine), tokens)->tokens = writes_less ? tokens / 10 : tokens;
}

void clients_act(struct history *history)
{
	static void (*const menu[])(struct machine *machine) = {call, call, call, call, call, stream, stream,
		respond_in_background, upload, clients_deposit, overreach};
	struct machine *machine = clients_pick(history);

	if (machine)
		menu[sim_between(history->world->sim, 0, countof(menu) - 1)](machine);
}

bool clients_have_finished(struct world *world)
{
	struct history *history = world->context;

	FOR_EACH_ORDER (order, history)
		if (!order->finished || sim_event_waits(&order->batch_end))
			return false;
	return true;
}
