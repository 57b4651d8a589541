/*
 * The members that InvokeModel takes, level by level. Any other is overwritten with spaces, since there may be more of
 * them than a list of edits holds, and a long prompt is then not copied again.
 */
#include "proto/llm/bedrock/invoke.h"

#include "core/arena_text.h"
#include "proto/llm/known/tools.h"

enum shape { ANYTHING, ROOT, MESSAGE, BLOCK, TOOL, MARK, CHOICE, THINKING, OUTPUT, METADATA, CONTEXT, SHAPES };

struct member {
	const char *name;
	enum shape shape;     /* of its value, or of that list's elements */
	const char *betas[2]; /* it needs a beta whose name contains one of these */
	bool is_replaced;     /* the path, the version or a beta says the same */
};

static const struct member of_root[] = {
	{"messages", .shape = MESSAGE},
	{"system", .shape = BLOCK},
	{"tools", .shape = TOOL},
	{"tool_choice", .shape = CHOICE},
	{"thinking", .shape = THINKING},
	{"output_config", .shape = OUTPUT},
	{"metadata", .shape = METADATA},
	{"context_management", CONTEXT, .betas = {"context-management-", "compact-"}},
	{"model", .is_replaced = true},
	{"stream", .is_replaced = true},
	{"anthropic_version", .is_replaced = true},
	{"anthropic_beta", .is_replaced = true},
	{0},
};

static const struct member of_message[] = {
	{"content", .shape = BLOCK},
	{"output_config", OUTPUT, .betas = {"per-turn-control-", "mid-conversation-output-config-"}},
	{0},
};

static const struct member of_tool[] = {
	{"cache_control", .shape = MARK},
	{"input_examples", .betas = {"tool-examples-"}},
	{"eager_input_streaming", .is_replaced = true},
	{0},
};

static const struct member of_block[] = {{"content", .shape = BLOCK}, {"cache_control", .shape = MARK}, {0}};
static const struct member of_thinking[] = {{"block_binding", .betas = {"thinking-binding-controls-"}}, {0}};

static const struct {
	struct slice plain;          /* the members that pass whatever they hold */
	const struct member *others; /* NULL: none */
	struct slice types;          /* an object of another type keeps its unlisted members; empty: none does */
} shapes[SHAPES] = {
	[ROOT] = {SLICE_INIT("max_tokens stop_sequences temperature top_p top_k safeguards compaction"),
		.others = of_root},
	[MESSAGE] = {SLICE_INIT("role"), .others = of_message},
	[BLOCK] = {SLICE_INIT("type text id name input tool_use_id is_error thinking signature data source title "
			      "context citations"),
		of_block, SLICE_INIT("text tool_use tool_result thinking redacted_thinking image document")},
	[TOOL] = {SLICE_INIT("name description input_schema type strict defer_loading"), of_tool, SLICE_INIT("custom")},
	[MARK] = {.plain = SLICE_INIT("type ttl")},
	[CHOICE] = {.plain = SLICE_INIT("type name disable_parallel_tool_use")},
	[THINKING] = {SLICE_INIT("type budget_tokens display"), .others = of_thinking},
	[OUTPUT] = {.plain = SLICE_INIT("effort format")},
	[METADATA] = {.plain = SLICE_INIT("user_id")},
};

struct filter {
	const struct invoke_request *request;
	struct slice betas; /* those that are sent */
};

void invoke_note_dropped(const struct invoke_request *request, struct slice name)
{
	struct chat *notes = request->notes;
	unsigned index = notes->dropped_count;

	chat_drop(notes, name);
	if (notes->dropped_count == index || !name.size)
		return;
	notes->dropped[index] = arena_copy(notes->arena, name);
	if (!notes->dropped[index].data)
		notes->err = -ENOMEM;
}

/* Overwrites a member or an element, with the comma behind it or, if it is the last one, the comma before. */
static void erase(const struct invoke_request *request, json_ref container, json_ref value)
{
	const struct json_parser *json = request->json;
	struct slice raw = json_raw(json, value);
	const char *first = json_type(json, container) == JSON_OBJECT ? json_key_raw(json, value).data : raw.data;
	char *begin = request->body + (first - request->body), *end = begin + (raw.data + raw.size - first);

	if (json_next(json, value) != JSON_NONE) {
		end += strcspn(end, ",") + 1;
	} else {
		while (!strchr(",[{", begin[-1]))
			begin--;
		begin -= begin[-1] == ',';
	}
	memset(begin, ' ', (size_t)(end - begin));
}

