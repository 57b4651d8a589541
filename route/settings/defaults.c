/* Sorts a model's `defaults` into the fields that every dialect can express and those specific to its provider. */

#include "core/config_json.h"
#include "core/glob.h"
#include "core/schema_value.h"
#include "core/text.h"
#include "proto/llm/bedrock/invoke.h"
#include "proto/llm/chat/chat.h"
#include "proto/llm/chat/way.h"
#include "route/settings/load.h"

enum shape { NUMBER, WORD, TEXTS };
enum { CHAT, RESPONSES, MESSAGES, GEMINI, NATIVE, WRAPPED, DOCUMENTS, PATHS_BYTES = 256 };

static const struct common_field {
	const char *paths[NATIVE]; /* a dot leads into an object; NULL: that API lacks it. Gemini's are in
				      generationConfig. */
	enum shape shape;
} common_fields[] = {
	{{"temperature", "temperature", "temperature", "temperature"}, NUMBER},
	{{"top_p", "top_p", "top_p", "topP"}, NUMBER},
	{{"reasoning_effort", "reasoning.effort", "output_config.effort"}, WORD},
	{{"stop", NULL, "stop_sequences", "stopSequences"}, TEXTS},
	{{"seed", NULL, NULL, "seed"}, NUMBER},
	{{"presence_penalty", NULL, NULL, "presencePenalty"}, NUMBER},
	{{"frequency_penalty", NULL, NULL, "frequencyPenalty"}, NUMBER},
};

static const struct portable_field {
	const char *name;
	const char *paths[NATIVE]; /* as above; none at all: it is a field of embeddings */
	const struct chat_dialect *dialects[4];
} portable_fields[] = {
	{"top_k", {"top_k", NULL, "top_k", "generationConfig.topK"}, {&chat_openai, &chat_responses, &chat_anthropic}},
	{"thinking", {"thinking", NULL, "thinking"}, {&chat_openai, &chat_anthropic, &chat_cohere}},
	{"verbosity", {"verbosity", "text.verbosity"}, {&chat_openai}},
	{"logit_bias", {"logit_bias"}, {&chat_openai}},
	{"parallel_tool_calls", {"parallel_tool_calls", "parallel_tool_calls"},
		{&chat_openai, &chat_responses, &chat_mistral}},
	{.name = "dimensions"},
	{.name = "input_type"},
	{.name = "task_type"},
};

/* These fields can have no default: routing and budgets read them before a model is chosen. */
static const char *const clients_fields[] = {"model", "messages", "input", "prompt", "system", "instructions",
	"stream*", "n", "best_of", "tool*", "function*", "service_tier", "speed", "modalities", "prediction",
	"web_search_options", "store", "max_output_tokens", NULL};

static const struct common_field *find_common(const char *name)
{
	for (size_t i = 0; i < countof(common_fields); i++)
		if (strcmp(common_fields[i].paths[CHAT], name) == 0)
			return &common_fields[i];
	return NULL;
}

static const struct portable_field *find_portable(const char *name)
{
	for (size_t i = 0; i < countof(portable_fields); i++)
		if (strcmp(portable_fields[i].name, name) == 0)
			return &portable_fields[i];
	return NULL;
}

static bool is_clients(struct slice name)
{
	for (const char *const *pattern = clients_fields; *pattern; pattern++)
		if (glob_match(*pattern, name))
			return true;
	return false;
}

static void add_name(struct text *json, struct slice name)
{
	text_append(json, json->size ? "," : "{", QUOTED(name), ":");
}

static void add_at_path(struct text *json, const char *path, const char *value)
{
	struct slice inner = slice_of_string(path);

	add_name(json, slice_cut(&inner, '.'));
	if (inner.size)
		text_append(json, "{", QUOTED(inner), ":");
	text_append(json, value, inner.size ? "}" : "");
}

static void add_common(struct settings_load *load, const struct common_field *field, const struct config_node *node,
	const char *value, struct text documents[static DOCUMENTS])
{
	static const struct {
		const char *first_bytes, *expected;
	} shapes[] = {[NUMBER] = {"-0123456789", "a number"}, [WORD] = {"\"", "a word"}, [TEXTS] = {"[", "a list"}};

	if (!strchr(shapes[field->shape].first_bytes, value[0]))
		settings_error(load, node, NULL, "%s: the value is invalid (expected %s)", field->paths[CHAT],
			shapes[field->shape].expected);
	for (unsigned api = 0; api < NATIVE; api++)
		if (field->paths[api])
			add_at_path(&documents[api], field->paths[api], value);
}

