/*
 * The sums stay for 430 days. If a workspace has over 262,144 of them on one day, a statement that needs that day gets
 * 409 receipts_expired.
 */
#include "store/search/summaries.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/array.h"
#include "core/civil.h"
#include "core/clock.h"
#include "store/charges.h"
#include "store/spend.h"

enum {
	DAY_KEY_BYTES = 5,
	HEAD_BYTES = DAY_KEY_BYTES + 2,
	NAME_PARTS = 7,
	KEY_BYTES = HEAD_BYTES + (NAME_PARTS + RECEIPT_TAGS_MAX) * DIMENSION_VALUE_BYTES,
	ROW_BYTES = 1024, /* a longer key counts as several rows */
	STORED_FIGURES = (FIGURES_OF_SPEND | FIGURES_OF_CACHE | FIGURES_OF_UNPRICED | 1 << FIGURE_ERRORS) &
			 ~(1 << FIGURE_SAVINGS),
	WHOLE_DAY = 255,
	ROWS_A_DAY = SPEND_ROWS_MAX, /* of each kind, for a workspace; clients choose tags and users */
	REMOVALS_A_STEP = 2048,
};

enum kind { KIND_CALLS = 'c', KIND_COUNT = 'n', KIND_SPLIT = 's', KIND_TAGS = 't' };

#define QUARTER_NS (900 * NS_PER_S)

static const enum dimension name_parts[NAME_PARTS] = {DIMENSION_WORKSPACE, DIMENSION_TEAM, DIMENSION_KEY,
	DIMENSION_USER, DIMENSION_MODEL, DIMENSION_PROVIDER, DIMENSION_CREDENTIAL};

static struct packer key_of_day(char *memory, size_t bytes, uint32_t day)
{
	struct packer key = packer_over(memory, bytes);

	pack_u8(&key, 'z');
	pack_be32(&key, day);
	return key;
}

static int read_sum(struct slice value, struct summary_sum *sum)
{
	struct unpacker u = unpacker_over(value);

	*sum = (struct summary_sum){.first_ns = unpack_varint(&u)};
	sum->last_ns = sum->first_ns + unpack_varint(&u);
	for (enum figure figure = 0; figure < FIGURE_COUNT; figure++)
		if (STORED_FIGURES >> figure & 1 && (figure != FIGURE_UNPRICED || unpack_has_more(&u)))
			*figure_in(&sum->figures, figure) = unpack_signed(&u);
	return u.bad ? -EBADMSG : 0;
}

static void put_sum(struct kv *kv, struct kv_batch *batch, struct slice key, struct summary_sum *sum)
{
	char value[(2 + FIGURE_COUNT) * PACK_VARINT_BYTES_MAX];
	struct packer p = PACKER(value);

	pack_varint(&p, sum->first_ns);
	pack_varint(&p, sum->last_ns - sum->first_ns);
	for (enum figure figure = 0; figure < FIGURE_COUNT; figure++)
		if (STORED_FIGURES >> figure & 1)
			pack_signed(&p, *figure_in(&sum->figures, figure));
	kv_batch_put(kv, batch, KV_INDEX, key, packed(&p));
}

static void add_sum(struct summary_sum *sum, const struct summary_sum *more)
{
	sum->first_ns = sum->last_ns ? MIN(sum->first_ns, more->first_ns) : more->first_ns;
	sum->last_ns = MAX(sum->last_ns, more->last_ns);
	figures_add(&sum->figures, &more->figures);
}

/* ---- summing ---- */

static bool borders_month(uint32_t day)
{
	return civil_date(day).day == 1 || civil_date(day + 1).day == 1;
}

/* NULL: summaries->error is set. */
static struct summary_sum *sum_at(struct summaries *summaries, struct slice key)
{
	uint32_t count = summaries->keys.count;
	int number = ARRAY_RESERVE(summaries->sums, summaries->capacity, count + 1) ? names_add(&summaries->keys, key)
										    : -ENOMEM;

