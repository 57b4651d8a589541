/* A mapped table of slots, and an index over it in memory: see reservations.h. */
#include "store/reservations.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <xxhash.h>

#include "core/heap.h"
#include "store/disk.h"

enum {
	PATH_BYTES = 4096,
	HEADER_BYTES = 4096,
	FILE_BYTES = HEADER_BYTES + RESERVATIONS_MAX * sizeof(struct reservation),
	INDEX_SLOTS = 2 * RESERVATIONS_MAX, /* a power of two */
	FORGOTTEN_DAYS = 62,
	VERSION = 1,
};

struct header {
	char magic[8];
	uint32_t version, slots;
};

static const struct header expected = {"TGRESRV", VERSION, RESERVATIONS_MAX};

struct reservations {
	struct reservations *next; /* the next file */
	char *data_dir;
	unsigned number; /* of the file, from 1 */
	char *map;
	bool damaged;
	struct reservation *slots;
	uint32_t boot;               /* of the machine; 0: unknown */
	uint32_t next_free;          /* all before it are taken */
	uint32_t index[INDEX_SLOTS]; /* a slot's number, from 1; 0: none */
};

static_assert(sizeof(struct reservation) == 128, "a slot is two lines of its own, and the file's form");

/* -EBADMSG: it is broken, or another version's. */
static int check_file(const char *path)
{
	struct header found;
	uint64_t file_bytes;
	int rc = disk_read_head(path, &found, sizeof(found), &file_bytes);

	if (rc < 0)
		return rc;
	return file_bytes == FILE_BYTES && memcmp(&found, &expected, sizeof(found)) == 0 ? 0 : -EBADMSG;
}

int reservations_hash_file(const char *path, uint64_t *hash)
{
	char *map;
	int rc = check_file(path);

	if (rc == 0)
		rc = disk_map(&map, path, FILE_BYTES);
	if (rc < 0)
		return rc;
	*hash = XXH3_64bits(map, FILE_BYTES);
	disk_unmap(map, FILE_BYTES);
	return 0;
}

int reservations_sync(struct reservations *r, unsigned number, uint64_t *hash)
{
	while (r->number != number)
		r = r->next;
	*hash = XXH3_64bits(r->map, FILE_BYTES);
	return disk_sync_map(r->map, FILE_BYTES);
}

unsigned reservations_file_count(const struct reservations *r)
{
	return r->next ? reservations_file_count(r->next) : r->number;
}

void reservations_name(char name[static RESERVATIONS_NAME_BYTES], unsigned number)
{
	if (number == 1)
		snprintf(name, RESERVATIONS_NAME_BYTES, "reservations");
	else
		snprintf(name, RESERVATIONS_NAME_BYTES, "reservations.%u", number);
}

/* Another version's file, or a broken one, is replaced: what it says is money that was refused rather than spent. */
static int make_file(const char *path, const char *data_dir, bool *replaced)
{
	int rc = check_file(path);

	if (rc != -ENOENT && rc != -EBADMSG)
		return rc;
	*replaced = rc != -ENOENT;
	rc = disk_make(path, FILE_BYTES, &expected, sizeof(expected));
	return rc == 0 ? disk_sync_names(data_dir) : rc;
}

/* Where it is, or where it is to be put. */
static uint32_t *place_of(struct reservations *r, uint64_t name)
{
	uint32_t at = (uint32_t)name & (INDEX_SLOTS - 1);

	while (r->index[at] && r->slots[r->index[at] - 1].name != name)
		at = (at + 1) & (INDEX_SLOTS - 1);
	return &r->index[at];
}

/* A negative amount would enlarge a budget. */
static bool is_impossible(const struct reservation *slot)
{
	for (unsigned window = 0; window < RESERVATION_WINDOWS; window++)
		if (slot->lost[window].nusd < 0)
			return true;
	return false;
}

bool reservations_damaged(const struct reservations *r)
{
	return r->damaged || (r->next && reservations_damaged(r->next));
}

static uint32_t last_used_day(const struct reservations *r)
{
	uint32_t day = 0;

	for (uint32_t i = 0; i < RESERVATIONS_MAX; i++)
		if (r->slots[i].name && r->slots[i].last_day > day)
			day = r->slots[i].last_day;
	return day;
}

