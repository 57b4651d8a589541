/* Expiry reminders and spending anomalies: see watch.h. */
#include "route/outputs/notify/watch.h"

#include "core/array.h"
#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/outputs/notify/alert.h"
#include "route/metering/escrow/service.h"
#include "route/outputs/notify/anomaly.h"
#include "core/pack.h"
#include "store/records.h"
#include "store/store.h"

#include <errno.h>
#include <stdlib.h>

enum { TOLD_AT_ONCE_MAX = 32, VALUE_BYTES = 9, RANKED_KEYS_MAX = 10000 };

#define HOUR_NS (3600 * NS_PER_S)
#define DAY_NS (24 * HOUR_NS)

/* What was told of a thing that lasts until then. Kept as long, and by id. */
struct notice {
	char id[RECORD_ID_BYTES_MAX];
	uint8_t id_bytes, stage;
	uint64_t until_ns;
};

/* On its way to the shard that calls webhooks. */
struct report {
	struct letter message;
	struct watch *watch;
	struct webhook_shard *sender;
	struct snapshot *snapshot; /* whose the workspace is; a reference */
	const struct workspace_settings *workspace; /* NULL: it is about the gateway */
	const char *team, *what;
	size_t body_bytes;
	char body[];
};

struct hour {
	const struct workspace_settings *workspace; /* the snapshot's */
	struct anomaly anomaly;
};

struct watch {
	struct watch_options options;
	struct shard *shard;
	atomic_uint unsettled;  /* messages on their way to the sender */
	struct notice *notices; /* by id */
	unsigned count;
	size_t capacity;
	struct hour *hours; /* one for each workspace of `snapshot`, in the order of their ids */
	unsigned hour_count;
	struct snapshot *snapshot; /* a reference */
	/* What is about to be told, once it is written; and what is over. */
	struct records_write write;
	bool writing;
	unsigned told_count, record_count;
	struct notice told[TOLD_AT_ONCE_MAX];
	struct report *reports[TOLD_AT_ONCE_MAX];
	struct record records[2 * TOLD_AT_ONCE_MAX];
	char values[TOLD_AT_ONCE_MAX][VALUE_BYTES], over[TOLD_AT_ONCE_MAX][RECORD_ID_BYTES_MAX];
};

/* ---- what was told ---- */

static int compare(const struct notice *notice, struct slice id)
{
	return slice_compare(slice_of(notice->id, notice->id_bytes), id);
}

static unsigned place_of(const struct watch *watch, struct slice id)
{
	unsigned from = 0, to = watch->count;

	while (from < to) {
		unsigned middle = from + (to - from) / 2;

		if (compare(&watch->notices[middle], id) < 0)
			from = middle + 1;
		else
			to = middle;
	}
	return from;
}

static const struct notice *find(const struct watch *watch, struct slice id)
{
	unsigned place = place_of(watch, id);

	return place < watch->count && compare(&watch->notices[place], id) == 0 ? &watch->notices[place] : NULL;
}

static bool keep(struct watch *watch, const struct notice *notice)
{
	unsigned place = place_of(watch, slice_of(notice->id, notice->id_bytes));

	if (place < watch->count && compare(&watch->notices[place], slice_of(notice->id, notice->id_bytes)) == 0) {
		watch->notices[place] = *notice;
		return true;
	}
	if (!ARRAY_RESERVE(watch->notices, watch->capacity, watch->count + 1))
		return false;
	memmove(&watch->notices[place + 1], &watch->notices[place], (watch->count - place) * sizeof(*notice));
	watch->notices[place] = *notice;
	watch->count++;
	return true;
}

static bool on_stored(void *context, struct slice id, struct slice value)
{
	struct unpacker u = unpacker_over(value);
	struct notice notice = {.until_ns = unpack_u64(&u), .id_bytes = (uint8_t)id.size};

	notice.stage = unpack_u8(&u);
	if (u.bad || id.size > sizeof(notice.id))
		return true; /* of a later version: told again at worst */
	memcpy(notice.id, id.data, id.size);
	return keep(context, &notice);
}

/* ---- telling ---- */

static void on_report(struct letter *message)
{
	struct report *report = container_of(message, struct report, message);
	struct webhook_shard *sender = report->sender;
	struct slice body = slice_of(report->body, report->body_bytes);
	struct log_field fields[] = {LOG_TEXT("workspace", slice_of_string(report->workspace ? report->workspace->id : "")),
		LOG_TEXT("alert", body)};

	assert_on_shard(sender->shard);
	if (sender->log && report->workspace)
		log_say(sender->log, LOG_WARN, report->what, fields, sizeof(fields) / sizeof(fields[0]));
	if (report->workspace)
		alert_send(sender, report->workspace, slice_of_string(report->team), body);
	else
		webhook_send(sender, webhook_of_gateway(sender->snapshot->settings), body, NULL, NULL);
	snapshot_give(&report->snapshot);
	atomic_fetch_sub(&report->watch->unsettled, 1);
	free(report);
}

