/*
 * Queries over blocks of receipts. A receipt's place is block << 16 | index in the block. Blocks are in the order in
 * which calls ended, so a list finds them through the index of times, one second after the other.
 *
 * A list's cursor is CURSOR_PLACE | the place of its next receipt, or CURSOR_SECOND | the second at which a long search
 * paused. One without either bit is of release 0.1.0, which listed by place: the receipts before it are still due.
 */
#include "store/reader.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/clock.h"
#include "store/commit.h"
#include "store/export/receipt_csv.h"
#include "store/receipt_index.h"

enum reader_bounds {
	BLOCKS_A_SLICE = 32, /* some 0.1 ms each; other queries have their turn between slices */
	ROWS_A_SLICE = 2048, /* of an index walked for them, some 1 us each */
	SLICES_MAX = 128,    /* a filter that matches nothing ends its page after 0.4 s */
	JSON_BYTES_FIRST = 4096,
	INDEX_BITS = 16,
	LIMIT_MAX = 1000,
};

#define CURSOR_SECOND (UINT64_C(1) << 62)
#define CURSOR_PLACE (UINT64_C(1) << 61)
#define INDEX_OF(place) ((uint32_t)(place) & ((1u << INDEX_BITS) - 1))

static_assert(BLOCK_RECEIPTS_MAX <= 1 << INDEX_BITS, "a place names any receipt");

struct page {
	struct kv *kv;
	struct store_query *query;
	size_t capacity;
	bool goes_on;   /* in another slice */
	uint64_t place; /* of `receipt`, for events */
	struct receipt receipt;
};

static int make_room(struct page *page, size_t bytes)
{
	size_t wanted = page->capacity ? page->capacity : JSON_BYTES_FIRST;
	char *grown;

	while (wanted - page->query->json_size < bytes)
		wanted *= 2;
	if (wanted == page->capacity)
		return 0;
	grown = realloc(page->query->json, wanted);
	if (!grown)
		return -ENOMEM;
	page->query->json = grown;
	page->capacity = wanted;
	return 0;
}

static int add_bytes(struct page *page, struct slice bytes)
{
	int rc = make_room(page, bytes.size);

	if (rc < 0)
		return rc;
	memcpy(page->query->json + page->query->json_size, bytes.data, bytes.size);
	page->query->json_size += bytes.size;
	return 0;
}

static void print_receipt(const struct page *page, struct text *text)
{
	static const char *const ends[] = {[STORE_FORMAT_JSON] = "",
		[STORE_FORMAT_JSONL] = "\n",
		[STORE_FORMAT_CSV] = "\r\n",
		[STORE_FORMAT_EVENTS] = "\n\n"};
	const struct store_query *query = page->query;

	if (query->format == STORE_FORMAT_JSON && query->count)
		text_char(text, ',');
	if (query->format == STORE_FORMAT_EVENTS) {
		text_literal(text, "id: ");
		text_u64(text, page->place + 1);
		text_literal(text, "\ndata: ");
	}
	if (query->format == STORE_FORMAT_CSV)
		receipt_csv_row(&page->receipt, text);
	else
		(query->print ? query->print : receipt_print)(&page->receipt, text);
	text_string(text, ends[query->format]);
}

static int add_receipt(struct page *page)
{
	struct store_query *query = page->query;

	for (size_t guess = 2048;; guess *= 2) {
		struct text json;
		int rc = make_room(page, guess);

		if (rc < 0)
			return rc;
		json = text_over(query->json + query->json_size, page->capacity - query->json_size);
		print_receipt(page, &json);
		if (json.full)
			continue;
		query->json_size += json.size;
		query->count++;
		return 0;
	}
}

static bool fallback_matches(enum store_query_fallback wanted, const struct receipt *receipt)
{
	return wanted == STORE_FALLBACK_ANY || receipt_fallback_used(receipt) == (wanted == STORE_FALLBACK_USED);
}

static bool matches(const struct store_query *query, const struct receipt *receipt)
{
	return (!query->workspace.data || slice_equal(query->workspace, receipt->workspace)) &&
	       (!query->key_id.data || slice_equal(query->key_id, receipt->key_id)) &&
	       (!query->model.data || slice_equal(query->model, receipt->model)) &&
	       (!query->user.data || slice_equal(query->user, receipt->user)) &&
	       (!query->status || query->status == receipt->status) &&
	       (!query->cache.data || slice_equal(query->cache, receipt->cache_status)) &&
	       fallback_matches(query->fallback, receipt) &&
	       (!query->since_ns || receipt->wall_ns >= query->since_ns) &&
	       (!query->until_ns || receipt->wall_ns < query->until_ns);
}

