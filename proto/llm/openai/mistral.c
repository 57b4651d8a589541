/*
 * Mistral's dialect: OpenAI's chat completions, but strict. What is not in its list of fields is refused (422), also in
 * messages; ids of tool calls are nine letters and digits; usage comes unasked, on the last chunk. Answers are read as
 * OpenAI's are, which takes contents in parts and arguments that are objects.
 */
#include "proto/llm/openai/chat.h"

static void write_url(struct text *t, const struct chat_part *part)
{
	if (part->url.data)
		text_json(t, chat_source_to_write(part));
	else
		chat_openai_write_data_url(t, part);
}

static void write_audio(struct text *t, const struct chat_part *part)
{
	bool wav = slice_equal(part->media_type, SLICE("audio/wav"));
	bool with_format = !part->bare && (wav || slice_equal(part->media_type, SLICE("audio/mp3")));

	text_append(t, "{\"type\":\"input_audio\",\"input_audio\":", with_format ? "{\"data\":" : "");
	text_json(t, chat_source_to_write(part));
	if (with_format)
		text_string(t, wav ? ",\"format\":\"wav\"}" : ",\"format\":\"mp3\"}");
}

static bool write_part(struct text *t, const struct chat_part *part)
{
	if (part->kind == CHAT_THINKING) {
		text_append(t, "{\"type\":\"thinking\",\"thinking\":[{\"type\":\"text\",\"text\":", QUOTED(part->text));
		text_literal(t, "}]");
	} else if (part->kind == CHAT_FILE && (part->bare || slice_starts_with(part->media_type, SLICE("audio/")))) {
		write_audio(t, part);
	} else if (part->kind == CHAT_FILE) {
		text_literal(t, "{\"type\":\"document_url\",\"document_url\":");
		write_url(t, part);
		chat_write_text(t, SLICE("document_name"), part->name);
	} else if (part->bare) {
		text_literal(t, "{\"type\":\"image_url\",\"image_url\":");
		write_url(t, part);
	} else {
		return false;
	}
	text_char(t, '}');
	return true;
}

static const struct chat_openai_flavour mistral = {
	.top_p = "top_p",
	.stop = "stop",
	.knobs = {[CHAT_SEED] = "random_seed",
		[CHAT_FREQUENCY_PENALTY] = "frequency_penalty",
		[CHAT_PRESENCE_PENALTY] = "presence_penalty"},
	.choices = {[CHAT_CHOICE_AUTO] = "auto", [CHAT_CHOICE_NONE] = "none", [CHAT_CHOICE_REQUIRED] = "any"},
	.max_tokens = true,
	.needs_parameters = true,
	.parallel_tools = true,
	.thinks_in_content = true,
	.indexes_calls = true,
	.write_part = write_part,
	.write_format = chat_openai_write_format,
	.write_effort = chat_openai_write_effort,
};

enum { SHORT_ID_BYTES = 9 };

/* The same for the same id, so that a call and its result stay together; 62^9 is more than 2^53. */
static int shorten(struct chat *chat, struct slice *id)
{
	static const char alphabet[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
	uint64_t hash = chat_hash(*id);
	char *made;

	if (id->size == SHORT_ID_BYTES && slice_is_alnum_or(*id, ""))
		return 0;
	made = arena_alloc(chat->arena, SHORT_ID_BYTES);
	if (!made)
		return -ENOMEM;
	for (unsigned i = 0; i < SHORT_ID_BYTES; i++, hash /= sizeof(alphabet) - 1)
		made[i] = alphabet[hash % (sizeof(alphabet) - 1)];
	chat_drop(chat, SLICE("tool_call_id"));
	*id = slice_of(made, SHORT_ID_BYTES);
	return 0;
}

static int shorten_ids(struct chat *chat)
{
	int err = 0;

	for (struct chat_message *message = chat->messages; message; message = message->next)
		for (struct chat_part *part = message->parts.first; part && !err; part = part->next)
			if (part->kind == CHAT_TOOL_CALL || part->kind == CHAT_TOOL_RESULT)
				err = shorten(chat, &part->id);
	return err;
}

static int write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	int err = shorten_ids(chat);

	return err ? err : chat_openai_write_as(&mistral, chat, target, body, problem);
}

const struct chat_dialect chat_mistral = {
	.name = "mistral",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_AUDIO_INPUT | CHAT_FILES | CHAT_FILE_URLS | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA | CHAT_N |
	       CHAT_PREFIX,
	.read_request = chat_openai_read_request,
	.write_request = write_request,
	.read_answer = chat_openai_read_answer,
	.write_answer = chat_openai_write_answer,
	.read_event = chat_openai_read_event,
	.find_delta = chat_openai_find_delta,
	.write_event = chat_openai_write_event,
};
