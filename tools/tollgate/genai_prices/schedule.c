/*
 * Which rates of a model apply by day, hour and way to be served. The data has lists of conditions. This file evaluates
 * them at each moment where one begins or ends, and writes each result as a whole price. See reader.h.
 */
#include "tools/tollgate/genai_prices/reader.h"

#include "proto/llm/chat/way.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

enum { ENTRIES_MAX = 64, DAY_BYTES = sizeof("2026-01-31"), MINUTES_PER_DAY = 24 * 60, NO_MINUTE = -1 };

enum { WAYS_MAX = 16, STANDARD = 0 };

/* The members of a variant that name a way, in the catalog and in the `when` of the data. */
enum { WAY_MEMBERS = 3 };
static const char *const way_members[WAY_MEMBERS] = {"service_tier", "speed", "inference_geo"};

struct named_way {
	struct slice names[WAY_MEMBERS]; /* empty: the standard */
};

static const struct named_way priority = {{SLICE_INIT("priority")}};

struct entry {
	json_ref rates;
	unsigned way;                  /* its place in schedule->ways */
	char since[DAY_BYTES];         /* "": always */
	int from_minute, until_minute; /* UTC; NO_MINUTE: all day */
};

struct schedule {
	struct genai_reader *reader;
	unsigned count, way_count, variant_count;
	struct entry entries[ENTRIES_MAX]; /* the first is a standard one */
	struct named_way ways[WAYS_MAX];   /* likewise */
	unsigned added_way;                /* the place of the reader's tier, if the data lacks it; else STANDARD */
};

struct moment {
	unsigned way;
	const char *day;
	int minute; /* NO_MINUTE: outside every span of hours */
	bool in_us; /* by the provider's rule, which the data lacks */
};

/* Whether the whole of a short string matches the strptime() format `form`. */
static bool read_time(const struct genai_reader *reader, json_ref value, const char *form, struct tm *time)
{
	struct slice text =
		json_type(reader->json, value) == JSON_STRING ? json_string(reader->json, value) : SLICE("");
	char copy[32];
	const char *end;

	*time = (struct tm){0};
	snprintf(copy, sizeof(copy), "%.*s", (int)text.size, text.data);
	end = strptime(copy, form, time);
	return end && (size_t)(end - copy) == text.size;
}

static bool read_day(struct genai_reader *reader, json_ref value, char day[static DAY_BYTES])
{
	struct tm time, real;

	if (read_time(reader, value, "%Y-%m-%d", &time) && time.tm_year >= 70 && time.tm_year < 300) {
		real = time;
		timegm(&real); /* moves February 30 into March */
		if (real.tm_mday == time.tm_mday)
			return strftime(day, DAY_BYTES, "%Y-%m-%d", &time) > 0;
	}
	return genai_refuse(reader, value, "start_date", "a day such as 2026-01-31");
}

static bool read_minute(struct genai_reader *reader, json_ref constraint, const char *name, int *minute)
{
	json_ref value = genai_member(reader, constraint, name);
	struct tm time;

	if (value == JSON_NONE ||
		(!read_time(reader, value, "%H:%M:%S%z", &time) && !read_time(reader, value, "%H:%M:%S", &time)))
		return genai_refuse(reader, value, name, "a time such as 16:30:00Z");
	*minute = (time.tm_hour * 60 + time.tm_min - (int)time.tm_gmtoff / 60 + 5 * MINUTES_PER_DAY) % MINUTES_PER_DAY;
	return time.tm_sec == 0 || genai_cannot_use(reader, "%s is not a whole minute, so the model is left out", name);
}

static bool read_constraint(struct genai_reader *reader, json_ref constraint, struct entry *entry)
{
	const struct json_parser *json = reader->json;
	json_ref day = genai_member(reader, constraint, "start_date");

	if (!genai_expect(reader, constraint, JSON_OBJECT, "constraint"))
		return false;
	for (json_ref member = json_first(json, constraint); member != JSON_NONE; member = json_next(json, member)) {
		struct slice key = json_key(json, member);

		if (!slice_equal(key, SLICE("start_date")) && !slice_equal(key, SLICE("start_time")) &&
			!slice_equal(key, SLICE("end_time")) && !slice_equal(key, SLICE("type")))
			return genai_cannot_use(reader, "the constraint %.*s is unknown, so the model is left out",
				(int)key.size, key.data);
	}
	if (day != JSON_NONE && !read_day(reader, day, entry->since))
		return false;
	if (day != JSON_NONE && genai_member(reader, constraint, "start_time") == JSON_NONE)
		return true;
	return read_minute(reader, constraint, "start_time", &entry->from_minute) &&
	       read_minute(reader, constraint, "end_time", &entry->until_minute);
}

