/*
 * The receipt of an interrupted call lacks the routing's details and earlier attempts, and its latency ends at the last
 * estimate. A realtime response is charged its prompt. If an upgrade's old process dies, the new one books them at
 * once.
 */
#include "store/interim.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

#include "store/disk.h"
#include "store/journal.h"
#include "store/reader.h"

enum { INTERIM_VERSION = 1, CHUNK_DATA_BYTES = 496, INTERIM_WARM_BYTES = 64 << 10 };

struct interim_head {
	char magic[8];
	uint32_t version;
	_Atomic uint32_t used_count; /* with this chunk; the later ones hold nothing */
	uint64_t boot_id;
};

struct interim_chunk {
	uint32_t next; /* of its record, or of the free ones; 0: none */
	_Atomic uint32_t size;
	uint64_t checksum;
	char data[CHUNK_DATA_BYTES];
};

struct interims {
	struct interim_head *head;
	struct interim_chunk *chunks;
	uint32_t count, first_free, free_count;
};

static const struct interim_head empty_head = {"TGINTRM", INTERIM_VERSION, 1, 0};

static int map_interims(struct interims *interims, const char *path, size_t bytes)
{
	char *map;
	int rc = disk_map(&map, path, bytes);

	if (rc < 0)
		return rc;
	*interims = (struct interims){(struct interim_head *)(void *)map, (struct interim_chunk *)(void *)map,
		.count = (uint32_t)(bytes / sizeof(struct interim_chunk))};
	return 0;
}

static void unmap_interims(struct interims *interims)
{
	disk_unmap((char *)interims->chunks, interims->count * sizeof(struct interim_chunk));
}

/* -EBADMSG: it is cut, altered or another version's. */
static int read_interim_head(const char *path, struct interim_head *head, uint64_t *file_bytes)
{
	int rc = disk_read_head(path, head, sizeof(*head), file_bytes);

	if (rc < 0)
		return rc;
	if (memcmp(head, &empty_head, offsetof(struct interim_head, used_count)) != 0)
		return -EBADMSG;
	return *file_bytes % sizeof(struct interim_chunk) == 0 ? 0 : -EBADMSG;
}

int interims_open(struct interims **interims, const char *path, size_t bytes)
{
	struct interims *made = aligned_alloc(64, 64); /* a line of its own, since its shard writes it */
	struct interim_head head;
	uint64_t file_bytes;
	int rc = made ? 0 : -ENOMEM;

	bytes = roundup(bytes, sizeof(struct interim_chunk));
	if (rc == 0 && (read_interim_head(path, &head, &file_bytes) < 0 || file_bytes != bytes))
		rc = disk_make(path, bytes, &empty_head, sizeof(empty_head));
	if (rc == 0)
		rc = map_interims(made, path, bytes);
	if (rc < 0) {
		free(made);
		return rc;
	}
	made->head->used_count = 1;
	made->head->boot_id = disk_boot_id();
	made->free_count = made->count - 1;
	disk_warm((char *)made->chunks, MIN(bytes, INTERIM_WARM_BYTES));
	*interims = made;
	return 0;
}

void interims_close(struct interims *interims)
{
	if (interims)
		unmap_interims(interims);
	free(interims);
}

/* ---- the shard's side ---- */

static uint32_t take_chunk(struct interims *interims)
{
	uint32_t place = interims->first_free;

	interims->free_count--;
	if (place) {
		interims->first_free = interims->chunks[place].next;
		return place;
	}
	place = interims->head->used_count;
	interims->chunks[place].size = 0; /* first: an earlier process may have left a record here */
	interims->head->used_count = place + 1;
	return place;
}

/* The earlier record goes only once the new one is whole, so a death in between leaves both. */
uint32_t interims_put(struct interims *interims, const struct receipt *receipt, uint32_t earlier)
{
	char record[RECEIPT_BYTES_MAX];
	size_t size = (size_t)receipt_encode(receipt, record, sizeof(record));
	uint32_t first, *link = &first;

	if (howmany(size, CHUNK_DATA_BYTES) > interims->free_count)
		return 0;
	for (size_t at = 0; at < size; at += CHUNK_DATA_BYTES) {
		struct interim_chunk *chunk = &interims->chunks[ *link = take_chunk(interims)];

		memcpy(chunk->data, record + at, MIN(size - at, CHUNK_DATA_BYTES));
		link = &chunk->next;
	}
	*link = 0;
	interims->chunks[first].checksum = XXH3_64bits(record, size);
	atomic_store_explicit(&interims->chunks[first].size, (uint32_t)size, memory_order_release);
	if (earlier)
		interims_drop(interims, earlier);
	return first;
}

void interims_drop(struct interims *interims, uint32_t place)
{
	assert(place && place < interims->count);
	atomic_store_explicit(&interims->chunks[place].size, 0, memory_order_release);
	while (place) {
		uint32_t next = interims->chunks[place].next;

		interims->chunks[place].next = interims->first_free;
		interims->first_free = place;
		interims->free_count++;
		place = next;
	}
}

/* ---- after its process ---- */

