#include "tools/tollgate/reconcile/cells.h"

#include "core/civil.h"
#include "core/decimal.h"
#include "core/text.h"
#include "tools/tollgate/reconcile/comparison.h"

#include <ctype.h>

enum { CELL_BYTES = 96, FIRST_YEAR = 2000, LAST_YEAR = 2099, HOUR_S = 3600 };

#define DIGITS "0123456789"

static bool take(struct slice *rest, const char *prefix)
{
	if (!slice_starts_with_nocase(*rest, slice_of_string(prefix)))
		return false;
	*rest = slice_after(*rest, strlen(prefix));
	return true;
}

static struct slice take_any(struct slice *rest, const char *characters)
{
	struct slice taken = slice_of(rest->data, 0);

	while (taken.size < rest->size && rest->data[taken.size] && strchr(characters, rest->data[taken.size]))
		taken.size++;
	*rest = slice_after(*rest, taken.size);
	return taken;
}

/* Replaces the spaces, dashes and apostrophes of typography by those of ASCII. A cell that is too long gets empty. */
static struct slice plain(struct slice cell, struct text text)
{
	static const char *const signs[][2] = {
		{"\u00a0", " "}, {"\u202f", " "}, {"\u2009", " "}, {"\u2212", "-"}, {"\u2013", "-"}, {"\u2019", "'"}};
	enum { SIGNS = countof(signs) };

	while (cell.size && !text.full) {
		unsigned i = isascii(*cell.data) ? SIGNS : 0;

		while (i < SIGNS && !take(&cell, signs[i][0]))
			i++;
		text_char(&text, *(i < SIGNS ? signs[i][1] : cell.data));
		cell = slice_after(cell, i == SIGNS);
	}
	return text.full ? SLICE("") : slice_strip(text_slice(&text), " '");
}

/* ---- words ---- */

/* Empty at the end. */
static struct slice take_word(struct slice *rest)
{
	const unsigned char *at = (const unsigned char *)rest->data, *end = at + rest->size, *start;

	while (at < end && !isalpha(*at))
		at++;
	for (start = at; at < end && isalpha(*at) && !(at > start && isupper(*at) && islower(at[-1]));)
		at++;
	*rest = slice_of(at, (size_t)(end - at));
	return slice_of(start, (size_t)(at - start));
}

bool cell_has_word(struct slice cell, const char *const *words)
{
	for (struct slice word = take_word(&cell); word.size; word = take_word(&cell))
		for (const char *const *each = words; *each; each++)
			if (slice_equal_nocase(word, slice_of_string(*each)))
				return true;
	return false;
}

bool cell_is_words(struct slice cell, const char *const *names)
{
	LOCAL_TEXT(letters, CELL_BYTES);

	for (size_t i = 0; i < cell.size && !letters.full; i++)
		if (isalpha((unsigned char)cell.data[i]))
			text_char(&letters, (char)tolower((unsigned char)cell.data[i]));
	return slice_is_among(text_slice(&letters), names);
}

bool cell_has_other_currency(struct slice cell)
{
	static const char *const codes[] = {"EUR", "Euro", "Euros", "GBP", "JPY", "CHF", "CAD", "AUD", "NZD", "INR",
		"CNY", "HKD", "SGD", "TWD", "KRW", "IDR", "BRL", "MXN", "SEK", "NOK", "DKK", "PLN", "CZK", "HUF", "ILS",
		"ZAR", "AED", NULL};
	static const char *const signs[] = {"€", "£", "¥", "₹", "₩", "₪", "(R$", "(A$", "(C$", "CA$", "AU$", NULL};

	for (const char *const *sign = signs; *sign; sign++)
		if (slice_contains(cell, slice_of_string(*sign)))
			return true;
	return cell_has_word(cell, codes);
}

/* ---- days ---- */

struct date_part {
	uint64_t number;
	size_t digits; /* 0: a month's name */
};

/* From 1; 0: it is none. A spreadsheet writes the names, or their starts, in its own language. */
static unsigned month_named(struct slice name)
{
	static const char *const months[][5] = {{"january", "janvier"}, {"february", "février"},
		{"march", "märz", "mrz", "mars"}, {"april", "avril"}, {"may", "mai"}, {"june", "juni", "juin"},
		{"july", "juli", "juillet"}, {"august", "août"}, {"september", "septembre"},
		{"october", "oktober", "octobre"}, {"november", "novembre"}, {"december", "dezember", "décembre"}};

	for (unsigned month = 0; name.size >= 3 && month < 12; month++)
		for (const char *const *each = months[month]; *each; each++)
			if (slice_starts_with_nocase(slice_of_string(*each), name))
				return month + 1;
	return 0;
}