static void drop(struct report *report)
{
	snapshot_give(&report->snapshot);
	free(report);
}

static void send_report(struct watch *watch, struct report *report)
{
	report->sender = watch->options.sender(watch->options.context);
	if (!report->sender) {
		drop(report);
		return;
	}
	atomic_fetch_add(&watch->unsettled, 1);
	shard_send(report->sender->shard, &report->message, on_report, watch->shard);
}

void watch_tell(struct watch *watch, struct shard *shard, struct slice body)
{
	struct report *report = calloc(1, sizeof(*report) + body.size);

	if (!report)
		return;
	watch->shard = shard;
	report->watch = watch;
	report->body_bytes = body.size;
	memcpy(report->body, body.data, body.size);
	send_report(watch, report);
}

static void on_written(struct records_write *write)
{
	struct watch *watch = container_of(write, struct watch, write);

	watch->writing = false;
	for (unsigned i = 0; i < watch->told_count; i++) {
		if (write->result == 0 && keep(watch, &watch->told[i]))
			send_report(watch, watch->reports[i]);
		else
			drop(watch->reports[i]);
	}
	watch->told_count = 0;
}

static void add_record(struct watch *watch, struct slice id, struct slice value)
{
	watch->records[watch->record_count++] = (struct record){.table = RECORDS_NOTICES, .id = id, .value = value};
}

/* What the thing is, and what is said of it. */
struct subject {
	const struct workspace_settings *workspace;
	char kind; /* the first of its id */
	const char *id, *team, *type, *what;
	uint64_t until_ns;
	unsigned stage;
};

static struct text begin_body(const struct watch *watch, const struct subject *subject, struct report *report)
{
	struct text json = text_over(report->body, WEBHOOK_BODY_BYTES);

	alert_begin(&json, watch->shard, subject->type, watch->options.node, subject->workspace->id);
	alert_begin_text(&json, subject->what, subject->workspace->id, "key",
		subject->id == subject->workspace->id ? NULL : subject->id);
	return json;
}

/* Whether it is to be told; then its body is begun up to the closing quote of `text`, and end_notice() follows. */
static struct report *begin_notice(struct watch *watch, const struct subject *subject, struct text *json)
{
	struct notice *notice = &watch->told[watch->told_count];
	const struct notice *before;
	struct report *report;
	size_t size = strlen(subject->id);

	if (watch->told_count == TOLD_AT_ONCE_MAX || 1 + size > sizeof(notice->id))
		return NULL;
	if (CONFIG(CLUSTER) && watch->options.escrow && !escrow_owns(watch->options.escrow, subject->workspace->id))
		return NULL;
	*notice = (struct notice){
		.until_ns = subject->until_ns, .stage = (uint8_t)subject->stage, .id_bytes = (uint8_t)(1 + size)};
	notice->id[0] = subject->kind;
	memcpy(notice->id + 1, subject->id, size);
	before = find(watch, slice_of(notice->id, notice->id_bytes));
	if (before && before->until_ns == subject->until_ns && before->stage >= subject->stage)
		return NULL;
	report = calloc(1, sizeof(*report) + WEBHOOK_BODY_BYTES);
	if (!report)
		return NULL;
	report->watch = watch;
	report->workspace = subject->workspace;
	report->team = subject->team;
	report->what = subject->what;
	report->snapshot = snapshot_borrow(watch->snapshot);
	*json = begin_body(watch, subject, report);
	return report;
}

static void end_notice(struct watch *watch, struct report *report, const struct text *json)
{
	const struct notice *notice = &watch->told[watch->told_count];
	struct packer p = packer_over(watch->values[watch->told_count], VALUE_BYTES);

	if (json->full) { /* names are bounded to less */
		drop(report);
		return;
	}
	report->body_bytes = json->size;
	pack_u64(&p, notice->until_ns);
	pack_u8(&p, notice->stage);
	watch->reports[watch->told_count] = report;
	add_record(
		watch, slice_of(notice->id, notice->id_bytes), slice_of(watch->values[watch->told_count], VALUE_BYTES));
	watch->told_count++;
}

/* ---- keys ---- */

/* 0: not yet; then each time it is nearer, one more. */
static unsigned stage_of(uint64_t until_ns, uint64_t now_ns)
{
	static const uint64_t stages[] = {7 * DAY_NS, DAY_NS};
	unsigned stage = 0;

	while (stage < sizeof(stages) / sizeof(stages[0]) && until_ns > now_ns && until_ns - now_ns <= stages[stage])
		stage++;
	return stage;
}

