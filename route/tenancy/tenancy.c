/* The tenancy's thread: questions in their order, a change's way to the store and to every shard. See tenancy.h. */
#include "route/tenancy/tenancy_internal.h"

#include "core/clock.h"
#include "route/fleet/fleet.h"
#include "route/tenancy/objects/replicator.h"
#include "route/tenancy/objects/stored_object.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	/* A ring that carries wake-ups alone. */
	RING_ENTRIES = 64,
	RING_BUFFERS = 2,
	RING_BUFFER_BYTES = 256,
	JSON_BYTES_MAX = 4 << 20, /* of a row, which is the larger */
};
#define PRUNE_NS (3600 * NS_PER_S)
#define WATCH_NS (10 * NS_PER_S)

struct reload_message {
	struct letter message;
	struct tenancy *tenancy;
	struct settings_ref *base;
	struct list link;
};

static void work_off(struct tenancy *tenancy);

void tenancy_answer(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	if (tenancy->replicator && ask->replication.name[0])
		replicator_confirm(tenancy->replicator, ask);
	else
		shard_post(ask->shard, &ask->letter, &tenancy->shard);
}

/* ---- a change: on its way ---- */

static bool remember_secrets(struct tenancy *tenancy)
{
	const struct tenant *before = tenancy->change.before, *after = tenancy->change.after;

	if (tenancy->change.base)
		return tenancy_remember_declared(tenancy, tenancy->change.base->settings);
	if (!before || (after && memcmp(before->meta.secret_sha256, after->meta.secret_sha256, SECRET_HASH_BYTES) == 0))
		return true;
	return tenancy_remember_secret(tenancy, before->meta.secret_sha256);
}

static bool apply(struct tenancy_change *change, struct tenant_tables *tables)
{
	if (change->after)
		return tenant_tables_put(tables, change->after);
	if (change->before)
		return trie_remove(&tables->of[change->kind], slice_of_string(change->before->id));
	if (change->overridden)
		return tenant_tables_set_override(tables, &change->override);
	if (change->section_after) {
		stored_section_give(&tables->sections[change->section]);
		tables->sections[change->section] = stored_section_borrow(change->section_after);
	}
	return true;
}

void tenancy_drop_records(struct tenancy_change *change)
{
	for (unsigned i = 0; i < change->record_count; i++) {
		if (change->memory[i])
			explicit_bzero(change->memory[i], change->records[i].value.size);
		free(change->memory[i]);
	}
	memset(change, 0, sizeof(*change));
}

static void forget(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;

	tenant_tables_fini(&change->tables_before);
	tenant_give(&change->after);
	stored_section_give(&change->section_after);
	settings_ref_give(&change->config);
	settings_ref_give(&change->base);
	tenancy_drop_records(change);
	tenancy->busy = false;
}

static void undo(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;

	tenant_tables_fini(&tenancy->tables);
	tenancy->tables = tenant_tables_share(&change->tables_before);
}

static void finish(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;
	struct tenancy_ask *ask = change->ask;
	struct tenancy_job *job = change->job;
	bool reload = change->base != NULL;

	if (job)
		job->result = change->result;
	if (change->result < 0 && ask)
		tenancy_refuse_not_everywhere(ask);
	forget(tenancy);
	tenancy_store_secrets(tenancy);
	if (reload)
		atomic_fetch_sub(&tenancy->unsettled, 1);
	if (job)
		tenancy_job_reply(job);
	if (ask)
		tenancy_answer(tenancy, ask);
	work_off(tenancy);
}

static void on_spread_reply(struct letter *message)
{
	struct tenancy_spread *spread = container_of(message, struct tenancy_spread, message);
	struct tenancy *tenancy = spread->tenancy;

	if (spread->result < 0)
		tenancy->change.result = spread->result;
	if (--tenancy->spreading == 0)
		finish(tenancy);
}