static bool take_date_part(struct slice *rest, struct date_part *part)
{
	struct slice text = take_any(rest, DIGITS);

	*part = (struct date_part){.digits = text.size};
	if (text.size)
		return slice_decimal(text, 4, &part->number);
	while (text.size < rest->size && (!isascii(rest->data[text.size]) || isalpha(rest->data[text.size])))
		text.size++;
	*rest = slice_after(*rest, text.size);
	part->number = month_named(text);
	return part->number != 0;
}

/* -1: there is no such day. */
static int64_t day_of(struct date_part year, struct date_part month, struct date_part day)
{
	int64_t days;

	year.number += year.digits == 2 ? FIRST_YEAR : 0;
	if (!year.digits || year.number < FIRST_YEAR || year.number > LAST_YEAR || month.digits > 2 ||
		month.number < 1 || month.number > 12 || !day.digits || day.digits > 2)
		return -1;
	days = civil_days((int64_t)year.number, (int64_t)month.number, (int64_t)day.number);
	return civil_date((uint32_t)days).day == day.number ? days : -1;
}

static bool take_number(struct slice *rest, size_t digits_max, uint64_t most, uint64_t *number)
{
	return slice_decimal(take_any(rest, DIGITS), digits_max, number) && *number <= most;
}

struct time_of_day {
	int64_t local_s, ahead_s;
	bool has_offset;
};

static bool read_offset(struct slice rest, struct time_of_day *time)
{
	uint64_t hours, minutes = 0;
	int sign;

	take_any(&rest, " ");
	time->has_offset = rest.size;
	if (!take(&rest, "UTC") && !take(&rest, "GMT"))
		take(&rest, "Z");
	if (!rest.size)
		return true;
	sign = take(&rest, "-") ? -1 : take(&rest, "+");
	if (!sign || !take_number(&rest, 4, 1400, &hours) || (take(&rest, ":") && !take_number(&rest, 2, 59, &minutes)))
		return false;
	time->ahead_s =
		sign * (int64_t)(hours < 15 ? hours * HOUR_S + minutes * 60 : hours / 100 * HOUR_S + hours % 100 * 60);
	return slice_is_among(slice_trim(rest), (const char *const[]){"", "UTC", NULL});
}

/* What follows a date: nothing, or a time of that day, which may have an offset. */
static bool read_time_of_day(struct slice rest, struct time_of_day *time)
{
	uint64_t hour, minute;
	bool is_pm;

	take_any(&rest, " ,T");
	if (!rest.size)
		return true;
	if (!take_number(&rest, 2, 23, &hour) || !take(&rest, ":") || !take_number(&rest, 2, 59, &minute))
		return false;
	take_any(&rest, ":.," DIGITS);
	take_any(&rest, " ");
	is_pm = take(&rest, "PM");
	if (is_pm || take(&rest, "AM"))
		hour = hour % 12 + (is_pm ? 12 : 0);
	time->local_s = (int64_t)(hour * HOUR_S + minute * 60);
	return read_offset(rest, time);
}

static void set_day(
	struct readings *days, enum date_order order, int64_t day, struct time_of_day time, const struct zone *zone)
{
	const int64_t unix_s = day * DAY_S + time.local_s - time.ahead_s;
	const int64_t ahead_s = time.has_offset ? zone_ahead_s(zone, unix_s) : 0;

	if (day < 0)
		return;
	days->valid |= 1u << order;
	days->values[order] = (unix_s + ahead_s) / DAY_S;
	days->has_time = time.has_offset || time.local_s;
	days->is_zoned_midnight |= ahead_s != time.ahead_s && !time.local_s;
}

/* Digits alone are a day such as 20260131, or Unix time in seconds or milliseconds. */
static struct readings day_of_digits(uint64_t number, size_t digits, const struct zone *zone)
{
	const int64_t unix_s = digits == 10 ? (int64_t)number : digits == 13 ? (int64_t)number / 1000 : 0;
	const struct time_of_day time = {.local_s = unix_s % DAY_S, .has_offset = unix_s != 0};
	int64_t day = unix_s / DAY_S;
	struct readings days = {0};

	if (digits == 8)
		day = day_of((struct date_part){number / 10000, 4}, (struct date_part){number / 100 % 100, 2},
			(struct date_part){number % 100, 2});
	if (day < civil_days(FIRST_YEAR, 1, 1) || day > civil_days(LAST_YEAR, 12, 31))
		return days;
	for (enum date_order order = 0; order < DATE_ORDERS; order++)
		set_day(&days, order, day, time, zone);
	return days;
}

