/*
 * The store as one thing: lock, database, journals, writer and reader. A query takes the way of a receipt before it is
 * answered: it goes by the writer, which commits what the journals hold, then to the reader; so who was answered finds
 * his receipt.
 */
#include "store/store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/clock.h"
#include "core/spawner.h"
#include "core/why.h"
#include "store/disk_maps.h"
#include "store/failure.h"
#include "store/journal_list.h"
#include "store/migrate/schema_9.h"
#include "store/reader.h"
#include "store/ledger.h"
#include "store/recovery.h"
#include "store/replica.h"
#include "store/retention.h"
#include "store/reservations.h"
#include "store/schema.h"
#include "store/spend.h"
#include "store/store_internal.h"
#include "store/succession.h"

static int open_database(struct store *store, const struct store_options *options, char *why, size_t why_bytes)
{
	bool has_secret = options->secret && options->secret[0];
	int rc;

	rc = disk_lock(&store->lock, options->data_dir, true, why, why_bytes);
	if (rc == 0)
		rc = damage_check_restore(options->data_dir, why, why_bytes);
	if (rc == 0)
		rc = damage_open_database(&store->damage, &store->kv, options->data_dir, why, why_bytes);
	if (rc == 0)
		rc = damage_check_kek(&store->damage, store->kv, options->data_dir, has_secret, why, why_bytes);
	if (rc == 0)
		rc = damage_check_reservations(&store->damage, store->kv, options->data_dir, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = commit_open(&store->commit, store->kv, options->node, why, why_bytes);
	if (rc == 0)
		rc = migrate_schema(store->kv, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = retention_open(&store->retention, store->kv, store->commit);
	if (rc < 0)
		return fail_why(rc, why, why_bytes, "out of memory");
	rc = sealed_open(&store->sealed, store->kv, options->data_dir, options->secret, options->previous_secret, why,
		why_bytes);
	return rc < 0 ? rc : damage_remember_kek(store->kv, options->data_dir, why, why_bytes);
}

static int open_journals(struct store *store, const struct store_options *options, char *why, size_t why_bytes)
{
	struct recovery recovery = {.commit = store->commit,
		.kv = store->kv,
		.count = options->shard_count,
		.journal_bytes = options->journal_bytes,
		.in_memory = options->durability == DURABILITY_RELAXED,
		.damage = &store->damage};
	int rc;

	if (options->shard_count < 1 || options->shard_count > COMMIT_JOURNALS_MAX)
		return fail_why(-EINVAL, why, why_bytes, "the store serves 1 to %d shards, not %u", COMMIT_JOURNALS_MAX,
			options->shard_count);
	store->journals.data_dir = store->data_dir = strdup(options->data_dir);
	if (!store->data_dir)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	rc = journals_open(&store->journals, &recovery, why, why_bytes);
	store->replayed = recovery.replayed;
	return rc;
}

/* On day 0 no slot is forgotten: a retired process may use one that it asked for months ago. */
static int open_reservations(struct store *store, char *why, size_t why_bytes)
{
	bool alone = store->journals.count == store->journals.own_count;
	int rc = reservations_open(&store->reservations, store->data_dir,
		alone ? (uint32_t)(clock_wall_ns() / NS_PER_DAY) : 0, why, why_bytes);

	if (rc == 0 && alone)
		reservations_end_streams(store->reservations, clock_monotonic_ns() / NS_PER_MS + 1);
	for (unsigned number = 1; rc == 0 && number <= reservations_file_count(store->reservations); number++)
		damage_remember_reservations(store->kv, number, NULL);
	if (rc == 0 && reservations_damaged(store->reservations))
		damage_note(&store->damage, "data_dir/reservations was cut or altered, so unaccounted money is forgotten");
	return rc;
}

const char *store_damage(const struct store *store)
{
	if (kv_damage(store->kv))
		return kv_damage(store->kv);
	return store->damage.noted[0] ? store->damage.noted : NULL;
}

bool store_is_retired(const struct store *store)
{
	return atomic_load(&store->writer.retired);
}

uint64_t store_oldest_start_ns(const struct store *store)
{
	return atomic_load_explicit(&store->journals.oldest_start_ns, memory_order_relaxed);
}

/* Before the writer goes on counting. */
static int copy_recents(struct store *store, char *why, size_t why_bytes)
{
	store->recents = recents_open();
	if (!store->recents || commit_copy_recents(store->commit, store->recents) < 0)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	recents_sort(store->recents);
	return 0;
}

const struct recent *store_recent(
	const struct store *store, enum counter_dimension dimension, struct slice first, struct slice second)
{
	char key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, dimension, first, second);

	return size ? recents_find(store->recents, slice_of(key, size)) : NULL;
}

int64_t store_spend_nusd(const struct store *store, enum counter_dimension dimension, struct slice first,
	struct slice second, uint32_t from_day, uint32_t to_day)
{
	char key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, dimension, first, second);

	return size ? commit_spend_nusd(store->commit, dimension, slice_of(key + 2, size - 2), from_day, to_day) : 0;
}

