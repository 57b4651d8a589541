/*
 * Applications written for LiteLLM send fields that are meant for that proxy, and that providers refuse. They leave the
 * body here, before the guardrails, the cache or any provider sees it.
 */
#include "route/serve/model/intake/intake.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/known/members.h"

static json_ref tags_in(const struct json_parser *json, json_ref metadata)
{
	json_ref tags = json_member(json, metadata, SLICE("tags"));

	return json_is(json, tags, JSON_ARRAY) ? tags : JSON_NONE;
}

static bool has_fields(const struct json_parser *json)
{
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		struct slice name = json_key(json, member);

		if (member_is_litellms(name) ||
			(slice_equal(name, SLICE("metadata")) && tags_in(json, member) != JSON_NONE))
			return true;
	}
	return false;
}

/* An empty `metadata` is left out too, since some providers have no such field. */
static void add_without_tags(struct text *copy, const struct json_parser *json, json_ref metadata)
{
	json_ref tags = tags_in(json, metadata);

	if (json_count(json, metadata) == 1)
		return;
	json_copy_key(copy, json, metadata);
	text_char(copy, '{');
	for (json_ref member = json_first(json, metadata); member != JSON_NONE; member = json_next(json, member))
		if (member != tags)
			json_copy_member(copy, json, member);
	text_char(copy, '}');
}

/* The body is copied, since a list of edits holds too few removals. NULL data: out of memory. */
static struct slice body_without_fields(const struct payload *payload)
{
	const struct json_parser *json = payload->json;
	struct text copy = arena_text(&payload->request->arena, payload->body.size + BUFFER_PADDING_BYTES);

	text_char(&copy, '{');
	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		struct slice name = json_key(json, member);

		if (slice_equal(name, SLICE("metadata")) && tags_in(json, member) != JSON_NONE)
			add_without_tags(&copy, json, member);
		else if (!member_is_litellms(name))
			json_copy_member(&copy, json, member);
	}
	text_char(&copy, '}');
	return text_padded(&copy);
}

static bool take_tags(const struct payload *payload, struct slice holder, struct slice *tags)
{
	json_ref array = tags_in(payload->json, json_member(payload->json, 0, holder));

	return array == JSON_NONE || tags_add_litellm_array(&payload->request->arena, tags, payload->json, array);
}

static bool take_fields(struct payload *payload, struct slice *tags, struct api_error *refusal)
{
	struct slice body = body_without_fields(payload);

	if (!body.data || !take_tags(payload, SLICE("metadata"), tags) ||
		!take_tags(payload, SLICE("litellm_metadata"), tags))
		return api_error_refuse_memory(refusal);
	payload->body = body;
	return payload_read(payload, refusal);
}

bool litellm_take_names(struct call *call, const struct json_parser *json)
{
	json_ref metadata = json_member(json, 0, SLICE("metadata"));

	return call_take_body_names(call, chat_member_text(json, metadata, SLICE("session_id")),
		chat_member_text(json, metadata, SLICE("trace_id")));
}

/* A form has no arrays, and loses these fields when it is written. */
bool litellm_take_fields(struct payload *payload, struct slice *tags, struct api_error *refusal)
{
	return payload->form || !has_fields(payload->json) || take_fields(payload, tags, refusal);
}
