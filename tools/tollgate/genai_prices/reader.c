/* Checks the types of values, and reports wrong and unusable ones: see reader.h. */
#include "tools/tollgate/genai_prices/reader.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/param.h>

enum { QUOTED_BYTES_MAX = 60 };

bool genai_refuse(struct genai_reader *reader, json_ref value, const char *what, const char *expected)
{
	struct slice found = value == JSON_NONE ? SLICE("missing") : json_raw(reader->json, value);
	char *error = reader->conversion->error;

	if (!*error)
		snprintf(error, GENAI_ERROR_BYTES, "%s%s%s is %.*s%s (expected %s)", reader->place,
			*reader->place ? ": " : "", what, (int)MIN(found.size, QUOTED_BYTES_MAX), found.data,
			found.size > QUOTED_BYTES_MAX ? "..." : "", expected);
	return false;
}

/* Adds " PLACE" to the line that has a newline at `end`. Skips a repeat of the last place. */
static void add_place(struct text *unused, char *end, const char *place)
{
	const size_t offset = (size_t)(end - unused->data), rest = unused->size - offset, size = strlen(place);

	if (slice_ends_with(slice_of(unused->data, offset), slice_of_string(place)))
		return;
	text_append(unused, " ", place);
	if (unused->full)
		return;
	memmove(end + 1 + size, end, rest);
	*end = ' ';
	memcpy(end + 1, place, size);
}

/* A cause may quote indented data. Each run of white space becomes one space. */
static void join_lines(char *text)
{
	char *end = text;

	for (const char *c = text; *c; c++) {
		if (!isspace((unsigned char)*c))
			*end++ = *c;
		else if (!isspace((unsigned char)c[1]))
			*end++ = ' ';
	}
	*end = '\0';
}

bool genai_cannot_use(struct genai_reader *reader, const char *format, ...)
{
	struct text *unused = &reader->conversion->unused;
	char cause[256], *line;
	va_list arguments;

	if (reader->quiet)
		return false;
	va_start(arguments, format);
	vsnprintf(cause, sizeof(cause), format, arguments);
	va_end(arguments);
	join_lines(cause);
	line = memmem(unused->data, unused->size, cause, strlen(cause));
	if (!line) {
		line = unused->data + unused->size;
		text_append(unused, cause, ":\n");
	}
	if (!unused->full)
		add_place(unused, rawmemchr(line, '\n'), reader->place);
	return false;
}

bool genai_expect(struct genai_reader *reader, json_ref value, enum json_type type, const char *what)
{
	static const char *const names[] = {
		[JSON_STRING] = "a string", [JSON_ARRAY] = "a list", [JSON_OBJECT] = "an object"};

	return (value != JSON_NONE && json_type(reader->json, value) == type) ||
	       genai_refuse(reader, value, what, names[type]);
}

json_ref genai_member(const struct genai_reader *reader, json_ref object, const char *name)
{
	json_ref value = object == JSON_NONE ? JSON_NONE : json_member(reader->json, object, slice_of_string(name));

	return value != JSON_NONE && json_type(reader->json, value) == JSON_NULL ? JSON_NONE : value;
}

bool genai_read_count(struct genai_reader *reader, json_ref value, const char *what, int64_t *count)
{
	return (value != JSON_NONE && json_integer(reader->json, value, count) && *count >= 0 && *count <= INT32_MAX) ||
	       genai_refuse(reader, value, what, "a whole number from 0 to 2147483647");
}
