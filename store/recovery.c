/*
 * Starting again after a run that may have been killed. The order matters: an old journal is overwritten only after
 * what it held is synced in the database together with the position behind it, and that position is forgotten only
 * after the journal's new header, or that it is gone, is on the disk: else a power cut would bring back records without
 * their position, and they would be taken twice.
 */
#include "store/recovery.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/clock.h"
#include "core/rand.h"
#include "core/why.h"
#include "store/disk.h"
#include "store/journal_list.h"

enum { PATH_BYTES = 4096, NO_FILE = UINT16_MAX };
enum { INTERIM_PARTS = 8 }; /* beside a journal of 32 MiB, for about 8,000 running calls */

/* The shard's number in "journal-NUMBER"; -1 for another file. */
static long journal_index(const char *name)
{
	static const char start[] = "journal-";
	char *end;
	long index;

	if (strncmp(name, start, sizeof(start) - 1) != 0 || name[sizeof(start) - 1] < '0' ||
		name[sizeof(start) - 1] > '9')
		return -1;
	index = strtol(name + sizeof(start) - 1, &end, 10);
	return *end == '\0' && index < COMMIT_JOURNALS_MAX ? index : -1;
}

static int path_of(char path[static PATH_BYTES], const char *data_dir, long index)
{
	return snprintf(path, PATH_BYTES, "%s/journal-%ld", data_dir, index) < PATH_BYTES ? 0 : -ENAMETOOLONG;
}

/* Its name is as long as the journal's, whose path was found to fit. */
static const char *interim_path(char path[static PATH_BYTES], const char *data_dir, long index)
{
	snprintf(path, PATH_BYTES, "%s/interim-%ld", data_dir, index);
	return path;
}

static int open_interims(struct interims **interims, const char *data_dir, long index, size_t journal_bytes, char *why,
	size_t why_bytes)
{
	char path[PATH_BYTES];
	int rc = interims_open(
		interims, interim_path(path, data_dir, index), MAX(journal_bytes / INTERIM_PARTS, JOURNAL_BYTES_MIN));

	return rc < 0 ? fail_why(rc, why, why_bytes, "cannot make %s: %s", path, strerror(-rc)) : 0;
}

static int remove_files(const char *data_dir, long index, const char *journal_path)
{
	char path[PATH_BYTES];

	(void)disk_remove(interim_path(path, data_dir, index)); /* if it stays, the next journal of its number empties it */
	return disk_remove(journal_path);
}

/* A journal of an earlier run, its head found. */
static int load(struct kv *kv, const char *path, struct journal **journal)
{
	uint64_t tail;
	int rc = journal_load(journal, path);

	if (rc < 0)
		return rc;
	rc = commit_journal_tail(kv, journal_generation(*journal), &tail);
	if (rc == 0)
		rc = journal_recover(*journal, tail);
	if (rc < 0)
		journal_close(*journal);
	return rc;
}

static bool has_file(const struct journals *journals, long number)
{
	for (unsigned i = 0; i < journals->count; i++)
		if (journals->numbers[i] == number)
			return true;
	return false;
}

static void add(struct journals *journals, struct journal *journal, long number)
{
	journals->all[journals->count] = journal;
	journals->numbers[journals->count] = (uint16_t)number;
	journals->count++;
}

static void note_oldest(struct journals *journals)
{
	uint64_t oldest_ns = 0;

	for (unsigned i = journals->own_count; i < journals->count; i++) {
		uint64_t started_ns = journal_started_wall_ns(journals->all[i]);

		if (started_ns && (!oldest_ns || started_ns < oldest_ns))
			oldest_ns = started_ns;
	}
	atomic_store(&journals->oldest_start_ns, oldest_ns);
}

static int explain(int rc, const char *path, char *why, size_t why_bytes)
{
	if (rc == -EBADMSG)
		snprintf(why, why_bytes, "%s is cut, altered or of a newer version, so receipts in it cannot be read", path);
	else if (rc < 0)
		snprintf(why, why_bytes, "cannot take over the receipts in %s: %s", path, strerror(-rc));
	return rc;
}

static int explain_loss(const struct recovery *recovery, int rc, const char *path, char *why, size_t why_bytes)
{
	explain(rc, path, why, why_bytes);
	return rc == -EBADMSG ? damage_lose(recovery->damage, why) : rc;
}

static int commit_journal(struct journals *journals, struct recovery *recovery, struct journal *journal, const char *interims)
{
	int count;

	do {
		while ((count = commit_group(recovery->commit, &journal, 1, clock_wall_ns(), true)) > 0)
			recovery->replayed += (uint64_t)count;
	} while (count == 0 && (count = interims_book(interims, recovery->kv, journal, &journals->of_runs)) > 0);
	return count;
}

