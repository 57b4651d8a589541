/*
 * The guardrails of a client's event. They see it as a request of the Responses API: a session and a response have the
 * members of one, and an item is one of its input. The event's other members, unless they are plain, stand in one more
 * object. No API defines that one, so all of it is searched. This may run on the offload thread.
 */
#include "route/serve/realtime/session.h"

#include "proto/llm/chat/chat.h"
#include "route/content/guardrails/personal.h"
#include "route/serve/call/guard.h"

#define ITEM SLICE("item")
enum { UNCOUNTED_EVENTS = 100 }; /* A service charges for each check, so the next event counts as a request. */

/* Appends to an object that has been opened. */
static void add_members(struct guard *guard, struct text *object, struct slice members)
{
	if (members.size && object->size > strlen("{"))
		guard_add(guard, object, SLICE(","));
	guard_add(guard, object, members);
}

/* The members of an object from its first up to `end`, as they are written. */
static struct slice members_before(const struct json_parser *json, json_ref object, json_ref end)
{
	json_ref first = json_first(json, object), last = first;
	struct slice begin, finish;

	if (first == end)
		return SLICE("");
	while (json_next(json, last) != end)
		last = json_next(json, last);
	begin = json_key_raw(json, first);
	finish = json_raw(json, last);
	return slice_of(begin.data, (size_t)(finish.data + finish.size - begin.data));
}

/* ---- from the event to a request ---- */

static struct slice object_name_of(const struct json_parser *json)
{
	struct slice type = chat_member_text(json, 0, SLICE("type")), name = SLICE("session");

	if (slice_equal(type, SLICE("conversation.item.create")))
		name = ITEM;
	else if (slice_equal(type, SLICE("response.create")))
		name = SLICE("response");
	return json_is(json, json_member(json, 0, name), JSON_OBJECT) ? name : SLICE_NONE;
}

static void add_object(struct part_call *call, const struct json_parser *json, json_ref object, struct text *request)
{
	struct guard *guard = &call->base.guard->guard;

	if (!slice_equal(call->object_name, ITEM)) {
		guard_add(guard, request, members_before(json, object, JSON_NONE));
		return;
	}
	guard_add(guard, request, SLICE("\"input\":["));
	guard_add(guard, request, json_raw(json, object));
	guard_add(guard, request, SLICE("]"));
}

static void split_event(struct part_call *call, const struct json_parser *json)
{
	struct guard *guard = &call->base.guard->guard;
	struct text plain = {0}, request = {0}, rest = {0};

	call->object_name = object_name_of(json);
	guard_add(guard, &plain, SLICE("{"));
	guard_add(guard, &request, SLICE("{"));
	guard_add(guard, &rest, SLICE("{"));
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		struct slice key = json_key_raw(json, member), value = json_raw(json, member);

		if (call->object_name.data && slice_equal(json_key(json, member), call->object_name))
			add_object(call, json, member, &request);
		else
			add_members(guard, realtime_member_is_plain(json, member) ? &plain : &rest,
				slice_of(key.data, (size_t)(value.data + value.size - key.data)));
	}
	call->has_rest = rest.size > strlen("{");
	if (call->has_rest) {
		add_members(guard, &request, SLICE("\"event\":"));
		guard_add(guard, &request, text_slice(&rest));
		guard_add(guard, &request, SLICE("}"));
	}
	guard_add(guard, &request, SLICE("}"));
	call->plain = text_slice(&plain);
	call->request = text_slice(&request);
}

/* ---- and back ---- */

static json_ref last_member(const struct json_parser *json)
{
	json_ref last = json_first(json, 0);

	while (json_next(json, last) != JSON_NONE)
		last = json_next(json, last);
	return last;
}

static void restore_object(struct part_call *call, const struct json_parser *json, json_ref rest, struct text *event)
{
	struct guard *guard = &call->base.guard->guard;

	guard_add(guard, event, SLICE(","));
	guard_add_quoted(guard, event, call->object_name);
	if (slice_equal(call->object_name, ITEM)) {
		guard_add(guard, event, SLICE(":"));
		guard_add(guard, event, json_raw(json, json_first(json, json_first(json, 0))));
		return;
	}
	guard_add(guard, event, SLICE(":{"));
	guard_add(guard, event, members_before(json, 0, rest));
	guard_add(guard, event, SLICE("}"));
}

