/*
 * OpenAI's Responses API, requests: what the real one refuses is refused here with its error. Written from the
 * description of that API, not from the gateway's translation, so that one cannot agree with the other's mistakes.
 */
#include "tools/mockllm/prompt_cache.h"
#include "tools/mockllm/mock.h"
#include "tools/mockllm/select.h"

#include <xxhash.h>

enum { BYTES_PER_TOKEN = 4, OUTPUT_TOKENS_MIN = 16 };

static bool refuse(struct mock_connection *c, const char *message, const char *param, const char *code)
{
	mock_answer_error(c, 400, slice_of_string(message), param, code);
	return false;
}

static const char *const response_fields[] = {"model", "input", "instructions", "max_output_tokens", "max_tool_calls",
	"temperature", "top_p", "top_logprobs", "stream", "stream_options", "store", "previous_response_id",
	"conversation", "parallel_tool_calls", "tools", "tool_choice", "text", "reasoning", "include",
	"truncation", "background", "metadata", "service_tier", "user", "safety_identifier", "prompt_cache_key",
	"prompt_cache_options", "prompt_cache_retention", "prompt", "context_management", "moderation",
	"client_metadata", NULL};
static const char *const compact_fields[] = {"model", "input", "instructions", "previous_response_id", "tools",
	"parallel_tool_calls", "reasoning", "text", "service_tier", "prompt_cache_key", "prompt_cache_options",
	"prompt_cache_retention", "image", "safety_identifier", NULL};
static const char *const count_fields[] = {"model", "input", "instructions", "previous_response_id", "conversation",
	"tools", "tool_choice", "parallel_tool_calls", "reasoning", "text", "truncation", "personality", NULL};

static bool check_fields(struct mock_connection *c, const struct json_parser *p)
{
	const char *const *known = c->request.path == MOCK_COMPACT        ? compact_fields
				   : c->request.path == MOCK_INPUT_TOKENS ? count_fields
									  : response_fields;
	char memory[256];
	struct text t = text_over(memory, sizeof(memory));

	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m)) {
		if (mock_one_of(json_key(p, m), known))
			continue;
		text_literal(&t, "Unsupported parameter: '");
		text_add(&t, json_key(p, m));
		text_literal(&t, "'.");
		mock_answer_error(c, 400, text_slice(&t), NULL, "unsupported_parameter");
		return false;
	}
	return true;
}

/* ---- input -------------------------------------------------------------------------------------------------- */

static bool check_part(struct mock_connection *c, const struct json_parser *p, json_ref part, bool assistant)
{
	static const char *const given[] = {"input_text", "input_image", "input_file", NULL};
	static const char *const answered[] = {"output_text", "refusal", NULL};
	struct slice type = mock_string(p, part, "type");

	if (!mock_one_of(type, assistant ? answered : given))
		return refuse(c, "Invalid value: this role's content has other types of parts.",
			"input[].content[].type", "invalid_value");
	if (slice_equal(type, SLICE("input_image")) && !mock_string(p, part, "image_url").size &&
		!mock_string(p, part, "file_id").size)
		return refuse(c, "Missing required parameter: 'input[].content[].image_url'.", "input", NULL);
	if ((slice_equal(type, SLICE("input_text")) || slice_equal(type, SLICE("output_text"))) &&
		!mock_string(p, part, "text").data)
		return refuse(c, "Missing required parameter: 'input[].content[].text'.", "input",
			"missing_required_parameter");
	return true;
}

static bool check_message(struct mock_connection *c, const struct json_parser *p, json_ref item)
{
	static const char *const roles[] = {"user", "assistant", "system", "developer", NULL};
	json_ref content = json_member(p, item, SLICE("content"));
	struct slice role = mock_string(p, item, "role");

	if (!mock_one_of(role, roles))
		return refuse(c, "Invalid value for 'input[].role'.", "input[].role", "invalid_value");
	if (content == JSON_NONE)
		return refuse(
			c, "Missing required parameter: 'input[].content'.", "input", "missing_required_parameter");
	if (json_type(p, content) == JSON_STRING)
		return true;
	for (json_ref part = json_first(p, content); part != JSON_NONE; part = json_next(p, part))
		if (!check_part(c, p, part, slice_equal(role, SLICE("assistant"))))
			return false;
	return true;
}

