/*
 * Writes receipts to a ClickHouse table, which it creates from the receipt's fields. A second table, TABLE_progress,
 * tells every node what the first one lacks, so that history_sql.c can decide whether it may answer:
 *
 *   node, ''         sent_until: it has that node's receipts up to this time, on ClickHouse's own clock
 *                    lacks_until: but for some before this time, which had expired
 *   node, workspace  lacks_until: receipts before this time were withheld for their residency
 */
#include "route/outputs/sinks/transport.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/outputs/sinks/history_sql.h"
#include "route/outputs/sinks/residencies.h"
#include "store/receipt_reference.h"
#include "store/search/names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define PROGRESS_NS (2 * NS_PER_S)

/* The requests of one batch, in their order. The first four are made at the start, and again after a failure. */
enum stage { CREATE, ADD_COLUMNS, CREATE_PROGRESS, FIND_PROGRESS, INSERT, REPORT, DONE };

struct clickhouse {
	struct transport transport;
	const struct sink_home *home;
	char region[SINK_NAME_BYTES];
	const struct feed_batch *batch;
	enum stage stage;
	bool prepared, cancelled;
	uint64_t read_ns, report_at_ns; /* wall time, and monotonic time */
	/* What was withheld and is not reported yet. */
	struct names withheld;
	uint64_t withheld_ns;
	bool lost_withheld; /* for lack of memory */
	struct sql sql;
};

static struct clickhouse *clickhouse_of(struct transport *transport)
{
	return container_of(transport, struct clickhouse, transport);
}

/* ---- rows and columns ---- */

/* With `record`, the nodes' own code prints a receipt from the table. What explains a decision stays with the nodes. */
static void print_record(const struct receipt *receipt, struct text *json)
{
	struct receipt plain = *receipt;
	char record[RECEIPT_BYTES_MAX];
	int size;

	plain.facts = SLICE_NONE;
	plain.decision = (struct receipt_decision){0};
	size = receipt_encode(&plain, record, sizeof(record));
	text_char(json_put(json, "record"), '"');
	text_hex(json, record, (size_t)MAX(size, 0));
	text_char(json, '"');
}

static void print_row(
	void *context, const struct receipt *receipt, struct feed_position at, struct hash hash, struct text *lines)
{
	struct clickhouse *house = clickhouse_of(context);
	char memory[DIMENSION_VALUE_BYTES];

	if (!residencies_allow(house->home->residencies, receipt->workspace, house->region)) {
		house->lost_withheld |= names_add(&house->withheld, receipt->workspace) < 0;
		house->withheld_ns = MAX(house->withheld_ns, receipt->wall_ns);
		return;
	}
	receipt_print_flat(receipt, lines);
	lines->size -= strlen("}");
	json_put_text_or_null(lines, "error_code", receipt->error.code);
	json_put_text(lines, "guardrail", dimension_value(receipt, DIMENSION_GUARDRAIL, memory));
	print_record(receipt, lines);
	json_put_u64(lines, "chain_block", at.block);
	json_put_u64(lines, "chain_index", at.index);
	text_literal(lines, ",\"chain_sha256\":\"");
	text_hex(lines, hash.bytes, sizeof(hash.bytes));
	text_literal(lines, "\"}\n");
}

#define TEXT "String CODEC(ZSTD)"
#define NAME "LowCardinality(String)"
#define COUNT "UInt64 CODEC(T64, LZ4)"
#define TIME "DateTime64(6, 'UTC')"
#define ADD " ADD COLUMN IF NOT EXISTS "

/* A null text becomes an empty one. Lists and `error` are kept as JSON, so their fields can change. */
static const char *column_type(const struct reference_row *field)
{
	static const struct {
		const char *json, *column;
	} types[] = {{"boolean", "Bool"}, {"integer", COUNT}, {"integer or null", "Nullable(UInt64)"},
		{"number", "Decimal(19, 9)"}, {"number or null", "Nullable(Decimal(19, 9))"},
		{"object of integers", "Map(" NAME ", UInt64)"}, {"object of strings", "Map(" NAME ", String)"}};

	for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++)
		if (strcmp(field->format->type, types[i].json) == 0)
			return types[i].column;
	return field->format->items || strstr(field->path, "request_id") ? TEXT : NAME;
}

/* ---- statements ---- */

/* Rows with the same sorting key are one receipt. Sorting by time keeps parts apart, which makes FINAL cheap. */
static const char *const statements[DONE] = {
	[CREATE] = "CREATE TABLE IF NOT EXISTS @ (request_id " TEXT ", timestamp " TIME " CODEC(Delta, LZ4), "
		   "INDEX request_id request_id TYPE minmax GRANULARITY 1) "
		   "ENGINE = ReplacingMergeTree PARTITION BY toYYYYMM(timestamp) ORDER BY (timestamp, request_id)",
	[ADD_COLUMNS] = "ALTER TABLE @" ADD "error_code " NAME "," ADD "guardrail " NAME "," ADD "record " TEXT "," ADD
			"chain_block " COUNT "," ADD "chain_index " COUNT "," ADD "chain_sha256 " TEXT,
	[CREATE_PROGRESS] =
		"CREATE TABLE IF NOT EXISTS @_progress (node String, workspace String, "
		"sent_until SimpleAggregateFunction(max, " TIME "), lacks_until SimpleAggregateFunction(max, " TIME
		")) ENGINE = AggregatingMergeTree ORDER BY (node, workspace)",
	[FIND_PROGRESS] = "SELECT count() > 0 FROM @_progress WHERE node = $ FORMAT RowBinary",
	[INSERT] = "",
	[REPORT] = "INSERT INTO @_progress (node, workspace, sent_until, lacks_until) SELECT $, arrayJoin([''",
};

