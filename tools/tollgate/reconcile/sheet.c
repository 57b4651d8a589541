#include "tools/tollgate/reconcile/sheet.h"

#include "core/array.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { FILE_BYTES_MAX = 1 << 30, PIECE_BYTES = 1 << 20 };

#define NO_MEMORY "out of memory"

/* ---- the text ---- */

static const char *read_all(struct sheet *sheet, FILE *file)
{
	size_t size = 0, capacity = 0;

	while (!feof(file)) {
		if (!ARRAY_RESERVE(sheet->memory, capacity, size + PIECE_BYTES))
			return NO_MEMORY;
		size += fread(sheet->memory + size, 1, PIECE_BYTES, file);
		if (ferror(file))
			return strerror(errno);
		if (size > FILE_BYTES_MAX)
			return "it has over 1 GiB (expected fewer days, or an export that adds up each day)";
	}
	sheet->text = slice_of(sheet->memory, size);
	return NULL;
}

/* With its end, which is LF, CRLF or CR. */
static struct slice take_line(const struct sheet *sheet, struct sheet_place *place)
{
	struct slice rest = slice_after(sheet->text, place->offset);
	size_t size = 0;

	while (size < rest.size && rest.data[size] != '\n' && rest.data[size] != '\r')
		size++;
	size += slice_starts_with(slice_after(rest, size), SLICE("\r\n")) ? 2 : size < rest.size;
	place->offset += size;
	place->line++;
	return slice_of(rest.data, size);
}

/* Excel takes the separator from a first line such as "sep=;". */
static void read_start(struct sheet *sheet)
{
	struct sheet_place second;
	struct slice line;

	sheet->first = (struct sheet_place){slice_starts_with(sheet->text, SLICE("\xef\xbb\xbf")) ? 3 : 0, 1};
	second = sheet->first;
	line = slice_strip(take_line(sheet, &second), "\"\r\n");
	memcpy(sheet->separators, "\t;,", sizeof(sheet->separators));
	if (line.size <= strlen("sep=") || !slice_starts_with_nocase(line, SLICE("sep=")))
		return;
	sheet->separators[0] = line.data[strlen("sep=")];
	sheet->separators[1] = '\0';
	sheet->first = second;
}

const char *sheet_open(struct sheet *sheet, const char *path)
{
	FILE *file = fopen(path, "re");
	const char *problem = file ? NULL : strerror(errno);

	*sheet = (struct sheet){0};
	csv_init(&sheet->parser, 0);
	if (!file)
		return problem;
	problem = read_all(sheet, file);
	fclose(file);
	if (problem)
		return problem;
	if (!sheet->text.size)
		return "it is empty" EXPECTED_CSV;
	if (memchr(sheet->text.data, '\0', sheet->text.size))
		return "it has NUL bytes, as do text in UTF-16, a workbook and an archive" EXPECTED_CSV;
	read_start(sheet);
	return NULL;
}

void sheet_close(struct sheet *sheet)
{
	csv_free(&sheet->parser);
	free(sheet->texts);
	free(sheet->memory);
}

/* ---- the rows ---- */

void sheet_seek(struct sheet *sheet, struct sheet_place place, char separator, bool is_strict)
{
	csv_free(&sheet->parser);
	csv_init(&sheet->parser, is_strict ? CSV_STRICT | CSV_STRICT_FINI : 0);
	csv_set_delim(&sheet->parser, (unsigned char)separator);
	csv_set_blk_size(&sheet->parser, PIECE_BYTES);
	sheet->next = place;
	sheet->problem = NULL;
}

/* The texts may still move, so a cell has only its size until its row ends. */
static void add_cell(void *bytes, size_t size, void *context)
{
	struct sheet *sheet = context;

	if (sheet->row->count == SHEET_COLUMNS_MAX) {
		sheet->problem = "it has over 1,024 cells (expected fewer columns)";
	} else if (!ARRAY_RESERVE(sheet->texts, sheet->texts_capacity, sheet->texts_size + size + 1)) {
		sheet->problem = NO_MEMORY;
	} else {
		if (size)
			memcpy(sheet->texts + sheet->texts_size, bytes, size);
		sheet->texts_size += size;
		sheet->row->cells[sheet->row->count++].size = size;
	}
}

static void end_row(int, void *context)
{
	struct sheet *sheet = context;
	const char *at = sheet->texts;

	for (struct slice *cell = sheet->row->cells; cell < sheet->row->cells + sheet->row->count; cell++) {
		cell->data = at;
		at += cell->size;
		*cell = slice_strip(*cell, " \t\r\n");
	}
	sheet->has_ended_row = true;
}

/* The parser gets a line at a time, so that it ends one row at most, and a row knows its line. */
bool sheet_next(struct sheet *sheet, struct sheet_row *row)
{
	bool is_open = false; /* a quoted cell goes on in the next line */

	sheet->row = row;
	sheet->has_ended_row = false;
	sheet->texts_size = row->count = 0;
	while (!sheet->has_ended_row && csv_error(&sheet->parser) == CSV_SUCCESS) {
		struct slice line;

		if (sheet->next.offset == sheet->text.size) {
			csv_fini(&sheet->parser, add_cell, end_row, sheet);
			break;
		}
		if (!is_open)
			row->start = sheet->next;
		line = take_line(sheet, &sheet->next);
		is_open |= memchr(line.data, '"', line.size) != NULL;
		csv_parse(&sheet->parser, line.data, line.size, add_cell, end_row, sheet);
	}
	if (csv_error(&sheet->parser) == CSV_EPARSE)
		sheet->problem = "a quote is misplaced or not closed (expected quotes around a whole cell, and doubled "
				 "ones within it)";
	else if (csv_error(&sheet->parser) != CSV_SUCCESS)
		sheet->problem = NO_MEMORY;
	return sheet->has_ended_row && !sheet->problem;
}

const char *sheet_problem(const struct sheet *sheet)
{
	return sheet->problem;
}
