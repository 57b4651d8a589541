#include "route/routing/deployments/model_listing.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/nearest.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/allowed.h"
#include "route/metering/money/price.h"

#include <ctype.h>
#include <stdlib.h>

enum {
	SUGGESTED_MAX = 3,
	COMPARED_MAX = 512, /* models that a wrong name is compared with: some 50 us at worst */
};

static struct slice listed_name(const struct model_settings *model)
{
	return slice_of_string(model->public_name ? model->public_name : model->id);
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
	const char *last_part = model_name_unprefixed(model->id);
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
	for (unsigned i = 0, compared = 0; i < model_index_settings(index)->model_count && compared < COMPARED_MAX; i++) {
		const struct model_settings *model = &model_index_settings(index)->models[i];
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
	text_string(text, model_slug(model)); /* none of its characters needs an escape */
	text_append(text, "\",\"free_tokens_per_month\":", model->free_tokens_per_month);
}

void model_index_print_model(const struct model_index *index, const struct model_settings *model, uint64_t created_s,
	uint64_t wall_ns, struct text *text)
{
	const char *owner =
		model->deployment_count ? model_index_settings(index)->providers[model->deployments[0].provider].name : "tollgate";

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
	for (unsigned i = 0; i < model_index_settings(index)->model_count; i++) {
		const struct model_settings *model = &model_index_settings(index)->models[i];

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
	for (unsigned i = 0; i < model_index_settings(index)->model_count; i++)
		if (is_listed(index, viewer, &model_index_settings(index)->models[i]))
			print_info(&model_index_settings(index)->models[i], wall_ns, json_put(text, NULL));
	text_literal(text, "]}");
}

const char *model_index_plain_name(const struct model_index *index, const struct model_settings *model)
{
	const char *plain = model_name_unprefixed(model->id);

	if (model->public_name)
		return model->public_name;
	return model_index_find(index, slice_of_string(plain)) == model ? plain : model->id;
}

unsigned model_name_version(const char *name)
{
	constexpr unsigned long PART = 100;
	char *end;
	const unsigned long major = strtoul(name + strcspn(name, "0123456789"), &end, 10);
	const unsigned long minor = (*end == '-' || *end == '.') && isdigit((unsigned char)end[1]) ? strtoul(end + 1, nullptr, 10) : 0;

	return major < PART ? (unsigned)(major * PART + (minor < PART ? minor : 0)) : 0;
}

/* Claude Code takes an id for Claude's only without a prefix. */
static struct slice messages_name(const struct model_index *index, const struct model_settings *model)
{
	const struct slice plain = slice_of_string(model_index_plain_name(index, model));

	return slice_starts_with(plain, SLICE("claude-")) ? plain : listed_name(model);
}

/* Claude Code takes the entries after Opus 4.6 for its own built-in ones, and chooses none of them. */
static int place_for_messages(const struct model_settings *model)
{
	const char *claude = strstr(model->public_name ? model->public_name : model->id, "claude-");

	if (!claude)
		return 0;
	return slice_starts_with(slice_of_string(claude), SLICE("claude-opus-4-6")) ? 1 : -(int)model_name_version(claude);
}

static int compare_for_messages(const void *a, const void *b)
{
	const struct model_settings *one = *(const struct model_settings *const *)a,
				    *other = *(const struct model_settings *const *)b;
	const int difference = place_for_messages(one) - place_for_messages(other);

	return difference ? difference : (int)(one - other);
}

void model_index_order_for_messages(const struct model_index *index, const struct model_settings **order)
{
	const struct settings *settings = model_index_settings(index);

	for (unsigned i = 0; i < settings->model_count; i++)
		order[i] = &settings->models[i];
	qsort((void *)order, settings->model_count, sizeof(*order), compare_for_messages);
}

void model_index_print_messages_model(
	const struct model_index *index, const struct model_settings *model, uint64_t created_s, struct text *text)
{
	const struct slice name = messages_name(index, model);

	text_append(text, "{\"type\":\"model\",\"id\":", QUOTED(name));
	json_put_text(text, "display_name", name);
	json_put_time(text, "created_at", created_s * NS_PER_S);
	print_known(text, "max_input_tokens", model->context_window, model->context_window, "");
	print_known(text, "max_tokens", model->max_output_tokens, model->max_output_tokens, "");
	text_char(text, '}');
}

/* Of the models in their order, those of a page: from `begin` on, below `end`, as many as are shown and wanted. */
struct range {
	unsigned begin, end;
	bool more; /* beyond it, in the direction that was asked for */
};

static const struct model_settings *model_at(
	const struct model_index *index, const struct model_index_page *page, unsigned place)
{
	return page->order ? page->order[place] : &model_index_settings(index)->models[place];
}

static unsigned place_of(
	const struct model_index *index, const struct model_index_page *page, const struct model_settings *model)
{
	unsigned place = 0;

	while (model_at(index, page, place) != model)
		place++;
	return place;
}

static struct range page_range(
	const struct model_index *index, struct model_index_viewer viewer, const struct model_index_page *page)
{
	struct range range = {.begin = page->after ? place_of(index, page, page->after) + 1 : 0,
		.end = page->before ? place_of(index, page, page->before) : model_index_settings(index)->model_count};
	bool backwards = page->before && !page->after;
	unsigned shown = 0;

	for (unsigned n = 0; range.begin + n < range.end; n++) {
		unsigned i = backwards ? range.end - 1 - n : range.begin + n;

		if (!is_listed(index, viewer, model_at(index, page, i)) || shown++ < page->limit)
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
		const struct model_settings *model = model_at(index, page, i);

		if (!is_listed(index, viewer, model))
			continue;
		first = first ? first : model;
		last = model;
		model_index_print_messages_model(index, model, created_s, json_put(text, NULL));
	}
	text_string(text, range.more ? "],\"has_more\":true,\"first_id\":" : "],\"has_more\":false,\"first_id\":");
	text_json_or_null(text, first ? messages_name(index, first) : SLICE_NONE);
	json_put_text_or_null(text, "last_id", last ? messages_name(index, last) : SLICE_NONE);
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
		if (!is_listed(index, viewer, &model_index_settings(index)->models[i]))
			continue;
		last = &model_index_settings(index)->models[i];
		model_index_print_gemini_model(last, json_put(text, NULL));
	}
	text_char(text, ']');
	if (range.more && last)
		json_put_text(text, "nextPageToken", listed_name(last));
	text_char(text, '}');
}
