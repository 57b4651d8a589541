/* The deciders for numbers in groups: cards, social security numbers, phones and IBANs. */

#include "proto/pii/internal.h"

enum { DIGITS_MAX = 19, GROUPS_MAX = 8, SEPARATORS_MAX = 3, PHONE_DIGITS_MIN = 7, PHONE_DIGITS_MAX = 15 };

struct number {
	size_t begin;
	unsigned group_count;
	struct group {
		unsigned size, total; /* digits in this group, and in all groups up to it */
		int separator;        /* before the group; of several, the last that is not a space */
		size_t end;
	} groups[GROUPS_MAX];
	char digits[2 * DIGITS_MAX + 1]; /* with room for a group that is one too many */
};

/* Takes one separator and returns it, or 0. No-break and thin spaces count as ' ', typographic hyphens as '-'. */
static inline int take_separator(struct probe *probe, size_t *at)
{
	static const struct {
		const char *written;
		char meaning;
	} wide[] = {{"\u00a0", ' '}, {"\u2009", ' '}, {"\u202f", ' '}, {"\u2010", '-'}, {"\u2011", '-'},
		{"\u2012", '-'}, {"\u2013", '-'}};
	int c = peek(probe, *at);

	if (is_any(c, " -./()")) {
		++*at;
		return c;
	}
	for (size_t i = 0; c >= 0x80 && i < countof(wide); i++) {
		if (peek_word(probe, *at, wide[i].written)) {
			*at += strlen(wide[i].written);
			return wide[i].meaning;
		}
	}
	return 0;
}

/* Stops after a period, since a period that no digit follows ends a sentence. */
static int take_separators(struct probe *probe, size_t *at)
{
	int separator = 0, next;

	for (unsigned i = 0; i < SEPARATORS_MAX && separator != '.' && (next = take_separator(probe, at)); i++)
		if (!separator || next != ' ')
			separator = next;
	return separator;
}

static void read_groups(struct probe *probe, size_t at, struct number *number)
{
	unsigned total = 0;
	int separator = 0;

	do {
		size_t end = at;
		unsigned size;

		for (int c; end - at <= DIGITS_MAX && is_digit(c = peek(probe, end)); end++)
			number->digits[total + end - at] = (char)c;
		size = (unsigned)(end - at);
		if (!size || size > DIGITS_MAX - total)
			return;
		total += size;
		number->groups[number->group_count++] = (struct group){size, total, separator, end};
		at = end;
	} while (number->group_count < GROUPS_MAX && (separator = take_separators(probe, &at)));
}

static unsigned value_of(const char *digits, unsigned count)
{
	unsigned value = 0;

	while (count--)
		value = value * 10 + (unsigned)(*digits++ - '0');
	return value;
}

static bool begins_with_groups(const struct number *number, unsigned first, unsigned second, unsigned third)
{
	const struct group *groups = number->groups;

	return number->group_count >= 3 && groups[0].size == first && groups[1].size == second &&
	       groups[2].size == third && groups[1].separator == groups[2].separator;
}

static bool ends_number(struct probe *probe, size_t end)
{
	int next = peek(probe, end);

	return !is_alnum(next) && !(is_any(next, ".-") && is_digit(peek(probe, end + 1)));
}

/* ORD-4111… is an identifier, unless nearby words say otherwise. */
static bool is_suffix(const struct probe *probe, size_t begin)
{
	return is_any(peek_back(probe, begin, 1), "-_/+") && is_alnum(peek_back(probe, begin, 2));
}

/* ---- cards ---- */

static bool passes_luhn(const char *digits, unsigned count)
{
	unsigned sum = 0;

	for (unsigned i = 0; i < count; i++) {
		unsigned digit = (unsigned)(digits[count - 1 - i] - '0') << (i & 1);

		sum += digit > 9 ? digit - 9 : digit;
	}
	return sum && sum % 10 == 0;
}

