/*
 * What the gateway reads of a payload has to be what its provider reads, in every dialect. Readers disagree about a
 * name that is there twice, and some take "100" for a number or -1 for "no limit". Where a field costs money or
 * authorises something, these are refused.
 */
#include "route/serve/attempt/payload.h"

#include "proto/llm/known/members.h"
#include "proto/llm/openai/call_pieces.h"
#include "proto/llm/openai/chat.h"
#include "route/serve/request/route.h"

#include <math.h>

enum { PATH_BYTES = 256, MESSAGE_BYTES = PATH_BYTES + 96 };

static bool refuse(const struct payload *payload, struct slice code, struct slice field, const char *complaint,
	struct api_error *refusal)
{
	struct text message = arena_text(&payload->request->arena, MESSAGE_BYTES);

	text_append(&message, "The field '", field, "' ", complaint);
	*refusal = message.full ? api_error_no_memory() : api_error_of(400, code, text_slice(&message), field);
	return false;
}

/* ---- repeated names ---- */

static const char *const guarded_in_root[] = {"model", "stream", "stream_options", "messages", "prompt", "input",
	"system", "instructions", "n", "best_of", "max_tokens", "max_completion_tokens", "max_output_tokens", "tools",
	"functions", "max_tool_calls", "web_search_options", "mcp_servers", "service_tier", "speed", "modalities",
	"audio", "prediction", "thinking", "reasoning", "reasoning_effort", "cache_control", "size", "quality",
	"response_format", "store", "background", "previous_response_id", "conversation", "container", "thread",
	"resumption", "fallbacks", "models", "compaction", "context_management", "multi_agent", "svg", "images", "mask",
	"query", "documents", "inference_geo", "prompt_cache_options", "x-routing-hints", "x-fallback-chain", NULL};
static const char *const guarded_below[] = {"type", "id", "source", "file", "file_id", "file_ids", "file_url",
	"vector_store_ids", "container", "max_uses", "cache_control", "ttl", "budget_tokens", "include_usage", "model",
	"max_tokens", "speed", NULL};

/* The containers that the APIs define. Others hold the user's own data, such as schemas, where names may repeat. */
static const char *const api_lists[] = {"messages", "input", "system", "content", "output", "tools", "fallbacks", NULL};
static const char *const api_objects[] = {"source", "file", "container", "conversation", "prompt", "cache_control",
	"thinking", "stream_options", "svg", NULL};

static void add_to_path(struct text *path, struct slice name, uint32_t index)
{
	if (name.data) {
		text_append(path, path->size ? "." : "", name);
		return;
	}
	text_append(path, "[", index, "]");
}

/* True: `path` leads to a guarded name that is repeated. JSON_DEPTH_MAX bounds the recursion. */
static bool find_guarded(const struct json_parser *json, json_ref container, struct text *path)
{
	const struct text before = *path;
	uint32_t index = 0;

	for (json_ref v = json_first(json, container); v != JSON_NONE; v = json_next(json, v), index++) {
		struct slice name = json_key(json, v);
		bool repeat = json_is_repeat(json, v);
		const char *const *wanted = json_type(json, v) == JSON_ARRAY ? api_lists : api_objects;

		if (repeat)
			wanted = container == 0 ? guarded_in_root : guarded_below;
		if (name.data && !slice_is_among(name, wanted))
			continue;
		add_to_path(path, name, index);
		if (repeat || find_guarded(json, v, path))
			return true;
		*path = before;
	}
	return false;
}

/* Endpoints were released with another code for their own fields. */
static struct slice code_of_repeat(const struct request *request, struct slice path)
{
	static const char *const own[] = {"messages", "input", "model", "stream", NULL};

	return request->route->subject == API_ENDPOINT && slice_is_among(path, own) ? SLICE("invalid_value")
										    : SLICE("duplicate_field");
}

bool payload_check_repeats(const struct payload *payload, struct api_error *refusal)
{
	struct text path = arena_text(&payload->request->arena, PATH_BYTES);

	if (!find_guarded(payload->json, 0, &path))
		return true;
	return refuse(payload, code_of_repeat(payload->request, text_slice(&path)), text_slice(&path),
		"appears twice. Send it once.", refusal);
}

/* ---- counts ---- */

#define IN(api) (1u << API_##api)

static const struct count_field {
	struct slice name;
	bool answers;  /* the field counts answers, not an answer's tokens */
	uint32_t apis; /* the APIs that define this limit; in others a provider may ignore it */
} count_fields[] = {
	{SLICE_INIT("max_tokens"), false, IN(CHAT_COMPLETIONS) | IN(COMPLETIONS) | IN(MESSAGES)},
	{SLICE_INIT("max_completion_tokens"), false, IN(CHAT_COMPLETIONS)},
	{SLICE_INIT("max_output_tokens"), false, IN(RESPONSES)},
	{SLICE_INIT("n"), true, 0},
	{SLICE_INIT("best_of"), true, 0},
};

/* Caps a count at INT32_MAX: no model writes more, and a product of two such counts fits 64 bits. */
static uint32_t saturated(double count)
{
	return count < INT32_MAX ? (uint32_t)count : INT32_MAX;
}

static bool read_count(
	struct payload *payload, const struct count_field *field, json_ref value, struct api_error *refusal)
{
	const char *expected = field->answers ? "has to be a positive whole number."
					      : "has to be a whole number that is not negative.";
	uint32_t *most = field->answers ? &payload->counts.answers : &payload->counts.output_tokens;
	double number;

