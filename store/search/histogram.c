/* Requests and errors over time. Buckets begin at multiples of the step, so those of several nodes can be added. */
#include "store/search/search.h"

#include <assert.h>
#include <errno.h>

#include "core/clock.h"
#include "core/json_write.h"

struct bucket {
	uint64_t requests, errors;
};

struct buckets {
	uint64_t first, count; /* in steps since 1970 */
	struct bucket at[STORE_BUCKETS_MAX];
};

static int begin(struct search *search)
{
	struct buckets *buckets = search->state;

	buckets->first = search->filter.since_ns / search->query->step_ns;
	buckets->count = store_bucket_count(search->query);
	assert(buckets->count <= STORE_BUCKETS_MAX);
	return 0;
}

static int add_to(struct search *search, uint64_t wall_ns, uint32_t requests, uint32_t errors)
{
	struct buckets *buckets = search->state;
	uint64_t index = wall_ns / search->query->step_ns - buckets->first;

	if (index >= buckets->count)
		return -EBADMSG;
	buckets->at[index].requests += requests;
	buckets->at[index].errors += errors;
	return 0;
}

static int take(struct search *search)
{
	const struct segment segment = search->segment;
	const struct column *times;
	uint32_t requests = 0, errors = 0;
	uint8_t is_error[SEGMENT_ROWS_MAX];
	int rc = search_mark_errors(search, is_error);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < segment.rows; i++) {
		requests += search->matches[i];
		errors += search->matches[i] & is_error[i];
	}
	if (segment.oldest_ns / search->query->step_ns == segment.newest_ns / search->query->step_ns)
		return add_to(search, segment.oldest_ns, requests, errors);
	times = search_column(search, COLUMN_WALL_NS);
	if (!times)
		return search->error;
	for (size_t i = 0; rc == 0 && i < segment.rows; i++)
		if (search->matches[i])
			rc = add_to(search, times->values[i], 1, is_error[i]);
	return rc;
}

static int print(struct search *search)
{
	const struct buckets *buckets = search->state;
	struct store_query *query = search->query;
	char memory[160];
	struct text json = text_over(memory, sizeof(memory));
	int rc;

	text_char(&json, '{');
	json_put_u64(&json, "step_seconds", query->step_ns / NS_PER_S);
	json_put_array(&json, "data");
	rc = page_add(query, text_slice(&json));
	for (uint64_t i = 0; rc == 0 && i < buckets->count; i++) {
		json.size = 0;
		text_string(&json, i ? ",{\"time\":\"" : "{\"time\":\"");
		text_rfc3339(&json, (buckets->first + i) * query->step_ns);
		text_literal(&json, "\",\"requests\":");
		text_u64(&json, buckets->at[i].requests);
		json_put_u64(&json, "errors", buckets->at[i].errors);
		text_char(&json, '}');
		rc = page_add(query, text_slice(&json));
	}
	return rc < 0 ? rc : page_add(query, SLICE("]}"));
}

const struct collector histogram_collector = {sizeof(struct buckets), begin, take, print, NULL};
