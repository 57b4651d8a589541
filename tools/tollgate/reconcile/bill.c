/*
 * The rows are read twice: first to learn how they write dates and numbers, and then to add them up.
 *
 * The rows of a day are added up, and a total that matches its rows is left out, as is a tax without a day. The file
 * may have commas, semicolons or tabs, and a title above its header. Only the cells that are read have to be in UTF-8.
 */
#include "tools/tollgate/reconcile/bill.h"

#include "core/civil.h"
#include "core/text.h"
#include "tools/tollgate/reconcile/cells.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <sys/param.h>

enum { HALF_CENT_NUSD = 5000000, SHOWN_BYTES = 64, USD_BYTES = 32 };

/* The orders of dates, or the decimal marks, that fit all rows so far. */
struct convention {
	const char *option, *doubt;
	const char *const *names;
	unsigned fitting;
	unsigned narrowed_line; /* the last that ruled one out; 0: none, or the option did */
	/* For two of them, the first cell that they read differently. */
	struct example {
		unsigned line;
		char cell[SHOWN_BYTES];
	} differences[DATE_ORDERS][DATE_ORDERS];
	unsigned chosen;
};

/* Rows that a total may stand for. */
struct run {
	int64_t nusd, count;
};

struct bill {
	const struct arguments *arguments;
	const struct bill_layout *layout;
	struct comparison *comparison;
	struct sheet sheet;
	struct sheet_row row;
	struct readings day, usd; /* of that row */
	bool is_total, is_tax;    /* neither has a day */
	struct convention order, mark;
	int64_t first_days[DATE_ORDERS], last_days[DATE_ORDERS];
	unsigned day_rows, zoned_midnights, first_line, first_count; /* of cells in that line */
	unsigned rows_of_firsts, long_rows;                          /* of a month's first day; of several days */
	unsigned orders_of_row;                                      /* that fit all dates of the first row */
	struct run all, since_total;
	unsigned top_total_line; /* of a total above the rows; 0: none */
	int64_t top_total_nusd;
};

static const char *const total_words[] = {"total", "totals", "subtotal", "grandtotal", "sum", "summe", "gesamt",
	"gesamtsumme", "ergebnis", "gesamtergebnis", "somme", NULL};

#define REFUSE(bill, ...) bill_refuse((bill)->arguments, (bill)->row.start.line, __VA_ARGS__)

/* ---- a row ---- */

static struct slice day_cell(const struct bill *bill)
{
	return sheet_cell(&bill->row, bill->layout->day_column);
}

static struct slice usd_cell(const struct bill *bill)
{
	return sheet_cell(&bill->row, bill->layout->usd_column);
}

static bool is_repeated_header(const struct bill *bill)
{
	return slice_equal(day_cell(bill), slice_of_string(bill->layout->day_name)) &&
	       slice_equal(usd_cell(bill), slice_of_string(bill->layout->usd_name));
}

/* An empty row, or a note below the table. One that begins like a date may be a row with another separator. */
static bool has_no_figures(const struct bill *bill)
{
	struct slice day = day_cell(bill), first = sheet_cell(&bill->row, 0);

	return !usd_cell(bill).size && !(day.size && *day.data >= '0' && *day.data <= '9') &&
	       !(bill->row.count == 1 && memchr(first.data, '\t', first.size));
}

static bool is_zero(const struct readings *usd)
{
	return usd->valid && !usd->values[__builtin_ctz(usd->valid)];
}

/* Google's reports end with a sum of taxes. */
static bool is_tax(const struct bill *bill)
{
	static const char *const words[] = {"tax", "taxes", "vat", nullptr};
	const struct slice day = day_cell(bill);

	for (unsigned i = 0; i < bill->row.count; i++)
		if (cell_is_words(bill->row.cells[i], words))
			return !day.size || cell_is_words(day, words);
	return false;
}

/* A sum that a spreadsheet has made may have no label. */
static bool is_total(const struct bill *bill)
{
	bool has_text = false;

	for (const struct slice *cell = bill->row.cells; cell < bill->row.cells + bill->row.count; cell++) {
		if (bill->day.valid ? cell_is_words(*cell, total_words) : cell_has_word(*cell, total_words))
			return true;
		has_text |= !bill->day.valid && cell->size && !cell_usd(*cell).valid;
	}
	return (!has_text || is_zero(&bill->usd)) && !day_cell(bill).size;
}