/* Calls of this simulator are known by their places: "fc_0" is what "call_0" calls. */
static bool refers_to(const struct json_parser *p, json_ref item, struct slice call_id)
{
	struct slice id = mock_string(p, item, "id"), item_lead = SLICE("fc_"), call_lead = SLICE("call_");

	return slice_equal(mock_string(p, item, "type"), SLICE("item_reference")) && slice_starts_with(id, item_lead) &&
	       slice_starts_with(call_id, call_lead) &&
	       slice_equal(slice_after(id, item_lead.size), slice_after(call_id, call_lead.size));
}

/* A result answers a call that stands before it. */
static bool check_output(struct mock_connection *c, const struct json_parser *p, json_ref input, json_ref item)
{
	struct slice id = mock_string(p, item, "call_id");

	for (json_ref v = json_first(p, input); v != JSON_NONE && v != item; v = json_next(p, v))
		if (refers_to(p, v, id) || (mock_find(p, v, "?type=function_call|custom_tool_call|tool_search_call") != JSON_NONE &&
						   slice_equal(mock_string(p, v, "call_id"), id)))
			return true;
	return refuse(c, "No tool call found for function call output with this call_id.", "input", NULL);
}

static bool check_tool_item(struct mock_connection *c, const struct json_parser *p, json_ref input, json_ref item)
{
	bool call = mock_find(p, item, "?type=tool_search_call") != JSON_NONE;
	json_ref needed = mock_find(p, item, call ? "arguments" : "tools");

	if (needed == JSON_NONE || json_type(p, needed) != (call ? JSON_OBJECT : JSON_ARRAY))
		return refuse(c, "Missing required parameter of an item about tools.", "input",
			"missing_required_parameter");
	if (mock_find(p, item, "?type=additional_tools") != JSON_NONE)
		return mock_find(p, item, "?role=developer") != JSON_NONE ||
		       refuse(c, "Invalid value for 'input[].role'.", "input[].role", "invalid_value");
	return call || mock_find(p, item, "?execution=client") == JSON_NONE || check_output(c, p, input, item);
}

static bool check_encrypted(struct mock_connection *c, const struct json_parser *p, json_ref object)
{
	return slice_starts_with(mock_string(p, object, "encrypted_content"), SLICE("gAAAA")) ||
	       refuse(c, "The encrypted content could not be verified.", "input", "invalid_encrypted_content");
}

static bool check_compaction(struct mock_connection *c, const struct json_parser *p, json_ref item)
{
	if (mock_find(p, item, "?type=compaction") != JSON_NONE)
		return check_encrypted(c, p, item);
	return json_next(p, item) == JSON_NONE ||
	       refuse(c, "A compaction_trigger must be the final input item.", "input", "invalid_value");
}

static bool check_agent_message(struct mock_connection *c, const struct json_parser *p, json_ref item)
{
	for (json_ref part = mock_find(p, item, "content.*"); part != JSON_NONE; part = json_next(p, part)) {
		bool encrypted = mock_find(p, part, "?type=encrypted_content") != JSON_NONE;

		if (!(encrypted ? check_encrypted(c, p, part) : check_part(c, p, part, false)))
			return false;
	}
	return true;
}

static uint64_t hash_of_key(const struct mock_connection *c)
{
	struct slice key = http_header(&c->head, SLICE("authorization"));

	return XXH3_64bits(key.data, key.size) | 1;
}

/* Reasoning without its encrypted content is looked up under the caller's key, and needs the item that followed it. */
static bool check_stored(struct mock_connection *c, const struct json_parser *p, json_ref item)
{
	char memory[256];
	struct text t = text_over(memory, sizeof(memory));
	json_ref next = json_next(p, item);

	mock_responses_write_stored_id(&t, hash_of_key(c));
	if (slice_equal(mock_string(p, item, "id"), text_slice(&t)))
		return (next != JSON_NONE && mock_string(p, next, "id").size) ||
		       refuse(c, "Item of type 'reasoning' was provided without its required following item.", "input",
			       NULL);
	t.size = 0;
	text_literal(&t, "Item with id '");
	text_add(&t, mock_string(p, item, "id"));
	text_literal(&t, "' not found.");
	mock_answer_error(c, 404, text_slice(&t), "input", NULL);
	return false;
}