struct readings cell_day(struct slice cell, const struct zone *zone)
{
	char memory[CELL_BYTES];
	struct slice rest = plain(cell, text_over(memory, sizeof(memory)));
	struct readings days = {0};
	struct time_of_day time = {0};
	struct date_part parts[3];
	uint64_t number;

	if (slice_decimal(rest, 13, &number))
		return day_of_digits(number, rest.size, zone);
	for (unsigned i = 0; i < 3; i++)
		if ((i && !take_any(&rest, "-/., ").size) || !take_date_part(&rest, &parts[i]))
			return days;
	if (!read_time_of_day(rest, &time))
		return days;
	set_day(&days, ORDER_DMY, day_of(parts[2], parts[1], parts[0]), time, zone);
	set_day(&days, ORDER_MDY, day_of(parts[2], parts[0], parts[1]), time, zone);
	set_day(&days, ORDER_YMD, day_of(parts[0], parts[1], parts[2]), time, zone);
	/* A whole year at the start, or a month's name, leaves no doubt. Excel's 12-Jan-26 has the day first. */
	if (days.valid && (parts[0].digits == 4 || !parts[0].digits || !parts[1].digits)) {
		int64_t day = days.values[__builtin_ctz(days.valid)];

		return (struct readings){
			(1u << DATE_ORDERS) - 1, {day, day, day}, days.has_time, days.is_zoned_midnight};
	}
	return days;
}

/* ---- amounts ---- */

/* What may stand before or after the digits. Returns how often it says that the amount is a credit. */
static unsigned take_signs(struct slice *rest, int *open_brackets)
{
	unsigned credits = 0;

	for (;;) {
		if (take(rest, "-") || take(rest, "CR")) {
			credits++;
		} else if (take(rest, "(")) {
			credits++;
			++*open_brackets;
		} else if (take(rest, ")")) {
			--*open_brackets;
		} else if (!take_any(rest, " +$").size && !take(rest, "USD") && !take(rest, "US")) {
			return credits;
		}
	}
}

/* The last group has three digits. Those before it have two in India. */
static bool add_whole(struct slice rest, char mark, struct text *digits)
{
	struct slice group = take_any(&rest, DIGITS);
	const char *separator = rest.data;

	text_add(digits, group.size ? group : SLICE("0"));
	if (rest.size && (!group.size || group.size > 3 || *group.data == '0'))
		return false;
	while (rest.size) {
		if (*rest.data != *separator || *separator == mark)
			return false;
		rest = slice_after(rest, 1);
		group = take_any(&rest, DIGITS);
		if (group.size != 3 && !(group.size == 2 && rest.size))
			return false;
		text_add(digits, group);
	}
	return true;
}

static bool read_number(struct slice number, struct slice exponent, char mark, int64_t *nusd)
{
	struct slice whole = slice_cut(&number, mark);
	LOCAL_TEXT(digits, CELL_BYTES + 2);

	if (!(whole.size + number.size) || !add_whole(whole, mark, &digits))
		return false;
	if (number.size)
		text_append(&digits, ".", number);
	text_add(&digits, exponent);
	return decimal_read(text_slice(&digits), USD_DIGITS, DECIMAL_ROUNDED, nusd);
}

struct readings cell_usd(struct slice cell)
{
	char memory[CELL_BYTES];
	struct slice rest = plain(cell, text_over(memory, sizeof(memory))), number, exponent;
	struct readings amounts = {0};
	int open_brackets = 0;
	unsigned credits = take_signs(&rest, &open_brackets);

	if (credits == 1 && !open_brackets && !rest.size) /* accountants write zero as a dash */
		return (struct readings){.valid = (1u << DECIMAL_MARKS) - 1};
	number = slice_trim(take_any(&rest, DIGITS ".,' "));
	exponent = slice_of(rest.data, 0);
	if (take(&rest, "e"))
		exponent.size = 1 + take_any(&rest, "+-" DIGITS).size;
	credits += take_signs(&rest, &open_brackets);
	for (enum decimal_mark mark = 0; !rest.size && !open_brackets && credits < 2 && mark < DECIMAL_MARKS; mark++) {
		amounts.valid |= (unsigned)read_number(number, exponent, ".,"[mark], &amounts.values[mark]) << mark;
		amounts.values[mark] *= credits ? -1 : 1;
	}
	return amounts;
}
