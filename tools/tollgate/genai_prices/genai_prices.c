/* Walks the providers and models of the data: see genai_prices.h. */
#include "tools/tollgate/genai_prices/reader.h"

#include "proto/llm/chat/chat.h"
#include "route/providers/catalog/model_names.h"
#include "route/providers/kinds/provider_kind.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAMES_BYTES_MAX = 7680 /* with the id, below a row's limit */, SECTION_NAMES_BYTES_MAX = 1 << 20 };

/* Providers of the catalog that are no kind. route/providers/catalog/model_names.c knows them by their hosts. */
static const struct provider_kind services[] = {
	{.name = "cloudflare", .genai_prices = {11, .id = "cloudflare"}},
	{.name = NULL},
};

static const struct provider_kind *find_section(const struct provider_kind *row, unsigned section)
{
	while (row->name && row->genai_prices.section != section)
		row++;
	return row->name ? row : NULL;
}

/* Returns the provider of a section of the catalog, counted from 1. NULL: the sections have ended. */
static const struct provider_kind *provider_of_section(unsigned section)
{
	const struct provider_kind *kind = find_section(provider_kinds, section);

	return kind ? kind : find_section(services, section);
}

/* Ids that are the data's own labels, which no provider accepts as a model name. */
#define LABELS "regional.* ft:* moderation *-"

struct section {
	struct genai_reader *reader;
	const char *models; /* as in struct genai_source */
	struct text *yaml;
	struct text earlier; /* the patterns of each row so far, with a NUL after each row */
	unsigned row_count;
	json_ref openai; /* the provider whose ratios Azure's priority tier has; 0 or JSON_NONE: not this section's */
};

/* The tiers that the data lacks, as LiteLLM's table has them. A model gets the first that matches. */
static const struct {
	const char *provider, *models; /* in the data */
	struct genai_tier tier;
} lacking_tiers[] = {
	{"google", "!*-live* !*-tts* !*-audio* !*-transcribe* gemini-2.5-* gemini-[3-9]*",
		{"priority", .percent = 180}},
	{"aws",
		"*amazon.nova-2-lite* *amazon.nova-2-pro* *amazon.nova-pr* *deepseek.v* *google.gemma-* *minimax.* "
		"*mistral.devstral* *mistral.magistral* *mistral.ministral* *mistral.mistral-large-3* *mistral.voxtral* "
		"*moonshot* *nvidia.* *gpt-oss* *qwen.* *writer.palmyra-vision* *xai.* *zai.*",
		{"priority", .percent = 175}},
	{"openai", "gpt-6-astra gpt-6.1-sol", {"ultrafast", .percent = 600}},
	{"aws", "*openai.gpt-6-astra *openai.gpt-6.1-sol", {"ultrafast", .percent = 600}},
	{"aws", "*openai.gpt-6.2-astra",
		{"ultrafast", .percent = 300, .later_percent = 600, .later_day = "2027-03-01"}},
};

static struct genai_tier lacking_tier_of(const struct section *section, const char *id)
{
	struct genai_reader *reader = section->reader;
	json_ref model =
		section->openai ? chat_first(reader->json, genai_member(reader, section->openai, "models")) : JSON_NONE;

	for (; model != JSON_NONE; model = json_next(reader->json, model))
		if (slice_equal(chat_member_text(reader->json, model, SLICE("id")), slice_of_string(id)))
			return (struct genai_tier){"priority", .percent = genai_priority_percent(reader, model)};
	for (size_t i = 0; reader->rules.id && i < countof(lacking_tiers); i++)
		if (strcmp(lacking_tiers[i].provider, reader->rules.id) == 0 &&
			model_patterns_match(lacking_tiers[i].models, id))
			return lacking_tiers[i].tier;
	return (struct genai_tier){0};
}

static bool is_taken_earlier(const struct section *section, const char *id)
{
	const char *end = section->earlier.data + section->earlier.size;

	for (const char *patterns = section->earlier.data; patterns < end; patterns += strlen(patterns) + 1)
		if (model_patterns_match(patterns, id))
			return true;
	return false;
}