/* `holder` has `prices`, and may have a constraint. */
static bool add_entry(struct schedule *schedule, json_ref holder, unsigned way)
{
	struct genai_reader *reader = schedule->reader;
	json_ref constraint = genai_member(reader, holder, "constraint");
	struct entry entry = {genai_member(reader, holder, "prices"), way, "", NO_MINUTE, NO_MINUTE};

	if (!genai_check_rates(reader, entry.rates) ||
		(constraint != JSON_NONE && !read_constraint(reader, constraint, &entry)))
		return false;
	if (schedule->count == ENTRIES_MAX)
		return genai_cannot_use(reader, "it has more than %d prices, so the model is left out", ENTRIES_MAX);
	schedule->entries[schedule->count++] = entry;
	return true;
}

static bool read_standard(struct schedule *schedule, json_ref model)
{
	const struct json_parser *json = schedule->reader->json;
	json_ref prices = genai_member(schedule->reader, model, "prices");

	if (prices == JSON_NONE || json_type(json, prices) != JSON_ARRAY)
		return add_entry(schedule, model, STANDARD);
	for (json_ref holder = json_first(json, prices); holder != JSON_NONE; holder = json_next(json, holder))
		if (!add_entry(schedule, holder, STANDARD))
			return false;
	return schedule->count > 0 || genai_refuse(schedule->reader, prices, "prices", "at least one price");
}

static struct way numbers_of(const struct named_way *way)
{
	return (struct way){way_tier_of(way->names[0]), way_speed_of(way->names[1]), way_place_of(way->names[2])};
}

/* It is written without quotes. */
static bool is_plain_name(struct slice name)
{
	return name.size > 0 && name.size <= 64 && isalpha((unsigned char)name.data[0]) &&
	       slice_is_alnum_or(name, "_-");
}

/* False: the condition is about something else, such as a route. The data has batches as a kind of `processing`. */
static bool read_way(const struct json_parser *json, json_ref when, struct named_way *way)
{
	*way = (struct named_way){0};
	for (json_ref member = json_first(json, when); member != JSON_NONE; member = json_next(json, member)) {
		struct slice key = json_key(json, member), name = json_string(json, member);
		unsigned i = 0;

		if (slice_equal(key, SLICE("processing")) && slice_equal(name, SLICE("batch")))
			key = slice_of_string(way_members[0]);
		while (i < WAY_MEMBERS && !slice_equal(key, slice_of_string(way_members[i])))
			i++;
		if (i == WAY_MEMBERS || !is_plain_name(name))
			return false;
		way->names[i] = name;
	}
	if (numbers_of(way).tier == WAY_TIER_PRIORITY) /* OpenAI has two names for it */
		way->names[0] = SLICE("priority");
	return way_pack(numbers_of(way)) != 0;
}

/* Returns its place, or WAYS_MAX if there is no room. */
static unsigned add_way(struct schedule *schedule, const struct named_way *way)
{
	unsigned at = 0;

	while (at < schedule->way_count && way_pack(numbers_of(&schedule->ways[at])) != way_pack(numbers_of(way)))
		at++;
	if (at == schedule->way_count && at < WAYS_MAX)
		schedule->ways[schedule->way_count++] = *way;
	return at;
}

static bool read_variant(struct schedule *schedule, json_ref variant)
{
	struct genai_reader *reader = schedule->reader;
	json_ref when = genai_member(reader, variant, "when"), rates = genai_member(reader, variant, "prices");
	struct named_way way;
	struct slice condition;
	unsigned at;

	if (!genai_expect(reader, when, JSON_OBJECT, "when") || !genai_check_rates(reader, rates))
		return false;
	at = read_way(reader->json, when, &way) ? add_way(schedule, &way) : WAYS_MAX;
	if (at < WAYS_MAX)
		return add_entry(schedule, variant, at);
	condition = json_raw(reader->json, when);
	if (json_count(reader->json, rates) > 0)
		genai_cannot_use(reader, "the rates for %.*s are left out", (int)condition.size, condition.data);
	return true;
}

