/* Writes a client's request in its normal form: see client.h. The parser bounds the recursion. */
#include "proto/llm/gemini/client.h"

#include "proto/llm/gemini/thoughts.h"

#include <ctype.h>

struct writing {
	const struct json_parser *p;
	struct arena *arena;
	struct text *out;
	struct api_problem *problem;
	struct slice *token_mark;
	int err;
};

typedef void write_value(struct writing *w, json_ref value);

struct member {
	struct slice name;
	write_value *write;
};

enum gemini_method gemini_method_of(struct slice path)
{
	static const struct slice names[] = {[GEMINI_GENERATE] = SLICE_INIT(":generateContent"),
		[GEMINI_STREAM] = SLICE_INIT(":streamGenerateContent"),
		[GEMINI_COUNT] = SLICE_INIT(":countTokens"),
		[GEMINI_EMBED] = SLICE_INIT(":embedContent"),
		[GEMINI_EMBED_BATCH] = SLICE_INIT(":batchEmbedContents")};
	enum gemini_method method = 0;

	while (method < GEMINI_METHODS && !slice_ends_with(path, names[method]))
		method++;
	return method;
}

struct slice gemini_name_of(const struct json_parser *p, json_ref member, char memory[static GEMINI_NAME_BYTES])
{
	struct slice key = json_key(p, member);
	size_t size = 0;

	if (!key.size || key.size > GEMINI_NAME_BYTES || !memchr(key.data, '_', key.size))
		return key;
	for (size_t i = 0; i < key.size; i++) {
		bool joins = i && key.data[i] == '_' && i + 1 < key.size && islower((unsigned char)key.data[i + 1]);

		memory[size++] = joins ? (char)toupper(key.data[++i]) : key.data[i];
	}
	return slice_of(memory, size);
}

static void write_raw(struct writing *w, json_ref value)
{
	text_add(w->out, json_raw(w->p, value));
}

void gemini_write_enum(const struct json_parser *p, json_ref value, const char *const *names, struct text *out)
{
	int64_t number;

	if (!json_integer(p, value, &number))
		number = -1;
	for (; *names && number; number--)
		names++;
	if (*names)
		text_json(out, slice_of_string(*names));
	else
		text_add(out, json_raw(p, value));
}

/* A table ends with a row that has no name. It is for all other members. */
static const struct member *row_of(const struct member *rows, struct slice name)
{
	while (rows->name.size && !slice_equal(rows->name, name))
		rows++;
	return rows;
}

/* Google reads a lone value as a list of one. */
static void write_list(struct writing *w, json_ref value, write_value *write)
{
	bool listed = json_type(w->p, value) == JSON_ARRAY;

	text_char(w->out, '[');
	for (json_ref v = listed ? json_first(w->p, value) : value; v != JSON_NONE && !w->err;
		v = listed ? json_next(w->p, v) : JSON_NONE) {
		gemini_separate(w->out);
		write(w, v);
	}
	text_char(w->out, ']');
}

/* ---- schemas: Google's subset of OpenAPI, spelled so that it is JSON Schema too ---- */

static write_value write_schema;

static void write_type(struct writing *w, json_ref value)
{
	static const char *const types[] = {
		"TYPE_UNSPECIFIED", "STRING", "NUMBER", "INTEGER", "BOOLEAN", "ARRAY", "OBJECT", "NULL", NULL};
	size_t begin = w->out->size;

	gemini_write_enum(w->p, value, types, w->out);
	for (size_t i = begin; i < w->out->size; i++)
		w->out->data[i] = (char)tolower((unsigned char)w->out->data[i]);
}

/* Google's libraries write integers of 64 bits as strings. */
static void write_count(struct writing *w, json_ref value)
{
	struct slice number = json_string(w->p, value),
		     digits = slice_after(number, slice_starts_with(number, SLICE("-")));
	bool is_number = digits.size == 1 || (digits.size && digits.data[0] != '0');

	for (size_t i = 0; i < digits.size; i++)
		is_number &= isdigit((unsigned char)digits.data[i]) != 0;
	text_add(w->out, is_number && digits.size < 19 ? number : json_raw(w->p, value));
}

static void write_schemas(struct writing *w, json_ref value)
{
	write_list(w, value, write_schema);
}

static void write_properties(struct writing *w, json_ref object)
{
	if (json_type(w->p, object) != JSON_OBJECT) {
		write_raw(w, object);
		return;
	}
	text_char(w->out, '{');
	for (json_ref m = json_first(w->p, object); m != JSON_NONE; m = json_next(w->p, m)) {
		gemini_write_key(w->out, json_key(w->p, m));
		write_schema(w, m);
	}
	text_char(w->out, '}');
}

