/* What a workspace's ledger says: its balance, and its transactions with the usage of each day among them. */
#include <errno.h>
#include <stdlib.h>

#include "core/array.h"
#include "core/clock.h"
#include "core/json_write.h"
#include "core/text.h"
#include "store/commit.h"
#include "store/ledger.h"
#include "core/pack.h"

enum read_bounds {
	ROWS_MAX = 262144,
	KEY_BYTES_MAX = 256,
	ROW_JSON_BYTES = 256 + 6 * (LEDGER_NOTE_BYTES_MAX + LEDGER_REFERENCE_BYTES_MAX),
	HEAD_JSON_BYTES = 1024,
};

struct line {
	uint64_t wall_ns, number; /* number 0: usage of the day that begins then */
	int64_t amount_nusd;
	uint64_t requests;
	enum ledger_kind kind;
	unsigned note_bytes, reference_bytes;
	char note[LEDGER_NOTE_BYTES_MAX], reference[LEDGER_REFERENCE_BYTES_MAX];
};

struct lines {
	struct slice workspace;
	struct line *list;
	size_t count, capacity;
	int64_t credit_nusd, used_nusd;
};

static struct line *add_line(struct lines *lines)
{
	if (lines->count == ROWS_MAX || !ARRAY_RESERVE(lines->list, lines->capacity, lines->count + 1))
		return NULL;
	lines->list[lines->count] = (struct line){.number = 0};
	return &lines->list[lines->count++];
}

static void copy(struct slice text, char *memory, size_t capacity, unsigned *bytes)
{
	*bytes = (unsigned)(text.size < capacity ? text.size : capacity);
	if (*bytes)
		memcpy(memory, text.data, *bytes);
}

static int add_row(void *context, struct slice number, struct slice value)
{
	struct lines *lines = context;
	struct unpacker u = unpacker_over(number);
	uint64_t n = unpack_be64(&u);
	struct ledger_row row;
	struct line *line;

	if (u.bad || !ledger_row_read(value, &row))
		return -EIO;
	line = add_line(lines);
	if (!line)
		return -ENOMEM;
	line->number = n;
	line->wall_ns = row.wall_ns;
	line->kind = row.kind;
	line->amount_nusd = row.amount_nusd;
	copy(row.note, line->note, sizeof(line->note), &line->note_bytes);
	copy(row.reference, line->reference, sizeof(line->reference), &line->reference_bytes);
	lines->credit_nusd += row.amount_nusd;
	return 0;
}

static int read_rows(struct kv *kv, struct lines *lines)
{
	char key[KEY_BYTES_MAX];
	struct packer p = PACKER(key);

	pack_u8(&p, 'l');
	pack_slice(&p, lines->workspace);
	pack_u8(&p, 0);
	return kv_each(kv, KV_RECORDS, packed(&p), add_row, lines);
}

/* The days on which the workspace used a hosted model. `key` is a day, and then any workspace. */
static int add_usage(void *context, struct slice key, struct slice value)
{
	struct lines *lines = context;
	struct counter counter;
	struct line *line;
	uint32_t day;

	if (key.size < sizeof(day) || !slice_equal(slice_after(key, sizeof(day)), lines->workspace))
		return 0;
	memcpy(&day, key.data, sizeof(day));
	if (counters_read_row(value, &counter) < 0)
		return -EIO;
	line = add_line(lines);
	if (!line)
		return -ENOMEM;
	line->wall_ns = be32toh(day) * NS_PER_DAY;
	line->amount_nusd = -counter.spend_nusd;
	line->requests = counter.receipts;
	lines->used_nusd = add_nusd(lines->used_nusd, counter.spend_nusd);
	return 0;
}

/* The lines of usage are the last ones. */
static int add_usage_elsewhere(void *visitor, const struct ledger_day *day)
{
	struct lines *lines = visitor;
	struct line *line = NULL;

	if (!day->hosted_calls && !day->hosted_nusd)
		return 0;
	for (size_t i = lines->count; !line && i > 0 && !lines->list[i - 1].number; i--)
		if (lines->list[i - 1].wall_ns == day->day * NS_PER_DAY)
			line = &lines->list[i - 1];
	if (!line)
		line = add_line(lines);
	if (!line)
		return -ENOMEM;
	line->wall_ns = day->day * NS_PER_DAY;
	line->amount_nusd = add_nusd(line->amount_nusd, -day->hosted_nusd);
	line->requests += (uint64_t)day->hosted_calls;
	lines->used_nusd = add_nusd(lines->used_nusd, day->hosted_nusd);
	return 0;
}

static int newest_first(const void *a, const void *b)
{
	const struct line *x = a, *y = b;

	if (x->wall_ns != y->wall_ns)
		return x->wall_ns < y->wall_ns ? 1 : -1;
	return x->number < y->number ? 1 : -1;
}

static void print_line(struct text *json, const struct line *line)
{
	char memory[64];
	struct text time = text_over(memory, sizeof(memory));

	text_rfc3339(&time, line->wall_ns);
	text_string(json, line->number ? "{\"id\":\"txn_" : "{\"id\":\"usage_");
	if (line->number)
		text_u64(json, line->number);
	else
		text_add(json, slice_of(memory, 10));
	text_literal(json, "\",\"type\":\"");
	text_string(json, line->number ? ledger_kind_name(line->kind) : "usage");
	text_literal(json, "\",\"amount_usd\":");
	text_usd(json, line->amount_nusd);
	json_put_text(json, "created_at", text_slice(&time));
	if (line->number) {
		json_put_text_or_null(json, "note", slice_of(line->note_bytes ? line->note : NULL, line->note_bytes));
		json_put_text_or_null(json, "reference",
			slice_of(line->reference_bytes ? line->reference : NULL, line->reference_bytes));
	} else {
		json_put_u64(json, "requests", line->requests);
	}
	text_char(json, '}');
}