/* Into page->receipt. False: it has expired. */
static bool read_receipt(struct page *page, const struct block_view *view, uint32_t index)
{
	struct slice record = index < view->count ? block_view_record(view, index) : SLICE_NONE;

	return record.size && receipt_decode(record, &page->receipt) == 0;
}

/* The receipt of that id when the block holds it: 0, -ENOENT, -EBADMSG. */
static int find_in_block(struct page *page, struct slice value)
{
	struct block_view view;
	int rc = block_view_open(&view, value);

	if (rc < 0)
		return rc;
	for (uint32_t i = 0; i < view.count; i++) {
		if (!read_receipt(page, &view, i))
			continue;
		if (memcmp(&page->receipt.request_id, &page->query->request_id, sizeof(struct ulid)) == 0)
			return 0;
	}
	return -ENOENT;
}

static uint64_t block_of_row(struct slice key)
{
	uint64_t block;

	memcpy(&block, key.data + key.size - sizeof(block), sizeof(block));
	return be64toh(block);
}

static int get_block(struct kv *kv, uint64_t block, struct kv_row *row)
{
	char key[8];

	block_key(key, block);
	return kv_get(kv, KV_RECEIPTS, slice_of(key, sizeof(key)), row);
}

static int answer_from_block(struct page *page, uint64_t block)
{
	struct kv_row row;
	int rc = get_block(page->kv, block, &row);

	if (rc < 0)
		return rc;
	rc = find_in_block(page, row.value);
	if (rc == 0)
		rc = matches(page->query, &page->receipt) ? add_receipt(page) : -ENOENT;
	kv_row_fini(&row);
	return rc;
}

static int answer_by_id(struct page *page)
{
	struct kv_walk *walk = kv_walk_open(page->kv, KV_INDEX);
	char key[INDEX_TIME_KEY_BYTES];
	struct slice prefix = slice_of(key, sizeof(key) - 8);
	int rc = -ENOENT;

	if (!walk)
		return -EIO;
	index_time_key(key, &page->query->request_id, 0);
	for (kv_walk_seek(walk, slice_of(key, sizeof(key))); rc == -ENOENT && kv_walk_valid(walk); kv_walk_next(walk)) {
		struct slice at = kv_walk_key(walk);

		if (at.size != sizeof(key) || !slice_starts_with(at, prefix))
			break;
		if (index_time_may_hold(kv_walk_value(walk), &page->query->request_id))
			rc = answer_from_block(page, block_of_row(at));
	}
	if (rc == -ENOENT && kv_walk_error(walk) < 0)
		rc = -EIO;
	kv_walk_close(walk);
	return rc;
}

/* ---- lists ---- */

struct position {
	uint64_t wall_ns, place;
};

struct listing {
	struct page *page;
	struct position first; /* nothing newer is listed */
	uint64_t end_place;    /* nor anything from this place on */
	unsigned blocks, rows; /* read in this slice */
	/* The block that was read last. */
	bool holds_block;
	uint64_t block;
	struct kv_row row;
	struct block_view view;
	/* The newest matches of one second. */
	unsigned count;
	struct position found[2 * (LIMIT_MAX + 1)];
};

static int newest_first(const void *left, const void *right)
{
	const struct position *a = left, *b = right;

	if (a->wall_ns != b->wall_ns)
		return a->wall_ns < b->wall_ns ? 1 : -1;
	return (a->place < b->place) - (a->place > b->place);
}

/* One that has expired looks empty. */
static int hold_block(struct listing *list, uint64_t block)
{
	int rc;

	if (list->holds_block && list->block == block)
		return 0;
	if (list->holds_block)
		kv_row_fini(&list->row);
	rc = get_block(list->page->kv, block, &list->row);
	list->holds_block = rc == 0;
	list->block = block;
	list->blocks++;
	list->view = (struct block_view){0};
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	return block_view_open(&list->view, list->row.value);
}