/* A hook may have put any JSON in the place of the other members. Then they are left out. */
static void join_event(struct call *base)
{
	struct part_call *call = part_call_of(base);
	struct guard *guard = &base->guard->guard;
	struct json_parser *json = call_parser(base);
	struct text event = {0};
	json_ref rest;

	if (!guard_parse(guard, json, base->guard->content))
		return;
	rest = call->has_rest ? last_member(json) : JSON_NONE;
	guard_reserve(guard, &event, call->plain.size + base->guard->content.size);
	guard_add(guard, &event, call->plain);
	if (call->object_name.data)
		restore_object(call, json, rest, &event);
	if (json_is(json, rest, JSON_OBJECT))
		add_members(guard, &event, members_before(json, rest, JSON_NONE));
	guard_add(guard, &event, SLICE("}"));
	call->part->forward = text_slice(&event);
}

/* ---- the session's placeholders: its client's events are checked one at a time ---- */

/* False: out of memory. */
static bool recall_placeholders(struct part_call *call)
{
	const struct session_state *state = &call->part->session->state;
	struct guard *guard = &call->base.guard->guard;

	guard->never_restores = true;
	guard->number_offset = state->number_offset;
	if (placeholders_read(&guard->placeholders, text_slice(&state->placeholders)) < 0)
		return false;
	call->recalled_count = guard->placeholders.count;
	return true;
}

/* False: out of memory. */
static bool keep_placeholders(const struct part_call *call)
{
	struct realtime_session *session = call->part->session;
	const struct placeholders *map = &call->base.guard->guard.placeholders;
	struct text kept = session->state.placeholders;
	struct slice row;

	if (map->count == call->recalled_count)
		return true;
	row = placeholders_write(map);
	kept.size = 0;
	if (!row.data || !arena_text_reserve(&session_request(session)->arena, &kept, row.size))
		return false;
	text_add(&kept, row);
	session->state.placeholders = kept;
	session->state.number_offset += placeholders_row_offset(map);
	return true;
}

/* ---- the step ---- */

static void check_event(struct call *base)
{
	struct part_call *call = part_call_of(base);
	struct guard *guard = &base->guard->guard;
	struct json_parser *json = call_parser(base);

	guard_check_size(guard, call->part->forward.size);
	if (!guard_parse(guard, json, call->part->forward))
		return;
	split_event(call, json);
	if (!guard_parse(guard, json, call->request))
		return;
	if (guard->policy.limits_languages)
		guard_check_language(guard, json);
	if (guard->policy.limits_tools)
		guard_check_offered_tools(guard, json);
	base->guard->content = personal_hide(guard, json);
}

static enum call_step take_content(struct call *base)
{
	const struct part_call *call = part_call_of(base);
	struct slice content = base->guard->content;

	if (!keep_placeholders(call))
		return call_refuse_memory(base);
	if (!base->guard->is_event)
		call->part->session->uncounted_events = 0;
	return content.data == call->request.data
		       ? CALL_NEXT
		       : guard_run_cheap(base, call->plain.size + content.size, join_event, NULL);
}

static enum call_step ask_hooks(struct call *call)
{
	const struct part *part = part_call_of(call)->part;

	call->guard->is_event = part->kind == PART_EVENT && part->session->uncounted_events++ < UNCOUNTED_EVENTS;
	return guard_ask_hooks(call, take_content);
}

static enum call_step check(struct call *base)
{
	struct part_call *call = part_call_of(base);
	enum call_step next = realtime_check_policy(base);

	if (next != CALL_NEXT || !call->part->forward.size)
		return next;
	if (!recall_placeholders(call))
		return call_refuse_memory(base);
	return guard_search(base, call->part->forward.size, check_event, ask_hooks);
}

enum call_step part_guard_event(struct call *call)
{
	part_call_of(call)->part->forward = call->request->http->body;
	return call_has_guardrails(call) ? guard_start(call, guard_walk_document, check) : CALL_NEXT;
}
