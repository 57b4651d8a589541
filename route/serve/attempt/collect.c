/* A provider's whole body: collected, judged, and then edited in place or translated into the client's answer. */
#include "route/serve/attempt/internal.h"

#include "core/heap.h"
#include "proto/json/vectors.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/fit/restore.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/repair/judge.h"
#include "proto/llm/repair/passthrough.h"
#include "proto/llm/repair/surrogates.h"
#include "route/serve/attempt/media.h"
#include "route/content/stored/conversation.h"

#include <errno.h>
#include <sys/param.h>

enum { COLLECT_FIRST_BYTES = 16384, GROWTHS_MAX = 5 };

void attempt_forget_answer(struct attempt *attempt)
{
	attempt->shard->borrowed_buffers -= attempt->collected.buffer != NULL;
	buffer_give(&attempt->collected.buffer);
	attempt->collected = (struct collected){.capacity = 0};
}

static size_t capacity_for(const struct http_head *head, size_t wanted_bytes)
{
	size_t capacity = COLLECT_FIRST_BYTES;

	if (head->has_length && head->content_length >= wanted_bytes)
		return (size_t)head->content_length;
	while (capacity < wanted_bytes)
		capacity *= 2;
	return capacity;
}

static bool move_to_arena(struct attempt *attempt, size_t capacity)
{
	char *memory = vectors_take_spare(attempt, &capacity);
	size_t size = attempt->collected.body.size;

	if (!memory)
		memory = arena_alloc(&attempt->request->arena, capacity + BUFFER_PADDING_BYTES);
	if (!memory)
		return false;
	memset(memory + capacity, 0, BUFFER_PADDING_BYTES);
	if (size)
		memcpy(memory, attempt->collected.body.data, size);
	attempt_forget_answer(attempt);
	attempt->collected = (struct collected){.body = slice_of(memory, size), .capacity = capacity};
	return true;
}

/* A large part fills its last huge page, which takes all its memory at the first byte. */
static size_t part_capacity(size_t least_bytes)
{
	enum { HEADERS_BYTES = 4096 };

	if (least_bytes < HUGE_PAGE_BYTES)
		return least_bytes;
	return roundup(least_bytes + HEADERS_BYTES, HUGE_PAGE_BYTES) - HEADERS_BYTES;
}

/*
 * Starts a new part of a body of unknown length, since growing one buffer would copy a large body on the shard. Each
 * adds only half, because what the last one leaves unused counts against the call's memory.
 */
static bool begin_part(struct attempt *attempt, size_t least_bytes)
{
	struct collected *collected = &attempt->collected;
	size_t half_bytes = (collected->before_bytes + collected->body.size) / 2;
	size_t capacity = part_capacity(MAX(half_bytes, OFFLOAD_BYTES) + least_bytes); /* as make_room() knows a part */
	struct collected *before =
		arena_alloc(&attempt->request->arena, sizeof(*before) + capacity + BUFFER_PADDING_BYTES);

	if (!before)
		return false;
	*before = *collected;
	*collected = (struct collected){.body = slice_of(before + 1, 0),
		.capacity = capacity,
		.before = before,
		.before_bytes = before->before_bytes + before->body.size};
	return true;
}

/* Embeddings get all the room that they are likely to need at once, which spares a copy of them. */
static bool make_room(struct attempt *attempt, size_t more_bytes)
{
	const struct vectors_size *vectors = attempt->payload->vectors_size;
	size_t capacity = capacity_for(&attempt->head, attempt->collected.body.size + more_bytes);

	if (attempt->collected.capacity >= OFFLOAD_BYTES)
		return begin_part(attempt, more_bytes);
	if (vectors && capacity >= OFFLOAD_BYTES && !attempt->head.has_length && !attempt->inflation &&
		!attempt->translates)
		capacity = MAX(capacity, vectors->likely_bytes);
	return move_to_arena(attempt, capacity);
}

static void fail_size(struct attempt *attempt)
{
	attempt_fail_limit(
		attempt, FAILURE_BAD_ANSWER, "The provider's response", payload_response_bytes_max(attempt->payload));
}

