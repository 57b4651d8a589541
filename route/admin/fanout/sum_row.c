#include "route/admin/fanout/sum_row.h"

#include "core/json_write.h"

enum { USD_DIGITS = 9 };

static const char *figure_name(unsigned figure)
{
	static const char *const names[FIGURES] = {"requests", "prompt_tokens", "completion_tokens",
		"spend_usd", [FIGURE_SAVINGS] = "savings_usd", "errors", "deleted", "cached_tokens",
		"cache_write_tokens", "prompt_cache_miss_usd"};

	return names[figure] ? names[figure] : savings_parts[figure - FIGURE_SAVINGS_PARTS].field;
}

static bool is_usd(unsigned figure)
{
	return (figure >= FIGURE_SPEND && figure <= FIGURE_SAVINGS) || figure == FIGURE_MISS;
}

/* Parses the digits directly, since a double loses nano-USD above 9 million USD. */
static bool read_scaled(struct slice text, size_t scale, int64_t *value)
{
	bool negative = slice_starts_with(text, SLICE("-"));
	struct slice fraction = slice_after(text, negative), whole = slice_cut(&fraction, '.');

	if (!fraction.data)
		fraction = SLICE("");
	*value = 0;
	for (size_t i = 0; i < whole.size + scale; i++) {
		struct slice rest = i < whole.size ? slice_after(whole, i) : slice_after(fraction, i - whole.size);
		int digit = rest.size ? rest.data[0] - '0' : 0;

		if (digit < 0 || digit > 9 || __builtin_mul_overflow(*value, 10, value) ||
			__builtin_add_overflow(*value, negative ? -digit : digit, value))
			return false;
	}
	return fraction.size <= scale;
}

static bool read_figure(struct sum_row *row, struct slice name, struct slice number)
{
	for (unsigned i = 0; i < FIGURES; i++) {
		if (!slice_equal(name, slice_of_string(figure_name(i))))
			continue;
		row->present |= 1u << i;
		return read_scaled(number, is_usd(i) ? USD_DIGITS : 0, &row->figures[i]);
	}
	return true;
}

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

/* A node of release 0.1.1 counts only what the cache saved, and leaves that out if it is zero. */
static void complete_savings(struct sum_row *row)
{
	if (!(row->present >> FIGURE_SPEND & 1) || row->present >> FIGURE_SAVINGS & 1)
		return;
	row->figures[FIGURE_SAVINGS] = row->figures[FIGURE_SAVINGS_PARTS + SAVINGS_CACHE];
	for (unsigned i = FIGURE_SAVINGS_PARTS; i <= FIGURE_SAVINGS; i++)
		row->present |= 1u << i;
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
		else if (!read_figure(row, json_key(json, at), json_raw(json, at)))
			return false;
	}
	complete_savings(row);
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

void sum_row_add(struct sum_row *sum, const struct sum_row *row)
{
	sum->present |= row->present;
	if (slice_compare(row->user_name, sum->user_name) > 0) /* the same choice at every node */
		sum->user_name = row->user_name;
	if (slice_starts_with(row->first, SLICE("{")) &&
		(!slice_starts_with(sum->first, SLICE("{")) || slice_compare(row->first, sum->first) < 0))
		sum->first = row->first;
	for (unsigned i = 0; i < FIGURES; i++)
		if (__builtin_add_overflow(sum->figures[i], row->figures[i], &sum->figures[i]))
			sum->figures[i] = row->figures[i] < 0 ? INT64_MIN : INT64_MAX;
}

void sum_row_negate(struct sum_row *row)
{
	for (unsigned i = 0; i < FIGURES; i++)
		row->figures[i] = (int64_t) - (uint64_t)row->figures[i];
}

void sum_row_print(const struct sum_row *row, bool csv, struct text *text)
{
	const char *comma = "";

	text_add(text, row->names);
	for (unsigned i = 0; i < FIGURES; i++) {
		if (csv ? i > FIGURE_SAVINGS : !(row->present >> i & 1))
			continue;
		text_string(text, comma);
		comma = ",";
		if (!csv)
			text_append(text, QUOTED(slice_of_string(figure_name(i))), ":");
		(is_usd(i) ? text_usd : text_i64)(text, row->figures[i]);
	}
	if (!csv && row->user_name.size)
		json_put_text(text, "user_name", row->user_name);
	if (!csv && row->first.size)
		text_add(json_put(text, "first"), row->first);
}

void sum_row_print_cache(const struct sum_row *row, struct text *csv)
{
	for (unsigned i = FIGURE_CACHED_TOKENS; i <= FIGURE_MISS; i++) {
		text_char(csv, ',');
		(is_usd(i) ? text_usd : text_i64)(csv, row->figures[i]);
	}
}

void sum_row_print_user_name(const struct sum_row *row, struct text *csv)
{
	text_char(csv, ',');
	csv_text(csv, row->user_name);
}