/* Where the loss is accepted, the receipts before the damage are taken. */
static int replay_journal(struct journals *journals, struct recovery *recovery, long index, char *why, size_t why_bytes)
{
	char path[PATH_BYTES], interims[PATH_BYTES];
	enum interims_left left = interims_left_at(interim_path(interims, journals->data_dir, index));
	struct journal *journal;
	int rc = path_of(path, journals->data_dir, index), count = 0;

	if (rc == 0)
		rc = load(recovery->kv, path, &journal);
	if (rc < 0)
		return explain_loss(recovery, rc, path, why, why_bytes);
	if (journal_lost_records(journal))
		rc = explain_loss(recovery, -EBADMSG, path, why, why_bytes);
	if (rc == 0)
		count = commit_journal(journals, recovery, journal, interims);
	journal_close(journal);
	journals->interims_left = MAX(journals->interims_left, left);
	return rc < 0 ? rc : explain_loss(recovery, count, path, why, why_bytes);
}

/* Moves *number on to the next file that no process holds. */
static int next_free(const char *data_dir, long *number, char path[static PATH_BYTES], char *why, size_t why_bytes)
{
	while (++*number < COMMIT_JOURNALS_MAX && path_of(path, data_dir, *number) == 0)
		if (!disk_is_held(path))
			return 0;
	return fail_why(
		-EMFILE, why, why_bytes, "%s has no free journal: too many old processes are still running", data_dir);
}

static int make(struct journal **journal, const char *path, size_t bytes, char *why, size_t why_bytes)
{
	uint64_t generation;
	int rc;

	rand_system(&generation, sizeof(generation));
	rc = journal_open(journal, path, bytes, generation);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot make %s of %zu bytes: %s%s", path ? path : "a journal", bytes,
			strerror(-rc), rc == -ENOSPC ? ". Each worker thread needs one, so free some space or lower `shards`" : "");
	return rc;
}

static bool is_missing(const char *path)
{
	uint64_t file_bytes;
	char byte;

	return disk_read_head(path, &byte, 1, &file_bytes) == -ENOENT;
}

int recovery_prepare(const char *data_dir, unsigned count, size_t journal_bytes, char *why, size_t why_bytes)
{
	char path[PATH_BYTES];
	long number = -1;
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < count; i++) {
		struct journal *journal = NULL;
		struct interims *interims = NULL;

		rc = next_free(data_dir, &number, path, why, why_bytes);
		if (rc == 0 && is_missing(path))
			rc = make(&journal, path, journal_bytes, why, why_bytes);
		if (!journal)
			continue;
		rc = open_interims(&interims, data_dir, number, journal_bytes, why, why_bytes);
		interims_close(interims);
		journal_close(journal);
	}
	return rc;
}

int journals_open_spare(const struct journals *journals, struct journal **spare, char *why, size_t why_bytes)
{
	char path[PATH_BYTES];
	long number = -1;
	int rc;

	do
		rc = next_free(journals->data_dir, &number, path, why, why_bytes);
	while (rc == 0 && !is_missing(path));
	return rc < 0 ? rc : make(spare, path, journal_capacity(journals->all[0]), why, why_bytes);
}

static int open_own(struct journals *journals, struct recovery *recovery, long *number, char *why, size_t why_bytes)
{
	struct journal *journal;
	char path[PATH_BYTES];
	bool in_file = !recovery->in_memory;
	int rc = in_file ? next_free(journals->data_dir, number, path, why, why_bytes) : 0;

	if (rc == 0 && in_file && !is_missing(path))
		rc = replay_journal(journals, recovery, *number, why, why_bytes);
	if (rc == 0)
		rc = make(&journal, in_file ? path : NULL, recovery->journal_bytes, why, why_bytes);
	if (rc < 0)
		return rc;
	add(journals, journal, in_file ? *number : NO_FILE);
	journals->own_count++;
	return in_file ? open_interims(&journals->interims[journals->own_count - 1], journals->data_dir, *number,
				 recovery->journal_bytes, why, why_bytes)
		       : 0;
}

struct others {
	struct journals *journals;
	struct kv *kv;
	struct recovery *recovery; /* NULL: a file that nobody holds is followed too */
	char *why;
	size_t why_bytes;
};

static int take_other(void *context, const char *name)
{
	const struct others *others = context;
	long number = journal_index(name);
	struct journal *journal;
	char path[PATH_BYTES];
	int rc;

	if (number < 0 || has_file(others->journals, number))
		return 0;
	rc = path_of(path, others->journals->data_dir, number);
	if (rc == 0 && others->recovery && !disk_is_held(path)) {
		rc = replay_journal(others->journals, others->recovery, number, others->why, others->why_bytes);
		if (rc < 0)
			return rc;
		rc = remove_files(others->journals->data_dir, number, path);
	} else if (rc == 0) {
		rc = others->journals->count < COMMIT_JOURNALS_MAX ? load(others->kv, path, &journal) : -EMFILE;
		if (rc == 0)
			add(others->journals, journal, number);
	}
	return explain(rc, path, others->why, others->why_bytes);
}

static int take_others(struct others others)
{
	const char *data_dir = others.journals->data_dir;
	int rc;

	snprintf(others.why, others.why_bytes, "%s", "");
	rc = disk_each_name(data_dir, take_other, &others);
	if (rc < 0 && *others.why == '\0')
		snprintf(others.why, others.why_bytes, "cannot read %s: %s", data_dir, strerror(-rc));
	note_oldest(others.journals);
	return rc;
}

