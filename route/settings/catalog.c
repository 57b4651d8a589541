/* See catalog.h. */
#include "route/settings/catalog.h"

#include "route/providers/dialects/dialect.h"
#include "route/settings/load.h"
#include "route/settings/rates.h"
#include "route/settings/tables.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { MATCH_BYTES_MAX = 16 << 20 };

/* In the order of the enums in model_traits.h. */
const char *const vendor_names[] = {
	"unknown", "openai", "anthropic", "google", "mistral", "cohere", "meta", "amazon", "deepseek", "xai", NULL};
static const char *const thinking_names[] = {"unknown", "never", "effort", "budget", "adaptive", NULL};
static const char *const effort_names[] = {"none", "minimal", "low", "medium", "high", "xhigh", "max", NULL};
static const char *const sampling_names[] = {"unknown", "always", "without_reasoning", "never", "at_effort_none", NULL};
static const char *const responses_api_names[] = {"never", "for_tools_with_effort", "for_tools", "always", NULL};

static const char *const use_names[] = {"chat", "embeddings", "moderations", "images", "transcription", "speech", NULL};

#define FACT_FLAG(m, text) ROW_BOOL(#m, struct catalog_model, m, NULL, text)
#define TRAIT_FLAG(m, text) ROW_BOOL(#m, struct catalog_model, traits.m, NULL, text)
#define TRAIT_TOKENS(m, text) ROW_INT(#m, struct catalog_model, traits.m, 1, INT32_MAX, NULL, text)
#define TRAIT(m) MEMBER(struct catalog_model, traits.m)

static const struct schema_field fact_fields[] = {
	{.name = "names",
		.type = SCHEMA_STRING,
		MEMBER(struct catalog_model, names),
		.required = true,
		.min = 1,
		.max = 8192,
		.meaning = "Shell patterns of the models' names, separated by spaces."},
	{.name = "use",
		.type = SCHEMA_STRING,
		MEMBER(struct catalog_model, use),
		.names = use_names,
		.meaning = "Its API. Unset: the model has no list of capabilities."},
	{.name = "price",
		.type = SCHEMA_OBJECT,
		.object = &price_schema,
		.offset = offsetof(struct catalog_model, price),
		PRESENT(struct catalog_model, price.known),
		.meaning = "Its price."},
	ROW_ITEMS("price_variants", SCHEMA_LIST, struct catalog_model, price.variants, price.variant_count,
		price_variant_schema, "As for a [model](#modelsprice_variants)."),
	ROW_BOOL("flex_as_batch", struct catalog_model, price.flex_as_batch, NULL,
		"The tier `flex` costs what a batch does, by default half, unless a variant says otherwise."),
	ROW_INT("regional_surcharge_percent", struct catalog_model, regional_surcharge_percent, 0, 100, NULL,
		"The surcharge at a regional provider. Set 0 if `price` includes it."),
	ROW_INT("context_window", struct catalog_model, context_window, 1, INT32_MAX, NULL,
		"Its context window, in tokens."),
	{.name = "quality",
		.type = SCHEMA_DECIMAL,
		MEMBER(struct catalog_model, quality_milli),
		.digits = 3,
		.max = 1000,
		.meaning = "For `auto`."},
	FACT_FLAG(refuses_tools, "It takes no tools."),
	FACT_FLAG(refuses_images, "It takes no images."),
	FACT_FLAG(refuses_audio, "It takes no audio, although its provider's kind does."),
	FACT_FLAG(refuses_files, "It takes no files."),
	FACT_FLAG(refuses_prefill, "It cannot continue an assistant message."),
	FACT_FLAG(refuses_json_mode, "It has no JSON mode."),
	FACT_FLAG(converse_refuses_stop, "Bedrock's Converse rejects `stop`. Mantle still gets it."),
	FACT_FLAG(converse_refuses_sampling, "Converse rejects `temperature` and its like. Mantle still gets them."),
	FACT_FLAG(takes_audio, "It takes audio, although its provider's kind does not."),
	FACT_FLAG(takes_completions, "It also serves `/v1/completions`."),
	{.name = "vendor", .type = SCHEMA_ENUM, TRAIT(vendor), .names = vendor_names, .meaning = "Its maker."},
	{.name = "thinking",
		.type = SCHEMA_ENUM,
		TRAIT(thinking),
		.names = thinking_names,
		.meaning = "How a request controls its reasoning."},
	{.name = "sampling",
		.type = SCHEMA_ENUM,
		TRAIT(sampling),
		.names = sampling_names,
		.meaning = "When it takes `temperature`. With `at_effort_none`, naming no effort counts as reasoning."},
	{.name = "responses_api",
		.type = SCHEMA_ENUM,
		TRAIT(responses_api),
		.names = responses_api_names,
		.meaning = "When it must be called through the Responses API."},
	{.name = "efforts",
		.type = SCHEMA_FLAGS,
		TRAIT(efforts),
		.names = effort_names,
		.meaning = "The reasoning efforts that it takes."},
	TRAIT_TOKENS(min_budget_tokens, "Its lowest thinking budget."),
	TRAIT_TOKENS(max_budget_tokens, "Its highest thinking budget."),
	TRAIT_TOKENS(max_output_tokens, "The most output tokens."),
	TRAIT_TOKENS(max_total_tokens, "It rejects a token limit that exceeds this together with the prompt."),
	TRAIT_TOKENS(min_cache_tokens, "The shortest prompt that it caches."),
	TRAIT_FLAG(always_thinks, "Its reasoning cannot be turned off."),
	TRAIT_FLAG(refuses_budget, "It rejects a thinking budget."),
	TRAIT_FLAG(takes_between_tools, "It takes the `thinking` type `between_tools`."),
	TRAIT_FLAG(hides_thinking, "It shows its reasoning only on request."),
	TRAIT_FLAG(reasons_for_minutes, "Its reasoning may delay the first byte for minutes."),
	TRAIT_FLAG(wants_reasoning_back, "It needs its earlier `reasoning_content` after a tool call."),
	TRAIT_FLAG(makes_images, "It responds with images, and gets those of earlier responses."),
	TRAIT_FLAG(
		always_searches, "Each request, also in a batch, is billed one `web_search`, which a budget reserves."),
	TRAIT_FLAG(dearer_search_preview,
		"The tool `web_search_preview` costs 2.5 times `web_search`, unless the model has your own `price`."),
	TRAIT_FLAG(only_base64_images, "It rejects the Images API's `response_format`, so `b64_json` is left out."),
	TRAIT_FLAG(system_in_place, "It takes system messages in the middle of a conversation."),
	TRAIT_FLAG(takes_cache_breakpoints, "It takes OpenAI's cache markers."),
	TRAIT_FLAG(lacks_prompt_cache, "It has no prompt cache."),
	TRAIT_FLAG(needs_cache_marks, "It caches only what `cache_control` marks."),
	TRAIT_FLAG(reasons_beyond_limit, "A request's token limit does not cover its reasoning."),
	TRAIT_FLAG(refuses_stop, "It rejects `stop`."),
	TRAIT_FLAG(refuses_penalties, "It rejects penalties."),
	TRAIT_FLAG(refuses_several_answers, "It rejects `n` above 1."),
	TRAIT_FLAG(refuses_json_with_tools, "It rejects a JSON format together with tools."),
	TRAIT_FLAG(refuses_temperature_with_top_p, "It rejects `temperature` together with `top_p`."),
	TRAIT_FLAG(refuses_forced_tools, "It rejects a forced tool."),
	TRAIT_FLAG(lacks_native_schema, "It takes no schema as a response format."),
	TRAIT_FLAG(converse_refuses_cache_points, "Converse rejects cache markers."),
	TRAIT_FLAG(converse_refuses_media_results,
		"Converse rejects images and documents in a tool's result, so they follow it."),
};
const struct schema catalog_fact_schema = SCHEMA(fact_fields);
static_assert(countof(fact_fields) <= CATALOG_FIELDS_MAX, "a match holds every field");

