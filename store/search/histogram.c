#include "store/search/histogram.h"

#include <assert.h>
#include <errno.h>

#include "core/clock.h"
#include "core/json_write.h"
#include "store/search/summaries.h"

static int begin(struct search *search)
{
	assert(store_bucket_count(search->query) <= STORE_BUCKETS_MAX);
	return 0;
}

int histogram_add(
	struct buckets *buckets, const struct store_query *query, uint64_t wall_ns, uint64_t requests, uint64_t errors)
{
	uint64_t index = wall_ns / query->step_ns - query->filter.since_ns / query->step_ns;

	if (index >= store_bucket_count(query))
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
	int rc = search_keep_requests(search) ?: search_mark_errors(search, is_error);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < segment.rows; i++) {
		requests += search->matches[i];
		errors += search->matches[i] & is_error[i];
	}
	if (segment.oldest_ns / search->query->step_ns == segment.newest_ns / search->query->step_ns)
		return histogram_add(search->state, search->query, segment.oldest_ns, requests, errors);
	times = search_column(search, COLUMN_WALL_NS);
	if (!times)
		return search->error;
	for (size_t i = 0; rc == 0 && i < segment.rows; i++)
		if (search->matches[i])
			rc = histogram_add(search->state, search->query, times->values[i], 1, is_error[i]);
	return rc;
}

static int take_summary(struct search *search, const struct summary *summary)
{
	if (summary->first_ns / search->query->step_ns != summary->last_ns / search->query->step_ns)
		return -ENODATA;
	return histogram_add(
		search->state, search->query, summary->first_ns, summary->sum.counter.receipts, summary->sum.errors);
}

int histogram_print(const struct buckets *buckets, struct store_query *query)
{
	LOCAL_TEXT(json, 160);
	int rc;

	text_char(&json, '{');
	json_put_u64(&json, "step_seconds", query->step_ns / NS_PER_S);
	json_put_array(&json, "data");
	rc = page_add(query, text_slice(&json));
	for (uint64_t i = 0; rc == 0 && i < store_bucket_count(query); i++) {
		json.size = 0;
		text_string(&json, i ? ",{\"time\":\"" : "{\"time\":\"");
		text_rfc3339(&json, (query->filter.since_ns / query->step_ns + i) * query->step_ns);
		text_append(&json, "\",\"requests\":", buckets->at[i].requests);
		json_put_u64(&json, "errors", buckets->at[i].errors);
		text_char(&json, '}');
		rc = page_add(query, text_slice(&json));
	}
	json.size = 0;
	text_char(&json, ']');
	if (query->expired_requests)
		json_put_u64(&json, "expired_requests", query->expired_requests);
	text_char(&json, '}');
	return rc < 0 ? rc : page_add(query, text_slice(&json));
}

static int print(struct search *search)
{
	return histogram_print(search->state, search->query);
}

const struct collector histogram_collector = {sizeof(struct buckets), begin, take, print, NULL, take_summary};
