/* Merges of sorted lines, in constant memory: receipts and audit records by time, and sums by name. */
#include "route/admin/fanout/internal.h"

#include "core/json_write.h"
#include "route/settings/period.h"
#include "store/export/spend_row.h"
#include "store/user_names.h"

#include <inttypes.h>

enum { LINE_BYTES_MAX = 8 << 20 };

/* Forwards one member's response unchanged. */
void merge_alone(struct fanout *fanout)
{
	struct source *source = &fanout->sources[0];

	if (source->failed) {
		fanout_refuse_unanswered(fanout);
		return;
	}
	if (!fanout_send_head(fanout, source->media_type) || !fanout_goes_on(fanout))
		return;
	fanout_write(fanout, source->queue.bytes);
	fanout_take(source, source->queue.bytes.size);
	if (!source->open)
		fanout_end(fanout);
}

/* ---- lines ---- */

/* Returns a line's size with its newline, or 0 if it is incomplete. A quoted CSV cell may contain newlines. */
static size_t measure_line(struct slice bytes, bool csv)
{
	const char *end = bytes.size ? memchr(bytes.data, '\n', bytes.size) : NULL;
	bool quoted = false;

	if (!csv || !end)
		return end ? (size_t)(end - bytes.data) + 1 : 0;
	for (size_t i = 0; i < bytes.size; i++) {
		quoted ^= bytes.data[i] == '"';
		if (bytes.data[i] == '\n' && !quoted)
			return i + 1;
	}
	return 0;
}

static struct slice line_of(const struct source *source)
{
	return slice_of(source->queue.bytes.data, source->line_bytes);
}

static bool has_line(const struct source *source)
{
	return !source->failed && source->line_bytes;
}

typedef bool line_reader(struct source *source); /* may take the line instead; false: it is malformed */

static void read_line(struct source *source, bool csv, line_reader *read)
{
	while (!source->failed && !source->line_bytes) {
		source->line_bytes = measure_line(source->queue.bytes, csv);
		if (!source->line_bytes) {
			source->starved = true;
			source->failed = source->queue.bytes.size > (source->open ? LINE_BYTES_MAX : 0);
			return;
		}
		source->failed = !read(source);
	}
}

/* True when every source has its next line or has ended. Aborts an export that loses a member midway. */
static bool read_lines(struct fanout *fanout, bool csv, line_reader *read)
{
	bool all = true;

	for (unsigned i = 0; i < fanout->count; i++) {
		struct source *source = &fanout->sources[i];

		read_line(source, csv, read);
		if (fanout->request->head_sent && source->failed && !source->named) {
			fanout_refuse_unanswered(fanout);
			return false;
		}
		all &= source->failed || source->line_bytes || !source->open;
	}
	return all;
}

static bool send_export_head(struct fanout *fanout)
{
	return fanout_send_head(fanout, fanout->format == STORE_FORMAT_CSV ? MEDIA_CSV : MEDIA_LINES);
}

/* ---- newest first ---- */

static struct slice behind(struct slice text, struct slice mark)
{
	const char *at = memmem(text.data, text.size, mark.data, mark.size);

	return at ? slice_after(text, (size_t)(at - text.data) + mark.size) : SLICE("");
}

/* A row begins with its id and its time, so no user's text comes before them. */
static bool read_time_of_line(struct source *source)
{
	struct fanout *fanout = source->fanout;
	bool csv = fanout->format == STORE_FORMAT_CSV;
	struct slice rest = behind(line_of(source), csv ? SLICE(",") : SLICE("\"timestamp\":")), time;
	uint64_t wall_ns;

	if (csv && !source->lines) {
		if (source->line_bytes > fanout->csv_head.size) /* a newer version has more columns */
			fanout->csv_head = arena_copy(&fanout->request->arena, line_of(source));
		fanout_take(source, source->line_bytes);
		return fanout->csv_head.data != NULL;
	}
	time = slice_cut(&rest, ',');
	if (time.size >= 2 && time.data[0] == '"')
		time = slice_of(time.data + 1, time.size - 2);
	if (!period_read_since(time, &wall_ns))
		return false;
	source->position = wall_ns / NS_PER_US;
	return true;
}

static struct source *find_newest(struct fanout *fanout)
{
	struct source *newest = NULL;

	for (struct source *at = fanout->sources; at < fanout->sources + fanout->count; at++)
		if (has_line(at) && (!newest || at->position > newest->position ||
					    (at->position == newest->position && at->member->id > newest->member->id)))
			newest = at;
	return newest;
}

/* A member that sent all the lines requested may have more, which are newer than the other members' next lines. */
static bool may_skip_a_line(const struct fanout *fanout)
{
	for (const struct source *at = fanout->sources; at < fanout->sources + fanout->count; at++)
		if (!at->failed && !at->line_bytes && at->lines == fanout->lines_asked)
			return true;
	return false;
}

bool list_cursor_read(struct slice text, struct list_cursor *cursor)
{
	uint64_t high, low;

	if (!parameter_u64(slice_cut(&text, '-'), &cursor->time_us) || !parameter_u64(slice_cut(&text, '-'), &high) ||
		!parameter_u64(slice_cut(&text, '-'), &low) || !parameter_u64(slice_cut(&text, '-'), &cursor->ties) ||
		text.size != ULID_TEXT_BYTES)
		return false;
	cursor->node = high << 32 | low;
	memcpy(cursor->id, text.data, text.size);
	return cursor->time_us < INT64_MAX / NS_PER_US && cursor->ties <= INT32_MAX &&
	       ulid_parse(text, &(struct ulid){0});
}

