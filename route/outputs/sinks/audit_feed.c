#include "route/outputs/sinks/audit_feed.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/control/tenancy/shown_urls.h"
#include "store/records.h"

#include <errno.h>
#include <sys/param.h>

#define LEARNING_NS (10 * NS_PER_S) /* A new workspace's record is stored before the sinks learn of it. */

struct audit_reading {
	struct sink_home *home;
	const char *region;
	struct ulid *last;
	struct feed_batch *batch;
};

/* Records of release 0.1.1 and earlier have whole URLs, so they are shortened here too. */
static void add_line(const struct sink_home *home, struct slice record, bool has_states, struct text *lines)
{
	const struct slice states = SLICE(",\"before\":"); /* they come last, and no string has a bare quote */
	const size_t head_bytes = MIN(record.size, AUDIT_RECORD_BYTES_MAX);
	const char *cut = has_states && head_bytes == record.size
				  ? nullptr
				  : memmem(record.data, head_bytes, states.data, states.size);
	const size_t start = lines->size;

	text_add(lines, slice_of(record.data, cut ? (size_t)(cut - record.data) : record.size - strlen("}")));
	if (cut)
		json_put_bool(lines, "truncated", true);
	json_put_string(lines, "type", "audit");
	json_put_text(lines, "node", home->node);
	text_char(lines, '}');
	urls_shorten(lines, start, WHOLE_URLS_NONE);
	text_char(lines, '\n');
}

/* The record's own member comes before those of its states, and an id needs no escapes. */
static struct slice workspace_of(struct slice record)
{
	const struct slice name = SLICE(",\"workspace\":");
	const char *found = memmem(record.data, record.size, name.data, name.size);
	struct slice rest = found ? slice_after(record, (size_t)(found - record.data) + name.size) : SLICE_NONE;

	if (!slice_starts_with(rest, SLICE("\"")))
		return SLICE_NONE;
	rest = slice_after(rest, 1);
	return slice_cut(&rest, '"');
}

/*
 * A table gets no record of a workspace that resides elsewhere, as it gets no receipt. Of a deleted workspace, whose
 * residency is unknown, it still learns who did what.
 */
static bool take_record(void *context, struct slice id, struct slice record)
{
	const struct audit_reading *reading = context;
	struct feed_batch *batch = reading->batch;
	const size_t before = batch->lines.size;
	enum residence residence;
	struct ulid ulid;

	if (!ulid_parse(id, &ulid) || !record.size || memcmp(&ulid, reading->last, sizeof(ulid)) == 0)
		return true;
	residence = reading->region ? sink_home_residence(reading->home, reading->region, workspace_of(record))
				    : RESIDENCE_ALLOWED;
	if (residence == RESIDENCE_BARRED) {
		*reading->last = ulid;
		return true;
	}
	if (residence == RESIDENCE_UNKNOWN && clock_wall_ns() - ulid_wall_ns(&ulid) < LEARNING_NS)
		return false;
	if (before <= batch->bytes_max)
		add_line(reading->home, record, residence == RESIDENCE_ALLOWED, &batch->lines);
	batch->more = batch->count && (batch->lines.full || batch->lines.size > batch->bytes_max);
	if (batch->more) {
		batch->lines.size = before;
		return false;
	}
	if (!batch->count++)
		batch->oldest_ns = ulid_wall_ns(&ulid);
	*reading->last = ulid;
	return true;
}

int audit_feed_read(struct sink_home *home, const char *region, struct ulid *last, struct feed_batch *batch)
{
	struct audit_reading reading = {home, region, last, batch};
	char from[ULID_TEXT_BYTES];

	*batch = (struct feed_batch){
		.lines = text_over(batch->lines.data, batch->lines.capacity), .bytes_max = batch->bytes_max};
	ulid_print(last, from);
	return records_read(home->store, RECORDS_AUDIT, slice_of(from, sizeof(from)), false, take_record, &reading) < 0
		       ? -EAGAIN
		       : 0;
}
