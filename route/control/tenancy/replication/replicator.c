/*
 * Connects gossip's records and the tenancy. A node's record of an object is all that it knew at its last change, and
 * the object is the merge of all nodes' records. Each startup reconciles both sides: every loaded record arrives again,
 * and a scan publishes what only the store has. This repairs a crash between the two, in either direction.
 */
#include "route/control/tenancy/replication/replicator_internal.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/log.h"
#include "route/cluster/record_classes.h"
#include "route/control/tenancy/replication/shared_carry.h"
#include "route/control/tenancy/replication/shared_retention.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { YOUNGER_A_BATCH = 64, WALK_STEPS = 4096 };

static uint8_t class_of(struct slice name)
{
	return name.data[0] == OBJECT_KEY ? RECORD_CLASS_KEY : RECORD_CLASS_OBJECT;
}

/*
 * Merges `other` into the object, and warns if the retentions no longer fit. What two nodes have written at the same
 * time may be too large together.
 */
static int merge(const struct replicator *replicator, struct slice name, struct object *object, struct slice other)
{
	struct log_writer *log = cluster_log(replicator->cluster);
	int rc = object_merge(object, other);

	if (rc == -E2BIG && log && slice_equal(name, SLICE(SHARED_RETENTION_NAME)))
		log_say(log, LOG_WARN,
			"the cluster's record of retentions is full, so one node's values are left out: "
			"set each workspace's retention explicitly",
			NULL, 0);
	return rc;
}

/* Merges all nodes' records of one object. A malformed record is skipped, so that it cannot hide the others. */
static int merge_records(const struct replicator *replicator, struct slice name, struct object *object)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);

	for (const struct gossip_record *at = gossip_first(gossip, class_of(name), name); at; at = gossip_next(at))
		if (merge(replicator, name, object, at->value) == -ENOMEM)
			return -ENOMEM;
	return 0;
}

static void scan_again(struct replicator *replicator)
{
	replicator->scan = (struct batch_cursor){.kind = OBJECT_WORKSPACE};
	replicator->scanning = false; /* ignore the cursor of a batch in flight */
}

static int write_record(struct replicator *replicator, const char *name, struct slice object, uint64_t *seq)
{
	struct gossip *gossip = cluster_gossip(replicator->cluster);
	struct gossip_record record = {.id = slice_of_string(name), .urgent = seq != NULL};
	struct object merged = {0};
	int rc = merge_records(replicator, record.id, &merged);

	if (rc == 0)
		rc = merge(replicator, record.id, &merged, object);
	record.class = class_of(record.id);
	record.value = object_bytes(&merged);
	if (rc > 0 || (rc == 0 && seq))
		rc = gossip_write(gossip, &record, seq);
	object_free(&merged);
	if (rc == -ENOMEM || !object.data)
		scan_again(replicator);
	return rc;
}

/*
 * Publishes a declared key's revocation a second time, named by its secret. Two nodes may revoke one name while their
 * files give it different secrets, and only one row wins the name.
 */
static int publish_revoked_secret(struct replicator *replicator, const char *name, struct slice object)
{
	char by_secret[OBJECT_NAME_BYTES];
	int rc;

	if (!object_name_by_revoked_secret(by_secret, name, object) || strcmp(by_secret, name) == 0)
		return 0;
	rc = write_record(replicator, by_secret, object, NULL);
	if (rc == 0)
		replicator_note_arrival(replicator, slice_of_string(by_secret)); /* so that it is stored */
	return rc;
}

int replicator_publish(struct replicator *replicator, const char *name, struct slice object, uint64_t *seq)
{
	int rc = publish_revoked_secret(replicator, name, object); /* first, so that `seq` confirms it too */

	assert_on_shard(cluster_thread(replicator->cluster));
	return rc < 0 ? rc : write_record(replicator, name, object, seq);
}

