#include "route/serve/batches/batch_status.h"

#include "core/clock.h"
#include "core/json_write.h"

#include <errno.h>
#include <stdlib.h>

enum { OUTPUT_OBJECT_BYTES = 256 + 2 * OBJECT_ID_BYTES_MAX };

bool provider_object_id_is_plain(struct slice id)
{
	return id.size && id.size <= OBJECT_ID_BYTES_MAX && slice_is_alnum_or(id, "-_");
}

bool batch_has_ended(const struct json_parser *json, json_ref batch)
{
	static const char *const ends[] = {"completed", "failed", "expired", "cancelled", NULL};

	return slice_is_among(chat_member_text(json, batch, SLICE("status")), ends) ||
	       slice_equal(chat_member_text(json, batch, SLICE("processing_status")), SLICE("ended"));
}

static uint64_t count_at(const struct json_parser *json, json_ref value)
{
	int64_t count;

	return json_is(json, value, JSON_INTEGER) && json_integer(json, value, &count) && count > 0 ? (uint64_t)count
												    : 0;
}

uint64_t batch_count_requests(const struct json_parser *json, json_ref batch)
{
	json_ref counts = json_member(json, batch, SLICE("request_counts"));
	uint64_t sum = 0;

	for (json_ref m = json_is(json, counts, JSON_OBJECT) ? json_first(json, counts) : JSON_NONE; m != JSON_NONE;
		m = json_next(json, m))
		sum += count_at(json, m);
	return sum;
}

/* An OpenAI batch that has failed as a whole has no output. */
static uint64_t count_results(const struct json_parser *json, enum provider_object_kind kind)
{
	if (kind == OBJECT_ANTHROPIC_BATCH)
		return batch_count_requests(json, 0);
	if (slice_equal(chat_member_text(json, 0, SLICE("status")), SLICE("failed")))
		return 0;
	return count_at(json, json_member(json, json_member(json, 0, SLICE("request_counts")), SLICE("completed")));
}

/* Until a client asks for the file itself, lists show what the batch tells of it. */
static bool add_output(struct batch_status *status, struct request *request, struct slice member, const char *name_end)
{
	struct slice id = chat_member_text(request->worker->json, 0, member);
	struct provider_object *file = &status->files[status->file_count];
	struct text object;

	if (!id.size)
		return true;
	object = arena_text(&request->arena, OUTPUT_OBJECT_BYTES);
	text_char(&object, '{');
	json_put_text(&object, "id", id);
	json_put_string(&object, "object", "file");
	json_put_u64(&object, "bytes", 0);
	json_put_u64(&object, "created_at", request->received_wall_ns / NS_PER_S);
	text_char(json_put(&object, "filename"), '"');
	text_append(&object, status->object.id, name_end, "\",\"purpose\":\"batch_output\",\"status\":\"processed\"}");
	*file = status->object;
	file->kind = OBJECT_OPENAI_FILE;
	file->place = ulid_make(&request->worker->shard->rand, request->received_wall_ns);
	file->id = arena_copy(&request->arena, id);
	file->purpose = SLICE("batch_output");
	file->lines = arena_copy(&request->arena, chat_member_text(request->worker->json, 0, SLICE("endpoint")));
	file->object = text_slice(&object);
	status->file_count++;
	return provider_object_id_is_plain(file->id) && !object.full;
}

bool batch_status_read(struct batch_status *status, const struct transfer *transfer)
{
	struct request *request = transfer->request;
	const struct json_parser *json = request->worker->json;
	struct provider_object *object = &status->object;
	json_ref expiry;
	int64_t expires_s;

	if (!transfer_parse(transfer))
		return false;
	object->id = arena_copy(&request->arena, chat_member_text(json, 0, SLICE("id")));
	object->purpose = arena_copy(&request->arena, chat_member_text(json, 0, SLICE("purpose")));
	object->object = arena_copy_padded(&request->arena, json_raw(json, 0));
	object->credential = transfer_credential(transfer);
	expiry = json_member(json, 0, SLICE("expires_at"));
	if (object->kind == OBJECT_OPENAI_FILE && json_is(json, expiry, JSON_INTEGER) &&
		json_integer(json, expiry, &expires_s))
		object->expires_s = (uint64_t)expires_s;
	status->ended = batch_has_ended(json, 0);
	status->result_count = count_results(json, object->kind);
	status->has_results =
		object->kind != OBJECT_OPENAI_BATCH || chat_member_text(json, 0, SLICE("output_file_id")).size;
	status->file_count = 0;
	if (!provider_object_id_is_plain(object->id) || !object->object.data)
		return false;
	return object->kind != OBJECT_OPENAI_BATCH ||
	       (add_output(status, request, SLICE("output_file_id"), "_output.jsonl") &&
		       add_output(status, request, SLICE("error_file_id"), "_error.jsonl"));
}

int batch_status_save(struct records_work *work, const struct batch_status *status)
{
	int err = 0;

	for (unsigned i = 0; !err && i < status->file_count; i++)
		err = provider_object_add(work, &status->files[i], NULL);
	return err ? err : provider_object_update(work, &status->object);
}

int batch_status_save_size(struct records_work *work, const struct provider_object *file, uint64_t bytes)
{
	const struct slice unknown = SLICE("\"bytes\":0,");
	LOCAL_TEXT(sized, OUTPUT_OBJECT_BYTES + sizeof("18446744073709551615"));
	struct provider_object stored;
	char *memory;
	int err = provider_object_find(work->store, &file->owner, file->id, &stored, &memory);
	const char *at = err ? NULL : memmem(stored.object.data, stored.object.size, unknown.data, unknown.size);

	if (at) {
		const struct slice before = slice_of(stored.object.data, (size_t)(at - stored.object.data));

		text_append(&sized, before, "\"bytes\":", bytes, ",");
		text_add(&sized, slice_after(stored.object, before.size + unknown.size));
		stored.object = text_slice(&sized);
		err = sized.full ? 0 : provider_object_update(work, &stored);
	}
	free(memory);
	return err == -ENOENT ? 0 : err;
}