	if (number < 0) {
		summaries->error = number;
		return NULL;
	}
	if ((uint32_t)number > count)
		summaries->sums[count] = (struct summary_sum){0};
	return &summaries->sums[number - 1];
}

static void add(struct summaries *summaries, const struct receipt *receipt, bool is_last, enum kind kind,
	uint8_t quarter, const enum dimension *parts, unsigned count)
{
	const struct summary_sum call = {{.counter = {.receipts = is_last,
						  .unpriced_calls = charges_unpriced_count(receipt),
						  .prompt_tokens = receipt->prompt_tokens,
						  .completion_tokens = receipt->completion_tokens,
						  .spend_nusd = receipt_total_nusd(receipt),
						  .savings = receipt_savings(receipt)},
						 .errors = is_last && receipt->status >= 400,
						 .cached_tokens = receipt->cached_tokens,
						 .cache_write_tokens = receipt->cache_write_tokens,
						 .miss_nusd = receipt->miss_nusd},
		receipt->wall_ns, receipt->wall_ns};
	char memory[KEY_BYTES], value[DIMENSION_VALUE_BYTES];
	struct packer key = key_of_day(memory, sizeof(memory), (uint32_t)(receipt->wall_ns / NS_PER_DAY));
	struct summary_sum *sum;

	pack_u8(&key, (uint8_t)kind);
	pack_u8(&key, quarter);
	for (unsigned i = 0; i < count; i++) {
		struct slice part = dimension_value(receipt, parts[i], value);

		if (i)
			pack_u8(&key, 0);
		if (part.size)
			pack_slice(&key, part);
	}
	sum = key.full ? NULL : sum_at(summaries, packed(&key));
	if (sum)
		add_sum(sum, &call);
}

static int add_attempt(void *summaries, const struct receipt *receipt, bool is_last)
{
	uint32_t day = (uint32_t)(receipt->wall_ns / NS_PER_DAY);
	uint8_t quarter = borders_month(day) ? (uint8_t)(receipt->wall_ns % NS_PER_DAY / QUARTER_NS) : WHOLE_DAY;
	enum dimension parts[NAME_PARTS + RECEIPT_TAGS_MAX] = {};

	for (unsigned i = 0; i < NAME_PARTS + receipt->tag_count; i++)
		parts[i] = i < NAME_PARTS ? name_parts[i] : DIMENSION_TAG + i - NAME_PARTS;
	add(summaries, receipt, is_last, KIND_CALLS, quarter, parts, NAME_PARTS);
	add(summaries, receipt, is_last, KIND_SPLIT, quarter, parts, NAME_PARTS + receipt->tag_count);
	for (unsigned i = 0; quarter != WHOLE_DAY && i < receipt->tag_count; i++)
		add(summaries, receipt, is_last, KIND_TAGS, quarter,
			(enum dimension[]){DIMENSION_WORKSPACE, DIMENSION_TAG + i}, 2);
	return 0;
}

void summaries_add(struct summaries *summaries, const struct receipt *receipt, uint64_t now_ns)
{
	if (receipt->wall_ns / NS_PER_DAY + SUMMARY_DAYS >= now_ns / NS_PER_DAY)
		charges_each(receipt, add_attempt, summaries);
}

/* Counts a new row in `counts`, whose `receipts` stand for rows. Returns whether it has room, or -errno. */
static int count_row(struct summaries *counts, struct kv *kv, struct slice row_key)
{
	struct slice name = slice_after(row_key, HEAD_BYTES);
	LOCAL_TEXT(key, KEY_BYTES);
	struct summary_sum *sum;
	uint64_t *count;
	int rc = 0;

	text_add(&key, slice_of(row_key.data, DAY_KEY_BYTES));
	text_char(&key, KIND_COUNT);
	text_char(&key, row_key.data[DAY_KEY_BYTES]);
	text_add(&key, slice_cut(&name, '\0'));
	sum = sum_at(counts, text_slice(&key));
	if (!sum)
		return counts->error;
	count = &sum->figures.counter.receipts;
	if (!*count)
		rc = kv_get_numbers(kv, KV_INDEX, text_slice(&key), count, 1, 1);
	*count += howmany(row_key.size, ROW_BYTES);
	return rc < 0 ? rc : *count <= ROWS_A_DAY;
}

