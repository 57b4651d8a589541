/*
 * Names of models. One table holds every name with the model it means; where two models want a name, an id wins over an
 * alias, that over provider/model, that over pr/slug, that over a plain name, that over one without its tag, and the
 * earlier model over the later. takes_plain_name() has the exceptions.
 */
#include "route/routing/deployments/model_index.h"

#include "core/clock.h"
#include "core/glob.h"
#include "core/json_write.h"
#include "core/nearest.h"
#include "route/providers/catalog/model_names.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/allowed.h"
#include "route/metering/money/price.h"
#include "route/routing/deployments/long_list.h"

#include <stdlib.h>
#include <xxhash.h>

enum {
	OWN_NAMES_MAX = 8, /* of a model: its id, its public name, pr/slug, two plain names, and three without a tag */
	MATCHED_BYTES_MAX = 256,
	SUGGESTED_MAX = 3,
	COMPARED_MAX = 512, /* models that a wrong name is compared with: some 50 us at worst */
};

struct entry {
	struct slice name; /* NULL data: empty */
	const struct model_settings *model;
	char *owned; /* the name's memory, where the settings have none for it */
	bool plain;
};

struct model_index {
	const struct settings *settings;
	bool has_patterns; /* among the public names */
	uint32_t serial;
	size_t slot_mask;
	struct entry slots[]; /* open addressing, at most half full */
};

static struct entry *slot_of(struct model_index *index, struct slice name)
{
	size_t slot = XXH3_64bits(name.data, name.size) & index->slot_mask;

	while (index->slots[slot].name.data && !slice_equal(index->slots[slot].name, name))
		slot = (slot + 1) & index->slot_mask;
	return &index->slots[slot];
}

static void add(struct model_index *index, const struct model_settings *model, struct slice name)
{
	struct entry *entry = slot_of(index, name);

	if (!entry->name.data)
		*entry = (struct entry){.name = name, .model = model};
}

/* Under "prefix/name"; false when memory is out. */
static bool add_composed(
	struct model_index *index, const struct model_settings *model, const char *prefix, const char *name)
{
	size_t prefix_bytes = strlen(prefix), bytes = prefix_bytes + 1 + strlen(name);
	char *composed = malloc(bytes + 1);
	struct entry *entry;

	if (!composed)
		return false;
	memcpy(composed, prefix, prefix_bytes);
	composed[prefix_bytes] = '/';
	memcpy(composed + prefix_bytes + 1, name, bytes - prefix_bytes);
	entry = slot_of(index, slice_of(composed, bytes));
	if (entry->name.data)
		free(composed);
	else
		*entry = (struct entry){.name = slice_of(composed, bytes), .model = model, .owned = composed};
	return true;
}

static const char *after_last_slash(const char *id)
{
	const char *slash = strrchr(id, '/');

	return slash ? slash + 1 : id;
}

static const char *slug_of(const struct model_settings *model)
{
	return model->slug ? model->slug : after_last_slash(model->id);
}

static const struct provider_kind *kind_of(const struct model_index *index, const struct model_settings *model)
{
	return index->settings->providers[model->deployments[0].provider].kind;
}

static bool is_callable(const struct model_index *index, const struct model_settings *model)
{
	const struct deployment_settings *first = model->deployments;

	return !model->from_wildcard ||
	       model_name_is_callable(&index->settings->providers[first->provider], slice_of_string(first->upstream_model));
}

/*
 * A name that its provider cannot have yields to any other.
 *
 * A prompt for a model on one's own server should not go to a cloud because of the catalog's guess. But the first
 * model in the file wins, as the manual says, unless its cloud also serves open weights and so `yields_names`. Such a
 * cloud also leaves an earlier server its names without a tag.
 */
static bool takes_plain_name(
	const struct model_index *index, const struct model_settings *model, const struct model_settings *holder)
{
	if (!is_callable(index, holder))
		return is_callable(index, model);
	if (!holder->from_wildcard || !kind_of(index, holder)->yields_names)
		return false;
	return kind_of(index, model)->credentials_optional && !model->guessed && (holder->guessed || model < holder);
}