/* When a block was committed, or the gap that has taken its place. */
static int committed_at(struct kv *kv, uint64_t block, uint64_t *wall_ns)
{
	struct kv_walk *walk = kv_walk_open(kv, KV_RECEIPTS);
	struct block_view view = {.committed_ns = UINT64_MAX};
	char key[8];
	int rc;

	if (!walk)
		return -EIO;
	block_key(key, block);
	kv_walk_seek(walk, slice_of(key, sizeof(key)));
	rc = kv_walk_valid(walk) ? block_view_open(&view, kv_walk_value(walk)) : kv_walk_error(walk);
	kv_walk_close(walk);
	*wall_ns = view.committed_ns;
	return rc;
}

/* If the cursor's receipt has expired since, the list goes on from its commit: it may repeat some, and skips none. */
static int find_first(struct listing *list, uint32_t *second)
{
	struct page *page = list->page;
	uint64_t cursor = page->query->cursor, until_ns = page->query->until_ns;
	int rc = 0;

	list->first = (struct position){UINT64_MAX, cursor & ~CURSOR_PLACE};
	list->end_place = cursor && cursor < CURSOR_PLACE ? cursor : UINT64_MAX;
	if (cursor & CURSOR_SECOND) {
		*second = (uint32_t)cursor;
		return 0;
	}
	if (cursor)
		rc = hold_block(list, list->first.place >> INDEX_BITS);
	if (cursor && rc == 0) {
		if (cursor & CURSOR_PLACE && read_receipt(page, &list->view, INDEX_OF(list->first.place)))
			list->first.wall_ns = page->receipt.wall_ns;
		else
			rc = committed_at(page->kv, list->block, &list->first.wall_ns);
	}
	*second = (uint32_t)MIN(MIN(list->first.wall_ns, until_ns ? until_ns : UINT64_MAX) / NS_PER_S, UINT32_MAX);
	return rc;
}

/* 1, 0 or -EIO. */
static int may_hold_key(const struct page *page, uint64_t block)
{
	uint64_t hash = index_key_hash(page->query->key_id);
	char key[INDEX_KEY_KEY_BYTES];
	struct kv_row row;
	int rc;

	index_key_key(key, hash, block);
	rc = kv_get(page->kv, KV_INDEX, slice_of(key, sizeof(key)), &row);
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	rc = index_key_may_hold(row.value, hash);
	kv_row_fini(&row);
	return rc;
}

/* One more than a page is kept, for the next cursor. */
static void sort_found(struct listing *list)
{
	qsort(list->found, list->count, sizeof(*list->found), newest_first);
	list->count = MIN(list->count, list->page->query->limit + 1);
}

static int search_block(struct listing *list, uint64_t block, uint32_t second)
{
	struct page *page = list->page;
	int rc = page->query->key_id.data ? may_hold_key(page, block) : 1;

	if (rc <= 0)
		return rc;
	rc = hold_block(list, block);
	for (uint32_t i = 0; rc == 0 && i < list->view.count; i++) {
		struct position position = {.place = block << INDEX_BITS | i};

		if (!read_receipt(page, &list->view, i) || !matches(page->query, &page->receipt))
			continue;
		position.wall_ns = page->receipt.wall_ns;
		if (ulid_wall_ns(&page->receipt.request_id) / NS_PER_S != second ||
			newest_first(&position, &list->first) < 0 || position.place >= list->end_place)
			continue;
		if (list->count == sizeof(list->found) / sizeof(list->found[0]))
			sort_found(list);
		list->found[list->count++] = position;
	}
	return rc;
}

static int print_found(struct listing *list)
{
	struct store_query *query = list->page->query;
	int rc = 0;

	sort_found(list);
	for (unsigned i = 0; rc == 0 && i < list->count; i++) {
		uint64_t place = list->found[i].place;

		if (query->count == query->limit) {
			query->next_cursor = CURSOR_PLACE | place;
			break;
		}
		rc = hold_block(list, place >> INDEX_BITS);
		if (rc == 0 && read_receipt(list->page, &list->view, INDEX_OF(place)))
			rc = add_receipt(list->page);
	}
	list->count = 0;
	return rc;
}

static bool second_at(const struct kv_walk *walk, uint32_t *second)
{
	return kv_walk_valid(walk) && index_time_second(kv_walk_key(walk), second);
}