static bool is_dollar(struct slice currency)
{
	return !currency.size || slice_equal(currency, SLICE("$")) ||
	       cell_is_words(currency, (const char *const[]){"usd", "us", "usdollar", NULL});
}

/* A comma within an amount that has no quotes would move the cells. Some programs end each row with a separator. */
static bool check_cells(struct bill *bill)
{
	const struct bill_layout *layout = bill->layout;
	const struct sheet_row *row = &bill->row;
	bool has_more = row->count > layout->column_count;

	if (!bill->first_count)
		bill->first_count = row->count;
	if (row->count <= MAX(layout->day_column, layout->usd_column) ||
		(has_more && (row->count != bill->first_count || row->cells[layout->column_count].size)))
		return REFUSE(bill,
			"the header has %u cells, and this row %u (expected the same separator in each row, "
			"and quotes around a cell that contains it)",
			layout->column_count, row->count);
	for (unsigned i = 0; i < row->count; i++) {
		struct slice cell = row->cells[i];

		/* In other encodings, a currency's sign is one byte. */
		if ((layout->has_currency[i] || (layout->may_be_foreign && cell.size == 1)) &&
			!bill_check_utf8(bill->arguments, row->start.line, cell))
			return false;
		if (layout->has_currency[i] ? !is_dollar(cell)
					    : layout->may_be_foreign && cell.size == 3 && cell_has_other_currency(cell))
			return REFUSE(bill, "the currency is \"%.*s\" (" EXPECTED_USD ")", CELL_ARGUMENTS(cell));
	}
	return true;
}

/* Consoles leave the amount of a day without usage empty. */
static bool read_row(struct bill *bill)
{
	struct slice day = day_cell(bill), usd = usd_cell(bill);

	if (!check_cells(bill) || !bill_check_utf8(bill->arguments, bill->row.start.line, day) ||
		!bill_check_utf8(bill->arguments, bill->row.start.line, usd))
		return false;
	bill->day = cell_day(day, &bill->comparison->zone);
	bill->usd = cell_usd(usd.size ? usd : SLICE("0"));
	bill->is_tax = is_tax(bill);
	bill->is_total = bill->is_tax || is_total(bill);
	if (!bill->usd.valid && cell_has_other_currency(usd))
		return REFUSE(bill, "\"%.*s\" is in another currency (" EXPECTED_USD ")", CELL_ARGUMENTS(usd));
	if (!bill->day.valid && !bill->is_total && cell_usd(day).valid)
		return REFUSE(bill,
			"\"%.*s\" in the column \"%s\" is a number (expected a day such as 2026-01-31: format the column as dates)",
			CELL_ARGUMENTS(day), bill->layout->day_name);
	if (!bill->day.valid && !bill->is_total)
		return REFUSE(bill,
			"\"%.*s\" in the column \"%s\" is no day (expected one such as 2026-01-31, with a "
			"time in UTC or with an offset if any; correct or remove the row)",
			CELL_ARGUMENTS(day), bill->layout->day_name);
	return bill->usd.valid ||
	       REFUSE(bill, "\"%.*s\" in the column \"%s\" is no amount of USD (expected one such as 1234.50)",
		       CELL_ARGUMENTS(usd), bill->layout->usd_name);
}

static bool each_row(struct bill *bill, bool (*visit)(struct bill *bill))
{
	sheet_seek(&bill->sheet, bill->layout->header, bill->layout->separator, true);
	sheet_next(&bill->sheet, &bill->row);
	while (sheet_next(&bill->sheet, &bill->row))
		if (!has_no_figures(bill) && !is_repeated_header(bill) && !(read_row(bill) && visit(bill)))
			return false;
	return !sheet_problem(&bill->sheet) || REFUSE(bill, "%s", sheet_problem(&bill->sheet));
}

/* ---- how it writes dates and numbers ---- */

static void begin_convention(const struct bill *bill, struct convention *c)
{
	const char *given = argument(bill->arguments, c->option);

	for (unsigned i = 0; c->names[i]; i++)
		c->fitting |= (unsigned)(!given || strcmp(given, c->names[i]) == 0) << i;
}

