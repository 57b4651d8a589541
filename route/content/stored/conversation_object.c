#include "route/content/stored/conversation_object.h"

#include "core/arena_text.h"
#include "core/ulid.h"

#include <errno.h>

bool conversation_object_is_own(struct slice id)
{
	struct ulid ulid;

	return slice_starts_with(id, SLICE(CONVERSATION_ID_PREFIX)) &&
	       ulid_parse(slice_after(id, strlen(CONVERSATION_ID_PREFIX)), &ulid);
}

/* No path has a space, so the routes of responses cannot reach the row. */
bool conversation_object_name(struct stored_content *stored, struct slice id)
{
	const struct iovec pieces[] = {iovec_of(SLICE("conversation ")), iovec_of(id)};
	struct slice name = arena_join_padded(stored->scope.arena, pieces, countof(pieces));

	return name.data && stored_name(stored, SEALED_RESPONSE, name);
}

bool conversation_object_open_list(
	struct arena *arena, struct slice request_id, size_t bytes, size_t count, struct responses_items *list)
{
	size_t capacity = bytes + (count + 1) * RESPONSES_ITEM_FRAME_BYTES;

	*list = (struct responses_items){
		.ids = arena_text(arena, capacity), .items = arena_text(arena, capacity), .request_id = request_id};
	return !list->ids.full && !list->items.full;
}

int conversation_object_read(const struct stored_content *stored, struct responses_stored *object)
{
	int err = stored->result ? stored->result : json_try_parse(stored->scope.json, stored->found);

	return err ? err : responses_read_stored(stored->scope.json, object);
}

int conversation_object_write(struct arena *arena, const struct responses_stored *stored,
	const struct responses_items *added, size_t bytes_max, struct slice *row)
{
	size_t bytes = responses_stored_bytes(stored, added);
	struct text text;

	if (bytes > bytes_max)
		return -E2BIG;
	text = arena_text(arena, bytes);
	responses_write_stored(stored, added, &text);
	*row = text_slice(&text);
	return text.full || added->ids.full || added->items.full ? -ENOMEM : 0;
}

struct api_error conversation_object_error(int err)
{
	if (err == -ENOMEM)
		return api_error_no_memory();
	if (err == -ENOENT)
		return api_error_of(404, SLICE("conversation_not_found"),
			SLICE("This virtual key has no conversation with this id, or it has expired by "
			      "'retention.responses_ttl_seconds'."),
			SLICE("conversation"));
	if (err == -E2BIG || err == -EDQUOT)
		return api_error_of(400, SLICE("conversation_too_large"),
			SLICE("The conversation would be larger than 'http.max_body_bytes' or 'retention.kept_bytes' allows. "
			      "Delete items, or begin a new one."),
			SLICE("conversation"));
	return api_error_overloaded(
		SLICE("store_failed"), SLICE("The conversation could not be read or changed. Try again in a moment."));
}

struct api_error conversation_error_not_stored(struct slice param)
{
	return api_error_of(400, SLICE("conversation_store"),
		SLICE("This workspace stores no conversations ('retention.conversation_store' is false). Send all of it in "
		      "'input'."),
		param);
}