static int list_second(struct listing *list, struct kv_walk *walk, uint32_t second)
{
	int rc = 0;

	for (uint32_t at; rc == 0 && second_at(walk, &at) && at == second; kv_walk_previous(walk)) {
		uint64_t block = block_of_row(kv_walk_key(walk)), last_block = list->page->query->last_block;

		list->rows++;
		if (!last_block || block <= last_block)
			rc = search_block(list, block, second);
	}
	return rc < 0 ? rc : print_found(list);
}

static bool slice_is_over(const struct listing *list)
{
	return list->rows >= ROWS_A_SLICE || list->blocks >= BLOCKS_A_SLICE;
}

/* Whether the block has a match of that second or an earlier one, or lies before `since`: 1, 0 or -errno. */
static int ends_skipping(struct listing *list, uint64_t block, uint32_t second)
{
	struct page *page = list->page;
	int rc = hold_block(list, block);

	if (rc == 0 && list->holds_block && list->view.committed_ns < page->query->since_ns)
		return 1;
	for (uint32_t i = 0; rc == 0 && i < list->view.count; i++)
		rc = read_receipt(page, &list->view, i) && matches(page->query, &page->receipt) &&
		     ulid_wall_ns(&page->receipt.request_id) / NS_PER_S <= second;
	return rc;
}

/*
 * Moves last_block back over the blocks that have nothing more to list. This reads each block once, or only a key's
 * index rows, where the walk by time reads it once for each of its seconds. -ENOENT: no block is left.
 */
static int skip_blocks(struct listing *list, uint32_t second)
{
	struct store_query *query = list->page->query;
	bool by_key = query->key_id.data;
	uint64_t hash = index_key_hash(query->key_id);
	struct kv_walk *walk = kv_walk_open(list->page->kv, by_key ? KV_INDEX : KV_RECEIPTS);
	char key[INDEX_KEY_KEY_BYTES];
	struct slice prefix = slice_of(key, by_key ? sizeof(key) - sizeof(uint64_t) : 0);
	int rc = 0;

	if (!walk)
		return -EIO;
	if (by_key)
		index_key_key(key, hash, query->last_block);
	else
		block_key(key, query->last_block);
	kv_walk_seek_back(walk, slice_of(key, prefix.size + sizeof(uint64_t)));
	for (; rc == 0 && !slice_is_over(list); kv_walk_previous(walk)) {
		if (!kv_walk_valid(walk) || !slice_starts_with(kv_walk_key(walk), prefix)) {
			rc = kv_walk_error(walk) < 0 ? -EIO : -ENOENT;
			break;
		}
		list->rows++;
		query->last_block = block_of_row(kv_walk_key(walk));
		if (!by_key || index_key_may_hold(kv_walk_value(walk), hash))
			rc = ends_skipping(list, query->last_block, second);
	}
	kv_walk_close(walk);
	return MIN(rc, 0);
}

static void seek_second(struct kv_walk *walk, uint32_t second)
{
	char key[INDEX_TIME_KEY_BYTES];

	index_second_key(key, second, UINT64_MAX);
	kv_walk_seek_back(walk, slice_of(key, sizeof(key)));
}

/* No receipt is newer than the commit of its block, or of any later one. -ENOENT: the list is complete. */
static int skip_seconds(struct listing *list, struct kv_walk *walk, uint32_t second)
{
	uint64_t committed_ns;
	int rc = skip_blocks(list, second);

	if (rc == 0)
		rc = committed_at(list->page->kv, list->page->query->last_block, &committed_ns);
	if (rc == 0 && committed_ns / NS_PER_S < second)
		seek_second(walk, (uint32_t)(committed_ns / NS_PER_S));
	return rc;
}

static int list_from(struct listing *list, uint32_t second)
{
	struct store_query *query = list->page->query;
	struct kv_walk *walk = kv_walk_open(list->page->kv, KV_INDEX);
	bool may_skip = true; /* at a slice's start, and after a second without a match */
	int rc = 0;

	if (!walk)
		return -EIO;
	seek_second(walk, second);
	while (rc == 0 && !query->next_cursor && second_at(walk, &second) && second >= query->since_ns / NS_PER_S) {
		uint32_t count = query->count;

		if (slice_is_over(list)) {
			query->next_cursor = CURSOR_SECOND | second;
			list->page->goes_on = ++query->slice_count < SLICES_MAX;
		} else if (may_skip && query->last_block) {
			rc = skip_seconds(list, walk, second);
			may_skip = false;
		} else {
			rc = list_second(list, walk, second);
			may_skip = query->count == count;
		}
	}
	if (rc == 0 || rc == -ENOENT)
		rc = kv_walk_error(walk);
	kv_walk_close(walk);
	return rc;
}