void replicator_start_job(
	struct replicator *replicator, struct batch *batch, tenancy_job_run *run, tenancy_job_run *done)
{
	assert_on_shard(cluster_thread(replicator->cluster));
	batch->job = (struct tenancy_job){.shard = cluster_thread(replicator->cluster), .run = run, .done = done};
	replicator->jobs++;
	tenancy_job_start(replicator->tenancy, &batch->job);
}

void replicator_end_job(struct replicator *replicator, struct batch *batch)
{
	assert_on_shard(cluster_thread(replicator->cluster));
	assert(replicator->jobs > 0);
	batch_free(batch);
	replicator->jobs--;
	replicator_work(replicator);
}

/* ---- incoming records ---- */

void replicator_add_name(struct replicator *replicator, struct trie *names, struct slice name)
{
	if (trie_put(names, name, NULL, NULL))
		return;
	replicator->lost_names = true;
	replicator->walk_cursor = 0;
}

void replicator_note_arrival(struct replicator *replicator, struct slice name)
{
	struct arrivals *younger = &replicator->arrivals[!replicator->older];

	if (!younger->held)
		gossip_hold(cluster_gossip(replicator->cluster), &younger->hold);
	younger->held = true;
	replicator_add_name(replicator, &younger->names, name);
}

static bool read_name(char name[static OBJECT_NAME_BYTES], struct slice id)
{
	if (!slice_equal(id, SLICE(SHARED_RETENTION_NAME)) && !slice_equal(id, SLICE(SHARED_CARRY_NAME)))
		return object_name_read(name, id);
	memcpy(name, id.data, id.size);
	name[id.size] = '\0';
	return true;
}

static void note_record(void *context, const struct gossip_record *record)
{
	struct replicator *replicator = context;
	char name[OBJECT_NAME_BYTES];

	if (read_name(name, record->id))
		replicator_note_arrival(replicator, record->id);
	else
		replicator_note_mark(replicator, record);
}

static void on_changed(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct replicator *replicator = context;

	assert_on_shard(cluster_thread(replicator->cluster));
	note_record(replicator, record);
	if (replicator->running)
		shard_at_turn_end(cluster_thread(replicator->cluster), &replicator->work);
}

static void find_lost_names(struct replicator *replicator)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);
	size_t from = replicator->walk_cursor, next;

	replicator->lost_names = false;
	gossip_walk(gossip, RECORD_CLASS_OBJECT, from, WALK_STEPS, note_record, replicator);
	next = gossip_walk(gossip, RECORD_CLASS_KEY, from, WALK_STEPS, note_record, replicator);
	if (replicator->lost_names)
		return;
	replicator->walk_cursor = next;
	replicator->lost_names = next != 0;
}

static void take_outcome(struct replicator *replicator, const struct batch_item *item)
{
	struct log_writer *log = cluster_log(replicator->cluster);
	struct slice name = slice_of_string(item->name);

	publish_revoked_secret(replicator, item->name, object_bytes(&item->override_before));
	/* A node whose disk was rolled back may have replaced the only record of a revocation. */
	if (item->store_had_more)
		replicator_publish(replicator, item->name, object_bytes(&item->object), NULL);
	trie_remove(&replicator->unreadable, name);
	trie_remove(&replicator->secrets_due, name);
	trie_remove(&replicator->secrets_later, name);
	if (item->state == OBJECT_LACKS_SECRET)
		replicator_add_name(replicator, &replicator->secrets_new, name);
	if (item->state != OBJECT_UNREADABLE)
		return;
	replicator_add_name(replicator, &replicator->unreadable, name);
	if (log)
		log_event(log, LOG_WARN, "a replicated object cannot be read: was it written by a newer tollgate?",
			LOG_TEXT("kind", slice_of_string(object_shape_of(item->name)->name)),
			LOG_TEXT("id", slice_after(name, 1)));
}

static void end_batch(struct replicator *replicator, struct batch *batch)
{
	assert(replicator->busy);
	if (batch->job.result < 0)
		replicator->retry_at_ns = replicator_now_ns(replicator) + NS_PER_S;
	replicator->busy = false;
	replicator_end_job(replicator, batch);
}