static bool has_issuer(const char *digits, unsigned count)
{
	static const struct {
		uint16_t first, last; /* the range of the first four digits */
		uint8_t shortest, longest;
	} issuers[] = {
		{4000, 4999, 13, 13},
		{4000, 4999, 16, 16},
		{4000, 4999, 19, 19}, /* Visa */
		{5100, 5599, 16, 16},
		{2221, 2720, 16, 16}, /* Mastercard */
		{3400, 3499, 15, 15},
		{3700, 3799, 15, 15}, /* American Express */
		{3000, 3059, 14, 16},
		{3600, 3699, 14, 16},
		{3800, 3999, 14, 16}, /* Diners Club */
		{3500, 3599, 16, 16},
		{2131, 2131, 15, 15},
		{1800, 1800, 15, 15}, /* JCB */
		{6000, 6099, 16, 16},
		{6440, 6599, 16, 19}, /* Discover, RuPay */
		{6200, 6299, 16, 19},
		{8100, 8171, 16, 19}, /* UnionPay */
		{2200, 2204, 16, 19}, /* Mir */
		{5018, 5038, 12, 19},
		{5600, 5899, 12, 19},
		{6304, 6390, 12, 19},
		{6759, 6763, 12, 19}, /* Maestro */
	};
	unsigned prefix = value_of(digits, 4);

	for (size_t i = 0; i < countof(issuers); i++)
		if (prefix >= issuers[i].first && prefix <= issuers[i].last && count >= issuers[i].shortest &&
			count <= issuers[i].longest)
			return true;
	return false;
}

static bool is_grouped_as_card(const struct number *number, unsigned count)
{
	for (unsigned i = 1; i < count; i++)
		if (number->groups[i - 1].size < 4 || number->groups[i].separator != number->groups[1].separator)
			return false;
	return count == 1 || (count > 2 && number->groups[0].size == 4);
}

/* Recognizes present-day Unix times in ms, µs or ns. */
static bool is_like_time(const struct number *number, unsigned digit_count)
{
	return number->digits[0] == '1' && digit_count % 3 == 1;
}

/* Maestro alone has cards of three groups of four, and many longer numbers have such a run by chance. */
static bool is_middle_of_number(struct probe *probe, const struct number *number, unsigned count)
{
	const struct group *groups = number->groups;
	size_t separator_bytes;

	if (count != 3 || number->group_count == count || !begins_with_groups(number, 4, 4, 4))
		return false;
	if (groups[3].separator != groups[2].separator || !ends_number(probe, groups[3].end) ||
		(groups[3].size <= 2 && peek(probe, groups[3].end) == '/')) /* an expiry date */
		return false;
	separator_bytes = groups[1].end - groups[1].size - groups[0].end;
	for (size_t i = 1; i <= 4; i++)
		if (!is_digit(peek_back(probe, number->begin, separator_bytes + i)))
			return false;
	return !memcmp(probe->bytes + number->begin - separator_bytes, probe->bytes + groups[0].end, separator_bytes);
}

/* An expiry date or a security code may follow the number, so each count of groups is tried. */
static bool decide_card(struct probe *probe, const struct number *number)
{
	for (unsigned count = number->group_count; count && number->groups[count - 1].total >= 12; count--) {
		const struct group *last = &number->groups[count - 1];
		bool likely = (count == 1 || number->groups[0].size == 4) && has_issuer(number->digits, last->total) &&
			      !is_suffix(probe, number->begin) && !is_middle_of_number(probe, number, count);

		if (!is_grouped_as_card(number, count) || !ends_number(probe, last->end) ||
			!passes_luhn(number->digits, last->total) || is_like_time(number, last->total))
			continue;
		if (pii_accept(probe, PII_KIND_CARD, number->begin, last->end, likely ? SCORE_LIKELY : SCORE_POSSIBLE))
			return true;
	}
	return false;
}

/* ---- social security numbers ---- */

static bool decide_ssn(struct probe *probe, const struct number *number)
{
	const struct group *last = &number->groups[begins_with_groups(number, 3, 2, 4) ? 2 : 0];
	unsigned area = value_of(number->digits, 3);
	bool likely = last->separator == '-' && !is_suffix(probe, number->begin);

	if (last->total != 9 || !ends_number(probe, last->end))
		return false;
	if (!area || area == 666 || area >= 900 || !value_of(number->digits + 3, 2) || !value_of(number->digits + 5, 4))
		return false;
	return pii_accept(probe, PII_KIND_SSN, number->begin, last->end, likely ? SCORE_LIKELY : SCORE_POSSIBLE);
}

/* ---- phones ---- */

