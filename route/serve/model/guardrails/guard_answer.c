/* Guardrails on the response: a stream's events as they pass, and the step for a whole response or a stream's end. */
#include "route/serve/model/guardrails/guard.h"
#include "route/serve/model/response/response.h"

#include "route/content/guardrails/summaries.h"

enum { HELD_BYTES_MAX = 16 << 20, MAP_GRACE_S = 10 };

static bool has_hook(const struct guard *guard, enum hook_moment when)
{
	return guard->policy.hook_moments >> when & 1;
}

static bool screens(const struct guard *guard)
{
	return guard->policy.searches_answers || guard->policy.limits_tools || has_hook(guard, HOOK_TOOL_CALL);
}

static const struct stream_filter guard_filter;

void guard_watch_answer(struct model_call *call)
{
	struct guard *guard = &call->base.guard->guard;
	struct answer_guard *answer;

	if (!screens(guard) && !guard_restores(guard) && !has_hook(guard, HOOK_RESPONSE) &&
		!(guard_seals_thoughts(guard) && payload_is_chat(&call->payload)))
		return;
	if (!api_traits[call->payload.api].guarded)
		return;
	answer = guard_alloc(guard, sizeof(*answer));
	if (!answer)
		return;
	personal_screen_init(&answer->screen, guard);
	personal_restore_init(&answer->restorer, guard);
	if (call->payload.conversation)
		answer->restorer.editor.takes = summary_seal;
	answer->screened_events.editor = &answer->screen.editor;
	answer->restored_events.editor = &answer->restorer.editor;
	answer->restored_events.concerns = personal_concerns_restorer;
	answer->screened_events.repeats = answer->restored_events.repeats = true;
	answer->recording.bytes_max = request_stores(call->request, STORED_RESPONSES) ? CONTENT_BYTES_MAX : 0;
	call->base.guard->answer = answer;
	client_stream_filter(call, STREAM_GUARD, &guard_filter);
}

/* ---- streams ---- */

static struct slice screen_events(struct call_guard *own, struct slice bytes)
{
	struct event_filter *filter = &own->answer->screened_events;
	bool seals = guard_seals_thoughts(&own->guard) &&
		     (!event_filter_may_skip(filter, bytes) || thoughts_may_be_in(bytes));

	return seals || screens(&own->guard) ? event_filter_add(filter, bytes) : bytes;
}

static struct slice restore_events(struct call_guard *own, struct slice bytes)
{
	if (own->answer->recording.bytes_max)
		recording_add(&own->answer->recording, own->guard.arena, bytes);
	if (!guard_restores(&own->guard))
		return bytes;
	if (event_filter_may_skip(&own->answer->restored_events, bytes) &&
		!personal_concerns_restorer(&own->answer->restorer.editor, bytes))
		return bytes;
	return event_filter_add(&own->answer->restored_events, bytes);
}

/* Returns the bytes to send now. After a refusal the provider's stream runs to its end, since other calls may share it.
 */
static struct slice pass_events(struct model_call *call, struct slice bytes)
{
	struct call_guard *own = call->base.guard;
	struct guard *guard = &own->guard;

	if (guard_refuses(guard))
		return SLICE_NONE;
	bytes = screen_events(own, bytes);
	if (!has_hook(guard, HOOK_RESPONSE) && !(has_hook(guard, HOOK_TOOL_CALL) && guard->answer_calls_tools))
		return restore_events(own, bytes);
	if (!(guard->policy.binding_moments & ~(1 << HOOK_REQUEST))) {
		if (own->answer->held.size < HELD_BYTES_MAX)
			guard_add(guard, &own->answer->held, bytes);
		own->answer->passed_bytes = own->answer->held.size;
		return restore_events(own, bytes);
	}
	if (own->answer->held.size + bytes.size > HELD_BYTES_MAX)
		guard_block(guard, "size", "The response is too long to be checked. Allow fewer output tokens.",
			SLICE_NONE, "");
	else
		guard_add(guard, &own->answer->held, bytes);
	return SLICE_NONE;
}

static bool write_events(struct model_call *call, struct slice bytes)
{
	bytes = pass_events(call, bytes);
	return !bytes.size || client_stream_send(call, STREAM_GUARD + 1, bytes);
}

/* A hook's reason is the operator's own text, so it is not screened. */
void guard_screen_error(struct model_call *call)
{
	struct guard *guard = &call->base.guard->guard;
	struct api_error *error = &call->base.error;

	if (error->message.data == guard->refusal.message.data)
		return;
	error->message = personal_screen_error(guard, error->message, 0);
	error->provider_message = personal_screen_error(guard, error->provider_message, 0);
	error->code = personal_screen_error(guard, error->code, 0);
	error->param = personal_screen_error(guard, error->param, 0);
	error->upstream = personal_screen_error(guard, error->upstream, TEXT_JSON | TEXT_IN_JSON);
	error->members = personal_screen_error(guard, error->members, TEXT_JSON | TEXT_IN_JSON);
	if (!error->message.data)
		error->message = SLICE("The provider's error could not be checked, so it was withheld.");
}

/* The error is numbered after any events that were added. Held-back text may be the start of a value, so it is
 * dropped. */
static void pass_error(struct model_call *call)
{
	struct slice passed = restore_events(call->base.guard, screen_events(call->base.guard, call->base.last_bytes));

	if (!guard_refuses(&call->base.guard->guard))
		call->base.last_bytes = passed;
}