static bool check_item(struct mock_connection *c, const struct json_parser *p, json_ref input, json_ref item)
{
	struct slice type = mock_string(p, item, "type"), arguments = mock_string(p, item, "arguments");
	json_ref summary = json_member(p, item, SLICE("summary"));

	if (!type.data || slice_equal(type, SLICE("message")))
		return check_message(c, p, item);
	if (slice_equal(type, SLICE("function_call")))
		return (mock_string(p, item, "call_id").size && mock_string(p, item, "name").size && arguments.data) ||
		       refuse(c, "Missing required parameter of a function_call.", "input",
			       "missing_required_parameter");
	if (mock_listed(type, SLICE("custom_tool_call|web_search_call")))
		return true;
	if (mock_listed(type, SLICE("function_call_output|custom_tool_call_output")))
		return check_output(c, p, input, item);
	if (mock_listed(type, SLICE("additional_tools|tool_search_call|tool_search_output")))
		return check_tool_item(c, p, input, item);
	if (slice_equal(type, SLICE("agent_message")))
		return check_agent_message(c, p, item);
	if (slice_equal(type, SLICE("configuration_update")))
		return true;
	if (mock_listed(type, SLICE("compaction|compaction_trigger")))
		return check_compaction(c, p, item);
	if (slice_equal(type, SLICE("item_reference")))
		return mock_string(p, item, "id").size || refuse(c, "Missing required parameter: 'input[].id'.",
								  "input[].id", "missing_required_parameter");
	if (slice_equal(type, SLICE("reasoning"))) {
		struct slice id = mock_string(p, item, "id");

		if ((id.data && !slice_starts_with(id, SLICE("rs_"))) || summary == JSON_NONE)
			return refuse(c, "Missing required parameter of a reasoning item.", "input", NULL);
		if (id.size && !mock_string(p, item, "encrypted_content").size)
			return check_stored(c, p, item);
		return check_encrypted(c, p, item);
	}
	return refuse(c, "Invalid value for 'input[].type'.", "input[].type", "invalid_value");
}

static bool check_input(struct mock_connection *c, const struct json_parser *p)
{
	json_ref input = json_member(p, 0, SLICE("input"));
	struct slice raw;

	if (input == JSON_NONE)
		return refuse(c, "Missing required parameter: 'input'.", "input", "missing_required_parameter");
	if (json_type(p, input) != JSON_STRING && json_type(p, input) != JSON_ARRAY)
		return refuse(c, "Invalid type for 'input'.", "input", "invalid_type");
	for (json_ref v = json_type(p, input) == JSON_ARRAY ? json_first(p, input) : JSON_NONE; v != JSON_NONE;
		v = json_next(p, v))
		if (!check_item(c, p, input, v))
			return false;
	c->request.compacts = mock_find(p, input, "-1.?type=compaction_trigger") != JSON_NONE;
	raw = json_raw(p, input);
	c->request.content_hash = XXH3_64bits(raw.data, raw.size);
	if (c->mock->options->script || c->mock->options->pace) /* these bill the tools and the instructions too */
		raw = c->request.body;
	c->request.prompt_tokens = (uint32_t)((raw.size - mock_unbilled_bytes(p, input)) / BYTES_PER_TOKEN) + 1;
	return true;
}

/* ---- options ------------------------------------------------------------------------------------------------ */

static bool check_search(struct mock_connection *c, const struct json_parser *p, json_ref tool)
{
	for (json_ref m = json_first(p, tool); m != JSON_NONE; m = json_next(p, m))
		if (!mock_listed(json_key(p, m), SLICE("type|filters|user_location|search_context_size|external_web_access|"
						       "search_content_types|image_settings")))
			return refuse(c, "Unknown parameter of the tool 'web_search'.", "tools", "unknown_parameter");
	return mock_find(p, 0, "reasoning.?effort=minimal") == JSON_NONE ||
	       refuse(c, "The following tools cannot be used with reasoning.effort 'minimal': web_search.", "tools", NULL);
}

