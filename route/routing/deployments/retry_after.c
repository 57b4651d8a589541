/* Reading how long to wait: see retry_after.h. */
#include "route/routing/deployments/retry_after.h"

#include "core/clock.h"
#include "core/decimal.h"
#include "core/text.h"
#include "route/settings/text.h"

#include <ctype.h>

/* Takes a number such as "7", "7." or "3.5" off the text. Its whole part is at most ten million. */
static bool take_billionths(struct slice *s, int64_t *billionths)
{
	struct slice number = slice_of(s->data, 0);
	unsigned points = 0;

	while (number.size < s->size && (s->data[number.size] == '.' || isdigit((unsigned char)s->data[number.size])))
		points += s->data[number.size++] == '.';
	*s = slice_after(*s, number.size);
	number.size -= points == 1 && slice_ends_with(number, SLICE("."));
	return decimal_read(number, 9, DECIMAL_CUT, billionths) && (uint64_t)*billionths / NS_PER_S <= 10000000;
}

/* What stands behind a number, taken off; 0: no unit. */
static uint64_t read_unit(struct slice *s)
{
	static const struct {
		struct slice name;
		uint64_t ns;
	} units[] = {
		{{"ms", 2}, 1000000},
		{{"us", 2}, 1000},
		{{"h", 1}, 3600 * NS_PER_S},
		{{"m", 1}, 60 * NS_PER_S},
		{{"s", 1}, NS_PER_S},
	};

	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		if (slice_starts_with(*s, units[i].name)) {
			*s = slice_after(*s, units[i].name.size);
			return units[i].ns;
		}
	return 0;
}

bool retry_after_duration(struct slice text, uint64_t *ns)
{
	unsigned parts = 0;

	*ns = 0;
	for (; text.size; parts++) {
		int64_t billionths;
		uint64_t unit;

		if (!take_billionths(&text, &billionths))
			return false;
		unit = text.size == 0 && parts == 0 ? NS_PER_S : read_unit(&text);
		if (unit == 0)
			return false;
		*ns += (uint64_t)((unsigned __int128)billionths * unit / NS_PER_S);
	}
	return parts > 0;
}

static uint32_t seconds_of(uint64_t ns)
{
	uint64_t seconds = (ns + NS_PER_S - 1) / NS_PER_S;

	return (uint32_t)(seconds < RETRY_AFTER_MAX_S ? seconds : RETRY_AFTER_MAX_S);
}

static uint32_t seconds_until(uint64_t then_ns, uint64_t wall_ns)
{
	return then_ns > wall_ns ? seconds_of(then_ns - wall_ns) : 0;
}

/* "7" or "0.5", without a unit. */
static bool read_number(struct slice value, uint64_t *ns)
{
	return value.size && value.data[value.size - 1] >= '0' && value.data[value.size - 1] <= '9' &&
	       retry_after_duration(value, ns);
}

static unsigned month_of(struct slice name)
{
	static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";

	for (unsigned i = 0; i < 12; i++)
		if (memcmp(name.data, months + 3 * (size_t)i, 3) == 0)
			return i + 1;
	return 0;
}

/* "Sun, 06 Nov 1994 08:49:37 GMT": the one form that is sent today. */
static bool read_date(struct slice value, uint64_t *wall_ns)
{
	enum { DATE_BYTES = 29 };
	LOCAL_TEXT(iso, 32);
	unsigned month;

	if (value.size != DATE_BYTES || !slice_ends_with(value, SLICE(" GMT")))
		return false;
	month = month_of(slice_of(value.data + 8, 3));
	text_add(&iso, slice_of(value.data + 12, 4));
	text_string(&iso, month < 10 ? "-0" : "-");
	text_append(&iso, month, "-", slice_of(value.data + 5, 2), "T", slice_of(value.data + 17, 8), "Z");
	return month && parse_rfc3339(text_slice(&iso), wall_ns, NULL);
}

/* Ten digits are the seconds since 1970 of this century and the next two; fewer would be a duration. */
static bool read_unix(struct slice value, uint64_t *wall_ns)
{
	uint64_t seconds;

	if (value.size != 10 || !slice_decimal(value, 10, &seconds))
		return false;
	*wall_ns = seconds * NS_PER_S;
	return true;
}

uint32_t retry_after_read(const struct http_head *head, uint64_t wall_ns)
{
	struct slice value = http_header(head, SLICE("retry-after-ms"));
	uint64_t ns, then_ns;

	if (read_number(value, &ns))
		return seconds_of(ns / 1000);
	value = http_header(head, SLICE("retry-after"));
	if (read_number(value, &ns))
		return seconds_of(ns);
	if (read_date(value, &then_ns))
		return seconds_until(then_ns, wall_ns);
	if (read_unix(http_header(head, SLICE("x-ratelimit-reset")), &then_ns))
		return seconds_until(then_ns, wall_ns);
	return 0;
}

static uint64_t wait_in_message_ns(struct slice message)
{
	const struct slice lead = SLICE(" again in ");
	const char *found = message.size ? memmem(message.data, message.size, lead.data, lead.size) : NULL;
	struct slice rest, value;
	uint64_t ns;

	if (!found)
		return 0;
	rest = slice_after(message, (size_t)(found - message.data) + lead.size);
	value = slice_cut(&rest, ' ');
	value.size -= slice_ends_with(value, SLICE("."));
	if (read_number(value, &ns) && !slice_starts_with(rest, SLICE("second")))
		return 0;
	return retry_after_duration(value, &ns) ? ns : 0;
}

uint32_t retry_after_in_message(struct slice message)
{
	return seconds_of(wait_in_message_ns(message));
}

uint32_t retry_after_brief_ns(const struct http_head *head, struct slice message)
{
	uint64_t ns;

	ns = read_number(http_header(head, SLICE("retry-after-ms")), &ns) ? ns / 1000 : wait_in_message_ns(message);
	return ns < NS_PER_S ? (uint32_t)ns : 0;
}
