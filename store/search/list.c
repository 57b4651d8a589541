/*
 * A page of receipts, newest first. Blocks are in the order in which calls ended, so the search continues until no
 * earlier block can hold a receipt that began after the page's last. A cursor is CURSOR_PLACE | the place of the next
 * receipt. A cursor without that bit is from release 0.1.0, which listed by place: the receipts before that place
 * remain to be listed.
 */
#include "store/search/search.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define CURSOR_PLACE (UINT64_C(1) << 61)

struct position {
	uint64_t wall_ns, place;
};

struct listing {
	struct position first; /* nothing newer is listed */
	uint64_t end_place;    /* nor anything from this place on */
	unsigned count;
	struct position found[2 * (STORE_LIST_MAX + 1)];
	/* The block that was read last. */
	bool holds_block;
	uint64_t block;
	struct kv_row row;
	struct block_view view;
};

static int newest_first(const void *left, const void *right)
{
	const struct position *a = left, *b = right;

	if (a->wall_ns != b->wall_ns)
		return a->wall_ns < b->wall_ns ? 1 : -1;
	return (a->place < b->place) - (a->place > b->place);
}

static void release_block(struct search *search)
{
	struct listing *list = search->state;

	if (list->holds_block)
		kv_row_fini(&list->row);
	list->holds_block = false;
}

/* Returns 1, 0 if the receipt has expired, or -errno. */
static int read_place(struct search *search, uint64_t place, struct receipt *receipt)
{
	struct listing *list = search->state;

	if (!list->holds_block || list->block != place >> PLACE_INDEX_BITS) {
		int rc;

		release_block(search);
		list->block = place >> PLACE_INDEX_BITS;
		rc = block_get(search->kv, list->block, &list->row);
		list->holds_block = rc == 0;
		if (rc == 0)
			rc = block_view_open(&list->view, list->row.value);
		if (rc < 0)
			return rc == -ENOENT ? 0 : rc;
	}
	return block_read_receipt(&list->view, (uint16_t)place, receipt);
}

/* Finds the commit time of a block, or of the gap that has replaced it. */
static int committed_at(struct kv *kv, uint64_t block, uint64_t *wall_ns)
{
	struct kv_walk *walk = kv_walk_open(kv, KV_RECEIPTS);
	struct block_view view = {.committed_ns = UINT64_MAX};
	int rc;

	if (!walk)
		return -EIO;
	block_seek(walk, block);
	rc = kv_walk_valid(walk) ? block_view_open(&view, kv_walk_value(walk)) : kv_walk_error(walk);
	kv_walk_close(walk);
	*wall_ns = view.committed_ns;
	return rc;
}

/* If the cursor's receipt has expired, the list resumes at its commit time: it may repeat receipts, but skips none. */
static int find_first(struct search *search, struct position *first)
{
	struct receipt receipt;
	int rc = read_place(search, first->place, &receipt);

	release_block(search);
	if (rc <= 0)
		return rc < 0 ? rc : committed_at(search->kv, first->place >> PLACE_INDEX_BITS, &first->wall_ns);
	first->wall_ns = receipt.wall_ns;
	return 0;
}

static int begin(struct search *search)
{
	struct store_query *query = search->query;
	struct listing *list = search->state;
	int rc = 0;

	list->first = (struct position){UINT64_MAX, query->cursor & ~CURSOR_PLACE};
	list->end_place = UINT64_MAX;
	if (query->cursor & CURSOR_PLACE) {
		rc = find_first(search, &list->first);
		search->filter.until_ns = MIN(search->filter.until_ns - 1, list->first.wall_ns) + 1;
		search->block = query->last_block ? query->last_block : UINT64_MAX;
	} else if (query->cursor) {
		list->end_place = query->cursor;
		search->block = query->cursor >> PLACE_INDEX_BITS;
	}
	query->last_block = 0;
	return rc;
}

/* Keeps one receipt more than a page, for the next cursor. Older receipts no longer matter. */
static void keep_newest(struct search *search)
{
	struct listing *list = search->state;
	uint32_t limit = search->query->limit;

	qsort(list->found, list->count, sizeof(*list->found), newest_first);
	if (list->count <= limit)
		return;
	list->count = limit + 1;
	search->filter.since_ns = list->found[limit].wall_ns;
}

static int take(struct search *search)
{
	const struct column *times = search_column(search, COLUMN_WALL_NS),
			    *places = search_column(search, COLUMN_PLACE);
	struct listing *list = search->state;

	if (!times || !places || search_keep_requests(search) < 0)
		return search->error;
	search->query->last_block = MAX(search->query->last_block, search->segment.last_block);
	for (uint32_t i = search->segment.rows; i--;) {
		const struct position position = {times->values[i], places->values[i]};

		if (!search->matches[i] || position.wall_ns < search->filter.since_ns)
			continue;
		if (newest_first(&position, &list->first) < 0 || position.place >= list->end_place)
			continue;
		list->found[list->count++] = position;
		if (list->count == 2 * (search->query->limit + 1))
			keep_newest(search);
	}
	keep_newest(search);
	return 0;
}

static int print(struct search *search)
{
	struct store_query *query = search->query;
	const struct listing *list = search->state;
	bool is_array = query->format == STORE_FORMAT_JSON;
	int rc = is_array ? page_add(query, SLICE("[")) : 0;
	struct receipt receipt;

	for (unsigned i = 0; rc == 0 && i < MIN(list->count, query->limit); i++) {
		rc = read_place(search, list->found[i].place, &receipt);
		if (rc > 0)
			rc = page_add_receipt(query, &receipt, list->found[i].place);
	}
	if (list->count > query->limit)
		query->next_cursor = CURSOR_PLACE | list->found[query->limit].place;
	return rc == 0 && is_array ? page_add(query, SLICE("]")) : rc;
}

const struct collector list_collector = {sizeof(struct listing), begin, take, print, release_block, NULL};