static void add_fields(struct text *sql)
{
	for (size_t i = 0; i < receipt_fields.item_count; i++) {
		const struct reference_row *field = &receipt_fields.items[i];

		if (!field->path)
			continue;
		text_literal(sql, "," ADD "`");
		for (const char *at = field->path; *at; at++)
			text_char(sql, *at == '.' ? '_' : *at);
		text_format(sql, "` %s", column_type(field));
	}
}

/* Every receipt before this wall time is in the batch, or in an earlier one. */
static uint64_t sent_until_ns(const struct clickhouse *house)
{
	return house->batch->more ? house->batch->oldest_ns : house->read_ns;
}

static void end_report(struct clickhouse *house, struct sql *sql)
{
	uint64_t wall_ns = clock_wall_ns(), behind_us = (wall_ns - MIN(wall_ns, sent_until_ns(house))) / NS_PER_US;

	for (uint32_t number = 1; number <= house->withheld.count; number++)
		sql_add(sql, ", $", names_at(&house->withheld, number));
	text_format(&sql->text, "]) AS name, now64(6) - toIntervalMicrosecond(%" PRIu64 ")", behind_us);
	sql_add_time(sql, ", if(name = '', ", house->batch->expired_ns);
	sql_add_time(sql, ", ", house->withheld_ns + NS_PER_US);
	text_char(&sql->text, ')');
}

/* ---- the stages ---- */

static bool is_needed(const struct clickhouse *house, enum stage stage)
{
	if (stage == INSERT)
		return house->batch->count;
	if (stage == REPORT)
		return house->batch->expired_ns || house->withheld.count ||
		       shard_now_ns(&house->home->courier->shard) >= house->report_at_ns;
	return stage == DONE || !house->prepared;
}

static void on_ended(struct timer *timer);

static void start_from(struct clickhouse *house, enum stage stage)
{
	struct sql *sql = &house->sql;

	for (house->stage = stage; !is_needed(house, house->stage);)
		house->stage++;
	if (house->stage == DONE) {
		house->transport.done(house->transport.owner, NULL);
		return;
	}
	sql_begin(sql);
	sql_add(sql, statements[house->stage], house->home->node);
	if (house->stage == ADD_COLUMNS)
		add_fields(&sql->text);
	else if (house->stage == REPORT)
		end_report(house, sql);
	else if (house->stage == INSERT) /* A batch has no doubles, so ClickHouse need not look for any. */
		text_format(&sql->parameters,
			"&optimize_on_insert=0&date_time_input_format=best_effort"
			"&query=INSERT%%20INTO%%20%s%%20FORMAT%%20JSONEachRow",
			sql->table->table);
	sql_post(sql, text_slice(house->stage == INSERT ? &house->batch->lines : &sql->text), on_ended);
}

static void on_ended(struct timer *timer)
{
	struct clickhouse *house = container_of(timer, struct clickhouse, sql.ended);
	struct transport *transport = &house->transport;
	char memory[RECEIVER_FAILURE_BYTES];
	const char *failure = house->cancelled ? "cancelled" : receiver_failure(&house->sql.post, memory);

	if (!failure && house->stage == FIND_PROGRESS && house->sql.post.answer.size != 1)
		failure = "the response is not ClickHouse's";
	transport->too_large = house->sql.post.status == 413;
	house->prepared = !failure && house->stage >= FIND_PROGRESS;
	transport->is_new = !failure && house->stage == FIND_PROGRESS && !house->sql.post.answer.data[0];
	if (!failure && house->stage == REPORT) {
		transport->receiver->sent_until_ns = sent_until_ns(house);
		house->report_at_ns = shard_now_ns(&house->home->courier->shard) + PROGRESS_NS;
		names_clear(&house->withheld);
	}
	if (failure || transport->is_new)
		transport->done(transport->owner, failure);
	else
		start_from(house, house->stage + 1);
}

static void send_batch(struct transport *transport, const struct feed_batch *batch)
{
	struct clickhouse *house = clickhouse_of(transport);
	bool lost = house->lost_withheld;

	house->batch = batch;
	house->read_ns = clock_wall_ns();
	house->lost_withheld = transport->too_large = transport->is_new = false;
	if (lost)
		transport->done(transport->owner, "out of memory");
	else
		start_from(house, CREATE);
}

static void cancel(struct transport *transport)
{
	clickhouse_of(transport)->cancelled = true;
	post_cancel(&clickhouse_of(transport)->sql.post);
}

static void free_transport(struct transport *transport)
{
	struct clickhouse *house = clickhouse_of(transport);

	receiver_give(transport->receiver);
	names_clear(&house->withheld);
	sql_fini(&house->sql);
	free(house);
}

struct transport *transport_clickhouse_make(
	const struct sink_settings *settings, const struct sink_home *home, char *why, size_t why_bytes)
{
	struct clickhouse *house = calloc(1, sizeof(*house));

	snprintf(why, why_bytes, "out of memory");
	if (!house)
		return NULL;
	house->transport = (struct transport){.send = send_batch,
		.cancel = cancel,
		.free = free_transport,
		.print = print_row,
		.receiver = receiver_make(settings, home->courier, why, why_bytes),
		.takes_empty = true};
	house->home = home;
	snprintf(house->region, sizeof(house->region), "%s", settings->region ? settings->region : "");
	house->sql.table = house->transport.receiver;
	if (house->transport.receiver)
		return &house->transport;
	free(house);
	return NULL;
}
