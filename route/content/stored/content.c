#include "route/content/stored/content.h"

#include "core/arena_text.h"
#include "core/clock.h"
#include "core/pack.h"

#include <endian.h>
#include <errno.h>
#include <sys/param.h>

enum { VERSION = 1, HEAD_BYTES = 6 };
enum flags {
	HAS_REQUEST = 1,
	HAS_ANSWER = 2,
	REQUEST_CUT = 4,
	ANSWER_CUT = 8,
	STREAMED = 16,
	HAS_MESSAGE = 32,
	HAS_TOOL_CALLS = 64,
	FLAGS_ALL = 127
};

struct content_write {
	struct stored_content stored;
	struct content_shard *shard;
};

static unsigned flags_of(const struct content *content)
{
	return (content->request.data ? HAS_REQUEST : 0) | (content->answer.data ? HAS_ANSWER : 0) |
	       (content->request_cut || content->request.size > CONTENT_BYTES_MAX ? REQUEST_CUT : 0) |
	       (content->answer_cut || content->answer.size > CONTENT_BYTES_MAX ? ANSWER_CUT : 0) |
	       (content->streamed ? STREAMED : 0) | (content->provider_message.size ? HAS_MESSAGE : 0) |
	       (content->tool_calls.size ? HAS_TOOL_CALLS : 0);
}

void content_set_stream(struct content *content, struct recorded recorded)
{
	content->answer = recorded.text;
	content->tool_calls = recorded.tool_calls;
	content->streamed = recorded.text.data != NULL;
	content->answer_cut = content->streamed && recorded.cut;
}

/* Writes nothing for an empty field, which its flag tells. */
static void add_field(struct text *row, size_t length_bytes, struct slice field)
{
	uint32_t bytes = htole32((uint32_t)field.size);

	if (field.size)
		text_append(row, slice_of(&bytes, length_bytes), field);
}

static struct slice bounded(struct slice text)
{
	return slice_of(text.data, text.size < CONTENT_BYTES_MAX ? text.size : CONTENT_BYTES_MAX);
}

static struct slice write_row(struct arena *arena, const struct content *content)
{
	struct slice request = bounded(content->request), answer = bounded(content->answer);
	struct slice message =
		slice_of(content->provider_message.data, MIN(content->provider_message.size, UINT16_MAX));
	struct text row = arena_text(arena, HEAD_BYTES + sizeof(uint16_t) + message.size + sizeof(uint32_t) +
						    content->tool_calls.size + request.size + answer.size);
	uint32_t request_bytes = htole32((uint32_t)request.size);

	text_char(&row, VERSION);
	text_char(&row, (char)flags_of(content));
	text_add(&row, slice_of(&request_bytes, sizeof(request_bytes)));
	add_field(&row, sizeof(uint16_t), message);
	add_field(&row, sizeof(uint32_t), content->tool_calls);
	text_append(&row, request, answer);
	return text_or(&row, SLICE_NONE);
}

static void written(struct stored_content *stored)
{
	struct content_shard *shard = container_of(stored, struct content_write, stored)->shard;

	shard->waiting--;
	if (stored->result < 0)
		metric_add(&shard->lost, 1);
}

static bool start(
	struct content_shard *shard, const struct stored_scope *scope, struct slice request_id, struct slice row)
{
	struct content_write *write = arena_alloc(scope->arena, sizeof(*write));

	if (!write || !row.data)
		return false;
	*write = (struct content_write){.stored.scope = *scope, .shard = shard};
	if (!stored_name_in_workspace(
		    &write->stored, SEALED_CONTENT, slice_of_string(scope->key->workspace), request_id))
		return false;
	stored_put(&write->stored, row, stored_content_days(scope->workspace) * (uint32_t)(NS_PER_DAY / NS_PER_S),
		written);
	return true;
}

void content_keep(struct content_shard *shard, const struct stored_scope *scope, struct slice request_id,
	const struct content *content)
{
	if (!content->request.data && !content->answer.data && !content->provider_message.size)
		return;
	if (shard->waiting < CONTENT_WAITING_MAX && start(shard, scope, request_id, write_row(scope->arena, content)))
		shard->waiting++;
	else
		metric_add(&shard->lost, 1);
}

int content_read(struct slice row, struct content *content)
{
	struct unpacker u = unpacker_over(row);
	uint8_t version = unpack_u8(&u), flags = unpack_u8(&u);
	uint32_t request_bytes = unpack_u32(&u);

	*content = (struct content){.streamed = false};
	if (flags & HAS_MESSAGE)
		content->provider_message = unpack_slice(&u, unpack_fixed(&u, sizeof(uint16_t)));
	if (flags & HAS_TOOL_CALLS)
		content->tool_calls = unpack_slice(&u, unpack_u32(&u));
	row = unpack_rest(&u);
	if (u.bad || version != VERSION || flags & ~(unsigned)FLAGS_ALL || request_bytes > row.size)
		return -EBADMSG;
	if (flags & HAS_REQUEST)
		content->request = slice_of(row.data, request_bytes);
	if (flags & HAS_ANSWER)
		content->answer = slice_after(row, request_bytes);
	content->request_cut = flags & REQUEST_CUT;
	content->answer_cut = flags & ANSWER_CUT;
	content->streamed = flags & STREAMED;
	return 0;
}
