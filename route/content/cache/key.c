/* The canonical form of a request's fields, and the keys that are made of it: see key.h. */
#include "route/content/cache/canonical.h"

#include "proto/llm/chat/chat.h"

struct fields {
	json_ref system, messages, stream, hints, chain;
	json_ref max_tokens, other_max_tokens, temperature, top_p, stop, n, logit_bias;
	json_ref tools, tool_choice, parallel;
	json_ref format, effort, verbosity, text, reasoning, output_config, thinking;
};

/* Fields that make a response depend on the provider's state, or contain more than the neutral form can hold. */
static const struct {
	struct slice name;
	bool uncached; /* false: the field only makes the form verbatim */
} special_fields[] = {
	{SLICE_INIT("background"), true},
	{SLICE_INIT("container"), true},
	{SLICE_INIT("conversation"), true},
	{SLICE_INIT("mcp_servers"), true},
	{SLICE_INIT("prompt"), true},
	{SLICE_INIT("web_search_options"), true},
	{SLICE_INIT("audio"), true},
	{SLICE_INIT("thread"), true},
	{SLICE_INIT("resumption"), true},
	{SLICE_INIT("compaction"), true},
	{SLICE_INIT("fallbacks"), true},
	{SLICE_INIT("models"), true},
	{SLICE_INIT("multi_agent"), true},
	{SLICE_INIT("safeguards"), true}, /* a verdict holds only for the call that the provider judged */
	{SLICE_INIT("context_management"), false},
	{SLICE_INIT("functions"), false},
	{SLICE_INIT("logprobs"), false},
	{SLICE_INIT("top_logprobs"), false},
	{SLICE_INIT("modalities"), false},
	{SLICE_INIT("moderation"), false},
};

static void find_special_fields(struct canonical *form)
{
	for (json_ref v = json_first(form->json, 0); v != JSON_NONE; v = json_next(form->json, v)) {
		struct slice name = json_key(form->json, v);

#pragma GCC unroll 32 /* each row is then a comparison with constants */
		for (size_t i = 0; i < countof(special_fields); i++) {
			if (!slice_equal(name, special_fields[i].name) || json_type(form->json, v) <= JSON_FALSE)
				continue;
			form->uncached |= special_fields[i].uncached;
			form->verbatim = true;
		}
		if (!slice_equal(name, SLICE("include")))
			continue;
		for (json_ref what = chat_first(form->json, v); what != JSON_NONE; what = json_next(form->json, what))
			form->verbatim |= !canonical_says(form, what, SLICE("reasoning.encrypted_content"));
	}
}

/* Returns `strict`, or JSON_NONE for false. Where its absence does not mean false, that is written as the dialect's. */
static json_ref settle_strict(struct canonical *form, json_ref strict, bool is_false_by_default)
{
	if (strict == JSON_NONE && !is_false_by_default)
		canonical_dialect(form);
	return canonical_is(form, strict, JSON_FALSE) ? JSON_NONE : strict;
}

/* ---- tools ---- */

/* The provider may itself run any tool that is not a function, and a cached response would skip that. */
static void write_tool(struct canonical *form, json_ref tool)
{
	json_ref type = json_member(form->json, tool, SLICE("type")), name, description, parameters, strict;
	const struct canonical_member outer[] = {TAKE("function", &tool), IGNORE("type"), IGNORE("cache_control")};
	const struct canonical_member members[] = {TAKE("description", &description), TAKE("name", &name),
		TAKE("strict", &strict), TAKE_IN(IN_CHAT | IN_RESPONSES, "parameters", &parameters),
		TAKE_IN(IN_MESSAGES, "input_schema", &parameters), TAKE_IN(IN_MESSAGES | IN_RESPONSES, "type", NULL),
		IGNORE("cache_control")};

	if (form->api == API_MESSAGES)
		form->uncached |= chat_given(form->json, type) && !canonical_says(form, type, SLICE("custom"));
	else
		form->uncached |= !canonical_says(form, type, SLICE("function"));
	canonical_token(form, TAG_TOOL, SLICE_NONE);
	if (form->api == API_CHAT_COMPLETIONS)
		SPLIT(form, tool, outer);
	SPLIT(form, tool, members);
	canonical_value(form, name);
	canonical_value(form, description);
	canonical_value(form, parameters);
	canonical_value(form, settle_strict(form, strict, form->api != API_RESPONSES));
}

