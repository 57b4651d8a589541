/*
 * Writes receipts to a ClickHouse table, which it creates from the receipt's fields. A second table, TABLE_progress,
 * tells every node what the first one lacks, so that history_sql.c can decide whether it may answer:
 *
 *   node, ''         sent_until: it has that node's receipts up to this time, on ClickHouse's own clock
 *                    lacks_until: but for some before this time, which had expired
 *                    block: where its next batch begins
 *   node, workspace  lacks_until: receipts before this time were withheld for their residency
 *
 * A node of a cluster writes each row under its id, since its replacement may get its name. It also writes each under
 * its name, by which a node that is down is judged.
 *
 * Besides the fields, a row has `error_code` and `guardrail` for those filters, the sender's `node_id`, and the encoded
 * `record`.
 *
 * The audit log goes to a third table, TABLE_audit.
 */
#include "route/outputs/sinks/transport.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/pack.h"
#include "route/outputs/sinks/history_sql.h"
#include "store/receipt_reference.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define PROGRESS_NS (2 * NS_PER_S)

/* Of one batch: the report must name its workspaces in one URL, and reading it holds up the sinks' thread. */
enum { WITHHELD_WORKSPACES_MAX = 256, WITHHELD_RECEIPTS_MAX = 16384 };

/* The requests of one batch, in their order. The first three are made at the start, and again after a failure. */
enum stage { CREATE, ADD_COLUMNS, CREATE_PROGRESS, FIND_PROGRESS, INSERT, REPORT, CREATE_AUDIT, INSERT_AUDIT };

struct clickhouse {
	struct transport transport;
	struct sink_home *home;
	char region[SINK_NAME_BYTES];
	struct feed_batch *batch;
	enum stage stage;
	bool cancelled, has_reported;
	uint64_t read_ns, report_at_ns; /* wall time, and monotonic time */
	struct names withheld;          /* the workspaces of the receipts that the batch leaves out */
	uint64_t withheld_count, withheld_ns;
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

static bool print_row(void *context, const struct receipt *receipt, struct text *lines)
{
	struct clickhouse *house = clickhouse_of(context);
	char memory[DIMENSION_VALUE_BYTES];

	if (sink_home_residence(house->home, house->region, receipt->workspace) != RESIDENCE_ALLOWED) {
		house->withheld_ns = MAX(house->withheld_ns, receipt->wall_ns);
		return house->withheld_count++ < WITHHELD_RECEIPTS_MAX &&
		       house->withheld.count < WITHHELD_WORKSPACES_MAX &&
		       names_add(&house->withheld, receipt->workspace) > 0;
	}
	receipt_print_flat(receipt, lines);
	lines->size -= strlen("}");
	json_put_text_or_null(lines, "error_code", receipt->error.code);
	json_put_text(lines, "guardrail", dimension_value(receipt, DIMENSION_GUARDRAIL, memory));
	text_u64(json_put(lines, "node_id"), house->home->node_id);
	print_record(receipt, lines);
	text_literal(lines, "}\n");
	return true;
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
	} types[] = {{"boolean", "Bool"}, {"integer", COUNT}, {"integer or absent", COUNT},
		{"integer or null", "Nullable(UInt64)"}, {"number", "Decimal(19, 9)"},
		{"number or null", "Nullable(Decimal(19, 9))"}, {"object of integers", "Map(" NAME ", UInt64)"},
		{"object of strings", "Map(" NAME ", String)"}};

	for (size_t i = 0; i < countof(types); i++)
		if (strcmp(field->format->type, types[i].json) == 0)
			return types[i].column;
	bool is_unique = strstr(field->path, "request_id") || strcmp(field->path, "external_id") == 0;

	return field->format->items || is_unique ? TEXT : NAME;
}

/* ---- statements ---- */

