#include "route/content/guardrails/keywords.h"

#include <ctype.h>

enum { ENCODED_BYTES_MIN = 128 };

/* These members hold content, although they are no prose of the conversation. */
static const struct slice contents[] = {SLICE_INIT("content"), SLICE_INIT("output"), SLICE_INIT("input"),
	SLICE_INIT("query"), SLICE_INIT("queries"), SLICE_INIT("documents"), SLICE_INIT("title"), SLICE_INIT("context"),
	SLICE_INIT("cited_text"), SLICE_INIT("command"), SLICE_INIT("commands"), SLICE_INIT("code"), SLICE_INIT("diff"),
	SLICE_INIT("path"), SLICE_INIT("working_directory"), SLICE_INIT("pattern"), SLICE_INIT("variables"),
	SLICE_INIT("metadata"), SLICE_INIT("parameters"), SLICE_INIT("text"), SLICE_INIT("stdout"),
	SLICE_INIT("stderr"), SLICE_INIT("logs"), SLICE_INIT("error"), SLICE_INIT("env"), SLICE_INIT("attributes"),
	SLICE_INIT("document_title"), SLICE_INIT("description"), SLICE_INIT("server_description"),
	SLICE_INIT("negative_prompt")};

/* The values of these members are keywords in any mix of cases. */
static const struct slice identifiers[] = {SLICE_INIT("name"), SLICE_INIT("type"), SLICE_INIT("namespace"),
	SLICE_INIT("server_label"), SLICE_INIT("server_name"), SLICE_INIT("tool_name"), SLICE_INIT("tool_names"),
	SLICE_INIT("allowed_tools"), SLICE_INIT("allowedFunctionNames"), SLICE_INIT("required"),
	SLICE_INIT("propertyOrdering"), SLICE_INIT("$ref"), SLICE_INIT("voice"), SLICE_INIT("voiceName"),
	SLICE_INIT("languageCode"), SLICE_INIT("timezone"), SLICE_INIT("encrypted_index")};

static bool is_listed(struct slice key, const struct slice *list, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (slice_equal(key, list[i]))
			return true;
	return false;
}

static bool holds_content(struct slice key)
{
	return is_listed(key, contents, countof(contents));
}

static bool is_token(struct slice text)
{
	static const char signs[] = "_-.:/+=#$;,";

	for (size_t i = 0; i < text.size; i++)
		if (!isalnum((unsigned char)text.data[i]) && !memchr(signs, text.data[i], sizeof(signs) - 1))
			return false;
	return true;
}

/* Settings look like `auto`, `image/png` or `BLOCK_NONE`, and a person's name does not. */
static bool has_one_case(struct slice text)
{
	bool has_lower = false, has_upper = false;

	for (size_t i = 0; i < text.size; i++) {
		has_lower |= islower((unsigned char)text.data[i]) != 0;
		has_upper |= isupper((unsigned char)text.data[i]) != 0;
	}
	return has_lower != has_upper;
}

static bool is_keyword(struct slice key, struct slice value)
{
	return is_token(value) && !holds_content(key) &&
	       (value.size >= ENCODED_BYTES_MIN || has_one_case(value) || slice_ends_with(key, SLICE("_id")) ||
		       is_listed(key, identifiers, countof(identifiers)));
}

/* The walk of a request takes these objects whole, but that of a response enters them. */
static bool is_map_of_user(const struct place *object)
{
	return object && (slice_equal(object->key, SLICE("attributes")) || slice_equal(object->key, SLICE("env")));
}

bool piece_is_content(const struct piece *piece)
{
	if ((piece->traits & (TEXT_PROSE | TEXT_OF_TOOL)) || !piece->place)
		return true;
	if ((piece->traits & TEXT_IN_JSON) || (piece->place->roles & ROLE_DEFINITION))
		return false;
	return ((piece->traits & TEXT_JSON) && (piece->place->roles & ROLE_TOOL_RESULT)) ||
	       holds_content(piece->place->key) || is_map_of_user(piece->place->up);
}

