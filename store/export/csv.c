#include "store/export/csv.h"

/* Some spreadsheets trim a cell before they look at it. */
static bool looks_like_formula(struct slice value)
{
	while (slice_starts_with(value, SLICE(" ")))
		value = slice_after(value, 1);
	return value.size && ((unsigned char)value.data[0] < ' ' || strchr("=+-@", value.data[0]));
}

void csv_text(struct text *csv, struct slice value)
{
	text_string(csv, looks_like_formula(value) ? "\"'" : "\"");
	while (value.size) {
		unsigned char first = (unsigned char)value.data[0];
		size_t bytes = first < 0x80 ? first != 0 : text_utf8_bytes(value.data, value.size);

		if (first == '"')
			text_char(csv, '"');
		text_add(csv, bytes ? slice_of(value.data, bytes) : SLICE("\uFFFD"));
		value = slice_after(value, bytes ? bytes : 1);
	}
	text_char(csv, '"');
}

void csv_add_name(struct text *csv, struct namer namer, struct slice id)
{
	text_char(csv, ',');
	csv_text(csv, namer.name_of && id.size ? namer.name_of(namer.context, id) : SLICE_NONE);
}