static void add_unless_reserved(struct model_index *index, const struct model_settings *model, struct slice name)
{
	struct entry *entry = slot_of(index, name);

	if (slice_equal(name, SLICE("auto")) || slice_starts_with(name, SLICE("pr/")))
		return;
	if (!entry->name.data || (entry->plain && takes_plain_name(index, model, entry->model)))
		*entry = (struct entry){.name = name, .model = model, .plain = true};
}

/* What an application would send to the provider itself. That name may have slashes of its own. */
static void add_plain_names(struct model_index *index, const struct model_settings *model)
{
	add_unless_reserved(index, model, slice_of_string(after_last_slash(model->id)));
	if (model->from_wildcard)
		add_unless_reserved(index, model, slice_of_string(model->deployments[0].upstream_model));
}

/* Ollama lists "smol:latest", and takes "smol" for it. */
static void add_untagged_names(struct model_index *index, const struct model_settings *model)
{
	const struct slice tag = SLICE(":latest");
	const char *const names[] = {model->id, after_last_slash(model->id),
		model->from_wildcard ? model->deployments[0].upstream_model : ""};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		struct slice name = slice_of_string(names[i]);

		if (name.size > tag.size && slice_ends_with(name, tag))
			add_unless_reserved(index, model, slice_of(name.data, name.size - tag.size));
	}
}

static void add_public_name(struct model_index *index, const struct model_settings *model)
{
	if (!model->public_name)
		return;
	add(index, model, slice_of_string(model->public_name));
	index->has_patterns |= strchr(model->public_name, '*') != NULL;
}

static struct slice listed_name(const struct model_settings *model)
{
	return slice_of_string(model->public_name ? model->public_name : model->id);
}

static bool add_upstream_names(
	struct model_index *index, const struct model_settings *model, const struct deployment_settings *deployment)
{
	const char *const names[] = {deployment->upstream_model, deployment->bedrock.plain_model};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (names[i] &&
			!add_composed(index, model, index->settings->providers[deployment->provider].name, names[i]))
			return false;
	return true;
}

static bool add_all(struct model_index *index)
{
	const struct settings *s = index->settings;

	for (unsigned i = 0; i < s->model_count; i++)
		add(index, &s->models[i], slice_of_string(s->models[i].id));
	for (unsigned i = 0; i < s->model_count; i++)
		for (unsigned a = 0; a < s->models[i].aliases.count; a++)
			add(index, &s->models[i], slice_of_string(s->models[i].aliases.list[a]));
	for (unsigned i = 0; i < s->model_count; i++)
		add_public_name(index, &s->models[i]);
	for (unsigned i = 0; i < s->model_count; i++) {
		const struct model_settings *model = &s->models[i];

		for (unsigned d = 0; d < model->deployment_count; d++)
			if (!add_upstream_names(index, model, &model->deployments[d]))
				return false;
	}
	for (unsigned i = 0; i < s->model_count; i++)
		if (s->models[i].hosted && !add_composed(index, &s->models[i], "pr", slug_of(&s->models[i])))
			return false;
	for (unsigned i = 0; i < s->model_count; i++)
		add_plain_names(index, &s->models[i]);
	for (unsigned i = 0; i < s->model_count; i++)
		add_untagged_names(index, &s->models[i]);
	return true;
}

struct model_index *model_index_make(const struct settings *settings)
{
	static _Atomic uint32_t made_count;
	size_t name_count = 0, slot_count = 16;
	struct model_index *index;

	for (unsigned i = 0; i < settings->model_count; i++)
		name_count +=
			OWN_NAMES_MAX + settings->models[i].aliases.count + 2 * settings->models[i].deployment_count;
	while (slot_count < 2 * name_count)
		slot_count *= 2;
	index = calloc(1, sizeof(*index) + slot_count * sizeof(index->slots[0]));
	if (!index)
		return NULL;
	index->settings = settings;
	index->serial = ++made_count;
	index->slot_mask = slot_count - 1;
	if (!add_all(index)) {
		model_index_free(index);
		return NULL;
	}
	return index;
}