static void write_tool_choice(struct canonical *form, const struct fields *fields)
{
	json_ref type = fields->tool_choice, name = JSON_NONE, function = JSON_NONE, serial = JSON_NONE;
	const struct canonical_member members[] = {TAKE_IN(IN_MESSAGES, "disable_parallel_tool_use", &serial),
		TAKE("type", &type), TAKE_IN(IN_MESSAGES | IN_RESPONSES, "name", &name),
		TAKE_IN(IN_CHAT, "function", &function)};
	const struct canonical_member inner[] = {TAKE("name", &name)};

	if (canonical_is(form, type, JSON_OBJECT))
		SPLIT(form, fields->tool_choice, members);
	if (function != JSON_NONE)
		SPLIT(form, function, inner);
	if (form->api == API_MESSAGES && canonical_says(form, type, SLICE("any")))
		canonical_token(form, TAG_STRING, SLICE("required"));
	else if (form->api == API_MESSAGES && canonical_says(form, type, SLICE("tool")))
		canonical_token(form, TAG_STRING, SLICE("function"));
	else
		canonical_value(form, canonical_says(form, type, SLICE("auto")) ? JSON_NONE : type);
	canonical_field(form, SLICE("tool"), name);
	if (canonical_is(form, serial, JSON_TRUE) || canonical_is(form, fields->parallel, JSON_FALSE)) {
		canonical_token(form, TAG_LITERAL, SLICE("serial"));
		return;
	}
	form->uncached |= serial != JSON_NONE && !canonical_is(form, serial, JSON_FALSE);
	form->uncached |= fields->parallel != JSON_NONE && !canonical_is(form, fields->parallel, JSON_TRUE);
}

static void write_tools(struct canonical *form, const struct fields *fields)
{
	form->uncached |= fields->tools != JSON_NONE && !canonical_is(form, fields->tools, JSON_ARRAY);
	canonical_write_each(form, fields->tools, SLICE("tools"), write_tool);
	write_tool_choice(form, fields);
}

/* ---- options ---- */

static void write_format(struct canonical *form, json_ref format)
{
	json_ref type = json_member(form->json, format, SLICE("type")), name, description, schema, strict;
	const struct canonical_member outer[] = {TAKE("json_schema", &format), IGNORE("type")};
	const struct canonical_member members[] = {TAKE("schema", &schema), TAKE("name", &name),
		TAKE("description", &description), TAKE("strict", &strict),
		TAKE_IN(IN_MESSAGES | IN_RESPONSES, "type", NULL)};

	if (form->api == API_CHAT_COMPLETIONS)
		SPLIT(form, format, outer);
	SPLIT(form, format, members);
	if (!canonical_says(form, type, SLICE("text")))
		canonical_field(form, SLICE("format"), type);
	form->wants_json |=
		canonical_says(form, type, SLICE("json_object")) || canonical_says(form, type, SLICE("json_schema"));
	canonical_field(form, SLICE("schema"), schema);
	canonical_field(form, SLICE("name"), name);
	canonical_field(form, SLICE("description"), description);
	strict = settle_strict(form, strict, form->api == API_CHAT_COMPLETIONS || schema == JSON_NONE);
	canonical_field(form, SLICE("strict"), strict);
}

static void write_hints(struct canonical *form, json_ref hints)
{
	json_ref values[5];
	const struct canonical_member members[] = {TAKE("priority", &values[0]), TAKE("max_latency_ms", &values[1]),
		TAKE("prefer_providers", &values[2]), TAKE("exclude_providers", &values[3]),
		TAKE("min_quality_score", &values[4])};

	SPLIT(form, hints, members);
	for (size_t i = 0; i < countof(values); i++)
		canonical_field(form, members[i].name, values[i]);
}

static void write_unordered(struct canonical *form, struct slice name, json_ref object)
{
	if (object == JSON_NONE)
		return;
	canonical_token(form, TAG_NAME, name);
	canonical_split(form, object, NULL, 0);
}