/* Checks the length after the country code, allowing a trunk prefix as in +44 (0)20. The first matching row wins. */
static bool fits_country(const struct number *number, unsigned digit_count)
{
	static const struct {
		uint16_t first, last;
		uint8_t shortest, longest;
	} countries[] = {{1, 1, 10, 10}, {7, 7, 10, 10}, {20, 20, 8, 10}, {27, 27, 9, 9}, {30, 30, 10, 10},
		{31, 34, 8, 9}, {36, 36, 8, 9}, {39, 39, 6, 11}, {40, 41, 9, 9}, {43, 43, 7, 13}, {44, 44, 9, 10},
		{45, 45, 8, 8}, {46, 46, 7, 10}, {47, 47, 8, 8}, {48, 48, 9, 9}, {49, 49, 7, 13}, {51, 58, 8, 11},
		{60, 66, 8, 12}, {81, 82, 8, 10}, {84, 84, 9, 10}, {86, 86, 10, 11}, {90, 91, 10, 10}, {92, 95, 8, 10},
		{98, 98, 10, 10}, {211, 269, 7, 10}, {290, 299, 5, 7}, {350, 389, 6, 10}, {420, 423, 7, 9},
		{500, 509, 5, 8}, {590, 599, 7, 9}, {670, 692, 5, 8}, {800, 800, 8, 8}, {850, 856, 8, 10},
		{880, 886, 8, 10}, {960, 998, 7, 10}};

	for (size_t i = 0; number->digits[0] != '0' && i < countof(countries); i++) {
		unsigned code_digits = 1 + (countries[i].first > 9) + (countries[i].first > 99);
		unsigned code = value_of(number->digits, code_digits), national = digit_count - code_digits;

		if (code >= countries[i].first && code <= countries[i].last)
			return national >= countries[i].shortest &&
			       national - (number->digits[code_digits] == '0') <= countries[i].longest;
	}
	return false;
}

static bool is_year(const char *digits)
{
	return value_of(digits, 2) == 19 || value_of(digits, 2) == 20;
}

/* Recognizes dates, ranges of years, decimals, versions, IPv4 addresses and round amounts. */
static bool is_other_number(const struct number *number, unsigned count)
{
	const struct group *groups = number->groups, *last = &groups[count - 1];
	unsigned widest = 0;

	for (unsigned i = 0; i < count; i++)
		widest = groups[i].size > widest ? groups[i].size : widest;
	if (groups[0].size == 4 && is_year(number->digits) && groups[1].separator != ' ')
		return true;
	if (count > 2 && groups[1].total <= 4 && groups[2].size == 4 && groups[1].separator != ' ' &&
		is_year(number->digits + groups[1].total))
		return true;
	if (last->separator == '.' && (count == 2 || groups[1].size == 1 || (count == 4 && widest <= 3)))
		return true;
	return number->digits[0] != '0' && widest == 3 && !value_of(number->digits + last->total - 3, 3);
}

/* Recognizes a ZIP+4 code, as in IL 62704-1234. */
static bool is_zip_code(const struct probe *probe, const struct number *number, const struct group *last)
{
	return number->groups[0].size == 5 && last->total == 9 && is_upper(peek_back(probe, number->begin, 2)) &&
	       !is_letter(peek_back(probe, number->begin, 4));
}

static size_t skip_extension(struct probe *probe, size_t at)
{
	return peek(probe, at) == 'x' && is_digit(peek(probe, at + 1)) ? skip(probe, at + 1, is_digit, 6) : at;
}

/* After a complete number, a space may start the next number: 555-0100 555-0101. */
static unsigned phone_group_count(const struct number *number, bool international)
{
	for (unsigned i = 1; !international && i < number->group_count; i++)
		if (number->groups[i - 1].total >= 10 && is_any(number->groups[i].separator, " /(") &&
			number->groups[i].separator != number->groups[i - 1].separator)
			return i;
	return number->group_count;
}

/* (415) 555-0132, 415-555-0132 or 415.555.0132. Neither an area nor an exchange begins with 0 or 1. */
static bool is_north_american(const struct probe *probe, const struct number *number, unsigned count)
{
	const struct group *groups = number->groups;
	int first = probe->bytes[number->begin] == '(' ? '-' : groups[1].separator;

	return count == 3 && groups[0].size == 3 && groups[1].size == 3 && groups[2].size == 4 && is_any(first, "-.") &&
	       groups[2].separator == first && number->digits[0] > '1' && number->digits[3] > '1' &&
	       !is_suffix(probe, number->begin);
}

/* A bare run of digits needs more than a nearby word: its field or its column must be named as a phone. */
static bool decide_national(struct probe *probe, const struct number *number, unsigned count, size_t end)
{
	const struct group *last = &number->groups[count - 1];
	size_t begin = number->begin;
	bool named;

	if (count > 1 && (is_other_number(number, count) || is_zip_code(probe, number, last)))
		return false;
	named = (count > 1 || last->total > PHONE_DIGITS_MIN) &&
		(pii_read_assignment(probe, begin).name == NAME_PHONE || pii_is_in_phone_column(probe, begin));
	if (named) { /* Ignore any label in another cell. */
		pii_accept(probe, PII_KIND_PHONE, begin, end, SCORE_CERTAIN);
		probe->match.by_words = true;
		return true;
	}
	if (count == 1 && !pii_is_known(probe, PII_KIND_PHONE, begin, end))
		return false;
	return pii_accept(probe, PII_KIND_PHONE, begin, end,
		is_north_american(probe, number, count) ? SCORE_LIKELY : SCORE_POSSIBLE);
}

