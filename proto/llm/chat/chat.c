/* The form of a chat: building it, what it needs, and what dialects share. */
#include "proto/llm/chat/chat.h"

#include "core/arena_text.h"
#include "core/json_write.h"
#include "proto/json/error.h"

#include <errno.h>

void chat_init(struct chat *chat, struct arena *arena)
{
	*chat = (struct chat){.arena = arena, .parallel_tools = -1};
}

static void *add(struct chat *chat, size_t size)
{
	void *memory = NULL;

	if (chat->part_count >= CHAT_PARTS_MAX) {
		chat->err = -E2BIG;
		return NULL;
	}
	chat->part_count++;
	memory = arena_zalloc(chat->arena, size);
	if (!memory)
		chat->err = -ENOMEM;
	return memory;
}

struct chat_message *chat_add_message(struct chat *chat, enum chat_role role)
{
	struct chat_message *message = add(chat, sizeof(*message));

	if (!message)
		return NULL;
	message->role = role;
	if (chat->last_message)
		chat->last_message->next = message;
	else
		chat->messages = message;
	chat->last_message = message;
	return message;
}

struct chat_part *chat_add_part(struct chat *chat, struct chat_parts *parts, enum chat_part_kind kind)
{
	struct chat_part *part = add(chat, sizeof(*part));

	if (!part)
		return NULL;
	part->kind = kind;
	if (parts->last)
		parts->last->next = part;
	else
		parts->first = part;
	parts->last = part;
	return part;
}

const struct chat_part *chat_find_part(const struct chat_parts *parts, enum chat_part_kind kind)
{
	const struct chat_part *part = parts->first;

	while (part && part->kind != kind)
		part = part->next;
	return part;
}

struct chat_message *chat_results_message(struct chat *chat)
{
	struct chat_message *last = chat->last_message;

	if (last && last->role == CHAT_USER && last->parts.last && last->parts.last->kind == CHAT_TOOL_RESULT)
		return last;
	return chat_add_message(chat, CHAT_USER);
}

struct chat_answer *chat_add_choice(struct chat *chat, struct chat_answer *last)
{
	last->next = add(chat, sizeof(*last));
	return last->next;
}

int chat_add_text(struct chat *chat, struct chat_answer *answer, enum chat_part_kind kind, struct slice text)
{
	struct chat_part *part;

	if (!text.size)
		return 0;
	part = chat_add_part(chat, &answer->parts, kind);
	if (!part)
		return chat->err;
	part->text = text;
	answer->output_bytes += text.size;
	return 0;
}

int chat_add_output(struct chat *chat, struct chat_answer *answer, const struct chat_part *output)
{
	struct chat_part *part = chat_add_part(chat, &answer->parts, output->kind);
	bool is_call = output->kind == CHAT_TOOL_CALL;

	if (!part)
		return chat->err;
	*part = *output;
	if (is_call && !part->arguments.size)
		part->arguments = SLICE("{}");
	answer->output_bytes += part->text.size + part->name.size + part->arguments.size;
	return is_call && !part->name.size ? -EPROTO : 0;
}

int chat_add_image(struct chat *chat, struct chat_answer *answer, const struct chat_part *image)
{
	struct chat_part *part = chat_add_part(chat, &answer->parts, CHAT_IMAGE);

	if (!part)
		return chat->err;
	part->media_type = image->media_type;
	part->data = image->data;
	part->signature = image->signature;
	answer->output_bytes += CHAT_IMAGE_OUTPUT_BYTES;
	return 0;
}

int chat_add_citation(struct chat *chat, struct chat_answer *answer, const struct chat_citation *citation)
{
	struct chat_part *text = answer->parts.last;
	struct chat_citation *copy;

	if (!text || text->kind != CHAT_TEXT)
		return 0;
	copy = add(chat, sizeof(*copy));
	if (!copy)
		return chat->err;
	*copy = *citation;
	copy->next = NULL;
	*(text->last_citation ? &text->last_citation->next : &text->citations) = copy;
	text->last_citation = copy;
	return 0;
}

struct chat_tool *chat_add_tool(struct chat *chat)
{
	struct chat_tool *tool = add(chat, sizeof(*tool));

