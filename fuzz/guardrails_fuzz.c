/*
 * Guardrails. The first byte chooses, the second cuts. A text has the same matches whole and in pieces, so Hyperscan
 * proposes all that C accepts, and it comes back from masking unchanged. Edited requests and events stay JSON.
 */
#include "fuzz/input.h"
#include "proto/pii/stream.h"
#include "route/content/guardrails/events.h"
#include "route/content/guardrails/hook_check.h"
#include "route/content/guardrails/personal.h"

enum { INPUT_BYTES_MAX = 4096 };

static struct text find_all(struct guard *guard, struct slice text, struct cuts cuts)
{
	const struct pii_rules rules = {.kinds = PII_BUILT_IN | 1 << PII_KIND_PLACEHOLDER};
	struct text record = arena_text(guard->arena, 8 * text.size + 1);
	struct pii_stream stream = {0};
	struct pii_release release;

	for (size_t at = 0, size; at < text.size; at += size) {
		size = cuts_next(&cuts, text.size - at);
		if (pii_stream_add(&stream, guard->arena, &guard->tools->scanner, &rules,
			    slice_of(text.data + at, size), at + size == text.size, &release))
			abort();
		for (size_t i = 0; i < release.found.count; i++) {
			const struct pii_match *match = &release.found.matches[i];

			if (!match->continues)
				note_number(&record, at + size - stream.window.size + match->begin);
			text_add(&record, slice_of(release.bytes + match->begin, match->end - match->begin));
		}
	}
	return record;
}

static void parse(struct guard *guard, struct slice document)
{
	if (!guard_parse(guard, guard->tools->json, document))
		abort();
}

static void fuzz_text(struct guard *guard, struct slice text, struct cuts cuts)
{
	struct text whole = find_all(guard, text, cuts_none()), pieces = find_all(guard, text, cuts);
	struct text request = {0}, restored = {0};
	struct pii_editor restorer;

	expect_same(&whole, &pieces);
	guard_add(guard, &request, SLICE("{\"input\":"));
	guard_add_quoted(guard, &request, text);
	guard_add(guard, &request, SLICE("}"));
	parse(guard, text_slice(&request));
	guard_check_language(guard, guard->tools->json);
	parse(guard, personal_hide(guard, guard->tools->json));
	personal_restore_init(&restorer, guard);
	guard_add(guard, &restored, edit_document(&restorer.editor, guard->tools->json));
	expect_same(&request, &restored);
}

/* A view that moves to the masked request has the values of one that parses it. */
static void compare_views(struct guard *guard, struct slice hidden)
{
	struct json_parser *moved = guard->tools->json, *parsed = json_parser_open_like(moved);

	if (!guard_parse(guard, parsed, hidden))
		abort();
	if (guard->hidden.count && json_view_copy(moved, &guard->hidden)) {
		assert(json_value_count(moved) == json_value_count(parsed));
		for (json_ref value = 0; value < json_value_count(moved); value++)
			assert(slice_equal(json_raw(moved, value), json_raw(parsed, value)) &&
				slice_equal(json_string(moved, value), json_string(parsed, value)));
	}
	json_parser_close(parsed);
}

static void fuzz_request(struct guard *guard, struct slice text, struct cuts)
{
	if (!guard_parse(guard, guard->tools->json, text) || json_type(guard->tools->json, 0) != JSON_OBJECT)
		return;
	guard_check_offered_tools(guard, guard->tools->json);
	guard_check_language(guard, guard->tools->json);
	compare_views(guard, personal_hide(guard, guard->tools->json));
}

/* The first line is a hook's reply. */
static void fuzz_events(struct guard *guard, struct slice text, struct cuts cuts)
{
	struct slice reply = slice_cut(&text, '\n');
	struct json_parser *of_reply = json_parser_open(INPUT_BYTES_MAX);
	struct pii_editor screen;
	struct event_filter filter = {.editor = &screen.editor, .repeats = true};
	struct text screened = {0};
	const struct hook_settings hook = {.when = HOOK_RESPONSE};
	struct hook_check check = {.facts = SLICE("{")};

	personal_screen_init(&screen, guard);
	for (size_t size; text.size; text = slice_after(text, size)) {
		size = cuts_next(&cuts, text.size);
		guard_add(guard, &screened, event_filter_add(&filter, slice_of(text.data, size)));
	}
	guard->refusal.status = 0;
	hook_texts_init(&check.texts, guard, &hook);
	event_filter_add(&(struct event_filter){.editor = &check.texts.editor}, text_slice(&screened));
	hook_check_begin(&check);
	hook_kinds[hook.kind].write(&check, check.questions, &(struct hook_message){0});
	assert(!guard_refuses(guard));
	guard_add(guard, &check.questions->reply, reply);
	check.questions->is_answered = true;
	hook_check_read(&check, of_reply);
	if (check.changes)
		event_filter_add(&(struct event_filter){.editor = &check.texts.editor}, text_slice(&screened));
	json_parser_close(of_reply);
}

static void prepare(struct guard_tools *tools, struct custom_pattern *custom)
{
	static struct config_memory memory;
	struct pattern_problem problem;

	config_memory_init(&memory, SIZE_MAX);
	custom->compiled = patterns_compile((const char *[]){custom->pattern}, 1, PATTERNS_SPANS, &memory, &problem);
	tools->json = json_parser_open(1 << 20);
	if (!pii_prepare())
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const ways[])(struct guard *, struct slice, struct cuts) = {fuzz_text, fuzz_request, fuzz_events};
	static struct guard_tools tools;
	static struct custom_pattern custom = {.name = "code", .pattern = "Z.{1,6}9"};
	static const struct guardrails level = {.pii_detection = 1,
		.pii_responses = 1,
		.pii_action = GUARD_MASK,
		.pii_types = PII_BUILT_IN,
		.custom_count = 1,
		.custom = &custom};
	struct input input = {data, data + size};
	unsigned way = input_byte(&input) % 3;
	struct cuts cuts = cuts_drawn(input_byte(&input));
	struct arena_pool pool;
	struct arena arena;
	struct guard guard = {.arena = &arena, .tools = &tools};

	if (!tools.json)
		prepare(&tools, &custom);
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, 64 << 20);
	guard.master_key = "0123456789abcdef";
	guard.workspace = "default";
	guard_init(&guard, (const struct guardrails *[PII_CUSTOM_SETS_MAX]){&level}, 1);
	ways[way](&guard, arena_copy_padded(&arena, input_take(&input, INPUT_BYTES_MAX)), cuts);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return 0;
}