/* A process asks for a slot once, and may then use it for months. A balance's money belongs to no window. */
static bool is_forgotten(const struct reservation *slot, uint32_t day)
{
	if (slot->lost[0].period == RESERVATION_FOREVER && (slot->lost[0].nusd || slot->under_way[0].nusd))
		return false;
	return MAX(slot->last_day, MAX(slot->under_way[0].day, slot->under_way[1].day)) + FORGOTTEN_DAYS < day;
}

/* A slot is old only beside one that was used later, so that a clock which is ahead forgets nothing. */
static void index_slots(struct reservations *r, uint32_t today)
{
	uint32_t last_day = last_used_day(r), day = last_day < today ? last_day : today;

	for (uint32_t i = 0; i < RESERVATIONS_MAX; i++) {
		struct reservation *slot = &r->slots[i];

		r->damaged |= is_impossible(slot);
		if (is_impossible(slot) || (slot->name && is_forgotten(slot, day)))
			memset(slot, 0, sizeof(*slot));
		if (slot->name)
			*place_of(r, slot->name) = i + 1;
	}
}

/* Indexing has read the whole file. The control thread reads a page again when it gives out a slot there. */
static void cool_free_slots(struct reservations *r)
{
	enum { STEP_BYTES = 64 << 10 }; /* a multiple of any page size */
	size_t used = RESERVATIONS_MAX, warm_bytes;

	while (used && !r->slots[used - 1].name)
		used--;
	warm_bytes = ((HEADER_BYTES + used * sizeof(*r->slots)) / STEP_BYTES + 1) * STEP_BYTES;
	if (warm_bytes < FILE_BYTES)
		disk_cool(r->map + warm_bytes, FILE_BYTES - warm_bytes);
}

static int path_of(char path[static PATH_BYTES], const char *data_dir, unsigned number)
{
	char name[RESERVATIONS_NAME_BYTES];

	reservations_name(name, number);
	return snprintf(path, PATH_BYTES, "%s/%s", data_dir, name) < PATH_BYTES ? 0 : -ENAMETOOLONG;
}

static int open_file(struct reservations **file, const char *data_dir, unsigned number, uint32_t day)
{
	struct reservations *made = heap_table(sizeof(*made));
	char path[PATH_BYTES];
	int rc = made && (made->data_dir = strdup(data_dir)) ? path_of(path, data_dir, number) : -ENOMEM;

	if (rc == 0)
		rc = make_file(path, data_dir, &made->damaged);
	if (rc == 0)
		rc = disk_map(&made->map, path, FILE_BYTES);
	if (rc < 0) {
		free(made ? made->data_dir : NULL);
		free(made);
		return rc;
	}
	made->number = number;
	made->slots = (struct reservation *)(void *)(made->map + HEADER_BYTES);
	index_slots(made, day);
	cool_free_slots(made);
	*file = made;
	return 0;
}

int reservations_open(
	struct reservations **reservations, const char *data_dir, uint32_t day, char *why, size_t why_bytes)
{
	struct reservations **last = reservations;
	char path[PATH_BYTES];

	*reservations = NULL;
	for (unsigned number = 1;; number++, last = &(*last)->next) {
		int rc = path_of(path, data_dir, number);

		if (rc == 0 && number > 1 && check_file(path) == -ENOENT)
			return 0;
		if (rc == 0)
			rc = open_file(last, data_dir, number, day);
		if (rc < 0) {
			snprintf(why, why_bytes, "cannot make or read %s: %s", path, strerror(-rc));
			reservations_close(*reservations);
			*reservations = NULL;
			return rc;
		}
	}
}

void reservations_close(struct reservations *r)
{
	if (!r)
		return;
	reservations_close(r->next);
	disk_unmap(r->map, FILE_BYTES);
	free(r->data_dir);
	free(r);
}

/* ---- streams ---- */