void model_index_free(struct model_index *index)
{
	if (!index)
		return;
	for (size_t i = 0; i <= index->slot_mask; i++)
		free(index->slots[i].owned);
	free(index);
}

/* The longest pattern wins. `auto` and hosted models are never meant, nor is a name too long for a model. */
static __attribute__((noinline)) const struct model_settings *find_by_pattern(
	const struct settings *settings, struct slice name)
{
	const struct model_settings *best = NULL;

	if (!name.size || name.size > MATCHED_BYTES_MAX || slice_equal(name, SLICE("auto")) ||
		slice_starts_with(name, SLICE("pr/")))
		return NULL;
	for (const struct model_settings *model = settings->models; model < settings->models + settings->model_count;
		model++)
		if (model->public_name && glob_match(model->public_name, name) &&
			(!best || strlen(model->public_name) > strlen(best->public_name)))
			best = model;
	return best;
}

static inline const struct model_settings *find_exactly(const struct model_index *index, struct slice name)
{
	size_t slot = XXH3_64bits(name.data, name.size) & index->slot_mask;

	for (; index->slots[slot].name.data; slot = (slot + 1) & index->slot_mask)
		if (slice_equal(index->slots[slot].name, name))
			return index->slots[slot].model;
	return NULL;
}

/* An unknown name is looked up again without the suffix [1m], for which no beta header is added. */
const struct model_settings *model_index_find(const struct model_index *index, struct slice name)
{
	const struct slice suffix = SLICE("[1m]"); /* Claude Code's mark for a context of a million tokens */
	const struct model_settings *model = find_exactly(index, name);

	if (!model && slice_ends_with(name, suffix)) {
		name.size -= suffix.size;
		model = find_exactly(index, name);
	}
	return model || !index->has_patterns ? model : find_by_pattern(index->settings, name);
}

const struct settings *model_index_settings(const struct model_index *index)
{
	return index->settings;
}

uint32_t model_index_serial(const struct model_index *index)
{
	return index->serial;
}

const char *model_short_name(const struct model_settings *model, unsigned place)
{
	if (model->public_name && place-- == 0)
		return model->public_name;
	if (place < model->aliases.count)
		return model->aliases.list[place];
	if (place == model->aliases.count)
		return after_last_slash(model->id);
	return place == model->aliases.count + 1 && model->from_wildcard ? model->deployments[0].upstream_model : NULL;
}

bool model_index_entry_reaches(const struct model_index *index, const char *entry, const struct model_settings *model)
{
	const char *name;

	if (!strpbrk(entry, "*?"))
		return model_index_find(index, slice_of_string(entry)) == model;
	for (unsigned i = 0; (name = model_short_name(model, i)); i++)
		if (glob_match(entry, slice_of_string(name)) && model_index_find(index, slice_of_string(name)) == model)
			return true;
	return false;
}

bool model_index_entry_covers(const struct model_index *index, const char *entry, const struct model_settings *model)
{
	const struct model_settings *named = model_index_find(index, slice_of_string(entry));
	const char *name;

	if (named && (named == model || strcmp(named->id, entry) == 0))
		return named == model;
	for (unsigned i = 0; (name = model_short_name(model, i)); i++)
		if (glob_match(entry, slice_of_string(name)))
			return true;
	return false;
}

/* Each letter that one has more than the other is an edit: most names need no closer look. */
static unsigned distance_within(const struct edit_pattern *wanted, struct slice name, unsigned most)
{
	unsigned size = (unsigned)(name.size < NEAREST_NAME_MAX ? name.size : NEAREST_NAME_MAX);

	if (size > wanted->size + most || wanted->size > size + most)
		return most + 1;
	return edit_pattern_distance(wanted, name);
}

