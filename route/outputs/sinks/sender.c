#include "route/outputs/sinks/sender.h"

#include "core/clock.h"
#include "core/pack.h"
#include "route/outputs/sinks/audit_feed.h"
#include "route/outputs/sinks/receiver.h"
#include "store/records.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define RETRY_MAX_NS (30 * NS_PER_S)
#define SAVE_NS NS_PER_S /* each save is a sync on the thread that commits receipts */

struct sender {
	char name[SINK_NAME_BYTES + sizeof("/audit")];
	enum sink_feed feed;
	struct sink_home *home;
	bool is_table;
	char region[SINK_NAME_BYTES]; /* of a table */
	struct store *store;
	struct courier *courier;
	struct transport *transport;
	struct sender_metrics *metrics;
	struct timer timer;
	uint64_t interval_ns, retry_ns;    /* retry_ns 0: the sink is not failing */
	struct feed_position position;     /* everything before it is confirmed */
	struct ulid confirmed_id, read_id; /* the audit log's position, and its batch's end */
	struct feed_batch batch;
	bool loaded, sending, stopping;
	bool told_expiry; /* Expiry was logged since the sender last caught up. */
	/* The position's row: u64 block, u32 index; or an audit record's id. It is synced after the blocks that it has
	 * passed. */
	bool unsaved, saving;
	uint64_t save_after_ns;
	char row[sizeof(struct ulid)];
	struct record record;
	struct records_write write;
	char lines[]; /* untouched pages take no memory */
};

static void say(const struct sender *sender, enum log_level level, const char *message, const char *cause)
{
	const struct log_field fields[] = {
		LOG_TEXT("sink", slice_of_string(sender->name)), LOG_TEXT("cause", slice_of_string(cause))};

	if (sender->courier->log)
		log_say(sender->courier->log, level, message, fields, cause ? 2 : 1);
}

/* ---- the position ---- */

static bool take_position(void *context, struct slice id, struct slice value)
{
	struct sender *sender = context;
	struct unpacker u = unpacker_over(value);

	if (!slice_equal(id, sender->record.id) || value.size != sender->record.value.size)
		return false;
	if (sender->feed == FEED_AUDIT) {
		memcpy(&sender->confirmed_id, value.data, value.size);
	} else {
		sender->position.block = unpack_u64(&u);
		sender->position.index = unpack_u32(&u);
	}
	return false;
}

/* An unsaved position only causes duplicates, so a stop does not wait for a failing store. */
static void on_saved(struct records_write *write)
{
	struct sender *sender = container_of(write, struct sender, write);

	assert(sender->saving);
	sender->saving = false;
	sender->unsaved |= write->result < 0 && !sender->stopping;
}

static void save_position(struct sender *sender)
{
	struct packer p = PACKER(sender->row);
	struct shard *shard = &sender->courier->shard;

	if (!sender->unsaved || sender->saving || (shard_now_ns(shard) < sender->save_after_ns && !sender->stopping))
		return;
	if (sender->feed == FEED_AUDIT) {
		pack_bytes(&p, &sender->confirmed_id, sizeof(sender->confirmed_id));
	} else {
		pack_u64(&p, sender->position.block);
		pack_u32(&p, sender->position.index);
	}
	sender->unsaved = false;
	sender->saving = true;
	sender->save_after_ns = shard_now_ns(shard) + SAVE_NS;
	sender->write =
		(struct records_write){.shard = shard, .done = on_saved, .records = &sender->record, .count = 1};
	records_write_start(sender->store, &sender->write);
}

/* ---- batches ---- */

static void wake_in(struct sender *sender, uint64_t delay_ns)
{
	struct shard *shard = &sender->courier->shard;

	if (!sender->stopping)
		timer_arm(&shard->timers, &sender->timer, shard_now_ns(shard) + delay_ns);
}

static void retry(struct sender *sender, const char *failure)
{
	if (!sender->retry_ns)
		say(sender, LOG_WARN, "a receipt sink fails; its receipts wait in the store", failure);
	metric_add(&sender->metrics->failures, 1);
	metric_set(&sender->metrics->failing, 1);
	sender->retry_ns = MIN(MAX(2 * sender->retry_ns, sender->interval_ns), RETRY_MAX_NS);
	wake_in(sender, sender->retry_ns);
}

static void advance(struct sender *sender)
{
	const struct feed_batch *batch = &sender->batch;

	if (sender->retry_ns)
		say(sender, LOG_INFO, "a receipt sink works again", NULL);
	if (batch->expired_ns && !sender->told_expiry)
		say(sender, LOG_WARN, "receipts have expired before they reached a sink", NULL);
	sender->told_expiry = batch->more && (sender->told_expiry || batch->expired_ns);
	sender->retry_ns = 0;
	metric_set(&sender->metrics->failing, 0);
	sender->unsaved |= batch->end.block != sender->position.block || batch->end.index != sender->position.index ||
			   memcmp(&sender->confirmed_id, &sender->read_id, sizeof(sender->read_id)) != 0;
	sender->position = batch->end;
	sender->confirmed_id = sender->read_id;
	if (!batch->more)
		metric_set(&sender->metrics->oldest_ns, 0);
	metric_add(&sender->metrics->receipts, batch->count);
	wake_in(sender, batch->more ? 0 : sender->interval_ns);
}

