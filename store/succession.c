#include "store/succession.h"

#include "core/clock.h"
#include "core/spawner.h"
#include "core/why.h"
#include "store/disk.h"
#include "store/journal_list.h"
#include "store/retention.h"
#include "store/store_internal.h"
#include "store/vault/internal.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

static void flush_vault(void *context)
{
	const struct vault *vault = context;

	if (vault->kv)
		kv_flush(vault->kv);
}

static int lack_thread(char *why, size_t why_bytes)
{
	return fail_why(-EAGAIN, why, why_bytes,
		"the gateway cannot start a thread: has it reached a limit on threads or memory?");
}

int store_flush(struct store *store, char *why, size_t why_bytes)
{
	if (!spawner_start_now(&store->keeper.shard) || !spawner_start_now(&store->reader))
		return lack_thread(why, why_bytes);
	kv_flush(store->kv);
	shard_call(&store->keeper.shard, flush_vault, store->keeper.vault);
	return 0;
}

static void commit_all(void *writer)
{
	writer_run_counters(writer);
}

static void resume_threads(struct store *store)
{
	shard_resume(&store->paused.keeper);
	shard_resume(&store->paused.reader);
	shard_resume(&store->paused.writer);
}

/* A successor can follow only journals that are files. */
static int share_journals(struct store *store, char *why, size_t why_bytes)
{
	struct writer *writer = &store->writer;
	int rc = 0;

	if (atomic_load(&writer->failing) || disk_is_detached())
		return fail_why(-EIO, why, why_bytes, "the store cannot commit at the moment");
	if (writer->durability == DURABILITY_RELAXED && !writer->spool)
		rc = journals_open_spare(&store->journals, &writer->spool, why, why_bytes);
	if (writer->spool)
		journal_share(writer->spool, store->started_wall_ns);
	for (unsigned i = 0; i < store->journals.own_count; i++)
		journal_share(store->journals.all[i], store->started_wall_ns);
	return rc;
}

static void close_databases(struct store *store)
{
	vault_suspend(store->keeper.vault);
	kv_suspend(store->kv);
	disk_unlock(store->lock);
	store->lock = NULL;
}

int store_release(struct store *store, char *why, size_t why_bytes)
{
	int rc;

	shard_call(&store->writer.shard, commit_all, &store->writer);
	shard_pause(&store->writer.shard, &store->paused.writer);
	shard_pause(&store->reader, &store->paused.reader);
	shard_pause(&store->keeper.shard, &store->paused.keeper);
	rc = share_journals(store, why, why_bytes);
	if (rc == 0) { /* The successor will remove these journals. */
		snprintf(why, why_bytes, "the list of journals cannot be removed");
		rc = journal_list_remove(store->data_dir);
	}
	if (rc < 0) {
		resume_threads(store);
		return rc;
	}
	journals_unfollow(&store->journals);
	close_databases(store);
	return 0;
}

/* The failed successor may have committed receipts, so all state from the database is read again. */
static int reopen_commit(struct store *store, char *why, size_t why_bytes)
{
	struct retention *retention;
	struct commit *commit;
	int rc = commit_open(&commit, store->kv, NULL, why, why_bytes);

	if (rc < 0)
		return rc;
	snprintf(why, why_bytes, "out of memory");
	rc = retention_open(&retention, store->kv, commit);
	if (rc < 0) {
		commit_close(commit);
		return rc;
	}
	retention_close(store->retention);
	commit_close(store->commit);
	store->retention = retention;
	store->commit = store->writer.commit = commit;
	return 0;
}

static int skip_committed(struct store *store, char *why, size_t why_bytes)
{
	for (unsigned i = 0; i < store->journals.own_count; i++) {
		struct journal *journal = store->journals.all[i];
		uint64_t tail;
		int rc = commit_journal_tail(store->kv, journal_generation(journal), &tail);

		if (rc < 0)
			return fail_why(rc, why, why_bytes, "the database cannot be read");
		if (tail > journal_tail(journal))
			journal_release(journal, tail);
	}
	return 0;
}

int store_reclaim(struct store *store, char *why, size_t why_bytes)
{
	int rc = disk_lock(&store->lock, store->data_dir, false, why, why_bytes);

	if (rc < 0)
		return rc;
	snprintf(why, why_bytes, "the database does not open again: is the disk full?");
	rc = kv_reopen(store->kv);
	if (rc == 0)
		rc = reopen_commit(store, why, why_bytes);
	if (rc == 0)
		rc = skip_committed(store, why, why_bytes);
	if (rc == 0 && store->writer.spool) { /* The empty spool is removed like the failed successor's journals. */
		journal_close(store->writer.spool);
		store->writer.spool = NULL;
	}
	if (rc == 0)
		rc = journals_follow(&store->journals, store->kv, why, why_bytes);
	if (rc == 0) /* The failed successor's list names journals that are about to be removed. */
		rc = journals_list(&store->journals, store->kv, why, why_bytes);
	if (rc < 0) {
		journals_unfollow(&store->journals);
		close_databases(store);
		return rc;
	}
	/* If the vault fails to open, it logs a warning, and its next operation tries again. */
	vault_recover(store->keeper.vault, shard_wall_ns(&store->keeper.shard) / NS_PER_S);
	writer_restart(&store->writer);
	resume_threads(store);
	return 0;
}

void store_retire(struct store *store, int (*forward)(void *context, struct store_sealed *asked), void *context)
{
	store->keeper.forward = forward;
	store->keeper.forward_context = context;
	timer_disarm(&store->keeper.shard.timers, &store->keeper.sweep);
	store->writer.retired = true;
	writer_restart(&store->writer);
	resume_threads(store);
}

static void perform(void *context)
{
	struct store_sealed *asked = context;

	vault_thread_perform(&asked->store->keeper, asked);
}

int store_sealed_perform(struct store *store, struct store_sealed *asked)
{
	asked->store = store;
	asked->result = -EIO;
	if (spawner_start_now(&store->keeper.shard))
		shard_call(&store->keeper.shard, perform, asked);
	return asked->result;
}

bool store_has_predecessors(const struct store *store)
{
	return atomic_load(&store->journals.count) > store->journals.own_count;
}

int store_checkpoint(struct store *store, const char *directory, char *why, size_t why_bytes)
{
	char path[PATH_MAX + sizeof("/kept")];
	int rc;

	if (!spawner_start_now(&store->keeper.shard))
		return lack_thread(why, why_bytes);
	shard_call(&store->writer.shard, commit_all, &store->writer);
	if (atomic_load(&store->writer.failing))
		return fail_why(-EIO, why, why_bytes, "the store cannot commit at the moment");
	snprintf(path, sizeof(path), "%s/db", directory);
	rc = kv_checkpoint(store->kv, path, why, why_bytes);
	if (rc < 0)
		return rc;
	snprintf(path, sizeof(path), "%s/kept", directory);
	snprintf(why, why_bytes, "the database of kept content is not open");
	shard_pause(&store->keeper.shard, &store->paused.keeper);
	if (!store->keeper.vault->unmade)
		rc = store->keeper.vault->kv ? kv_checkpoint(store->keeper.vault->kv, path, why, why_bytes) : -EIO;
	shard_resume(&store->paused.keeper);
	return rc;
}