/* In both, a death between the two steps leaves a rate without its end, so that all is held. */
bool reservation_add_stream(struct reservation *slot, struct reservation_stream stream)
{
	_Atomic uint32_t *rates = &slot->lost[0].streams_nusd_per_ms;
	uint32_t before = *rates, after;

	do {
		if (__builtin_add_overflow(before, stream.nusd_per_ms, &after))
			return false;
	} while (!atomic_compare_exchange_weak(rates, &before, after));
	slot->streams_end_nusd += stream.nusd_per_ms * stream.end_ms;
	return true;
}

void reservation_remove_stream(struct reservation *slot, struct reservation_stream stream)
{
	slot->streams_end_nusd -= stream.nusd_per_ms * stream.end_ms;
	slot->lost[0].streams_nusd_per_ms -= stream.nusd_per_ms;
}

/*
 * What was not reached counts as idle, so that a cluster frees it too. The sums do not tell of which day a stream is,
 * so all stays held where two days have calls under way.
 */
static void end_slot_streams(struct reservation *slot, uint64_t now_ms, bool is_time_known)
{
	enum { NUSD_PER_UUSD = 1000 };
	uint64_t end_nusd = atomic_exchange(&slot->streams_end_nusd, 0);
	int64_t nusd = (int64_t)(end_nusd - atomic_exchange(&slot->lost[0].streams_nusd_per_ms, 0) * now_ms);
	unsigned day = slot->under_way[1].nusd > 0;

	nusd = MIN(nusd, slot->under_way[day].nusd);
	if (!is_time_known || nusd <= 0 || slot->under_way[!day].nusd > 0)
		return;
	slot->under_way[day].nusd -= nusd;
	slot->under_way[day].idle_uusd =
		(uint32_t)MIN(slot->under_way[day].idle_uusd + nusd / NUSD_PER_UUSD, UINT32_MAX);
}

/* After a power cut the monotonic clock has begun anew, and no provider was told that its connection had ended. */
void reservations_end_streams(struct reservations *r, uint64_t now_ms)
{
	uint32_t boot = (uint32_t)disk_boot_id();

	for (; r; r = r->next)
		for (uint32_t at = 0; at < INDEX_SLOTS; at++) {
			struct reservation *slot = r->index[at] ? &r->slots[r->index[at] - 1] : NULL;

			if (slot && (slot->lost[0].streams_nusd_per_ms || slot->streams_end_nusd))
				end_slot_streams(slot, now_ms, boot && slot->boot == boot);
		}
}

/* ---- giving slots out ---- */

static bool has_room(struct reservations *r)
{
	while (r->next_free < RESERVATIONS_MAX && r->slots[r->next_free].name)
		r->next_free++;
	return r->next_free < RESERVATIONS_MAX;
}

/* The file that has the name, or else the first with room for it. */
static struct reservations *file_for(struct reservations *first, uint64_t name)
{
	struct reservations *r;

	for (r = first; r; r = r->next)
		if (*place_of(r, name))
			return r;
	for (r = first; !has_room(r); r = r->next)
		if (!r->next && open_file(&r->next, r->data_dir, r->number + 1, 0) < 0)
			return NULL;
	return r;
}

struct reservation *reservations_slot(struct reservations *r, uint64_t name, uint32_t day)
{
	struct reservation *slot;
	uint32_t *place;

	name += name == 0; /* 0 is no name */
	r = file_for(r, name);
	if (!r)
		return NULL;
	place = place_of(r, name);
	if (!*place) {
		*place = ++r->next_free;
		r->slots[*place - 1].name = name;
	}
	slot = &r->slots[*place - 1];
	r->boot = r->boot ? r->boot : (uint32_t)disk_boot_id();
	if (slot->boot != r->boot || !r->boot)
		slot->under_way[0].idle_uusd = slot->under_way[1].idle_uusd = 0;
	slot->boot = r->boot;
	slot->last_day = day;
	return slot;
}

bool reservations_each(const struct reservations *r, reservation_visit *visit, void *context)
{
	for (; r; r = r->next)
		for (uint32_t at = 0; at < INDEX_SLOTS; at++)
			if (r->index[at] && !visit(context, &r->slots[r->index[at] - 1]))
				return false;
	return true;
}