/* Batches stay smaller until the next reload. */
static void halve_batches(struct sender *sender)
{
	say(sender, LOG_WARN,
		"a receipt sink refuses a batch as too large, so batches are halved; lower its batch_bytes", NULL);
	metric_add(&sender->metrics->failures, 1);
	sender->batch.bytes_max = sender->batch.lines.size / 2;
	wake_in(sender, 0);
}

static void on_sent(void *owner, const char *failure)
{
	struct sender *sender = owner;

	assert_on_shard(&sender->courier->shard);
	sender->sending = false;
	if (failure && sender->transport->too_large && sender->batch.count > 1)
		halve_batches(sender);
	else if (failure)
		retry(sender, failure);
	else
		advance(sender);
	save_position(sender);
}

static int read_batch(struct sender *sender)
{
	if (sender->feed == FEED_RECEIPTS)
		return feed_read(sender->store, sender->position, &sender->batch);
	sender->read_id = sender->confirmed_id;
	return audit_feed_read(
		sender->home, sender->is_table ? sender->region : nullptr, &sender->read_id, &sender->batch);
}

static void send_next(struct timer *timer)
{
	struct sender *sender = container_of(timer, struct sender, timer);
	int rc;

	assert(!sender->sending && !sender->stopping); /* the transport has the only batch until it is done */
	if (!sender->loaded)
		sender->loaded = records_read(sender->store, RECORDS_SINKS, sender->record.id, false, take_position,
					 sender) == 0;
	rc = sender->loaded ? read_batch(sender) : -EIO;
	if (rc == -EAGAIN) { /* as in a hand-over */
		wake_in(sender, sender->interval_ns);
	} else if (rc < 0) {
		retry(sender, "the store cannot be read");
	} else if (!sender->batch.count && !sender->transport->print) {
		on_sent(sender, NULL);
	} else {
		metric_set(&sender->metrics->oldest_ns, sender->batch.oldest_ns);
		sender->sending = true;
		sender->transport->send(sender->transport, &sender->batch);
	}
}

/* ---- lifecycle ---- */

struct sender *sender_make(
	const struct sink_settings *settings, enum sink_feed feed, struct sink_home *home, char *why, size_t why_bytes)
{
	transport_make *make = settings->clickhouse ? transport_clickhouse_make
			       : settings->url      ? transport_http_make
						    : transport_kafka_make;
	size_t capacity = settings->batch_bytes +
			  (feed == FEED_AUDIT ? (size_t)AUDIT_LINE_BYTES_MAX : (size_t)FEED_LINE_BYTES_MAX);
	struct sender *sender = malloc(sizeof(*sender) + capacity);

	snprintf(why, why_bytes, "out of memory");
	if (!sender)
		return NULL;
	*sender = (struct sender){.feed = feed,
		.home = home,
		.is_table = settings->clickhouse != nullptr,
		.store = home->store,
		.courier = home->courier,
		.transport = make(settings, feed, home, why, why_bytes),
		.interval_ns = settings->interval_ns};
	if (!sender->transport) {
		free(sender);
		return NULL;
	}
	sender->transport->done = on_sent;
	sender->transport->owner = sender;
	sender->batch = (struct feed_batch){.print = sender->transport->print,
		.context = sender->transport,
		.lines = text_over(sender->lines, capacity),
		.bytes_max = settings->batch_bytes};
	snprintf(sender->name, sizeof(sender->name), "%s%s", settings->name, feed == FEED_AUDIT ? "/audit" : "");
	snprintf(sender->region, sizeof(sender->region), "%s", settings->region ? settings->region : "");
	sender->record = (struct record){.table = RECORDS_SINKS,
		.id = slice_of_string(sender->name),
		.value = slice_of(
			sender->row, feed == FEED_AUDIT ? sizeof(struct ulid) : sizeof(uint64_t) + sizeof(uint32_t))};
	timer_init(&sender->timer, send_next);
	if (settings->brokers.count ||
		(sender->transport->receiver = receiver_make(settings, home->courier, why, why_bytes)))
		return sender;
	sender_free(sender);
	return NULL;
}

void sender_free(struct sender *sender)
{
	receiver_give(sender->transport->receiver);
	sender->transport->free(sender->transport);
	free(sender);
}

struct receiver *sender_receiver(const struct sender *sender)
{
	return sender->transport->receiver;
}

void sender_metrics_clear(struct sender_metrics *metrics)
{
	metric_set(&metrics->receipts, 0);
	metric_set(&metrics->failures, 0);
	metric_set(&metrics->failing, 0);
	metric_set(&metrics->oldest_ns, 0);
}

void sender_start(struct sender *sender, struct sender_metrics *metrics)
{
	assert_on_shard(&sender->courier->shard);
	assert(!sender->metrics && !sender->stopping); /* a sender runs once */
	sender->metrics = metrics;
	sender_metrics_clear(metrics);
	wake_in(sender, 0);
}

bool sender_flush(struct sender *sender)
{
	assert_on_shard(&sender->courier->shard);
	if (sender->retry_ns || sender->stopping)
		return true;
	timer_disarm(&sender->courier->shard.timers, &sender->timer);
	if (!sender->sending)
		send_next(&sender->timer);
	return !sender->sending;
}

bool sender_stop(struct sender *sender, bool patiently)
{
	assert_on_shard(&sender->courier->shard);
	sender->stopping = true;
	timer_disarm(&sender->courier->shard.timers, &sender->timer);
	if (sender->sending && (!patiently || sender->retry_ns))
		sender->transport->cancel(sender->transport);
	save_position(sender);
	return !sender->sending && !sender->saving;
}
