#include "store/search/groups.h"

#include <errno.h>
#include <xxhash.h>

#include "core/clock.h"
#include "core/json_write.h"
#include "store/search/summaries.h"
#include "store/spend.h"

enum { DAY_TEXT_BYTES = 10, HOUR_TEXT_BYTES = 13, MINUTE_TEXT_BYTES = 16 };

#define HOUR_NS (NS_PER_DAY / 24)
#define MINUTE_NS (60 * NS_PER_S)

static const uint64_t units_ns[DIMENSION_NONE + 1] = {
	[DIMENSION_DAY] = NS_PER_DAY, [DIMENSION_HOUR] = HOUR_NS, [DIMENSION_MINUTE] = MINUTE_NS};

int groups_begin(struct groups *groups, const struct store_query *query)
{
	return query->time_zone.data && zone_load(query->time_zone, &groups->zone) < 0 ? -ESRCH : 0;
}

static int64_t ahead_ns(const struct zone *zone, uint64_t wall_ns)
{
	return zone_ahead_s(zone, (int64_t)(wall_ns / NS_PER_S)) * (int64_t)NS_PER_S;
}

/* No zone changes its clocks and changes them back within a day. */
static struct axis open_time(struct search *search, const struct zone *zone, uint64_t unit_ns)
{
	const struct segment *segment = &search->segment;
	struct axis axis = {.unit_ns = unit_ns, .ahead_ns = ahead_ns(zone, segment->oldest_ns)};

	if (search->query->time_zone.data && (segment->newest_ns - segment->oldest_ns > NS_PER_DAY ||
						     axis.ahead_ns != ahead_ns(zone, segment->newest_ns)))
		axis.zone = zone;
	axis.value = (uint32_t)((segment->oldest_ns + (uint64_t)axis.ahead_ns) / unit_ns);
	if (axis.zone || axis.value != (segment->newest_ns + (uint64_t)axis.ahead_ns) / unit_ns)
		axis.column = search_column(search, COLUMN_WALL_NS);
	return axis;
}

/* Returns the number of axes. */
static unsigned open_axes(struct search *search, const struct zone *zone, enum dimension dimension,
	struct axis axes[static RECEIPT_TAGS_MAX])
{
	unsigned count = dimension == DIMENSION_TAG ? search->segment.tag_columns : 1;

	*axes = units_ns[dimension] ? open_time(search, zone, units_ns[dimension]) : (struct axis){0};
	for (unsigned i = 0; dimension < FILTER_DIMENSIONS && i < count; i++)
		axes[i] = (struct axis){.column = search_column(search, dimension + i), .skips_empty = i > 0};
	return count;
}

unsigned groups_open(struct groups *groups, struct search *search)
{
	groups->second_count = open_axes(search, &groups->zone, search->query->then, groups->seconds);
	return groups->second_count * open_axes(search, &groups->zone, search->query->by, groups->firsts);
}

static inline uint32_t value_at(const struct axis *axis, size_t row)
{
	uint64_t value = axis->column ? axis->column->values[row] : axis->value;

	if (!axis->column || !axis->unit_ns)
		return (uint32_t)value;
	value += (uint64_t)(axis->zone ? ahead_ns(axis->zone, value) : axis->ahead_ns);
	return (uint32_t)(value / axis->unit_ns);
}

static void add_name(const struct axis *axis, uint32_t value, struct text *name)
{
	char memory[64];
	struct text time = text_over(memory, sizeof(memory));

	if (axis->unit_ns) {
		size_t bytes = axis->unit_ns == HOUR_NS ? HOUR_TEXT_BYTES : MINUTE_TEXT_BYTES;

		text_rfc3339(&time, value * axis->unit_ns);
		text_add(name, slice_of(memory, axis->unit_ns == NS_PER_DAY ? DAY_TEXT_BYTES : bytes));
	} else if (axis->column && value <= axis->column->name_count) {
		text_add(name, axis->column->names[value]);
	}
}

