/*
 * See headers.h. The marks of a tool are a sequence of texts that each end in NUL: for each mark the header's name, the
 * names of the properties that lead to it, and an empty text. A property's name is preceded by a dot.
 */
#include "proto/mcp/headers.h"

#include "core/base64.h"

#include <errno.h>

#define MARK SLICE("x-mcp-header")
#define PARAM_HEADER SLICE("Mcp-Param-")
#define ENCODED_BEGIN SLICE("=?base64?")
#define ENCODED_END SLICE("?=")

enum { HEADER_NAME_BYTES_MAX = 128, NUMBER_BYTES = 32, GROUP_BYTES = 3, GROUP_CHARACTERS = 4 };

/* ---- values ---- */

static bool looks_encoded(struct slice value)
{
	return value.size >= ENCODED_BEGIN.size + ENCODED_END.size && slice_starts_with(value, ENCODED_BEGIN) &&
	       slice_ends_with(value, ENCODED_END);
}

static bool needs_encoding(struct slice value)
{
	for (size_t i = 0; i < value.size; i++)
		if ((unsigned char)value.data[i] < ' ' || (unsigned char)value.data[i] > '~')
			return true;
	return slice_trim(value).size != value.size || looks_encoded(value);
}

static void write_value(struct text *head, struct slice value)
{
	if (needs_encoding(value)) {
		text_add(head, ENCODED_BEGIN);
		base64_encode(head, value);
		text_add(head, ENCODED_END);
	} else {
		text_add(head, value);
	}
	text_literal(head, "\r\n");
}

/* The value is encoded and not the header decoded, so only strict base64 agrees. */
static bool header_says(struct slice header, struct slice value)
{
	if (!looks_encoded(header))
		return header.data && slice_equal(header, value);
	header = slice_after(header, ENCODED_BEGIN.size);
	for (; value.size; value = slice_after(value, GROUP_BYTES)) {
		LOCAL_TEXT(code, GROUP_CHARACTERS);

		base64_encode(&code, slice_of(value.data, value.size < GROUP_BYTES ? value.size : GROUP_BYTES));
		if (!slice_starts_with(header, text_slice(&code)))
			return false;
		header = slice_after(header, GROUP_CHARACTERS);
	}
	return slice_equal(header, ENCODED_END);
}

/* ---- version, method and subject ---- */

static bool has_name_header(const struct mcp_request *request)
{
	return request->method == MCP_TOOLS_CALL || request->method == MCP_PROMPTS_GET ||
	       request->method == MCP_RESOURCES_READ;
}

void mcp_headers_write(struct text *head, const struct mcp_request *request, enum mcp_revision revision)
{
	text_append(head, "MCP-Protocol-Version: ", mcp_revision_name(revision), "\r\n");
	if (!request || mcp_is_legacy(revision))
		return;
	text_append(head, "Mcp-Method: ", mcp_methods[request->method].name, "\r\n");
	if (has_name_header(request)) {
		text_literal(head, "Mcp-Name: ");
		write_value(head, request->subject);
	}
}

bool mcp_headers_check(const struct http_head *head, const struct mcp_message *message,
	const struct mcp_request *request, struct mcp_error *error)
{
	struct slice problem;

	if (!slice_equal(http_header(head, SLICE("mcp-method")), message->method_name))
		problem = SLICE("The header Mcp-Method must repeat the request's `method`.");
	else if (has_name_header(request) && !header_says(http_header(head, SLICE("mcp-name")), request->subject))
		problem = SLICE("The header Mcp-Name must repeat `params.name` or `params.uri`.");
	else
		return true;
	*error = (struct mcp_error){.code = MCP_HEADER_MISMATCH, .message = problem};
	return false;
}

/* ---- the marks of a schema ---- */

struct mark_search {
	const struct json_parser *p;
	struct text *marks;
	struct slice path[MCP_MARK_DEPTH_MAX], names[MCP_MARKS_MAX];
	unsigned count;
};

static bool is_token(struct slice name)
{
	for (size_t i = 0; i < name.size; i++)
		if (name.data[i] <= ' ' || name.data[i] > '~' || strchr("\"(),/:;<=>?@[\\]{}", name.data[i]))
			return false;
	return name.size > 0 && name.size <= HEADER_NAME_BYTES_MAX;
}

static bool is_simple_type(struct slice type)
{
	return slice_equal(type, SLICE("string")) || slice_equal(type, SLICE("integer")) ||
	       slice_equal(type, SLICE("boolean"));
}

static const char *add_mark(struct mark_search *search, json_ref schema, struct slice name, unsigned depth)
{
	if (!is_token(name))
		return "an x-mcp-header is no valid header name of at most 128 bytes";
	if (!is_simple_type(mcp_string(search->p, schema, SLICE("type"))))
		return "an x-mcp-header marks a property that is no string, integer or boolean";
	if (depth > MCP_MARK_DEPTH_MAX || search->count == MCP_MARKS_MAX)
		return "it has more than 32 x-mcp-header marks, or one more than 8 properties deep";
	for (unsigned i = 0; i < search->count; i++)
		if (slice_equal_nocase(name, search->names[i]))
			return "two x-mcp-header marks name the same header";
	search->names[search->count++] = name;
	text_add(search->marks, name);
	for (unsigned i = 0; i < depth; i++) {
		if (slice_contains(search->path[i], slice_of("", 1)))
			return "an x-mcp-header marks a property whose name holds a NUL";
		text_append(search->marks, SLICE("\0."), search->path[i]);
	}
	text_add(search->marks, SLICE("\0\0"));
	return search->marks->full ? "the names that lead to its x-mcp-header marks are too long" : NULL;
}

