#include "route/content/stored/background.h"

#include "core/hex.h"
#include "store/succession.h"

#define RUNNING_LEAD "{\"process\":\""
#define STOPPED_LEAD "{\"response\":"
#define NO_PROCESS "0000000000000000"

enum { PROCESS_DIGITS = sizeof(NO_PROCESS) - 1, FRAME_BYTES = 64 };

enum background_state background_state_of(struct slice row)
{
	if (slice_starts_with(row, SLICE(RUNNING_LEAD NO_PROCESS)))
		return BACKGROUND_LOST;
	if (slice_starts_with(row, SLICE(RUNNING_LEAD)))
		return BACKGROUND_RUNNING;
	return slice_starts_with(row, SLICE(STOPPED_LEAD)) ? BACKGROUND_STOPPED : BACKGROUND_COMPLETE;
}

/*
 * During an upgrade the row's process may be an older one that still runs, or a newer one. Without a successor, a later
 * start means that the clock has been set back since.
 */
void background_mark_if_lost(char *row, size_t size, uint64_t own_ns, const struct store *store)
{
	const size_t at = strlen(RUNNING_LEAD);
	uint64_t process_ns = 0, oldest_ns = store_oldest_start_ns(store);

	if (size < at + PROCESS_DIGITS || background_state_of(slice_of(row, size)) != BACKGROUND_RUNNING)
		return;
	for (size_t i = 0; i < PROCESS_DIGITS; i++)
		process_ns = process_ns << 4 | ((uint64_t)hex_number(row + at + i, 1) & 15);
	if (process_ns == own_ns || (oldest_ns && process_ns >= oldest_ns) ||
		(process_ns > own_ns && store_is_retired(store)))
		return;
	memset(row + at, '0', PROCESS_DIGITS);
}

struct slice background_running_row(struct arena *arena, struct slice response, uint64_t process_ns)
{
	LOCAL_TEXT(lead, FRAME_BYTES);
	uint64_t big_endian = __builtin_bswap64(process_ns);

	text_literal(&lead, RUNNING_LEAD);
	text_hex(&lead, &big_endian, sizeof(big_endian));
	text_literal(&lead, "\",\"response\":");
	return arena_join_padded(arena,
		(const struct iovec[]){iovec_of(text_slice(&lead)), iovec_of(response), iovec_of(SLICE("}"))}, 3);
}

static struct slice write_error(struct arena *arena, const struct api_error *error)
{
	/* A provider may quote a part of the caller's own credential. */
	struct slice message = error->relayed ? error->own_message : error->message;
	struct text json = arena_text(arena, 6 * (error->code.size + message.size) + FRAME_BYTES);

	text_literal(&json, "{\"code\":");
	text_json(&json, error->code.size ? error->code : SLICE("server_error"));
	text_append(&json, ",\"message\":", QUOTED(message), "}");
	return text_or(&json, SLICE_NONE);
}

struct slice background_stopped_row(
	struct arena *arena, struct json_parser *json, struct slice row, const struct api_error *error)
{
	struct slice error_json = error ? write_error(arena, error) : SLICE("null");
	struct json_edits edits;
	json_ref response;

	if (!error_json.data || json_try_parse(json, row) < 0)
		return SLICE_NONE;
	response = json_member(json, 0, SLICE("response"));
	json_edits_init(&edits);
	json_remove(&edits, json, 0, json_member(json, 0, SLICE("process")));
	json_replace(&edits, json, json_member(json, response, SLICE("status")),
		error ? SLICE("\"failed\"") : SLICE("\"cancelled\""));
	json_replace(&edits, json, json_member(json, response, SLICE("error")), error_json);
	return json_edited_copy(&edits, row, arena);
}

struct slice background_unstored_row(struct arena *arena, struct json_parser *json, struct slice response)
{
	struct slice row = arena_join_padded(arena,
		(const struct iovec[]){iovec_of(SLICE(STOPPED_LEAD)), iovec_of(response), iovec_of(SLICE("}"))}, 3);
	struct json_edits edits;
	json_ref object, store;

	if (!row.data || json_try_parse(json, row) < 0)
		return SLICE_NONE;
	object = json_member(json, 0, SLICE("response"));
	store = json_member(json, object, SLICE("store"));
	json_edits_init(&edits);
	if (store == JSON_NONE)
		json_insert(&edits, json, object, SLICE("\"store\":false"));
	else
		json_replace(&edits, json, store, SLICE("false"));
	return json_edited_copy(&edits, row, arena);
}