void collect_data(struct attempt *attempt, struct slice data, struct buffer *buffer)
{
	struct collected *collected = &attempt->collected;
	size_t size = collected->body.size + data.size;
	uint64_t whole_bytes = attempt->head.has_length ? attempt->head.content_length : collected->before_bytes + size;

	if (whole_bytes > payload_response_bytes_max(attempt->payload)) {
		fail_size(attempt);
	} else if (collected->body.size == 0 && buffer && attempt->shard->borrowed_buffers < BUFFERS_KEPT_MAX) {
		attempt->shard->borrowed_buffers++;
		*collected = (struct collected){.body = data, .buffer = buffer_borrow(buffer)};
	} else if (size > collected->capacity && !make_room(attempt, data.size)) {
		attempt_fail_memory(attempt);
	} else {
		memcpy((char *)(uintptr_t)collected->body.data + collected->body.size, data.data, data.size);
		collected->body.size += data.size;
		if (!attempt->head.has_length && whole_bytes >= OFFLOAD_BYTES / 2)
			attempt_await_room(attempt, whole_bytes);
	}
}

/* Of the attempt's earlier requests. */
static size_t kept_bytes(const struct attempt *attempt)
{
	return attempt->long_answer ? attempt->long_answer->kept_bytes : vectors_kept_bytes(attempt);
}

size_t collect_bytes(const struct attempt *attempt)
{
	return attempt->collected.before_bytes + attempt->collected.body.size + kept_bytes(attempt);
}

bool collect_detach(struct attempt *attempt)
{
	struct arena *arena = &attempt->request->arena;
	struct http_header *copies = arena_alloc(arena, attempt->head.header_count * sizeof(*copies));

	if (!copies)
		return false;
	for (unsigned i = 0; i < attempt->head.header_count; i++) {
		const struct http_header *header = &attempt->head.headers[i];

		copies[i] = (struct http_header){arena_copy(arena, header->name), arena_copy(arena, header->value)};
		if (!copies[i].name.data || !copies[i].value.data)
			return false;
	}
	attempt->head.headers = copies;
	return !attempt->collected.buffer || move_to_arena(attempt, attempt->collected.body.size);
}

/* ---- reading: results as in struct reading ---- */

/* The parts go in their order, so that only one huge page of `whole` is half filled at a time. */
/* NOLINTNEXTLINE(misc-no-recursion): each part adds half of the size, so they are few */
static void move_parts(char *whole, const struct collected *part, bool discards)
{
	if (part->before)
		move_parts(whole, part->before, discards);
	for (size_t at = 0, step; at < part->body.size; at += step) {
		step = heap_step_bytes(part->body.data + at, part->body.size - at);
		memcpy(whole + part->before_bytes + at, part->body.data + at, step);
		if (discards)
			heap_discard(part->body.data + at, step);
	}
}

static int join_parts(struct attempt *attempt)
{
	struct collected *collected = &attempt->collected;
	size_t size = collected->before_bytes + collected->body.size;
	char *whole = arena_alloc(&attempt->request->arena, size + BUFFER_PADDING_BYTES);

	if (!whole)
		return -ENOMEM;
	move_parts(whole, collected, size >= HEAP_DISCARD_LEAST_BYTES);
	memset(whole + size, 0, BUFFER_PADDING_BYTES);
	*collected = (struct collected){.body = slice_of(whole, size), .capacity = size};
	return 0;
}

static int judge_chat(struct attempt *attempt, struct chat_answer *chat)
{
	enum chat_finish said = chat->finish;
	int err = judge_answer(chat, &attempt->request->arena, attempt_call_ids(attempt));

	return err == -ENODATA && attempt_passes_silence(attempt, said, &chat->usage) ? 0 : err;
}

static int take_chat(struct attempt *attempt, struct reading *reading)
{
	int err = judge_chat(attempt, &reading->chat);

	if (err)
		return err;
	if (attempt->changes && fit_restore_answer(attempt->changes, &attempt->request->arena, &reading->chat) < 0)
		return -ENOMEM;
	if (!reading->chat.id.size)
		reading->chat.id = request_id(attempt->request);
	attempt->notes.interrupted = chat_is_interrupted(&reading->chat);
	reading->figures.finish_reason = attempt_finish_word(attempt, reading->chat.finish, reading->chat.finish_word);
	return 0;
}

