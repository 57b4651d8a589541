/* See summaries.h. A table is the offset of later numbers, and then a row of placeholders. */
#include "route/content/guardrails/summaries.h"

#include "core/seeded_hash.h"
#include "proto/llm/responses/conversation.h"
#include "route/content/guardrails/seal.h"

#include <endian.h>
#include <errno.h>

enum { TABLE_BYTES_MAX = 2 * PLACEHOLDERS_ROW_BYTES_MAX }; /* sealed, and in base64 */

static struct seal table_seal(const struct guard *guard)
{
	return (struct seal){guard->master_key, guard->workspace, "sealed placeholders"};
}

static struct slice seal_table(struct guard *guard)
{
	const struct placeholders *map = &guard->placeholders;
	const uint32_t offset = htole32(guard->number_offset + placeholders_row_offset(map));
	const struct slice row = placeholders_write(map), mark = slice_of(&(char){SUMMARY_TABLE_SEPARATOR}, 1);
	const struct iovec plain[] = {iovec_of(slice_of(&offset, sizeof(offset))), iovec_of(row)};
	const struct seal seal = table_seal(guard);

	return row.data ? seal_text(&seal, guard->arena, mark, plain, 2) : SLICE_NONE;
}

static struct slice seal_summary(struct guard *guard, struct slice json)
{
	const struct seal seal = {guard->master_key, guard->workspace, SUMMARY_SEAL_PURPOSE};
	const struct iovec plain = iovec_of(json);

	return seal_text(&seal, guard->arena, RESPONSES_SEALED_MARK, &plain, 1);
}

/* A response repeats the client's tools, in which any number of objects could look like summaries. */
static bool is_in_output(const struct place *place)
{
	for (; place->up; place = place->up)
		if (!slice_equal(place->key, SLICE("output")) && !slice_equal(place->key, SLICE("item")) &&
			!slice_equal(place->key, SLICE("response")))
			return false;
	return true;
}

bool summary_seal(struct walk *walk, const struct place *place)
{
	const struct json_parser *json = walk->json;
	struct guard *guard = walk->editor->guard;
	struct slice summary, table;
	struct text parts = {0};

	if (!slice_equal(place->key, SLICE("encrypted_content")) || !is_in_output(place->up) ||
		!chat_is_type(json, place->up->value, "compaction") || !json_string(json, place->value).size ||
		responses_summary(json, place->up->value).data)
		return false;
	summary = guard_allocated(guard, seal_summary(guard, json_raw(json, place->value)));
	table = guard_allocated(guard, seal_table(guard));
	if (guard_refuses(guard))
		return true;
	guard_add(guard, &parts, summary);
	guard_add(guard, &parts, table);
	guard_add(guard, &parts, slice_of(&(char){SUMMARY_TABLE_SEPARATOR}, 1));
	guard_add(guard, &parts, json_string(json, place->value));
	walk_replace(walk, place->value, text_slice(&parts));
	return true;
}

/*
 * The summary still has the lost table's placeholders, so new values need numbers far from those. The hash gives the
 * same numbers in each turn, and others after a further loss.
 */
static uint32_t offset_after_loss(struct slice table)
{
	enum { OFFSET_MIN = 100000, OFFSETS = 800000 };

	return OFFSET_MIN + (uint32_t)(seeded_hash(0, table) % OFFSETS);
}

int summary_open_table(struct guard *guard, struct slice table)
{
	const struct seal seal = table_seal(guard);
	struct slice plain = SLICE_NONE;
	uint32_t offset;
	int err;

	if (table.size > TABLE_BYTES_MAX)
		return -EBADMSG;
	err = seal_open(&seal, guard->arena, table, &plain);
	if (err == -EBADMSG) {
		guard->number_offset = offset_after_loss(table);
		return 0;
	}
	if (err)
		return err;
	if (plain.size < sizeof(offset))
		return -EBADMSG;
	memcpy(&offset, plain.data, sizeof(offset));
	guard->number_offset = le32toh(offset);
	return placeholders_read(&guard->placeholders, slice_after(plain, sizeof(offset)));
}