int journals_follow(struct journals *journals, struct kv *kv, char *why, size_t why_bytes)
{
	return take_others((struct others){journals, kv, NULL, why, why_bytes});
}

int journals_list(const struct journals *journals, struct kv *kv, char *why, size_t why_bytes)
{
	int rc = journal_list_write(kv, journals->data_dir, journals->numbers, journals->own_count);

	if (rc < 0)
		snprintf(why, why_bytes, "cannot list the journals in %s: %s", journals->data_dir, strerror(-rc));
	return rc;
}

/* The list goes before any journal that it names does. */
static int take_list(const char *data_dir, const struct recovery *recovery, char *why, size_t why_bytes)
{
	int rc = journal_list_check(recovery->kv, data_dir, why, why_bytes);

	if (rc == -EBADMSG)
		rc = damage_lose(recovery->damage, why);
	if (rc < 0)
		return rc;
	rc = journal_list_remove(data_dir);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot remove the list of journals in %s: %s", data_dir, strerror(-rc));
	return rc;
}

int journals_open(struct journals *journals, struct recovery *recovery, char *why, size_t why_bytes)
{
	long number = -1;
	int rc = take_list(journals->data_dir, recovery, why, why_bytes);

	while (rc == 0 && journals->own_count < recovery->count)
		rc = open_own(journals, recovery, &number, why, why_bytes);
	if (rc == 0)
		rc = take_others((struct others){journals, recovery->kv, recovery, why, why_bytes});
	if (rc < 0)
		return rc;
	rc = disk_sync_names(journals->data_dir);
	if (rc < 0)
		return fail_why(rc, why, why_bytes, "cannot sync %s: %s", journals->data_dir, strerror(-rc));
	rc = commit_forget_journals(recovery->commit, journals->all, journals->count);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot write to the database: is the disk full?");
	return rc < 0 ? rc : journals_list(journals, recovery->kv, why, why_bytes);
}

void journals_unfollow(struct journals *journals)
{
	while (journals->count > journals->own_count)
		journal_close(journals->all[--journals->count]);
}

void journals_close(struct journals *journals)
{
	for (struct interrupted_call *next; journals->of_runs; journals->of_runs = next) {
		next = journals->of_runs->next;
		free(journals->of_runs);
	}
	while (journals->own_count)
		interims_close(journals->interims[--journals->own_count]);
	journals_unfollow(journals);
}

static bool is_committed(struct journal *journal)
{
	uint64_t position = journal_tail(journal);
	struct slice record;

	journal_follow(journal);
	return !journal_next(journal, &position, &record);
}

static int sync_database(struct kv *kv)
{
	struct kv_batch *nothing = kv_batch_open();
	int rc = nothing ? kv_write(kv, nothing, true) : -EIO;

	if (nothing)
		kv_batch_close(nothing);
	return rc;
}

/* Its position stays in the database until the next start. So a file that cannot be removed does no harm. */
int journals_reap(struct journals *journals, struct kv *kv)
{
	char path[PATH_BYTES], interims[PATH_BYTES];

	for (unsigned i = journals->count; i-- > journals->own_count;) {
		unsigned last = journals->count - 1;

		if (path_of(path, journals->data_dir, journals->numbers[i]) < 0 || disk_is_held(path) ||
			!is_committed(journals->all[i]))
			continue;
		if (interims_book(interim_path(interims, journals->data_dir, journals->numbers[i]), kv, journals->all[i], NULL))
			continue;
		if (sync_database(kv) < 0)
			return -EIO;
		remove_files(journals->data_dir, journals->numbers[i], path);
		journal_close(journals->all[i]);
		journals->all[i] = journals->all[last];
		journals->numbers[i] = journals->numbers[last];
		journals->count = last;
	}
	note_oldest(journals);
	return 0;
}

static int64_t count_journal(struct kv *kv, const char *path)
{
	struct journal *journal;
	struct slice record;
	uint64_t position;
	int64_t count = 0;
	int rc = load(kv, path, &journal);

	if (rc < 0)
		return rc;
	position = journal_tail(journal);
	while (journal_next(journal, &position, &record))
		count++;
	if (journal_lost_records(journal))
		count = -EBADMSG;
	journal_close(journal);
	return count;
}

struct pending {
	struct kv *kv;
	const char *data_dir;
	int64_t count;
};

static int count_file(void *context, const char *name)
{
	struct pending *pending = context;
	long index = journal_index(name);
	char path[PATH_BYTES];
	int64_t count;

	if (index < 0)
		return 0;
	count = path_of(path, pending->data_dir, index);
	if (count == 0)
		count = count_journal(pending->kv, path);
	if (count < 0)
		return (int)count;
	pending->count += count;
	return 0;
}

int64_t recovery_count_pending(struct kv *kv, const char *data_dir)
{
	struct pending pending = {kv, data_dir, 0};
	int rc = disk_each_name(data_dir, count_file, &pending);

	return rc < 0 ? rc : pending.count;
}