static void write_options(struct canonical *form, const struct fields *fields)
{
	json_ref stop = fields->stop;

	if (canonical_is(form, stop, JSON_ARRAY) && json_count(form->json, stop) <= 1)
		stop = json_first(form->json, stop);
	canonical_field(form, SLICE("stop"), stop);
	canonical_field(form, SLICE("limit"), fields->max_tokens);
	canonical_field(form, SLICE("limit"), fields->other_max_tokens);
	canonical_field(form, SLICE("temperature"), fields->temperature);
	canonical_field(form, SLICE("top_p"), fields->top_p);
	canonical_field(form, SLICE("effort"), fields->effort);
	canonical_field(form, SLICE("verbosity"), fields->verbosity);
	canonical_field(form, SLICE("chain"), fields->chain);
	write_unordered(form, SLICE("logit_bias"), fields->logit_bias);
	write_unordered(form, SLICE("thinking"), fields->thinking);
	if (fields->n != JSON_NONE && !slice_equal(json_raw(form->json, fields->n), SLICE("1")))
		canonical_field(form, SLICE("n"), fields->n);
	if (fields->format != JSON_NONE)
		write_format(form, fields->format);
	if (fields->hints != JSON_NONE)
		write_hints(form, fields->hints);
}

/* ---- requests ---- */

/* The effort of Messages, unlike that of other APIs, does not ask for thinking, so it is hashed with its dialect. */
static void split_groups(struct canonical *form, struct fields *fields)
{
	const struct canonical_member text[] = {
		TAKE("format", &fields->format), TAKE_IN(IN_RESPONSES, "verbosity", &fields->verbosity)};
	const struct canonical_member reasoning[] = {TAKE("effort", &fields->effort)};

	SPLIT(form, form->api == API_RESPONSES ? fields->text : fields->output_config, text);
	SPLIT(form, fields->reasoning, reasoning);
}

static void split_chat(struct canonical *form, struct fields *f)
{
	const struct canonical_member members[] = {
		IGNORE("model"),
		TAKE_IN(IN_CHAT | IN_MESSAGES, "messages", &f->messages),
		TAKE("stream", &f->stream),
		TAKE("temperature", &f->temperature),
		TAKE_IN(IN_CHAT | IN_MESSAGES, "max_tokens", &f->max_tokens),
		TAKE_IN(IN_CHAT, "max_completion_tokens", &f->other_max_tokens),
		TAKE_IN(IN_RESPONSES, "max_output_tokens", &f->max_tokens),
		TAKE_IN(IN_RESPONSES, "input", &f->messages),
		TAKE_IN(IN_MESSAGES, "system", &f->system),
		TAKE_IN(IN_RESPONSES, "instructions", &f->system),
		TAKE("top_p", &f->top_p),
		TAKE("tools", &f->tools),
		TAKE("tool_choice", &f->tool_choice),
		TAKE_IN(IN_CHAT | IN_RESPONSES, "parallel_tool_calls", &f->parallel),
		TAKE_IN(IN_CHAT, "stop", &f->stop),
		TAKE_IN(IN_MESSAGES, "stop_sequences", &f->stop),
		TAKE_IN(IN_CHAT, "n", &f->n),
		TAKE_IN(IN_CHAT, "logit_bias", &f->logit_bias),
		TAKE_IN(IN_CHAT, "response_format", &f->format),
		TAKE_IN(IN_CHAT, "reasoning_effort", &f->effort),
		TAKE_IN(IN_CHAT, "verbosity", &f->verbosity),
		TAKE_IN(IN_RESPONSES, "text", &f->text),
		TAKE_IN(IN_RESPONSES, "reasoning", &f->reasoning),
		TAKE_IN(IN_MESSAGES, "output_config", &f->output_config),
		TAKE("thinking", &f->thinking),
		TAKE("x-routing-hints", &f->hints),
		TAKE("x-fallback-chain", &f->chain),
		IGNORE("stream_options"),
		IGNORE("user"),
		IGNORE("safety_identifier"),
		IGNORE("metadata"),
		IGNORE("store"),
		IGNORE("cache_control"),
		IGNORE("prompt_cache_key"),
		IGNORE("prompt_cache_retention"),
	};

	SPLIT(form, 0, members);
	if (form->api != API_CHAT_COMPLETIONS)
		split_groups(form, f);
}

static void write_form_of_answer(struct canonical *form, json_ref stream)
{
	canonical_dialect(form);
	canonical_value(form, canonical_is(form, stream, JSON_TRUE) ? stream : JSON_NONE);
}

