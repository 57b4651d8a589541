/*
 * One stream of all members' receipts, or of their live figures. An event's id holds each member's own cursor, as
 * NODE-CURSOR with dots between. The stream ends when a member drops out or comes up, and its client resumes from the
 * last id.
 */
#include "route/admin/fanout/internal.h"

#include <inttypes.h>

enum { EVENT_BYTES_MAX = 8 << 20, CURSOR_BYTES = 40 };

#define RETRY_SILENT_NS (10 * NS_PER_S)

static uint64_t short_id(const struct source *source)
{
	return source->member->id & ((UINT64_C(1) << 48) - 1);
}

/* A plain number is a cursor from before the node joined a cluster, or from a single node's stream. */
bool events_cursor_read(struct fanout *fanout)
{
	struct slice rest = fanout->cursor;

	if (parameter_u64(rest, &fanout->sources[0].position))
		return true;
	while (rest.data) {
		struct slice cursor = slice_cut(&rest, '.');
		uint64_t node, position;

		if (!parameter_u64(slice_cut(&cursor, '-'), &node) || !parameter_u64(cursor, &position))
			return false;
		for (unsigned i = 0; i < fanout->count; i++)
			if (short_id(&fanout->sources[i]) == node)
				fanout->sources[i].position = position;
	}
	return true;
}

static void write_id(struct fanout *fanout)
{
	LOCAL_TEXT(id, CURSOR_BYTES * (CONFIG_CLUSTER_MAX_NODES + 1));

	for (unsigned i = 0; i < fanout->count; i++)
		text_format(&id, "%s%" PRIu64 "-%" PRIu64, i ? "." : "id: ", short_id(&fanout->sources[i]),
			fanout->sources[i].position);
	text_char(&id, '\n');
	fanout_write(fanout, text_slice(&id));
}

/* Takes the source's next event and returns what follows its id, or NULL data if there is no event. */
static struct slice take_event(struct source *source)
{
	struct slice event = source->queue.bytes;
	const char *end = event.size && !source->failed ? memmem(event.data, event.size, "\n\n", 2) : NULL;

	event.size = end ? (size_t)(end - event.data) + 2 : 0;
	if (!event.size) {
		source->starved = true;
		source->failed |= !source->open || source->queue.bytes.size > EVENT_BYTES_MAX;
		return SLICE_NONE;
	}
	fanout_take(source, event.size);
	source->failed = !parameter_u64(slice_after(slice_cut(&event, '\n'), strlen("id: ")), &source->position);
	return source->failed ? SLICE_NONE : event;
}

/* A receipt names its node. An event of /admin/live does not, so this adds the name as its first member. */
static void write_event(const struct source *source, struct slice event)
{
	const char *brace = source->fanout->live ? memchr(event.data, '{', event.size) : NULL;
	LOCAL_TEXT(member, 6 * GOSSIP_NAME_BYTES + 16);
	size_t before = brace ? (size_t)(brace - event.data) + 1 : 0;

	if (brace) {
		text_append(&member, "\"node\":", QUOTED(source->member->name), ",");
		fanout_write(source->fanout, slice_of(event.data, before));
		fanout_write(source->fanout, text_slice(&member));
	}
	fanout_write(source->fanout, slice_after(event, before));
}

static bool members_changed(const struct fanout *fanout)
{
	const struct request *request = fanout->request;
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(request->worker->services->cluster, members), up = 0, streaming = 0;

	for (unsigned i = 0; i < fanout->count; i++) {
		if (fanout->sources[i].failed && !fanout->sources[i].named)
			return true;
		streaming += !fanout->sources[i].failed;
	}
	for (unsigned i = 0; i < count; i++)
		up += cluster_member_is_up(members[i]);
	return up > streaming && request_now_ns(request) > request->received_ns + RETRY_SILENT_NS;
}

/* A stream without a cursor begins with a bare id. Takes all of those first, so that our first id is complete. */
static bool begin(struct fanout *fanout)
{
	for (struct source *at = fanout->sources; at < fanout->sources + fanout->count; at++)
		if (!at->position && !take_event(at).data && !at->failed)
			return false;
	if (!fanout_send_head(fanout, MEDIA_EVENTS))
		return false;
	write_id(fanout);
	fanout_write(fanout, SLICE("\n"));
	return true;
}

void merge_events(struct fanout *fanout)
{
	bool any = fanout->request->head_sent || begin(fanout);

	while (any && fanout_goes_on(fanout)) {
		any = false;
		for (unsigned i = 0; i < fanout->count && fanout->rows < fanout->limit; i++) {
			struct slice event = take_event(&fanout->sources[i]);

			if (!event.data)
				continue;
			write_id(fanout);
			write_event(&fanout->sources[i], event);
			fanout->rows += event.size > 1;
			any = true;
		}
		if (fanout->rows == fanout->limit || members_changed(fanout))
			fanout_end(fanout);
	}
}