static int read_chat(struct attempt *attempt, struct reading *reading)
{
	struct chat *parts = arena_alloc(&attempt->request->arena, sizeof(*parts));
	int err;

	if (!parts)
		return -ENOMEM;
	chat_init(parts, &attempt->request->arena);
	parts->provider = attempt->candidate->provider->name;
	parts->search_form = payload_search_form(attempt->payload);
	reading->chat.usage = (struct usage){0};
	err = attempt->candidate->dialect->chat->read_answer(attempt->payload->json, parts, &reading->chat);
	reading->figures.usage = reading->chat.usage;
	if (err)
		return err;
	reading->figures.output_bytes = reading->chat.output_bytes;
	if (long_answer_take_finish(attempt, &reading->chat.usage) < 0 ||
		(attempt->long_answer && long_answer_join(attempt->long_answer, &reading->chat) < 0))
		return -ENOMEM;
	return long_answer_is(attempt, LONG_ANSWER_HAS_TOKEN) ? 0 : take_chat(attempt, reading);
}

void collect_read_kept(struct attempt *attempt, struct reading *reading)
{
	*reading = (struct reading){.chat = attempt->long_answer->answer};
	reading->chat.finish = CHAT_FINISH_LENGTH;
	reading->result = take_chat(attempt, reading);
}

/* Repairs the tool calls of a chat, or the form of a reranker's list. */
static int repair_answer(struct attempt *attempt, struct api_answer *figures)
{
	struct json_parser *json = attempt->payload->json;
	struct arena *arena = &attempt->request->arena;
	int repaired = attempt->payload->api == API_RERANK ? rerank_wrap_list(json, arena)
							   : repair_passthrough_calls(json, attempt->payload->api,
								     arena, attempt_call_ids(attempt));

	if (repaired <= 0)
		return repaired;
	if (attempt->collected.buffer) /* never on the offload thread */
		attempt_forget_answer(attempt);
	attempt->collected.body = json_document(json);
	attempt->collected.capacity = attempt->collected.body.size;
	return attempt->candidate->dialect->read_answer(json, figures);
}

/* Whether the response is empty. The Completions API continues a text, so an empty text is valid there. */
static bool is_empty(const struct attempt *attempt, const struct api_answer *figures)
{
	const struct payload *payload = attempt->payload;
	enum chat_finish finish;

	if (figures->output_bytes || !payload_wants_text(payload))
		return false;
	if (payload->api == API_COMPLETIONS && !figures->hollow)
		return false;
	finish = chat_finish_of(figures->finish_reason);
	return !attempt_passes_silence(attempt, finish, &figures->usage) &&
	       judge_silence_fails(finish, &figures->usage, figures->hollow);
}

static int read_passing(struct attempt *attempt, struct api_answer *figures)
{
	const struct dialect *dialect = attempt->candidate->dialect;
	int err = dialect->read_answer(attempt->payload->json, figures);

	if (err ? attempt->payload->api == API_RERANK : figures->calls)
		err = repair_answer(attempt, figures);
	if (err)
		return err;
	if (is_empty(attempt, figures))
		return -ENODATA;
	figures->finish_reason = dialect_finish(dialect, figures->finish_reason);
	if (payload_is_media(attempt->payload))
		media_read_answer(attempt->payload, &attempt->media, &figures->usage);
	if (attempt->vectors)
		attempt->translates = vectors_need_encoding(attempt);
	return 0;
}

static int repair_body(struct attempt *attempt)
{
	struct collected *collected = &attempt->collected;

	if (!collected->capacity && !move_to_arena(attempt, collected->body.size))
		return -ENOMEM;
	repair_surrogates((char *)(uintptr_t)collected->body.data, collected->body.size);
	return 0;
}

/*
 * The limit of JSON values allows for embeddings, the densest responses: "-12," per dimension when quantised. A
 * response may have http.max_json_values values, or one for every four bytes of its limit if that is more.
 */
