#include "route/metering/totals/day_totals.h"

#include <endian.h>
#include <errno.h>
#include <sys/param.h>

enum { FIRST_SAVINGS = 4, UNPRICED = FIRST_SAVINGS + SAVINGS_PARTS };
enum { FIGURES = UNPRICED + 1, FIGURES_BYTES_MAX = FIGURES * PACK_VARINT_BYTES_MAX };
enum { ROW_BYTES_MAX = COUNTER_KEY_BYTES_MAX + FIGURES_BYTES_MAX + 2 * PACK_VARINT_BYTES_MAX };
enum { WORKSPACE_BYTES_LEAST = 4096 };

/*
 * Unpacks a day's totals, or returns empty ones. A later version may add dimensions behind these, and figures behind a
 * row's.
 */
struct day_totals day_totals_read(struct slice bytes)
{
	struct unpacker reader = unpacker_over(bytes);
	struct day_totals day_totals = {.receipts = unpack_varint(&reader)};

	day_totals.base_receipts = unpack_varint(&reader);
	day_totals.end_s = unpack_varint(&reader);
	day_totals.lacking = (uint32_t)unpack_varint(&reader);
	for (unsigned dimension = COUNTER_DAY; dimension < COUNTER_DIMENSIONS && unpack_has_more(&reader); dimension++)
		day_totals.rows[dimension] = unpack_string(&reader);
	if (reader.bad)
		return (struct day_totals){0};
	return day_totals;
}

size_t day_totals_bytes(const struct day_totals *day_totals, uint32_t dimensions)
{
	size_t bytes = DAY_TOTALS_FRAME_BYTES;

	for (unsigned dimension = COUNTER_DAY; dimension < COUNTER_DIMENSIONS; dimension++)
		bytes += dimensions >> dimension & 1 ? day_totals->rows[dimension].size : 0;
	return bytes;
}

void day_totals_write(const struct day_totals *day_totals, uint32_t dimensions, struct packer *writer)
{
	pack_varint(writer, day_totals->receipts);
	pack_varint(writer, day_totals->base_receipts);
	pack_varint(writer, day_totals->end_s);
	pack_varint(writer, day_totals->lacking);
	for (unsigned dimension = COUNTER_DAY; dimension < COUNTER_DIMENSIONS; dimension++)
		pack_string(writer, dimensions >> dimension & 1 && day_totals->rows[dimension].size
					    ? day_totals->rows[dimension]
					    : SLICE(""));
}

/* ---- rows ---- */

static void write_row(struct packer *writer, struct slice name, const struct counter *counter)
{
	int64_t figures[FIGURES] = {(int64_t)counter->receipts, counter->spend_nusd, (int64_t)counter->prompt_tokens,
		(int64_t)counter->completion_tokens, [UNPRICED] = (int64_t)counter->unpriced_calls};
	char bytes[FIGURES_BYTES_MAX];
	struct packer value = PACKER(bytes);
	unsigned count = FIGURES;

	memcpy(&figures[FIRST_SAVINGS], counter->savings.nusd, sizeof(counter->savings.nusd));
	while (count && !figures[count - 1])
		count--;
	for (unsigned i = 0; i < count; i++)
		pack_signed(&value, figures[i]);
	pack_string(writer, name);
	pack_string(writer, packed(&value));
}

static struct counter read_figures(struct slice bytes)
{
	struct unpacker reader = unpacker_over(bytes.size ? bytes : SLICE(""));
	int64_t figures[FIGURES] = {0};
	struct counter counter;

	for (unsigned i = 0; i < FIGURES && unpack_has_more(&reader); i++)
		figures[i] = unpack_signed(&reader);
	counter = (struct counter){.receipts = (uint64_t)figures[0],
		.spend_nusd = figures[1],
		.prompt_tokens = (uint64_t)figures[2],
		.completion_tokens = (uint64_t)figures[3],
		.unpriced_calls = (uint64_t)figures[UNPRICED]};
	memcpy(counter.savings.nusd, &figures[FIRST_SAVINGS], sizeof(counter.savings.nusd));
	return counter;
}

struct cursor {
	struct unpacker reader;
	struct slice name, figures;
	bool ended;
};

static void advance(struct cursor *cursor)
{
	cursor->name = unpack_string(&cursor->reader);
	cursor->figures = unpack_string(&cursor->reader);
	cursor->ended = cursor->reader.bad;
}

static struct cursor first_row(const struct day_totals *day_totals, enum counter_dimension dimension)
{
	struct cursor cursor = {
		.reader = unpacker_over(day_totals->rows[dimension].size ? day_totals->rows[dimension] : SLICE(""))};