/* A file, or one provider in it. The struct is read only for validation. */
struct named_list {
	char *name;
	unsigned count;
	void *items;
};

#define LIST_NAME .type = SCHEMA_STRING, MEMBER(struct named_list, name), .required = true, .min = 1, .max = 256
#define LIST_ITEMS                                                                                                     \
	.type = SCHEMA_LIST, MEMBER(struct named_list, items), .count_offset = offsetof(struct named_list, count),     \
	.required = true

static const struct schema_field section_fields[] = {
	{.name = "name", LIST_NAME},
	{.name = "models", LIST_ITEMS, .item_size = sizeof(struct catalog_model), .object = &catalog_fact_schema},
};
static const struct schema section_schema = SCHEMA(section_fields);

static const struct schema_field file_fields[] = {
	{.name = "source", LIST_NAME},
	{.name = "providers", LIST_ITEMS, .item_size = sizeof(struct named_list), .object = &section_schema},
};
static const struct schema file_schema = SCHEMA(file_fields);

static const struct config_node *read_tree(const char *path, struct config_memory *memory, struct config_report *errors)
{
	const struct config_node *root = NULL;
	struct stat status;
	char *data = NULL;
	size_t size = 0;
	int rc;

	if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) { /* a pipe would block a reload */
		config_complain(errors, 0, 0, "is not a regular file");
		return NULL;
	}
	rc = settings_read_file(path, &data, &size);
	if (rc < 0)
		config_complain(errors, 0, 0, "cannot be read: %s", strerror(-rc));
	else
		root = catalog_parse(slice_of(data, size), memory, errors);
	free(data);
	return root;
}