uint64_t store_free_tokens(
	const struct store *store, struct slice workspace, struct slice model, uint32_t from_day, uint32_t to_day)
{
	char key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, COUNTER_FREE, workspace, model);

	return size ? commit_sum_of_days(store->commit, COUNTER_FREE, slice_of(key + 2, size - 2), from_day, to_day)
			       .prompt_tokens
		    : 0;
}

bool store_next_spelling(const struct store *store, const char *workspace, const char *address,
	char spelling[static STORE_SPELLING_BYTES])
{
	return commit_next_spelling(store->commit, workspace, address, spelling);
}

int64_t store_total_nusd(
	const struct store *store, enum counter_dimension dimension, struct slice first, struct slice second)
{
	char key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, dimension, first, second);

	return size ? commit_total_nusd(store->commit, slice_of(key, size)) : 0;
}

struct reservation *store_reservation(const struct store *store, uint64_t name, uint32_t day)
{
	return store->writer.retired ? NULL : reservations_slot(store->reservations, name, day);
}

struct reservations *store_reservations(const struct store *store)
{
	return store->reservations;
}

static int open_threads(struct store *store, const struct store_options *options, char *why, size_t why_bytes)
{
	const struct writer_options writer = {.kv = store->kv,
		.commit = store->commit,
		.journals = &store->journals,
		.durability = options->durability,
		.ring_without = options->ring_without};
	const struct shard_options reader = {.name = "store-reader", .cpu = -1, .ring = store_service_ring(options)};
	int rc = writer_open(&store->writer, &writer, why, why_bytes);

	if (rc < 0)
		return rc;
	store->writer_made = true;
	rc = shard_open(&store->reader, &reader, why, why_bytes);
	if (rc < 0)
		return rc;
	store->reader_made = true;
	rc = writer_start(&store->writer);
	if (rc == 0)
		rc = vault_thread_start(&store->keeper, options->spawner);
	if (rc == 0)
		rc = spawner_defer(options->spawner, &store->reader);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot start the store's threads: %s", strerror(-rc));
	return rc;
}

/* A retired process that still runs may change the reservations later, so they get no hash then. */
static void note_orderly_stop(struct store *store)
{
	bool alone = store->lock && store->journals.count == store->journals.own_count;
	uint64_t hash;

	for (unsigned number = 1; alone && number <= reservations_file_count(store->reservations); number++)
		if (reservations_sync(store->reservations, number, &hash) == 0)
			damage_remember_reservations(store->kv, number, &hash);
	(void)journal_list_remove(store->data_dir); /* if it stays, so do the journals that it names */
}

/*
 * No shard appends or asks any more. Both threads end before either's ring goes, since they post to each other; a query
 * that is on its way is not answered. The writer commits the rest; what it cannot commit stays in the journals for the
 * next start.
 */
static void close_threads(struct store *store)
{
	if (store->reader_made)
		shard_end(&store->reader);
	if (store->writer_made && store->writer.shard.running && writer_stop(&store->writer) == 0 &&
		!store->writer.retired)
		note_orderly_stop(store);
	if (store->reader_made)
		shard_close(&store->reader);
	if (store->writer_made)
		writer_close(&store->writer);
}

