/* How many tokens a payload brings and asks for, before a provider has counted them. */
#include "route/serve/attempt/payload.h"

enum { TOKENS_A_PART = 1000 }; /* the estimate for a part that is not text, such as an image */

uint64_t payload_tokens_by_size(const struct payload *payload)
{
	return payload_document(payload).size / USAGE_BYTES_PER_TOKEN + 1;
}

json_ref payload_messages(const struct payload *payload)
{
	struct slice name = api_traits[payload_body_api(payload)].messages;

	return json_member(payload->json, 0, name.data ? name : SLICE("messages"));
}

/* Parts of messages that are not text are counted each, not by their bytes. */
static uint64_t count_parts(const struct json_parser *json, json_ref content, uint64_t *bytes)
{
	uint64_t parts = 0;

	for (json_ref m = json_first(json, content); m != JSON_NONE; m = json_next(json, m)) {
		json_ref type = json_member(json, m, SLICE("type"));

		if (type == JSON_NONE || json_type(json, type) != JSON_STRING ||
			slice_ends_with(json_string(json, type), SLICE("text"))) /* also input_text, output_text */
			continue;
		parts++;
		*bytes -= json_raw(json, m).size;
	}
	return parts;
}

/* The same for Gemini's parts, whose signatures are no text either. */
static uint64_t count_gemini_parts(const struct json_parser *json, json_ref list, uint64_t *bytes)
{
	uint64_t parts = 0;

	for (json_ref m = chat_first(json, list); m != JSON_NONE; m = json_next(json, m)) {
		struct slice media = chat_member_json(json, m, SLICE("inlineData"));
		json_ref result = json_member(json, m, SLICE("functionResponse"));

		parts += media.data || json_member(json, m, SLICE("fileData")) != JSON_NONE;
		parts += count_gemini_parts(json, json_member(json, result, SLICE("parts")), bytes);
		*bytes -= media.size + chat_member_json(json, m, SLICE("thoughtSignature")).size;
	}
	return parts;
}

uint64_t payload_prompt_tokens(const struct payload *payload)
{
	const struct json_parser *json = payload->json;
	json_ref messages = payload_messages(payload);
	bool listed = messages != JSON_NONE && json_type(json, messages) == JSON_ARRAY;
	uint64_t bytes = payload_document(payload).size, parts = 0;

	for (json_ref m = listed ? json_first(json, messages) : JSON_NONE; m != JSON_NONE; m = json_next(json, m)) {
		json_ref content = json_member(json, m, SLICE("content"));

		if (content != JSON_NONE && json_type(json, content) == JSON_ARRAY)
			parts += count_parts(json, content, &bytes);
		else if (content == JSON_NONE)
			parts += count_gemini_parts(json, json_member(json, m, SLICE("parts")), &bytes);
	}
	return (bytes + USAGE_BYTES_PER_TOKEN - 1) / USAGE_BYTES_PER_TOKEN + parts * TOKENS_A_PART;
}

uint64_t payload_answer_count(const struct payload *payload)
{
	return payload->counts.answers;
}

uint64_t payload_output_tokens(const struct payload *payload)
{
	return payload->counts.output_bounded ? payload->counts.output_tokens : 0;
}
