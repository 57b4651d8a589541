#include "tools/tollgate/reconcile/bill_layout.h"

#include "core/text.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/reconcile/cells.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>

enum { MESSAGE_BYTES = 1024, TITLE_ROWS_MAX = 1000 };

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

bool bill_refuse(const struct arguments *arguments, unsigned line, const char *format, ...)
{
	char message[MESSAGE_BYTES];
	va_list values;

	va_start(values, format);
	vsnprintf(message, sizeof(message), format, values);
	va_end(values);
	if (line)
		terminal_format_line(
			stderr, "tollgate reconcile: %s, line %u: %s", argument(arguments, "bill"), line, message);
	else
		terminal_format_line(stderr, "tollgate reconcile: %s: %s", argument(arguments, "bill"), message);
	return false;
}

bool bill_check_utf8(const struct arguments *arguments, unsigned line, struct slice text)
{
	return utf8_is_valid(text) ||
	       bill_refuse(arguments, line, "\"%.*s\" is not in UTF-8" EXPECTED_CSV, CELL_ARGUMENTS(text));
}

/* ---- the names of columns ---- */

static bool names_usd(struct slice name)
{
	return cell_has_word(name, WORDS("usd", "costusd", "costinusd"));
}

static bool names_time(struct slice name)
{
	return cell_has_word(
		name, WORDS("date", "day", "time", "timestamp", "datetime", "usagedate", "period", "datum"));
}

static bool names_amount(struct slice name)
{
	return (names_usd(name) || cell_has_other_currency(name) ||
		       cell_has_word(name, WORDS("cost", "costs", "amount", "spend", "charge", "charges", "total",
						   "subtotal", "betrag", "kosten", "montant")) ||
		       slice_starts_with_nocase(name, SLICE("coût"))) &&
	       !cell_has_word(name, WORDS("center", "centre", "category", "type", "id", "description", "period",
					    "tokens", "requests", "quantity", "rate")) &&
	       !cell_is_words(name, WORDS("amountcurrency", "costcurrency", "usageamount", "lineitemusageamount"));
}

/* Of several columns with dates, these are the ones that clouds mean for the day of the usage. */
static bool names_usage_day(struct slice name)
{
	return cell_is_words(name, WORDS("day", "date", "usagedate", "usagestartdate", "usagestarttime", "startdate",
					   "starttime", "chargeperiodstart", "lineitemusagestartdate"));
}

static bool names_usage_end(struct slice name)
{
	return cell_is_words(name,
		WORDS("usageenddate", "usageendtime", "enddate", "endtime", "chargeperiodend", "lineitemusageenddate"));
}

/* The column with what was billed in a standard export. A usual name counts only beside a column of that export's. */
static const struct {
	const char *name;
	const char *const *beside;
} billed_columns[] = {
	{"costusd", WORDS("listpriceusd")},                                      /* Anthropic's console */
	{"lineitemunblendedcost", nullptr},                                      /* AWS's CUR, in both versions */
	{"billedcost", WORDS("effectivecost", "listcost", "chargeperiodstart")}, /* FOCUS */
	{"costinusd", nullptr},                                                  /* Azure's customer agreement */
	{"costinbillingcurrency", nullptr}, /* its enterprise agreement, in both versions */
	{"cost", WORDS("costallocationrulename", "metercategory", "meterid")},
	{"subtotal", WORDS("unroundedsubtotal", "servicedescription",
			     "skudescription")}, /* Google; its cost is before savings */
};

/* ---- the header ---- */

static bool is_date(struct slice cell)
{
	return cell_day(cell, &(struct zone){}).valid;
}

struct finding {
	const struct arguments *arguments;
	struct sheet *sheet;
	struct bill_layout *layout;
	struct sheet_row row;
	bool is_amount[SHEET_COLUMNS_MAX], is_day[SHEET_COLUMNS_MAX]; /* the columns that may be the two */
	bool has_date[SHEET_COLUMNS_MAX]; /* in the first row of data, and not as a number */
};

/* A database may export all names in one case, which hides their words. */
static bool names_billed(struct slice name)
{
	for (size_t known = 0; known < countof(billed_columns); known++)
		if (cell_is_words(name, WORDS(billed_columns[known].name)))
			return true;
	return false;
}

static bool is_given(const struct finding *f, const char *option, struct slice name)
{
	return slice_equal_nocase(name, slice_trim(slice_of_string(argument(f->arguments, option))));
}