int collect_parse(struct attempt *attempt, struct slice document)
{
	enum { BYTES_PER_VALUE = 4 };
	const struct settings *settings = attempt->request->settings;
	const struct vectors_size *vectors = attempt->payload->vectors_size;
	uint32_t values_max =
		(uint32_t)((vectors ? vectors->max_bytes : settings->http.max_body_bytes) / BYTES_PER_VALUE);
	struct json_error error;

	if (values_max < settings->http.max_json_values)
		values_max = settings->http.max_json_values;
	if (vectors)
		return json_parse_vectors(attempt->payload->json, document, values_max, &error);
	return json_parse_bounded(attempt->payload->json, document, values_max, &error);
}

static int parse_body(struct attempt *attempt)
{
	int err;

	if (!attempt->collected.body.size)
		return -EPROTO;
	err = collect_parse(attempt, attempt->collected.body);
	if (err == -EINVAL)
		err = repair_body(attempt) < 0 ? -ENOMEM : collect_parse(attempt, attempt->collected.body);
	if (err == -E2BIG || err == -ERANGE)
		return -EFBIG;
	return err && err != -ENOMEM ? -EPROTO : err;
}

static int read_parsed(struct attempt *attempt, struct reading *reading)
{
	if (!attempt->translates)
		return read_passing(attempt, &reading->figures);
	return attempt->vectors ? vectors_read_batch(attempt, &reading->figures.usage) : read_chat(attempt, reading);
}

static int read_answer(struct attempt *attempt, struct reading *reading)
{
	int err;

	reading->figures = (struct api_answer){.model = JSON_NONE, .gateway = JSON_NONE};
	if (attempt->payload->media.plain) /* a web page is no transcript */
		return http_has_media_type(&attempt->head, SLICE("text/html")) ? -EPROTO : 0;
	err = parse_body(attempt);
	if (err)
		return err;
	err = read_parsed(attempt, reading);
	if (err == -EPROTO)
		err = provider_error_in_answer(attempt, &reading->figures);
	if (err < 0)
		attempt->notes.error_body = chat_member_json(attempt->payload->json, 0, SLICE("error")).data != NULL;
	if (err == -EPROTO && attempt->notes.error_body)
		provider_error_read_inner(
			attempt, json_member(attempt->payload->json, 0, SLICE("error")), &reading->error);
	return err;
}

static void take_usage(struct attempt *attempt, struct reading *reading)
{
	attempt->usage = reading->figures.usage;
	if (!attempt->payload->media.plain && attempt_read_billing(attempt) < 0)
		reading->result = -ENOMEM;
}

void collect_read(struct attempt *attempt, struct reading *reading)
{
	reading->result = attempt->collected.before ? join_parts(attempt) : 0;
	if (attempt->inflation && !reading->result)
		reading->result = inflate_answer(attempt);
	if (reading->result)
		return;
	if (attempt->head.status / 100 != 2) {
		/* Parsed only for the repairs: an error may quote half an emoji, and need not be JSON. */
		(void)parse_body(attempt);
		provider_error_read(attempt, &reading->error);
		return;
	}
	reading->result = read_answer(attempt, reading);
	if (!reading->result || reading->figures.usage.present) /* an answer that is of no use is billed too */
		take_usage(attempt, reading);
	if (reading->result)
		return;
	attempt->output_bytes = reading->figures.output_bytes;
	if (!attempt->usage.present)
		attempt_estimate_prompt(attempt);
}

/* ---- writing ---- */

/* The transcript of silence is empty. */
static int set_answer(struct attempt *attempt, struct slice body)
{
	attempt->answer.pieces = arena_alloc(&attempt->request->arena, sizeof(*attempt->answer.pieces));
	if (!attempt->answer.pieces)
		return -ENOMEM;
	attempt->answer.pieces[0] = iovec_of(body);
	attempt->answer.piece_count = body.size > 0;
	return 0;
}

static int write_vectors(struct attempt *attempt, const struct chat_frame *frame)
{
	struct slice body;
	int err = vectors_write_answer(attempt, frame, &body);

	return err ? err : set_answer(attempt, body);
}