static char *finish(struct settings_load *load, struct text *json)
{
	if (!json->size)
		return NULL;
	text_char(json, '}');
	return config_copy(load->walk.memory, text_slice(json));
}

static char *object_with(struct settings_load *load, const char *path, const char *value)
{
	struct text json = config_text(load->scratch, strlen(value) + PATHS_BYTES);

	if (path)
		add_at_path(&json, path, value);
	return finish(load, &json);
}

static void add_portable(struct settings_load *load, const struct portable_field *field, const char *value,
	struct model_defaults *defaults)
{
	struct portable_default *portable = config_alloc(load->walk.memory, 1, sizeof(*portable));

	if (!portable)
		return;
	*portable = (struct portable_default){.next = defaults->portable,
		.dialects = field->dialects,
		.written = object_with(load, field->name, value),
		.chat = object_with(load, field->paths[CHAT], value),
		.responses = object_with(load, field->paths[RESPONSES], value),
		.messages = object_with(load, field->paths[MESSAGES], value),
		.gemini = object_with(load, field->paths[GEMINI], value)};
	if (!field->paths[CHAT])
		portable->embeddings = portable->written;
	defaults->portable = portable;
}

static bool names_reasoning(const char *text)
{
	return strstr(text, "reasoning") || strstr(text, "thinking");
}

static void add_field(struct settings_load *load, const struct config_entry *entry, struct model_defaults *defaults,
	struct text documents[static DOCUMENTS])
{
	const char *name = entry->key->text.data, *value = config_print_json(entry->value, load->scratch);
	const struct schema_field tokens = {
		.name = name, .type = SCHEMA_INTEGER, .size = sizeof(defaults->max_tokens), .min = 1, .max = INT32_MAX};

	if (!value || config_is_null(entry->value))
		return;
	if (strcmp(name, "max_tokens") == 0 || strcmp(name, "max_completion_tokens") == 0) {
		schema_read_value(&load->walk, &tokens, entry->value, &defaults->max_tokens);
	} else if (is_clients(entry->key->text)) {
		settings_error(
			load, entry->key, NULL, "%.64s cannot have a default (expected it in the request)", name);
	} else if (find_common(name)) {
		add_common(load, find_common(name), entry->value, value, documents);
	} else {
		if (find_portable(name)) {
			add_portable(load, find_portable(name), value, defaults);
		} else {
			add_name(&documents[NATIVE], entry->key->text);
			text_string(&documents[NATIVE], value);
		}
		if (strcmp(name, "inference_geo") == 0)
			defaults->place = way_place_of(entry->value->text);
		defaults->needs_converse |= bedrock_is_converse_field(entry->key->text);
		defaults->keeps_cache_long |= strstr(value, "\"1h\"") || strstr(value, "\"12h\"");
		defaults->sets_limit |= strstr(value, "\"maxTokens\"") || strstr(value, "\"max_tokens\"");
		defaults->sets_reasoning |= names_reasoning(name) || names_reasoning(value);
	}
}

/* `json` is empty. */
static char *finish_gemini(struct settings_load *load, const struct text *options, struct text *json)
{
	if (!options->size)
		return NULL;
	add_name(json, SLICE("generationConfig"));
	text_append(json, text_slice(options), "}");
	return finish(load, json);
}

void settings_read_defaults(struct settings_load *load, struct model_defaults *defaults, const struct config_node *map)
{
	size_t bytes = strlen(defaults->written) + PATHS_BYTES;
	char *memory = config_alloc(load->scratch, DOCUMENTS, bytes);
	struct text documents[DOCUMENTS];

	if (!memory)
		return;
	if (map->kind != CONFIG_MAP) {
		settings_error(load, map, NULL, "defaults: the value is invalid (expected a map of request fields)");
		return;
	}
	for (unsigned i = 0; i < DOCUMENTS; i++)
		documents[i] = text_over(memory + i * bytes, bytes);
	for (const struct config_entry *entry = map->first; entry; entry = entry->next)
		add_field(load, entry, defaults, documents);
	defaults->chat = finish(load, &documents[CHAT]);
	defaults->responses = finish(load, &documents[RESPONSES]);
	defaults->messages = finish(load, &documents[MESSAGES]);
	defaults->native = finish(load, &documents[NATIVE]);
	defaults->gemini = finish_gemini(load, &documents[GEMINI], &documents[WRAPPED]);
}
