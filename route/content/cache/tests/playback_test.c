/* A stream's marks and its compact form. End-to-end tests and the fuzz target cover the rest of the playback. */
#include "route/content/cache/playback.h"

#include "core/rand.h"
#include "route/content/cache/recorder.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

/* An earlier release stored plain events, with the marks of their start. */
static void a_mark_is_found_behind_a_survey_and_across_its_end(void **)
{
	enum { SURVEYED_BYTES = 100 };
	static char events[2 * SURVEYED_BYTES];
	const struct slice sign = SLICE("\"url_citation\"");

	for (size_t at = SURVEYED_BYTES - sign.size + 1; at <= SURVEYED_BYTES; at++) {
		const struct cache_entry entry = {.api = API_CHAT_COMPLETIONS,
			.streamed = true,
			.survey.bytes = SURVEYED_BYTES,
			.answer = {events, sizeof(events)}};

		memset(events, ' ', sizeof(events));
		assert_true(playback_is_faithful(&entry, true, API_MESSAGES, true));
		memcpy(events + at, sign.data, sign.size);
		assert_false(playback_is_faithful(&entry, true, API_MESSAGES, true));
		assert_true(playback_is_faithful(&entry, true, API_CHAT_COMPLETIONS, true));
	}
}

enum { SEED = 1, STREAMS = 30, DELTAS = 200, STREAM_BYTES = 80 * 1024 };

#define CHUNK                                                                                                          \
	"data: {\"id\":\"c\",\"object\":\"chat.completion.chunk\",\"created\":1,\"model\":\"m\",\"choices\":[{\"index\":0,"

static struct arena arena;
static struct json_parser *json;

/* Deltas of text, with escapes, padding and comments between them. `said` gets the text. */
static struct cache_entry draw_stream(struct rand *rand, bool cites, struct text *said)
{
	static const char *const words[][2] = {{"", ""}, {"a", "a"}, {" word", " word"}, {"\\\"", "\""}, {"\\\\", "\\"},
		{"\\n\\n", "\n\n"}, {"\\u00e9", "é"}, {"\\ud83d\\ude00", "😀"}};
	struct text events = arena_text(&arena, STREAM_BYTES);

	for (unsigned i = 0; i < DELTAS; i++) {
		const char *const *word = words[rand_below(rand, countof(words))];

		text_literal(&events, CHUNK "\"delta\":{\"content\":\"");
		text_string(&events, word[0]);
		text_string(said, word[1]);
		text_literal(&events, "\"},\"finish_reason\":null}],\"obfuscation\":\"");
		text_u64(&events, rand_below(rand, 100000));
		text_string(&events, rand_below(rand, 20) ? "\"}\n\n" : "\"}\n\n: ping\n\n");
	}
	text_string(&events, cites ? ": \"url_citation\"\n\n" : "");
	text_literal(&events, CHUNK "\"delta\":{},\"finish_reason\":\"stop\"}]}\n\ndata: [DONE]\n\n");
	assert_false(events.full);
	return (struct cache_entry){.api = API_CHAT_COMPLETIONS, .streamed = true, .answer = text_slice(&events)};
}

static int play(const struct cache_entry *entry, enum api api, bool stream, struct slice *out)
{
	struct playback playback = {.arena = &arena,
		.json = json,
		.api = api,
		.stream = stream,
		.frame = {.model_json = SLICE("\"m\""), .id = SLICE("1")}};
	struct slice last;
	int err = playback_begin(&playback);

	for (size_t from = SIZE_MAX; !err && from != playback.read_bytes;) {
		from = playback.read_bytes;
		err = playback_read(&playback, entry, 1000);
	}
	if (!err)
		err = playback_end(&playback, entry, SLICE("\"x-llm-gateway\":{}"), &last);
	*out = text_slice(&playback.out);
	return err;
}

/* In pieces of a few bytes, or of several events. */
static void record(struct rand *rand, struct cache_entry *entry)
{
	const size_t piece_bytes_max = rand_below(rand, 2) ? 3 : 900;
	struct cache_recorder recorder = {0};

	for (struct slice rest = entry->answer, piece; rest.size; rest = slice_after(rest, piece.size)) {
		piece = slice_of(
			rest.data, 1 + rand_below(rand, rest.size < piece_bytes_max ? rest.size : piece_bytes_max));
		cache_recorder_add(&recorder, piece, entry->answer.size, &arena);
	}
	assert_false(recorder.cut);
	assert_int_equal(recorder.writer.stream_bytes, entry->answer.size);
	cache_recorder_add(&recorder, SLICE(":"), entry->answer.size, &arena);
	assert_true(recorder.cut);
	cache_recorder_fill(&recorder, entry);
}

static void expect_same_playback(const struct cache_entry *plain, const struct cache_entry *compact)
{
	static const enum api apis[] = {API_CHAT_COMPLETIONS, API_MESSAGES, API_RESPONSES};

	for (unsigned form = 0; form < 6; form++) {
		struct slice expected, played;

		assert_int_equal(play(plain, apis[form / 2], form % 2, &expected), 0);
		assert_int_equal(play(compact, apis[form / 2], form % 2, &played), 0);
		assert_true(expected.size && slice_equal(played, expected));
		assert_int_equal(playback_is_faithful(compact, true, apis[form / 2], form % 2),
			playback_is_faithful(plain, true, apis[form / 2], form % 2));
	}
}

