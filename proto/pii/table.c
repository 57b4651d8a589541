/* Tracks the rows of a CSV, TSV or Markdown table, since a column's heading is too far back to be a cue. */
#include "proto/pii/internal.h"

#include <assert.h>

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

void pii_table_advance(struct pii_table *table, const struct probe *probe, size_t from, size_t to)
{
	for (size_t at = from; at < to; at++) {
		int c = probe->bytes[at];

		if (c == '\n') {
			end_cell(table, probe, at, table->last_separator);
			end_line(table);
		} else if (!is_alnum(c) && !table->quoted && is_any(c, separators)) {
			table->last_separator = separator_of(c);
			end_cell(table, probe, at, table->last_separator);
			if (table->columns[table->last_separator] < COLUMNS_MAX)
				table->columns[table->last_separator]++;
		} else {
			if (table->cell_bytes <= HEADING_BYTES_MAX)
				table->cell_bytes++;
			table->cell_has_word |= is_letter(c);
			table->quoted ^= c == '"';
			table->is_code |= c == '=' || c == '{';
			table->has_number |= is_digit(c) && table->phones && table->columns[table->separator];
		}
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