const struct catalog_source *settings_catalog_load(
	const char *path, struct config_memory *memory, settings_complain *complain, void *context)
{
	static const struct config_node nothing = {.kind = CONFIG_MAP};
	struct config_report errors;
	struct schema_walk walk = {.memory = memory, .errors = &errors, .warnings = &errors};
	const struct catalog_source *catalog = NULL;
	const struct config_node *root;
	struct named_list file = {0};

	config_report_init(&errors, memory);
	root = read_tree(path, memory, &errors);
	if (errors.count == 0)
		schema_read(&walk, &file_schema, root, root ? root : &nothing, &file);
	if (errors.count == 0 && !memory->failed)
		catalog = catalog_with_file(root, memory);
	config_report_tell(&errors, complain, context);
	if (memory->failed)
		complain(context, 0, 0, "not enough memory to load this catalog");
	return catalog;
}

void settings_catalog_model(struct schema_walk *walk, const struct catalog_source *catalog, const char *provider,
	const char *model, struct catalog_model *facts)
{
	struct config_memory rows;
	struct catalog_match match;

	config_memory_init(&rows, MATCH_BYTES_MAX);
	catalog_match(catalog, provider, model, &rows, &match);
	*facts = (struct catalog_model){.served = match.served, .price.from_catalog = true};
	if (rows.failed)
		walk->memory->failed = true;
	else if (match.map.count)
		schema_read(walk, &catalog_fact_schema, &match.map, NULL, facts);
	config_memory_fini(&rows);
	if (catalog != catalog_built_in && facts->price.flex_as_batch && facts->price.has_cached_input &&
		!facts->price.variant_count) {
		struct catalog_model built_in;

		settings_catalog_model(walk, catalog_built_in, provider, model, &built_in);
		rates_add_batch(&facts->price, &built_in.price, walk->memory);
	}
}

void settings_catalog_priced_row(struct schema_walk *walk, const struct catalog_row *row, struct catalog_model *facts)
{
	struct config_memory memory;
	const struct config_node *tree;

	config_memory_init(&memory, MATCH_BYTES_MAX);
	tree = catalog_row_tree(row, &memory);
	*facts = (struct catalog_model){.price.from_catalog = true};
	if (!tree)
		walk->memory->failed = true;
	else if (config_member(tree, "price"))
		schema_read(walk, &catalog_fact_schema, tree, NULL, facts);
	config_memory_fini(&memory);
}

/* Returns the enum chat_need bits that both the dialect and the model support. */
static uint32_t needs_met(const struct catalog_model *facts, const struct dialect *dialect)
{
	uint32_t met = dialect ? dialect->chat->has & ~dialect->lacks : 0;

	met &= ~(facts->refuses_audio ? CHAT_AUDIO_INPUT : 0u);
	met |= facts->takes_audio ? CHAT_AUDIO_INPUT : 0;
	met &= ~(facts->refuses_tools ? CHAT_TOOLS | CHAT_FORCED_TOOLS : 0u);
	met &= ~(facts->refuses_images ? CHAT_VISION : 0u);
	met &= ~(facts->refuses_files ? CHAT_FILES : 0u);
	met &= ~(facts->refuses_prefill ? CHAT_PREFILL : 0u);
	met &= ~(facts->traits.refuses_forced_tools ? CHAT_FORCED_TOOLS : 0u);
	met &= ~(facts->traits.refuses_several_answers ? CHAT_N : 0u);
	met &= ~(facts->traits.lacks_native_schema ? CHAT_JSON_SCHEMA : 0u);
	if (met & CHAT_FORCED_TOOLS) /* a forced tool can emulate both */
		met |= CHAT_JSON_SCHEMA | CHAT_JSON_OBJECT;
	return met & ~(facts->refuses_json_mode ? CHAT_JSON_OBJECT : 0u);
}

bool catalog_model_allow(const struct catalog_model *facts, const struct provider_kind *kind, const char *capability)
{
	uint32_t met = needs_met(facts, kind->dialect);
	const struct {
		const char *name;
		bool allowed;
	} others[] = {
		{"chat", true},
		{"responses", true},
		{"streaming", true},
		{"completions", facts->takes_completions},
		{"parallel_tools", met & CHAT_TOOLS},
		{"reasoning", facts->traits.thinking != THINKING_NEVER},
		{"sampling", facts->traits.sampling != SAMPLING_NEVER},
	};

	if (strcmp(facts->use, "chat") != 0) {
		/* Images and audio can be streamed too. */
		bool streams = strcmp(facts->use, "embeddings") != 0 && strcmp(facts->use, "moderations") != 0;

		return strcmp(capability, facts->use) == 0 || (streams && strcmp(capability, "streaming") == 0);
	}
	for (size_t i = 0; i < countof(others); i++)
		if (strcmp(capability, others[i].name) == 0)
			return others[i].allowed;
	return met & chat_capability(slice_of_string(capability));
}
