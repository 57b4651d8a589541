/* Tool calls of answers that pass: see passing.h. */
#include "proto/repair/passing.h"

#include "proto/json/json_arena.h"
#include "proto/repair/judge.h"

struct repair {
	const struct json_parser *json;
	struct arena *arena;
	uint64_t id_seed;
	uint32_t call_count;
	json_ref extended; /* the object that got a member last; each may get one in a round */
	bool no_memory;
	struct json_edits edits;
};

static void set_member(struct repair *repair, json_ref object, struct slice key, struct slice value)
{
	json_ref old = json_member(repair->json, object, key);
	struct text member;

	repair->no_memory |= !value.data;
	if (old != JSON_NONE) {
		json_replace(&repair->edits, repair->json, old, value);
		return;
	}
	if (repair->extended == object)
		return;
	repair->extended = object;
	member = arena_text(repair->arena, key.size + value.size + sizeof("\"\":"));
	text_json(&member, key);
	text_char(&member, ':');
	text_add(&member, value);
	repair->no_memory |= member.full;
	json_insert(&repair->edits, repair->json, object, text_slice(&member));
}

static bool is_object(const struct json_parser *json, json_ref value)
{
	return value != JSON_NONE && json_type(json, value) == JSON_OBJECT;
}

static void repair_id(struct repair *repair, json_ref call, struct slice key)
{
	char memory[CALL_ID_BYTES];
	struct text id = text_over(memory, sizeof(memory));
	uint32_t number = repair->call_count++;

	if (chat_member_text(repair->json, call, key).size || repair->edits.full)
		return;
	judge_make_call_id(repair->id_seed, number, &id);
	set_member(repair, call, key, arena_quote(repair->arena, text_slice(&id)));
}

/* OpenAI's clients parse a string. */
static void repair_arguments(struct repair *repair, json_ref function)
{
	const struct slice key = SLICE("arguments");
	json_ref arguments = json_member(repair->json, function, key);

	if (repair->edits.full)
		return;
	if (is_object(repair->json, arguments))
		set_member(repair, function, key, arena_quote(repair->arena, json_raw(repair->json, arguments)));
	else if (judge_no_arguments(chat_member_text(repair->json, function, key)))
		set_member(repair, function, key, SLICE("\"{}\""));
}

static void repair_choice(struct repair *repair, json_ref choice)
{
	const struct json_parser *json = repair->json;
	json_ref calls = json_member(json, json_member(json, choice, SLICE("message")), SLICE("tool_calls"));
	enum chat_finish said = chat_finish_of(chat_member_text(json, choice, SLICE("finish_reason")));

	for (json_ref call = chat_first(json, calls); call != JSON_NONE; call = json_next(json, call)) {
		json_ref function = json_member(json, call, SLICE("function"));

		if (!is_object(json, function))
			continue;
		repair_id(repair, call, SLICE("id"));
		if (!chat_member_text(json, call, SLICE("type")).size)
			set_member(repair, call, SLICE("type"), SLICE("\"function\""));
		repair_arguments(repair, function);
	}
	if (chat_first(json, calls) != JSON_NONE && judge_finish(said, true) != said)
		set_member(repair, choice, SLICE("finish_reason"), SLICE("\"tool_calls\""));
}

static void repair_block(struct repair *repair, json_ref block)
{
	const struct json_parser *json = repair->json;
	struct slice reason = chat_member_text(json, 0, SLICE("stop_reason"));

	if (!slice_equal(chat_member_text(json, block, SLICE("type")), SLICE("tool_use")))
		return;
	if (!repair->call_count && (!reason.size || slice_equal(reason, SLICE("end_turn"))))
		set_member(repair, 0, SLICE("stop_reason"), SLICE("\"tool_use\""));
	repair_id(repair, block, SLICE("id"));
	if (!chat_given(json, json_member(json, block, SLICE("input"))))
		set_member(repair, block, SLICE("input"), SLICE("{}"));
}

static void repair_item(struct repair *repair, json_ref item)
{
	if (!slice_equal(chat_member_text(repair->json, item, SLICE("type")), SLICE("function_call")))
		return;
	repair_id(repair, item, SLICE("call_id"));
	repair_arguments(repair, item);
}

static const struct {
	struct slice list;
	void (*repair)(struct repair *repair, json_ref element);
} apis[API_COUNT] = {
	[API_CHAT_COMPLETIONS] = {SLICE_INIT("choices"), repair_choice},
	[API_MESSAGES] = {SLICE_INIT("content"), repair_block},
	[API_RESPONSES] = {SLICE_INIT("output"), repair_item},
};

/* As many repairs as one list of edits holds. */
static int repair_round(struct json_parser *json, enum api api, struct arena *arena, uint64_t id_seed)
{
	struct repair repair = {.json = json, .arena = arena, .id_seed = id_seed, .extended = JSON_NONE};
	json_ref list = json_member(json, 0, apis[api].list);
	struct json_error error;
	struct slice repaired;
	int err;

	for (json_ref element = chat_first(json, list); element != JSON_NONE; element = json_next(json, element))
		apis[api].repair(&repair, element);
	if (repair.no_memory)
		return -ENOMEM;
	if (!repair.edits.count)
		return 0;
	repair.edits.full = false;
	repaired = json_edited_copy(&repair.edits, json_document(json), arena);
	err = repaired.data ? json_parse(json, repaired, &error) : -ENOMEM;
	return err ? err : 1;
}

int repair_passing_calls(struct json_parser *json, enum api api, struct arena *arena, uint64_t id_seed)
{
	int result, repaired = 0;

	if (!apis[api].repair)
		return 0;
	while ((result = repair_round(json, api, arena, id_seed)) > 0)
		repaired = 1;
	return result < 0 ? result : repaired;
}