static bool narrow(const struct bill *bill, struct convention *c, const struct readings *readings, struct slice cell)
{
	if (!(c->fitting & readings->valid) && c->narrowed_line)
		return REFUSE(bill,
			"\"%.*s\" differs from line %u in %s (expected one way to write them in the whole file)",
			CELL_ARGUMENTS(cell), c->narrowed_line, c->doubt);
	if (!(c->fitting & readings->valid))
		return REFUSE(bill, "\"%.*s\" does not fit --%s %s (expected --%s %s)", CELL_ARGUMENTS(cell), c->option,
			argument(bill->arguments, c->option), c->option, c->names[__builtin_ctz(readings->valid)]);
	if (c->fitting & ~readings->valid)
		c->narrowed_line = bill->row.start.line;
	c->fitting &= readings->valid;
	for (unsigned i = 0; i < DATE_ORDERS; i++)
		for (unsigned k = i + 1; k < DATE_ORDERS; k++)
			if (readings->values[i] != readings->values[k] && !c->differences[i][k].line) {
				c->differences[i][k].line = bill->row.start.line;
				snprintf(c->differences[i][k].cell, SHOWN_BYTES, "%.*s", CELL_ARGUMENTS(cell));
			}
	return true;
}

static bool choose_convention(const struct bill *bill, struct convention *c)
{
	c->chosen = (unsigned)__builtin_ctz(c->fitting);
	for (unsigned other = c->chosen + 1; other < DATE_ORDERS; other++) {
		const struct example *example = &c->differences[c->chosen][other];

		if (c->fitting >> other & 1 && example->line)
			return bill_refuse(bill->arguments, example->line,
				"\"%s\" is ambiguous, and no other row tells %s (expected --%s %s or --%s %s)",
				example->cell, c->doubt, c->option, c->names[c->chosen], c->option, c->names[other]);
	}
	return true;
}

/* Azure's rows also have the end of their billing period, which tells the order in a month's first twelve days. */
static unsigned orders_of_row(const struct bill *bill)
{
	unsigned orders = (1u << DATE_ORDERS) - 1;

	for (unsigned i = 0; i < bill->row.count; i++) {
		unsigned valid = cell_day(bill->row.cells[i], &bill->comparison->zone).valid;

		orders &= valid ? valid : orders;
	}
	return orders;
}

static bool survey_row(struct bill *bill)
{
	if (!narrow(bill, &bill->mark, &bill->usd, usd_cell(bill)))
		return false;
	if (bill->is_total)
		return true;
	if (!bill->day_rows++) {
		bill->first_line = bill->row.start.line;
		bill->orders_of_row = orders_of_row(bill);
	}
	bill->comparison->bill_has_times |= bill->day.has_time;
	bill->zoned_midnights += bill->day.is_zoned_midnight;
	for (enum date_order order = 0; order < DATE_ORDERS; order++) {
		int64_t day = bill->day.values[order];

		bill->first_days[order] = bill->day_rows == 1 ? day : MIN(bill->first_days[order], day);
		bill->last_days[order] = MAX(bill->last_days[order], day);
	}
	return narrow(bill, &bill->order, &bill->day, day_cell(bill));
}

static bool survey(struct bill *bill)
{
	struct comparison *c = bill->comparison;

	begin_convention(bill, &bill->order);
	begin_convention(bill, &bill->mark);
	if (!each_row(bill, survey_row))
		return false;
	if (!bill->day_rows)
		return bill_refuse(bill->arguments, bill->layout->header.line,
			"no row follows this header (expected rows with a day and USD)");
	if (bill->zoned_midnights == bill->day_rows)
		return bill_refuse(bill->arguments, bill->first_line,
			"its days begin at midnight in another time zone than %s (expected that zone in --time-zone)",
			c->zone_name ? c->zone_name : "UTC");
	if (bill->order.fitting & bill->orders_of_row)
		bill->order.fitting &= bill->orders_of_row;
	if (!choose_convention(bill, &bill->order) || !choose_convention(bill, &bill->mark))
		return false;
	c->first_day = (uint32_t)bill->first_days[bill->order.chosen];
	c->day_count = (uint32_t)bill->last_days[bill->order.chosen] - c->first_day + 1;
	if (c->day_count > COMPARISON_DAYS_MAX)
		return bill_refuse(bill->arguments, 0,
			"its rows span %u days (expected at most %d: look for a wrong year)", c->day_count,
			COMPARISON_DAYS_MAX);
	return comparison_allocate(c) || bill_refuse(bill->arguments, 0, "out of memory");
}

/* ---- the sums ---- */

/* Each row may have been rounded to a cent. */
static bool is_sum_of(const struct run *run, int64_t nusd)
{
	__int128 gap = (__int128)run->nusd - nusd;

	return run->count && MAX(gap, -gap) <= (run->count + 1) * HALF_CENT_NUSD;
}