static int put_row(
	struct summaries *counts, struct kv *kv, struct kv_batch *batch, struct slice key, struct summary_sum sum)
{
	struct summary_sum before;
	struct kv_row row;
	int rc = kv_get(kv, KV_INDEX, key, &row);

	if (rc == 0) {
		if (read_sum(row.value, &before) == 0)
			add_sum(&sum, &before);
		kv_row_fini(&row);
	} else if (rc != -ENOENT || (rc = count_row(counts, kv, key)) <= 0) {
		return rc;
	}
	put_sum(kv, batch, key, &sum);
	return 0;
}

int summaries_put(const struct summaries *summaries, struct kv *kv, struct kv_batch *batch)
{
	struct summaries counts = {0};
	int rc = summaries->error;

	for (uint32_t i = 0; rc == 0 && i < summaries->keys.count; i++)
		rc = put_row(&counts, kv, batch, names_at(&summaries->keys, i + 1), summaries->sums[i]);
	for (uint32_t i = 0; rc == 0 && i < counts.keys.count; i++)
		kv_batch_put_numbers(kv, batch, KV_INDEX, names_at(&counts.keys, i + 1),
			&counts.sums[i].figures.counter.receipts, 1);
	summaries_clear(&counts);
	return rc;
}

void summaries_clear(struct summaries *summaries)
{
	names_clear(&summaries->keys);
	free(summaries->sums);
	*summaries = (struct summaries){0};
}

int summaries_expire(struct kv *kv, struct kv_batch *batch, uint64_t now_ns)
{
	char memory[DAY_KEY_BYTES];
	struct packer end =
		key_of_day(memory, sizeof(memory), (uint32_t)(MAX(now_ns / NS_PER_DAY, SUMMARY_DAYS) - SUMMARY_DAYS));
	struct kv_walk *walk = kv_walk_open(kv, KV_INDEX);
	int count = 0;

	if (!walk)
		return -EIO;
	for (kv_walk_seek(walk, slice_of(memory, 1));
		count < REMOVALS_A_STEP && kv_walk_valid(walk) && slice_compare(kv_walk_key(walk), packed(&end)) < 0;
		kv_walk_next(walk), count++)
		kv_batch_delete(kv, batch, KV_INDEX, kv_walk_key(walk));
	return kv_walk_finish(walk, 0) < 0 ? -EIO : count;
}

/* ---- reading ---- */

struct reading {
	const struct store_query *query;
	uint64_t day_ns, since_ns, until_ns;
	struct edges *edges;
	uint64_t *missing;
};

/* Takes a name apart, by dimension. A 't' row has only the workspace. The tags are the rest, which may be none. */
static void read_name(enum kind kind, struct slice name, struct slice values[static DIMENSION_NONE + 1])
{
	for (unsigned i = 0; i < (kind == KIND_TAGS ? 1 : NAME_PARTS); i++)
		values[name_parts[i]] = slice_cut(&name, '\0');
	values[DIMENSION_TAG] = name;
}

bool summaries_have(enum dimension dimension)
{
	for (unsigned i = 0; i < NAME_PARTS; i++)
		if (name_parts[i] == dimension)
			return true;
	return false;
}

struct visitor {
	summary_visit *visit;
	void *context;
};

/* `key` begins with the quarter. */
static int visit_row(void *context, struct slice key, struct slice value)
{
	const struct visitor *visitor = context;
	struct summary_sum sum;
	struct summary summary;

	if (!key.size || read_sum(value, &sum) < 0)
		return 0;
	summary = (struct summary){.sum = sum.figures, .first_ns = sum.first_ns, .last_ns = sum.last_ns};
	read_name(KIND_CALLS, slice_after(key, 1), summary.values);
	return visitor->visit(visitor->context, &summary);
}

