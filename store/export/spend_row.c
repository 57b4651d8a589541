#include "store/export/spend_row.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "store/export/csv.h"
#include "store/export/figures.h"
#include "store/search/edges.h"
#include "store/store_internal.h"
#include "store/user_names.h"

#include <endian.h>

enum { PARTS_MAX = 4, DATE_BYTES = 10 };

/* Sets the column names for the NUL-separated parts of a name, and returns their count. */
static unsigned part_names(const struct store_query *query, const char *names[static PARTS_MAX])
{
	enum counter_dimension dimension = query->dimension;
	unsigned count = 0;

	if (dimension == COUNTER_TEAM || dimension == COUNTER_USER || dimension == COUNTER_TAG)
		names[count++] = "workspace";
	if (dimension == COUNTER_RUN)
		names[count++] = "key";
	if (dimension != COUNTER_DAY)
		names[count++] = counter_dimension_name(dimension);
	if (dimension == COUNTER_TAG)
		names[count++] = "value";
	if (spend_is_split(query))
		names[count++] = dimension_names[query->then];
	return count;
}

static bool has_day(const struct store_query *query)
{
	return query->dimension == COUNTER_DAY || (query->spend_export && query->spend_export->daily);
}

static bool names_teams(const struct store_query *query)
{
	return query->spend_export && query->spend_export->names_teams;
}

void spend_csv_head(const struct store_query *query, struct text *csv)
{
	const char *names[PARTS_MAX];
	unsigned count = part_names(query, names);

	text_string(csv, has_day(query) ? "day," : "");
	for (unsigned i = 0; i < count; i++)
		text_append(csv, names[i], ",");
	figures_print_csv_head(FIGURES_OF_SPEND, csv);
	text_string(csv, spend_has_key(query->dimension) ? ",key_name" : "");
	text_string(csv, spend_has_user_names(query) ? ",user_name" : "");
	text_string(csv, names_teams(query) ? ",team_name," : ",");
	figures_print_csv_head(FIGURES_OF_UNPRICED, csv);
}

void spend_print_figures(const struct counter *counter, bool csv, struct text *text)
{
	figures_print(&(struct figure_sums){.counter = *counter}, FIGURES_OF_SPEND, csv, text);
}

struct slice spend_first_two(struct slice name)
{
	struct slice rest = name;

	for (unsigned i = 0; i < 2 && rest.data; i++)
		slice_cut(&rest, '\0');
	return rest.data ? slice_of(name.data, name.size - rest.size - 1) : name;
}

static void print_part(const char *name, struct slice value, bool csv, struct text *text)
{
	if (csv)
		csv_text(text, value);
	else
		json_put_text_or_null(text, name, value);
	text_char(text, ',');
}

static struct slice take_date(struct slice *name, struct text *time)
{
	uint32_t day;

	if (name->size < sizeof(day))
		return SLICE_NONE;
	memcpy(&day, name->data, sizeof(day));
	*name = slice_after(*name, sizeof(day));
	text_rfc3339(time, be32toh(day) * NS_PER_DAY);
	return slice_of(time->data, DATE_BYTES);
}

/* `name` is a workspace, a NUL and a user. */
static void print_user_name(const struct store_query *query, struct slice name, struct text *text)
{
	struct slice known = edges_user_name(query->spend_export ? query->spend_export->edges : NULL, name);
	struct slice workspace = name.data ? slice_cut(&name, '\0') : name;
	bool csv = query->format == STORE_FORMAT_CSV;

	if (known.data)
		user_name_print(known, csv, text);
	else
		user_names_print(query->store->kv, query->filter.bounds, workspace, name, csv, text);
}

/* Such a row's first part is its workspace, and its last the user. */
static void print_split_user_name(
	const struct store_query *query, struct slice parts, struct slice user, struct text *text)
{
	LOCAL_TEXT(name, COUNTER_KEY_BYTES_MAX);

	text_add(&name, slice_cut(&parts, '\0'));
	text_char(&name, '\0');
	text_add(&name, user);
	print_user_name(query, text_slice(&name), text);
}

void spend_print_row(
	const struct store_query *query, struct slice name, const struct counter *counter, struct text *text)
{
	bool csv = query->format == STORE_FORMAT_CSV;
	const char *names[PARTS_MAX];
	unsigned count = part_names(query, names);
	LOCAL_TEXT(time, 64);
	struct slice parts;

	text_string(text, csv ? "" : "{");
	if (has_day(query))
		print_part("day", take_date(&name, &time), csv, text);
	if (!name.size)
		name = SLICE_NONE;
	parts = name;
	for (unsigned i = 0; i < count; i++)
		print_part(names[i], i + 1 < count && name.data ? slice_cut(&name, '\0') : name, csv, text);
	spend_print_figures(counter, csv, text);
	if (csv && spend_has_key(query->dimension))
		csv_add_name(text, query->namer, parts.data ? slice_cut(&parts, '\0') : parts);
	if (query->dimension == COUNTER_USER)
		print_user_name(query, spend_first_two(parts), text);
	else if (spend_has_user_names(query))
		print_split_user_name(query, parts, name, text);
	if (csv && names_teams(query))
		csv_add_name(text, query->namer, spend_first_two(parts));
	if (csv)
		text_append(text, ",", counter->unpriced_calls);
	else
		text_char(text, '}');
}
