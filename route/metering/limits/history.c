#include "route/metering/limits/history.h"

#include "core/array.h"
#include "route/metering/limits/bind.h"
#include "route/metering/limits/merge.h"
#include "store/scan/scan.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { RECEIPTS_MAX = 500000 }; /* bounds the time of a start */
enum { OPEN_ROWS = 4096 };

void limit_history_fini(struct limit_history *history)
{
	free(history->rows);
	*history = (struct limit_history){0};
}

bool limit_history_reserve(struct limit_history *history, size_t rows)
{
	return ARRAY_RESERVE(history->rows, history->capacity, history->count + rows);
}

static void append(struct limit_history *history, uint64_t id, enum limit_kind kind, uint64_t at, uint64_t amount)
{
	assert(history->count < history->capacity);
	history->rows[history->count++] =
		(struct limit_history_row){.meter = id, .kind = (uint16_t)kind, .at = at, .amount = amount};
}

static void sort(struct limit_history *history)
{
	if (history->count)
		qsort(history->rows, history->count, sizeof(*history->rows),
			array_compare_u64); /* a row begins with its meter */
}

/* Returns the meter's first row among the first `count`; `count` if it has none. */
static size_t find(const struct limit_history *history, size_t count, uint64_t id)
{
	size_t low = 0, high = count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (history->rows[middle].meter < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low < count && history->rows[low].meter == id ? low : count;
}

/* ---- from and to meters ---- */

void limit_history_add(
	struct limit_history *history, uint64_t id, struct limit_meter *meter, const struct limit_time *time)
{
	limit_meter_advance(meter, time);
	if (meter->rpd.used)
		append(history, id, LIMIT_RPD, meter->rpd.day, meter->rpd.used);
	for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
		const struct limit_sliding *sliding = limit_meter_sliding(meter, kind);
		uint64_t width_ns = limit_kinds[kind].window_ns / LIMIT_WINDOW_SLOTS;

		if (!sliding)
			continue;
		if (sliding->pace.busy_until_ns > time->now_ns)
			append(history, id, kind, sliding->pace.busy_until_ns, 0);
		for (uint64_t slot = sliding->window.first; slot <= sliding->window.last; slot++)
			if (sliding->window.slots[slot % LIMIT_SLOTS])
				append(history, id, kind, slot * width_ns, sliding->window.slots[slot % LIMIT_SLOTS]);
	}
}

static void apply(const struct limit_history_row *row, bool counts_cached, struct limit_meter *meter, uint64_t now_ns)
{
	struct limit_sliding *sliding =
		row->kind < LIMIT_KINDS ? limit_meter_sliding(meter, (enum limit_kind)row->kind) : NULL;

	if (sliding && row->amount)
		limit_window_debit(&sliding->window, MIN(row->at, now_ns),
			limit_counted_tokens(counts_cached, row->amount, row->cached));
	else if (sliding)
		sliding->pace.busy_until_ns = row->at;
	else if (row->kind == LIMIT_RPD && row->at == meter->rpd.day)
		meter->rpd.used = row->amount;
}

/* Builds `meter` from the rows that begin at `at`, and returns the next meter's first row. */
static size_t read_meter(
	const struct limit_history *history, size_t at, struct limit_meter *meter, const struct limit_time *time)
{
	uint64_t id = history->rows[at].meter;
	bool counts_cached = !history->rows[at].skips_cached;

	limit_meter_init(meter);
	limit_meter_advance(meter, time);
	for (; at < history->count && history->rows[at].meter == id; at++)
		apply(&history->rows[at], counts_cached, meter, time->now_ns);
	return at;
}

void limit_history_note_limits(struct limit_history *history, uint64_t id, const struct limit_settings *limits)
{
	size_t at = find(history, history->count, id);

	if (at < history->count)
		history->rows[at].skips_cached = limits->tpm && !limits->tpm_counts_cached;
}

void limit_history_restore(
	const struct limit_history *history, uint64_t id, struct limit_meter *meter, const struct limit_time *time)
{
	size_t at = find(history, history->count, id);
	struct limit_meter found;

	if (at == history->count)
		return;
	read_meter(history, at, &found, time);
	limit_meter_merge(meter, &found, time);
}

bool limit_history_complete(
	struct limit_history *history, const struct limit_history *earlier, const struct limit_time *time)
{
	size_t own_count = history->count;
	struct limit_meter meter;

