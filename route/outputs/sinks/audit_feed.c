#include "route/outputs/sinks/audit_feed.h"

#include "core/json_write.h"
#include "route/control/tenancy/shown_urls.h"
#include "store/records.h"

#include <errno.h>

struct audit_reading {
	const struct sink_home *home;
	struct ulid *last;
	struct feed_batch *batch;
};

/* Records of release 0.1.1 and earlier have whole URLs, so they are shortened here too. */
static void add_line(const struct sink_home *home, struct slice record, struct text *lines)
{
	const struct slice states = SLICE(",\"before\":"); /* they come last, and no string has a bare quote */
	const char *cut = record.size > AUDIT_RECORD_BYTES_MAX
				  ? memmem(record.data, AUDIT_RECORD_BYTES_MAX, states.data, states.size)
				  : nullptr;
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

static bool take_record(void *context, struct slice id, struct slice record)
{
	const struct audit_reading *reading = context;
	struct feed_batch *batch = reading->batch;
	const size_t before = batch->lines.size;
	struct ulid ulid;

	if (!ulid_parse(id, &ulid) || !record.size || memcmp(&ulid, reading->last, sizeof(ulid)) == 0)
		return true;
	if (before <= batch->bytes_max)
		add_line(reading->home, record, &batch->lines);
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

int audit_feed_read(const struct sink_home *home, struct ulid *last, struct feed_batch *batch)
{
	struct audit_reading reading = {home, last, batch};
	char from[ULID_TEXT_BYTES];

	*batch = (struct feed_batch){
		.lines = text_over(batch->lines.data, batch->lines.capacity), .bytes_max = batch->bytes_max};
	ulid_print(last, from);
	return records_read(home->store, RECORDS_AUDIT, slice_of(from, sizeof(from)), false, take_record, &reading) < 0
		       ? -EAGAIN
		       : 0;
}
