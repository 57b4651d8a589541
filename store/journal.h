/*
 * A shard's journal: a ring of records from one thread (the shard) to another (the writer) in a file that is mapped
 * into memory, so that what was appended survives the death of the process. The file's blocks are written when it is
 * made: so a full disk still takes records, if its file system writes in place.
 *
 *   file:   a page of header (magic, version, capacity, generation, checksum), then `capacity` bytes of ring
 *   record: u32 size, u32 kind, u64 checksum, payload, padding to 16 bytes; never split at the ring's end
 *
 * A position counts bytes since the generation began and never goes back; its place in the ring is position % capacity.
 * A checksum covers payload, size, kind, generation and position, so what an earlier lap or run left can never pass for
 * a record. Where the writer has got to is not in the file: it lies in the database beside what it took.
 */
#ifndef STORE_JOURNAL_H
#define STORE_JOURNAL_H

#include "core/slice.h"

struct journal;

enum { JOURNAL_BYTES_MIN = 128 << 10, JOURNAL_RECORD_BYTES_MAX = 32 << 10 };

/*
 * An empty journal of a new generation. With a path: that file, reused when it has the right size, else made anew; what
 * it held is lost. The file is held (disk_is_held()) until the journal is closed. Without: memory only. `bytes` is
 * rounded up to whole pages.
 */
int journal_open(struct journal **journal, const char *path, size_t bytes, uint64_t generation);

/* What an earlier run left at `path`; journal_recover() follows. -EBADMSG: not a journal. */
int journal_load(struct journal **journal, const char *path);

/*
 * Takes up after `tail`, which the database remembers: the head is where the first record that does not check out
 * begins. 0, or -EBADMSG for a position that no record ends at in any journal.
 */
int journal_recover(struct journal *journal, uint64_t tail);

/*
 * After journal_recover() of a journal whose process has ended: whether that process had appended beyond the head that
 * was found, so that a record is damaged. False if the machine has booted since, because a power cut leaves the same.
 */
bool journal_lost_records(const struct journal *journal);

void journal_close(struct journal *journal);

/* The shard's side: room for `bytes` (NULL: full), then how many were used. Returns the position behind the record. */
[[nodiscard]] char *journal_reserve(struct journal *journal, size_t bytes);
uint64_t journal_append(struct journal *journal, size_t bytes);

/* The writer's side: the record at *position, which moves behind it; false at the head. */
bool journal_next(const struct journal *journal, uint64_t *position, struct slice *record);
void journal_release(struct journal *journal, uint64_t position); /* all before it is committed */

/*
 * After a hand-over the two sides are two processes. The follower finds new records by their checksums, and writes into
 * the header's page how far it has got. That word only makes room: recovery never reads it.
 */
void journal_share(struct journal *journal, uint64_t started_wall_ns); /* the appender, before it is followed */
void journal_release_followed(struct journal *journal);                /* the appender: up to the follower's word */
[[nodiscard]] int journal_sync(struct journal *journal);               /* the appender: against a power cut */
void journal_follow(struct journal *journal);                          /* the follower, after journal_recover() */
uint64_t journal_started_wall_ns(const struct journal *journal);       /* of the appender's process */

uint64_t journal_generation(const struct journal *journal);
uint64_t journal_head(const struct journal *journal);
uint64_t journal_tail(const struct journal *journal);
size_t journal_used(const struct journal *journal); /* any thread */
size_t journal_capacity(const struct journal *journal);

#endif
