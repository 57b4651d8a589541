/* See live_feed.h. Each slot is a sequence lock. */
#include "route/outputs/telemetry/live_feed.h"

#include "core/clock.h"
#include "core/text.h"

#include <inttypes.h>
#include <stdlib.h>

struct live_feed *live_feed_open(uint64_t wall_ns)
{
	struct live_feed *feed = malloc(sizeof(*feed)); /* no slot is read before it was written */

	if (!feed)
		return NULL;
	feed->first_id = wall_ns / NS_PER_US + 1;
	atomic_init(&feed->next_id, feed->first_id);
	atomic_init(&feed->ended, false);
	atomic_init(&feed->watchers, 0);
	return feed;
}

void live_feed_add(struct live_feed *feed, const char *name, struct slice json)
{
	uint64_t id = atomic_load(&feed->next_id), words[LIVE_EVENT_BYTES / 8] = {0};
	struct live_slot *slot = &feed->slots[id % LIVE_EVENTS];
	struct text event = text_over(words, sizeof(words));

	text_format(&event, "id: %" PRIu64 "\nevent: %s\ndata: ", id, name);
	text_append(&event, json, "\n\n");
	if (event.full)
		return;
	atomic_store(&slot->id, 0);
	for (size_t i = 0; 8 * i < event.size; i++)
		atomic_store(&slot->words[i], words[i]);
	atomic_store(&slot->size, event.size);
	atomic_store(&slot->id, id);
	atomic_store(&feed->next_id, id + 1);
}

struct slice live_feed_next(const struct live_feed *feed, uint64_t *id, uint64_t memory[static LIVE_EVENT_BYTES / 8])
{
	uint64_t end = atomic_load(&feed->next_id);
	uint64_t oldest = end - feed->first_id > LIVE_EVENTS ? end - LIVE_EVENTS : feed->first_id;

	if (*id < oldest || *id >= end)
		*id = oldest - 1;
	while (*id + 1 < end) {
		const struct live_slot *slot = &feed->slots[++*id % LIVE_EVENTS];
		size_t size = atomic_load(&slot->size);

		for (size_t i = 0; 8 * i < size; i++)
			memory[i] = atomic_load(&slot->words[i]);
		if (atomic_load(&slot->id) == *id)
			return slice_of(memory, size);
	}
	return SLICE_NONE;
}