static const struct stream_filter guard_filter = {write_events, pass_error};

/* Returns where the summary begins. The rest of a stream waits for the receipt. */
static size_t summary_offset(struct slice events)
{
	const char *summary = memmem(events.data, events.size, "\n" SUMMARY_COMMENT, strlen("\n" SUMMARY_COMMENT));

	return summary ? (size_t)(summary - events.data) + 1 : 0;
}

/* ---- whole answers ---- */

/* A transcript in plain text is checked as the member of an object. */
static struct slice whole_as_json(struct model_call *call)
{
	struct guard *guard = &call->base.guard->guard;
	struct slice body = guard_allocated(
		guard, arena_join_padded(guard->arena, call->base.response.body, call->base.response.body_count));
	struct text json = {0};

	if (!call->payload.media.plain)
		return body;
	guard_add(guard, &json, SLICE("{\"text\":"));
	guard_add_quoted(guard, &json, body);
	guard_add(guard, &json, SLICE("}"));
	return text_slice(&json);
}

static struct slice whole_of_json(struct model_call *call, struct slice document)
{
	struct guard *guard = &call->base.guard->guard;
	struct text plain = {0};

	if (!call->payload.media.plain)
		return document;
	if (guard_parse(guard, call->payload.json, document))
		guard_add(guard, &plain, chat_member_text(call->payload.json, 0, SLICE("text")));
	return text_slice(&plain);
}

static struct slice edit_content(struct model_call *call, struct pii_editor *editor)
{
	bool parsed = guard_parse(&call->base.guard->guard, call->payload.json, call->base.guard->content);

	return parsed ? edit_document(&editor->editor, call->payload.json) : SLICE_NONE;
}

/* ---- the step ---- */

static void screen_stream_end(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_guard *own = call->base.guard;

	guard_add(&own->guard, &own->answer->held, screen_events(own, call->base.last_bytes));
	own->content = text_slice(&own->answer->held);
}

static void screen_whole(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_guard *own = call->base.guard;

	own->content = whole_as_json(call);
	if (screens(&own->guard) || (guard_seals_thoughts(&own->guard) && thoughts_may_be_in(own->content)))
		own->content = edit_content(call, &own->answer->screen);
}

static void restore(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_guard *own = call->base.guard;
	struct answer_guard *answer = own->answer;

	if (call->payload.stream)
		answer->restored = restore_events(own, slice_after(own->content, answer->passed_bytes));
	else if (guard_restores(&own->guard) && personal_concerns_restorer(&answer->restorer.editor, own->content))
		answer->restored = whole_of_json(call, edit_content(call, &answer->restorer));
	else
		answer->restored = whole_of_json(call, own->content);
}

/* The map is written just before the session's own row, and must last at least as long. */
static enum call_step keep_session_map(struct model_call *call)
{
	struct slice row = placeholders_write(&call->base.guard->guard.placeholders);

	if (!row.data) {
		summary_tell_unstored(call);
		return CALL_NEXT;
	}
	stored_put(call->session_map, row, (uint32_t)call->base.endpoint->settings->session_ttl_s + MAP_GRACE_S,
		call_stored_waker(&call->base));
	return CALL_WAIT;
}

static enum call_step release(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct slice restored = call->base.guard->answer->restored;

	if (call->payload.stream) {
		base->last_bytes = slice_after(restored, summary_offset(restored));
		client_stream_send(
			call, STREAM_GUARD + 1, slice_of(restored.data, restored.size - base->last_bytes.size));
	} else {
		response_set_body(&base->response, call->request, restored);
		if (base->response.headers.full)
			return call_fail(base, api_error_no_memory());
	}
	if (call->session_map && guard_restores(&call->base.guard->guard))
		return keep_session_map(call);
	return CALL_NEXT;
}

static enum call_step restore_and_release(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return guard_run(base, call->base.guard->content.size, restore, release);
}

static enum call_step ask_hooks(struct call *base)
{
	return guard_ask_hooks(base, restore_and_release);
}

enum call_step step_guard_answer(struct call *base)
{
	struct model_call *call = model_call_of(base);
	size_t bytes;

	if (!guard_watches_answer(call))
		return CALL_NEXT;
	bytes = base->last_bytes.size + iovec_bytes(base->response.body, base->response.body_count);
	if (call->payload.stream)
		return guard_run(base, bytes, screen_stream_end, ask_hooks);
	return guard_search(base, bytes, screen_whole, ask_hooks);
}

enum call_step step_guard_answer_woken(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (call->base.guard->hook)
		return guard_hook_replied(base);
	if (call->session_map->result < 0) /* A later turn would give the placeholders in this one to other values. */
		summary_tell_unstored(call);
	return CALL_NEXT;
}

/* Nothing is stored for a call whose request did not pass the guardrails. */
void guard_mask_content(struct model_call *call, struct content *content)
{
	struct call_guard *own = call->base.guard;

	if (!own || !own->request_passed) {
		*content = (struct content){.request = SLICE_NONE};
	} else if (own->answer && content->streamed) {
		content_set_stream(
			content, recording_read(&own->answer->recording, own->guard.arena, call->payload.json));
	} else if (own->answer && content->answer.data) {
		content->answer = own->content;
	}
}
