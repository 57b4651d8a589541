/* Reads a script, and finds the step and the tool with which it answers a request. */
#include "tools/mockllm/script.h"

#include "tools/mockllm/makers.h"
#include "tools/mockllm/prompt_cache.h"

#include "tools/mockllm/rules.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>

enum { SCRIPT_BYTES = 65536, STEPS_MAX = 128, BYTES_PER_TOKEN = 4 };

struct step {
	regex_t when;
	char *tool; /* NULL: the step is text */
	char *content, *space;
	bool is_object, searches;
	int64_t thinking_tokens;
};

struct mock_script {
	unsigned count;
	struct step steps[STEPS_MAX];
};

/* Where each API has its tools, a tool its parameters, and a history the signature of a thought. */
static const struct api {
	const char *name, *parameters, *tools[5], *signature;
} apis[MOCK_PATHS] = {
	[MOCK_CHAT] = {"chat", "parameters.properties.*", {"tools.*.function"}, NULL},
	[MOCK_MESSAGES] = {"messages", "input_schema.properties.*", {"tools.*"}, "messages.*.content.*.signature"},
	[MOCK_RESPONSES] = {"responses", "parameters.properties.*",
		{"tools.*", "tools.*.tools.*", "input.*.tools.*", "input.*.tools.*.tools.*"},
		"input.*.?type=reasoning.encrypted_content"},
	[MOCK_GEMINI] = {"gemini", "parameters|parametersJsonSchema.properties.*", {"tools.*.functionDeclarations.*"},
		"contents.*.parts.*.?thoughtSignature=" MOCK_GEMINI_SIGNATURE},
};

/* ---- the file ----------------------------------------------------------------------------------------------- */

static char *copy(struct slice text)
{
	return text.data ? mock_need(strndup(text.data, text.size)) : NULL;
}

/* These return what is wrong, or NULL. */
static const char *read_step(struct mock_script *script, const struct json_parser *p, json_ref object)
{
	struct step *step = &script->steps[script->count];
	struct slice tool = mock_string(p, object, "tool");
	json_ref content = mock_find(p, object, tool.data ? "input" : "text");
	json_ref thinking = mock_find(p, object, "thinking_tokens");
	char *when;
	bool compiled;

	if (script->count == STEPS_MAX)
		return "expected at most 128 steps";
	if (content == JSON_NONE)
		return "expected `text`, or `tool` and `input`";
	if (thinking != JSON_NONE && (!json_integer(p, thinking, &step->thinking_tokens) || step->thinking_tokens < 0))
		return "expected a count in `thinking_tokens`";
	when = copy(mock_string(p, object, "when"));
	compiled = when && regcomp(&step->when, when, REG_EXTENDED) == 0;
	free(when);
	if (!compiled)
		return "expected a regular expression in `when`";
	step->tool = copy(tool);
	step->space = copy(mock_string(p, object, "namespace"));
	step->content = copy(mock_text(p, content));
	step->is_object = json_type(p, content) == JSON_OBJECT;
	step->searches = mock_find(p, object, "?searches=true") != JSON_NONE;
	script->count++;
	return NULL;
}

static const char *read_steps(struct mock_script *script, struct json_parser *p, FILE *file)
{
	char bytes[SCRIPT_BYTES + BUFFER_PADDING_BYTES] = "";
	size_t size = fread(bytes, 1, SCRIPT_BYTES, file);
	struct json_error error;
	const char *wrong = NULL;

	if (!feof(file) || json_parse(p, slice_of(bytes, size), &error) < 0 || json_type(p, 0) != JSON_ARRAY)
		return "expected a JSON list of less than 64 KiB";
	for (json_ref step = json_first(p, 0); step != JSON_NONE && !wrong; step = json_next(p, step))
		wrong = read_step(script, p, step);
	return wrong;
}

struct mock_script *mock_script_load(const char *path)
{
	struct mock_script *script = mock_need(calloc(1, sizeof(*script)));
	struct json_parser *p = mock_need(json_parser_open(SCRIPT_BYTES));
	FILE *file = fopen(path, "r");
	const char *wrong = file ? read_steps(script, p, file) : strerror(errno);

	if (file)
		fclose(file);
	json_parser_close(p);
	if (!wrong)
		return script;
	fprintf(stderr, "mockllm: %s, after %u steps: %s\n", path, script->count, wrong);
	mock_script_free(script);
	return NULL;
}