	if (!tool)
		return NULL;
	if (chat->last_tool)
		chat->last_tool->next = tool;
	else
		chat->tools = tool;
	chat->last_tool = tool;
	return tool;
}

static unsigned bit_of(uint32_t need)
{
	return (unsigned)__builtin_ctz(need);
}

void chat_need(struct chat *chat, enum chat_need need, struct slice param)
{
	if (!(chat->needs & need))
		chat->need_params[bit_of(need)] = param;
	chat->needs |= need;
}

void chat_drop(struct chat *chat, struct slice name)
{
	for (unsigned i = 0; i < chat->dropped_count; i++)
		if (slice_equal(chat->dropped[i], name))
			return;
	if (chat->dropped_count < CHAT_DROPPED_MAX)
		chat->dropped[chat->dropped_count++] = name;
}

void chat_drop_verbosity(struct chat *chat)
{
	if (chat->verbosity.data)
		chat_drop(chat, chat->verbosity_param);
}

static const struct {
	struct slice capability, message;
} needs[CHAT_NEEDS] = {
	{SLICE_INIT("tools"), SLICE_INIT("This model takes no tools. Leave them out, or use another model.")},
	{SLICE_INIT("forced_tools"),
		SLICE_INIT(
			"This model cannot be forced to use a tool. Leave the choice to it, or use another model.")},
	{SLICE_INIT("vision"), SLICE_INIT("This model takes no images. Leave them out, or use another model.")},
	{SLICE_INIT("audio_input"), SLICE_INIT("This model takes no audio. Leave it out, or use another model.")},
	{SLICE_INIT("files"), SLICE_INIT("This model takes no files. Leave them out, or use another model.")},
	{SLICE_INIT("json_object"),
		SLICE_INIT("This model has no JSON mode. Ask with a schema ('json_schema'), or use another model.")},
	{SLICE_INIT("json_schema"),
		SLICE_INIT("This model cannot follow a schema. Leave it out, or use another model.")},
	{SLICE_INIT("logprobs"), SLICE_INIT("This model gives no log probabilities. Use another model for them.")},
	{SLICE_INIT("n"), SLICE_INIT("This model returns only one choice. Set it to 1, or use another model.")},
	{SLICE_INIT("prefill"),
		SLICE_INIT("This model cannot continue a response: the last message has to be the user's.")},
	{{NULL, 0},
		SLICE_INIT("This model's provider does not know this kind of tool, such as another's code execution. "
"Leave it out, send functions with a schema, or use another model.")},
	{{NULL, 0}, SLICE_INIT("This model's provider does not know a part of this message. Send text and images.")},
	{{NULL, 0}, SLICE_INIT("This model cannot respond with audio. Ask for text.")},
	{{NULL, 0}, SLICE_INIT("This model's provider lacks this option. Leave it out, or use another model.")},
	{{NULL, 0}, SLICE_INIT("This model cannot respond with images. Ask for text, or use another model.")},
	{{NULL, 0}, SLICE_INIT("This model cannot read a file by URL. Send the file itself, or use another model.")},
	{{NULL, 0}, SLICE_INIT("This model's provider has no web search. Use a model or a fallback that has one.")},
	{{NULL, 0}, SLICE_INIT("This model's web search cannot be limited by domain or offered beside other tools. "
			       "Search without them, or use another model.")},
};

int chat_check(const struct chat *chat, uint32_t has, struct api_problem *problem)
{
	uint32_t missing = chat->needs & ~has & ~(uint32_t)CHAT_SPARE_SEARCH;

	if (chat->prefix && (has & CHAT_PREFIX))
		missing &= ~(uint32_t)CHAT_PREFILL;
	if (!missing)
		return 0;
	return chat_refuse(problem, SLICE("unsupported_feature"), needs[bit_of(missing)].message,
		chat->need_params[bit_of(missing)]);
}

uint32_t chat_capability(struct slice name)
{
	for (unsigned i = 0; i < CHAT_NEEDS; i++)
		if (needs[i].capability.data && slice_equal(needs[i].capability, name))
			return 1u << i;
	return 0;
}

