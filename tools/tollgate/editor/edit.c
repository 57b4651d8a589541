/* A job's body and its response: see edit.h. */
#include "tools/tollgate/editor/edit.h"

#include <stdarg.h>
#include <stdio.h>

const char *edit_print(struct edit *edit, const char *format, ...)
{
	char line[2 * PATH_MAX], *copy;
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	copy = config_copy(&edit->memory, slice_of_string(line));
	return copy ? copy : "";
}

struct text edit_text(struct edit *edit, size_t capacity)
{
	return config_text(&edit->memory, capacity);
}

void edit_answer(struct edit *edit, const struct text *json)
{
	reload_job_answer(edit->job, json->full || edit->memory.failed ? SLICE_NONE : text_slice(json));
}

static bool check_member(struct edit *edit, json_ref member, const char *const *fields)
{
	struct slice name = json_key(edit->body, member);
	enum json_type type = json_type(edit->body, member);

	if (!slice_is_among(name, fields))
		reload_job_refuse(edit->job, 400, SLICE("unknown_field"), "Remove this field.", name);
	else if (type != JSON_STRING && type != JSON_NULL && !slice_equal(name, SLICE("changes"))) /* the only list */
		reload_job_refuse(edit->job, 400, SLICE("invalid_type"), "This field has to be a string.", name);
	else
		return true;
	return false;
}

bool edit_read_body(struct edit *edit, const char *const *fields)
{
	edit->body = json_parser_open(RELOAD_BODY_BYTES);
	if (!edit->body) {
		reload_job_answer(edit->job, SLICE_NONE);
		return false;
	}
	if (json_try_parse(edit->body, reload_job_order(edit->job)->body) || json_type(edit->body, 0) != JSON_OBJECT) {
		reload_job_refuse(edit->job, 400, SLICE("invalid_json"),
			edit_print(edit, "Send a JSON object with '%s'.", *fields), SLICE_NONE);
		return false;
	}
	for (json_ref member = json_first(edit->body, 0); member != JSON_NONE; member = json_next(edit->body, member))
		if (!check_member(edit, member, fields))
			return false;
	return true;
}

struct slice edit_field(const struct edit *edit, const char *name)
{
	json_ref value = json_member(edit->body, 0, slice_of_string(name));

	return json_is(edit->body, value, JSON_STRING) ? json_string(edit->body, value) : SLICE_NONE;
}

bool edit_requires(struct edit *edit, const char *name)
{
	if (edit_field(edit, name).size)
		return true;
	reload_job_refuse(edit->job, 400, SLICE("missing_field"), edit_print(edit, "'%s' is required.", name),
		slice_of_string(name));
	return false;
}