static void write_chat(struct canonical *form)
{
	struct fields fields;

	find_special_fields(form);
	split_chat(form, &fields);
	write_options(form, &fields);
	write_tools(form, &fields);
	canonical_conversation(form, fields.system, fields.messages);
	if (!form->verbatim)
		return;
	write_form_of_answer(form, fields.stream);
	form->uncached |= form->api == API_RESPONSES; /* Its responses echo the request, so they are never verbatim. */
}

/* A response in Gemini's dialect may have parts that no other has, so it serves only the same form of request. */
static void write_gemini(struct canonical *form)
{
	json_ref stream, contents, stored;
	const struct canonical_member members[] = {IGNORE("model"), IGNORE("labels"), TAKE("stream", &stream),
		TAKE("contents", &contents), TAKE("cachedContent", &stored)};
	json_ref tools = json_member(form->json, 0, SLICE("tools"));
	json_ref options = json_member(form->json, 0, SLICE("generationConfig"));

	SPLIT(form, 0, members);
	form->uncached |= stored != JSON_NONE;
	for (json_ref tool = chat_first(form->json, tools); tool != JSON_NONE; tool = json_next(form->json, tool))
		form->uncached |= json_count(form->json, tool) != 1 ||
				  json_member(form->json, tool, SLICE("functionDeclarations")) == JSON_NONE;
	form->wants_json = canonical_says(
		form, json_member(form->json, options, SLICE("responseMimeType")), SLICE("application/json"));
	write_form_of_answer(form, stream);
	canonical_gemini_contents(form, contents);
}

static void write_other(struct canonical *form)
{
	json_ref stream, encoding;
	const struct canonical_member members[] = {IGNORE("model"), IGNORE("user"), IGNORE("stream_options"),
		TAKE("stream", &stream), TAKE_IN(1u << API_EMBEDDINGS, "input", NULL),
		TAKE("encoding_format", &encoding)};

	SPLIT(form, 0, members);
	if (!canonical_says(form, encoding, SLICE("float")))
		canonical_field(form, SLICE("encoding"), encoding);
	write_form_of_answer(form, stream);
}

static void write_time(struct canonical *form, uint64_t wall_ns)
{
	LOCAL_TEXT(digits, 2 * sizeof(wall_ns));

	text_hex(&digits, &wall_ns, sizeof(wall_ns));
	canonical_token(form, TAG_NUMBER, text_slice(&digits));
}

bool cache_request_read(
	const struct json_parser *json, enum api api, const struct cache_caller *caller, struct cache_request *request)
{
	struct canonical form;

	request->is_too_new = false;
	if (caller->options.size && memchr(caller->options.data, 0xff, caller->options.size))
		return false; /* a header need not be UTF-8 */
	canonical_begin(&form, json, api);
	canonical_token(&form, TAG_STRING, caller->workspace);
	canonical_token(&form, TAG_STRING, caller->endpoint);
	canonical_token(&form, TAG_STRING, caller->model);
	canonical_token(&form, TAG_STRING, caller->options);
	if (caller->workspace_created_ns)
		write_time(&form, caller->workspace_created_ns);
	form.memo = caller->memo;
	if (caller->new_bytes_max)
		form.left_bytes = caller->new_bytes_max;
	if ((IN_CHAT | IN_MESSAGES | IN_RESPONSES) >> api & 1)
		write_chat(&form);
	else if (api == API_GEMINI)
		write_gemini(&form);
	else
		write_other(&form);
	request->question = form.question == JSON_NONE ? SLICE_NONE : json_string(json, form.question);
	request->wants_json = form.wants_json;
	canonical_may_hash(&form, request->question.size);
	if (canonical_end(&form, &request->context))
		return cache_key_derive(&request->context, request->question, &request->key);
	request->is_too_new = !form.left_bytes;
	return false;
}

bool cache_key_derive(const struct cache_key *context, struct slice bytes, struct cache_key *key)
{
	struct canonical form;

	canonical_begin(&form, NULL, API_COUNT);
	canonical_bytes(&form, slice_of(context, sizeof(*context)));
	canonical_bytes(&form, bytes);
	return canonical_end(&form, key);
}

bool cache_key_of_input(
	const struct cache_key *context, const struct json_parser *json, json_ref input, struct cache_key *key)
{
	struct canonical form;

	canonical_begin(&form, json, API_EMBEDDINGS);
	canonical_bytes(&form, slice_of(context, sizeof(*context)));
	canonical_value(&form, input);
	return canonical_end(&form, key);
}
