/*
 * Turns of the Responses API over a WebSocket. To its provider a turn is a streamed model call, and its events and its
 * receipt are checked as those of one.
 */
#include "fuzz/sim/kinds/kind.h"

#include "fuzz/sim/bill.h"
#include "fuzz/sim/invoice.h"
#include "fuzz/sim/look.h"

static struct call *add_call(struct scenario *s)
{
	return book_call_add(&s->book, CALL_SOCKET);
}

static struct call *add_message(struct scenario *s)
{
	return book_call_add(&s->book, CALL_TURN);
}

/* All turns of a socket are in one lane, so they end in the order in which they were sent. */
static bool names_lane(const struct call *turn)
{
	return turn->parent % 2;
}

static void write_request(struct scenario *s, struct call *call, struct outgoing *request)
{
	if (call->kind == CALL_SOCKET) {
		kind_write_handshake(request, "/v1/responses");
		return;
	}
	call->tongue = TONGUE_RESPONSES;
	call->model = (unsigned)pick(s, MODEL_ONE, MODEL_BOTH);
	bytes_print(&request->body, "{\"type\":\"response.create\",\"model\":\"%s\",\"store\":%s,%s\"input\":\"",
		model_terms[call->model].id, chance(s, ONE_IN_4) ? "true" : "false",
		names_lane(call) ? "\"stream_id\":\"lane\"," : "");
	kind_print_text(&request->body, call);
	bytes_add(&request->body, SLICE("\"}"));
}

/* Only a failure tells the id of a turn's request. */
static void note_request_id(struct call *call, struct slice json)
{
	struct slice holder = call->status ? look_member(json, "response") : json;
	struct slice id = look_string(look_member(look_member(holder, "error"), "request_id"));

	if (id.size == ID_BYTES)
		memcpy(call->request_id, id.data, id.size);
}

static bool read_message(struct scenario *s, struct call *call, struct answer *answer, struct slice json)
{
	if (!call) {
		scenario_break(s, "nothing is answered twice", "a socket has a message, and no turn that waits");
		return false;
	}
	note_request_id(call, json);
	if (!call->status && kind_read_error_event(s, call, json))
		return true;
	if (names_lane(call) != slice_equal(look_string(look_member(json, "stream_id")), SLICE("lane")))
		WRONG_BYTES(s, call, "an event names another lane");
	call->status = 200;
	call->decided = true;
	answer->summary_came = true; /* that is a comment, and a socket has none */
	answer_event(s, call, answer, look_string(look_member(json, "type")), json);
	return call->got_done || call->error_event;
}

/*
 * All receipts of a socket have the handshake's tags, and come in the order of its turns. A refused turn may have none.
 * Its client knows its id, unless it has gone; then the turns that reached a provider come first, though not a billed
 * one for a receipt that costs nothing.
 */
static struct call *find_billed(struct scenario *s, struct call *socket, const struct receipt *receipt)
{
	bool is_free = !bill_cost_nusd(receipt) && !receipt->cost_incomplete;
	struct call *unnamed = NULL;

	if (kind_names_request(socket, receipt) || (socket->status != 101 && receipt->status >= 400))
		return socket;
	for (size_t id = socket->id; id < s->book.call_count; id++) {
		struct call *turn = &s->book.calls[id];

		if (turn->kind != CALL_TURN || turn->parent != socket->id)
			continue;
		if (kind_names_request(turn, receipt))
			return turn;
		if (!turn->request_id[0] && !turn->receipt_count &&
			(!unnamed || (turn->attempt_count && !unnamed->attempt_count && !unnamed->status &&
					     !(is_free && invoice_call_nusd(s, turn)))))
			unnamed = turn;
	}
	if (!unnamed)
		WRONG_RECEIPT(s, socket, "a receipt is for none of its turns");
	return unnamed;
}

const struct kind kind_websocket = {
	.name = "turns on a WebSocket",
	.add_call = add_call,
	.add_message = add_message,
	.write_request = write_request,
	.read_head = kind_read_handshake,
	.read_body = kind_read_refusal,
	.read_message = read_message,
	.find_billed = find_billed,
};