static void print_cursor(const struct list_cursor *cursor, struct text *json)
{
	text_format(json, "\"%" PRIu64 "-%" PRIu64 "-%" PRIu64 "-%" PRIu64 "-", cursor->time_us, cursor->node >> 32,
		cursor->node & UINT32_MAX, cursor->ties);
	text_append(json, slice_of(cursor->id, sizeof(cursor->id)), "\"");
}

/* Moves the cursor to the source's line. Returns false if an earlier page had that line. */
static bool move_cursor(struct fanout *fanout, const struct source *source)
{
	struct slice id = behind(line_of(source), SLICE("req_"));
	struct list_cursor *last = &fanout->last;
	bool tie = source->position == last->time_us;

	last->ties = tie ? last->ties + 1 : 1;
	if (fanout->resuming && tie && source->member->id >= last->node) {
		fanout->resuming = !slice_starts_with(id, slice_of(last->id, sizeof(last->id)));
		return false;
	}
	fanout->resuming = false;
	last->time_us = source->position;
	last->node = source->member->id;
	memcpy(last->id, id.data, MIN(id.size, sizeof(last->id)));
	return true;
}

static struct text *page_with_room(struct fanout *fanout, size_t bytes)
{
	struct text *page = &fanout->out;

	if (!page->full && !arena_text_reserve(&fanout->request->arena, page, bytes + fanout_frame_bytes(fanout)))
		page->full = true;
	if (!page->size)
		text_literal(page, "{\"data\":[");
	return page;
}

static void end_page(struct fanout *fanout, bool more)
{
	struct text *page = page_with_room(fanout, 0);

	text_char(page, ']');
	if (!fanout->request->key && json_put_known(page, "next_cursor", more)) /* a holder's list has none */
		print_cursor(&fanout->last, page);
	fanout_print_unanswered(fanout, page);
	text_char(page, '}');
	fanout_answer(fanout, 200, MEDIA_JSON, text_or(page, SLICE_NONE));
}

static void add_line(struct fanout *fanout, struct slice line)
{
	if (fanout->format == STORE_FORMAT_JSON) {
		text_string(page_with_room(fanout, line.size), fanout->rows ? "," : "");
		text_add(&fanout->out, slice_of(line.data, line.size - 1));
	} else {
		fanout_write(fanout, line);
	}
	fanout->rows++;
}

void merge_newest(struct fanout *fanout)
{
	bool is_page = fanout->format == STORE_FORMAT_JSON;

	while (fanout_goes_on(fanout) && read_lines(fanout, fanout->format == STORE_FORMAT_CSV, read_time_of_line)) {
		struct source *newest = find_newest(fanout);
		bool cut = is_page && may_skip_a_line(fanout);

		if (!is_page && !send_export_head(fanout))
			return;
		if (newest && !cut && fanout->rows < fanout->limit) {
			if (move_cursor(fanout, newest))
				add_line(fanout, line_of(newest));
			fanout_take(newest, newest->line_bytes);
		} else if (is_page) {
			end_page(fanout, newest || cut);
		} else {
			fanout_end(fanout);
		}
	}
}

/* ---- sums by name ---- */

static bool read_sum_of_line(struct source *source)
{
	struct fanout *fanout = source->fanout;
	struct request *request = fanout->request;
	size_t bytes = sum_row_bytes(line_of(source));
	bool is_read;

	source->row_texts.size = fanout->out.size = 0;
	is_read = arena_text_reserve(&request->arena, &source->row_texts, bytes) &&
		  arena_text_reserve(&request->arena, &fanout->out, bytes) &&
		  json_try_parse(request->worker->json, line_of(source)) == 0 &&
		  sum_row_read(&source->row, request->worker->json, 0, fanout->format == STORE_FORMAT_CSV,
			  &source->row_texts);
	if (is_read && source->subtracts)
		figures_negate(&source->row.figures);
	return is_read;
}

static const struct sum_row *find_first_name(const struct fanout *fanout)
{
	const struct sum_row *first = NULL;

	for (const struct source *at = fanout->sources; at < fanout->sources + fanout->count; at++)
		if (has_line(at) && (!first || sum_row_compare(&at->row, first) < 0))
			first = &at->row;
	return first;
}

static void write_sum(struct fanout *fanout, const struct sum_row *first)
{
	struct sum_row sum = {.order = first->order, .names = first->names};
	bool csv = fanout->format == STORE_FORMAT_CSV;

	for (struct source *at = fanout->sources; at < fanout->sources + fanout->count; at++) {
		if (!has_line(at) || sum_row_compare(&at->row, &sum) != 0)
			continue;
		sum_row_add(&sum, &at->row);
		fanout_take(at, at->line_bytes);
	}
	fanout->out.size = 0;
	text_string(&fanout->out, csv ? "" : "{");
	sum_row_print(&sum, csv, &fanout->out);
	if (fanout->key_place)
		csv_add_name(&fanout->out, page_namer(fanout->request), sum_row_name(&sum, fanout->key_place));
	if (csv && !fanout->key_place &&
		(slice_equal(fanout->by, SLICE("user")) || slice_equal(fanout->then, SLICE("user"))))
		user_name_print(sum.user_name, true, &fanout->out);
	if (csv && fanout->names_teams)
		csv_add_name(&fanout->out, admin_team_namer(fanout->request), spend_first_two(sum.order));
	if (csv)
		text_append(&fanout->out, ",", sum.figures.counter.unpriced_calls);
	text_string(&fanout->out, csv ? "\r\n" : "}\n");
	add_line(fanout, text_slice(&fanout->out));
}

void merge_sum_lines(struct fanout *fanout)
{
	while (fanout_goes_on(fanout) && read_lines(fanout, false, read_sum_of_line) && send_export_head(fanout)) {
		const struct sum_row *first = find_first_name(fanout);

		if (first && fanout->rows < fanout->limit)
			write_sum(fanout, first);
		else
			fanout_end(fanout);
	}
}
