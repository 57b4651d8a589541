/* Which tables of rules apply to a request, the tests that rules share, and the refusal. */
#include "tools/mockllm/rules.h"

#include "tools/mockllm/makers.h"

#include <ctype.h>

enum { MESSAGE_BYTES = 400, QUOTED_BYTES = 100 };

#define API(name) (1u << MOCK_##name)
#define OPENAI_CHATS (API(CHAT) | API(AZURE))
#define CHATS (OPENAI_CHATS | API(GROQ) | API(TOGETHER) | API(MISTRAL))
#define RESPONSES (API(RESPONSES) | API(AZURE_RESPONSES))
#define GPT "gpt-3|gpt-4|gpt-5|gpt-6|o1-|o3-|o4-"
#define FROM_MODEL "The model returned the following errors: "

static const struct table {
	uint32_t apis;
	const struct mock_rule *rules;
	const char *models;
	bool of_tools;    /* skipped for chats without any, such as the benchmarks' */
	const char *root; /* where its paths begin; NULL: at the body */
	const char *lead; /* a prefix for each message */
} tables[] = {
	{API(MISTRAL), .rules = mock_mistral_rules},
	{API(GROQ), .rules = mock_groq_rules},
	{API(AZURE), .rules = mock_azure_rules},
	{CHATS, .rules = mock_chat_rules},
	{CHATS, mock_chat_tool_rules, .of_tools = true},
	{OPENAI_CHATS, mock_call_id_rules, .of_tools = true},
	{API(CHAT), mock_deepseek_rules, .models = "deepseek-v4"},
	{API(CHAT), mock_kimi_rules, .models = "kimi-k2.5|kimi-k2.6|mimo-v2"},
	{API(CHAT), mock_databricks_rules, .models = "databricks-"},
	{CHATS, mock_qwen_rules, .models = "Qwen3.5|qwen3.5"},
	{OPENAI_CHATS, mock_gpt_chat_rules, .models = GPT},
	{OPENAI_CHATS | RESPONSES, mock_gpt_rules, .models = GPT},
	{RESPONSES, .rules = mock_responses_rules},
	{API(COHERE), .rules = mock_cohere_rules},
	{API(GEMINI), .rules = mock_gemini_rules},
	{API(MESSAGES) | API(COUNT), .rules = mock_anthropic_rules},
	{API(MESSAGES), mock_claude_rules, .models = "claude"},
	{API(BEDROCK), .rules = mock_bedrock_rules},
	{API(BEDROCK), mock_bedrock_claude_rules, "claude", .lead = FROM_MODEL},
	{API(BEDROCK), mock_claude_rules, "claude", .root = "additionalModelRequestFields", .lead = FROM_MODEL},
};

static bool contains(struct slice text, struct slice part)
{
	return memmem(text.data, text.size, part.data, part.size) != NULL;
}

bool mock_model_is(const struct mock_request *r, const char *models)
{
	char memory[MOCK_MODEL_MAX_BYTES + 1];
	struct text name = text_over(memory, sizeof(memory));

	text_add(&name, r->model);
	text_char(&name, '-');
	for (struct slice rest = slice_of_string(models); rest.data;)
		if (contains(text_slice(&name), slice_cut(&rest, '|')))
			return true;
	return false;
}

/* ---- tests -------------------------------------------------------------------------------------------------- */

bool mock_not_listed(const struct mock_check *check, json_ref value)
{
	return !mock_listed(mock_text(check->p, value), slice_of_string(check->rule->words));
}

bool mock_key_not_listed(const struct mock_check *check, json_ref value)
{
	return !mock_listed(json_key(check->p, value), slice_of_string(check->rule->words));
}

bool mock_out_of_range(const struct mock_check *check, json_ref value)
{
	double number;

	return !json_number(check->p, value, &number) || number < check->rule->least || number > check->rule->most;
}

bool mock_too_long(const struct mock_check *check, json_ref value)
{
	return mock_text(check->p, value).size > (size_t)check->rule->most;
}

bool mock_not_a_name(const struct mock_check *check, json_ref value)
{
	struct slice name = mock_text(check->p, value), signs = slice_of_string(check->rule->words);

	for (size_t i = 0; i < name.size; i++)
		if (!isalnum((unsigned char)name.data[i]) && !memchr(signs.data, name.data[i], signs.size))
			return true;
	return !name.size || mock_too_long(check, value);
}

bool mock_is_blank(const struct mock_check *check, json_ref value)
{
	struct slice text = mock_text(check->p, value);

	for (size_t i = 0; i < text.size; i++)
		if (!isspace((unsigned char)text.data[i]))
			return false;
	return true;
}

