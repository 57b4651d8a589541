/* Tracks the rows of a CSV, TSV or Markdown table, since a column's heading is too far back to be a cue. */
#include "proto/pii/internal.h"

#include <assert.h>
#include <sys/param.h>

enum { HEADING_BYTES_MAX = 40, COLUMNS_MAX = 64 };

/* A line may mix separators, as when a tool prefixes it with a number and a tab. So each kind is counted. */
static const char separators[] = ",;\t|";
static_assert(sizeof(separators) - 1 == PII_TABLE_SEPARATORS, "a count for each");

static uint8_t separator_of(int c)
{
	return (uint8_t)(strchr(separators, c) - separators);
}

/* `separator` is the one after the cell, or the one before it for a line's last cell. */
static void end_cell(struct pii_table *table, const struct probe *probe, size_t end, uint8_t separator)
{
	uint8_t column = table->columns[separator];

	if (table->cell_bytes <= HEADING_BYTES_MAX && column < COLUMNS_MAX &&
		pii_is_phone_heading(probe, end - table->cell_bytes, end)) {
		table->headings = (table->heading_separator == separator ? table->headings : 0) | UINT64_C(1) << column;
		table->heading_separator = separator;
	}
	table->cell_bytes = 0;
	table->cell_has_word = false;
}

/* A line with a phone heading starts a table, unless it is code or a row. A line without the separator ends it. */
static void end_line(struct pii_table *table)
{
	struct pii_table next = {0};

	if (table->phones && table->columns[table->separator])
		next = (struct pii_table){.phones = table->phones, .separator = table->separator};
	if (table->headings && !table->is_code && table->columns[table->heading_separator] && !table->has_number)
		next = (struct pii_table){.phones = table->headings, .separator = table->heading_separator};
	*table = next;
}

enum byte_trait { IS_LETTER = 1, IS_DIGIT = 2, IS_OF_CODE = 4, IS_QUOTE = 8, ENDS_CELL = 16 };

#define TRAITS(c)                                                                                                      \
	((((c) | 0x20) >= 'a' && ((c) | 0x20) <= 'z') * IS_LETTER | ((c) >= '0' && (c) <= '9') * IS_DIGIT |            \
		((c) == '=' || (c) == '{') * IS_OF_CODE | ((c) == '"') * IS_QUOTE |                                    \
		((c) == '\n' || (c) == ',' || (c) == ';' || (c) == '\t' || (c) == '|') * ENDS_CELL)
#define TRAITS_4(c) TRAITS(c), TRAITS((c) + 1), TRAITS((c) + 2), TRAITS((c) + 3)
#define TRAITS_16(c) TRAITS_4(c), TRAITS_4((c) + 4), TRAITS_4((c) + 8), TRAITS_4((c) + 12)
#define TRAITS_64(c) TRAITS_16(c), TRAITS_16((c) + 16), TRAITS_16((c) + 32), TRAITS_16((c) + 48)

static const uint8_t traits_of[256] = {TRAITS_64(0), TRAITS_64(64)};

/* `traits` are those of all the bytes together. */
static void extend_cell(struct pii_table *table, size_t bytes, unsigned traits)
{
	table->cell_bytes = (uint8_t)MIN(table->cell_bytes + bytes, HEADING_BYTES_MAX + 1);
	table->cell_has_word |= (traits & IS_LETTER) != 0;
	table->is_code |= (traits & IS_OF_CODE) != 0;
	table->has_number |= (traits & IS_DIGIT) && table->phones && table->columns[table->separator];
}

static void take_sign(struct pii_table *table, const struct probe *probe, size_t at)
{
	const int c = probe->bytes[at];

	if (c == '\n') {
		end_cell(table, probe, at, table->last_separator);
		end_line(table);
	} else if (c == '"' || table->quoted) {
		extend_cell(table, 1, 0);
		table->quoted ^= c == '"';
	} else {
		table->last_separator = separator_of(c);
		end_cell(table, probe, at, table->last_separator);
		if (table->columns[table->last_separator] < COLUMNS_MAX)
			table->columns[table->last_separator]++;
	}
}

void pii_table_advance(struct pii_table *table, const struct probe *probe, size_t from, size_t to)
{
	for (size_t at = from; at < to; from = ++at) {
		unsigned traits = 0;

		for (; at < to && traits_of[probe->bytes[at]] < IS_QUOTE; at++)
			traits |= traits_of[probe->bytes[at]];
		extend_cell(table, at - from, traits);
		if (at < to)
			take_sign(table, probe, at);
	}
}

void pii_table_catch_up(struct probe *probe, size_t begin)
{
	pii_table_advance(&probe->table, probe, probe->table_at, begin);
	probe->table_at = begin;
}

bool pii_is_in_phone_column(struct probe *probe, size_t begin)
{
	const struct pii_table *table = &probe->table;
	uint8_t column;

	pii_table_catch_up(probe, begin);
	column = table->columns[table->separator];
	return !table->cell_has_word && column < COLUMNS_MAX && table->phones >> column & 1;
}