static void look_at_end(
	struct watch *watch, const struct key_settings *key, struct subject *subject, const char *member)
{
	struct report *report;
	struct text json;

	subject->stage = stage_of(subject->until_ns, shard_wall_ns(watch->shard));
	if (subject->stage == 0)
		return;
	subject->team = key->team;
	subject->workspace =
		tenant_index_item(watch->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace));
	report = subject->workspace ? begin_notice(watch, subject, &json) : NULL;
	if (!report)
		return;
	text_char(&json, '"');
	json_put_text(&json, "key_id", slice_of_string(key->id));
	json_put_string(&json, "key_name", key->name);
	json_put_time(&json, member, subject->until_ns);
	text_char(&json, '}');
	end_notice(watch, report, &json);
}

static void look_at_key(struct watch *watch, const struct key_settings *key)
{
	struct subject expiry = {.kind = 'k',
		.id = key->id,
		.type = "key.expiring",
		.what = "a virtual key expires soon",
		.until_ns = key->expires_at_ns};
	struct subject secret = {.kind = 's',
		.id = key->id,
		.type = "key.secret_expiring",
		.what = "the secret of a virtual key before its rotation ends soon",
		.until_ns = key->previous_until_ns};

	if (key->disabled || key->revoked_at_ns)
		return;
	look_at_end(watch, key, &expiry, "expires_at");
	look_at_end(watch, key, &secret, "previous_secret_until");
}

/* ---- hours ---- */

static int compare_to_hour(const void *workspace, const void *hour)
{
	return strcmp(workspace, ((const struct hour *)hour)->workspace->id);
}

static const struct anomaly *anomaly_of(const struct watch *watch, const char *workspace)
{
	const struct hour *hour =
		watch->hours ? bsearch(workspace, watch->hours, watch->hour_count, sizeof(*hour), compare_to_hour)
			     : NULL;

	return hour ? &hour->anomaly : NULL;
}

/* For the workspaces that there are now. */
static bool follow_snapshot(struct watch *watch, struct snapshot *snapshot)
{
	unsigned count = tenant_workspace_count(snapshot->keys);
	struct tenant_walk workspaces = {.index = snapshot->keys, .kind = TENANT_WORKSPACE};
	struct hour *hours;

	if (watch->snapshot == snapshot)
		return true;
	hours = calloc(count + 1, sizeof(*hours));
	if (!hours)
		return false;
	for (unsigned i = 0; i < count; i++) {
		const struct workspace_settings *workspace = tenant_walk_next(&workspaces);
		const struct anomaly *before = anomaly_of(watch, workspace->id);

		hours[i].workspace = workspace;
		if (before)
			hours[i].anomaly = *before;
	}
	free(watch->hours);
	watch->hours = hours;
	watch->hour_count = count;
	snapshot_give(&watch->snapshot);
	watch->snapshot = snapshot_borrow(snapshot);
	return true;
}

static int64_t with_other_nodes(const struct watch *watch, const char *workspace, uint32_t day, int64_t nusd)
{
	struct escrow_service *escrow = watch->options.escrow;

	return CONFIG(CLUSTER) && escrow ? add_nusd(nusd, escrow_spent_elsewhere_nusd(escrow, workspace, day)) : nusd;
}

static void learn_usual(struct watch *watch, const char *workspace, uint32_t day, struct anomaly *anomaly)
{
	int64_t days_nusd[ANOMALY_DAYS];

	if (anomaly->usual_day == day)
		return;
	for (uint32_t i = 0; i < ANOMALY_DAYS; i++)
		days_nusd[i] = with_other_nodes(watch, workspace, day - 1 - i,
			store_spend_nusd(watch->options.store, COUNTER_WORKSPACE, slice_of_string(workspace), SLICE(""),
				day - 1 - i, day - 1 - i));
	anomaly->usual_nusd = anomaly_usual_nusd(days_nusd);
	anomaly->usual_day = day;
}

/* By this node's receipts, which are counted by the day. NULL: no key has spent, or there are too many to ask. */
static const struct key_settings *find_top_key(const struct watch *watch, const char *workspace, uint32_t day)
{
	struct tenant_walk keys =
		tenant_members(watch->snapshot->keys, TENANT_KEY, TENANT_WORKSPACE, slice_of_string(workspace));
	const struct key_settings *key, *top = NULL;
	int64_t top_nusd = 0;

	for (unsigned count = 0; (key = tenant_walk_next(&keys)); count++) {
		int64_t nusd =
			store_spend_nusd(watch->options.store, COUNTER_KEY, slice_of_string(key->id), SLICE(""), day, day);

		if (count == RANKED_KEYS_MAX)
			return NULL;
		if (nusd > top_nusd) {
			top = key;
			top_nusd = nusd;
		}
	}
	return top;
}