static bool refuse_total(const struct bill *bill, unsigned line, int64_t nusd)
{
	LOCAL_TEXT(total, USD_BYTES);
	LOCAL_TEXT(sum, USD_BYTES);

	text_usd(&total, nusd);
	text_usd(&sum, bill->all.nusd);
	return bill_refuse(bill->arguments, line,
		"this looks like a total of %.*s USD, but the rows add up to %.*s (expected all of its rows; if it is a "
		"charge, give it a day, or else remove it)",
		SLICE_ARGUMENTS(total), SLICE_ARGUMENTS(sum));
}

/* A total is left out only if it is one, so that neither a charge without a day nor a missing row goes unseen. */
static bool check_total(struct bill *bill, int64_t nusd)
{
	if (!bill->all.count && !bill->top_total_line) {
		bill->top_total_line = bill->row.start.line;
		bill->top_total_nusd = nusd;
	} else if (!is_sum_of(&bill->since_total, nusd) && !is_sum_of(&bill->all, nusd) &&
		   !is_sum_of(&(struct run){bill->all.nusd + bill->comparison->tax_nusd, bill->all.count}, nusd)) {
		return refuse_total(bill, bill->row.start.line, nusd);
	}
	bill->since_total = (struct run){0};
	return true;
}

static void note_span(struct bill *bill)
{
	const struct readings end = cell_day(sheet_cell(&bill->row, bill->layout->end_column), &bill->comparison->zone);
	const unsigned order = bill->order.chosen;

	bill->rows_of_firsts += civil_date((uint32_t)bill->day.values[order]).day == 1;
	bill->long_rows += end.valid >> order & 1 && end.values[order] > bill->day.values[order] + 1;
}

/*
 * Consoles add up by the month unless they are told otherwise. Such an amount would be compared with a single day. A
 * daily bill has only a few such rows, as for taxes.
 */
static bool check_spans(const struct bill *bill)
{
	const bool is_monthly = bill->rows_of_firsts == bill->day_rows && bill->comparison->day_count > 1;

	return (!is_monthly && bill->long_rows <= bill->day_rows / 2) ||
	       bill_refuse(bill->arguments, bill->first_line, "%s (expected an export by the day or by the hour)",
		       is_monthly ? "each row is of a month's first day, and so seems to be of that whole month"
				  : "most rows are of several days");
}

static bool add_row(struct bill *bill)
{
	int64_t nusd = bill->usd.values[bill->mark.chosen];
	struct comparison *c = bill->comparison;

	if (bill->is_tax)
		return (!ckd_add(&c->volume, c->volume, llabs(nusd)) && !ckd_add(&c->tax_nusd, c->tax_nusd, nusd)) ||
		       REFUSE(bill, "the tax is too large to add up (expected USD)");
	if (bill->is_total)
		return !nusd || check_total(bill, nusd);
	note_span(bill);
	if (!usd_cell(bill).size && !c->empty_row_count++)
		c->first_empty_line = bill->row.start.line;
	if (!comparison_add_usd(c, &c->days[bill->day.values[bill->order.chosen] - c->first_day], SIDE_PROVIDER, nusd))
		return REFUSE(bill, "the amounts are too large to add up (expected USD in the column \"%s\")",
			bill->layout->usd_name);
	bill->all = (struct run){bill->all.nusd + nusd, bill->all.count + 1};
	bill->since_total = (struct run){bill->since_total.nusd + nusd, bill->since_total.count + 1};
	return true;
}

bool bill_read(const struct arguments *arguments, struct bill_layout *layout, struct comparison *comparison)
{
	static const char *const orders[] = {"dmy", "mdy", "ymd", NULL}, *const marks[] = {"point", "comma", NULL};
	struct bill bill = {.arguments = arguments,
		.layout = layout,
		.comparison = comparison,
		.order = {.option = "date-order", .doubt = "the order of day, month and year", .names = orders},
		.mark = {.option = "decimal-mark", .doubt = "the decimal mark", .names = marks}};
	const char *problem = sheet_open(&bill.sheet, argument(arguments, "bill"));
	bool good =
		problem ? bill_refuse(arguments, 0, "%s", problem)
			: bill_find_layout(arguments, &bill.sheet, layout) && survey(&bill) && each_row(&bill, add_row);

	sheet_close(&bill.sheet);
	if (good && bill.top_total_line && !is_sum_of(&bill.all, bill.top_total_nusd))
		return refuse_total(&bill, bill.top_total_line, bill.top_total_nusd);
	return good && check_spans(&bill);
}
