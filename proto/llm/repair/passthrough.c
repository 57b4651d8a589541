/* Tool calls of answers that pass: see passthrough.h. */
#include "proto/llm/repair/passthrough.h"

#include "core/arena_text.h"
#include "core/buffer.h"
#include "proto/llm/repair/judge.h"

#include <stdlib.h>

struct patch {
	struct slice old; /* in the document; empty at the end of an object that gets a member */
	struct slice with;
};

struct repair {
	const struct json_parser *json;
	struct arena *arena;
	struct call_ids ids;
	uint32_t call_count;
	bool no_memory;
	struct text patches; /* of struct patch */
	size_t added_bytes;
};

static void add_patch(struct repair *repair, struct patch patch)
{
	repair->no_memory |= !patch.with.data || !arena_text_reserve(repair->arena, &repair->patches, sizeof(patch));
	if (!repair->no_memory)
		text_add(&repair->patches, slice_of(&patch, sizeof(patch)));
	repair->added_bytes += patch.with.size;
}

/* An empty object gets one member at most. */
static void set_member(struct repair *repair, json_ref object, struct slice key, struct slice value)
{
	json_ref old = json_member(repair->json, object, key);
	struct slice raw = json_raw(repair->json, old == JSON_NONE ? object : old);
	struct text member;

	if (old != JSON_NONE) {
		add_patch(repair, (struct patch){raw, value});
		return;
	}
	repair->no_memory |= !value.data;
	member = arena_text(repair->arena, key.size + value.size + sizeof(",\"\":"));
	text_string(&member, json_count(repair->json, object) ? "," : "");
	text_append(&member, QUOTED(key), ":", value);
	add_patch(repair, (struct patch){slice_of(raw.data + raw.size - 1, 0), text_or(&member, SLICE_NONE)});
}

static void repair_id(struct repair *repair, json_ref call, struct slice key)
{
	LOCAL_TEXT(id, CALL_ID_BYTES);
	uint32_t number = repair->call_count++;

	if (!judge_needs_call_id(repair->ids, chat_member_text(repair->json, call, key)))
		return;
	judge_make_call_id(repair->ids.seed, number, &id);
	set_member(repair, call, key, arena_quote(repair->arena, text_slice(&id)));
}

/* Makes `arguments` a string of JSON, which is what OpenAI's clients parse. */
static void repair_arguments(struct repair *repair, json_ref function)
{
	const struct slice key = SLICE("arguments");
	json_ref arguments = json_member(repair->json, function, key);

	if (json_is(repair->json, arguments, JSON_OBJECT))
		set_member(repair, function, key, arena_quote(repair->arena, json_raw(repair->json, arguments)));
	else if (judge_no_arguments(chat_member_text(repair->json, function, key)))
		set_member(repair, function, key, SLICE("\"{}\""));
}

static void repair_choice(struct repair *repair, json_ref choice)
{
	const struct json_parser *json = repair->json;
	json_ref calls = json_member(json, json_member(json, choice, SLICE("message")), SLICE("tool_calls"));
	struct slice reason = chat_member_text(json, choice, SLICE("finish_reason"));
	enum chat_finish said = chat_finish_of(reason);

	for (json_ref call = chat_first(json, calls); call != JSON_NONE; call = json_next(json, call)) {
		json_ref function = json_member(json, call, SLICE("function"));

		if (!json_is(json, function, JSON_OBJECT))
			continue;
		repair_id(repair, call, SLICE("id"));
		if (!chat_member_text(json, call, SLICE("type")).size)
			set_member(repair, call, SLICE("type"), SLICE("\"function\""));
		repair_arguments(repair, function);
	}
	if (chat_first(json, calls) != JSON_NONE && judge_finish(said, true) != said && !chat_finish_fails(reason))
		set_member(repair, choice, SLICE("finish_reason"), SLICE("\"tool_calls\""));
}

static bool says_no_tool_use(const struct json_parser *json)
{
	struct slice reason = chat_member_text(json, 0, SLICE("stop_reason"));

	return !reason.size || slice_equal(reason, SLICE("end_turn"));
}

static void repair_block(struct repair *repair, json_ref block)
{
	const struct json_parser *json = repair->json;

	if (!slice_equal(chat_member_text(json, block, SLICE("type")), SLICE("tool_use")))
		return;
	if (!repair->call_count && says_no_tool_use(json))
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

/* New members of one object come in the order of their names. */
static int by_place(const void *left, const void *right)
{
	const struct patch *a = left, *b = right;

	if (a->old.data != b->old.data)
		return a->old.data < b->old.data ? -1 : 1;
	return memcmp(a->with.data, b->with.data, a->with.size < b->with.size ? a->with.size : b->with.size);
}

/* NULL data: out of memory. */
static struct slice apply_patches(struct repair *repair)
{
	struct patch *patches = (struct patch *)(void *)repair->patches.data;
	size_t count = repair->patches.size / sizeof(*patches);
	struct slice rest = json_document(repair->json);
	struct text out = arena_text(repair->arena, rest.size + repair->added_bytes + BUFFER_PADDING_BYTES);

	if (out.full)
		return SLICE_NONE;
	qsort(patches, count, sizeof(*patches), by_place);
	for (const struct patch *patch = patches; patch < patches + count; patch++) {
		size_t kept_bytes = (size_t)(patch->old.data - rest.data);

		text_append(&out, slice_of(rest.data, kept_bytes), patch->with);
		rest = slice_after(rest, kept_bytes + patch->old.size);
	}
	text_add(&out, rest);
	memset(out.data + out.size, 0, BUFFER_PADDING_BYTES);
	return text_slice(&out);
}

int repair_passthrough_calls(struct json_parser *json, enum api api, struct arena *arena, struct call_ids ids)
{
	struct repair repair = {.json = json, .arena = arena, .ids = ids};
	json_ref list = apis[api].repair ? json_member(json, 0, apis[api].list) : JSON_NONE;
	struct slice repaired;
	int err;

	for (json_ref element = chat_first(json, list); element != JSON_NONE; element = json_next(json, element))
		apis[api].repair(&repair, element);
	if (repair.no_memory)
		return -ENOMEM;
	if (!repair.patches.size)
		return 0;
	repaired = apply_patches(&repair);
	err = repaired.data ? json_try_parse(json, repaired) : -ENOMEM;
	return err ? err : 1;
}