static int write_translated(struct attempt *attempt, const struct chat_answer *chat, struct slice summary)
{
	size_t size = attempt->collected.body.size;
	size_t capacity = size + size / 4 + kept_bytes(attempt) + summary.size + 2048;
	struct chat_frame frame;
	int err;

	if (attempt_rewrites_message(attempt))
		summary = anthropic_add_other_members(attempt->payload->json, summary, &attempt->request->arena);
	if (!summary.data)
		return -ENOMEM;
	attempt_count_usage(attempt);
	attempt_frame(attempt, summary, &frame);
	if (attempt->vectors)
		return write_vectors(attempt, &frame);
	capacity += frame.echo.size;
	for (unsigned tries = 0; tries < GROWTHS_MAX; tries++, capacity *= 2) {
		struct text body = arena_text(&attempt->request->arena, capacity);

		if (body.full)
			break;
		err = attempt->request->dialect->chat->write_answer(chat, &frame, &body);
		if (err)
			return err;
		if (!body.full)
			return set_answer(attempt, text_slice(&body));
	}
	return -ENOMEM;
}

static int write_edited(struct attempt *attempt, const struct api_answer *figures, struct slice summary)
{
	const struct payload *payload = attempt->payload;
	char *added =
		arena_alloc(&attempt->request->arena, summary.size + attempt->model_json.size + OPENAI_ADDED_BYTES);
	struct json_edits edits;
	size_t size;

	attempt->answer.pieces =
		arena_alloc(&attempt->request->arena, JSON_PIECES_MAX * sizeof(*attempt->answer.pieces));
	if (!added || !attempt->answer.pieces)
		return -ENOMEM;
	json_edits_init(&edits);
	openai_edit_answer(payload->json, figures, attempt->model_json, summary, strlen(SUMMARY_MEMBER), added, &edits);
	dialect_edit_finish(attempt->candidate->dialect, payload->json, &edits);
	if (payload->api == API_GEMINI)
		gemini_mark_token(
			payload->json, plan_attempt_name(attempt->candidate), &attempt->request->arena, &edits);
	if (payload->conversation)
		conversation_edit_answer(payload->conversation, 0, &edits);
	if (edits.full)
		return -E2BIG;
	attempt->answer.piece_count = json_edited(&edits, attempt->collected.body, attempt->answer.pieces, &size);
	return 0;
}

void collect_write(struct attempt *attempt, struct reading *reading)
{
	if (attempt->payload->media.plain)
		reading->result = set_answer(attempt, attempt->collected.body);
	else if (attempt->translates)
		reading->result = write_translated(attempt, &reading->chat, reading->summary);
	else
		reading->result = write_edited(attempt, &reading->figures, reading->summary);
}

/* ---- on the shard ---- */

static void fail(struct attempt *attempt, int err)
{
	if (err == -ENODATA)
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's response is empty."));
	else if (err == -ECANCELED)
		provider_error_take_finish(attempt, FAILURE_BAD_ANSWER);
	else if (err == -EFBIG)
		fail_size(attempt);
	else if (err == -EILSEQ)
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE("The provider's compressed response is damaged."));
	else if (err == -EPROTO)
		attempt_fail(attempt, FAILURE_BAD_ANSWER, SLICE_NONE);
	else
		attempt_fail_memory(attempt);
}

bool collect_commit(struct attempt *attempt, struct reading *reading)
{
	if (reading->result == -EPROTO && attempt->notes.error_body && reading->error.status != 500)
		provider_error_take(attempt, &reading->error);
	else if (reading->result < 0)
		fail(attempt, reading->result);
	if (reading->result)
		return false;
	if (attempt->head.status / 100 != 2) {
		provider_error_take(attempt, &reading->error);
		return false;
	}
	attempt_set_finish_reason(attempt, reading->figures.finish_reason);
	attempt->answer.media_type =
		attempt->payload->media.plain ? SLICE("text/plain; charset=utf-8") : SLICE("application/json");
	if (!attempt->committed && !sink_commit(attempt))
		return false;
	if (long_answer_is(attempt, LONG_ANSWER_HAS_TOKEN)) {
		attempt_leave_unfinished(attempt);
		return false;
	}
	reading->summary = sink_summary(attempt);
	return reading->summary.data != NULL;
}

void collect_serve(struct attempt *attempt, const struct reading *reading)
{
	if (reading->result)
		fail(attempt, reading->result);
	else
		attempt_serve(attempt);
}