static int number_of(struct groups *groups, const struct text *name)
{
	int number = name->full ? -EBADMSG : names_add(&groups->names, text_slice(name));

	return number > SPEND_NAMES_MAX ? -E2BIG : number;
}

static int find_group(struct groups *groups, const struct axis *first, const struct axis *second, struct shortcut *pair)
{
	LOCAL_TEXT(name, 2 * DIMENSION_VALUE_BYTES + 1);
	int number;

	add_name(first, pair->first, &name);
	text_char(&name, '\0');
	add_name(second, pair->second, &name);
	number = number_of(groups, &name);
	if (number < 0)
		return number;
	pair->number = (uint32_t)number;
	return 0;
}

/* False: the summary's calls may differ in this dimension. */
static bool add_summary_name(
	const struct zone *zone, enum dimension dimension, const struct summary *summary, struct text *name)
{
	const struct axis time = {.unit_ns = units_ns[dimension]};
	uint64_t first_ns = summary->first_ns + (uint64_t)ahead_ns(zone, summary->first_ns);
	uint64_t last_ns = summary->last_ns + (uint64_t)ahead_ns(zone, summary->last_ns);

	if (!time.unit_ns) {
		if (summary->values[dimension].size)
			text_add(name, summary->values[dimension]);
		return dimension == DIMENSION_NONE || summaries_have(dimension);
	}
	add_name(&time, (uint32_t)(first_ns / time.unit_ns), name);
	return first_ns / time.unit_ns == last_ns / time.unit_ns && summary->last_ns - summary->first_ns < time.unit_ns;
}

int groups_of_summary(struct groups *groups, const struct store_query *query, const struct summary *summary)
{
	LOCAL_TEXT(name, 2 * DIMENSION_VALUE_BYTES + 1);

	if (!add_summary_name(&groups->zone, query->by, summary, &name))
		return -ENODATA;
	text_char(&name, '\0');
	return add_summary_name(&groups->zone, query->then, summary, &name) ? number_of(groups, &name) : -ENODATA;
}

int groups_pass(struct groups *groups, const struct search *search, unsigned pass)
{
	const struct axis first = groups->firsts[pass / groups->second_count];
	const struct axis second = groups->seconds[pass % groups->second_count];

	memset(groups->shortcuts, 0, sizeof(groups->shortcuts));
	memset(groups->numbers, 0, search->segment.rows * sizeof(*groups->numbers));
	for (size_t row = 0, rows = search->segment.rows; row < rows; row++) {
		struct shortcut *pair;
		uint32_t a, b;

		if (!search->matches[row])
			continue;
		a = value_at(&first, row);
		b = value_at(&second, row);
		if ((first.skips_empty && !a) || (second.skips_empty && !b))
			continue;
		pair = &groups->shortcuts[(a + 2531 * b) % GROUP_SHORTCUTS]; /* the golden ratio */
		if (!pair->number || pair->first != a || pair->second != b) {
			int rc;

			*pair = (struct shortcut){a, b, 0};
			rc = find_group(groups, &first, &second, pair);
			if (rc < 0)
				return rc;
		}
		groups->numbers[row] = pair->number;
	}
	return 0;
}

void groups_print_head(const struct store_query *query, struct text *json)
{
	text_char(json, '{');
	json_put_string(json, "by", dimension_names[query->by]);
	json_put_string(json, "then", dimension_names[query->then]);
	json_put_array(json, "data");
}

void groups_print_names(const struct store_query *query, struct slice name, struct text *json)
{
	struct slice first = slice_cut(&name, '\0');

	text_string(json, query->count ? ",{\"name\":" : "{\"name\":");
	text_json_or_null(json, first.size ? first : SLICE_NONE);
	json_put_text_or_null(json, "then", name.size ? name : SLICE_NONE);
}

void groups_print_mark(struct slice name, struct text *text)
{
	const uint64_t hash = htobe64(XXH3_64bits(name.data, name.size));

	text_hex(text, &hash, sizeof(hash));
}

int groups_compare_marks(const void *left, const void *right)
{
	return memcmp(left, right, GROUP_MARK_BYTES);
}