	advance(&cursor);
	return cursor;
}

/* Moves on to the row of that name, and returns its figures; empty: there is none. */
static struct slice seek(struct cursor *cursor, struct slice name)
{
	while (!cursor->ended && slice_compare(cursor->name, name) < 0)
		advance(cursor);
	return !cursor->ended && slice_equal(cursor->name, name) ? cursor->figures : SLICE("");
}

/* ---- from the counters ---- */

/* Returns the first key behind those of this key's workspace. */
static struct slice workspace_end(struct slice key, size_t prefix_bytes, char memory[static COUNTER_KEY_BYTES_MAX + 1])
{
	struct slice name = slice_after(key, prefix_bytes);
	size_t bytes = prefix_bytes + slice_cut(&name, '\0').size;

	memcpy(memory, key.data, bytes);
	memory[bytes] = 1;
	return slice_of(memory, bytes + 1);
}

/* Packs the counters under `prefix`, skipping a workspace's rows beyond `share_bytes`. -E2BIG: the room is used up. */
static int scan_rows(
	struct kv_walk *walk, struct slice prefix, size_t room_bytes, size_t share_bytes, struct packer *writer)
{
	size_t start = packed_bytes(writer), workspace_start = start;
	char memory[COUNTER_KEY_BYTES_MAX + 1];
	struct slice end = prefix;

	kv_walk_seek(walk, prefix);
	while (kv_walk_valid(walk) && slice_starts_with(kv_walk_key(walk), prefix)) {
		struct slice key = kv_walk_key(walk);
		struct counter counter;

		if (packed_bytes(writer) - start + ROW_BYTES_MAX > room_bytes)
			return -E2BIG;
		if (key.size > COUNTER_KEY_BYTES_MAX || counters_read_row(kv_walk_value(walk), &counter) < 0)
			return -EBADMSG;
		if (slice_compare(key, end) >= 0) {
			end = workspace_end(key, prefix.size, memory);
			workspace_start = packed_bytes(writer);
		}
		write_row(writer, slice_after(key, prefix.size), &counter);
		if (packed_bytes(writer) - workspace_start < share_bytes)
			kv_walk_next(walk);
		else
			kv_walk_seek(walk, end);
	}
	return kv_walk_error(walk);
}

/*
 * Packs one dimension's rows of a day. Clients choose tags and users. If those do not fit, each workspace's share is
 * halved until they do, so that only the largest workspaces lose rows. -E2BIG: rows are left out.
 */
static int scan_dimension(struct kv_walk *walk, enum counter_dimension dimension, struct slice prefix,
	size_t room_bytes, struct packer *writer)
{
	const struct packer before = *writer;
	int rc = scan_rows(walk, prefix, room_bytes, room_bytes, writer);

	if (rc != -E2BIG || (dimension != COUNTER_TAG && dimension != COUNTER_USER))
		return rc;
	for (size_t bytes = room_bytes / 2; rc == -E2BIG && bytes >= WORKSPACE_BYTES_LEAST; bytes /= 2) {
		*writer = before;
		rc = scan_rows(walk, prefix, room_bytes, bytes, writer);
	}
	return rc < 0 ? rc : -E2BIG;
}

static struct slice prefix_of(char key[static COUNTER_KEY_BYTES_MAX], enum counter_dimension dimension, uint32_t day)
{
	const uint32_t name = htobe32(day);

	if (dimension == COUNTER_DAY)
		return slice_of(key, counters_key(key, dimension, slice_of(&name, sizeof(name)), SLICE_NONE));
	return slice_of(key, counters_day_key(key, dimension, day, SLICE("")));
}

/*
 * Reads a day's totals from the store, in one walk so that all dimensions count the same calls. Runs are left out,
 * since their number has no bound.
 */