	if (!json_number(payload->json, value, &number)) {
		if (json_type(payload->json, value) == JSON_NULL)
			return true;
		return refuse(payload, SLICE("invalid_type"), field->name, expected, refusal);
	}
	if (number < (field->answers ? 1 : 0) || trunc(number) != number)
		return refuse(payload, SLICE("invalid_value"), field->name, expected, refusal);
	if (saturated(number) > *most)
		*most = saturated(number);
	if (number > 0 && field->apis >> payload_body_api(payload) & 1)
		payload->counts.output_bounded = true;
	return true;
}

static bool check_tools(struct payload *payload, json_ref tools, struct api_error *refusal)
{
	const struct json_parser *json = payload->json;
	bool right = json_type(json, tools) == JSON_ARRAY || json_type(json, tools) == JSON_NULL;

	payload->tools = json_raw(json, tools);
	payload->tool_names = SLICE_NONE;
	if (payload->tools.size >= OFFLOAD_BYTES) /* Fewer are searched on the shard, if a stream needs their names. */
		payload->tool_names = call_pieces_list_names(payload->tools, &payload->request->arena);
	for (json_ref tool = json_first(json, tools); right && tool != JSON_NONE; tool = json_next(json, tool))
		right = json_type(json, tool) == JSON_OBJECT;
	if (!right)
		return refuse(
			payload, SLICE("invalid_type"), SLICE("tools"), "has to be an array of objects.", refusal);
	payload->is_mixed |= payload->api == API_CHAT_COMPLETIONS && chat_openai_is_mixed(json, tools);
	return true;
}

static bool read_member(struct payload *payload, json_ref value, struct api_error *refusal)
{
	struct slice name = json_key(payload->json, value);

	for (size_t i = 0; i < countof(count_fields); i++)
		if (slice_equal(name, count_fields[i].name))
			return read_count(payload, &count_fields[i], value, refusal);
	if (member_is_litellms(name) || slice_equal(name, SLICE("metadata")))
		payload->may_be_for_litellm = true;
	if (slice_equal(name, SLICE("thinking")) || slice_equal(name, SLICE("reasoning")) ||
		slice_equal(name, SLICE("extra_body")))
		payload->names_thinking = true;
	if (slice_equal(name, SLICE("system")) && payload->api == API_CHAT_COMPLETIONS)
		payload->is_mixed |= json_type(payload->json, value) == JSON_ARRAY;
	return slice_equal(name, SLICE("tools")) ? check_tools(payload, value, refusal) : true;
}

static __attribute__((noinline)) bool read_gemini_counts(struct payload *payload, struct api_error *refusal)
{
	static const struct count_field fields[] = {
		{SLICE_INIT("maxOutputTokens"), false, IN(GEMINI)}, {SLICE_INIT("candidateCount"), true, 0}};
	json_ref options = json_member(payload->json, 0, SLICE("generationConfig"));

	for (size_t i = 0; i < countof(fields); i++) {
		json_ref value = json_member(payload->json, options, fields[i].name);

		if (value != JSON_NONE && !read_count(payload, &fields[i], value, refusal))
			return false;
	}
	return true;
}

/* A list of numbers is one prompt, written in tokens. */
static uint32_t count_prompts(const struct payload *payload)
{
	const struct json_parser *json = payload->json;
	json_ref list = json_member(json, 0, payload->api == API_COMPLETIONS ? SLICE("prompt") : SLICE("input"));
	json_ref first = list == JSON_NONE ? JSON_NONE : json_first(json, list);

	if (payload->api == API_RERANK)
		return payload->rerank.documents;
	return first == JSON_NONE || json_type(json, first) == JSON_INTEGER ? 1 : json_count(json, list);
}

bool payload_read_counts(struct payload *payload, struct api_error *refusal)
{
	struct payload_counts *counts = &payload->counts;

	*counts =
		(struct payload_counts){.answers = 1, .prompts = payload_is_chat(payload) ? 1 : count_prompts(payload)};
	if (!payload_wants_text(payload) && !api_traits[payload->api].counts) {
		payload->may_be_for_litellm = true;
		return true;
	}
	for (json_ref v = json_first(payload->json, 0); v != JSON_NONE; v = json_next(payload->json, v))
		if (!read_member(payload, v, refusal))
			return false;
	counts->answers = saturated((double)counts->answers * counts->prompts);
	return payload->api != API_GEMINI || read_gemini_counts(payload, refusal);
}

/* ---- lower limits ---- */

int payload_lower_limits(const struct payload *payload, uint64_t tokens, struct json_edits *edits)
{
	enum { DIGITS_MAX = 20 };
	const struct json_parser *json = payload->json;
	struct text lowered = arena_text(&payload->request->arena, DIGITS_MAX);

	text_u64(&lowered, tokens);
	if (lowered.full)
		return -ENOMEM;
	for (size_t i = 0; i < countof(count_fields); i++) {
		json_ref value = count_fields[i].answers ? JSON_NONE : json_member(json, 0, count_fields[i].name);
		double number;

		if (value != JSON_NONE && json_number(json, value, &number) && number > (double)tokens &&
			!json_is_edited(edits, json, value))
			json_replace(edits, json, value, text_slice(&lowered));
	}
	return 0;
}
