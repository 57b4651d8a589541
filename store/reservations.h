/*
 * What is reserved of budgets for calls under way, in a file that is mapped into memory: a process that is killed
 * cannot take it along. The next start finds it here. An exact limit counts it, less what the interrupted calls'
 * receipts have (interim.h), for the rest of its windows, as `unaccounted`. A power cut may take the last half minute.
 *
 *   file:  a page of header (magic, version, slots), then slots of 128 bytes, each a scope's; never two in one line
 *
 * When all slots are taken, another such file follows: reservations.2, reservations.3 and so on.
 *
 * A stream can spend its reservation only at its provider's pace, and stops when its process dies. At the time T it has
 * not reached at least `nusd_per_ms` * (`end_ms` - T) of it. A slot has two sums from which that follows for all its
 * streams, and a start in the same boot takes it off what was under way.
 *
 * In each process a slot has one writer, the shard that owns the scope's accounts, but any shard adds to those two
 * sums. Slots are given out by the control thread.
 */
#ifndef STORE_RESERVATIONS_H
#define STORE_RESERVATIONS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stddef.h>

struct reservations;

enum { RESERVATION_WINDOWS = 3, RESERVATIONS_MAX = 16384 /* in one file */ };

/* The period of a balance, which uses only the first of `under_way` and of `lost`. */
#define RESERVATION_FOREVER UINT32_MAX

struct reservation {
	_Alignas(128) uint64_t name; /* a hash of whose it is; 0: the slot is free */
	uint32_t last_day;           /* since 1970, UTC: when it was given out last */
	uint32_t boot;               /* of the machine, at that time */
	struct {
		_Atomic uint32_t day;
		_Atomic uint32_t idle_uusd; /* reserved besides, by idle sessions; cleared after a power cut */
		_Atomic int64_t nusd;
	} under_way[2]; /* by the day's parity */
	struct {
		_Atomic uint32_t period;              /* number of the window */
		_Atomic uint32_t
			streams_nusd_per_ms; /* in the first alone, where the form had room: the sum of the rates */
		_Atomic int64_t nusd;
	} lost[RESERVATION_WINDOWS]; /* unaccounted: day, week, month */
	struct {
		uint32_t period, limit_hash;
	} told_full[RESERVATION_WINDOWS]; /* the budget of which `budget.exceeded` was sent last */
	_Atomic uint64_t streams_end_nusd; /* the sum of each rate times its `end_ms`, modulo 2^64 */
};

/* A user's slot has a tag of its workspace, in a word that the second of `lost` does not use. 0: none. */
static inline uint32_t reservation_workspace(const struct reservation *slot)
{
	return slot->lost[1].streams_nusd_per_ms;
}

static inline void reservation_set_workspace(struct reservation *slot, uint32_t tag)
{
	slot->lost[1].streams_nusd_per_ms = tag;
}

/* The cost of the interim receipts of the calls under way, modulo 2^32, in a word that the third of `lost` does not use. */
static inline _Atomic uint32_t *reservation_interim_uusd(struct reservation *slot)
{
	return &slot->lost[2].streams_nusd_per_ms;
}

struct reservation_stream {
	uint32_t nusd_per_ms;
	uint64_t end_ms; /* monotonic: when it can have spent its whole reservation */
};

/* The stream's reservation is under way from before the first until after the second. False: the slot cannot take it.
 */
[[nodiscard]] bool reservation_add_stream(struct reservation *slot, struct reservation_stream stream);
void reservation_remove_stream(struct reservation *slot, struct reservation_stream stream);

/* What an earlier run left, or nothing. What was not used for 62 days is forgotten. 0, -errno and why. */
int reservations_open(
	struct reservations **reservations, const char *data_dir, uint32_t day, char *why, size_t why_bytes);

/* Call after opening, if no other process has the files: the streams that they tell of have ended by `now_ms`. */
void reservations_end_streams(struct reservations *reservations, uint64_t now_ms);

void reservations_close(struct reservations *reservations); /* NULL: nothing */

/* Whether opening replaced a damaged file, or cleared a slot that cannot be right. Slots have no checksum. */
bool reservations_damaged(const struct reservations *reservations);

/* Files are numbered from 1. */
enum { RESERVATIONS_NAME_BYTES = 32 };
void reservations_name(char name[static RESERVATIONS_NAME_BYTES], unsigned number);
unsigned reservations_file_count(const struct reservations *reservations);

/* The hash of a file that no process may be changing. 0, -EBADMSG: a wrong header or length, or -errno. */
int reservations_hash_file(const char *path, uint64_t *hash);
/* Likewise, and it is on the disk then. */
[[nodiscard]] int reservations_sync(struct reservations *reservations, unsigned number, uint64_t *hash);

/* The slot of that name, found or made; NULL: another file is needed, and cannot be made. */
[[nodiscard]] struct reservation *reservations_slot(struct reservations *reservations, uint64_t name, uint32_t day);

struct store;
struct reservations *store_reservations(const struct store *store); /* store.c */

/* Visits the slots that are given out. False: a visit has returned false, and was the last. */
typedef bool reservation_visit(void *context, const struct reservation *slot);
bool reservations_each(const struct reservations *reservations, reservation_visit *visit, void *context);

#endif