/* A read that failed says only what it was for; the database knows the file. */
static void explain_damage(struct store *store, int rc, char *why, size_t why_bytes)
{
	if (rc == -EIO && store->kv && kv_damage(store->kv)) {
		snprintf(why, why_bytes, "%s", kv_damage(store->kv));
		store->damage.beyond_accepting = true;
	} else if (rc != -EBADMSG) {
		return;
	}
	damage_advise(&store->damage, why, why_bytes);
}

static void queue_init(struct search_queue *queue)
{
	list_init(&queue->running);
	list_init(&queue->waiting);
}

int store_open(struct store **store, const struct store_options *options, char *why, size_t why_bytes)
{
	struct store *made = aligned_alloc(64, (sizeof(*made) + 63) & ~(size_t)63);
	int rc;

	*store = NULL;
	if (!made)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	memset(made, 0, sizeof(*made));
	queue_init(&made->lists);
	queue_init(&made->sums);
	queue_init(&made->clients);
	queue_init(&made->of_bound_admins);
	list_init(&made->held_back);
	made->started_wall_ns = options->started_wall_ns;
	made->damage.accept_loss = options->accept_loss;
	rc = open_database(made, options, why, why_bytes);
	if (rc == 0)
		rc = open_journals(made, options, why, why_bytes);
	if (rc == 0)
		rc = open_reservations(made, why, why_bytes);
	if (rc == 0 && options->is_alone)
		replica_name_store(made);
	if (rc == 0)
		rc = copy_recents(made, why, why_bytes);
	if (rc == 0)
		rc = vault_thread_open(&made->keeper, options, made->sealed, made->kv, why, why_bytes);
	if (rc == 0)
		rc = open_threads(made, options, why, why_bytes);
	if (rc < 0) {
		explain_damage(made, rc, why, why_bytes);
		store_close(made);
		return rc;
	}
	*store = made;
	return 0;
}

void store_close(struct store *store)
{
	vault_thread_close(&store->keeper);
	close_threads(store);
	(void)disk_maps_attach(NULL); /* If it fails, the changes are lost as in a crash. */
	journals_close(&store->journals);
	free(store->data_dir);
	if (store->recents)
		recents_close(store->recents);
	reservations_close(store->reservations);
	if (store->sealed)
		sealed_close(store->sealed);
	if (store->retention)
		retention_close(store->retention);
	if (store->commit)
		commit_close(store->commit);
	if (store->kv)
		kv_close(store->kv);
	if (store->lock)
		disk_unlock(store->lock);
	free(store);
}

int store_append(struct store *store, struct shard *shard, const struct receipt *receipt, struct store_ticket *ticket)
{
	return writer_append(&store->writer, shard, receipt, ticket);
}

struct interims *store_interims(const struct store *store, const struct shard *shard)
{
	return store->journals.interims[shard->index];
}

enum interims_left store_interims_left(const struct store *store)
{
	return store->journals.interims_left;
}

const struct interrupted_call *store_interrupted_runs(const struct store *store)
{
	return store->journals.of_runs;
}

struct shard *store_writer_thread(struct store *store)
{
	return &store->writer.shard;
}

bool store_writable(const struct store *store)
{
	return writer_takes_receipts(&store->writer);
}

void store_explain_failure(const struct store *store, char *why, size_t why_bytes)
{
	char failure[KV_FAILURE_BYTES];

	kv_failure(store->kv, failure);
	if (disk_is_detached())
		snprintf(why, why_bytes, "the file system takes no more changes to the journals");
	else if (!atomic_load(&store->writer.failing) && atomic_load(&store->writer.nearly_full_count))
		snprintf(why, why_bytes, "a journal is nearly full");
	else
		snprintf(why, why_bytes, "%s", failure[0] ? failure : "a write has failed");
}

static struct store_query *query_of(struct letter *letter)
{
	return container_of(letter, struct store_query, letter);
}