void mock_script_free(struct mock_script *script)
{
	for (unsigned i = 0; script && i < script->count; i++) {
		regfree(&script->steps[i].when);
		free(script->steps[i].tool);
		free(script->steps[i].content);
		free(script->steps[i].space);
	}
	free(script);
}

/* ---- a request ---------------------------------------------------------------------------------------------- */

static const struct step *find_step(const struct mock_script *script, struct slice body, struct slice *group)
{
	char *text = strndup(body.size ? body.data : "", body.size); /* ASan's regexec() looks for a NUL */
	const struct step *step = NULL;

	for (unsigned i = script->count; text && !step && i-- > 0;) {
		regmatch_t match[2];

		if (regexec(&script->steps[i].when, text, 2, match, 0) != 0)
			continue;
		if (match[1].rm_so >= 0)
			*group = slice_of(body.data + match[1].rm_so, (size_t)(match[1].rm_eo - match[1].rm_so));
		step = &script->steps[i];
	}
	free(text);
	return step;
}

static void write_content(struct text *t, const char *content, struct slice group)
{
	for (const char *mark; (mark = strstr(content, "$1")); content = mark + 2) {
		text_add(t, slice_of(content, (size_t)(mark - content)));
		text_add(t, group);
	}
	text_string(t, content);
}

struct wanted_tool {
	const struct json_parser *p;
	const char *pattern;
};

static bool is_wanted(void *context, json_ref tool)
{
	const struct wanted_tool *wanted = context;
	char *name = copy(mock_string(wanted->p, tool, "name"));
	bool matches = name && fnmatch(wanted->pattern, name, 0) == 0;

	free(name);
	return matches;
}

static json_ref find_tool(const struct json_parser *p, const struct api *api, const char *pattern)
{
	struct mock_filter filter = {is_wanted, &(struct wanted_tool){p, pattern}};
	json_ref tool = JSON_NONE;

	for (const char *const *path = api->tools; *path && tool == JSON_NONE; path++)
		tool = mock_select(p, 0, slice_of_string(*path), &filter);
	return tool;
}

/* Returns false if the request offers no such tool. `arguments` is a buffer for arguments that must be built. */
static bool plan_call(struct mock_turn *turn, const struct step *step, const struct json_parser *p,
	const struct api *api, struct text *arguments)
{
	json_ref tool = find_tool(p, api, step->tool), parameter;

	if (tool == JSON_NONE)
		return false;
	turn->tool = mock_string(p, tool, "name");
	turn->space = slice_of_string(step->space);
	turn->kind = mock_find(p, tool, "?type=custom.format") == JSON_NONE ? MOCK_TURN_CALL : MOCK_TURN_CUSTOM_CALL;
	if (step->is_object || turn->kind == MOCK_TURN_CUSTOM_CALL)
		return true;
	parameter = mock_find(p, tool, api->parameters);
	if (parameter == JSON_NONE)
		return false;
	text_char(arguments, '{');
	text_json(arguments, json_key(p, parameter));
	text_char(arguments, ':');
	text_json(arguments, turn->content);
	text_char(arguments, '}');
	turn->content = text_slice(arguments);
	return true;
}

/* Returns false if the request offers no web search. */
static bool plan_search(struct mock_turn *turn, const struct json_parser *p)
{
	turn->kind = MOCK_TURN_SEARCH;
	turn->lists_sources = mock_find_text(p, 0, "include.*", SLICE("web_search_call.action.sources")) != JSON_NONE;
	return mock_find(p, 0, "tools.*.?type=web_search|web_search_20250305") != JSON_NONE ||
	       mock_find(p, 0, "tools.*.googleSearch") != JSON_NONE;
}

/*
 * Before Gemini 3, Google bills one search for the request. Opening a page, repeating a query and a search that
 * fails are free. At OpenAI the two calls run four searches, which only `tool_usage` tells.
 */
static unsigned billed_searches(const struct mock_request *r, const struct mock_turn *turn)
{
	if (turn->kind != MOCK_TURN_SEARCH)
		return 0;
	if (r->path == MOCK_RESPONSES)
		return 4;
	return r->path == MOCK_MESSAGES || mock_model_is(r, "gemini-2.") ? 1 : 2;
}

static void take_cache_use(struct mock_turn *turn, const struct mock_request *r)
{
	turn->cached_tokens = r->cache.read_tokens;
	turn->written_tokens = r->cache.written_tokens;
	turn->input_tokens = r->prompt_tokens + turn->cached_tokens + turn->written_tokens;
}