static void tell_hour(struct watch *watch, const struct workspace_settings *workspace, const struct anomaly *anomaly,
	int64_t spent_nusd)
{
	const struct subject subject = {.kind = 'h',
		.id = workspace->id,
		.type = "spend.anomaly",
		.what = "a workspace spends far more than usual",
		.workspace = workspace,
		.until_ns = (anomaly->hour + UINT64_C(1)) * HOUR_NS,
		.stage = 1};
	struct text json;
	struct report *report = begin_notice(watch, &subject, &json);
	const struct key_settings *key;

	if (!report)
		return;
	key = find_top_key(watch, workspace->id, anomaly->usual_day);
	text_literal(&json, ": ");
	text_usd(&json, spent_nusd);
	text_literal(&json, " USD in this hour, against ");
	text_usd(&json, anomaly->usual_nusd);
	text_literal(&json, " in a usual one");
	if (key) {
		text_literal(&json, ". The key ");
		alert_add_name(&json, slice_of_string(key->name));
		text_format(&json, " (%s) has spent the most today%s", key->id, watch->options.escrow ? " at this node" : "");
	}
	text_char(&json, '"');
	json_put_string(&json, "key_id", key ? key->id : NULL);
	json_put_time(&json, "hour_begins", anomaly->hour * HOUR_NS);
	json_put_usd(&json, "spent_usd", spent_nusd);
	json_put_usd(&json, "usual_usd", anomaly->usual_nusd);
	text_literal(&json, "}");
	end_notice(watch, report, &json);
}

static void look_at_hours(struct watch *watch, uint64_t now_ns)
{
	for (unsigned i = 0; i < watch->hour_count; i++) {
		const struct workspace_settings *workspace = watch->hours[i].workspace;
		struct anomaly *anomaly = &watch->hours[i].anomaly;
		int64_t spent_nusd, total_nusd = store_total_nusd(watch->options.store, COUNTER_WORKSPACE,
					    slice_of_string(workspace->id), SLICE(""));

		total_nusd = with_other_nodes(watch, workspace->id, 0, total_nusd);
		learn_usual(watch, workspace->id, (uint32_t)(now_ns / DAY_NS), anomaly);
		if (anomaly_look(anomaly, (uint32_t)(now_ns / HOUR_NS), total_nusd, &spent_nusd))
			tell_hour(watch, workspace, anomaly, spent_nusd);
	}
}

/* ---- the look ---- */

static void forget_over(struct watch *watch, uint64_t now_ns)
{
	unsigned kept = 0, over = 0;

	for (unsigned i = 0; i < watch->count; i++) {
		struct notice *notice = &watch->notices[i];

		if (notice->until_ns > now_ns || over == TOLD_AT_ONCE_MAX) {
			watch->notices[kept++] = *notice;
			continue;
		}
		memcpy(watch->over[over], notice->id, notice->id_bytes);
		add_record(watch, slice_of(watch->over[over++], notice->id_bytes), slice_of(NULL, 0));
	}
	watch->count = kept;
}

void watch_look(struct watch *watch, struct shard *shard, struct snapshot *snapshot)
{
	struct tenant_walk expiring = {.index = snapshot->keys, .kind = TENANT_KEY, .group = GROUP_EXPIRING};
	const struct key_settings *key;
	uint64_t now_ns = shard_wall_ns(shard);

	watch->shard = shard;
	if (watch->writing || !follow_snapshot(watch, snapshot))
		return;
	watch->record_count = watch->told_count = 0;
	forget_over(watch, now_ns);
	while ((key = tenant_walk_next(&expiring)))
		look_at_key(watch, key);
	look_at_hours(watch, now_ns);
	if (watch->record_count == 0)
		return;
	watch->writing = true;
	watch->write = (struct records_write){
		.shard = watch->shard, .done = on_written, .records = watch->records, .count = watch->record_count};
	records_write_start(watch->options.store, &watch->write);
}

int watch_open(struct watch **out, const struct watch_options *options)
{
	struct watch *watch = calloc(1, sizeof(*watch));

	*out = watch;
	if (!watch)
		return -ENOMEM;
	watch->options = *options;
	return records_read(watch->options.store, RECORDS_NOTICES, slice_of(NULL, 0), false, on_stored, watch);
}

bool watch_settled(const struct watch *watch)
{
	return atomic_load(&watch->unsettled) == 0;
}

void watch_close(struct watch *watch)
{
	if (!watch)
		return;
	for (unsigned i = 0; i < watch->told_count; i++) /* written, perhaps, and not told */
		drop(watch->reports[i]);
	snapshot_give(&watch->snapshot);
	free(watch->hours);
	free(watch->notices);
	free(watch);
}