DEFINE_REPLY(on_answered, struct store_query, letter)

/*
 * NULL: the query begins at once. Lists, sums, and limited admins' queries of spend or of new receipts each have a
 * queue, which runs four at once.
 */
static struct search_queue *queue_of(const struct store_query *query)
{
	if (query->holder_key.data)
		return &query->store->clients;
	if (query->kind == STORE_QUERY_HISTOGRAM || query->kind == STORE_QUERY_BREAKDOWN ||
		query->kind == STORE_QUERY_LATENCY || query->kind == STORE_QUERY_PEOPLE ||
		(query->kind == STORE_QUERY_SPEND && (query->time_zone.data || spend_needs_receipts(query))))
		return &query->store->sums;
	if (query->filter.bounds && (query->kind == STORE_QUERY_SPEND || query->kind == STORE_QUERY_FOLLOW))
		return &query->store->of_bound_admins;
	return query->kind == STORE_QUERY_LIST ? &query->store->lists : NULL;
}

static void reply(struct store_query *query)
{
	shard_send(query->shard, &query->letter, on_answered, &query->store->reader);
}

static struct store_query *linked_query(struct list *link)
{
	return container_of(link, struct store_query, link);
}

static bool have_equal(enum dimension dimension, const struct store_query *a, const struct store_query *b)
{
	return slice_equal(a->filter.equals[dimension], b->filter.equals[dimension]);
}

static bool are_of_one_key(const struct store_query *a, const struct store_query *b)
{
	return slice_equal(a->holder_key, b->holder_key);
}

/* The key's next query goes behind those of other keys, so keys take turns. */
static void let_next_of_key_in(const struct store_query *ended)
{
	struct store *store = ended->store;

	for (struct list *at = store->held_back.next; at != &store->held_back; at = at->next) {
		if (!are_of_one_key(linked_query(at), ended))
			continue;
		list_remove(at);
		list_append(&store->clients.waiting, at);
		return;
	}
}

/* A bound admin counts for the first of their teams or workspaces. All other admins count as one. */
static bool are_of_one_party(const struct bounds *a, const struct bounds *b)
{
	if (!a || !b || !a->count || !b->count)
		return !a == !b && (!a || a->count == b->count);
	return a->of_teams == b->of_teams && slice_equal(a->workspaces[0], b->workspaces[0]) &&
	       slice_equal(a->ids[0], b->ids[0]);
}

/* The party's further queries go behind those of others, so parties take turns. One that is alone has all places. */
static void send_party_back(struct search_queue *queue, const struct store_query *ended)
{
	struct list own;

	list_init(&own);
	list_for_each_safe (query, &queue->waiting, struct store_query, link) {
		if (!are_of_one_party(query->filter.bounds, ended->filter.bounds))
			continue;
		list_remove(&query->link);
		list_append(&own, &query->link);
	}
	list_take_each (query, &own, struct store_query, link)
		list_append(&queue->waiting, &query->link);
}

static void start_next(struct search_queue *queue, struct store_query *ended)
{
	struct list *next;

	list_remove(&ended->link);
	if (ended->holder_key.data)
		let_next_of_key_in(ended);
	else
		send_party_back(queue, ended);
	next = list_take_first(&queue->waiting);
	if (!next) {
		queue->running_count--;
		return;
	}
	list_append(&queue->running, next);
	shard_post(&ended->store->reader, &linked_query(next)->letter, &ended->store->reader);
}

static void answer_slice(struct letter *letter)
{
	struct store_query *query = query_of(letter);
	struct store *store = query->store;
	bool whole = true;

	assert_on_shard(&store->reader);
	if (query->kind == STORE_QUERY_SPEND)
		whole = spend_answer(store->kv, query);
	else if (query->kind == STORE_QUERY_BALANCE || query->kind == STORE_QUERY_TRANSACTIONS)
		ledger_answer(store->kv, query);
	else
		whole = reader_answer(store->kv, query);
	if (!whole) { /* behind those that came meanwhile */
		shard_post(&store->reader, letter, &store->reader);
		return;
	}
	if (queue_of(query))
		start_next(queue_of(query), query);
	reply(query);
}