static bool read_variants(struct schedule *schedule, json_ref variants)
{
	const struct json_parser *json = schedule->reader->json;

	if (!genai_expect(schedule->reader, variants, JSON_ARRAY, "price_variants"))
		return false;
	for (json_ref variant = json_first(json, variants); variant != JSON_NONE; variant = json_next(json, variant))
		if (!read_variant(schedule, variant))
			return false;
	return true;
}

static bool holds(const struct entry *entry, unsigned way, struct moment moment)
{
	bool begun = moment.minute >= entry->from_minute, ended = moment.minute >= entry->until_minute;

	if (entry->way != way || strcmp(entry->since, moment.day) > 0)
		return false;
	if (entry->from_minute == NO_MINUTE || moment.minute == NO_MINUTE)
		return entry->from_minute == NO_MINUTE;
	return entry->from_minute <= entry->until_minute ? begun && !ended : begun || !ended;
}

/* Lists the way's variants that apply, then the last standard price that applies (or else the first). */
static unsigned layers_at(const struct schedule *schedule, struct moment moment, json_ref layers[static ENTRIES_MAX])
{
	json_ref standard = schedule->entries[0].rates;
	unsigned count = 0;

	for (const struct entry *entry = schedule->entries; entry < schedule->entries + schedule->count; entry++) {
		if (holds(entry, STANDARD, moment))
			standard = entry->rates;
		else if (holds(entry, moment.way, moment))
			layers[count++] = entry->rates;
	}
	layers[count++] = standard;
	return count;
}

static unsigned tier_percent_on(const struct genai_tier *tier, const char *day)
{
	return tier->later_day && strcmp(day, tier->later_day) >= 0 ? tier->later_percent : tier->percent;
}

static void write_price_at(const struct schedule *schedule, struct moment moment, struct text *yaml)
{
	unsigned percent = moment.in_us ? schedule->reader->rules.us_percent : 100;
	json_ref layers[ENTRIES_MAX];

	if (moment.way != STANDARD && moment.way == schedule->added_way)
		percent = percent * tier_percent_on(&schedule->reader->tier, moment.day) / 100;
	genai_write_price(schedule->reader, layers, layers_at(schedule, moment, layers), percent, yaml);
}

static void write_variant(struct schedule *schedule, struct moment moment, int until_minute, struct text *yaml)
{
	text_string(yaml, schedule->variant_count++ ? ", { " : ", price_variants: [{ ");
	for (unsigned i = 0; i < WAY_MEMBERS; i++)
		if (schedule->ways[moment.way].names[i].size)
			text_format(yaml, "%s: %.*s, ", way_members[i],
				SLICE_ARGUMENTS(schedule->ways[moment.way].names[i]));
	if (moment.in_us)
		text_literal(yaml, "inference_geo: us, ");
	if (moment.day != schedule->reader->conversion->day)
		text_format(yaml, "since: %s, ", moment.day);
	if (moment.minute != NO_MINUTE)
		text_format(yaml, "hours: %02d:%02d-%02d:%02d, ", moment.minute / 60, moment.minute % 60,
			until_minute / 60, until_minute % 60);
	write_price_at(schedule, moment, yaml);
	text_literal(yaml, " }");
}

/* The first minute after `minute` at which a span of hours begins or ends. NO_MINUTE: there is none on that day. */
static int next_minute(const struct schedule *schedule, int minute)
{
	int next = MINUTES_PER_DAY;

	for (const struct entry *entry = schedule->entries; entry < schedule->entries + schedule->count; entry++) {
		if (entry->from_minute > minute && entry->from_minute < next)
			next = entry->from_minute;
		if (entry->until_minute > minute && entry->until_minute < next)
			next = entry->until_minute;
	}
	return next < MINUTES_PER_DAY ? next : NO_MINUTE;
}

/* Returns NULL if no price begins after `day`. */
static const char *next_day(const struct schedule *schedule, unsigned way, const char *day)
{
	const char *later = way != STANDARD && way == schedule->added_way ? schedule->reader->tier.later_day : NULL;
	const char *next = later && strcmp(later, day) > 0 ? later : NULL;

	for (const struct entry *entry = schedule->entries; entry < schedule->entries + schedule->count; entry++)
		if (strcmp(entry->since, day) > 0 && (!next || strcmp(entry->since, next) < 0))
			next = entry->since;
	return next;
}