/* A part of an object is a member's name, with its value if that is a number. */
bool piece_is_keyword(const struct piece *piece)
{
	if (piece_is_content(piece))
		return false;
	return piece->traits & TEXT_IN_JSON ? is_token(piece->place->key) : is_keyword(piece->place->key, piece->bytes);
}

bool piece_is_syntax(const struct piece *piece)
{
	static const struct slice parsed[] = {SLICE_INIT("parameters"), SLICE_INIT("input_schema"),
		SLICE_INIT("output_schema"), SLICE_INIT("schema"), SLICE_INIT("definition"),
		SLICE_INIT("parametersJsonSchema"), SLICE_INIT("responseSchema"), SLICE_INIT("responseJsonSchema"),
		SLICE_INIT("thinkingConfig"), SLICE_INIT("toolConfig")};

	return piece_is_keyword(piece) || (piece->place && is_listed(piece->place->key, parsed, countof(parsed)));
}

static bool is_followed_by_colon(struct slice json, size_t at)
{
	while (++at < json.size && isspace((unsigned char)json.data[at]))
		continue;
	return at < json.size && json.data[at] == ':';
}

/* Moves `at` from a string's opening quote to its closing one, and returns what is between them. */
static struct slice take_string(struct slice json, size_t *at)
{
	const size_t begin = ++*at;

	while (*at + 1 < json.size && json.data[*at] != '"')
		*at += json.data[*at] == '\\' ? 2 : 1;
	return slice_of(json.data + begin, *at - begin);
}

static void unmark(struct slice json, uint8_t *marks, bool (*stays)(struct slice key, struct slice value))
{
	struct slice key = SLICE("");

	for (size_t at = 0; at < json.size; at++) {
		const size_t begin = at + 1;
		struct slice string;
		bool is_key;

		marks[at] = 0; /* A number has to stay one too. */
		if (json.data[at] != '"')
			continue;
		string = take_string(json, &at);
		is_key = is_followed_by_colon(json, at);
		key = is_key ? string : key;
		if (is_key ? is_token(string) : stays(key, string))
			memset(marks + begin, 0, string.size);
	}
}

void keywords_unmark(struct slice json, uint8_t *marks)
{
	unmark(json, marks, is_keyword);
}

static bool is_syntax(struct slice key, struct slice value)
{
	static const struct slice settings[] = {
		SLICE_INIT("$schema"), SLICE_INIT("format"), SLICE_INIT("mode"), SLICE_INIT("thinkingLevel")};

	return is_token(value) &&
	       (is_listed(key, identifiers, countof(identifiers)) || is_listed(key, settings, countof(settings)));
}

void keywords_unmark_syntax(struct slice json, uint8_t *marks)
{
	unmark(json, marks, is_syntax);
}

/* In `properties`, a member named enum or const is no constant but a property. */
void keywords_unmark_constants(struct slice json, uint8_t *marks)
{
	uint64_t in_properties = 0;             /* a bit for each open bracket, the innermost first */
	unsigned depth = 0, constant_depth = 0; /* The second is 0 outside a constant. */
	struct slice key = SLICE("");

	for (size_t at = 0; at < json.size; at++) {
		const char c = json.data[at];

		if (c == '"') {
			key = take_string(json, &at);
			if (constant_depth)
				memset(marks + at - key.size, 0, key.size);
		} else if (c == ':' && !constant_depth && !(in_properties & 1)) {
			constant_depth =
				slice_equal(key, SLICE("enum")) || slice_equal(key, SLICE("const")) ? depth : 0;
		} else if (c == '{' || c == '[') {
			in_properties =
				in_properties << 1 | (!(in_properties & 1) && slice_equal(key, SLICE("properties")));
			depth++;
		} else if (c == ',' || c == '}' || c == ']') {
			constant_depth = depth == constant_depth ? 0 : constant_depth;
			in_properties >>= c != ',';
			depth -= c != ',';
		}
	}
}
