/*
 * Errors and times of receipts, by one dimension or two. Only calls that succeeded have times: a refusal is quick.
 *
 * Times take far more memory than a count. If they do not fit for all groups, the walk goes on counting requests, and a
 * second walk takes the times of only those groups that the response shows.
 */
#include "store/search/groups.h"
#include "store/search/timings.h"

#include <errno.h>
#include <stdlib.h>

#include "core/array.h"

enum stage { TIMES_ALL, COUNTS_ALL, TIMES_BUSIEST };

struct tally {
	uint64_t requests;
	uint32_t row; /* in `timings`, during the second walk; 0: none */
};

struct latency {
	struct groups groups;
	struct timings timings;
	enum stage stage;
	struct tally *tallies; /* by the groups' numbers */
	size_t tally_count, tally_capacity;
	struct names busiest;
	/* Of the current segment. */
	const struct column *latencies, *first_tokens;
	uint8_t failed[SEGMENT_ROWS_MAX];
};

static int begin(struct search *search)
{
	struct latency *latency = search->state;
	int rc = groups_begin(&latency->groups, search->query);

	return rc < 0 ? rc : timings_reserve(&latency->timings, 0);
}

static void end(struct search *search)
{
	struct latency *latency = search->state;

	names_clear(&latency->groups.names);
	names_clear(&latency->busiest);
	timings_clear(&latency->timings);
	free(latency->tallies);
}

static int add_row(struct latency *latency, size_t row, struct timing_row *sum)
{
	uint64_t first_token = latency->first_tokens->values[row];
	int rc;

	sum->requests++;
	sum->errors += latency->failed[row];
	if (latency->failed[row])
		return 0;
	rc = timings_add(&latency->timings, sum, TIMING_LATENCY, latency->latencies->values[row], 1);
	return rc < 0 || !first_token ? rc
				      : timings_add(&latency->timings, sum, TIMING_FIRST_TOKEN, first_token - 1, 1);
}

static int count_pass(struct latency *latency, size_t rows)
{
	if (!ARRAY_RESERVE(latency->tallies, latency->tally_capacity, (size_t)latency->groups.names.count + 1))
		return -ENOMEM;
	while (latency->tally_count <= latency->groups.names.count)
		latency->tallies[latency->tally_count++] = (struct tally){0};
	for (size_t row = 0; row < rows; row++)
		latency->tallies[latency->groups.numbers[row]].requests++;
	return 0;
}

static int time_pass(struct latency *latency, size_t rows)
{
	int rc = latency->stage == TIMES_ALL ? timings_reserve(&latency->timings, latency->groups.names.count) : 0;

	for (size_t row = 0; rc == 0 && row < rows; row++) {
		uint32_t number = latency->groups.numbers[row];

		if (latency->stage == TIMES_BUSIEST)
			number = latency->tallies[number].row;
		if (number)
			rc = add_row(latency, row, &latency->timings.rows[number]);
	}
	return rc;
}

static int time_total(struct search *search)
{
	struct latency *latency = search->state;
	int rc = 0;

	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (search->matches[row])
			rc = add_row(latency, row, latency->timings.rows);
	return rc;
}

/* Takes the result of adding times. A second walk helps only if the response has fewer rows than there are groups. */
static int count_on_if_full(struct search *search, int rc)
{
	struct latency *latency = search->state;

	if (rc != -E2BIG || latency->stage != TIMES_ALL || search->query->limit >= latency->groups.names.count)
		return rc;
	latency->stage = COUNTS_ALL;
	timings_clear(&latency->timings);
	return 0;
}

static int add_pass(struct search *search, unsigned pass)
{
	struct latency *latency = search->state;
	int rc = groups_pass(&latency->groups, search, pass);

	if (rc == 0)
		rc = count_pass(latency, search->segment.rows);
	if (rc < 0 || latency->stage == COUNTS_ALL)
		return rc;
	return count_on_if_full(search, time_pass(latency, search->segment.rows));
}

static int take(struct search *search)
{
	struct latency *latency = search->state;
	unsigned passes = groups_open(&latency->groups, search);
	int rc;

	latency->latencies = search_column(search, COLUMN_LATENCY_MS);
	latency->first_tokens = search_column(search, COLUMN_FIRST_TOKEN);
	rc = search_keep_requests(search) ?: search_mark_errors(search, latency->failed);
	for (unsigned pass = 0; rc == 0 && pass < passes; pass++)
		rc = add_pass(search, pass);
	return rc < 0 || latency->stage == COUNTS_ALL ? rc : count_on_if_full(search, time_total(search));
}

/* The order of timings_print(). */
static int busiest_first(const void *left, const void *right, void *context)
{
	const struct latency *latency = context;
	const uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;

	if (latency->tallies[a].requests != latency->tallies[b].requests)
		return latency->tallies[a].requests < latency->tallies[b].requests ? 1 : -1;
	return slice_compare(names_at(&latency->groups.names, a), names_at(&latency->groups.names, b));
}

/* Gives a row to one group more than the response shows, so that it says `has_more`. */
static int choose_busiest(struct latency *latency, uint32_t limit)
{
	const struct names *names = &latency->groups.names;
	uint32_t *numbers = calloc(names->count, sizeof(*numbers));
	int row = 0;

	if (!numbers)
		return -ENOMEM;
	for (uint32_t i = 0; i < names->count; i++)
		numbers[i] = i + 1;
	qsort_r(numbers, names->count, sizeof(*numbers), busiest_first, latency);
	for (uint32_t i = 0; row >= 0 && i <= limit; i++) {
		row = names_add(&latency->busiest, names_at(names, numbers[i]));
		latency->tallies[numbers[i]].row = (uint32_t)row;
	}
	free(numbers);
	return row < 0 ? row : timings_reserve(&latency->timings, latency->busiest.count);
}

static int print(struct search *search)
{
	struct latency *latency = search->state;
	int rc;

	if (latency->stage != COUNTS_ALL)
		return timings_print(&latency->timings,
			latency->stage == TIMES_ALL ? &latency->groups.names : &latency->busiest, search->query);
	rc = choose_busiest(latency, search->query->limit);
	latency->stage = TIMES_BUSIEST;
	search->block = UINT64_MAX;
	return rc < 0 ? rc : -EAGAIN;
}

const struct collector latency_collector = {sizeof(struct latency), begin, take, print, end, NULL};