	sort(history);
	for (size_t at = 0; at < earlier->count;) {
		uint64_t id = earlier->rows[at].meter;

		at = read_meter(earlier, at, &meter, time);
		if (!limit_history_reserve(history, LIMIT_HISTORY_METER_ROWS))
			return false;
		if (find(history, own_count, id) == own_count)
			limit_history_add(history, id, &meter, time);
	}
	if (history->count > own_count)
		sort(history);
	return true;
}

/* ---- from receipts ---- */

struct reading {
	struct limit_history *history;
	struct limit_time time;
	unsigned receipts;
	bool failed;
	uint64_t second, tokens, cached_tokens; /* of the current receipt; the second is monotonic */
	uint32_t open_rows[OPEN_ROWS];          /* by hash: a row that the calls of one meter and second may share */
};

static void add_amount(struct reading *reading, uint64_t id, enum limit_kind kind, uint64_t amount, uint64_t cached)
{
	struct limit_history *history = reading->history;
	uint32_t *open = &reading->open_rows[(id + reading->second * LIMIT_KINDS + kind) % OPEN_ROWS];
	struct limit_history_row *row = &history->rows[*open];

	if (history->count && row->meter == id && row->kind == kind && row->at == reading->second * NS_PER_S) {
		row->amount += amount;
		row->cached = (uint32_t)MIN(row->cached + cached, UINT32_MAX);
	} else if (amount) {
		*open = (uint32_t)history->count;
		append(history, id, kind, reading->second * NS_PER_S, amount);
		history->rows[*open].cached = (uint32_t)MIN(cached, UINT32_MAX);
	}
}

static void add_call(struct reading *reading, enum limit_place place, struct slice workspace, struct slice name)
{
	char memory[NAME_BYTES_MAX];
	struct slice prefix;
	uint64_t id;

	if (!name.data || workspace.size + name.size + 2 >= sizeof(memory))
		return;
	prefix = limit_name(memory, place, workspace, "");
	memcpy(memory + prefix.size, name.data, name.size);
	if (!limit_hash_name(place, slice_of(memory, prefix.size + name.size), &id) ||
		!limit_history_reserve(reading->history, 2)) {
		reading->failed = true;
		return;
	}
	add_amount(reading, id, LIMIT_RPM, 1, 0);
	add_amount(reading, id, LIMIT_TPM, reading->tokens, reading->cached_tokens);
}

/*
 * Counts a receipt in the rate limits of all its scopes. A receipt does not say when its call was admitted, so the call
 * counts from its first content on.
 */
static int add_receipt(void *context, uint64_t, struct slice, const struct receipt *receipt)
{
	struct reading *reading = context;
	uint64_t wall_ns = receipt->wall_ns + (receipt->ttft_ns ? receipt->ttft_ns : receipt->latency_ns);
	uint64_t age_ns = reading->time.wall_ns - MIN(wall_ns, reading->time.wall_ns);
	bool counts = receipt->provider.data && receipt->api != API_BATCH; /* an answer from the cache has one too */
	bool clock_was_wrong = wall_ns > reading->time.wall_ns + LIMIT_MINUTE_NS;

	if (counts && age_ns < LIMIT_MINUTE_NS && !clock_was_wrong) {
		reading->second = (reading->time.now_ns - MIN(age_ns, reading->time.now_ns)) / NS_PER_S;
		reading->tokens = receipt->prompt_tokens + receipt->completion_tokens;
		reading->cached_tokens = receipt->cached_tokens;
		add_call(reading, LIMIT_KEY, receipt->workspace, receipt->key_id);
		add_call(reading, LIMIT_TEAM, receipt->workspace, receipt->team);
		add_call(reading, LIMIT_WORKSPACE, receipt->workspace, SLICE(""));
		add_call(reading, LIMIT_PLAN, receipt->workspace, SLICE(""));
		add_call(reading, LIMIT_ENDPOINT, receipt->workspace, receipt->endpoint);
		add_call(reading, LIMIT_USER, receipt->workspace, receipt->user);
		add_call(reading, LIMIT_CREDENTIAL, receipt->provider, receipt->credential);
	}
	return reading->failed ? -ENOMEM : ++reading->receipts == RECEIPTS_MAX;
}

int limit_history_read_receipts(struct limit_history *history, const struct store *store, const struct limit_time *time)
{
	struct reading reading = {.history = history, .time = *time};
	struct scan scan;
	int rc = scan_open(&scan, store, time->wall_ns - LIMIT_MINUTE_NS, UINT64_MAX);

	if (rc == 0)
		rc = scan_run(&scan, true, add_receipt, &reading);
	sort(history);
	return MIN(rc, 0);
}
