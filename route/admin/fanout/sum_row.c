#include "route/admin/fanout/sum_row.h"

#include "core/json_write.h"

static bool is_number(const struct json_parser *json, json_ref value)
{
	return json_type(json, value) == JSON_INTEGER || json_type(json, value) == JSON_NUMBER;
}

static struct slice name_text(const struct json_parser *json, json_ref value)
{
	if (json_type(json, value) == JSON_NULL)
		return SLICE_NONE;
	return json_type(json, value) == JSON_STRING ? json_string(json, value) : json_raw(json, value);
}

static void print_name(const struct json_parser *json, json_ref value, bool csv, struct text *text)
{
	if (csv)
		csv_text(text, name_text(json, value));
	else
		text_append(text, json_key_raw(json, value), ":", json_raw(json, value));
	text_char(text, ',');
}

bool sum_row_read(struct sum_row *row, const struct json_parser *json, json_ref object, bool csv, struct text *texts)
{
	json_ref user_name = json_member(json, object, SLICE("user_name"));
	json_ref first = json_member(json, object, SLICE("first"));
	size_t start = texts->size;

	*row = (struct sum_row){0};
	if (json_type(json, object) != JSON_OBJECT)
		return false;
	for (json_ref at = json_first(json, object); at != JSON_NONE; at = json_next(json, at)) {
		if (at == user_name || at == first)
			continue;
		if (!is_number(json, at))
			print_name(json, at, csv, texts);
		else if (!figures_read(&row->figures, &row->present, json_key(json, at), json_raw(json, at)))
			return false;
	}
	row->names = slice_after(text_slice(texts), start);
	for (json_ref at = json_first(json, object); at != JSON_NONE; at = json_next(json, at)) {
		if (is_number(json, at) || at == user_name || at == first)
			continue;
		text_add(texts, name_text(json, at));
		text_char(texts, '\0');
	}
	row->order = slice_after(text_slice(texts), start + row->names.size);
	if (json_is(json, user_name, JSON_STRING)) {
		text_add(texts, json_string(json, user_name));
		row->user_name = slice_after(text_slice(texts), start + row->names.size + row->order.size);
	}
	if (first != JSON_NONE) {
		start = texts->size;
		text_add(texts, json_raw(json, first));
		row->first = slice_after(text_slice(texts), start);
	}
	return row->present && !texts->full;
}

int sum_row_compare(const struct sum_row *a, const struct sum_row *b)
{
	int order = slice_compare(a->order, b->order);

	return order ? order : slice_compare(b->names, a->names); /* null before "" */
}

struct slice sum_row_name(const struct sum_row *row, unsigned place)
{
	struct slice rest = row->order, name = SLICE_NONE;

	while (place--)
		name = rest.size ? slice_cut(&rest, '\0') : SLICE_NONE;
	return name;
}

/* If the nodes know different names of a person, the sum has the last in byte order. */
void sum_row_add(struct sum_row *sum, const struct sum_row *row)
{
	sum->present |= row->present;
	if (slice_compare(row->user_name, sum->user_name) > 0) /* the same choice at every node */
		sum->user_name = row->user_name;
	if (slice_starts_with(row->first, SLICE("{")) &&
		(!slice_starts_with(sum->first, SLICE("{")) || slice_compare(row->first, sum->first) < 0))
		sum->first = row->first;
	figures_add(&sum->figures, &row->figures);
}

void sum_row_print(const struct sum_row *row, bool csv, struct text *text)
{
	text_add(text, row->names);
	figures_print(&row->figures, csv ? FIGURES_OF_SPEND : row->present, csv, text);
	if (!csv && row->user_name.size)
		json_put_text(text, "user_name", row->user_name);
	if (!csv && row->first.size)
		text_add(json_put(text, "first"), row->first);
}