/* Google's Schema has the members of every enum as strings, and no integer equals one of those. */
static bool is_integer(const struct json_parser *p, json_ref schema)
{
	struct slice type = chat_member_json(p, schema, SLICE("type"));

	return slice_equal_nocase(type, SLICE("\"integer\"")) || slice_equal(type, SLICE("3"));
}

static void write_keywords(struct writing *w, json_ref schema, json_ref left_out)
{
	static const struct member keywords[] = {{SLICE_INIT("type"), write_type},
		{SLICE_INIT("properties"), write_properties}, {SLICE_INIT("items"), write_schema},
		{SLICE_INIT("anyOf"), write_schemas}, {SLICE_INIT("additionalProperties"), write_schema},
		{SLICE_INIT("minItems"), write_count}, {SLICE_INIT("maxItems"), write_count},
		{SLICE_INIT("minLength"), write_count}, {SLICE_INIT("maxLength"), write_count},
		{SLICE_INIT("minProperties"), write_count}, {SLICE_INIT("maxProperties"), write_count},
		{.write = write_raw}};
	char memory[GEMINI_NAME_BYTES];

	if (json_type(w->p, schema) != JSON_OBJECT) {
		write_raw(w, schema);
		return;
	}
	text_char(w->out, '{');
	for (json_ref m = json_first(w->p, schema); m != JSON_NONE; m = json_next(w->p, m)) {
		struct slice name = gemini_name_of(w->p, m, memory);

		if (m == left_out)
			continue;
		gemini_write_key(w->out, name);
		if (slice_equal(name, SLICE("enum")) && is_integer(w->p, schema))
			write_list(w, m, write_count);
		else
			row_of(keywords, name)->write(w, m);
	}
	text_char(w->out, '}');
}

static void write_schema(struct writing *w, json_ref schema)
{
	json_ref flag = json_member(w->p, schema, SLICE("nullable"));
	bool nullable = chat_is_true(w->p, flag);

	text_string(w->out, nullable ? "{\"anyOf\":[" : "");
	write_keywords(w, schema, nullable ? flag : JSON_NONE);
	text_string(w->out, nullable ? "," GEMINI_NULL_SCHEMA "]}" : "");
}

/* Providers take no `anyOf` at the top. */
static void write_top_schema(struct writing *w, json_ref schema)
{
	write_keywords(w, schema, JSON_NONE);
}

/* ---- bytes ---- */

/* Google's Python library writes the alphabet for URLs, which other providers refuse. */
static void write_base64(struct writing *w, json_ref value)
{
	struct text *out = w->out;
	size_t begin = out->size, size;

	write_raw(w, value);
	if (out->full || json_type(w->p, value) != JSON_STRING)
		return;
	size = out->size - begin - 2;
	for (char *c = out->data + begin; c < out->data + out->size; c++)
		*c = *c == '-' ? '+' : *c == '_' ? '/' : *c;
	if (size % 4 < 2 || memchr(out->data + begin, '\\', size + 2))
		return;
	out->size--;
	text_string(out, size % 4 == 2 ? "==\"" : "=\"");
}

static void write_token(struct writing *w, json_ref value)
{
	struct slice token = json_string(w->p, value), mark = gemini_cut_mark(&token);

	if (!mark.data) {
		write_raw(w, value);
		return;
	}
	if (w->token_mark)
		*w->token_mark = mark;
	text_json(w->out, token);
}

static void write_thoughts(struct writing *w, struct slice signature)
{
	char *memory = arena_alloc(w->arena, signature.size);
	struct gemini_thought thought;
	struct slice list;

	if (!memory) {
		w->err = -ENOMEM;
		return;
	}
	list = gemini_unpack_thoughts(signature, memory);
	gemini_write_key(w->out, SLICE("thinking_blocks"));
	text_char(w->out, '[');
	while (gemini_next_thought(&list, &thought)) {
		gemini_separate(w->out);
		text_string(w->out, thought.redacted ? "{\"type\":\"redacted_thinking\",\"data\":"
						     : "{\"type\":\"thinking\",\"thinking\":");
		text_json(w->out, thought.text);
		if (thought.signature.size)
			chat_write_text(w->out, SLICE("signature"), thought.signature);
		text_char(w->out, '}');
	}
	text_char(w->out, ']');
}

/* ---- the protocol's objects ---- */

static write_value write_object;

static void write_objects(struct writing *w, json_ref value)
{
	write_list(w, value, write_object);
}

static void write_mode(struct writing *w, json_ref value)
{
	static const char *const modes[] = {"MODE_UNSPECIFIED", "AUTO", "ANY", "NONE", "VALIDATED", NULL};

	gemini_write_enum(w->p, value, modes, w->out);
}

