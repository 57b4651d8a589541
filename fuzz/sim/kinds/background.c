/*
 * Responses in the background, which clients poll and cancel. To its provider each is a streamed model call. Once a
 * poll has shown it complete, it counts as a call whose client has the whole answer, and its receipt is checked as one.
 * At the end of a history a client polls every response that no client has seen end.
 */
#include "fuzz/sim/kinds/kind.h"

#include "fuzz/sim/invariants.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/tongue.h"

#define ID_OF(call) (int)(ID_BYTES - strlen("req_")), (call)->request_id + strlen("req_")

/* A client has its id, and no longer waits on its connection. */
static bool can_be_polled(const struct call *call)
{
	return call_is_background(call) && call->status == 200 && call->outcome != OUTCOME_WAITING;
}

/* A refused cancellation says that a response is complete, but only a poll shows it. */
static bool is_open(const struct call *call)
{
	return call->progress == PROGRESS_RUNNING ||
	       (call->progress == PROGRESS_COMPLETED && call->outcome != OUTCOME_WHOLE);
}

const struct call *background_find_open(const struct scenario *s)
{
	for (size_t i = 0; i < s->book.call_count; i++)
		if (can_be_polled(&s->book.calls[i]) && is_open(&s->book.calls[i]))
			return &s->book.calls[i];
	return NULL;
}

/* ---- Requests ---- */

/* Mostly a recent one that may still run, and sometimes one that has ended, which must not change. */
static const struct call *draw_subject(struct scenario *s)
{
	if (s->following_up)
		return background_find_open(s);
	for (size_t i = s->book.call_count; i-- > 0;) {
		const struct call *call = &s->book.calls[i];

		if (can_be_polled(call) && chance(s, call->progress == PROGRESS_RUNNING ? ONE_IN_2 : ONE_IN_16 / 8))
			return call;
	}
	return NULL;
}

static struct call *add_call(struct scenario *s)
{
	const struct call *subject = draw_subject(s);
	bool cancels = !s->following_up && chance(s, ONE_IN_4);
	uint32_t parent = subject ? subject->id : 0;
	struct call *call;

	if (!subject)
		return book_call_add(&s->book, chance(s, ONE_IN_4) ? CALL_BACKGROUND_STREAM : CALL_BACKGROUND);
	call = book_call_add(&s->book, cancels ? CALL_BACKGROUND_CANCEL : CALL_BACKGROUND_POLL);
	call->parent = parent;
	return call;
}

static void write_request(struct scenario *s, struct call *call, struct outgoing *request)
{
	struct call *subject = book_call(&s->book, call->parent);

	bytes_add(&request->target, SLICE("/v1/responses"));
	if (call->kind == CALL_BACKGROUND_POLL) {
		request->method = "GET";
		bytes_print(&request->target, "/resp_%.*s", ID_OF(subject));
	} else if (call->kind == CALL_BACKGROUND_CANCEL) {
		subject->followed = true;
		bytes_print(&request->target, "/resp_%.*s/cancel", ID_OF(subject));
	} else {
		call->tongue = TONGUE_RESPONSES;
		call->model = (unsigned)pick(s, MODEL_ONE, MODEL_BOTH);
		bytes_add(&request->headers, SLICE("Content-Type: application/json\r\n"));
		bytes_print(&request->body, "{\"model\":\"%s\",\"background\":true,\"stream\":%s,\"input\":\"",
			model_terms[call->model].id, call->kind == CALL_BACKGROUND_STREAM ? "true" : "false");
		kind_print_text(&request->body, call);
		bytes_add(&request->body, SLICE("\"}"));
	}
}

/* ---- Responses ---- */

static enum progress progress_of(struct slice json)
{
	static const char *const names[] = {[PROGRESS_RUNNING] = "in_progress",
		[PROGRESS_COMPLETED] = "completed",
		[PROGRESS_FAILED] = "failed",
		[PROGRESS_CANCELLED] = "cancelled"};
	unsigned i = 0;

	while (i < PROGRESS_LOST && !slice_equal(look_string(look_member(json, "status")), slice_of_string(names[i])))
		i++;
	return (enum progress)i;
}

static bool has_id(const struct call *call, struct slice json)
{
	char id[ID_BYTES + 8];

	snprintf(id, sizeof(id), "resp_%.*s", ID_OF(call));
	return slice_equal(look_string(look_member(json, "id")), slice_of_string(id));
}

