/* An entry's encoding: version, API, flags and finish, then numbers as varints, sized strings, and the response. */
#include "route/content/cache/entry.h"

#include "core/pack.h"

/* Each version adds a number. A node gets a miss for a version that it does not know. */
enum { VERSION_FIRST = 1, VERSION_PLAIN, VERSION_COMPACT, FIXED_BYTES_MAX = 208 };

#define AT(member) offsetof(struct cache_entry, member)

static const size_t numbers[] = {AT(stored_ns), AT(expires_ns), AT(cost_nusd), AT(usage.prompt_tokens),
	AT(usage.completion_tokens), AT(usage.cached_tokens), AT(usage.cache_write_tokens), AT(usage.reasoning_tokens),
	AT(survey.bytes), AT(survey.marks), AT(server), AT(stream_bytes)};
static const size_t texts[] = {
	AT(workspace), AT(key_id), AT(model), AT(provider), AT(dropped), AT(question), AT(indexing)};

enum { NUMBERS = countof(numbers), TEXTS = countof(texts) };

static size_t numbers_of(unsigned version)
{
	return NUMBERS - (VERSION_COMPACT - version);
}

static struct slice text_at(const struct cache_entry *entry, size_t offset)
{
	return *(const struct slice *)(const void *)((const char *)entry + offset);
}

struct slice cache_entry_encode(const struct cache_entry *entry, struct arena *arena)
{
	const uint8_t version = entry->stream_bytes ? VERSION_COMPACT : VERSION_PLAIN;
	size_t capacity = FIXED_BYTES_MAX + entry->answer.size;
	struct packer p;
	char *bytes;

	for (size_t i = 0; i < TEXTS; i++)
		capacity += text_at(entry, texts[i]).size;
	bytes = arena_alloc(arena, capacity);
	if (!bytes)
		return SLICE_NONE;
	p = packer_over(bytes, capacity);
	pack_u8(&p, version);
	pack_u8(&p, (uint8_t)entry->api);
	pack_u8(&p, entry->streamed);
	pack_u8(&p, (uint8_t)entry->finish);
	for (size_t i = 0; i < numbers_of(version); i++) {
		uint64_t number;

		memcpy(&number, (const char *)entry + numbers[i], sizeof(number));
		pack_varint(&p, number);
	}
	for (size_t i = 0; i < TEXTS; i++)
		pack_string(&p, text_at(entry, texts[i]));
	pack_slice(&p, entry->answer);
	return packed(&p);
}

bool cache_entry_decode(struct slice bytes, struct cache_entry *entry)
{
	const unsigned version = bytes.size ? (uint8_t)bytes.data[0] : 0;
	struct unpacker u;

	if (version < VERSION_FIRST || version > VERSION_COMPACT)
		return false;
	u = (struct unpacker){bytes.data + 1, bytes.data + bytes.size, false};
	entry->usage = (struct usage){.present = true};
	entry->api = unpack_u8(&u);
	entry->streamed = unpack_u8(&u);
	entry->finish = unpack_u8(&u);
	for (size_t i = 0; i < NUMBERS; i++) {
		uint64_t number = i < numbers_of(version) ? unpack_varint(&u) : 0;

		memcpy((char *)entry + numbers[i], &number, sizeof(number));
	}
	for (size_t i = 0; i < TEXTS; i++) {
		size_t size = unpack_varint(&u);
		struct slice text = {unpack_bytes(&u, size), size};

		memcpy((char *)entry + texts[i], &text, sizeof(text));
	}
	entry->answer = unpack_rest(&u);
	return !u.bad && entry->api < API_COUNT && entry->finish <= CHAT_FINISH_FILTER &&
	       entry->stream_bytes <= (entry->streamed ? CACHE_STREAM_BYTES_MAX : 0);
}
