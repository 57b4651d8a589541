/* Errors and times of receipts, by one dimension or two. Only calls that succeeded have times: a refusal is quick. */
#include "store/search/groups.h"
#include "store/search/timings.h"

struct latency {
	struct groups groups;
	struct timings timings;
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
	timings_clear(&latency->timings);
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

static int add_pass(struct search *search, unsigned pass)
{
	struct latency *latency = search->state;
	const uint32_t *numbers = latency->groups.numbers;
	int rc = groups_pass(&latency->groups, search, pass);

	if (rc == 0)
		rc = timings_reserve(&latency->timings, latency->groups.names.count);
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (numbers[row])
			rc = add_row(latency, row, &latency->timings.rows[numbers[row]]);
	return rc;
}

static int take(struct search *search)
{
	struct latency *latency = search->state;
	unsigned passes = groups_open(&latency->groups, search);
	int rc;

	latency->latencies = search_column(search, COLUMN_LATENCY_MS);
	latency->first_tokens = search_column(search, COLUMN_FIRST_TOKEN);
	rc = search_mark_errors(search, latency->failed);
	for (unsigned pass = 0; rc == 0 && pass < passes; pass++)
		rc = add_pass(search, pass);
	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (search->matches[row])
			rc = add_row(latency, row, latency->timings.rows);
	return rc;
}

static int print(struct search *search)
{
	const struct latency *latency = search->state;

	return timings_print(&latency->timings, &latency->groups.names, search->query);
}

const struct collector latency_collector = {sizeof(struct latency), begin, take, print, end, NULL};