static void take_result(struct scenario *s, struct call *call, struct slice json)
{
	const struct attempt *attempt = NULL;
	struct said said;

	tongue_responses.read_answer(call->kind, json, &said);
	for (uint32_t n = 1; n <= call->attempt_count; n++)
		if (kind_has_content(book_attempt(&s->book, call->id, n), said.text))
			attempt = book_attempt(&s->book, call->id, n);
	if (!attempt || !attempt->good || !attempt->sent_whole || call->error_event) {
		WRONG_BYTES(s, call, "it is complete, and no provider has sent this text whole");
		return;
	}
	if (call->outcome == OUTCOME_WHOLE)
		return;
	call->outcome = OUTCOME_WHOLE;
	call->ended_ns = sim_now_ns(s->sim);
	call->served_by = attempt->number;
	call->decided = true;
}

static bool end_is_explained(const struct scenario *s, const struct call *call, enum progress progress)
{
	if (progress == PROGRESS_COMPLETED)
		return true;
	if (call->got_done && !call->told_unstored && !invariants_power_cut_may_lose(s, call))
		return false;
	if (progress == PROGRESS_CANCELLED)
		return call->followed;
	if (progress == PROGRESS_LOST)
		return invariants_power_cut_may_lose(s, call);
	/* The output of a flood is larger than a response may be. */
	return invariants_had_trouble(s, call) || s->was_full || s->terms.scarce_money || s->terms.flood ||
	       invariants_gate_was_disturbed(s, call);
}

/* A poll that was sent before another one's response came may show an earlier state. */
static void take_progress(struct scenario *s, const struct call *poll, struct call *call, enum progress progress)
{
	if (progress == call->progress || (progress == PROGRESS_RUNNING && poll->sent_ns <= call->progress_ns))
		return;
	if (call->progress != PROGRESS_RUNNING && !invariants_power_cut_may_lose(s, call))
		answer_wrong(
			s, call, "a response's end is final", "it went from state %d to %d", call->progress, progress);
	if (!end_is_explained(s, call, progress))
		answer_wrong(s, call, "statuses are what the contract says", "it ended in state %d without a cause",
			progress);
	call->progress = progress;
	call->progress_ns = sim_now_ns(s->sim);
	if (progress == PROGRESS_CANCELLED)
		invariants_call_cancelled(s, call);
}

static void read_poll(struct scenario *s, const struct call *poll, struct slice json)
{
	struct call *call = book_call(&s->book, poll->parent);
	enum progress progress = progress_of(json);

	if (!has_id(call, json) || progress == PROGRESS_LOST) {
		WRONG_BYTES(s, poll, "the object is another response's, or has no known status");
		return;
	}
	if (poll->kind == CALL_BACKGROUND_CANCEL && progress == PROGRESS_RUNNING)
		answer_wrong(s, poll, "a cancellation ends a response", "the response is still in progress");
	take_progress(s, poll, call, progress);
	if (progress == PROGRESS_COMPLETED)
		take_result(s, call, json);
}

static void read_body(struct scenario *s, struct call *call, struct slice body)
{
	if (call->status != 200 || !look_valid(body)) {
		answer_check_error(s, call, body);
		if (call->status == 404 && !call_is_background(call))
			take_progress(s, call, book_call(&s->book, call->parent), PROGRESS_LOST);
		if (call->status == 400 && call->kind == CALL_BACKGROUND_CANCEL)
			take_progress(s, call, book_call(&s->book, call->parent), PROGRESS_COMPLETED);
	} else if (!call_is_background(call)) {
		read_poll(s, call, body);
	} else if (has_id(call, body) && progress_of(body) == PROGRESS_RUNNING) {
		call->outcome = OUTCOME_ACCEPTED;
		call->decided = false;
	} else {
		answer_wrong(s, call, "answers are well-formed", "the response has another id, or is not in progress");
	}
}

/* read_body() has judged a 404, and the 400 by which a cancellation learns that the response is complete. */
static bool explains_status(const struct scenario *, const struct call *call)
{
	return !call_is_background(call) &&
	       (call->status == 404 || (call->status == 400 && call->kind == CALL_BACKGROUND_CANCEL));
}

const struct kind kind_background = {
	.name = "background responses",
	.add_call = add_call,
	.write_request = write_request,
	.read_body = read_body,
	.explains_status = explains_status,
};