/* Edits to the id, or to its last part, which is what people remember of it. More than `most` is only told as more. */
static unsigned distance_to(const struct edit_pattern *wanted, const struct model_settings *model, unsigned most)
{
	struct slice id = slice_of_string(model->id);
	const char *last_part = after_last_slash(model->id);
	unsigned whole = distance_within(wanted, id, most), last;

	if (last_part == model->id)
		return whole;
	last = distance_within(wanted, slice_after(id, (size_t)(last_part - model->id)), most);
	return whole < last ? whole : last;
}

bool model_index_suggest(
	const struct model_index *index, struct model_index_viewer viewer, struct slice name, struct text *text)
{
	const struct model_settings *near[SUGGESTED_MAX];
	struct edit_pattern wanted;
	unsigned distances[SUGGESTED_MAX], count = 0, worst = 1 + (unsigned)(name.size < 48 ? name.size : 48) / 3;

	edit_pattern_begin(&wanted, name);
	for (unsigned i = 0, compared = 0; i < index->settings->model_count && compared < COMPARED_MAX; i++) {
		const struct model_settings *model = &index->settings->models[i];
		unsigned distance, at = count < SUGGESTED_MAX ? count : SUGGESTED_MAX - 1;

		if (model->unlisted)
			continue;
		compared++;
		distance = distance_to(&wanted, model, worst);
		if (distance > worst || (count == SUGGESTED_MAX && distance >= distances[at]) ||
			!model_index_shows(index, viewer, model))
			continue;
		for (; at > 0 && distances[at - 1] > distance; at--) {
			near[at] = near[at - 1];
			distances[at] = distances[at - 1];
		}
		near[at] = model;
		distances[at] = distance;
		count += count < SUGGESTED_MAX;
	}
	for (unsigned i = 0; i < count; i++) {
		if (i)
			text_literal(text, ", ");
		text_json(text, slice_of_string(near[i]->id));
	}
	return count > 0;
}

/* Pico-USD a token as USD per million tokens. */
static void print_rate(struct text *text, const char *name, int64_t pusd)
{
	json_put_usd(text, name, pusd > 0 ? pusd * 1000 : 0);
}

static void print_piece(struct text *text, const char *name, int64_t nusd)
{
	if (nusd)
		json_put_usd(text, name, nusd > 0 ? nusd : 0);
}

/* The main rates, in the words and units of the configuration. */
static void print_price(const struct price_settings *price, struct text *text)
{
	json_put_object(text, "price");
	print_rate(text, "input", price->input_pusd);
	if (price->has_cached_input)
		print_rate(text, "cached_input", price->cached_input_pusd);
	if (price->has_cache_write)
		print_rate(text, "cache_write", price->cache_write_pusd);
	print_rate(text, "output", price->output_pusd);
	print_piece(text, "image", price->image_nusd);
	print_piece(text, "per_minute", price->per_minute_nusd);
	print_piece(text, "per_million_chars", price->per_million_chars_nusd);
	print_piece(text, "per_search", price->per_search_nusd);
	if (price->above_tokens) {
		json_put_object(text, "above");
		json_put_u64(text, "tokens", price->above_tokens);
		print_rate(text, "input", price->above_input_pusd);
		print_rate(text, "output", price->above_output_pusd);
		text_char(text, '}');
	}
	text_char(text, '}');
}

static void print_hosted(const struct model_settings *model, struct text *text)
{
	text_literal(text, ",\"hosted_name\":\"pr/");
	text_string(text, slug_of(model)); /* none of its characters needs an escape */
	text_append(text, "\",\"free_tokens_per_month\":", model->free_tokens_per_month);
}