/* A header has two texts or more, one of which names an amount, and no date or number. */
static bool take_header(struct finding *f)
{
	bool is_amount[SHEET_COLUMNS_MAX] = {false}, has_amount = false;
	unsigned texts = 0;

	for (unsigned i = 0; i < f->row.count; i++) {
		struct slice name = f->row.cells[i];

		if (cell_usd(name).valid || is_date(name))
			return false;
		is_amount[i] = argument(f->arguments, "usd-column") ? is_given(f, "usd-column", name)
								    : names_amount(name) || names_billed(name);
		has_amount |= is_amount[i];
		texts += name.size > 0;
	}
	if (!has_amount || texts < 2)
		return false;
	memcpy(f->is_amount, is_amount, sizeof(is_amount));
	return true;
}

static bool take_data(struct finding *f)
{
	bool has_day = false, has_amount = false;

	for (unsigned i = 0; i < f->row.count; i++) {
		bool is_day = is_date(f->row.cells[i]), is_number = cell_usd(f->row.cells[i]).valid;

		f->has_date[i] = is_day && !is_number;
		has_day |= is_day && !f->is_amount[i];
		has_amount |= is_number && f->is_amount[i];
	}
	return has_day && has_amount;
}

/* A title may look like a header, so it is the last one before a row of data. Returns whether there is such a row. */
static bool find_header(struct finding *f, char separator)
{
	bool has_header = false;

	sheet_seek(f->sheet, f->sheet->first, separator, false);
	for (unsigned i = 0; i < TITLE_ROWS_MAX && sheet_next(f->sheet, &f->row); i++) {
		if (has_header && take_data(f))
			return true;
		if (take_header(f)) {
			has_header = true;
			f->layout->separator = separator;
			f->layout->header = f->row.start;
		}
	}
	memset(f->has_date, 0, sizeof(f->has_date));
	return false;
}

/* ---- the columns; the current row is the header ---- */

/* Returns how many columns are marked, and sets the last of them. `test` may be NULL. */
static unsigned count_marked(const struct finding *f, const bool *marks, bool (*test)(struct slice), unsigned *column)
{
	unsigned count = 0;

	for (unsigned i = 0; i < f->row.count; i++)
		if (marks[i] && (!test || test(f->row.cells[i]))) {
			*column = i;
			count++;
		}
	return count;
}

static bool choose(
	const struct finding *f, const char *option, const bool *marks, bool (*is_best)(struct slice), unsigned *column)
{
	unsigned count = count_marked(f, marks, NULL, column);
	LOCAL_TEXT(names, MESSAGE_BYTES / 2);

	if (count == 1 || count_marked(f, marks, is_best, column) == 1)
		return true;
	for (unsigned i = 0; i < f->row.count; i++)
		if (f->row.cells[i].size && (marks[i] || !count))
			text_format(&names, "%s\"%.*s\"", names.size ? ", " : "", CELL_ARGUMENTS(f->row.cells[i]));
	return bill_refuse(f->arguments, f->row.start.line, "%s may have the %s (expected %s--%s with one of %.*s)",
		count ? "several columns" : "no column", marks == f->is_day ? "days" : "USD",
		!count && marks == f->is_day ? "one that is formatted as dates, such as 2026-01-31, or " : "", option,
		SLICE_ARGUMENTS(names));
}

static bool has_column(const struct finding *f, const char *const *names)
{
	for (unsigned i = 0; i < f->row.count; i++)
		if (cell_is_words(f->row.cells[i], names))
			return true;
	return false;
}

static bool choose_billed_column(struct finding *f)
{
	for (size_t known = 0; known < countof(billed_columns); known++) {
		unsigned count = 0;

		for (unsigned i = 0; i < f->row.count; i++)
			if (f->is_amount[i] && cell_is_words(f->row.cells[i], WORDS(billed_columns[known].name))) {
				f->layout->usd_column = i;
				count++;
			}
		if (count == 1 && (!billed_columns[known].beside || has_column(f, billed_columns[known].beside)))
			return true;
	}
	return false;
}

/* A column without a digit has no amounts, whatever its name is. The header is the current row again afterwards. */
static void drop_columns_of_text(struct finding *f)
{
	bool has_digit[SHEET_COLUMNS_MAX] = {false};
	unsigned unused;

	while (sheet_next(f->sheet, &f->row))
		for (unsigned i = 0; i < f->row.count; i++)
			for (size_t at = 0; f->is_amount[i] && !has_digit[i] && at < f->row.cells[i].size; at++)
				has_digit[i] = isdigit((unsigned char)f->row.cells[i].data[at]);
	sheet_seek(f->sheet, f->layout->header, f->layout->separator, true);
	sheet_next(f->sheet, &f->row);
	if (count_marked(f, has_digit, NULL, &unused))
		memcpy(f->is_amount, has_digit, sizeof(has_digit));
}