static void write_modality(struct writing *w, json_ref value)
{
	static const char *const modalities[] = {"MODALITY_UNSPECIFIED", "TEXT", "IMAGE", "AUDIO", NULL};

	gemini_write_enum(w->p, value, modalities, w->out);
}

static void write_modalities(struct writing *w, json_ref value)
{
	write_list(w, value, write_modality);
}

/* What the gateway looks into, the most frequent first. The others may hold the user's own data, and are copied. */
static const struct member members[] = {
	{SLICE_INIT("text"), write_raw},
	{SLICE_INIT("role"), write_raw},
	{SLICE_INIT("parts"), write_objects},
	{SLICE_INIT("functionCall"), write_object},
	{SLICE_INIT("functionResponse"), write_object},
	{SLICE_INIT("parameters"), write_top_schema},
	{SLICE_INIT("inlineData"), write_object},
	{SLICE_INIT("data"), write_base64},
	{SLICE_INIT("fileData"), write_object},
	{SLICE_INIT("contents"), write_objects},
	{SLICE_INIT("systemInstruction"), write_object},
	{SLICE_INIT("tools"), write_objects},
	{SLICE_INIT("functionDeclarations"), write_objects},
	{SLICE_INIT("fileSearch"), write_object},
	{SLICE_INIT("retrieval"), write_object},
	{SLICE_INIT("toolConfig"), write_object},
	{SLICE_INIT("functionCallingConfig"), write_object},
	{SLICE_INIT("generationConfig"), write_object},
	{SLICE_INIT("thinkingConfig"), write_object},
	{SLICE_INIT("responseSchema"), write_top_schema},
	{SLICE_INIT("responseModalities"), write_modalities},
	{SLICE_INIT("mode"), write_mode},
	{SLICE_INIT("continuationToken"), write_token},
	{.write = write_raw},
};

static void write_member(struct writing *w, json_ref value)
{
	char memory[GEMINI_NAME_BYTES];
	struct slice name = gemini_name_of(w->p, value, memory);
	const struct member *row = row_of(members, name);

	if (json_type(w->p, value) == JSON_NULL)
		return;
	if (slice_equal(name, SLICE("thoughtSignature")) && gemini_is_packed(json_string(w->p, value))) {
		write_thoughts(w, json_string(w->p, value));
		return;
	}
	gemini_write_key(w->out, name);
	row->write(w, value);
	if (w->err == -EINVAL && !w->problem->param.size)
		w->problem->param = row->name;
}

/* A list in its place is refused. Google might read it, while the gateway would not see what it holds. */
static void write_object(struct writing *w, json_ref object)
{
	if (json_type(w->p, object) != JSON_OBJECT) {
		w->err = chat_refuse(w->problem, SLICE("invalid_type"),
			SLICE("The field that 'param' names has a value that is no object."), SLICE_NONE);
		return;
	}
	text_char(w->out, '{');
	for (json_ref m = json_first(w->p, object); m != JSON_NONE && !w->err; m = json_next(w->p, m))
		write_member(w, m);
	text_char(w->out, '}');
}

/* ---- the request ---- */

/* A request to count may wrap a whole request to generate, which then stands for it. */
static json_ref find_counted(const struct json_parser *p)
{
	char memory[GEMINI_NAME_BYTES];

	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m))
		if (json_type(p, m) == JSON_OBJECT &&
			slice_equal(gemini_name_of(p, m, memory), SLICE("generateContentRequest")))
			return m;
	return 0;
}

static void write_request(struct writing *w, enum gemini_method method)
{
	json_ref request = method == GEMINI_COUNT ? find_counted(w->p) : 0;

	text_string(w->out, method == GEMINI_STREAM ? ",\"stream\":true" : "");
	for (json_ref m = json_first(w->p, request); m != JSON_NONE && !w->err; m = json_next(w->p, m))
		if (!slice_equal(json_key(w->p, m), SLICE("model")) && !slice_equal(json_key(w->p, m), SLICE("stream")))
			write_member(w, m);
}

int gemini_write_normal(const struct json_parser *p, const struct gemini_call *call, struct arena *arena,
	struct text *out, struct api_problem *problem)
{
	struct writing w = {p, arena, out, problem, call->token_mark, 0};

	if (json_type(p, 0) != JSON_OBJECT)
		return chat_refuse(
			problem, SLICE("invalid_type"), SLICE("The body has to be a JSON object."), SLICE_NONE);
	text_append(out, "{\"model\":", QUOTED(call->model));
	if (call->method == GEMINI_EMBED || call->method == GEMINI_EMBED_BATCH)
		w.err = gemini_write_inputs(p, call->method, out, problem);
	else
		write_request(&w, call->method);
	text_char(out, '}');
	return w.err;
}