static bool decide_phone(struct probe *probe, const struct number *number, bool international)
{
	for (unsigned count = phone_group_count(number, international); count; count--) {
		const struct group *last = &number->groups[count - 1];
		size_t end = skip_extension(probe, last->end);
		bool decimal = count == 2 && last->separator == '.';

		if (last->total < PHONE_DIGITS_MIN || last->total > PHONE_DIGITS_MAX || !ends_number(probe, end))
			continue;
		if (!international)
			return decide_national(probe, number, count, end);
		if (fits_country(number, last->total))
			return pii_accept(
				probe, PII_KIND_PHONE, number->begin, end, decimal ? SCORE_POSSIBLE : SCORE_CERTAIN);
	}
	return false;
}

bool pii_decide_number(struct probe *probe, size_t begin)
{
	bool bracket = probe->bytes[begin] == '(', plus = peek(probe, begin + bracket) == '+';
	size_t first = begin + bracket + plus;
	struct number number;

	if (!is_digit(peek(probe, first)))
		return false;
	if (is_any(peek_back(probe, begin, 1), ".-") && is_digit(peek_back(probe, begin, 2)))
		return false;
	if (peek_back(probe, begin, 1) == '.' && is_any(peek_back(probe, begin, 2), "-,[(")) /* a decimal, as -.5 */
		return false;
	number.begin = begin;
	number.group_count = 0;
	number.groups[1] = (struct group){0}; /* Some checks read it even of a number that has only one group. */
	read_groups(probe, first, &number);
	if (!number.group_count || number.groups[number.group_count - 1].total < PHONE_DIGITS_MIN)
		return false;
	if (bracket && (number.groups[0].size > 5 || peek(probe, number.groups[0].end) != ')'))
		return false;
	if (first == begin && is_wanted(probe, PII_KIND_CARD) && decide_card(probe, &number))
		return true;
	if (first == begin && is_wanted(probe, PII_KIND_SSN) && decide_ssn(probe, &number))
		return true;
	return is_wanted(probe, PII_KIND_PHONE) && decide_phone(probe, &number, plus);
}

/* ---- IBANs (ISO 13616) ---- */

static unsigned iban_length(const unsigned char *country)
{
	static const char lengths[] =
		"AD24AE23AL28AT20AZ28BA20BE16BG22BH22BR29BY28CH21CR22CY28CZ24DE22DK18DO28EE20EG29"
		"ES24FI18FO18FR27GB22GE22GI23GL18GR27GT28HR21HU28IE22IL23IQ23IS26IT27JO30KW30KZ20"
		"LB28LC32LI21LT20LU20LV21LY25MC27MD24ME22MK19MR27MT31MU30NL18NO15PK24PL28PS29PT25"
		"QA29RO24RS22RU33SA24SC31SD18SE24SI19SK24SM27ST25SV28TL23TN24TR26UA29VA22VG24XK20";

	for (const char *row = lengths; *row; row += 4)
		if (row[0] == (country[0] & ~0x20) && row[1] == (country[1] & ~0x20))
			return value_of(row + 2, 2);
	return 0;
}

static int add_mod_97(int rest, int c)
{
	return (is_digit(c) ? rest * 10 + c - '0' : rest * 100 + (c & ~0x20) - 'A' + 10) % 97;
}

bool pii_decide_iban(struct probe *probe, size_t begin)
{
	size_t at = begin + 4;
	unsigned length;
	int rest = 0;

	if (skip(probe, begin, is_letter, 2) != begin + 2 || skip(probe, begin + 2, is_digit, 2) != at)
		return false;
	length = iban_length(probe->bytes + begin);
	for (unsigned i = 4; i < length; i++) {
		take_separator(probe, &at);
		if (!is_alnum(peek(probe, at)))
			return false;
		rest = add_mod_97(rest, probe->bytes[at++]);
	}
	for (unsigned i = 0; i < 4; i++)
		rest = add_mod_97(rest, probe->bytes[begin + i]);
	return length && rest == 1 && !is_alnum(peek(probe, at)) &&
	       pii_accept(probe, PII_KIND_IBAN, begin, at, SCORE_CERTAIN);
}