static bool choose_usd_column(struct finding *f)
{
	if (choose_billed_column(f))
		return true;
	if (count_marked(f, f->is_amount, NULL, &f->layout->usd_column) > 1)
		drop_columns_of_text(f);
	return choose(f, "usd-column", f->is_amount, names_usd, &f->layout->usd_column);
}

static bool choose_columns(struct finding *f)
{
	struct bill_layout *layout = f->layout;
	const char *given = argument(f->arguments, "day-column");
	bool has_dates = count_marked(f, f->has_date, NULL, &layout->day_column);

	for (unsigned i = 0; i < f->row.count; i++) {
		struct slice name = f->row.cells[i];

		f->is_day[i] = given       ? is_given(f, "day-column", name)
			       : has_dates ? f->has_date[i] || names_usage_day(name)
					   : names_time(name);
	}
	if (!choose(f, "day-column", f->is_day, names_usage_day, &layout->day_column))
		return false;
	f->is_amount[layout->day_column] = false;
	if (!choose_usd_column(f))
		return false;
	if (!count_marked(f, f->has_date, names_usage_end, &layout->end_column))
		layout->end_column = layout->day_column;
	layout->column_count = f->row.count;
	snprintf(layout->day_name, BILL_NAME_BYTES, "%.*s", CELL_ARGUMENTS(f->row.cells[layout->day_column]));
	snprintf(layout->usd_name, BILL_NAME_BYTES, "%.*s", CELL_ARGUMENTS(f->row.cells[layout->usd_column]));
	return true;
}

/* A column that says USD is in USD, whatever the bill's own currency is. Otherwise the title and the rows may tell. */
static bool check_currency(struct finding *f)
{
	struct bill_layout *layout = f->layout;
	struct slice name = f->row.cells[layout->usd_column];

	if (!bill_check_utf8(f->arguments, layout->header.line, name))
		return false;
	if (cell_has_other_currency(name) || cell_has_word(name, WORDS("cents")))
		return bill_refuse(f->arguments, layout->header.line,
			"the column \"%s\" is in another currency or unit (" EXPECTED_USD ")", layout->usd_name);
	if (names_usd(name))
		return true;
	layout->may_be_foreign = true;
	for (unsigned i = 0; i < f->row.count; i++)
		layout->has_currency[i] =
			cell_has_word(f->row.cells[i],
				WORDS("currency", "currencycode", "billingcurrency", "billingcurrencycode")) &&
			!names_amount(f->row.cells[i]);
	sheet_seek(f->sheet, f->sheet->first, layout->separator, false);
	while (sheet_next(f->sheet, &f->row) && f->row.start.offset < layout->header.offset)
		for (unsigned i = 0; i < f->row.count; i++) {
			if (!bill_check_utf8(f->arguments, f->row.start.line, f->row.cells[i]))
				return false;
			if (cell_has_other_currency(f->row.cells[i]))
				return bill_refuse(f->arguments, f->row.start.line,
					"\"%.*s\" names another currency (" EXPECTED_USD ")",
					CELL_ARGUMENTS(f->row.cells[i]));
		}
	return true;
}

/* A column's name in another encoding is not recognised, so the file seems to have no header. */
static bool check_names(struct finding *f)
{
	sheet_seek(f->sheet, f->sheet->first, f->sheet->separators[0], false);
	for (unsigned rows = 0; rows < TITLE_ROWS_MAX && sheet_next(f->sheet, &f->row); rows++)
		for (unsigned i = 0; i < f->row.count; i++)
			if (!bill_check_utf8(f->arguments, f->row.start.line, f->row.cells[i]))
				return false;
	return true;
}

bool bill_find_layout(const struct arguments *arguments, struct sheet *sheet, struct bill_layout *layout)
{
	struct finding f = {.arguments = arguments, .sheet = sheet, .layout = layout};
	const char *given = argument(arguments, "usd-column");

	*layout = (struct bill_layout){0};
	for (const char *separator = sheet->separators; *separator && !find_header(&f, *separator);)
		separator++;
	if (!layout->separator && !check_names(&f))
		return false;
	if (!layout->separator && given)
		return bill_refuse(arguments, 0,
			"no header has the column \"%.60s\" (expected its whole name in --usd-column)", given);
	if (!layout->separator)
		return bill_refuse(arguments, 0,
			"no header names a column of amounts (expected a line such as \"day,usd\" above the rows, with "
			"commas, semicolons or tabs, or the column's name in --usd-column)");
	sheet_seek(sheet, layout->header, layout->separator, true);
	if (!sheet_next(sheet, &f.row))
		return bill_refuse(arguments, layout->header.line, "%s", sheet_problem(sheet));
	return choose_columns(&f) && check_currency(&f);
}