enum interims_left interims_left_at(const char *path)
{
	struct interim_head head;
	uint64_t file_bytes;

	if (read_interim_head(path, &head, &file_bytes) < 0)
		return INTERIMS_NONE;
	return head.boot_id && head.boot_id == disk_boot_id() ? INTERIMS_WHOLE : INTERIMS_OF_EARLIER_BOOT;
}

/* False: no whole record begins at that place. The file's bytes may be anything. */
static bool read_interim(
	const struct interims *interims, uint32_t place, char record[static RECEIPT_BYTES_MAX], struct receipt *receipt)
{
	const struct interim_chunk *first = &interims->chunks[place];
	const size_t size = first->size;

	if (!size || size > RECEIPT_BYTES_MAX)
		return false;
	for (size_t at = 0; at < size; at += CHUNK_DATA_BYTES) {
		if (!place || place >= interims->count)
			return false;
		memcpy(record + at, interims->chunks[place].data, MIN(size - at, CHUNK_DATA_BYTES));
		place = interims->chunks[place].next;
	}
	return XXH3_64bits(record, size) == first->checksum && receipt_decode(slice_of(record, size), receipt) == 0;
}

struct unbooked {
	struct ulid request_id;
	uint64_t latency_ns;
	uint32_t place;
};

/* Of one request's records, the latest comes first. */
static int compare_unbooked(const void *left, const void *right)
{
	const struct unbooked *a = left, *b = right;
	int order = memcmp(&a->request_id, &b->request_id, sizeof(a->request_id));

	return order ? order : (a->latency_ns < b->latency_ns) - (a->latency_ns > b->latency_ns);
}

/* Without memory for this, the run keeps the call's reservation. */
static void note_run(const struct receipt *receipt, struct interrupted_call **of_runs)
{
	const struct slice names[] = {receipt->key_id, receipt->user, receipt->run};
	const size_t bytes = names[0].size + names[1].size + names[2].size;
	struct interrupted_call *call = malloc(sizeof(*call) + bytes);
	struct text text;

	if (!call)
		return;
	text = text_over(call->names, bytes);
	text_append(&text, names[0], names[1], names[2]);
	call->key_id = slice_of(call->names, names[0].size);
	call->user = slice_of(call->names + names[0].size, names[1].size);
	call->run = slice_of(call->names + bytes - names[2].size, names[2].size);
	call->nusd = receipt_total_nusd(receipt);
	call->next = *of_runs;
	*of_runs = call;
}

static bool append_interrupted(struct journal *journal, struct receipt *receipt, struct interrupted_call **of_runs)
{
	char *room = journal_reserve(journal, RECEIPT_BYTES_MAX);
	const bool has_ended = receipt->status != 0;

	if (!has_ended) {
		receipt->status = 500;
		receipt->error = (struct receipt_error){.code = SLICE("interrupted"),
			.message = SLICE("The gateway crashed during this call, so its cost is an estimate.")};
		receipt->tokens_estimated = receipt->cost_incomplete = true;
	}
	if (!room)
		return false;
	journal_append(journal, (size_t)receipt_encode(receipt, room, RECEIPT_BYTES_MAX));
	if (of_runs && receipt->run.size && !has_ended)
		note_run(receipt, of_runs);
	return true;
}

static int append_unbooked(
	const struct interims *interims, struct kv *kv, struct journal *journal, struct interrupted_call **of_runs)
{
	const uint32_t used_count = MIN(interims->head->used_count, interims->count);
	struct unbooked *list = calloc(used_count + 1, sizeof(*list));
	char record[RECEIPT_BYTES_MAX];
	struct receipt receipt;
	int count = 0, appended_count = 0;

	if (!list)
		return -ENOMEM;
	for (uint32_t place = 1; place < used_count; place++)
		if (read_interim(interims, place, record, &receipt) && reader_lacks_receipt(kv, &receipt.request_id))
			list[count++] = (struct unbooked){receipt.request_id, receipt.latency_ns, place};
	qsort(list, (size_t)count, sizeof(*list), compare_unbooked);
	for (int i = 0; i < count; i++)
		if (i == 0 || memcmp(&list[i].request_id, &list[i - 1].request_id, sizeof(struct ulid)) != 0)
			appended_count += read_interim(interims, list[i].place, record, &receipt) &&
					  append_interrupted(journal, &receipt, of_runs);
	free(list);
	return appended_count;
}

int interims_book(const char *path, struct kv *kv, struct journal *journal, struct interrupted_call **of_runs)
{
	struct interims interims;
	struct interim_head head;
	uint64_t file_bytes;
	int rc = read_interim_head(path, &head, &file_bytes);

	if (rc >= 0)
		rc = map_interims(&interims, path, file_bytes);
	if (rc < 0)
		return rc == -ENOENT || rc == -EBADMSG ? 0 : rc;
	rc = journal_recover(journal, journal_tail(journal)); /* a follower does not know where to append */
	if (rc == 0)
		rc = append_unbooked(&interims, kv, journal, of_runs);
	unmap_interims(&interims);
	return rc;
}
