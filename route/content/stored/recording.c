#include "route/content/stored/recording.h"

#include "core/arena_text.h"
#include "core/buffer.h"
#include "proto/llm/gemini/gemini.h"

void recording_add(struct recording *recording, struct arena *arena, struct slice bytes)
{
	if (recording->cut)
		return;
	if (recording->events.size + bytes.size <= recording->bytes_max &&
		arena_text_reserve(arena, &recording->events, bytes.size + BUFFER_PADDING_BYTES))
		text_add(&recording->events, bytes);
	else
		recording->cut = true;
}

/* Returns the text that an event of OpenAI's or Anthropic's APIs adds to the first choice. */
static struct slice delta_of(const struct json_parser *json)
{
	json_ref choices = json_member(json, 0, SLICE("choices")), delta = json_member(json, 0, SLICE("delta"));
	json_ref choice = JSON_NONE;
	struct slice text;

	if (choices != JSON_NONE && json_type(json, choices) == JSON_ARRAY)
		choice = json_first(json, choices);
	if (choice != JSON_NONE) {
		json_ref index = json_member(json, choice, SLICE("index"));

		if (index != JSON_NONE && !slice_equal(json_raw(json, index), SLICE("0")))
			return SLICE_NONE;
		delta = json_member(json, choice, SLICE("delta"));
		if (delta == JSON_NONE)
			return chat_member_text(json, choice, SLICE("text"));
		return chat_member_text(json, delta, SLICE("content"));
	}
	if (delta == JSON_NONE)
		return SLICE_NONE;
	if (json_type(json, delta) == JSON_OBJECT)
		return chat_member_text(json, delta, SLICE("text"));
	text = chat_member_text(json, 0, SLICE("type"));
	return slice_ends_with(text, SLICE("text.delta")) ? chat_member_text(json, 0, SLICE("delta")) : SLICE_NONE;
}

static void add_gemini_texts(const struct json_parser *json, struct text *text)
{
	struct chat_choices choices = chat_choices_of(json, json_member(json, 0, SLICE("candidates")), true);
	json_ref candidate = chat_next_choice(json, &choices);

	if (candidate == JSON_NONE || choices.number)
		return;
	for (json_ref part = gemini_parts(json, candidate); part != JSON_NONE; part = json_next(json, part))
		if (!chat_is_true(json, json_member(json, part, SLICE("thought"))))
			text_add(text, chat_member_text(json, part, SLICE("text")));
}

/* The bytes after a line serve as the parser's padding. */
struct slice recording_text(struct recording *recording, struct arena *arena, struct json_parser *json)
{
	const struct slice lead = SLICE("data: ");
	struct slice rest = text_slice(&recording->events);
	struct text text;

	if (!rest.size)
		return SLICE_NONE;
	text = arena_text(arena, rest.size);
	memset(recording->events.data + rest.size, 0, BUFFER_PADDING_BYTES);
	while (rest.size) {
		struct slice line = slice_cut(&rest, '\n');
		struct json_error error;

		if (!slice_starts_with(line, lead) || json_parse(json, slice_after(line, lead.size), &error) < 0)
			continue;
		text_add(&text, delta_of(json));
		add_gemini_texts(json, &text);
	}
	return text_or(&text, SLICE_NONE);
}