/* These keywords hold data and no schema. */
static bool holds_data(struct slice key)
{
	return slice_equal(key, SLICE("default")) || slice_equal(key, SLICE("const")) ||
	       slice_equal(key, SLICE("enum")) || slice_equal(key, SLICE("examples"));
}

static bool holds_mark(const struct json_parser *p, json_ref value)
{
	if (mcp_string(p, value, MARK).data)
		return true;
	for (json_ref child = json_first(p, value); child != JSON_NONE; child = json_next(p, child))
		if (!holds_data(json_key(p, child)) && holds_mark(p, child))
			return true;
	return false;
}

static const char *search_schema(struct mark_search *search, json_ref schema, unsigned depth);

static const char *search_properties(struct mark_search *search, json_ref properties, unsigned depth)
{
	const struct json_parser *p = search->p;
	const char *problem = NULL;

	for (json_ref child = json_first(p, properties); child != JSON_NONE && !problem; child = json_next(p, child)) {
		if (depth < MCP_MARK_DEPTH_MAX)
			search->path[depth] = json_key(p, child);
		problem = search_schema(search, child, depth + 1);
	}
	return problem;
}

static const char *search_schema(struct mark_search *search, json_ref schema, unsigned depth)
{
	const struct json_parser *p = search->p;
	const char *problem = NULL;

	if (!json_is(p, schema, JSON_OBJECT))
		return NULL;
	for (json_ref child = json_first(p, schema); child != JSON_NONE && !problem; child = json_next(p, child)) {
		struct slice key = json_key(p, child);

		if (slice_equal(key, MARK) && depth)
			problem = add_mark(search, schema, json_string(p, child), depth);
		else if (slice_equal(key, SLICE("properties")) && json_type(p, child) == JSON_OBJECT)
			problem = search_properties(search, child, depth);
		else if (slice_equal(key, MARK) || (!holds_data(key) && holds_mark(p, child)))
			problem = "an x-mcp-header is not reached through `properties` alone";
	}
	return problem;
}

const char *mcp_marks_read(const struct json_parser *p, json_ref input_schema, struct text *marks)
{
	return search_schema(&(struct mark_search){.p = p, .marks = marks}, input_schema, 0);
}

/* ---- the arguments that they mark ---- */

struct marked {
	struct slice header; /* after "Mcp-Param-" */
	struct slice value;  /* NULL data: the argument is absent, or of a type that no header carries */
	bool is_number;
	bool is_other; /* it has such a type, which the server will refuse */
	char digits[NUMBER_BYTES];
};

static void read_argument(const struct json_parser *p, json_ref argument, struct marked *marked)
{
	struct text digits = text_over(marked->digits, sizeof(marked->digits));
	int64_t integer;

	marked->is_number = json_integer(p, argument, &integer);
	if (marked->is_number) {
		text_i64(&digits, integer);
		marked->value = text_slice(&digits);
	} else if (json_type(p, argument) == JSON_TRUE || json_type(p, argument) == JSON_FALSE) {
		marked->value = json_raw(p, argument);
	} else {
		marked->value = json_string(p, argument);
		marked->is_other = !marked->value.data && json_type(p, argument) != JSON_NULL;
	}
}

static bool next_marked(struct slice *marks, const struct json_parser *p, json_ref argument, struct marked *marked)
{
	if (!marks->size)
		return false;
	*marked = (struct marked){.header = slice_cut(marks, '\0')};
	for (struct slice name = slice_cut(marks, '\0'); name.size; name = slice_cut(marks, '\0'))
		argument = json_member(p, argument, slice_after(name, 1));
	if (argument != JSON_NONE)
		read_argument(p, argument, marked);
	return true;
}

struct slice mcp_param_headers_write(
	struct arena *arena, struct slice marks, const struct json_parser *p, json_ref arguments)
{
	enum { LINE_BYTES = 32 + HEADER_NAME_BYTES_MAX };
	struct text lines = {0};
	struct marked marked;

	while (next_marked(&marks, p, arguments, &marked)) {
		if (!marked.value.data)
			continue;
		if (!arena_text_reserve(arena, &lines, LINE_BYTES + 2 * marked.value.size))
			return SLICE_NONE;
		text_append(&lines, PARAM_HEADER, marked.header, ": ");
		write_value(&lines, marked.value);
	}
	return lines.size ? text_slice(&lines) : SLICE("");
}

static struct slice without_zero_fraction(struct slice number)
{
	struct slice fraction = number, whole = slice_cut(&fraction, '.');

	while (slice_starts_with(fraction, SLICE("0")))
		fraction = slice_after(fraction, 1);
	return fraction.size ? number : whole;
}

int mcp_param_headers_check(struct arena *arena, const struct http_head *head, struct slice marks,
	const struct json_parser *p, json_ref arguments, struct mcp_error *error)
{
	struct marked marked;

	while (next_marked(&marks, p, arguments, &marked)) {
		char memory[16 + HEADER_NAME_BYTES_MAX];
		struct text name = text_over(memory, sizeof(memory)), message;
		struct slice header;

		text_append(&name, PARAM_HEADER, marked.header);
		header = http_header(head, text_slice(&name));
		if (marked.is_number)
			header = without_zero_fraction(header);
		if (marked.value.data ? header_says(header, marked.value) : !header.data || marked.is_other)
			continue;
		message = arena_text(arena, 2 * sizeof(memory));
		text_append(&message, "The header ", text_slice(&name));
		text_literal(&message, " must repeat the argument that the tool's schema marks for it.");
		*error = (struct mcp_error){.code = MCP_HEADER_MISMATCH, .message = text_slice(&message)};
		return message.full ? -ENOMEM : -EINVAL;
	}
	return 0;
}