static void on_spread(struct letter *message)
{
	struct tenancy_spread *spread = container_of(message, struct tenancy_spread, message);
	struct tenancy *tenancy = spread->tenancy;

	spread->result =
		tenancy->hooks->configure(tenancy->context, spread->shard->index, tenancy->config, spread->spare);
	spread->spare = NULL;
	message->open = on_spread_reply;
	shard_post(&spread->tenancy->shard, message, spread->shard);
}

/* From here on nothing can be refused: new requests see the change. Shards read `config` until they reply.
 */
static void spread(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;
	struct settings_ref *old = tenancy->config;

	tenancy->config = change->config;
	change->config = old; /* given when it is over */
	if (change->base) {
		struct settings_ref *old_base = tenancy->base;

		tenancy->base = change->base;
		change->base = old_base;
	}
	tenancy->spreading = tenancy->shard_count;
	for (unsigned i = 0; i < tenancy->shard_count; i++) {
		struct tenancy_spread *one = &tenancy->spreads[i];

		one->shard = tenancy->hooks->shard(tenancy->context, i);
		one->message.open = on_spread;
		shard_post(one->shard, &one->message, &tenancy->shard);
	}
}

void tenancy_disable_deployment(struct tenancy *tenancy, struct slice name, bool disabled)
{
	if (fleet_set_disabled(tenancy->fleet, name, disabled) < 0)
		tenancy->change.result = -ENOMEM;
}

static void abandon(struct tenancy *tenancy)
{
	struct tenancy_ask *ask = tenancy->change.ask;
	struct tenancy_job *job = tenancy->change.job;

	if (!tenancy->change.note)
		undo(tenancy);
	forget(tenancy);
	if (job) {
		job->result = -EIO;
		tenancy_job_reply(job);
	} else {
		ask->replication.name[0] = '\0';
		tenancy_refuse(ask, 503, SLICE("store_not_writable"), NULL,
			"The gateway cannot store the change at the moment; nothing was changed. Try again in a "
			"moment.");
		tenancy_answer(tenancy, ask);
	}
	work_off(tenancy);
}

static void on_written(struct records_write *write)
{
	struct tenancy *tenancy = container_of(write, struct tenancy, write);
	const struct tenancy_change *change = &tenancy->change;

	if (write->result < 0) {
		abandon(tenancy);
		return;
	}
	if (change->job)
		change->job->written(change->job);
	else if (tenancy->replicator &&
		 change->ask->note.record.table == RECORDS_DISABLED) /* a job may have come between */
		tenancy_disable_deployment(
			tenancy, change->ask->note.object, change->ask->note.record.value.data != NULL);
	if (change->config)
		spread(tenancy);
	else
		finish(tenancy);
}

static void on_write_skipped(struct letter *message)
{
	on_written(container_of(message, struct records_write, letter));
}

/* After a `result` below 0, or without records, the change ends in a later turn all the same. */
static void start_write(struct tenancy *tenancy, const struct record *records, unsigned count, int result)
{
	tenancy->busy = true;
	tenancy->write = (struct records_write){.letter.open = on_write_skipped,
		.shard = &tenancy->shard,
		.done = on_written,
		.records = records,
		.count = count,
		.result = result};
	if (result == 0 && count)
		records_write_start(tenancy->store, &tenancy->write);
	else
		shard_post(&tenancy->shard, &tenancy->write.letter, &tenancy->shard);
}

void tenancy_write(struct tenancy *tenancy)
{
	int rc = tenancy->objects ? stored_object_add_to_change(tenancy) : 0;

	start_write(tenancy, tenancy->change.records, tenancy->change.record_count, rc);
}

static bool take_spares(struct tenancy *tenancy)
{
	bool good = true;

	for (unsigned i = 0; i < tenancy->shard_count; i++) {
		if (!tenancy->spreads[i].spare)
			tenancy->spreads[i].spare = calloc(1, tenancy->hooks->spare_bytes);
		good = good && tenancy->spreads[i].spare;
	}
	return good;
}