static bool check_tools(struct mock_connection *c, const struct json_parser *p)
{
	json_ref tools = json_member(p, 0, SLICE("tools"));

	for (json_ref v = tools == JSON_NONE ? JSON_NONE : json_first(p, tools); v != JSON_NONE; v = json_next(p, v)) {
		struct slice type = mock_string(p, v, "type");

		if (!type.size)
			return refuse(c, "Missing required parameter: 'tools[].type'.", "tools", NULL);
		if (slice_equal(type, SLICE("function")) && !mock_string(p, v, "name").size)
			return refuse(c, "Missing required parameter: 'tools[].name'.", "tools[].name",
				"missing_required_parameter");
		if (slice_equal(type, SLICE("web_search")) && !check_search(c, p, v))
			return false;
	}
	return true;
}

static bool check_format(struct mock_connection *c, const struct json_parser *p)
{
	json_ref text = json_member(p, 0, SLICE("text"));
	json_ref format = text == JSON_NONE ? JSON_NONE : json_member(p, text, SLICE("format"));

	if (format == JSON_NONE || !slice_equal(mock_string(p, format, "type"), SLICE("json_schema")))
		return true;
	return (mock_string(p, format, "name").size && json_member(p, format, SLICE("schema")) != JSON_NONE) ||
	       refuse(c, "Missing required parameter: 'text.format.name'.", "text.format.name",
		       "missing_required_parameter");
}

static bool check_options(struct mock_connection *c, const struct json_parser *p)
{
	json_ref limit = json_member(p, 0, SLICE("max_output_tokens")), stream = json_member(p, 0, SLICE("stream"));
	int64_t tokens = INT32_MAX;

	if (limit != JSON_NONE && json_type(p, limit) != JSON_NULL &&
		(!json_integer(p, limit, &tokens) || tokens < OUTPUT_TOKENS_MIN || tokens > INT32_MAX))
		return refuse(c, "Invalid 'max_output_tokens': integer below minimum value.", "max_output_tokens",
			"integer_below_min_value");
	if (stream != JSON_NONE && json_type(p, stream) != JSON_TRUE && json_type(p, stream) != JSON_FALSE &&
		json_type(p, stream) != JSON_NULL)
		return refuse(c, "Invalid type for 'stream'.", "stream", "invalid_type");
	if (mock_string(p, 0, "previous_response_id").size)
		return refuse(c, "Previous response with this id not found.", "previous_response_id",
			"previous_response_not_found");
	c->request.stream = stream != JSON_NONE && json_type(p, stream) == JSON_TRUE;
	c->request.max_words = (uint32_t)tokens;
	c->request.choices = 1;
	c->request.seal = mock_find(p, 0, "?store=false") == JSON_NONE &&
					  mock_find(p, 0, "include.*.?=reasoning.encrypted_content") == JSON_NONE
				  ? hash_of_key(c)
				  : 0;
	return true;
}

static bool check(struct mock_connection *c, const struct json_parser *p)
{
	return check_fields(c, p) && check_options(c, p) && check_input(c, p) && check_tools(c, p) &&
	       check_format(c, p);
}

/* The deployment is the body's model on both surfaces, and the one without /v1 wants a version that has this API. */
static bool read_azure_model(struct mock_connection *c)
{
	static const struct slice version = {"api-version=", 12};
	struct slice query = c->head.query;
	const char *at = query.size ? memmem(query.data, query.size, version.data, version.size) : NULL;

	if (slice_equal(c->head.path, SLICE("/openai/v1/responses")))
		return mock_take_model(c, mock_string(c->mock->json, 0, "model"));
	query = at ? slice_after(query, (size_t)(at - query.data) + version.size) : slice_of(NULL, 0);
	if (slice_equal(c->head.path, SLICE("/openai/responses")) && query.size >= 10 &&
		memcmp(query.data, "2025-03-01", 10) >= 0)
		return mock_take_model(c, mock_string(c->mock->json, 0, "model"));
	mock_answer_error(c, 404, SLICE("Resource not found"), NULL, "404");
	return false;
}

const struct mock_format mock_azure_responses = {
	.key_header = "api-key",
	.read_model = read_azure_model,
	.check = check,
	.write = mock_responses_write,
	.begin = mock_responses_begin,
	.steps = &mock_responses_steps,
};

const struct mock_format mock_responses = {
	.check = check,
	.write = mock_responses_write,
	.begin = mock_responses_begin,
	.steps = &mock_responses_steps,
};

const struct mock_format mock_compact = {.key_header = "api-key", .check = check, .write = mock_compact_write};
const struct mock_format mock_input_tokens = {.check = check, .write = mock_input_tokens_write};