static int answer_list(struct page *page)
{
	struct listing list = {.page = page};
	bool is_array = page->query->format == STORE_FORMAT_JSON;
	uint32_t second;
	int rc = find_first(&list, &second);

	if (rc == 0 && is_array && !page->query->slice_count)
		rc = add_bytes(page, SLICE("["));
	if (rc == 0)
		rc = list_from(&list, second);
	if (list.holds_block)
		kv_row_fini(&list.row);
	return rc == 0 && is_array && !page->goes_on ? add_bytes(page, SLICE("]")) : rc;
}

/* ---- following ---- */

static int follow_block(struct page *page, uint64_t block, struct slice value)
{
	struct store_query *query = page->query;
	struct block_view view;
	int rc = block_view_open(&view, value);

	page->place = MAX(query->cursor, block << INDEX_BITS);
	for (; rc == 0 && INDEX_OF(page->place) < view.count && query->count < query->limit; page->place++)
		if (read_receipt(page, &view, INDEX_OF(page->place)) && matches(query, &page->receipt))
			rc = add_receipt(page);
	query->next_cursor = query->count == query->limit ? page->place : (block + 1) << INDEX_BITS;
	return rc;
}

static int follow_blocks(struct page *page, struct kv_walk *walk)
{
	struct store_query *query = page->query;
	unsigned blocks = 0;
	char key[8];
	int rc = 0;

	query->next_cursor = query->cursor;
	block_key(key, query->cursor >> INDEX_BITS);
	for (kv_walk_seek(walk, slice_of(key, sizeof(key)));
		rc == 0 && kv_walk_valid(walk) && query->count < query->limit; kv_walk_next(walk)) {
		if (blocks++ == BLOCKS_A_SLICE) {
			page->goes_on = ++query->slice_count < SLICES_MAX;
			break;
		}
		rc = follow_block(page, block_of_row(kv_walk_key(walk)), kv_walk_value(walk));
	}
	return rc;
}

/* A cursor beyond the last block, as after a restore, also means the present. */
static int answer_follow(struct page *page)
{
	struct store_query *query = page->query;
	struct kv_walk *walk = kv_walk_open(page->kv, KV_RECEIPTS);
	char key[8];
	int rc;

	if (!walk)
		return -EIO;
	block_key(key, UINT64_MAX);
	kv_walk_seek_back(walk, slice_of(key, sizeof(key)));
	query->next_cursor = ((kv_walk_valid(walk) ? block_of_row(kv_walk_key(walk)) : 0) + 1) << INDEX_BITS;
	rc = query->cursor && query->cursor < query->next_cursor ? follow_blocks(page, walk) : 0;
	if (rc == 0)
		rc = kv_walk_error(walk);
	kv_walk_close(walk);
	return rc;
}

bool reader_answer(struct kv *kv, struct store_query *query)
{
	struct page page = {.kv = kv, .query = query};
	int rc;

	assert(query->kind == STORE_QUERY_BY_ID || (query->limit >= 1 && query->limit <= LIMIT_MAX));
	if (query->slice_count) {
		query->cursor = query->next_cursor;
		page.capacity = query->json_size;
	} else {
		query->json = NULL;
		query->json_size = 0;
		query->count = 0;
		/* Other lists begin in the past, and would have to skip all newer blocks first. */
		query->last_block = query->cursor || query->until_ns ? 0 : UINT64_MAX;
	}
	query->next_cursor = 0;
	if (query->kind == STORE_QUERY_BY_ID)
		rc = answer_by_id(&page);
	else
		rc = query->kind == STORE_QUERY_LIST ? answer_list(&page) : answer_follow(&page);
	query->result = rc == 0 || rc == -ENOENT ? rc : -EIO;
	if (rc < 0) {
		free(query->json);
		query->json = NULL;
		query->json_size = 0;
	}
	if (rc < 0 || !page.goes_on)
		query->slice_count = 0;
	return query->slice_count == 0;
}