bool tenancy_step(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;
	struct settings_ref *next = NULL;

	if (remember_secrets(tenancy) && apply(change, &tenancy->tables))
		next = tenancy_make_config(tenancy);
	settings_ref_give(&change->config);
	change->config = next;
	return next && take_spares(tenancy);
}

bool tenancy_begin(struct tenancy *tenancy)
{
	struct tenancy_change *change = &tenancy->change;

	assert(!tenancy->busy);
	tenancy->busy = true;
	change->tables_before = tenant_tables_share(&tenancy->tables);
	if (!tenancy_step(tenancy)) {
		undo(tenancy);
		forget(tenancy);
		return false;
	}
	if (change->record_count)
		tenancy_write(tenancy);
	else
		spread(tenancy);
	return true;
}

bool tenancy_add_record(struct tenancy_change *change, enum record_table table, struct slice id, struct text *value)
{
	unsigned i = change->record_count;

	assert(i < CHANGE_RECORDS && id.size <= RECORD_ID_BYTES_MAX);
	if (value && (!value->data || value->full))
		return false;
	memcpy(change->record_ids[i], id.data, id.size);
	change->memory[i] = value ? value->data : NULL;
	change->records[i] = (struct record){.table = table,
		.id = slice_of(change->record_ids[i], id.size),
		.value = value ? text_slice(value) : slice_of(NULL, 0)};
	change->record_count++;
	return true;
}

bool tenancy_add_sealed(struct tenancy_change *change, const char *owner, struct slice id, struct slice value)
{
	struct text text = text_over(value.data ? malloc(value.size + 1) : NULL, value.size);

	if (text.data)
		text_add(&text, value);
	if ((value.data && !text.data) ||
		!tenancy_add_record(change, RECORDS_CONNECTIONS, id, value.data ? &text : NULL))
		return false;
	change->records[change->record_count - 1].owner = slice_of_string(owner);
	return true;
}

/* ---- jobs ---- */

void tenancy_job_begin(struct tenancy_job *job)
{
	job->tenancy->change =
		(struct tenancy_change){.job = job, .tables_before = tenant_tables_share(&job->tenancy->tables)};
}

void tenancy_job_commit(struct tenancy_job *job, const struct record *records, unsigned count)
{
	start_write(job->tenancy, records, count, job->result);
}

static void on_job_reply(struct letter *message)
{
	struct tenancy_job *job = container_of(message, struct tenancy_job, message);

	atomic_fetch_sub(&job->tenancy->unsettled, 1);
	job->done(job);
}

void tenancy_job_reply(struct tenancy_job *job)
{
	job->message.open = on_job_reply;
	shard_post(job->shard, &job->message, &job->tenancy->shard);
}

static void on_job(struct letter *message)
{
	struct tenancy_job *job = container_of(message, struct tenancy_job, message);
	struct tenancy *tenancy = job->tenancy;

	if (atomic_load(&tenancy->shards_started) < tenancy->shard_count) {
		job->result = -EAGAIN;
		tenancy_job_reply(job);
		return;
	}
	list_append(&tenancy->jobs, &job->link);
	work_off(tenancy);
}

void tenancy_job_start(struct tenancy *tenancy, struct tenancy_job *job)
{
	job->tenancy = tenancy;
	job->message.open = on_job;
	atomic_fetch_add(&tenancy->unsettled, 1);
	shard_post(&tenancy->shard, &job->message, job->shard);
}

/* ---- questions and reloads, one after the other ---- */

static void begin_reload(struct tenancy *tenancy, struct reload_message *reload)
{
	tenancy->change.base = reload->base;
	if (!tenancy_begin(tenancy))
		atomic_fetch_sub(&tenancy->unsettled, 1); /* the old one stays */
	free(reload);
}

