#include "store/search/expired.h"

#include <errno.h>
#include <sys/param.h>

#include "core/clock.h"
#include "store/retention.h"
#include "store/search/blocks.h"
#include "store/search/share.h"
#include "store/search/summaries.h"

enum { DAYS_A_SLICE = 4 };

/* No receipt that began after *horizon_ns has expired. It is 0 if none has. */
static int read_horizon(struct kv *kv, uint64_t *horizon_ns)
{
	struct retention_sum sum;
	struct block_view view;
	struct kv_walk *walk;
	int rc = retention_read_sum(kv, &sum);

	*horizon_ns = 0;
	if (rc < 0 || !sum.receipts)
		return rc;
	walk = kv_walk_open(kv, KV_RECEIPTS);
	if (!walk)
		return -EIO;
	block_seek(walk, sum.last_block);
	if (kv_walk_valid(walk) && (rc = block_view_open(&view, kv_walk_value(walk))) == 0)
		*horizon_ns = view.committed_ns;
	return kv_walk_finish(walk, rc);
}

/* A key's holder is not told of the totals, which may count other people's calls. */
int expired_begin(struct search *search)
{
	const struct receipt_filter *filter = &search->query->filter;
	struct expired *expired = &search->expired;
	uint64_t horizon_ns, last_ns;
	int rc = read_horizon(search->kv, &horizon_ns);

	last_ns = MIN(horizon_ns, filter->until_ns - 1); /* 0, which means no end, wraps to the greatest time */
	if (rc < 0 || !horizon_ns || last_ns < filter->since_ns)
		return rc;
	expired->end_day = (uint32_t)(last_ns / NS_PER_DAY) + 1;
	expired->day =
		(uint32_t)MAX(filter->since_ns / NS_PER_DAY, MAX(horizon_ns / NS_PER_DAY, SUMMARY_DAYS) - SUMMARY_DAYS);
	expired->counted = *filter;
	expired->counted.since_ns -= filter->since_ns % NS_PER_DAY;
	expired->counted.until_ns = expired->end_day * NS_PER_DAY;
	return search->query->holder_key.data ? 0 : share_count(search->kv, &expired->counted, &expired->unmet);
}

enum match { MATCHES_NONE, MATCHES_SOME, MATCHES_ALL };

/* MATCHES_SOME: only the receipts could have told. */
static enum match match_summary(const struct receipt_filter *filter, const struct summary *summary)
{
	uint64_t last_ns = filter->until_ns - 1;
	bool is_certain = summary->first_ns >= filter->since_ns && summary->last_ns <= last_ns &&
			  !filter->min_latency_ms && !filter->min_cost_nusd && !filter->external_id.data;

	if (summary->last_ns < filter->since_ns || summary->first_ns > last_ns ||
		!bounds_cover(filter->bounds, summary->values[DIMENSION_WORKSPACE], summary->values[DIMENSION_TEAM]))
		return MATCHES_NONE;
	for (enum dimension d = 0; d < FILTER_DIMENSIONS; d++) {
		if (filter->equals[d].data && !summaries_have(d))
			is_certain = false;
		else if (filter->equals[d].data && !filter_selects(filter, d, summary->values[d]))
			return MATCHES_NONE;
	}
	return is_certain ? MATCHES_ALL : MATCHES_SOME;
}

struct reading {
	struct search *search;
	const struct collector *collector;
};

static int take_summary(void *context, const struct summary *summary)
{
	const struct reading *reading = context;
	struct search *search = reading->search;
	enum match match = match_summary(&search->query->filter, summary);
	uint64_t calls = summary->sum.counter.receipts;
	int rc = match == MATCHES_ALL ? reading->collector->take_summary(search, summary) : 0;

	if (match_summary(&search->expired.counted, summary) == MATCHES_ALL)
		search->expired.unmet -= MIN(search->expired.unmet, calls);
	if (match != MATCHES_SOME && rc != -ENODATA)
		return rc;
	search->query->expired_requests += calls;
	return 0;
}

int expired_read_summaries(struct search *search, const struct collector *collector)
{
	struct expired *expired = &search->expired;
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < DAYS_A_SLICE && expired->day < expired->end_day; i++)
		rc = summaries_each(search->kv, expired->day++, take_summary, &(struct reading){search, collector});
	return rc < 0 ? rc : -EAGAIN;
}

int expired_end_walk(struct search *search)
{
	struct expired *expired = &search->expired;

	if (expired->counts_receipts || !expired->unmet) {
		search->query->expired_requests += expired->unmet;
		return 0;
	}
	expired->counts_receipts = true;
	search->filter = expired->counted;
	search->block = UINT64_MAX;
	return -EAGAIN;
}

static int count_receipts(struct search *search)
{
	if (search_keep_requests(search) < 0)
		return search->error;
	for (size_t row = 0; row < search->segment.rows; row++)
		search->expired.unmet -= search->matches[row] && search->expired.unmet;
	return 0;
}

const struct collector expired_counter = {.take = count_receipts};