static void on_applied(struct tenancy_job *job)
{
	struct replicator *replicator = job->tenancy->replicator;
	struct batch *batch = batch_of(job);

	for (unsigned i = 0; i < batch->count; i++) {
		if (job->result < 0)
			replicator_add_name(replicator, &replicator->arrivals[replicator->older].names,
				slice_of_string(batch->items[i].name));
		else
			take_outcome(replicator, &batch->items[i]);
	}
	end_batch(replicator, batch);
}

static void take_names(struct replicator *replicator, struct batch *batch, const struct trie *names, unsigned most)
{
	char name[OBJECT_NAME_BYTES];

	while (batch->count < most && !batch_is_full(batch) && names->count &&
		read_name(name, trie_first(names)->name)) {
		struct object object = {0};

		if (merge_records(replicator, slice_of_string(name), &object) < 0 ||
			!trie_remove(&replicator->arrivals[0].names, slice_of_string(name)) ||
			!trie_remove(&replicator->arrivals[1].names, slice_of_string(name))) {
			object_free(&object);
			return;
		}
		batch_add(batch, name, object);
	}
}

/*
 * Starts a job that applies a batch of arrived objects. A revocation does not wait for a join's backlog, since each
 * batch reserves room for newer arrivals.
 */
static void apply_arrivals(struct replicator *replicator, struct batch *batch)
{
	take_names(
		replicator, batch, &replicator->arrivals[replicator->older].names, BATCH_ITEMS_MAX - YOUNGER_A_BATCH);
	take_names(replicator, batch, &replicator->arrivals[!replicator->older].names, BATCH_ITEMS_MAX);
	replicator_start_job(replicator, batch, batch_apply, on_applied);
}

static void acknowledge_applied(struct replicator *replicator)
{
	assert(!replicator->busy); /* a batch in flight has taken names that are not applied yet */
	if (replicator->lost_names || replicator->secrets_new.count || replicator->first_fetches)
		return;
	for (unsigned i = 0; i < 2 && !replicator->arrivals[replicator->older].names.count; i++) {
		struct arrivals *older = &replicator->arrivals[replicator->older];

		if (older->held)
			gossip_release(cluster_gossip(replicator->cluster), &older->hold);
		older->held = false;
		replicator->older = !replicator->older;
		replicator_note_round(replicator);
	}
}

/* ---- what only the store has ---- */

static void on_scanned(struct tenancy_job *job)
{
	struct replicator *replicator = job->tenancy->replicator;
	struct batch *batch = batch_of(job);

	if (job->result == 0 && replicator->scanning)
		replicator->scan = batch->cursor;
	for (unsigned i = 0; i < batch->count; i++) {
		const struct batch_item *item = &batch->items[i];

		if (replicator_publish(replicator, item->name, object_bytes(&item->object), NULL) == 0 && item->adopted)
			replicator_note_arrival(replicator, slice_of_string(item->name)); /* so that it is stored */
	}
	end_batch(replicator, batch);
}

/* Starts a batch that scans the store or applies arrivals. The two alternate, but arrivals go first in a catch-up. */
static void start_batch(struct replicator *replicator)
{
	bool has_arrivals = replicator->arrivals[0].names.count || replicator->arrivals[1].names.count;
	bool applies = has_arrivals && (replicator->scanning || replicator->catching_up);
	bool scans = replicator->scan.kind <= OBJECT_KINDS && !applies;
	struct batch *batch = has_arrivals || scans ? calloc(1, sizeof(*batch)) : NULL;

	if (!batch)
		return;
	replicator->busy = true;
	replicator->scanning = scans;
	batch->cursor = replicator->scan;
	if (scans)
		replicator_start_job(replicator, batch, batch_scan, on_scanned);
	else
		apply_arrivals(replicator, batch);
}

void replicator_work(struct replicator *replicator)
{
	if (!replicator->running)
		return;
	replicator_fetch_secrets(replicator);
	if (replicator->busy || replicator_now_ns(replicator) < replicator->retry_at_ns)
		return;
	acknowledge_applied(replicator);
	start_batch(replicator);
}