static void print_name(struct slice name, struct text *list)
{
	for (size_t i = 0; i < name.size; i++) {
		char c = name.data[i];

		text_char(list, slice_is_alnum_or(slice_of(&c, 1), "_-.") ? c : '?');
	}
}

void chat_print_dropped(const struct chat *chat, struct text *list)
{
	enum { REST_BYTES = 4 };

	for (unsigned i = 0; i < chat->dropped_count; i++) {
		if (list->capacity - list->size < chat->dropped[i].size + 1 + REST_BYTES) {
			text_literal(list, "...");
			return;
		}
		if (i)
			text_char(list, ',');
		print_name(chat->dropped[i], list);
	}
	if (chat->dropped_count == CHAT_DROPPED_MAX)
		text_literal(list, ",..");
}

static const struct slice finishes[] = {
	[CHAT_FINISH_NONE] = {NULL, 0},
	[CHAT_FINISH_STOP] = SLICE_INIT("stop"),
	[CHAT_FINISH_LENGTH] = SLICE_INIT("length"),
	[CHAT_FINISH_TOOLS] = SLICE_INIT("tool_calls"),
	[CHAT_FINISH_FILTER] = SLICE_INIT("content_filter"),
};

struct slice chat_finish_name(enum chat_finish finish)
{
	return finishes[finish];
}

/* The makers' own words for an end that OpenAI has a word for. */
static const struct {
	struct slice name;
	enum chat_finish finish;
} other_finishes[] = {
	{SLICE_INIT("function_call"), CHAT_FINISH_TOOLS},
	{SLICE_INIT("model_length"), CHAT_FINISH_LENGTH},                  /* Mistral */
	{SLICE_INIT("model_context_window_exceeded"), CHAT_FINISH_LENGTH}, /* Z.ai */
	{SLICE_INIT("sensitive"), CHAT_FINISH_FILTER},                     /* Z.ai */
};

bool chat_finish_fails(struct slice name)
{
	static const char *const failures[] = {
		"network_error",                           /* Z.ai */
		"insufficient_system_resource", "aborted", /* DeepSeek */
		"abort",                                   /* vLLM, SGLang */
		"repetition",                              /* vLLM */
		NULL,
	};

	return slice_is_among(name, failures);
}

enum chat_finish chat_finish_of(struct slice name)
{
	if (!name.data)
		return CHAT_FINISH_NONE;
	for (unsigned i = CHAT_FINISH_STOP; i <= CHAT_FINISH_FILTER; i++)
		if (slice_equal(name, finishes[i]))
			return (enum chat_finish)i;
	if (!name.size) /* as some servers say that it goes on */
		return CHAT_FINISH_NONE;
	for (size_t i = 0; i < countof(other_finishes); i++)
		if (slice_equal(name, other_finishes[i].name))
			return other_finishes[i].finish;
	return CHAT_FINISH_STOP;
}

/* A word that nobody documents may be one for giving up, too. */
bool chat_finish_interrupts(struct slice name)
{
	static const char *const natural[] = {"stop", "stop_sequence", "end_turn", "end", "eos", "eos_token",
		"complete", "completed", "tool_call", "tool_use"};

	for (size_t i = 0; i < sizeof(natural) / sizeof(natural[0]); i++)
		if (slice_equal_nocase(name, slice_of_string(natural[i])))
			return false;
	return chat_finish_of(name) == CHAT_FINISH_STOP;
}

bool chat_is_interrupted(const struct chat_answer *answer)
{
	while (answer && !answer->interrupted)
		answer = answer->next;
	return answer != NULL;
}

bool chat_given(const struct json_parser *p, json_ref value)
{
	return value != JSON_NONE && json_type(p, value) != JSON_NULL;
}

json_ref chat_first(const struct json_parser *p, json_ref container)
{
	return container == JSON_NONE ? JSON_NONE : json_first(p, container);
}

bool chat_is_true(const struct json_parser *p, json_ref value)
{
	return value != JSON_NONE && json_type(p, value) == JSON_TRUE;
}

struct slice chat_member_text(const struct json_parser *p, json_ref object, struct slice key)
{
	json_ref value = json_member(p, object, key);

	return json_is(p, value, JSON_STRING) ? json_string(p, value) : SLICE_NONE;
}

