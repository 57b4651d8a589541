/* Merges of complete responses: one receipt, sums, rows, and a page of the audit log. All but the first are offloaded.
 */
#include "route/admin/fanout/internal.h"

#include "core/json_write.h"
#include "route/serve/request/offload.h"
#include "store/search/groups.h"
#include "store/user_names.h"

enum { FIGURES_BYTES_MAX = 768, AUDIT_NODE_BYTES = 16 + 6 * GOSSIP_NAME_BYTES };

/* ---- one receipt ---- */

/* Only the member that has the receipt returns another error, such as that its content is not kept. */
static bool lacks_receipt(const struct source *source)
{
	return source->status == 404 && slice_contains(source->queue.bytes, SLICE("\"code\":\"receipt_"));
}

void merge_found(struct fanout *fanout)
{
	bool whole = fanout_has_all(fanout), silent = false;
	const struct source *best = NULL;

	for (unsigned i = 0; i < fanout->count; i++) {
		const struct source *source = &fanout->sources[i];

		silent |= source->failed;
		if (!source->failed && !source->open && !lacks_receipt(source) &&
			(!best || source->status < best->status))
			best = source;
	}
	if (fanout->finished || (!whole && (!best || best->status != 200)))
		return;
	if (!best && !fanout_knows_absent(fanout))
		return;
	if (!best && silent) {
		fanout_refuse_unanswered(fanout);
		return;
	}
	if (!best)
		best = &fanout->sources[0];
	fanout_answer(fanout, best->status, best->media_type, best->queue.bytes);
}

/* ---- on the offload thread ---- */

struct merging {
	struct fanout *fanout;
	struct json_parser *json;
	struct sum_row *rows;
	size_t count;
	struct text texts;
	struct sum_row total;
	bool has_more;
	struct slice horizon; /* audit log: some member has not searched past this id */
};

typedef bool document_reader(struct merging *merging, const struct source *source, json_ref data);

static bool read_document(struct merging *merging, const struct source *source, document_reader *read)
{
	struct sum_row *rows;
	json_ref data;

	if (!source->queue.bytes.size || json_try_parse(merging->json, source->queue.bytes) < 0)
		return false;
	data = json_member(merging->json, 0, SLICE("data"));
	if (data == JSON_NONE)
		return read(merging, source, data);
	if (json_type(merging->json, data) != JSON_ARRAY)
		return false;
	rows = reallocarray(merging->rows, merging->count + json_count(merging->json, data) + 1, sizeof(*rows));
	if (rows)
		merging->rows = rows;
	return rows && read(merging, source, data);
}

/* The first member that responded is read last, so its document stays in the parser. */
static void merge_documents(struct fanout *fanout, document_reader *read, void (*print)(struct merging *merging))
{
	struct merging merging = {.fanout = fanout};
	size_t bytes = 1;
	bool good;

	for (unsigned i = 0; i < fanout->count; i++)
		bytes += sum_row_bytes(fanout->sources[i].queue.bytes);
	merging.json = json_parser_open(bytes);
	merging.texts = text_over(malloc(bytes), bytes);
	good = merging.json && merging.texts.data;
	for (unsigned i = fanout->count; good && i-- > 0;)
		good = fanout->sources[i].failed || read_document(&merging, &fanout->sources[i], read);
	if (good)
		print(&merging);
	json_parser_close(merging.json);
	free(merging.texts.data);
	free(merging.rows);
}

static struct text *open_output(const struct merging *merging, size_t from, size_t to, size_t row_bytes)
{
	struct fanout *fanout = merging->fanout;
	size_t bytes = fanout_frame_bytes(fanout) + merging->total.names.size + row_bytes;

	for (size_t i = from; i < to; i++)
		bytes += merging->rows[i].names.size + 6 * merging->rows[i].user_name.size + row_bytes;
	fanout->out = arena_text(&fanout->request->arena, bytes);
	return &fanout->out;
}