static void a_compact_stream_plays_the_same_bytes_to_every_client(void **)
{
	struct arena_pool pool;
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	arena_pool_init(&pool, 0);
	json = json_parser_open(STREAM_BYTES);
	for (unsigned i = 0; i < STREAMS; i++) {
		char memory[DELTAS * 8];
		struct text said = text_over(memory, sizeof(memory));
		struct cache_entry plain, compact;
		struct slice played;

		arena_init(&arena, &pool, 16 << 20);
		plain = compact = draw_stream(&rand, i % 3 == 0, &said);
		record(&rand, &compact);
		assert_true(cache_entry_decode(cache_entry_encode(&compact, &arena), &compact));
		assert_true(compact.answer.size < plain.answer.size / 3);
		expect_same_playback(&plain, &compact);
		assert_true(slice_equal(cache_entry_text(&compact, &arena, json), text_slice(&said)));
		compact.answer.size--;
		assert_int_equal(play(&compact, API_CHAT_COMPLETIONS, true, &played), -EPROTO);
		arena_fini(&arena);
	}
	json_parser_close(json);
	arena_pool_fini(&pool);
}

/* Each event is played twice: within its stream, where it may have the shape of the one before, and alone. */
static void an_event_is_edited_the_same_whatever_came_before_it(void **)
{
	static const char *const forms[][2] = {{"{\"id\":\"c\",\"choices\":[{\"delta\":{\"content\":\"", "\"}}]}"},
		{"{\"choices\":[{\"text\":\"", "\"}],\"usage\":{},\"created\":1,\"id\":\"c\"}"},
		{"{\"usage\":{\"text\":\"", "\"},\"choices\":[1],\"id\":\"c\"}"},
		{"{\"choices\":[{\"text\":\"a\"}],\"obfuscation\":\"", "\",\"usage\":null}"},
		{"{\"choices\":[],\"text\":\"", "\"}"}};
	static const char *const texts[] = {"", "a", "a longer text", "\\\"", "\\ud83d\\ude00"};
	struct arena_pool pool;
	struct rand rand;

	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 16 << 20);
	json = json_parser_open(STREAM_BYTES);
	for (unsigned with_usage = 0; with_usage < 2; with_usage++) {
		const struct playback fresh = {.arena = &arena,
			.json = json,
			.api = API_CHAT_COMPLETIONS,
			.stream = true,
			.frame = {.id = SLICE("1"), .include_usage = with_usage}};
		struct playback within = fresh;
		struct text events = arena_text(&arena, STREAM_BYTES);
		size_t form = 0;

		assert_int_equal(playback_begin(&within), 0);
		for (unsigned i = 0; i < DELTAS; i++) {
			struct cache_entry entry = {.api = API_CHAT_COMPLETIONS, .streamed = true};
			struct playback alone = fresh;

			form = rand_below(&rand, 4) ? form : rand_below(&rand, countof(forms));
			alone.read_bytes = events.size;
			text_literal(&events, "data: ");
			text_string(&events, forms[form][0]);
			text_string(&events, texts[rand_below(&rand, countof(texts))]);
			text_string(&events, forms[form][1]);
			text_literal(&events, "\n\n");
			entry.answer = text_slice(&events);
			within.out.size = 0;
			assert_int_equal(playback_begin(&alone), 0);
			assert_int_equal(playback_read(&alone, &entry, SIZE_MAX), 0);
			assert_int_equal(playback_read(&within, &entry, SIZE_MAX), 0);
			assert_true(slice_equal(text_slice(&within.out), text_slice(&alone.out)));
		}
	}
	json_parser_close(json);
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

/* Each form begins with the event "abcd", and its second event has four bytes too. */
static void an_edit_stays_within_both_events(void **state)
{
#define FIRST "\4\0\4abcd\0"
	static const struct {
		struct slice form;
		int result;
	} rows[] = {
		{SLICE_INIT(FIRST "\4\2\1x\1\1\0\0"), 1},
		{SLICE_INIT(FIRST "\4\2\1x\2\1\0\0"), -EPROTO}, /* copies from behind the event before */
		{SLICE_INIT(FIRST "\4\2\2xy\3"), -EPROTO},      /* skips too much */
		{SLICE_INIT(FIRST "\4\2\3xyz\0"), -EPROTO},     /* outgrows its size */
		{SLICE_INIT(FIRST "\4\2\1x\1"), -EPROTO},       /* ends early */
		{SLICE_INIT(FIRST "\4\xff\xff\xff\xff\xff\xff\xff\xff\xff\1\2xy\1"), -EPROTO}, /* its sums wrap */
	};
	struct arena_pool pool;
	struct slice event;

	(void)state;
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 16 << 20);
	for (size_t i = 0; i < countof(rows); i++) {
		struct compact_reader reader = {0};

		assert_int_equal(compact_read(&reader, rows[i].form, 4, &arena, &event), 1);
		assert_int_equal(compact_read(&reader, rows[i].form, 4, &arena, &event), rows[i].result);
		assert_true(rows[i].result < 0 || slice_equal(event, SLICE("abxd")));
	}
	arena_fini(&arena);
	arena_pool_fini(&pool);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_mark_is_found_behind_a_survey_and_across_its_end),
		cmocka_unit_test(an_event_is_edited_the_same_whatever_came_before_it),
		cmocka_unit_test(an_edit_stays_within_both_events),
		cmocka_unit_test(a_compact_stream_plays_the_same_bytes_to_every_client)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