static void on_turn_end(struct turn_hook *hook)
{
	replicator_work(container_of(hook, struct replicator, work));
}

/* ---- the cluster's hooks ---- */

static void on_tick(void *context)
{
	struct replicator *replicator = context;
	uint64_t wall_ms = shard_wall_ns(cluster_thread(replicator->cluster)) / NS_PER_MS;

	atomic_store(&replicator->tenancy->objects->clock_offset_ms,
		(int64_t)(gossip_time_ms(cluster_gossip(replicator->cluster)) - wall_ms));
	if (replicator->lost_names)
		find_lost_names(replicator);
	if (atomic_exchange(&replicator->tenancy->retention.unshared, false))
		replicator_note_arrival(replicator, SLICE(SHARED_RETENTION_NAME));
	if (atomic_exchange(&replicator->tenancy->objects->carry_unshared, false))
		replicator_note_arrival(replicator, SLICE(SHARED_CARRY_NAME));
	replicator_follow_join(replicator);
	replicator_answer_confirmed(replicator);
	replicator_work(replicator);
}

static void on_start(void *context)
{
	struct replicator *replicator = context;

	replicator->running = true;
	scan_again(replicator);
	replicator_start_join(replicator);
	on_tick(replicator);
}

static void on_progress(void *context)
{
	struct replicator *replicator = context;

	replicator_answer_confirmed(replicator);
	if (replicator->running && replicator->catching_up) { /* requests are waiting for the catch-up */
		replicator_follow_join(replicator);
		replicator_work(replicator);
	}
}

/*
 * Returns whether the replicator is ready to stop. A hand-over does not wait: the next process finds in the store
 * whatever is left to do.
 */
static bool on_stop(void *context, enum cluster_stop why)
{
	struct replicator *replicator = context;

	replicator->running = false;
	replicator_answer_confirmed(replicator);
	return why == CLUSTER_STOP_HANDOVER ||
	       (!replicator->jobs && !replicator->secret_fetches && !replicator->lookups);
}

static void print_status(void *context, struct text *json)
{
	const struct replicator *replicator = context;

	json_put_object(json, "objects");
	json_put_u64(json, "pending", replicator->arrivals[0].names.count + replicator->arrivals[1].names.count);
	json_put_u64(json, "without_secret",
		replicator->secrets_new.count + replicator->secrets_due.count + replicator->secrets_later.count +
			replicator->secret_fetches);
	json_put_u64(json, "unreadable", replicator->unreadable.count);
	text_char(json, '}');
}

struct replicator *replicator_open(struct tenancy *tenancy, struct cluster *cluster)
{
	struct replicator *replicator = calloc(1, sizeof(*replicator));
	const struct cluster_user user = {.context = replicator,
		.start = on_start,
		.tick = on_tick,
		.progress = on_progress,
		.stop = on_stop,
		.status = print_status};
	struct gossip_class class = {.kind = GOSSIP_DURABLE, .context = replicator, .changed = on_changed};

	if (!replicator)
		return NULL;
	replicator->tenancy = tenancy;
	replicator->cluster = cluster;
	replicator_open_join(replicator);
	list_init(&replicator->confirming);
	turn_hook_init(&replicator->work, on_turn_end);
	for (class.class = RECORD_CLASS_KEY; class.class <= RECORD_CLASS_OBJECT; class.class++)
		gossip_register(cluster_gossip(cluster), &class);
	cluster_add_user(cluster, &user);
	cluster_serve(cluster, CLUSTER_SERVICE_OBJECTS, replicator_serve, replicator);
	return replicator;
}

void replicator_close(struct replicator *replicator)
{
	if (!replicator)
		return;
	trie_fini(&replicator->arrivals[0].names);
	trie_fini(&replicator->arrivals[1].names);
	trie_fini(&replicator->unreadable);
	trie_fini(&replicator->secrets_new);
	trie_fini(&replicator->secrets_due);
	trie_fini(&replicator->secrets_later);
	free(replicator);
}