int summaries_each(struct kv *kv, uint32_t day, summary_visit *visit, void *context)
{
	char memory[DAY_KEY_BYTES + 1];
	struct packer prefix = key_of_day(memory, sizeof(memory), day);

	pack_u8(&prefix, KIND_CALLS);
	return kv_each(kv, KV_INDEX, packed(&prefix), visit_row, &(struct visitor){visit, context});
}

static struct slice statement_tag(const struct store_query *query, struct slice tags)
{
	struct slice tag = SLICE_NONE;

	while (tags.size && !edges_is_statement_tag(query, tag))
		tag = slice_cut(&tags, '\0');
	return tag;
}

/* `key` begins with the kind. */
static int read_row(void *context, struct slice key, struct slice value)
{
	const struct reading *reading = context;
	const struct store_query *query = reading->query;
	const struct total_name *by = &total_names[query->dimension];
	struct slice values[DIMENSION_NONE + 1] = {0};
	struct unpacker u = unpacker_over(key);
	enum kind kind = unpack_u8(&u);
	uint8_t quarter = unpack_u8(&u);
	uint64_t start_ns = reading->day_ns + (quarter == WHOLE_DAY ? 0 : quarter * QUARTER_NS);
	uint64_t end_ns = start_ns + (quarter == WHOLE_DAY ? NS_PER_DAY : QUARTER_NS);
	bool is_within = start_ns >= reading->since_ns && end_ns <= reading->until_ns;
	bool by_tag = query->dimension == COUNTER_TAG, is_split = spend_is_split(query);
	struct edge_calls calls = {.in_total = kind == (by_tag && is_split ? KIND_SPLIT : KIND_CALLS)};
	struct summary_sum sum;

	if (u.bad || !(calls.in_total || (by_tag && !is_split && kind != KIND_SPLIT)))
		return 0;
	if (kind == KIND_COUNT) { /* The totals would not show that rows of tags are missing. */
		u = unpacker_over(value);
		return quarter == KIND_TAGS && unpack_u64(&u) > ROWS_A_DAY ? -ENODATA : 0;
	}
	read_name(kind, slice_after(key, 2), values);
	if (!bounds_cover(query->filter.bounds, values[DIMENSION_WORKSPACE], values[DIMENSION_TEAM]) ||
		(!is_within && end_ns > reading->since_ns && start_ns < reading->until_ns) || read_sum(value, &sum) < 0)
		return 0;
	calls.sum = sum.figures.counter;
	if (kind == KIND_SPLIT)
		values[DIMENSION_TAG] = statement_tag(query, values[DIMENSION_TAG]);
	if (calls.in_total)
		*reading->missing -= MIN(*reading->missing, calls.sum.receipts);
	if (!is_within)
		return 0;
	calls.workspace = values[DIMENSION_WORKSPACE];
	calls.first = values[by->first];
	calls.second = values[by->second];
	calls.then = is_split ? values[query->then] : SLICE_NONE;
	return reading->edges->count > SPEND_ROWS_MAX ? -E2BIG : edges_add_calls(reading->edges, query, &calls);
}

int summaries_read(const struct search *search, uint32_t day, uint64_t since_ns, uint64_t until_ns, struct edges *edges,
	uint64_t *missing)
{
	const struct store_query *query = search->query;
	char memory[DAY_KEY_BYTES];
	struct packer prefix = key_of_day(memory, sizeof(memory), day);

	if (!query->spend_export->is_of_month)
		return 0;
	/* A limited admin's statement by tag would need a 't' row of each team on every day. */
	if (spend_is_split(query) ? !summaries_have(query->then)
				  : query->dimension == COUNTER_TAG && query->filter.bounds)
		return 0;
	return kv_each(search->kv, KV_INDEX, packed(&prefix), read_row,
		&(struct reading){query, day * NS_PER_DAY, since_ns, until_ns, edges, missing});
}