static void send_output(void *user)
{
	struct fanout *fanout = user;

	if (fanout->request->gone)
		return;
	if (slice_starts_with(text_slice(&fanout->out), SLICE(RUNS_CHOSEN_PARAMETER))) { /* see print_runs() */
		fanout->merge = merge_sums;
		fanout_ask_again(fanout, text_or(&fanout->out, SLICE_NONE));
		return;
	}
	fanout_answer(fanout, 200, fanout->format == STORE_FORMAT_CSV ? MEDIA_CSV : MEDIA_JSON,
		text_or(&fanout->out, SLICE_NONE));
}

static void offload(struct fanout *fanout, request_work *work)
{
	if (!fanout_has_all(fanout))
		return;
	fanout->finished = true;
	if (request_open_parser(fanout->request))
		request_offload(fanout->request, work, send_output, fanout);
	else
		request_refuse_memory(fanout->request);
}

/* ---- sums ---- */

/* A response without rows is its own total. */
static bool read_sums(struct merging *merging, const struct source *source, json_ref data)
{
	const struct json_parser *json = merging->json;
	json_ref total = data == JSON_NONE ? 0 : json_member(json, 0, SLICE("total"));
	json_ref expired = json_member(json, 0, SLICE("expired_requests"));
	bool csv = source->fanout->format == STORE_FORMAT_CSV;
	struct sum_row row = {0};
	int64_t count;

	if (expired != JSON_NONE && json_integer(json, expired, &count) && count > 0)
		merging->fanout->expired_requests += (uint64_t)count;
	if (total != JSON_NONE && !sum_row_read(&row, json, total, false, &merging->texts))
		return false;
	if (source->subtracts)
		figures_negate(&row.figures);
	sum_row_add(&row, &merging->total);
	merging->total = row;
	merging->has_more |= json_is(json, json_member(json, 0, SLICE("has_more")), JSON_TRUE);
	for (json_ref at = data == JSON_NONE ? data : json_first(json, data); at != JSON_NONE;
		at = json_next(json, at)) {
		if (!sum_row_read(&merging->rows[merging->count++], json, at, csv, &merging->texts))
			return false;
		if (source->subtracts)
			figures_negate(&merging->rows[merging->count - 1].figures);
	}
	return true;
}

static int by_name(const void *a, const void *b)
{
	return sum_row_compare(a, b);
}

static int dearest_first(const void *a, const void *b)
{
	int64_t x = ((const struct sum_row *)a)->figures.counter.spend_nusd,
		y = ((const struct sum_row *)b)->figures.counter.spend_nusd;

	return x == y ? sum_row_compare(a, b) : (x < y) - (x > y);
}

static void add_up(struct merging *merging)
{
	struct sum_row *rows = merging->rows;
	size_t count = 1;

	if (!merging->count)
		return;
	qsort(rows, merging->count, sizeof(*rows), by_name);
	for (size_t i = 1; i < merging->count; i++) {
		if (sum_row_compare(&rows[count - 1], &rows[i]) == 0)
			sum_row_add(&rows[count - 1], &rows[i]);
		else
			rows[count++] = rows[i];
	}
	merging->count = count;
	if (!merging->fanout->by_name)
		qsort(rows, count, sizeof(*rows), dearest_first);
}

static void print_object(const struct sum_row *row, struct text *out)
{
	text_char(out, '{');
	sum_row_print(row, false, out);
	text_char(out, '}');
}

static void print_member(const struct merging *merging, json_ref member, size_t from, size_t to, struct text *out)
{
	struct slice name = json_key(merging->json, member);

	json_put_key(out, name);
	if (slice_equal(name, SLICE("data"))) {
		text_char(out, '[');
		for (size_t i = from; i < to; i++)
			print_object(&merging->rows[i], json_put(out, NULL));
		text_char(out, ']');
	} else if (slice_equal(name, SLICE("total"))) {
		print_object(&merging->total, out);
	} else if (slice_equal(name, SLICE("has_more"))) {
		text_string(out, merging->has_more || to < merging->count ? "true" : "false");
	} else if (slice_equal(name, SLICE("next_cursor")) && to < merging->count) {
		text_format(out, "\"%zu\"", to);
	} else {
		text_add(out, json_raw(merging->json, member));
	}
}

