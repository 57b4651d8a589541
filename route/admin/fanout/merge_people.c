/* Adds up the members' rows of people as they arrive, and then has the page made on the offload thread. */
#include "route/admin/fanout/internal.h"

#include "route/control/tenancy/audit/trail.h"
#include "route/serve/request/offload.h"

#include <errno.h>

static void make_page(void *user)
{
	struct fanout *fanout = user;

	people_page_make(fanout->people, fanout_frame_bytes(fanout));
	people_seen_clear(&fanout->people->seen);
}

static void send_page(void *user)
{
	struct fanout *fanout = user;
	struct people_page *page = fanout->people;

	if (fanout->request->gone)
		return;
	/* A person whom no answering node knows may be known to a missing one, so that is 503 and not 404. */
	if (page->result == -ENOENT && fanout_lacks_member(fanout)) {
		fanout_refuse_unanswered(fanout);
	} else if (page->result < 0) {
		people_page_refuse(page);
	} else {
		fanout_print_unanswered(fanout, &page->json);
		text_literal(&page->json, "}\n");
		fanout_answer(fanout, 200, MEDIA_JSON, text_or(&page->json, SLICE_NONE));
	}
}

/* What stays in the queue is the beginning of a row. A member that ends there has failed. */
static int take_rows(struct source *source)
{
	ssize_t taken = source->failed ? 0 : people_seen_merge(&source->fanout->people->seen, source->queue.bytes);

	if (taken > 0)
		fanout_take(source, (size_t)taken);
	source->failed |= !source->open && source->queue.bytes.size;
	return taken < 0 ? (int)taken : 0;
}

void merge_people(struct fanout *fanout)
{
	struct people_page *page = fanout->people;

	for (unsigned i = 0; i < fanout->count && page->result == 0; i++)
		page->result = take_rows(&fanout->sources[i]);
	if (page->result == 0 && !fanout_has_all(fanout))
		return;
	fanout->finished = true;
	if (page->result == 0 && !request_open_parser(fanout->request))
		page->result = -ENOMEM;
	if (page->result == 0)
		request_offload(fanout->request, make_page, send_page, fanout);
	else
		people_page_refuse(page);
}

void merge_trails(struct fanout *fanout)
{
	size_t bytes = sizeof(TRAIL_MISSING);
	struct text trail;

	if (!fanout_has_all(fanout))
		return;
	for (unsigned i = 0; i < fanout->count; i++)
		bytes += fanout->sources[i].queue.bytes.size;
	trail = arena_text(&fanout->request->arena, bytes);
	for (unsigned i = 0; i < fanout->count; i++)
		if (!fanout->sources[i].failed)
			text_add(&trail, fanout->sources[i].queue.bytes);
	if (fanout_lacks_member(fanout))
		text_literal(&trail, TRAIL_MISSING);
	fanout_answer(fanout, 200, MEDIA_JSON, text_or(&trail, SLICE_NONE));
}
