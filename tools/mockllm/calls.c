/* Which tools a response calls. Like a real model, it calls only offered tools, and one that the server forces. */
#include "tools/mockllm/makers.h"
#include "tools/mockllm/mock.h"
#include "tools/mockllm/select.h"

constexpr uint32_t CALL_TOKENS = 9;

struct tool_paths {
	const char *offered, *forced, *named;
};

static const struct tool_paths chat = {
	"tools.*.function.name", "tool_choice.?=required|any|REQUIRED", "tool_choice.function.name"};
static const struct tool_paths responses = {
	"tools.*.?type=function.name", "tool_choice.?=required", "tool_choice.name"};
static const struct tool_paths messages = {"tools.*.name", "tool_choice.?type=any", "tool_choice.name"};
static const struct tool_paths gemini = {"tools.*.functionDeclarations.*.name",
	"toolConfig.functionCallingConfig.?mode=ANY",
	"toolConfig.functionCallingConfig.?mode=ANY.allowedFunctionNames.*"};
static const struct tool_paths bedrock = {
	"toolConfig.tools.*.toolSpec.name", "toolConfig.toolChoice.any", "toolConfig.toolChoice.tool.name"};

static const struct tool_paths *const own_paths[MOCK_PATHS] = {
	[MOCK_RESPONSES] = &responses,
	[MOCK_AZURE_RESPONSES] = &responses,
	[MOCK_MESSAGES] = &messages,
	[MOCK_GEMINI] = &gemini,
	[MOCK_BEDROCK] = &bedrock,
};

static bool is_other(void *first, json_ref value)
{
	return value != *(json_ref *)first;
}

static bool remember(void *last, json_ref value)
{
	*(json_ref *)last = value;
	return false;
}

static void take_name(char name[MOCK_TOOL_NAME_BYTES], const struct json_parser *p, json_ref value, struct slice usual)
{
	struct slice raw = value != JSON_NONE && json_type(p, value) == JSON_STRING ? json_raw(p, value) : SLICE_NONE;
	struct slice taken =
		raw.size && raw.size - 2 < MOCK_TOOL_NAME_BYTES ? slice_of(raw.data + 1, raw.size - 2) : usual;

	memcpy(name, taken.data, taken.size);
	name[taken.size] = 0;
}

void mock_calls_choose(struct mock_request *r, const struct json_parser *p)
{
	const struct tool_paths *paths = own_paths[r->path] ? own_paths[r->path] : &chat;
	json_ref first = mock_find(p, 0, paths->offered), named = JSON_NONE, second;

	if (first != JSON_NONE) {
		bool can_require = !r->maker || !r->maker->ignores_required;

		if (!r->maker || !r->maker->ignores_name)
			named = mock_find(p, 0, paths->named);
		r->forced = named != JSON_NONE || (can_require && mock_find(p, 0, paths->forced) != JSON_NONE);
	}
	/* A model that must call some tool and wants to answer in JSON picks the tool for answers, the last one. */
	if (r->forced && r->plan.json && named == JSON_NONE)
		mock_select(p, 0, slice_of_string(paths->offered), &(struct mock_filter){remember, &named});
	if (r->forced) {
		r->plan.tool = true;
		r->plan.json = false;
	}
	if (!r->plan.tool)
		return;
	if ((r->maker || r->plan.thinking) && !r->plan.call_tokens)
		r->plan.call_tokens = CALL_TOKENS;
	second = mock_select(p, 0, slice_of_string(paths->offered), &(struct mock_filter){is_other, &first});
	take_name(r->tool_names[0], p, named != JSON_NONE ? named : first, SLICE("get_weather"));
	take_name(r->tool_names[1], p, second, SLICE("get_time"));
}
