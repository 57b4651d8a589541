#include "core/decimal.h"

#include <sys/param.h>

constexpr uint64_t TOO_LARGE = (uint64_t)INT64_MAX + 1;
/* Any larger exponent has the same result, since no text has so many digits. */
constexpr uint64_t EXPONENT_CAP = UINT64_C(1) << 60;

struct mantissa {
	bool negative;
	const char *first, *point, *end; /* Without a point, `point` is `end`. */
};

static inline const char *skip_digits(const char *at, const char *end)
{
	while (at < end && *at >= '0' && *at <= '9')
		at++;
	return at;
}

/* Finds the number at the start of a text that is not empty. */
static inline bool find_mantissa(const char *at, const char *end, bool takes_plus, struct mantissa *number)
{
	number->negative = *at == '-';
	number->first = at + (number->negative || (takes_plus && *at == '+'));
	number->end = number->point = skip_digits(number->first, end);
	if (number->point < end && *number->point == '.')
		number->end = skip_digits(number->point + 1, end);
	return number->point > number->first && number->end[-1] != '.';
}

static inline uint64_t append_digits(uint64_t sum, const char *at, const char *end)
{
	for (; at < end; at++) {
		if (sum > INT64_MAX / 10)
			return TOO_LARGE;
		sum = sum * 10 + (uint64_t)(*at - '0');
	}
	return sum;
}

/* Gives the number's size times 10^shift, or at least TOO_LARGE. False: the form refuses so fine a number. */
static inline bool scale(const struct mantissa *number, int64_t shift, enum decimal_form form, uint64_t *size)
{
	const char *fraction = number->point + (number->point < number->end);
	const int64_t whole_digits = number->point - number->first, fraction_digits = number->end - fraction;
	/* The digits from here on are finer than the unit. */
	const char *finer =
		shift < 0 ? number->point - MIN(-shift, whole_digits) : fraction + MIN(shift, fraction_digits);
	uint64_t sum = append_digits(append_digits(0, number->first, MIN(number->point, finer)), fraction, finer);

	for (int64_t zeros = shift - fraction_digits; zeros > 0 && sum && sum < TOO_LARGE; zeros--)
		sum = sum > INT64_MAX / 10 ? TOO_LARGE : sum * 10;
	*size = sum + (form == DECIMAL_ROUNDED && finer < number->end && -shift <= whole_digits && *finer >= '5');
	for (; (form == DECIMAL_PLAIN || form == DECIMAL_SCIENTIFIC) && finer < number->end; finer++)
		if (*finer != '0' && *finer != '.')
			return false;
	return true;
}

/* `at` is where the "e" must stand. */
static bool read_exponent(const char *at, const char *end, int64_t *exponent)
{
	struct mantissa power;
	uint64_t size;

	if ((*at != 'e' && *at != 'E') || at + 1 == end || !find_mantissa(at + 1, end, true, &power) ||
		power.end < end || !scale(&power, 0, DECIMAL_PLAIN, &size))
		return false;
	*exponent = (int64_t)MIN(size, EXPONENT_CAP) * (power.negative ? -1 : 1);
	return true;
}

bool decimal_read(struct slice text, unsigned digits, enum decimal_form form, int64_t *value)
{
	const bool takes_exponent = form == DECIMAL_SCIENTIFIC || form == DECIMAL_ROUNDED;
	struct mantissa number;
	int64_t exponent = 0;
	uint64_t size;

	if (!text.size || !find_mantissa(text.data, text.data + text.size, form == DECIMAL_ROUNDED, &number))
		return false;
	if (number.end < text.data + text.size &&
		!(takes_exponent && read_exponent(number.end, text.data + text.size, &exponent)))
		return false;
	if (!scale(&number, digits + exponent, form, &size) || size >= TOO_LARGE)
		return false;
	*value = number.negative ? -(int64_t)size : (int64_t)size;
	return true;
}