/* Rows with the same sorting key are one receipt. Sorting by time keeps parts apart, which makes FINAL cheap. */
static const char *const statements[] = {
	[CREATE] = "CREATE TABLE IF NOT EXISTS @ (request_id " TEXT ", timestamp " TIME " CODEC(Delta, LZ4), "
		   "INDEX request_id request_id TYPE minmax GRANULARITY 1) "
		   "ENGINE = ReplacingMergeTree PARTITION BY toYYYYMM(timestamp) ORDER BY (timestamp, request_id)",
	[ADD_COLUMNS] = "ALTER TABLE @" ADD "error_code " NAME "," ADD "guardrail " NAME "," ADD "record " TEXT "," ADD
			"node_id " COUNT,
	[CREATE_PROGRESS] =
		"CREATE TABLE IF NOT EXISTS @_progress (node String, workspace String, block SimpleAggregateFunction(max, UInt64), "
		"sent_until SimpleAggregateFunction(max, " TIME "), lacks_until SimpleAggregateFunction(max, " TIME
		")) ENGINE = AggregatingMergeTree ORDER BY (node, workspace)",
	[FIND_PROGRESS] = "SELECT max(block) FROM @_progress WHERE node = ",
	[INSERT] = "",
	[REPORT] = "INSERT INTO @_progress (node, workspace, block, sent_until, lacks_until) SELECT arrayJoin([$",
	[CREATE_AUDIT] =
		"CREATE TABLE IF NOT EXISTS @_audit (id String, timestamp " TIME ", node " NAME ", action " NAME
		", object String, workspace String, actor String, address String, request_id String, before " TEXT
		", after " TEXT ") ENGINE = ReplacingMergeTree ORDER BY id",
	[INSERT_AUDIT] = "",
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

/*
 * Until a node has reported under its id, it goes on from its name's row. Afterwards a table without its row is a
 * backup, in which the name's row may be an earlier node's.
 */
static void end_find(struct clickhouse *house, struct sql *sql)
{
	const struct sink_home *home = house->home;

	if (!home->node_id) {
		sql_add(sql, "$", home->node);
	} else if (house->has_reported) {
		sql_add_node_key(sql, home->node_id);
	} else {
		sql_add(sql, "(SELECT if(countIf(node = (", SLICE_NONE);
		sql_add_node_key(sql, home->node_id);
		sql_add(sql, " AS own)) > 0, own, $) FROM @_progress)", home->node);
	}
	text_literal(&sql->text, " FORMAT RowBinary");
}

/* Every receipt before this wall time is in the batch, or in an earlier one. */
static uint64_t sent_until_ns(const struct clickhouse *house)
{
	return house->batch->more ? house->batch->oldest_ns : house->read_ns;
}

static void end_report(struct clickhouse *house, struct sql *sql)
{
	uint64_t wall_ns = clock_wall_ns(), behind_us = (wall_ns - MIN(wall_ns, sent_until_ns(house))) / NS_PER_US;

	if (house->home->node_id) {
		text_literal(&sql->text, ", ");
		sql_add_node_key(sql, house->home->node_id);
	}
	text_literal(&sql->text, "]), arrayJoin([''");
	for (uint32_t number = 1; number <= house->withheld.count; number++)
		sql_add(sql, ", $", names_at(&house->withheld, number));
	text_format(&sql->text, "]) AS name, %" PRIu64 ", now64(6) - toIntervalMicrosecond(%" PRIu64 ")",
		house->batch->end.block, behind_us);
	sql_add_time(sql, ", if(name = '', ", house->batch->expired_ns);
	sql_add_time(sql, ", ", house->withheld_ns + NS_PER_US);
	text_char(&sql->text, ')');
}

/* ---- the stages ---- */

static void on_ended(struct timer *timer);

static void start(struct clickhouse *house, enum stage stage)
{
	const bool is_insert = stage == INSERT || stage == INSERT_AUDIT;
	struct sql *sql = &house->sql;

	house->stage = stage;
	sql->table = house->transport.receiver;
	sql_begin(sql);
	sql_add(sql, statements[house->stage], house->home->node);
	if (house->stage == ADD_COLUMNS)
		add_fields(&sql->text);
	else if (house->stage == FIND_PROGRESS)
		end_find(house, sql);
	else if (house->stage == REPORT)
		end_report(house, sql);
	else if (is_insert) /* A batch has no doubles, so ClickHouse need not look for any. */
		text_format(&sql->parameters,
			"&optimize_on_insert=0&date_time_input_format=best_effort"
			"&query=INSERT%%20INTO%%20%s%s%%20FORMAT%%20JSONEachRow",
			sql->table->table, stage == INSERT_AUDIT ? "_audit" : "");
	sql_post(sql, text_slice(is_insert ? &house->batch->lines : &sql->text), on_ended);
}

/* The next batch is read anew, also after a failure. */
static void end_batch(struct clickhouse *house, const char *failure)
{
	house->stage = failure ? CREATE : FIND_PROGRESS;
	names_clear(&house->withheld);
	house->withheld_count = 0;
	house->transport.done(house->transport.owner, failure);
}

static void on_ended(struct timer *timer)
{
	struct clickhouse *house = container_of(timer, struct clickhouse, sql.ended);
	struct feed_batch *batch = house->batch;
	struct post *post = &house->sql.post;
	struct unpacker answer = unpacker_over(text_slice(&post->answer));
	uint64_t block = unpack_u64(&answer);
	const char *failure = house->cancelled ? "cancelled" : receiver_failure(house->sql.table, post);

	house->transport.too_large = post->status == 413;
	if (house->stage == INSERT_AUDIT || (house->stage == CREATE_AUDIT && failure)) {
		house->transport.done(house->transport.owner, failure);
	} else if (failure || (house->stage == FIND_PROGRESS && post->answer.size != sizeof(block))) {
		end_batch(house, failure ? failure : "the response is not ClickHouse's");
	} else if (house->stage == FIND_PROGRESS && block < batch->start.block) {
		/* The table is new, or is restored from a backup. The sender goes back to where it ends. */
		batch->end = (struct feed_position){.block = block};
		batch->count = 0;
		batch->more = true;
		house->sql.table->sent_until_ns = 0;
		end_batch(house, NULL);
	} else if (house->stage == REPORT) {
		house->sql.table->sent_until_ns = sent_until_ns(house);
		house->has_reported = true;
		house->report_at_ns = shard_now_ns(&house->home->courier->shard) + PROGRESS_NS;
		end_batch(house, NULL);
	} else {
		start(house, house->stage == FIND_PROGRESS && !batch->count ? REPORT : house->stage + 1);
	}
}

static void send_batch(struct transport *transport, struct feed_batch *batch)
{
	struct clickhouse *house = clickhouse_of(transport);
	bool has_news = batch->oldest_ns || batch->end.block != batch->start.block || batch->expired_ns;

	house->batch = batch;
	house->read_ns = clock_wall_ns();
	if (has_news || house->stage == CREATE || shard_now_ns(&house->home->courier->shard) >= house->report_at_ns)
		start(house, house->stage);
	else
		end_batch(house, NULL);
}

static void send_audit_batch(struct transport *transport, struct feed_batch *batch)
{
	clickhouse_of(transport)->batch = batch;
	start(clickhouse_of(transport), CREATE_AUDIT);
}

static void cancel(struct transport *transport)
{
	clickhouse_of(transport)->cancelled = true;
	post_cancel(&clickhouse_of(transport)->sql.post);
}

static void free_transport(struct transport *transport)
{
	struct clickhouse *house = clickhouse_of(transport);

	names_clear(&house->withheld);
	sql_fini(&house->sql);
	free(house);
}

struct transport *transport_clickhouse_make(
	const struct sink_settings *settings, enum sink_feed feed, struct sink_home *home, char *why, size_t why_bytes)
{
	struct clickhouse *house = calloc(1, sizeof(*house));

	snprintf(why, why_bytes, "out of memory");
	if (!house)
		return NULL;
	house->transport = (struct transport){.send = feed == FEED_AUDIT ? send_audit_batch : send_batch,
		.cancel = cancel,
		.free = free_transport,
		.print = feed == FEED_AUDIT ? nullptr : print_row};
	house->home = home;
	snprintf(house->region, sizeof(house->region), "%s", settings->region ? settings->region : "");
	return &house->transport;
}