struct slice chat_member_json(const struct json_parser *p, json_ref object, struct slice key)
{
	json_ref value = json_member(p, object, key);

	return chat_given(p, value) ? json_raw(p, value) : slice_of(NULL, 0);
}

struct slice chat_join_texts(const struct json_parser *p, json_ref list, const char *separator, struct arena *arena)
{
	struct text joined;

	if (chat_first(p, list) == JSON_NONE)
		return SLICE("");
	joined = arena_text(arena, json_raw(p, list).size);
	for (json_ref v = json_first(p, list); v != JSON_NONE; v = json_next(p, v)) {
		text_string(&joined, joined.size ? separator : "");
		text_add(&joined, chat_member_text(p, v, SLICE("text")));
	}
	return text_or(&joined, SLICE_NONE);
}

struct slice chat_budget_effort(int64_t tokens)
{
	enum { LOW_TOKENS = 2048, MEDIUM_TOKENS = 8192 };

	return slice_of_string(tokens <= LOW_TOKENS ? "low" : tokens <= MEDIUM_TOKENS ? "medium" : "high");
}

void chat_read_thinking(struct chat *chat, const struct json_parser *p, json_ref value)
{
	struct slice type = chat_member_text(p, value, SLICE("type"));
	json_ref budget = json_member(p, value, SLICE("budget_tokens"));
	int64_t tokens;

	chat->thinking.json = json_raw(p, value);
	if (slice_equal(type, SLICE("disabled"))) {
		chat->thinking.mode = CHAT_THINKS_NOT;
	} else if (slice_equal(type, SLICE("between_tools"))) {
		chat->thinking.mode = CHAT_THINKS_BETWEEN_TOOLS;
	} else if (slice_equal(type, SLICE("adaptive"))) {
		chat->thinking.mode = CHAT_THINKS_ADAPTIVELY;
	} else if (budget != JSON_NONE && json_integer(p, budget, &tokens)) {
		chat->thinking.mode = CHAT_THINKS_BY_BUDGET;
		chat->thinking.budget_tokens = tokens;
		chat->thinking.implies_effort = !chat->effort.data;
		if (!chat->effort.data)
			chat->effort = chat_budget_effort(tokens);
	}
}

unsigned chat_effort_budget(struct slice effort)
{
	if (slice_equal(effort, SLICE("none")))
		return 0;
	if (slice_equal(effort, SLICE("minimal")) || slice_equal(effort, SLICE("low")))
		return 1024;
	return !effort.data || slice_equal(effort, SLICE("medium")) ? 4096 : 16384;
}

static const struct slice knob_names[CHAT_KNOBS] = {
	[CHAT_SEED] = SLICE_INIT("seed"),
	[CHAT_TOP_K] = SLICE_INIT("top_k"),
	[CHAT_FREQUENCY_PENALTY] = SLICE_INIT("frequency_penalty"),
	[CHAT_PRESENCE_PENALTY] = SLICE_INIT("presence_penalty"),
};

enum chat_knob chat_knob_of(struct slice name)
{
	unsigned knob = 0;

	while (knob < CHAT_KNOBS && !slice_equal(name, knob_names[knob]))
		knob++;
	return (enum chat_knob)knob;
}

void chat_write_knobs(struct chat *chat, const char *const *names, struct text *t)
{
	for (unsigned i = 0; i < CHAT_KNOBS; i++) {
		if (!chat->knobs[i].data)
			continue;
		if (names && names[i])
			chat_write_json(t, slice_of_string(names[i]), chat->knobs[i]);
		else
			chat_drop(chat, knob_names[i]);
	}
}

static bool is_space(char c)
{
	return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

bool chat_is_object(struct slice json)
{
	struct json_error error;
	size_t at = 0;

	while (at < json.size && is_space(json.data[at]))
		at++;
	return at < json.size && json.data[at] == '{' && json_explain(json, &error) == 0;
}

uint64_t chat_hash(struct slice text)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);

	for (size_t i = 0; i < text.size; i++)
		hash = (hash ^ (unsigned char)text.data[i]) * UINT64_C(0x100000001b3);
	return hash;
}

