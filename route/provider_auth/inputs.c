/* Variables, files and documents, as the sources read them: see source.h. */
#include "route/provider_auth/source.h"

#include "core/buffer.h"
#include "route/settings/small_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

static char *or_empty(struct token_exchange *exchange, char *text)
{
	if (text)
		return text;
	token_exchange_fail(exchange, "out of memory");
	return (char *)(uintptr_t)"";
}

char *token_exchange_copy(struct token_exchange *exchange, struct slice text)
{
	return or_empty(exchange, config_copy(&exchange->memory, text));
}

char *token_exchange_print(struct token_exchange *exchange, const char *format, ...)
{
	va_list arguments;
	char *text;
	int bytes;

	va_start(arguments, format);
	bytes = vsnprintf(NULL, 0, format, arguments);
	va_end(arguments);
	text = bytes < 0 ? NULL : config_alloc(&exchange->memory, (size_t)bytes + 1, 1);
	if (text) {
		va_start(arguments, format);
		vsnprintf(text, (size_t)bytes + 1, format, arguments);
		va_end(arguments);
	}
	return or_empty(exchange, text);
}

/* A NUL follows whatever is written. */
struct text token_exchange_text(struct token_exchange *exchange, size_t capacity)
{
	char *memory = config_alloc(&exchange->memory, capacity + 1, 1);

	return text_over(or_empty(exchange, memory), memory ? capacity : 0);
}

char *token_exchange_without_slash(struct token_exchange *exchange, const char *url)
{
	struct slice text = slice_of_string(url);

	while (slice_ends_with(text, SLICE("/")))
		text.size--;
	return token_exchange_copy(exchange, text);
}

const char *token_exchange_setting(struct token_exchange *exchange, const char *own, const char *variable)
{
	const char *value = own ? own : exchange->host->variable(exchange->host, variable);

	return value && *value ? value : NULL;
}

const char *token_exchange_in_home(struct token_exchange *exchange, const char *path)
{
	const char *home = token_exchange_setting(exchange, NULL, "HOME");

	return home ? token_exchange_print(exchange, "%s/%s", home, path) : NULL;
}

static const char *file_error(int rc)
{
	if (rc == -ESPIPE)
		return "it is not a regular file";
	return rc == -EAGAIN ? "it changed while it was read" : strerror(-rc);
}

struct slice token_exchange_file(struct token_exchange *exchange, const char *what, const char *path)
{
	struct slice content = SLICE_NONE;
	int rc = path ? exchange->host->read_file(exchange->host, path, &exchange->memory, &content) : -ENOENT;

	if (rc == 0)
		return small_file_without_mark(content);
	/* A key, or a key file's content, is easily put where the path belongs. So only a likely path is quoted. */
	if (path && (strpbrk(path, "{\n") || rc == -ENAMETOOLONG))
		token_exchange_fail(
			exchange, "%s is not a path (expected the name of a file)", what ? what : "a variable");
	else if (what || !small_file_is_absent(rc))
		token_exchange_fail(exchange, "%s%s cannot be read: %s", what ? what : "the file",
			path && strchr(path, '/') ? token_exchange_print(exchange, " %s", path) : "", file_error(rc));
	return SLICE_NONE;
}

char *token_exchange_line(struct token_exchange *exchange, const char *what, struct slice text)
{
	while (text.size && isspace((unsigned char)text.data[text.size - 1]))
		text.size--;
	while (text.size && isspace((unsigned char)text.data[0]))
		text = slice_after(text, 1);
	if (!text.size)
		token_exchange_fail(exchange, "%s is empty", what);
	for (size_t i = 0; i < text.size; i++) {
		if ((unsigned char)text.data[i] >= ' ' && (unsigned char)text.data[i] <= '~')
			continue;
		token_exchange_fail(
			exchange, "%s has a line end or another unusual character (expected one line of ASCII)", what);
		return token_exchange_copy(exchange, SLICE(""));
	}
	return token_exchange_copy(exchange, text);
}

char *token_exchange_file_line(struct token_exchange *exchange, const char *what, const char *path)
{
	return token_exchange_line(exchange, token_exchange_print(exchange, "%s %s", what, path),
		token_exchange_file(exchange, what, path));
}

bool token_exchange_try_parse(struct token_exchange *exchange, struct slice document)
{
	struct text padded;

	if (!exchange->json)
		exchange->json = json_parser_open(TOKEN_EXCHANGE_DOCUMENT_BYTES_MAX);
	if (!exchange->json || document.size > TOKEN_EXCHANGE_DOCUMENT_BYTES_MAX)
		return false;
	padded = token_exchange_text(exchange, document.size + BUFFER_PADDING_BYTES);
	text_add(&padded, document);
	return padded.capacity && json_try_parse(exchange->json, text_slice(&padded)) == 0;
}

bool token_exchange_parse(struct token_exchange *exchange, const char *what, struct slice document)
{
	if (!token_exchange_try_parse(exchange, document) || json_type(exchange->json, 0) != JSON_OBJECT)
		token_exchange_fail(exchange, "%s is not a JSON object", what);
	return !token_exchange_failed(exchange);
}

json_ref token_exchange_child(const struct token_exchange *exchange, json_ref object, const char *name)
{
	return object == JSON_NONE ? JSON_NONE : json_member(exchange->json, object, slice_of_string(name));
}

char *token_exchange_member(struct token_exchange *exchange, json_ref object, const char *name)
{
	json_ref value = token_exchange_child(exchange, object, name);
	struct slice text =
		json_is(exchange->json, value, JSON_STRING) ? json_string(exchange->json, value) : SLICE_NONE;

	return text.size && !memchr(text.data, '\0', text.size) ? token_exchange_copy(exchange, text) : NULL;
}

/* STS's values are Base64, names and times, which need no entity. */
struct slice token_exchange_element(struct token_exchange *exchange, struct slice xml, const char *name)
{
	struct slice tag = slice_of_string(token_exchange_print(exchange, "<%s>", name)), text;
	const char *at = xml.size ? memmem(xml.data, xml.size, tag.data, tag.size) : NULL;

	if (!at)
		return SLICE_NONE;
	xml = slice_after(xml, (size_t)(at - xml.data) + tag.size);
	text = slice_cut(&xml, '<');
	return slice_starts_with(xml, slice_after(slice_of_string(token_exchange_print(exchange, "</%s>", name)), 1))
		       ? text
		       : SLICE_NONE;
}
