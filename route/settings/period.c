#include "route/settings/period.h"

#include "core/civil.h"
#include "core/clock.h"
#include "route/settings/text.h"

#include <stdckdint.h>

/* A day that nanoseconds cannot count begins at the end of time, as in read_time(). */
static uint64_t start_of(int64_t day)
{
	uint64_t wall_ns;

	return ckd_mul(&wall_ns, day, NS_PER_DAY) ? UINT64_MAX : wall_ns;
}

static bool read_month(struct slice text, struct period *period)
{
	uint64_t year, month;

	if (text.size != strlen("2026-01") || text.data[4] != '-' || !slice_decimal(slice_of(text.data, 4), 4, &year) ||
		!slice_decimal(slice_after(text, 5), 2, &month) || year < 1970 || month < 1 || month > 12)
		return false;
	*period = (struct period){start_of(civil_days((int64_t)year, (int64_t)month, 1)),
		start_of(civil_days((int64_t)(year + month / 12), (int64_t)(month % 12 + 1), 1))};
	return true;
}

static bool read_word(struct slice text, struct period *period)
{
	int days_ago = slice_index_in(text, (const char *const[]){"today", "yesterday", nullptr});
	int64_t day;

	if (days_ago < 0)
		return false;
	day = (int64_t)(clock_wall_ns() / NS_PER_DAY) - days_ago;
	*period = (struct period){start_of(day), start_of(day + 1)};
	return true;
}

static bool read_name(struct slice text, struct period *period)
{
	return read_word(text, period) || read_month(text, period);
}

bool period_read(struct slice text, struct period *period)
{
	if (text.size > strlen("2026-01-31") || !read_time(text, &period->start_ns))
		return read_name(text, period);
	period->end_ns = start_of((int64_t)(period->start_ns / NS_PER_DAY) + 1);
	return true;
}

static bool read_seconds(struct slice text, uint64_t *wall_ns)
{
	enum { DIGITS = 9 };
	uint64_t seconds, fraction = 0;

	if (!slice_decimal(slice_cut(&text, '.'), 19, &seconds) ||
		(text.data && !slice_decimal(text, DIGITS, &fraction)))
		return false;
	for (size_t i = text.size; i < DIGITS; i++)
		fraction *= 10;
	return !ckd_mul(wall_ns, seconds, NS_PER_S) && !ckd_add(wall_ns, *wall_ns, fraction);
}

static bool read_moment(struct slice text, uint64_t *wall_ns)
{
	uint64_t number;

	if (text.size && memchr(text.data, ' ', text.size)) /* RFC 3339's grammar has "T"; the space is for YAML */
		return false;
	if (text.size == 8 && slice_decimal(text, 8, &number) && number >= 19700000 && number < 30000000)
		return read_time(text, wall_ns); /* a day; as seconds it would be in 1970 */
	return read_seconds(text, wall_ns) || read_time(text, wall_ns);
}

bool period_read_since(struct slice text, uint64_t *wall_ns)
{
	struct period period;

	if (!read_name(text, &period))
		return read_moment(text, wall_ns);
	*wall_ns = period.start_ns;
	return true;
}

bool period_read_until(struct slice text, uint64_t *wall_ns)
{
	struct period period;

	if (!read_name(text, &period))
		return read_moment(text, wall_ns);
	*wall_ns = period.end_ns;
	return true;
}