static void print_page(struct text *json, const struct store_query *query, const struct lines *lines)
{
	size_t from = query->cursor < lines->count ? (size_t)query->cursor : lines->count;
	size_t to = lines->count - from > query->limit ? from + query->limit : lines->count;

	text_literal(json, "{\"data\":[");
	for (size_t i = from; i < to; i++)
		print_line(json_put(json, NULL), &lines->list[i]);
	text_char(json, ']');
	if (json_put_known(json, "next_cursor", to < lines->count))
		text_format(json, "\"%zu\"", to);
	text_literal(json, "}\n");
}

/* Of the query's days: those of a month. */
static int read_free(struct kv *kv, const struct store_query *query, struct slice model, uint64_t *tokens)
{
	char key[COUNTER_KEY_BYTES_MAX], day_key[COUNTER_KEY_BYTES_MAX];
	size_t size = counters_key(key, COUNTER_FREE, query->workspace, model);
	int rc = 0;

	*tokens = 0;
	for (uint32_t day = query->from_day; size && rc == 0 && day <= query->to_day; day++) {
		size_t day_size = counters_day_key(day_key, COUNTER_FREE, day, slice_of(key + 2, size - 2));
		struct counter counter;

		rc = commit_read_counter(kv, slice_of(day_key, day_size), &counter);
		if (rc == 0)
			*tokens += counter.prompt_tokens;
		else if (rc == -ENOENT)
			rc = 0;
	}
	return rc;
}

static int print_allowances(struct text *json, struct kv *kv, const struct store_query *query)
{
	int rc = 0;

	json_put_array(json, "free_allowances");
	for (unsigned i = 0; rc == 0 && i < query->allowance_count; i++) {
		const struct store_allowance *allowance = &query->allowances[i];
		uint64_t used;

		rc = read_free(kv, query, allowance->model, &used);
		used += query->elsewhere && query->elsewhere->free_tokens[i] > 0
				? (uint64_t)query->elsewhere->free_tokens[i]
				: 0;
		json_put_object(json, NULL);
		json_put_text(json, "model", allowance->model);
		json_put_u64(json, "tokens_per_month", allowance->tokens_a_month);
		json_put_u64(json, "used_tokens", used);
		json_put_u64(
			json, "left_tokens", used < allowance->tokens_a_month ? allowance->tokens_a_month - used : 0);
		text_char(json, '}');
	}
	text_char(json, ']');
	return rc;
}

static int print_balance(struct text *json, struct kv *kv, const struct store_query *query, const struct lines *lines)
{
	int64_t used_nusd = lines->used_nusd;
	int rc;

	if (query->elsewhere && query->elsewhere->booked_nusd > used_nusd)
		used_nusd = query->elsewhere->booked_nusd;
	text_char(json, '{');
	json_put_text(json, "workspace", query->workspace);
	json_put_usd(json, "balance_usd", lines->credit_nusd - add_nusd(used_nusd, query->unaccounted_nusd));
	json_put_usd(json, "credited_usd", lines->credit_nusd);
	json_put_usd(json, "used_usd", used_nusd);
	json_put_usd(json, "unaccounted_usd", query->unaccounted_nusd);
	rc = print_allowances(json, kv, query);
	text_literal(json, "}\n");
	return rc;
}

static size_t allowances_bytes(const struct store_query *query)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < query->allowance_count; i++)
		bytes += ROW_JSON_BYTES + 6 * query->allowances[i].model.size;
	return bytes;
}

static int print(struct kv *kv, struct store_query *query, const struct lines *lines)
{
	size_t rows = query->kind == STORE_QUERY_BALANCE ? 0 : query->limit;
	size_t bytes = HEAD_JSON_BYTES + 6 * query->workspace.size + rows * ROW_JSON_BYTES + allowances_bytes(query);
	struct text json;
	int rc = 0;

	query->json = malloc(bytes);
	if (!query->json)
		return -ENOMEM;
	json = text_over(query->json, bytes);
	if (query->kind == STORE_QUERY_BALANCE)
		rc = print_balance(&json, kv, query, lines);
	else
		print_page(&json, query, lines);
	query->json_size = json.size;
	return rc == 0 && json.full ? -ENOMEM : rc;
}

void ledger_answer(struct kv *kv, struct store_query *query)
{
	const char hosted_days[2] = {(char)(COUNTER_HOSTED | COUNTER_OF_DAY), 0};
	struct lines lines = {.workspace = query->workspace};
	int rc = read_rows(kv, &lines);

	if (rc == 0)
		rc = kv_each(kv, KV_COUNTERS, slice_of(hosted_days, sizeof(hosted_days)), add_usage, &lines);
	if (rc == 0 && query->elsewhere)
		rc = query->elsewhere->each_day(
			query->elsewhere->context, query->workspace, add_usage_elsewhere, &lines);
	if (rc == 0 && lines.count)
		qsort(lines.list, lines.count, sizeof(*lines.list), newest_first);
	if (rc == 0)
		rc = print(kv, query, &lines);
	free(lines.list);
	query->result = rc == 0 ? 0 : -EIO;
	if (rc < 0)
		store_query_fini(query);
}