static bool is_in_span(const struct schedule *schedule, struct moment moment)
{
	for (const struct entry *entry = schedule->entries; entry < schedule->entries + schedule->count; entry++)
		if (entry->from_minute != NO_MINUTE &&
			(holds(entry, STANDARD, moment) || holds(entry, moment.way, moment)))
			return true;
	return false;
}

/* In the catalog, a later variant that applies replaces the earlier ones. */
static void write_day(struct schedule *schedule, struct moment moment, struct text *yaml)
{
	const int first = next_minute(schedule, NO_MINUTE);

	if (moment.way != STANDARD || moment.in_us || moment.day != schedule->reader->conversion->day)
		write_variant(schedule, moment, NO_MINUTE, yaml);
	for (moment.minute = first; moment.minute != NO_MINUTE; moment.minute = next_minute(schedule, moment.minute)) {
		int until = next_minute(schedule, moment.minute);

		if (is_in_span(schedule, moment))
			write_variant(schedule, moment, until != NO_MINUTE ? until : first, yaml);
	}
}

static void write_ways(struct schedule *schedule, bool in_us, struct text *yaml)
{
	for (unsigned way = STANDARD; way < schedule->way_count; way++)
		for (const char *day = schedule->reader->conversion->day; day; day = next_day(schedule, way, day))
			write_day(schedule, (struct moment){way, day, NO_MINUTE, in_us}, yaml);
}

static bool names_a_place(const struct schedule *schedule)
{
	for (unsigned way = STANDARD; way < schedule->way_count; way++)
		if (schedule->ways[way].names[2].size)
			return true;
	return false;
}

static bool read_schedule(struct schedule *schedule, json_ref model, bool with_ways)
{
	json_ref variants = with_ways ? genai_member(schedule->reader, model, "price_variants") : JSON_NONE;

	return read_standard(schedule, model) && (variants == JSON_NONE || read_variants(schedule, variants));
}

/* Returns its place if the schedule lacked it, and otherwise STANDARD. */
static unsigned add_tier(struct schedule *schedule, const char *name)
{
	const unsigned count = schedule->way_count,
		       at = add_way(schedule, &(struct named_way){{slice_of_string(name)}});

	return schedule->way_count > count ? at : STANDARD;
}

static double input_usd_today(const struct schedule *schedule, unsigned way)
{
	json_ref layers[ENTRIES_MAX];

	layers_at(schedule, (struct moment){way, schedule->reader->conversion->day, NO_MINUTE, false}, layers);
	return genai_input_usd(schedule->reader, layers[0]);
}

unsigned genai_priority_percent(struct genai_reader *reader, json_ref model)
{
	enum { RATIO_MAX = 10 };
	struct genai_reader quiet = *reader;
	struct schedule schedule = {.reader = &quiet, .way_count = 1};
	double standard_usd, priority_usd;

	quiet.quiet = true;
	if (!read_schedule(&schedule, model, true))
		return 0;
	standard_usd = input_usd_today(&schedule, STANDARD);
	priority_usd = input_usd_today(&schedule, add_way(&schedule, &priority));
	if (priority_usd <= standard_usd || priority_usd > standard_usd * RATIO_MAX)
		return 0;
	return (unsigned)(100 * priority_usd / standard_usd + 0.5);
}

bool genai_write_prices(struct genai_reader *reader, json_ref model, bool with_ways, struct text *yaml)
{
	struct schedule schedule = {.reader = reader, .way_count = 1};

	if (!read_schedule(&schedule, model, with_ways))
		return false;
	if (reader->tier.percent)
		schedule.added_way = add_tier(&schedule, reader->tier.name);
	write_price_at(&schedule, (struct moment){STANDARD, reader->conversion->day, NO_MINUTE, false}, yaml);
	write_ways(&schedule, false, yaml);
	if (with_ways && reader->rules.us_percent && !names_a_place(&schedule))
		write_ways(&schedule, true, yaml);
	text_string(yaml, schedule.variant_count ? "]" : "");
	return true;
}
