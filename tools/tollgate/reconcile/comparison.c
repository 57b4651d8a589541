#include "tools/tollgate/reconcile/comparison.h"

#include "core/array.h"
#include "core/clock.h"
#include "core/text.h"
#include "route/providers/catalog/model_names.h"
#include "store/search/edges.h"

#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

bool comparison_allocate(struct comparison *c)
{
	c->days = calloc(c->day_count, sizeof(*c->days));
	return c->days != NULL;
}

bool comparison_set_zone(struct comparison *c, const char *name)
{
	c->zone_name = name;
	return zone_load(slice_of_string(name), &c->zone) == 0;
}

void comparison_fini(struct comparison *c)
{
	for (uint32_t i = 0; c->days && i < c->day_count; i++)
		free(c->days[i].rows);
	free(c->days);
}

struct day *comparison_day(struct comparison *c, uint64_t unix_s)
{
	uint64_t day = (unix_s + (uint64_t)zone_ahead_s(&c->zone, (int64_t)unix_s)) / DAY_S;

	return day >= c->first_day && day - c->first_day < c->day_count ? &c->days[day - c->first_day] : NULL;
}

static const char *day_text(uint64_t day, char text[static DAY_TEXT_BYTES])
{
	time_t unix_s = (time_t)day * DAY_S;
	struct tm date;

	strftime(text, DAY_TEXT_BYTES, "%Y-%m-%d", gmtime_r(&unix_s, &date));
	return text;
}

const char *comparison_day_text(const struct comparison *c, uint32_t index, char text[static DAY_TEXT_BYTES])
{
	return day_text(c->first_day + index, text);
}

struct utc_days comparison_utc_days(const struct comparison *c)
{
	const uint64_t last_day = (edges_day_start_ns(&c->zone, c->first_day + c->day_count) - 1) / NS_PER_DAY;
	struct utc_days days = {};

	day_text(edges_day_start_ns(&c->zone, c->first_day) / NS_PER_DAY, days.first);
	day_text(last_day, days.last);
	day_text(last_day + 1, days.after);
	return days;
}

static bool add_exactly(struct comparison *c, int64_t *sum, int64_t value)
{
	if (ckd_add(&c->volume, c->volume, llabs(value)))
		return false;
	*sum += value;
	return true;
}

bool comparison_add_usd(struct comparison *c, struct day *day, enum side side, int64_t nusd)
{
	return add_exactly(c, &day->nusd[side], nusd) && add_exactly(c, &c->nusd[side], nusd);
}

/* Besides the catalog's forms, gpt-4-0613 is gpt-4, and claude-sonnet-4-0 is an alias of claude-sonnet-4-20250514. */
static struct slice undated(struct slice model)
{
	struct slice name = model_name_without_date(model);
	uint64_t month_and_day;

	if (name.size > 5 && name.data[name.size - 5] == '-' &&
		slice_decimal(slice_after(name, name.size - 4), 4, &month_and_day) && month_and_day <= 1231)
		name.size -= 5;
	else if (slice_ends_with(name, SLICE("-0")))
		name.size -= 2;
	return name;
}

static struct model_row *row_of(struct day *day, struct slice model)
{
	struct model_row fresh = {0};

	snprintf(fresh.model, sizeof(fresh.model), "%.*s", SLICE_ARGUMENTS(model));
	for (size_t i = 0; i < day->row_count; i++)
		if (strcmp(day->rows[i].model, fresh.model) == 0)
			return &day->rows[i];
	if (!ARRAY_RESERVE(day->rows, day->row_capacity, day->row_count + 1))
		return NULL;
	day->rows[day->row_count] = fresh;
	return &day->rows[day->row_count++];
}

bool comparison_add_tokens(struct comparison *c, struct day *day, enum side side, struct slice model,
	const int64_t tokens[static TOKEN_KINDS], bool belongs_in_report)
{
	struct model_row *row;

	if (!tokens[TOKENS_PROMPT] && !tokens[TOKENS_COMPLETION])
		return true;
	row = row_of(day, undated(model));
	if (!row)
		return false;
	row->belongs_in_report |= belongs_in_report;
	for (unsigned kind = 0; kind < TOKEN_KINDS; kind++)
		if (!add_exactly(c, &row->tokens[side][kind], tokens[kind]))
			return false;
	return true;
}

static int compare_rows(const void *left, const void *right)
{
	return strcmp(((const struct model_row *)left)->model, ((const struct model_row *)right)->model);
}

void comparison_finish(struct comparison *c)
{
	for (struct day *day = c->days; day < c->days + c->day_count; day++) {
		size_t kept = 0;

		for (size_t i = 0; i < day->row_count; i++)
			if (day->rows[i].belongs_in_report)
				day->rows[kept++] = day->rows[i];
		day->row_count = kept;
		if (kept)
			qsort(day->rows, kept, sizeof(*day->rows), compare_rows);
	}
}

static bool exceeds_tolerance(const struct comparison *c, int64_t difference, int64_t reported)
{
	return (__int128)llabs(difference) * 1000000 > (__int128)llabs(reported) * c->tolerance_ppm;
}

bool comparison_row_differs(const struct comparison *c, const struct model_row *row)
{
	const int64_t *reported = row->tokens[SIDE_PROVIDER], *booked = row->tokens[SIDE_RECEIPTS];

	for (unsigned kind = 0; kind < TOKEN_KINDS; kind++)
		if (exceeds_tolerance(c, reported[kind] - booked[kind], reported[kind]))
			return true;
	return false;
}

bool comparison_day_differs(const struct comparison *c, const struct day *day)
{
	return exceeds_tolerance(c, day->nusd[SIDE_PROVIDER] - day->nusd[SIDE_RECEIPTS], day->nusd[SIDE_PROVIDER]);
}

int64_t comparison_difference_nusd(const struct comparison *c)
{
	int64_t nusd = 0;

	for (uint32_t i = 0; i < c->day_count; i++)
		nusd += llabs(c->days[i].nusd[SIDE_PROVIDER] - c->days[i].nusd[SIDE_RECEIPTS]);
	return nusd;
}

bool comparison_is_within_tolerance(const struct comparison *c)
{
	return !exceeds_tolerance(c, comparison_difference_nusd(c), c->nusd[SIDE_PROVIDER]);
}

bool comparison_is_complete(const struct comparison *c)
{
	return !c->lacks_nodes && !c->expired_count;
}