bool chat_data_url(struct slice url, struct slice *media_type, struct slice *data)
{
	const char *comma, *semicolon;

	if (url.size < 5 || !slice_equal_nocase(slice_of(url.data, 5), SLICE("data:")))
		return false;
	url = slice_after(url, 5);
	comma = url.size ? memchr(url.data, ',', url.size) : NULL;
	if (!comma)
		return false;
	*media_type = slice_of(url.data, (size_t)(comma - url.data));
	*data = slice_after(url, media_type->size + 1);
	if (media_type->size < 7 ||
		!slice_equal_nocase(slice_after(*media_type, media_type->size - 7), SLICE(";base64")))
		return false;
	semicolon = memchr(media_type->data, ';', media_type->size);
	media_type->size = (size_t)(semicolon - media_type->data);
	return media_type->size > 0 && data->size > 0;
}

/* A name with a line's end in it would be a line of its own. */
struct slice chat_event_name(const struct json_parser *p)
{
	struct slice name = chat_member_text(p, 0, SLICE("type"));

	for (size_t i = 0; i < name.size; i++)
		if ((name.data[i] < 'a' || name.data[i] > 'z') && name.data[i] != '_' && name.data[i] != '.')
			return slice_of(NULL, 0);
	return name;
}

static void write_key(struct text *t, struct slice key)
{
	text_append(t, ",\"", key, "\":");
}

void chat_write_json(struct text *t, struct slice key, struct slice json)
{
	if (!json.data)
		return;
	write_key(t, key);
	text_add(t, json);
}

void chat_write_text(struct text *t, struct slice key, struct slice text)
{
	if (!text.data)
		return;
	write_key(t, key);
	text_json(t, text);
}

struct text *chat_put_member(struct chat_members *members, const char *name)
{
	if (!members->open)
		json_put_object(members->t, members->name);
	members->open = true;
	return json_put(members->t, name);
}

void chat_close_members(const struct chat_members *members)
{
	if (members->open)
		text_char(members->t, '}');
}

void chat_write_stops(const struct chat *chat, struct text *t)
{
	for (unsigned i = 0; i < chat->stop_count; i++) {
		text_char(t, i ? ',' : '[');
		text_json(t, chat->stops[i]);
	}
	text_char(t, ']');
}

void chat_drop_blank_stops(struct chat *chat)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < chat->stop_count; i++) {
		if (chat_is_blank(chat->stops[i]))
			chat_drop(chat, SLICE("stop"));
		else
			chat->stops[kept++] = chat->stops[i];
	}
	chat->stop_count = kept;
}

bool chat_is_blank(struct slice s)
{
	for (size_t i = 0; i < s.size; i++)
		if (!is_space(s.data[i]))
			return false;
	return true;
}

/* What is not the first byte of a character of UTF-8 goes on with one. */
size_t chat_count_characters(struct slice text)
{
	size_t count = 0;

	for (size_t i = 0; i < text.size; i++)
		count += ((unsigned char)text.data[i] & 0xc0) != 0x80;
	return count;
}

void chat_write_object_schema(const struct chat_tool *tool, struct text *t)
{
	text_add(t, tool->parameters.data ? tool->parameters : SLICE("{\"type\":\"object\",\"properties\":{}}"));
}

bool chat_add_other_members(const struct json_parser *p, json_ref object, const char *const *known, struct arena *arena,
	struct text *members)
{
	if (!json_is(p, object, JSON_OBJECT))
		return true;
	for (json_ref m = json_first(p, object); m != JSON_NONE; m = json_next(p, m)) {
		if (json_type(p, m) == JSON_NULL || slice_is_among(json_key(p, m), known))
			continue;
		if (!arena_text_reserve(arena, members, json_key_raw(p, m).size + json_raw(p, m).size + strlen(",:")))
			return false;
		text_append(members, ",", json_key_raw(p, m), ":", json_raw(p, m));
	}
	return true;
}

struct slice chat_join_dropped(struct slice list, struct slice name, struct arena *arena)
{
	struct text joined;

	if (!list.size || slice_ends_with(list, name))
		return list.size ? list : name;
	joined = arena_text(arena, list.size + 1 + name.size);
	text_append(&joined, list, ",", name);
	return text_or(&joined, SLICE_NONE);
}
