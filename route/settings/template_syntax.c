/* Splits a template into its parts: see template_syntax.h. */
#include "route/settings/template_syntax.h"

/* True for a path such as "a.b", with no empty part. */
static bool is_path(struct slice path)
{
	char before = '.';

	for (size_t i = 0; i < path.size; i++) {
		if (path.data[i] == '.' && before == '.')
			return false;
		before = path.data[i];
	}
	return before != '.';
}

/* Parses the text between the braces, and sets *path to what follows "input". */
static bool read_place(struct slice inside, struct slice *path)
{
	struct slice name = SLICE("input");

	inside = slice_trim(inside);
	if (!slice_starts_with(inside, name))
		return false;
	*path = slice_after(inside, name.size);
	if (path->size == 0)
		return true;
	if (path->data[0] != '.')
		return false;
	*path = slice_after(*path, 1);
	return is_path(*path);
}

bool template_next_part(struct slice *rest, struct template_part *part)
{
	const char *open = memmem(rest->data, rest->size, "{{", 2), *close;
	size_t plain = open ? (size_t)(open - rest->data) : rest->size;
	struct slice inside;

	*part = (struct template_part){.filled = plain == 0, .text = slice_of(rest->data, plain)};
	if (!part->filled) {
		*rest = slice_after(*rest, plain);
		return true;
	}
	inside = slice_after(*rest, 2);
	close = memmem(inside.data, inside.size, "}}", 2);
	if (!close)
		return false;
	inside.size = (size_t)(close - inside.data);
	*rest = slice_after(*rest, inside.size + 4);
	return read_place(inside, &part->text);
}

bool template_check(struct slice text)
{
	struct template_part part;

	while (text.size)
		if (!template_next_part(&text, &part))
			return false;
	return true;
}