static const struct member *find_member(enum shape shape, struct slice name)
{
	static const struct member plain = {.shape = ANYTHING};

	for (const struct member *member = shapes[shape].others; member && member->name; member++)
		if (slice_equal(name, slice_of_string(member->name)))
			return member;
	return slice_lists(shapes[shape].plain, ' ', name) ? &plain : NULL;
}

static bool has_beta(const struct filter *filter, const char *part)
{
	return part && slice_contains(filter->betas, slice_of_string(part));
}

static bool takes_member(const struct filter *filter, const struct member *member)
{
	if (member->shape == MARK)
		return !filter->request->traits->lacks_prompt_cache;
	return !member->betas[0] || has_beta(filter, member->betas[0]) || has_beta(filter, member->betas[1]);
}

/*
 * Claude Code asks a gateway to clear thinking in each request, but never asks Bedrock, which is reported to refuse
 * that. Without an edit, the whole member goes.
 * An edit's type counts as a field, so `extra_fields` can let clear_thinking_20251015 through.
 */
static void filter_context(const struct invoke_request *request, json_ref context)
{
	static const char *const known[] = {"clear_tool_uses_20250919", "compact_20260112", NULL};
	const struct json_parser *json = request->json;
	json_ref edits = json_member(json, context, SLICE("edits"));
	bool has_edit = false;

	for (json_ref edit = chat_first(json, edits); edit != JSON_NONE; edit = json_next(json, edit)) {
		struct slice type = chat_member_text(json, edit, SLICE("type"));

		if (!type.size || slice_is_among(type, known) || invoke_is_extra(request->extra_fields, type)) {
			has_edit = true;
		} else {
			invoke_note_dropped(request, type);
			erase(request, edits, edit);
		}
	}
	if (!has_edit && json_is(json, edits, JSON_ARRAY) && json_count(json, context) == 1)
		erase(request, 0, context);
}

static void filter_value(const struct filter *filter, json_ref value, enum shape shape);

static void filter_object(const struct filter *filter, json_ref object, enum shape shape)
{
	const struct invoke_request *request = filter->request;
	const struct json_parser *json = request->json;
	struct slice type = shapes[shape].types.size ? chat_member_text(json, object, SLICE("type")) : SLICE_NONE;
	bool is_open = type.size && !slice_lists(shapes[shape].types, ' ', type);

	for (json_ref value = json_first(json, object); value != JSON_NONE; value = json_next(json, value)) {
		struct slice name = json_key(json, value);
		const struct member *member = find_member(shape, name);

		if (member && member->is_replaced) {
			erase(request, object, value);
		} else if (member ? takes_member(filter, member) : is_open) {
			filter_value(filter, value, member ? member->shape : ANYTHING);
		} else if (!invoke_is_extra(request->extra_fields, name)) {
			if (chat_given(json, value))
				invoke_note_dropped(request, name);
			erase(request, object, value);
		}
	}
}

/* Bedrock has no advisor, and a model answers without one too. JSON_DEPTH_MAX bounds the recursion. */
static void filter_value(const struct filter *filter, json_ref value, enum shape shape)
{
	const struct json_parser *json = filter->request->json;

	if (shape == ANYTHING)
		return;
	if (shape == CONTEXT) {
		filter_context(filter->request, value);
		return;
	}
	if (json_type(json, value) == JSON_OBJECT) {
		filter_object(filter, value, shape);
		return;
	}
	for (json_ref element = json_first(json, value); element != JSON_NONE; element = json_next(json, element)) {
		if (shape == TOOL && tool_runner_of(json, element) == TOOL_ADVISOR) {
			invoke_note_dropped(filter->request, chat_member_text(json, element, SLICE("type")));
			erase(filter->request, value, element);
		} else {
			filter_value(filter, element, shape);
		}
	}
}

int invoke_write_body(const struct invoke_request *request, struct iovec pieces[static 2])
{
	enum { FRAME_BYTES = 96 };
	const struct filter filter = {request, invoke_list_betas(request)};
	struct text end = arena_text(request->notes->arena, FRAME_BYTES + filter.betas.size);
	struct slice whole = json_raw(request->json, 0);

	if (!filter.betas.data)
		return -ENOMEM;
	filter_object(&filter, 0, ROOT);
	if (filter.betas.size)
		text_append(&end, ",\"anthropic_beta\":[", filter.betas, "]");
	text_literal(&end, ",\"anthropic_version\":\"bedrock-2023-05-31\"}");
	pieces[0] = iovec_of(slice_of(whole.data, whole.size - 1));
	pieces[1] = iovec_of(text_slice(&end));
	return end.full ? -ENOMEM : request->notes->err;
}
