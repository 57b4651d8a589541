/* Variables, files and documents, as the sources read them: see source.h. */
#include "route/identity/source.h"

#include "core/buffer.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

static char *or_empty(struct signin *signin, char *text)
{
	if (text)
		return text;
	signin_fail(signin, "out of memory");
	return (char *)(uintptr_t) "";
}

char *signin_copy(struct signin *signin, struct slice text)
{
	return or_empty(signin, config_copy(&signin->memory, text));
}

char *signin_print(struct signin *signin, const char *format, ...)
{
	va_list arguments;
	char *text;
	int bytes;

	va_start(arguments, format);
	bytes = vsnprintf(NULL, 0, format, arguments);
	va_end(arguments);
	text = bytes < 0 ? NULL : config_alloc(&signin->memory, (size_t)bytes + 1, 1);
	if (text) {
		va_start(arguments, format);
		vsnprintf(text, (size_t)bytes + 1, format, arguments);
		va_end(arguments);
	}
	return or_empty(signin, text);
}

/* A NUL follows whatever is written. */
struct text signin_text(struct signin *signin, size_t capacity)
{
	char *memory = config_alloc(&signin->memory, capacity + 1, 1);

	return text_over(or_empty(signin, memory), memory ? capacity : 0);
}

char *signin_without_slash(struct signin *signin, const char *url)
{
	struct slice text = slice_of_string(url);

	while (slice_ends_with(text, SLICE("/")))
		text.size--;
	return signin_copy(signin, text);
}

const char *signin_setting(struct signin *signin, const char *own, const char *variable)
{
	const char *value = own ? own : signin->host->variable(signin->host, variable);

	return value && *value ? value : NULL;
}

const char *signin_in_home(struct signin *signin, const char *path)
{
	const char *home = signin_setting(signin, NULL, "HOME");

	return home ? signin_print(signin, "%s/%s", home, path) : NULL;
}

/* A service may not be allowed into its home, which then holds nothing for it. */
static bool means_absent(int rc)
{
	return rc == -ENOENT || rc == -ENOTDIR || rc == -EACCES || rc == -ESPIPE;
}

static const char *file_error(int rc)
{
	if (rc == -ESPIPE)
		return "it is not a regular file";
	return rc == -EAGAIN ? "it changed while it was read" : strerror(-rc);
}

struct slice signin_file(struct signin *signin, const char *what, const char *path)
{
	struct slice content = SLICE_NONE;
	int rc = path ? signin->host->read_file(signin->host, path, &signin->memory, &content) : -ENOENT;

	if (rc == 0)
		return slice_starts_with(content, SLICE("\xef\xbb\xbf")) ? slice_after(content, 3) : content;
	/* A key, or a key file's content, is easily put where the path belongs. So only a likely path is quoted. */
	if (path && (strpbrk(path, "{\n") || rc == -ENAMETOOLONG))
		signin_fail(signin, "%s is not a path (expected the name of a file)", what ? what : "a variable");
	else if (what || !means_absent(rc))
		signin_fail(signin, "%s%s cannot be read: %s", what ? what : "the file",
			path && strchr(path, '/') ? signin_print(signin, " %s", path) : "", file_error(rc));
	return SLICE_NONE;
}

char *signin_line(struct signin *signin, const char *what, struct slice text)
{
	while (text.size && isspace((unsigned char)text.data[text.size - 1]))
		text.size--;
	while (text.size && isspace((unsigned char)text.data[0]))
		text = slice_after(text, 1);
	if (!text.size)
		signin_fail(signin, "%s is empty", what);
	for (size_t i = 0; i < text.size; i++) {
		if ((unsigned char)text.data[i] >= ' ' && (unsigned char)text.data[i] <= '~')
			continue;
		signin_fail(
			signin, "%s has a line end or another unusual character (expected one line of ASCII)", what);
		return signin_copy(signin, SLICE(""));
	}
	return signin_copy(signin, text);
}

char *signin_file_line(struct signin *signin, const char *what, const char *path)
{
	return signin_line(signin, signin_print(signin, "%s %s", what, path), signin_file(signin, what, path));
}

bool signin_try_parse(struct signin *signin, struct slice document)
{
	struct json_error error;
	struct text padded;

	if (!signin->json)
		signin->json = json_parser_open(SIGNIN_DOCUMENT_BYTES_MAX);
	if (!signin->json || document.size > SIGNIN_DOCUMENT_BYTES_MAX)
		return false;
	padded = signin_text(signin, document.size + BUFFER_PADDING_BYTES);
	text_add(&padded, document);
	return padded.capacity && json_parse(signin->json, text_slice(&padded), &error) == 0;
}

bool signin_parse(struct signin *signin, const char *what, struct slice document)
{
	if (!signin_try_parse(signin, document) || json_type(signin->json, 0) != JSON_OBJECT)
		signin_fail(signin, "%s is not a JSON object", what);
	return !signin_failed(signin);
}

json_ref signin_child(const struct signin *signin, json_ref object, const char *name)
{
	return object == JSON_NONE ? JSON_NONE : json_member(signin->json, object, slice_of_string(name));
}

char *signin_member(struct signin *signin, json_ref object, const char *name)
{
	json_ref value = signin_child(signin, object, name);
	struct slice text = json_is(signin->json, value, JSON_STRING) ? json_string(signin->json, value) : SLICE_NONE;

	return text.size && !memchr(text.data, '\0', text.size) ? signin_copy(signin, text) : NULL;
}

/* STS's values are Base64, names and times, which need no entity. */
struct slice signin_element(struct signin *signin, struct slice xml, const char *name)
{
	struct slice tag = slice_of_string(signin_print(signin, "<%s>", name)), text;
	const char *at = xml.size ? memmem(xml.data, xml.size, tag.data, tag.size) : NULL;

	if (!at)
		return SLICE_NONE;
	xml = slice_after(xml, (size_t)(at - xml.data) + tag.size);
	text = slice_cut(&xml, '<');
	return slice_starts_with(xml, slice_after(slice_of_string(signin_print(signin, "</%s>", name)), 1))
		       ? text
		       : SLICE_NONE;
}