/* Wildcards need whole names, and some rules have only patterns. So the id comes first if it resolves to this row. */
static void write_names(struct section *section, const char *id, const char *patterns)
{
	bool is_name = genai_is_literal(slice_of_string(id)) && !model_patterns_match(LABELS, id) &&
		       model_patterns_match(patterns, id) && !is_taken_earlier(section, id);
	const char *separator = is_name ? " " : "";

	text_literal(section->yaml, "  - { names: \"");
	text_string(section->yaml, is_name ? id : "");
	for (struct slice rest = slice_of_string(patterns); rest.size;) {
		struct slice pattern = slice_cut(&rest, ' ');

		if (is_name && slice_equal(pattern, slice_of_string(id)))
			continue;
		text_append(section->yaml, separator, pattern);
		separator = " ";
	}
	text_literal(section->yaml, "\", ");
}

static void write_context_window(struct section *section, json_ref model)
{
	json_ref window = genai_member(section->reader, model, "context_window");
	int64_t tokens;

	if (window != JSON_NONE && genai_read_count(section->reader, window, "context_window", &tokens) && tokens != 0)
		text_format(section->yaml, "context_window: %" PRId64 ", ", tokens);
}

static void write_model(struct section *section, json_ref model, const char *id, bool is_own)
{
	char memory[NAMES_BYTES_MAX];
	struct text patterns = text_over(memory, sizeof(memory));
	const size_t row_start = section->yaml->size;

	genai_write_patterns(section->reader, genai_member(section->reader, model, "match"), &patterns);
	text_char(&patterns, '\0');
	if (patterns.full)
		genai_cannot_use(section->reader, "it has too many names, so the model is left out");
	if (patterns.full || patterns.size == 1)
		return;
	write_names(section, id, memory + 1);
	write_context_window(section, model);
	section->reader->searches_at_bing =
		slice_equal(slice_of_string(section->reader->rules.id), SLICE("azure")) && !strstr(id, "claude");
	section->reader->tier = lacking_tier_of(section, id);
	if (!genai_write_prices(section->reader, model, is_own, section->yaml)) {
		section->yaml->size = row_start;
		return;
	}
	text_literal(section->yaml, " }\n");
	text_add(&section->earlier, slice_after(text_slice(&patterns), 1));
	section->row_count++;
}

static struct slice id_of(struct genai_reader *reader, json_ref object)
{
	json_ref id = genai_member(reader, object, "id");

	return genai_expect(reader, id, JSON_STRING, "id") ? json_string(reader->json, id) : SLICE("");
}

/* A fallback provider contributes only its standard prices. */
static void write_models(struct section *section, json_ref provider, bool is_own)
{
	struct genai_reader *reader = section->reader;
	const struct json_parser *json = reader->json;
	const struct slice name = id_of(reader, provider);
	json_ref models = genai_member(reader, provider, "models");
	unsigned index = 0;

	if (name.size)
		snprintf(reader->place, sizeof(reader->place), "%.*s", (int)name.size, name.data);
	if (!genai_expect(reader, models, JSON_ARRAY, "models"))
		return;
	for (json_ref model = json_first(json, models); model != JSON_NONE; model = json_next(json, model)) {
		char id[MODEL_NAME_BYTES_MAX + 1];
		struct slice given;

		snprintf(reader->place, sizeof(reader->place), "%.*s.models[%u]", (int)name.size, name.data, index++);
		given = id_of(reader, model);
		snprintf(id, sizeof(id), "%.*s", (int)given.size, given.data);
		snprintf(reader->place, sizeof(reader->place), "%.*s/%.200s", (int)name.size, name.data, id);
		if (!section->models || model_patterns_match(section->models, id))
			write_model(section, model, id, is_own);
	}
}

static json_ref find_provider(struct genai_reader *reader, json_ref list, struct slice id)
{
	json_ref provider = json_first(reader->json, list);

	while (provider != JSON_NONE && !slice_equal(id_of(reader, provider), id))
		provider = json_next(reader->json, provider);
	return provider;
}

static void write_fallbacks(struct section *section, json_ref list, json_ref provider)
{
	struct genai_reader *reader = section->reader;
	json_ref ids = genai_member(reader, provider, "fallback_model_providers");

	if (ids == JSON_NONE || !genai_expect(reader, ids, JSON_ARRAY, "fallback_model_providers"))
		return;
	reader->quiet = true;
	for (json_ref id = json_first(reader->json, ids); id != JSON_NONE; id = json_next(reader->json, id)) {
		json_ref other = genai_expect(reader, id, JSON_STRING, "a fallback provider")
					 ? find_provider(reader, list, json_string(reader->json, id))
					 : JSON_NONE;

		if (other != JSON_NONE)
			write_models(section, other, false);
	}
}

