#include "tools/generate/reference/errors.h"

#include "route/admin/openapi/error_codes.h"

/* Prints one row for a code and those after it that share its advice, and returns how many these are. */
static size_t print_advice(struct text *page, const struct error_code *codes, size_t count_left)
{
	size_t count = 1;

	text_append(page, "| `", slice_of_string(codes->code), "`");
	for (; count < count_left && !codes[count].advice; count++)
		text_append(page, ", `", slice_of_string(codes[count].code), "`");
	text_append(page, " | ", slice_of_string(codes->status), " | ", slice_of_string(codes->advice), " |\n");
	return count;
}

void errors_print(struct text *page)
{
	for (const struct error_section *section = error_sections; section->heading; section++) {
		text_append(page, "\n### ", slice_of_string(section->heading), "\n\n");
		if (section->preface)
			text_append(page, slice_of_string(section->preface), "\n\n");
		text_append(page, "| Code | Status | What to do |\n|---|---|---|\n");
		for (size_t at = 0; at < section->code_count;)
			at += print_advice(page, &section->codes[at], section->code_count - at);
	}
	text_append(page, "\n");
}