/* Without a second dimension, its empty cell is left out. */
static void print_breakdown_csv(const struct merging *merging, size_t to, struct text *out)
{
	const struct slice dimensions[] = {SLICE("by"), SLICE("then")}, empty_cell = SLICE("\"\",");
	const struct json_parser *json = merging->json;
	unsigned key_place = 0;
	bool has_users = false;

	for (unsigned i = 0; i < 2 && json_is(json, json_member(json, 0, dimensions[i]), JSON_STRING); i++) {
		struct slice name = json_string(json, json_member(json, 0, dimensions[i]));

		if (slice_equal(name, SLICE("key")))
			key_place = i + 1;
		has_users |= slice_equal(name, SLICE("user"));
		text_append(out, name, ",");
	}
	breakdown_print_csv_head_end(key_place, has_users, out);
	for (size_t i = 0; i < to; i++) {
		struct sum_row row = merging->rows[i];

		if (!json_is(json, json_member(json, 0, SLICE("then")), JSON_STRING) &&
			slice_ends_with(row.names, empty_cell))
			row.names.size -= empty_cell.size;
		sum_row_print(&row, true, out);
		if (key_place)
			csv_add_name(out, page_namer(merging->fanout->request), sum_row_name(&row, key_place));
		if (has_users)
			user_name_print(row.user_name, true, out);
		text_char(out, ',');
		figures_print(&row.figures, FIGURES_OF_CACHE | FIGURES_OF_UNPRICED, true, out);
		text_literal(out, "\r\n");
	}
}

static void print_sums(struct merging *merging)
{
	const struct fanout *fanout = merging->fanout;
	const struct json_parser *json = merging->json;
	struct text *out;
	size_t from, to;

	add_up(merging);
	from = MIN(fanout->offset, merging->count);
	to = from + MIN(fanout->limit, merging->count - from);
	out = open_output(
		merging, from, to, FIGURES_BYTES_MAX + (fanout->format == STORE_FORMAT_CSV ? CSV_NAME_BYTES_MAX : 0));
	if (fanout->format == STORE_FORMAT_CSV) {
		print_breakdown_csv(merging, to, out);
		return;
	}
	text_char(out, '{');
	if (!merging->rows)
		sum_row_print(&merging->total, false, out);
	for (json_ref at = json_first(json, 0); merging->rows && at != JSON_NONE; at = json_next(json, at))
		if (!slice_equal(json_key(json, at), SLICE("expired_requests")))
			print_member(merging, at, from, to, out);
	if (fanout->expired_requests)
		json_put_u64(out, "expired_requests", fanout->expired_requests);
	fanout_print_unanswered(fanout, out);
	text_literal(out, "}\n");
}

static void work_sums(void *fanout)
{
	merge_documents(fanout, read_sums, print_sums);
}

void merge_sums(struct fanout *fanout)
{
	offload(fanout, work_sums);
}

/*
 * A member that has left runs out may have a part of a dear one among them. So the members are asked again, for twice
 * as many of the dearest as the response will have, which makes each sum exact. The output is then the rest of that
 * query.
 */
static void print_runs(struct merging *merging)
{
	struct fanout *fanout = merging->fanout;
	const struct slice name = SLICE(RUNS_CHOSEN_PARAMETER);
	struct text *out = &fanout->out;
	size_t count;

	if (!merging->has_more) {
		print_sums(merging);
		return;
	}
	add_up(merging);
	count = MIN(merging->count, MIN(2 * MIN(fanout->limit, fanout->lines_asked), fanout->lines_asked));
	*out = arena_text(&fanout->request->arena, name.size + count * GROUP_MARK_BYTES);
	text_add(out, name);
	for (const struct sum_row *row = merging->rows; row < merging->rows + count; row++)
		groups_print_mark(slice_of(row->order.data, row->order.size - (row->order.size > 0)), out);
	if (!out->full)
		qsort(out->data + name.size, count, GROUP_MARK_BYTES, groups_compare_marks);
}

