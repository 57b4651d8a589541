#include "route/admin/fanout/part_message.h"

#include "core/pack.h"

#include <stdlib.h>

enum { VARINT_BYTES_MAX = 10, MEDIA_TYPE_BYTES_MAX = 100 };

char *part_message_encode(const struct part_message *message, size_t *size)
{
	unsigned count = message->verb == PART_OPEN ? PART_TEXTS - !message->texts[PART_PERSON].size : 0;
	size_t bytes = PART_HEAD_BYTES;
	struct packer out;
	char *memory;

	for (unsigned i = 0; i < count; i++)
		bytes += VARINT_BYTES_MAX + message->texts[i].size;
	memory = malloc(bytes);
	if (!memory)
		return NULL;
	out = packer_over(memory, bytes);
	pack_u8(&out, (uint8_t)message->verb);
	pack_u64(&out, message->session);
	for (unsigned i = 0; i < count; i++)
		pack_string(&out, message->texts[i]);
	*size = (size_t)(out.at - memory);
	return memory;
}

bool part_message_decode(struct slice bytes, struct part_message *message)
{
	struct unpacker in;

	*message = (struct part_message){0};
	if (!bytes.size)
		return false;
	in = unpacker_over(bytes);
	message->verb = unpack_u8(&in);
	message->session = unpack_u64(&in);
	for (unsigned i = 0; message->verb == PART_OPEN && i < PART_TEXTS; i++)
		if (i != PART_PERSON || in.at != in.end)
			message->texts[i] = unpack_string(&in);
	return !in.bad && message->verb >= PART_OPEN && message->verb <= PART_CLOSE;
}

char *part_reply_encode(const struct part_reply *reply, size_t *size)
{
	size_t bytes = 1 + 2 * VARINT_BYTES_MAX + reply->media_type.size + reply->bytes.size;
	char *memory = malloc(bytes);
	struct packer out;

	if (!memory)
		return NULL;
	out = packer_over(memory, bytes);
	pack_varint(&out, reply->status);
	pack_u8(&out, reply->ended);
	pack_string(&out, reply->media_type);
	pack_slice(&out, reply->bytes);
	*size = (size_t)(out.at - memory);
	return memory;
}

bool part_reply_decode(struct slice bytes, struct part_reply *reply)
{
	struct unpacker in;
	uint64_t status;

	if (!bytes.size)
		return false;
	in = unpacker_over(bytes);
	status = unpack_varint(&in);
	reply->status = (unsigned)status;
	reply->ended = unpack_u8(&in);
	reply->media_type = unpack_string(&in);
	reply->bytes = unpack_rest(&in);
	if (in.bad || reply->media_type.size > MEDIA_TYPE_BYTES_MAX)
		return false;
	for (size_t i = 0; i < reply->media_type.size; i++)
		if ((unsigned char)reply->media_type.data[i] < ' ') /* it goes into a header */
			return false;
	return status ? status >= 200 && status <= 599 : !reply->ended;
}