static void write_section(
	struct genai_reader *reader, json_ref list, const struct provider_kind *known, struct text earlier)
{
	struct genai_conversion *conversion = reader->conversion;
	struct section section = {reader, known->genai_prices.models, &conversion->yaml, earlier, 0, 0};
	json_ref provider = find_provider(reader, list, slice_of_string(known->genai_prices.id));
	const size_t start = conversion->yaml.size;

	if (provider == JSON_NONE)
		return;
	reader->quiet = false;
	reader->rules = known->genai_prices;
	if (strcmp(reader->rules.id, "azure") == 0)
		section.openai = find_provider(reader, list, SLICE("openai"));
	text_format(section.yaml, "- name: \"%s\"\n  models:\n", known->name);
	write_models(&section, provider, true);
	write_fallbacks(&section, list, provider);
	if (section.row_count == 0)
		conversion->yaml.size = start;
	conversion->model_count += section.row_count;
	conversion->provider_count += section.row_count > 0;
}

static bool is_known(struct slice id)
{
	const struct provider_kind *known;

	for (unsigned section = 1; (known = provider_of_section(section)); section++)
		if (slice_equal(id, slice_of_string(known->genai_prices.id)))
			return true;
	return false;
}

/* Checks every provider without writing it, since data with a mistake anywhere cannot be trusted. */
static void check_providers(struct genai_reader *reader, json_ref list)
{
	const struct json_parser *json = reader->json;
	struct text nowhere = {.full = true}, *unused = &reader->conversion->unused;
	char none[1];
	unsigned index = 0;

	reader->quiet = true;
	for (json_ref provider = json_first(json, list); provider != JSON_NONE; provider = json_next(json, provider)) {
		struct section section = {.reader = reader, .yaml = &nowhere, .earlier = text_over(none, 0)};

		snprintf(reader->place, sizeof(reader->place), "providers[%u]", index++);
		write_models(&section, provider, true);
		if (is_known(id_of(reader, provider)))
			continue;
		text_string(unused, unused->size ? " " : "providers that the catalog does not have: ");
		text_add(unused, id_of(reader, provider));
	}
	text_string(unused, unused->size ? "\n" : "");
}

/* Returns JSON_NONE after an error. */
static json_ref find_list(struct genai_reader *reader)
{
	json_ref list = genai_member(reader, 0, "providers"), units = genai_member(reader, 0, "units");

	if (json_type(reader->json, 0) == JSON_ARRAY)
		return 0;
	if (list == JSON_NONE || units == JSON_NONE) {
		genai_refuse(reader, 0, "the data", "a list of providers, or an object with `units` and `providers`");
		return JSON_NONE;
	}
	if (!genai_expect(reader, list, JSON_ARRAY, "providers") || !genai_expect(reader, units, JSON_OBJECT, "units"))
		return JSON_NONE;
	genai_check_units(reader, units);
	return list;
}

static void write_file(struct genai_reader *reader, json_ref list, struct text earlier)
{
	struct text *yaml = &reader->conversion->yaml;
	const struct provider_kind *known;

	text_format(yaml,
		"# Generated by `tollgate catalog`. Do not edit.\n"
		"# The data is that of genai-prices (MIT): see route/providers/catalog/data/LICENSES.\n"
		"source: \"%s, %s\"\nproviders:\n",
		reader->conversion->source, reader->conversion->day);
	for (unsigned section = 1; (known = provider_of_section(section)); section++)
		write_section(reader, list, known, earlier);
}

static bool fail(struct genai_conversion *conversion, const char *why)
{
	if (!*conversion->error)
		snprintf(conversion->error, sizeof(conversion->error), "%s", why);
	return false;
}

bool genai_convert(const struct json_parser *data, struct genai_conversion *conversion)
{
	struct genai_reader reader = {.json = data, .conversion = conversion};
	json_ref list = find_list(&reader);
	char *earlier;

	if (list != JSON_NONE)
		check_providers(&reader, list);
	earlier = *conversion->error ? NULL : malloc(SECTION_NAMES_BYTES_MAX);
	if (!earlier)
		return fail(conversion, "out of memory");
	write_file(&reader, list, text_over(earlier, SECTION_NAMES_BYTES_MAX));
	free(earlier);
	if (conversion->yaml.full)
		return fail(conversion, "the data is too big for the catalog");
	if (conversion->model_count == 0)
		return fail(conversion,
			"the data has no price at a provider of the catalog (expected genai-prices' data.json)");
	return !*conversion->error;
}