static void work_runs(void *fanout)
{
	merge_documents(fanout, read_sums, print_runs);
}

void merge_runs(struct fanout *fanout)
{
	offload(fanout, work_runs);
}

/* ---- the rows of all members, as they are ---- */

static bool read_rows(struct merging *merging, const struct source *, json_ref data)
{
	if (data == JSON_NONE)
		return false;
	for (json_ref at = json_first(merging->json, data); at != JSON_NONE; at = json_next(merging->json, at))
		merging->rows[merging->count++] = (struct sum_row){.names = json_raw(merging->json, at)};
	return true;
}

static void print_rows(struct merging *merging)
{
	struct text *out = open_output(merging, 0, merging->count, strlen(","));

	text_literal(out, "{\"data\":[");
	for (size_t i = 0; i < merging->count; i++)
		text_add(json_put(out, nullptr), merging->rows[i].names);
	text_char(out, ']');
	fanout_print_unanswered(merging->fanout, out);
	text_literal(out, "}\n");
}

static void work_rows(void *fanout)
{
	merge_documents(fanout, read_rows, print_rows);
}

void merge_rows(struct fanout *fanout)
{
	offload(fanout, work_rows);
}

/* ---- the audit log: a row's order is its ULID, its names are the record, and its first figure is its source ---- */

/* Returns the ULID at the end of a string member, or NULL data if there is none. */
static struct slice ulid_of(const struct json_parser *json, json_ref object, struct slice name)
{
	json_ref value = json_member(json, object, name);
	struct slice raw = value == JSON_NONE ? SLICE_NONE : json_raw(json, value);

	return raw.size > ULID_TEXT_BYTES ? slice_of(raw.data + raw.size - 1 - ULID_TEXT_BYTES, ULID_TEXT_BYTES)
					  : SLICE_NONE;
}

static bool is_older(struct slice id, struct slice other)
{
	return other.data && memcmp(id.data, other.data, ULID_TEXT_BYTES) < 0;
}

static bool read_audit(struct merging *merging, const struct source *source, json_ref data)
{
	const struct json_parser *json = merging->json;
	struct slice cursor = ulid_of(json, 0, SLICE("next_cursor"));

	if (data == JSON_NONE)
		return false;
	if (cursor.data && !is_older(cursor, merging->horizon))
		merging->horizon = cursor;
	for (json_ref at = json_first(json, data); at != JSON_NONE; at = json_next(json, at)) {
		struct slice id = ulid_of(json, at, SLICE("id"));

		if (!id.data)
			return false;
		merging->rows[merging->count++] = (struct sum_row){.order = id,
			.names = json_raw(json, at),
			.figures.counter.receipts = (uint64_t)(source - source->fanout->sources)};
	}
	return true;
}

static int newest_first(const void *a, const void *b)
{
	return -sum_row_compare(a, b);
}

static void print_audit(struct merging *merging)
{
	const struct fanout *fanout = merging->fanout;
	const struct sum_row *rows = merging->rows;
	struct text *out;
	size_t to = 0;

	qsort(merging->rows, merging->count, sizeof(*rows), newest_first);
	while (to < MIN(merging->count, fanout->limit) && !is_older(rows[to].order, merging->horizon))
		to++;
	out = open_output(merging, 0, to, AUDIT_NODE_BYTES);
	text_literal(out, "{\"object\":\"list\",\"data\":[");
	for (size_t i = 0; i < to; i++) {
		text_add(json_put(out, NULL), slice_of(rows[i].names.data, rows[i].names.size - 1));
		json_put_text(out, "node", fanout->sources[rows[i].figures.counter.receipts].member->name);
		text_char(out, '}');
	}
	text_char(out, ']');
	json_put_text_or_null(
		out, "next_cursor", to == fanout->limit && to < merging->count ? rows[to - 1].order : merging->horizon);
	fanout_print_unanswered(fanout, out);
	text_char(out, '}');
}

static void work_audit(void *fanout)
{
	merge_documents(fanout, read_audit, print_audit);
}

void merge_audit(struct fanout *fanout)
{
	offload(fanout, work_audit);
}