void model_index_print_model(const struct model_index *index, const struct model_settings *model, uint64_t created_s,
	uint64_t wall_ns, struct text *text)
{
	const char *owner =
		model->deployment_count ? index->settings->providers[model->deployments[0].provider].name : "tollgate";

	text_char(text, '{');
	json_put_text(text, "id", listed_name(model));
	text_append(text, ",\"object\":\"model\",\"created\":", created_s);
	json_put_string(text, "owned_by", owner);
	if (model->context_window)
		json_put_u64(text, "context_window", model->context_window);
	if (model->max_output_tokens)
		json_put_u64(text, "max_output_tokens", model->max_output_tokens);
	if (model->capabilities.count)
		json_put_strings(text, "capabilities", model->capabilities.list, model->capabilities.count);
	if (model->price.known)
		print_price(price_at(deployment_price(model, model->deployments), wall_ns), text);
	if (model->hosted)
		print_hosted(model, text);
	text_char(text, '}');
}

bool model_index_shows(
	const struct model_index *index, struct model_index_viewer viewer, const struct model_settings *model)
{
	return lists_allow_model(index, viewer.routing, viewer.workspace, viewer.key, model);
}

static bool is_listed(const struct model_index *index, struct model_index_viewer viewer, const struct model_settings *model)
{
	return !model->unlisted && model_index_shows(index, viewer, model);
}

void model_index_print_list(const struct model_index *index, struct model_index_viewer viewer, uint64_t created_s,
	uint64_t wall_ns, struct text *text)
{
	text_literal(text, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; i < index->settings->model_count; i++) {
		const struct model_settings *model = &index->settings->models[i];

		if (is_listed(index, viewer, model))
			model_index_print_model(index, model, created_s, wall_ns, json_put(text, NULL));
	}
	text_literal(text, "]}");
}

static void print_known(struct text *text, const char *name, bool is_known, int64_t number, const char *exponent)
{
	if (!json_put_known(text, name, is_known))
		return;
	text_i64(text, number);
	text_string(text, exponent);
}

/* Clients look a model up by either of its two names, so the second is not the provider's. */
static void print_info(const struct model_settings *model, uint64_t wall_ns, struct text *text)
{
	const struct price_settings *price = price_at(deployment_price(model, model->deployments), wall_ns);
	const char *per_token = "e-12"; /* prices are in pico-USD */
	bool chats = dialect_model_lists(model, "chat");

	text_char(text, '{');
	json_put_text(text, "model_name", listed_name(model));
	json_put_object(text, "litellm_params");
	json_put_text(text, "model", listed_name(model));
	text_literal(text, "},\"model_info\":{");
	json_put_string(text, "id", model->id);
	if (json_put_known(text, "mode", chats || dialect_model_lists(model, "embeddings")))
		text_string(text, chats ? "\"chat\"" : "\"embedding\"");
	print_known(text, "max_input_tokens", model->context_window, model->context_window, "");
	print_known(text, "max_output_tokens", model->max_output_tokens, model->max_output_tokens, "");
	print_known(text, "max_tokens", model->max_output_tokens, model->max_output_tokens, "");
	print_known(text, "input_cost_per_token", model->price.known, price->input_pusd, per_token);
	print_known(text, "output_cost_per_token", model->price.known, price->output_pusd, per_token);
	print_known(text, "cache_read_input_token_cost", price->has_cached_input, price->cached_input_pusd, per_token);
	print_known(text, "cache_creation_input_token_cost", price->has_cache_write, price->cache_write_pusd, per_token);
	json_put_bool(text, "supports_function_calling", dialect_model_lists(model, "tools"));
	json_put_bool(text, "supports_vision", dialect_model_lists(model, "vision"));
	json_put_bool(text, "supports_reasoning", dialect_model_lists(model, "reasoning"));
	json_put_bool(text, "supports_prompt_caching", price->has_cached_input);
	text_literal(text, "}}");
}

void model_index_print_infos(
	const struct model_index *index, struct model_index_viewer viewer, uint64_t wall_ns, struct text *text)
{
	text_literal(text, "{\"data\":[");
	for (unsigned i = 0; i < index->settings->model_count; i++)
		if (is_listed(index, viewer, &index->settings->models[i]))
			print_info(&index->settings->models[i], wall_ns, json_put(text, NULL));
	text_literal(text, "]}");
}