static void work_off(struct tenancy *tenancy)
{
	while (!tenancy->busy && !list_empty(&tenancy->reloads)) {
		struct list *first = tenancy->reloads.next;

		list_remove(first);
		begin_reload(tenancy, container_of(first, struct reload_message, link));
	}
	while (!tenancy->busy && !list_empty(&tenancy->jobs)) {
		struct tenancy_job *job = container_of(list_take_first(&tenancy->jobs), struct tenancy_job, link);

		job->run(job);
	}
	while (!tenancy->busy && !list_empty(&tenancy->asks)) {
		struct list *first = tenancy->asks.next;

		list_remove(first);
		tenancy_work(tenancy, container_of(first, struct tenancy_ask, link));
	}
}

static void on_ask_reply(struct letter *message)
{
	struct tenancy_ask *ask = container_of(message, struct tenancy_ask, letter);

	ask->done(ask);
}

static void on_ask(struct letter *message)
{
	struct tenancy_ask *ask = container_of(message, struct tenancy_ask, letter);
	struct tenancy *tenancy = ask->tenancy;

	message->open = on_ask_reply;
	list_init(&ask->link);
	if (atomic_load(&tenancy->shards_started) < tenancy->shard_count) {
		tenancy_refuse(
			ask, 503, SLICE("starting"), NULL, "The gateway is still starting. Try again in a moment.");
		tenancy_answer(tenancy, ask);
		return;
	}
	list_append(&tenancy->asks, &ask->link);
	work_off(tenancy);
}

struct shard *tenancy_thread(struct tenancy *tenancy)
{
	return &tenancy->shard;
}

void tenancy_ask_start(struct tenancy *tenancy, struct tenancy_ask *ask)
{
	ask->tenancy = tenancy;
	ask->answer = NULL;
	ask->answer_bytes = 0;
	ask->param[0] = '\0';
	ask->replication = (struct tenancy_replication){.unconfirmed = NULL};
	ask->letter.open = on_ask;
	shard_post(&tenancy->shard, &ask->letter, ask->shard);
}

static void on_reload(struct letter *message)
{
	struct reload_message *reload = container_of(message, struct reload_message, message);
	struct tenancy *tenancy = reload->tenancy;

	list_init(&reload->link);
	list_append(&tenancy->reloads, &reload->link);
	work_off(tenancy);
}

int tenancy_reload(struct tenancy *tenancy, struct settings_ref *base)
{
	struct reload_message *reload = calloc(1, sizeof(*reload));

	if (!reload)
		return -ENOMEM;
	reload->tenancy = tenancy;
	reload->base = base;
	reload->message.open = on_reload;
	atomic_fetch_add(&tenancy->unsettled, 1);
	shard_post(&tenancy->shard, &reload->message, NULL);
	return 0;
}

bool tenancy_settled(const struct tenancy *tenancy)
{
	return atomic_load(&tenancy->unsettled) == 0;
}

struct settings_ref *tenancy_config(const struct tenancy *tenancy)
{
	return tenancy->config;
}

void tenancy_shard_started(struct tenancy *tenancy)
{
	atomic_fetch_add(&tenancy->shards_started, 1);
}

/* ---- opening and closing ---- */

static void on_prune_timer(struct timer *timer)
{
	struct tenancy *tenancy = container_of(timer, struct tenancy, prune_timer);

	tenancy_prune(tenancy);
	tenancy_expire_receipts(tenancy);
	timer_arm(&tenancy->shard.timers, timer, shard_now_ns(&tenancy->shard) + PRUNE_NS);
}

static void on_watch_timer(struct timer *timer)
{
	struct tenancy *tenancy = container_of(timer, struct tenancy, watch_timer);

	tenancy_store_secrets(tenancy);
	tenancy->hooks->watch(tenancy->context, &tenancy->shard, tenancy->config);
	timer_arm(&tenancy->shard.timers, timer, shard_now_ns(&tenancy->shard) + WATCH_NS);
}

static void on_start(struct shard *shard)
{
	struct tenancy *tenancy = container_of(shard, struct tenancy, shard);

	tenancy_store_secrets(tenancy);
	timer_arm(&shard->timers, &tenancy->prune_timer, shard_now_ns(shard) + NS_PER_S);
	timer_arm(&shard->timers, &tenancy->watch_timer, shard_now_ns(shard) + NS_PER_S);
}