bool mock_lacks(const struct mock_check *check, json_ref value)
{
	return mock_find(check->p, value, check->rule->words) == JSON_NONE;
}

bool mock_contains(const struct mock_check *check, json_ref value)
{
	return contains(mock_text(check->p, value), slice_of_string(check->rule->words));
}

bool mock_is_repeated(const struct mock_check *check, json_ref value)
{
	return mock_find_text(check->p, 0, check->rule->at, mock_text(check->p, value)) != value;
}

bool mock_not_among(const struct mock_check *check, json_ref value)
{
	return mock_find_text(check->p, 0, check->rule->words, mock_text(check->p, value)) == JSON_NONE;
}

/* ---- refusals ----------------------------------------------------------------------------------------------- */

static void write_message(struct text *t, const struct json_parser *p, const char *says, json_ref value)
{
	for (; *says; says++) {
		if (*says != '%') {
			text_char(t, *says);
		} else if (*++says == 'p' || *says == 'b') {
			mock_write_place(t, p, value, *says == 'b');
		} else {
			struct slice quoted = *says == 'k' ? json_key(p, value) : mock_text(p, value);

			text_add(t, slice_of(quoted.data, quoted.size < QUOTED_BYTES ? quoted.size : QUOTED_BYTES));
		}
	}
}

static void refuse(struct mock_connection *c, const struct table *table, const struct mock_rule *rule, json_ref value)
{
	char memory[MESSAGE_BYTES], param[QUOTED_BYTES] = "";
	struct text message = text_over(memory, sizeof(memory)), place = text_over(param, sizeof(param) - 1);

	text_add(&message, slice_of_string(table->lead));
	write_message(&message, c->mock->json, rule->says, value);
	mock_write_place(&place, c->mock->json, value, true);
	mock_answer_error(c, rule->status ? rule->status : 400, text_slice(&message), param, rule->code);
}

static bool is_refused(void *context, json_ref value)
{
	const struct mock_check *check = context;

	return !check->rule->refuses || check->rule->refuses(check, value);
}

static bool applies(const struct mock_check *check, json_ref root)
{
	const struct mock_rule *rule = check->rule;
	const struct mock_request *r = &check->c->request;

	if ((rule->models && !mock_model_is(r, rule->models)) || mock_model_is(r, rule->except))
		return false;
	if (rule->when && mock_find(check->p, root, rule->when) == JSON_NONE)
		return false;
	return !rule->unless || mock_find(check->p, root, rule->unless) == JSON_NONE;
}

static bool check_table(struct mock_connection *c, const struct json_parser *p, const struct table *table)
{
	json_ref root = mock_find(p, 0, table->root);

	for (struct mock_check check = {c, p, table->rules}; check.rule->at; check.rule++) {
		struct mock_filter refused = {is_refused, &check};
		json_ref value = mock_select(p, root, slice_of_string(check.rule->at), &refused);

		if (value != JSON_NONE && applies(&check, root)) {
			refuse(c, table, check.rule, value);
			return false;
		}
	}
	return true;
}

static bool check_schemas(struct mock_connection *c, const struct json_parser *p)
{
	uint64_t api = UINT64_C(1) << c->request.path;
	const char *fault = NULL, *code = NULL;

	if (api & (API(MESSAGES) | API(BEDROCK))) {
		fault = mock_claude_schemas_fault(p);
	} else if (api & RESPONSES || (api & OPENAI_CHATS && mock_model_is(&c->request, GPT))) {
		fault = mock_openai_schemas_fault(p);
		code = "invalid_json_schema";
	}
	if (fault)
		mock_answer_error(c, 400, slice_of_string(fault), NULL, code);
	return !fault;
}

bool mock_rules_check(struct mock_connection *c, const struct json_parser *p)
{
	const struct mock_request *r = &c->request;
	bool has_tools = mock_find(p, 0, "tools|tool_choice|parallel_tool_calls") != JSON_NONE ||
			 mock_find(p, 0, "messages.*.tool_calls|tool_call_id") != JSON_NONE;

	_Static_assert(MOCK_PATHS <= 64, "a table's APIs are bits of a word");
	for (const struct table *table = tables; table < tables + countof(tables); table++) {
		if (!(table->apis & UINT64_C(1) << r->path) || (table->models && !mock_model_is(r, table->models)))
			continue;
		if (table->of_tools && !has_tools)
			continue;
		if (!check_table(c, p, table))
			return false;
	}
	if (r->maker && r->maker->rules && !check_table(c, p, &(struct table){.rules = r->maker->rules}))
		return false;
	return check_schemas(c, p);
}