void model_index_print_messages_model(const struct model_settings *model, uint64_t created_s, struct text *text)
{
	text_append(text, "{\"type\":\"model\",\"id\":", QUOTED(listed_name(model)));
	json_put_text(text, "display_name", listed_name(model));
	json_put_time(text, "created_at", created_s * NS_PER_S);
	print_known(text, "max_input_tokens", model->context_window, model->context_window, "");
	print_known(text, "max_tokens", model->max_output_tokens, model->max_output_tokens, "");
	text_char(text, '}');
}

/* Of the settings' models, those of a page: from `begin` on, below `end`, as many as are shown and wanted. */
struct range {
	unsigned begin, end;
	bool more; /* beyond it, in the direction that was asked for */
};

static struct range page_range(
	const struct model_index *index, struct model_index_viewer viewer, const struct model_index_page *page)
{
	const struct model_settings *models = index->settings->models;
	struct range range = {.begin = page->after ? (unsigned)(page->after - models) + 1 : 0,
		.end = page->before ? (unsigned)(page->before - models) : index->settings->model_count};
	bool backwards = page->before && !page->after;
	unsigned shown = 0;

	for (unsigned n = 0; range.begin + n < range.end; n++) {
		unsigned i = backwards ? range.end - 1 - n : range.begin + n;

		if (!is_listed(index, viewer, &models[i]) || shown++ < page->limit)
			continue;
		range.more = true;
		if (backwards)
			range.begin = i + 1;
		else
			range.end = i;
		break;
	}
	return range;
}

void model_index_print_messages_list(const struct model_index *index, struct model_index_viewer viewer,
	uint64_t created_s, const struct model_index_page *page, struct text *text)
{
	struct range range = page_range(index, viewer, page);
	const struct model_settings *first = NULL, *last = NULL;

	text_literal(text, "{\"data\":[");
	for (unsigned i = range.begin; i < range.end; i++) {
		const struct model_settings *model = &index->settings->models[i];

		if (!is_listed(index, viewer, model))
			continue;
		first = first ? first : model;
		last = model;
		model_index_print_messages_model(model, created_s, json_put(text, NULL));
	}
	text_string(text, range.more ? "],\"has_more\":true,\"first_id\":" : "],\"has_more\":false,\"first_id\":");
	text_json_or_null(text, first ? listed_name(first) : SLICE_NONE);
	json_put_text_or_null(text, "last_id", last ? listed_name(last) : SLICE_NONE);
	text_char(text, '}');
}

void model_index_print_gemini_model(const struct model_settings *model, struct text *text)
{
	text_literal(text, "{\"name\":\"models/");
	text_json_unquoted(text, listed_name(model));
	text_char(text, '"');
	json_put_text(text, "displayName", listed_name(model));
	if (model->context_window)
		json_put_u64(text, "inputTokenLimit", model->context_window);
	if (model->max_output_tokens)
		json_put_u64(text, "outputTokenLimit", model->max_output_tokens);
	text_literal(text, ",\"supportedGenerationMethods\":[");
	if (dialect_model_lists(model, "chat"))
		text_literal(text, "\"generateContent\",\"countTokens\"");
	if (dialect_model_lists(model, "embeddings"))
		text_literal(json_put(text, NULL), "\"embedContent\"");
	text_literal(text, "]}");
}

void model_index_print_gemini_list(const struct model_index *index, struct model_index_viewer viewer,
	const struct model_index_page *page, struct text *text)
{
	struct range range = page_range(index, viewer, page);
	const struct model_settings *last = NULL;

	text_literal(text, "{\"models\":[");
	for (unsigned i = range.begin; i < range.end; i++) {
		if (!is_listed(index, viewer, &index->settings->models[i]))
			continue;
		last = &index->settings->models[i];
		model_index_print_gemini_model(last, json_put(text, NULL));
	}
	text_char(text, ']');
	if (range.more && last)
		json_put_text(text, "nextPageToken", listed_name(last));
	text_char(text, '}');
}
