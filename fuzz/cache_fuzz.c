/*
 * What the response cache reads: a request for its key, Cache-Control, an entry's bytes, and an answer, which is played
 * to a client of each dialect. An input is a digit that picks a dialect and a form, and then such a text.
 */
#include "fuzz/document.h"
#include "route/content/cache/key.h"
#include "route/content/cache/playback.h"
#include "route/content/cache/policy.h"
#include "route/content/cache/recorder.h"

enum { DIALECTS = 3, FORMS = 2 * DIALECTS, ARENA_BYTES = 16 << 20 };

static const enum api apis[DIALECTS] = {API_CHAT_COMPLETIONS, API_MESSAGES, API_RESPONSES};

static void read_request(struct json_parser *json, enum api api, struct slice body)
{
	const struct cache_caller one = {.workspace = SLICE("one")}, other = {.workspace = SLICE("other")};
	char *copy = padded_copy(body);
	struct cache_request a, b;
	struct json_error error;

	if (json_parse(json, slice_of(copy, body.size), &error) == 0 && json_type(json, 0) == JSON_OBJECT &&
		cache_request_read(json, api, &one, &a) && cache_request_read(json, api, &other, &b))
		assert(!cache_key_equal(&a.key, &b.key));
	free(copy);
}

static void play(struct json_parser *json, struct arena *arena, const struct cache_entry *entry, unsigned form)
{
	struct playback playback = {.arena = arena,
		.json = json,
		.api = apis[form % DIALECTS],
		.stream = form >= DIALECTS,
		.frame = {.model_json = SLICE("\"m\""), .id = SLICE("1"), .include_usage = entry->answer.size % 2}};
	struct slice last = SLICE_NONE;

	if (playback_begin(&playback) < 0 || (entry->streamed && playback_read(&playback, entry, SIZE_MAX) < 0))
		return;
	if (playback_end(&playback, entry, SLICE("\"x-llm-gateway\":{}"), &last) == 0)
		assert(playback.stream ? slice_ends_with(last, SLICE("\n\n")) : playback.out.size > 0);
}

/* The compact form of any whole events gives them back, however they were split. */
static void compact(struct arena *arena, struct slice events)
{
	const size_t piece_bytes = 1 + events.size % 97;
	struct cache_recorder recorder = {0};
	struct compact_reader reader = {0};
	struct slice event;

	for (struct slice rest = events; rest.size; rest = slice_after(rest, piece_bytes))
		cache_recorder_add(&recorder, slice_of(rest.data, rest.size < piece_bytes ? rest.size : piece_bytes),
			events.size, arena);
	assert(!recorder.cut && recorder.marks == playback_marks(slice_of(events.data, recorder.writer.stream_bytes)));
	while (compact_read(&reader, text_slice(&recorder.writer.form), events.size, arena, &event) > 0) {
		assert(slice_starts_with(events, event));
		events = slice_after(events, event.size);
	}
	assert(!memmem(events.data, events.size, "\n\n", 2));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct json_parser *json;
	static struct arena_pool pool;
	struct cache_policy policy = {.max_age_s = 60};
	struct cache_entry entry, decoded;
	struct arena arena;

	if (size < 1 || size > DOCUMENT_MAX_BYTES)
		return 0;
	if (!json) {
		json = json_parser_open(DOCUMENT_MAX_BYTES);
		arena_pool_init(&pool, 0);
	}
	entry = (struct cache_entry){.api = apis[data[0] % DIALECTS],
		.streamed = data[0] % FORMS >= DIALECTS,
		.answer = slice_of(data + 1, size - 1)};
	read_request(json, entry.api, entry.answer);
	cache_policy_restrict(&policy, entry.answer);
	assert(policy.max_age_s <= 60);
	if (cache_entry_decode(entry.answer, &decoded))
		assert(slice_ends_with(entry.answer, decoded.answer));
	arena_init(&arena, &pool, ARENA_BYTES);
	for (unsigned form = 0; form < FORMS; form++)
		play(json, &arena, &entry, form);
	compact(&arena, entry.answer);
	entry.streamed = true; /* The text is now taken for a compact form. */
	entry.stream_bytes = DOCUMENT_MAX_BYTES;
	play(json, &arena, &entry, data[0] % FORMS);
	arena_fini(&arena);
	return 0;
}