static int open_parts(struct tenancy *tenancy, char *why, size_t why_bytes)
{
	snprintf(why, why_bytes, "out of memory");
	tenancy->json = json_parser_open(JSON_BYTES_MAX);
	tenancy->spreads = calloc(tenancy->shard_count, sizeof(*tenancy->spreads));
	if (!tenancy->json || !tenancy->spreads)
		return -ENOMEM;
	for (unsigned i = 0; i < tenancy->shard_count; i++)
		tenancy->spreads[i].tenancy = tenancy;
	return tenant_tables_load(&tenancy->tables, tenancy->store, tenancy->json, why, why_bytes);
}

int tenancy_open(struct tenancy **tenancy, const struct tenancy_options *options, char *why, size_t why_bytes)
{
	struct tenancy *made = calloc(1, sizeof(*made));
	struct shard_options shard = {.name = "tenancy",
		.cpu = -1,
		.ring = {.entry_count = RING_ENTRIES,
			.buffer_count = RING_BUFFERS,
			.buffer_bytes = RING_BUFFER_BYTES,
			.without = options->ring_without},
		.on_start = on_start};
	int rc;

	*tenancy = made;
	snprintf(why, why_bytes, "out of memory");
	if (!made)
		return -ENOMEM;
	made->store = options->store;
	made->shard_count = options->shard_count;
	made->hooks = options->hooks;
	made->context = options->context;
	made->fleet = options->fleet;
	list_init(&made->asks);
	list_init(&made->jobs);
	list_init(&made->reloads);
	timer_init(&made->prune_timer, on_prune_timer);
	timer_init(&made->watch_timer, on_watch_timer);
	made->base = settings_ref_borrow(options->base);
	rc = open_parts(made, why, why_bytes);
	if (rc < 0)
		return rc;
	rc = tenancy_load_secrets(made);
	if (rc == 0)
		rc = stored_objects_open(made, options->cluster != NULL);
	snprintf(why, why_bytes, "%s",
		rc == -EIO ? "the stored keys cannot be read: is the disk sound?" : "out of memory");
	if (rc < 0)
		return rc;
	made->config = tenancy_make_config(made);
	made->replicator = options->cluster ? replicator_open(made, options->cluster) : NULL;
	if (!made->config || (options->cluster && !made->replicator))
		return -ENOMEM;
	rand_system(&shard.seed, sizeof(shard.seed));
	rc = shard_open(&made->shard, &shard, why, why_bytes);
	if (rc < 0)
		return rc;
	made->running = true;
	rc = shard_start(&made->shard);
	if (rc < 0)
		snprintf(why, why_bytes, "cannot start the tenancy's thread: %s", strerror(-rc));
	return rc;
}

void tenancy_stop(struct tenancy *tenancy)
{
	if (!tenancy->running || !tenancy->shard.running)
		return;
	shard_stop(&tenancy->shard);
	shard_join(&tenancy->shard);
}

void tenancy_close(struct tenancy *tenancy)
{
	if (!tenancy)
		return;
	assert(list_empty(&tenancy->asks));
	if (tenancy->running)
		shard_close(&tenancy->shard);
	for (unsigned i = 0; tenancy->spreads && i < tenancy->shard_count; i++)
		free(tenancy->spreads[i].spare);
	free(tenancy->spreads);
	replicator_close(tenancy->replicator);
	free(tenancy->objects);
	free(tenancy->secrets.write);
	trie_fini(&tenancy->secrets.known);
	trie_fini(&tenancy->secrets.unwritten);
	free(tenancy->pruned);
	free(tenancy->pruned_ids);
	free(tenancy->retention_rules.list);
	settings_ref_give(&tenancy->retention_config);
	tenant_tables_fini(&tenancy->tables);
	settings_ref_give(&tenancy->config);
	settings_ref_give(&tenancy->base);
	if (tenancy->json)
		json_parser_close(tenancy->json);
	free(tenancy);
}