/* After the first step, half of a prompt comes from the cache. Anthropic caches only where the request marks it. */
static void count_tokens(struct mock_turn *turn, const struct mock_request *r, bool first)
{
	bool on_request = r->path == MOCK_MESSAGES;
	bool marked = memmem(r->body.data, r->body.size, "\"cache_control\"", 15);

	turn->input_tokens = r->body.size / BYTES_PER_TOKEN + 1;
	turn->cached_tokens = !first && (marked || !on_request) ? turn->input_tokens / 2 : 0;
	turn->written_tokens = marked && on_request ? turn->input_tokens / 4 : 0;
	turn->output_tokens = turn->content.size / BYTES_PER_TOKEN + 1 + turn->thinking_tokens;
}

static void print_bill(
	const struct mock_request *r, const struct json_parser *p, const struct mock_turn *turn, ptrdiff_t step)
{
	const char *signature = apis[r->path].signature;

	printf("{\"step\":%td,\"api\":\"%s\",\"model\":\"%.*s\",\"input\":%" PRIu64 ",\"cached\":%" PRIu64
	       ",\"written\":%" PRIu64 ",\"output\":%" PRIu64 ",\"thinking\":%" PRIu64
	       ",\"searches\":%u,\"thought_came_back\":%s}\n",
		step, apis[r->path].name, (int)r->model.size, r->model.data, turn->input_tokens, turn->cached_tokens,
		turn->written_tokens, turn->output_tokens, turn->thinking_tokens, turn->billed_searches,
		signature && mock_find(p, 0, signature) != JSON_NONE ? "true" : "false");
	fflush(stdout);
}

/* Returns why the script cannot answer, or NULL. */
static const char *play(struct mock_connection *c, const struct json_parser *p)
{
	struct mock_request *r = &c->request;
	const struct mock_script *script = c->mock->options->script;
	char memory[2][MOCK_TURN_BYTES];
	struct text content = text_over(memory[0], MOCK_TURN_BYTES), arguments = text_over(memory[1], MOCK_TURN_BYTES);
	struct slice group = SLICE("");
	const struct step *step = find_step(script, r->body, &group);
	struct mock_turn turn = {0};

	if (!step)
		return "No step of the script matches this request.";
	if (!r->stream && !step->searches)
		return "A script answers only requests for a stream.";
	write_content(&content, step->content, group);
	turn.content = text_slice(&content);
	if (mock_find(p, 0, "input.*.?type=compaction_trigger") != JSON_NONE)
		turn.kind = MOCK_TURN_COMPACTION;
	if (step->tool && !plan_call(&turn, step, p, &apis[r->path], &arguments))
		return "The script calls a tool that this request does not offer.";
	if (step->searches && !plan_search(&turn, p))
		return "The script searches the web, which this request does not offer.";
	turn.billed_searches = billed_searches(r, &turn);
	if (content.full || arguments.full)
		return "The step of the script is too long.";
	r->plan.thinking = step->thinking_tokens > 0;
	if (r->path == MOCK_MESSAGES)
		mock_messages_plan_thinking(r, p);
	turn.thinks = r->plan.thinking && !mock_maker_stops_thinking(r, p);
	turn.thinking_tokens = turn.thinks ? (uint64_t)step->thinking_tokens : 0;
	count_tokens(&turn, r, step == script->steps);
	if (r->path != MOCK_MESSAGES && !mock_caches_by_marks(r) && c->mock->options->prompt_cache)
		mock_prompt_cache_bill_unasked(c, p);
	if (c->mock->options->prompt_cache)
		take_cache_use(&turn, r);
	if (turn.output_tokens > r->max_words)
		return "The output limit of this request would cut the step of the script.";
	print_bill(r, p, &turn, step - script->steps);
	if (r->stream)
		mock_turn_stream(c, &turn);
	else
		mock_turn_write(c, &turn);
	return NULL;
}

bool mock_script_covers(enum mock_path path)
{
	return apis[path].name;
}

void mock_script_answer(struct mock_connection *c)
{
	struct json_error error;
	const char *wrong;

	/* The shard's view may be of another request if this one has waited. */
	if (json_parse(c->mock->json, c->request.body, &error) < 0)
		wrong = "The request is not JSON.";
	else
		wrong = play(c, c->mock->json);
	if (wrong)
		mock_answer_error(c, 400, slice_of_string(wrong), NULL, NULL);
}
