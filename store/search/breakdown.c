/* Sums of receipts by one dimension or two. A receipt is in the group of each of its tags, and once in the total. */
#include "store/search/search.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/clock.h"
#include "core/json_write.h"
#include "store/export/csv.h"
#include "store/export/spend_row.h"

enum { SHORTCUTS = 4096, DAY_TEXT_BYTES = 10, HOUR_TEXT_BYTES = 13, ROW_BYTES = 16 * DIMENSION_VALUE_BYTES };

struct group {
	struct counter sum;
	struct slice name; /* both names with a NUL between; set for printing */
};

struct breakdown {
	struct names names;
	struct group *groups; /* indexed by the name's number minus one */
	struct counter total;
	const struct column *prompt, *completion, *cost;
	/* The parts of the savings that are not zero throughout the current segment. Most are. */
	struct part_column {
		enum savings_part part;
		const uint64_t *values;
	} parts[SAVINGS_PARTS];
	unsigned part_count;
	/* Caches the group of a pair of values in the current columns, to avoid comparing texts. */
	struct shortcut {
		uint32_t first, second, number;
	} shortcuts[SHORTCUTS];
};

/* One side of a pair, in the current segment. */
struct axis {
	const struct column *column; /* NULL if every row has `value` */
	uint32_t value;
	uint64_t unit_ns; /* 0 unless the axis is a time */
	bool skips_empty; /* set for every tag column but the first */
};

static int begin(struct search *search)
{
	struct breakdown *breakdown = search->state;

	breakdown->groups = malloc(STORE_GROUPS_MAX * sizeof(*breakdown->groups));
	return breakdown->groups ? 0 : -ENOMEM;
}

static void end(struct search *search)
{
	struct breakdown *breakdown = search->state;

	names_clear(&breakdown->names);
	free(breakdown->groups);
}

/* Returns the number of axes. */
static unsigned open_axes(struct search *search, enum dimension dimension, struct axis axes[static RECEIPT_TAGS_MAX])
{
	unsigned count = dimension == DIMENSION_TAG ? search->segment.tag_columns : 1;

	*axes = (struct axis){0};
	for (unsigned i = 0; dimension < FILTER_DIMENSIONS && i < count; i++)
		axes[i] = (struct axis){.column = search_column(search, dimension + i), .skips_empty = i > 0};
	if (dimension == DIMENSION_DAY || dimension == DIMENSION_HOUR) {
		axes->unit_ns = dimension == DIMENSION_DAY ? NS_PER_DAY : NS_PER_DAY / 24;
		axes->value = (uint32_t)(search->segment.oldest_ns / axes->unit_ns);
		if (axes->value != search->segment.newest_ns / axes->unit_ns)
			axes->column = search_column(search, COLUMN_WALL_NS);
	}
	return count;
}

static uint32_t value_at(struct axis axis, size_t row)
{
	if (!axis.column)
		return axis.value;
	return (uint32_t)(axis.unit_ns ? axis.column->values[row] / axis.unit_ns : axis.column->values[row]);
}

static void add_name(struct axis axis, uint32_t value, struct text *name)
{
	char memory[64];
	struct text time = text_over(memory, sizeof(memory));

	if (axis.unit_ns) {
		text_rfc3339(&time, value * axis.unit_ns);
		text_add(name, slice_of(memory, axis.unit_ns == NS_PER_DAY ? DAY_TEXT_BYTES : HOUR_TEXT_BYTES));
	} else if (axis.column && value <= axis.column->name_count) {
		text_add(name, axis.column->names[value]);
	}
}

static int find_group(struct breakdown *breakdown, struct axis first, struct axis second, struct shortcut *pair)
{
	char memory[2 * DIMENSION_VALUE_BYTES + 1];
	struct text name = text_over(memory, sizeof(memory));
	uint32_t count = breakdown->names.count;
	int number;

	add_name(first, pair->first, &name);
	text_char(&name, '\0');
	add_name(second, pair->second, &name);
	number = name.full ? -EBADMSG : names_add(&breakdown->names, text_slice(&name));
	if (number < 0)
		return number;
	if (number > STORE_GROUPS_MAX)
		return -E2BIG;
	pair->number = (uint32_t)number;
	if (pair->number > count)
		breakdown->groups[count].sum = (struct counter){0};
	return 0;
}

static inline void add_row(const struct breakdown *breakdown, size_t row, struct counter *restrict sum)
{
	sum->receipts++;
	sum->prompt_tokens += breakdown->prompt->values[row];
	sum->completion_tokens += breakdown->completion->values[row];
	sum->spend_nusd = add_nusd(sum->spend_nusd, (int64_t)breakdown->cost->values[row]);
	for (const struct part_column *at = breakdown->parts; at < breakdown->parts + breakdown->part_count; at++)
		sum->savings.nusd[at->part] = add_nusd(sum->savings.nusd[at->part], (int64_t)at->values[row]);
}

static void open_parts(struct search *search)
{
	struct breakdown *breakdown = search->state;

	breakdown->part_count = 0;
	for (enum savings_part part = 0; part < SAVINGS_PARTS; part++) {
		const struct column *column = search_column(search, COLUMN_SAVINGS_NUSD + part);
		uint64_t bits = 0;

		for (size_t row = 0; column && row < search->segment.rows; row++)
			bits |= column->values[row];
		if (bits)
			breakdown->parts[breakdown->part_count++] = (struct part_column){part, column->values};
	}
}