/* A key has one query in the holders' queue. Returns whether this one was held back for that reason, or refused. */
static bool hold_back(struct store_query *query)
{
	struct store *store = query->store;
	struct list *lists[] = {&store->clients.running, &store->clients.waiting, &store->held_back};
	unsigned of_key = 0, of_user = 0;

	for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
		for (struct list *at = lists[i]->next; at != lists[i]; at = at->next) {
			bool same_key = are_of_one_key(linked_query(at), query);

			of_key += same_key;
			of_user += same_key && have_equal(DIMENSION_USER, linked_query(at), query);
		}
	}
	if (of_key >= STORE_WAITING_OF_KEY_MAX || of_user >= STORE_WAITING_OF_USER_MAX) {
		query->result = -EBUSY;
		reply(query);
	} else if (of_key) {
		list_append(&store->held_back, &query->link);
	}
	return of_key > 0;
}

/* A search holds memory between its slices, and one thread runs them all, so more at once would gain nothing. */
static void on_query_at_reader(struct letter *letter)
{
	enum { SEARCHES_MAX = 4 };
	struct store_query *query = query_of(letter);
	struct search_queue *queue = queue_of(query);

	assert_on_shard(&query->store->reader);
	letter->open = answer_slice;
	if (query->holder_key.data && hold_back(query))
		return;
	if (queue && queue->running_count == SEARCHES_MAX) {
		list_append(&queue->waiting, &query->link);
		return;
	}
	if (queue) {
		queue->running_count++;
		list_append(&queue->running, &query->link);
	}
	if (query->holder_key.data || query->filter.bounds) /* even a short one lets those behind it get in line first */
		shard_post(&query->store->reader, letter, &query->store->reader);
	else
		answer_slice(letter);
}

static void on_query_at_writer(struct letter *letter)
{
	struct store *store = query_of(letter)->store;

	assert_on_shard(&store->writer.shard);
	if (query_of(letter)->kind >= STORE_QUERY_SPEND) /* they read the counters' rows */
		writer_run_counters(&store->writer);
	else
		writer_run(&store->writer);
	shard_send(&store->reader, letter, on_query_at_reader, &store->writer.shard);
}

void store_query_start(struct store *store, struct store_query *query)
{
	query->store = store;
	query->slice_count = 0;
	query->json = NULL;
	shard_send(&store->writer.shard, &query->letter, on_query_at_writer, query->shard);
}

void store_query_fini(struct store_query *query)
{
	free(query->json);
	query->json = NULL;
	query->json_size = 0;
}

struct store_counts store_counts(const struct store *store)
{
	const struct writer *writer = &store->writer;
	struct store_counts counts = {
		.receipts = atomic_load_explicit(&writer->receipts, memory_order_relaxed),
		.groups = atomic_load_explicit(&writer->groups, memory_order_relaxed),
		.bytes = atomic_load_explicit(&writer->bytes, memory_order_relaxed),
		.failed_commits = atomic_load_explicit(&writer->failed_commits, memory_order_relaxed),
		.spend_nusd = atomic_load_explicit(&writer->spend_nusd, memory_order_relaxed),
		.replayed = store->replayed,
		.damaged = store_damage(store) || metric_get(&store->keeper.damaged),
		.expired = atomic_load_explicit(&store->expired, memory_order_relaxed),
		.sealed_rows = metric_get(&store->keeper.rows),
		.sealed_bytes = metric_get(&store->keeper.bytes),
		.sealed_expired = metric_get(&store->keeper.expired),
		.sealed_evicted = metric_get(&store->keeper.evicted),
	};

	for (unsigned part = 0; part < SAVINGS_PARTS; part++)
		counts.savings.nusd[part] = atomic_load_explicit(&writer->savings_nusd[part], memory_order_relaxed);
	for (unsigned i = 0; i < store->journals.own_count; i++)
		counts.journal_used_bytes += journal_used(store->journals.all[i]);
	return counts;
}