int day_totals_scan(struct kv *kv, uint32_t day, uint32_t dimensions, char *memory, struct day_totals *day_totals)
{
	struct packer writer = packer_over(memory, DAY_TOTALS_BYTES_MAX);
	struct kv_walk *walk = kv_walk_open(kv, KV_COUNTERS);
	char key[COUNTER_KEY_BYTES_MAX];
	int rc = 0;

	*day_totals = (struct day_totals){0};
	if (!walk)
		return -EIO;
	for (unsigned dimension = COUNTER_DAY; rc == 0 && dimension < COUNTER_DIMENSIONS; dimension++) {
		size_t start = packed_bytes(&writer), room_bytes = DAY_TOTALS_BYTES_MAX - start;

		if (!((DAY_TOTALS_FULL | 1u << COUNTER_RUN) >> dimension & 1))
			continue;
		if (room_bytes > DAY_TOTALS_DIMENSION_BYTES_MAX)
			room_bytes = DAY_TOTALS_DIMENSION_BYTES_MAX;
		rc = scan_dimension(walk, dimension, prefix_of(key, dimension, day),
			dimensions >> dimension & 1 ? room_bytes : 0, &writer);
		day_totals->rows[dimension] = slice_after(packed(&writer), start);
		day_totals->lacking |= rc == -E2BIG ? 1u << dimension : 0;
		rc = rc == -E2BIG ? 0 : rc;
	}
	kv_walk_close(walk);
	day_totals->receipts = read_figures(first_row(day_totals, COUNTER_DAY).figures).receipts;
	return rc;
}

struct day_totals day_totals_changes(const struct day_totals *base, const struct day_totals *now, char *memory)
{
	struct packer writer = packer_over(memory, day_totals_bytes(now, DAY_TOTALS_FULL));
	struct day_totals changes = *now;

	changes.base_receipts = base->receipts;
	for (unsigned dimension = COUNTER_DAY; dimension < COUNTER_DIMENSIONS; dimension++) {
		struct cursor before = first_row(base, dimension);
		size_t start = packed_bytes(&writer);

		for (struct cursor row = first_row(now, dimension); !row.ended; advance(&row)) {
			if (slice_equal(row.figures, seek(&before, row.name)))
				continue;
			pack_string(&writer, row.name);
			pack_string(&writer, row.figures);
		}
		changes.rows[dimension] = slice_after(packed(&writer), start);
	}
	return changes;
}

/* ---- a node's day ---- */

void counter_subtract(struct counter *rest, const struct counter *part)
{
	rest->receipts -= part->receipts;
	rest->unpriced_calls -= part->unpriced_calls;
	rest->prompt_tokens -= part->prompt_tokens;
	rest->completion_tokens -= part->completion_tokens;
	rest->spend_nusd = (int64_t)((uint64_t)rest->spend_nusd - (uint64_t)part->spend_nusd);
	savings_subtract(&rest->savings, &part->savings);
}

static struct counter latest(struct cursor *base, struct cursor *changes, struct slice name)
{
	struct slice older = seek(base, name), newer = seek(changes, name);

	return read_figures(newer.size ? newer : older);
}

/*
 * Subtracts what is counted elsewhere, and returns whether anything is left. After a rollback, either side can have
 * calls that the other lacks. So each figure is compared by itself.
 */
static bool keep_excess(struct counter *counter, struct counter counted)
{
	counted.receipts = MIN(counted.receipts, counter->receipts);
	counted.unpriced_calls = MIN(counted.unpriced_calls, counter->unpriced_calls);
	counted.prompt_tokens = MIN(counted.prompt_tokens, counter->prompt_tokens);
	counted.completion_tokens = MIN(counted.completion_tokens, counter->completion_tokens);
	counted.spend_nusd = MIN(counted.spend_nusd, counter->spend_nusd);
	counter_subtract(counter, &counted);
	return counter->receipts || counter->spend_nusd || counter->unpriced_calls;
}

int node_day_each(
	const struct node_day *node_day, enum counter_dimension dimension, node_day_visit *visit, void *context)
{
	struct cursor base = first_row(&node_day->base, dimension), changes = first_row(&node_day->changes, dimension);
	struct cursor counted_base = first_row(&node_day->counted_base, dimension);
	struct cursor counted_changes = first_row(&node_day->counted_changes, dimension);
	int rc = 0;

	while (rc == 0 && !(base.ended && changes.ended)) {
		int order = base.ended ? 1 : changes.ended ? -1 : slice_compare(base.name, changes.name);
		struct slice name = order < 0 ? base.name : changes.name;
		struct counter counter = read_figures(order < 0 ? base.figures : changes.figures);

		if (keep_excess(&counter, latest(&counted_base, &counted_changes, name)))
			rc = visit(context, name, &counter);
		if (order <= 0)
			advance(&base);
		if (order >= 0)
			advance(&changes);
	}
	return rc;
}

static int find_any(void *, struct slice, const struct counter *)
{
	return 1;
}

bool node_day_has_calls(const struct node_day *node_day)
{
	return node_day->changes.receipts > node_day->counted_changes.receipts ||
	       node_day_each(node_day, COUNTER_WORKSPACE, find_any, NULL);
}
