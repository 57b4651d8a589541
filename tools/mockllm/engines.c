/*
 * See engines.h. The responses are those of llama.cpp b9222 and Ollama 0.24.0, except those marked as reported, which
 * come from their users' reports. In these texts ' stands for a quote and ` for an escaped quote.
 */
#include "tools/mockllm/engines.h"

#include <assert.h>

enum { ANSWER_BYTES = 1024, BATCH_BYTES = 2048 };

/* A refusal applies if the request's body contains `trigger` and has at least `body_bytes`. */
struct refusal {
	const char *trigger;
	unsigned status;
	const char *answer;
	size_t body_bytes;
};

struct mock_engine {
	const char *prefix, *models;
	const struct refusal *refusals; /* ends with a row without a trigger */
};

#define LLAMA(message) .status = 500, .answer = "{'error':{'code':500,'message':'" message "','type':'server_error'}}"
#define OLLAMA(number, type, message)                                                                                  \
	.status = number, .answer = "{'error':{'message':'" message "','type':'" type "','param':null,'code':null}}"
#define NO_PROJECTOR " input is not supported - hint: if this is unexpected, you may need to provide the mmproj"

static const struct refusal llama_refusals[] = {
	{"'type':'image_url'", LLAMA("image" NO_PROJECTOR)},
	{"'type':'input_audio'", LLAMA("audio" NO_PROJECTOR)},
	{"'input':",
		LLAMA("input (1202 tokens) is too large to process. increase the physical batch size (current batch "
		      "size: 512)"),
		.body_bytes = BATCH_BYTES},
	{"'input':[{", LLAMA("`prompt` elements must be a string, a list of tokens, a JSON object containing a prompt "
			     "string, or a list of mixed strings & tokens.")},
	{"'arguments':'{bad", LLAMA("Failed to parse tool call arguments as JSON: [json.exception.parse_error.101] "
				    "parse error at line 1, column 2")},
	{"'pattern':'^(?=", LLAMA("Failed to parse input at pos 22: I")},
	/* Reported. */
	{"[mock-template]",
		LLAMA("\\n------------\\nWhile executing CallExpression at line 19, column 27 in source:\\nError: "
		      "Jinja Exception: Conversation roles must alternate user/assistant/user/assistant/...")},
	{"[mock-broken]", LLAMA("Compute error.")},
	{0},
};

static const struct refusal ollama_refusals[] = {
	{"'reasoning_effort':'xhigh'", OLLAMA(400, "invalid_request_error",
					       "invalid reasoning value: \\u0027xhigh\\u0027 (must be `high`, "
					       "`medium`, `low`, `max`, or `none`)")},
	{"'model':'thinker", .status = 0},
	{"'reasoning_effort':'none'", .status = 0},
	{"'reasoning_effort':", OLLAMA(400, "invalid_request_error", "`smol:latest` does not support thinking")},
	{"'type':'nope'", OLLAMA(500, "api_error", "invalid JSON schema in format")},
	{"'schema':[]",
		OLLAMA(500, "api_error", "invalid format: `[]`; expected `json` or a valid JSON Schema object")},
	{"'input':''", OLLAMA(500, "api_error", "Failed to create new sequence: no input provided")},
	/* Reported. */
	{"[mock-bad-call]", OLLAMA(500, "api_error", "error parsing tool call: raw={`city`:}], err=invalid character")},
	{"[mock-broken]", OLLAMA(500, "api_error", "an unknown error was encountered while running the model")},
	{0},
};

static const struct refusal no_refusals[] = {{0}};

static const struct mock_engine engines[] = {
	{"/llamacpp",
		"{'models':[{'name':'smol','model':'smol','type':'model'}],'object':'list','data':[{'id':'smol','"
		"aliases':['smol'],'object':'model','owned_by':'llamacpp','meta':{'n_vocab':49152,'n_ctx':512,'n_ctx_"
		"train':8192}}]}",
		llama_refusals},
	{"/ollama",
		"{'object':'list','data':[{'id':'smol:latest','object':'model','owned_by':'library'},{'id':'thinker:8b'"
		",'object':'model','owned_by':'library'},{'id':'hf.co/maker/"
		"tiny:latest','object':'model','owned_by':'maker'}]}",
		ollama_refusals},
	{"/vllm", /* reported */
		"{'object':'list','data':[{'id':'openai/"
		"gpt-oss-20b','object':'model','owned_by':'vllm','parent':null,'max_model_len':4096},{'id':'lora','"
		"object':'model','owned_by':'vllm','max_model_len':null}]}",
		no_refusals},
};

const struct mock_engine *mock_engine_take(struct slice *path)
{
	for (size_t i = 0; i < countof(engines); i++) {
		if (slice_starts_with(*path, slice_of_string(engines[i].prefix))) {
			*path = slice_after(*path, strlen(engines[i].prefix));
			return &engines[i];
		}
	}
	return NULL;
}

static struct slice expand(const char *script, char memory[static ANSWER_BYTES])
{
	struct text text = text_over(memory, ANSWER_BYTES);

	mock_quirk_write(&text, script);
	assert(!text.full);
	return text_slice(&text);
}

void mock_engine_list_models(const struct mock_engine *engine, struct mock_connection *c)
{
	char memory[ANSWER_BYTES];

	mock_answer_whole(c, 200, SLICE_NONE, expand(engine->models, memory));
}

/* The first row that matches decides. A row without a status lets the request pass. */
bool mock_engine_refuses(const struct mock_engine *engine, struct mock_connection *c)
{
	struct slice body = c->request.body;
	char memory[ANSWER_BYTES];

	for (const struct refusal *row = engine->refusals; body.size && row->trigger; row++) {
		struct slice trigger = expand(row->trigger, memory);

		if (body.size < row->body_bytes || !memmem(body.data, body.size, trigger.data, trigger.size))
			continue;
		if (row->status)
			mock_answer_whole(c, row->status, SLICE_NONE, expand(row->answer, memory));
		return row->status != 0;
	}
	return false;
}