static int add_pairs(struct search *search, struct axis first, struct axis second)
{
	struct breakdown *breakdown = search->state;

	memset(breakdown->shortcuts, 0, sizeof(breakdown->shortcuts));
	for (size_t row = 0; row < search->segment.rows; row++) {
		uint32_t a = value_at(first, row), b = value_at(second, row);
		struct shortcut *pair = &breakdown->shortcuts[(a + 2531 * b) % SHORTCUTS]; /* the golden ratio */

		if (!search->matches[row] || (first.skips_empty && !a) || (second.skips_empty && !b))
			continue;
		if (!pair->number || pair->first != a || pair->second != b) {
			int rc;

			*pair = (struct shortcut){a, b, 0};
			rc = find_group(breakdown, first, second, pair);
			if (rc < 0)
				return rc;
		}
		add_row(breakdown, row, &breakdown->groups[pair->number - 1].sum);
	}
	return 0;
}

static int take(struct search *search)
{
	struct breakdown *breakdown = search->state;
	struct axis firsts[RECEIPT_TAGS_MAX], seconds[RECEIPT_TAGS_MAX];
	unsigned first_count = open_axes(search, search->query->by, firsts);
	unsigned second_count = open_axes(search, search->query->then, seconds);
	struct counter total = breakdown->total;
	int rc;

	breakdown->prompt = search_column(search, COLUMN_PROMPT_TOKENS);
	breakdown->completion = search_column(search, COLUMN_COMPLETION_TOKENS);
	breakdown->cost = search_column(search, COLUMN_COST_NUSD);
	open_parts(search);
	rc = search->error;
	for (unsigned i = 0; rc == 0 && i < first_count * second_count; i++)
		rc = add_pairs(search, firsts[i / second_count], seconds[i % second_count]);
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (search->matches[row])
			add_row(breakdown, row, &total);
	breakdown->total = total;
	return rc;
}

/* ---- the response ---- */

static int dearest_first(const void *left, const void *right)
{
	const struct group *a = left, *b = right;

	if (a->sum.spend_nusd != b->sum.spend_nusd)
		return a->sum.spend_nusd < b->sum.spend_nusd ? 1 : -1;
	return slice_compare(a->name, b->name);
}

static void print_sum(const struct counter *sum, bool csv, struct text *text)
{
	spend_print_figures(sum, csv, text);
	text_string(text, csv ? "\r\n" : "}");
}

static void print_head(const struct store_query *query, struct text *text)
{
	if (query->format == STORE_FORMAT_CSV) {
		text_string(text, dimension_names[query->by]);
		text_string(text, query->then == DIMENSION_NONE ? "" : ",");
		text_add(text, slice_of_string(dimension_names[query->then]));
		text_char(text, ',');
		spend_csv_figures_head(text);
		text_literal(text, "\r\n");
		return;
	}
	text_char(text, '{');
	json_put_string(text, "by", dimension_names[query->by]);
	json_put_string(text, "then", dimension_names[query->then]);
	json_put_array(text, "data");
}

static void print_group(const struct store_query *query, const struct group *group, struct text *text)
{
	struct slice second = group->name, first = slice_cut(&second, '\0');

	if (query->format == STORE_FORMAT_CSV) {
		csv_text(text, first);
		if (query->then != DIMENSION_NONE) {
			text_char(text, ',');
			csv_text(text, second);
		}
	} else {
		text_string(text, query->count ? ",{\"name\":" : "{\"name\":");
		text_json_or_null(text, first.size ? first : SLICE_NONE);
		json_put_text_or_null(text, "then", second.size ? second : SLICE_NONE);
	}
	text_char(text, ',');
	print_sum(&group->sum, query->format == STORE_FORMAT_CSV, text);
}

static int print(struct search *search)
{
	struct breakdown *breakdown = search->state;
	struct store_query *query = search->query;
	uint32_t count = breakdown->names.count;
	char memory[ROW_BYTES];
	struct text text = text_over(memory, sizeof(memory));
	int rc;

	for (uint32_t i = 0; i < count; i++)
		breakdown->groups[i].name = names_at(&breakdown->names, i + 1);
	qsort(breakdown->groups, count, sizeof(*breakdown->groups), dearest_first);
	print_head(query, &text);
	for (rc = page_add(query, text_slice(&text)); rc == 0 && query->count < MIN(count, query->limit);
		query->count++) {
		text.size = 0;
		print_group(query, &breakdown->groups[query->count], &text);
		rc = page_add(query, text_slice(&text));
	}
	if (rc < 0 || query->format == STORE_FORMAT_CSV)
		return rc;
	text.size = 0;
	text_literal(&text, "],\"total\":{");
	print_sum(&breakdown->total, false, &text);
	json_put_bool(&text, "has_more", count > query->limit);
	text_char(&text, '}');
	return page_add(query, text_slice(&text));
}

const struct collector breakdown_collector = {sizeof(struct breakdown), begin, take, print, end};
