/* What a call used, as Anthropic reports it: the sums, and the iterations that are billed beside or in place of them.
 */
#include "proto/llm/anthropic/anthropic.h"

#include "proto/llm/openai/openai.h"

#include <errno.h>
#include <string.h>

enum { ITEMS_MAX = 256, REFUSALS_MAX = 32 };

#define UNTOLD UINT64_MAX

/* ---- the sums ---- */

static void read_way(struct slice key, struct slice word, uint64_t raw[static ANTHROPIC_FIGURES])
{
	struct way way = way_unpack(raw[ANTHROPIC_WAY]);

	if (slice_equal(key, SLICE("service_tier")))
		way.tier = way_tier_of(word);
	else if (slice_equal(key, SLICE("speed")))
		way.speed = way_speed_of(word);
	else if (slice_equal(key, SLICE("inference_geo")))
		way.place = way_place_of(word);
	raw[ANTHROPIC_WAY] = way_pack(way);
}

/* OpenAI counts what was cached among the prompt's tokens, Anthropic beside them. */
static struct usage usage_of(const uint64_t raw[static ANTHROPIC_FIGURES])
{
	struct usage usage = {
		.prompt_tokens = raw[ANTHROPIC_INPUT] + raw[ANTHROPIC_CACHE_WRITE] + raw[ANTHROPIC_CACHE_READ],
		.completion_tokens = raw[ANTHROPIC_OUTPUT],
		.cached_tokens = raw[ANTHROPIC_CACHE_READ],
		.cache_write_tokens = raw[ANTHROPIC_CACHE_WRITE],
		.web_searches = (uint32_t)raw[ANTHROPIC_WEB_SEARCHES],
		.way = way_unpack(raw[ANTHROPIC_WAY]),
		.unpriced = raw[ANTHROPIC_UNPRICED] != 0,
		.reasoning_tokens = raw[ANTHROPIC_THINKING] < raw[ANTHROPIC_OUTPUT] ? raw[ANTHROPIC_THINKING]
										    : raw[ANTHROPIC_OUTPUT]};

	if (raw[ANTHROPIC_CACHE_WRITE_1H] <= usage.cache_write_tokens)
		usage.cache_write_1h_tokens = (uint32_t)raw[ANTHROPIC_CACHE_WRITE_1H];
	usage.present = usage.prompt_tokens > 0;
	return usage.present ? usage : (struct usage){0};
}

/* Whether `iterations` adds anything. Most lists hold one message, which repeats the totals. */
static bool lists_more(const struct json_parser *p, json_ref iterations)
{
	json_ref first = chat_first(p, iterations);

	return first != JSON_NONE && (json_next(p, first) != JSON_NONE ||
					     !slice_equal(chat_member_text(p, first, SLICE("type")), SLICE("message")));
}

/* A report with an output that no model can have written says nothing of its prompt either. */
static bool is_absurd(const struct json_parser *p, json_ref object)
{
	json_ref output = json_member(p, object, SLICE("output_tokens"));
	uint64_t tokens;
	double number;

	return output != JSON_NONE && !openai_read_count(p, output, &tokens) && json_number(p, output, &number) &&
	       number > 0;
}

/*
 * Takes a report's counts in place of the earlier ones. A single count may fall to 0, as after a compaction. But some
 * servers write 0 for all that they do not repeat, so a prompt or an output of 0 says nothing, unless it has items.
 */
static void take_counts(
	const uint64_t told[static ANTHROPIC_WAY], bool itemized, uint64_t raw[static ANTHROPIC_FIGURES])
{
	enum {
		OF_PROMPT = 1 << ANTHROPIC_INPUT | 1 << ANTHROPIC_CACHE_WRITE | 1 << ANTHROPIC_CACHE_READ |
			    1 << ANTHROPIC_CACHE_WRITE_1H,
		OF_OUTPUT = 1 << ANTHROPIC_OUTPUT | 1 << ANTHROPIC_THINKING | 1 << ANTHROPIC_WEB_SEARCHES,
	};
	unsigned said = itemized ? OF_PROMPT | OF_OUTPUT : 0;

	for (unsigned i = 0; i < ANTHROPIC_WAY; i++)
		if (told[i] && told[i] != UNTOLD)
			said |= OF_PROMPT >> i & 1 ? OF_PROMPT : OF_OUTPUT;
	for (unsigned i = 0; i < ANTHROPIC_WAY; i++)
		if (said >> i & 1 && told[i] != UNTOLD)
			raw[i] = told[i];
}

struct usage anthropic_read_usage(const struct json_parser *p, json_ref object, uint64_t raw[static ANTHROPIC_FIGURES])
{
	static const struct {
		struct slice key, inner_key;
	} figures[] = {
		[ANTHROPIC_INPUT] = {.key = SLICE_INIT("input_tokens")},
		[ANTHROPIC_CACHE_WRITE] = {.key = SLICE_INIT("cache_creation_input_tokens")},
		[ANTHROPIC_CACHE_READ] = {.key = SLICE_INIT("cache_read_input_tokens")},
		[ANTHROPIC_OUTPUT] = {.key = SLICE_INIT("output_tokens")},
		[ANTHROPIC_THINKING] = {SLICE_INIT("output_tokens_details"), SLICE_INIT("thinking_tokens")},
		[ANTHROPIC_CACHE_WRITE_1H] = {SLICE_INIT("cache_creation"), SLICE_INIT("ephemeral_1h_input_tokens")},
		[ANTHROPIC_WEB_SEARCHES] = {SLICE_INIT("server_tool_use"), SLICE_INIT("web_search_requests")},
	};
	static const struct slice priced_cache_writes[] = {
		SLICE_INIT("ephemeral_5m_input_tokens"), SLICE_INIT("ephemeral_1h_input_tokens"), {0}};
	bool has_cost = false, itemized = false;
	uint64_t told[ANTHROPIC_WAY];
	struct usage usage;

	memset(told, 0xff, sizeof(told)); /* UNTOLD */
	if (is_absurd(p, object)) {
		memset(raw, 0, ANTHROPIC_WAY * sizeof(raw[0])); /* the counts of a stream's earlier reports */
		return (struct usage){0};
	}
	for (json_ref m = chat_first(p, object); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m), word = json_string(p, m);

		if (word.size)
			read_way(key, word, raw);
		else if (slice_equal(key, SLICE("cache_creation")))
			raw[ANTHROPIC_UNPRICED] |= openai_counts_others(p, m, priced_cache_writes);
		else if (slice_equal(key, SLICE("iterations")))
			itemized = lists_more(p, m);
		else if (slice_equal(key, SLICE("cost")))
			has_cost = true;
		for (size_t i = 0; i < countof(figures); i++)
			if (slice_equal(key, figures[i].key))
				(void)openai_read_count(p,
					figures[i].inner_key.data ? json_member(p, m, figures[i].inner_key) : m,
					&told[i]);
	}
	take_counts(told, itemized, raw);
	usage = usage_of(raw);
	usage.itemized = itemized;
	if (has_cost)
		openai_read_cost(p, object, &usage);
	return usage;
}

/* Anthropic bills a container by the hour, which no response tells. Beside a web search it is free. */
void anthropic_note_container(const struct json_parser *p, json_ref holder, struct usage *usage)
{
	usage->unpriced |= !usage->web_searches && chat_given(p, json_member(p, holder, SLICE("container")));
}

/* ---- refusals and iterations ---- */

/* A model that declines before any output is billed only in some categories. One that is not known is billed here. */
bool anthropic_is_free_refusal(const struct json_parser *p, json_ref trigger)
{
	static const struct slice categories[] = {
		SLICE_INIT("cyber"), SLICE_INIT("cryptanalysis"), SLICE_INIT("general_harms")};
	json_ref category = json_member(p, trigger, SLICE("category"));

	if (category == JSON_NONE)
		return false;
	return slices_contain(categories, countof(categories), json_string(p, category)) ||
	       json_type(p, category) == JSON_NULL;
}

static bool ends_in_free_refusal(const struct json_parser *p, json_ref holder)
{
	return slice_equal(chat_member_text(p, holder, SLICE("stop_reason")), SLICE("refusal")) &&
	       anthropic_is_free_refusal(p, json_member(p, holder, SLICE("stop_details")));
}

void anthropic_note_refusal(const struct json_parser *p, json_ref holder, struct usage *usage)
{
	usage->waived = !usage->completion_tokens && ends_in_free_refusal(p, holder);
}

/* A `fallback` block stands where one model declined and the next took over. */
static void note_refusal(const struct json_parser *p, json_ref block, struct usage_items *items)
{
	if (!slice_equal(chat_member_text(p, block, SLICE("type")), SLICE("fallback")) ||
		items->refusal_count == REFUSALS_MAX)
		return;
	if (anthropic_is_free_refusal(p, json_member(p, block, SLICE("trigger"))))
		items->free_refusals |= 1u << items->refusal_count;
	items->refusal_count++;
}

/* Waives the items of free refusals. The refusals belong to the answering models, in their order. */
static void waive_refusals(struct usage_items *items, bool last_is_free)
{
	struct usage_item *before = NULL;
	uint32_t free_refusals = items->free_refusals;
	uint64_t output_tokens = 0; /* of the model of `before` */

	for (struct usage_item *item = items->list; item < items->list + items->count; item++) {
		if (item->kind != USAGE_ITEM_ANSWER)
			continue;
		if (before && !slice_equal(before->model, item->model)) {
			before->usage.waived = free_refusals & 1 && !output_tokens;
			free_refusals >>= 1;
			output_tokens = 0;
		}
		output_tokens += item->usage.completion_tokens;
		before = item;
	}
	if (before)
		before->usage.waived = last_is_free && !output_tokens;
}

static bool read_kind(struct slice type, enum usage_item_kind *kind)
{
	static const struct {
		struct slice type;
		enum usage_item_kind kind;
	} kinds[] = {
		{SLICE_INIT("message"), USAGE_ITEM_ANSWER},
		{SLICE_INIT("fallback_message"), USAGE_ITEM_ANSWER},
		{SLICE_INIT("compaction"), USAGE_ITEM_COMPACTION},
		{SLICE_INIT("advisor_message"), USAGE_ITEM_ADVICE},
	};

	for (size_t i = 0; i < countof(kinds); i++) {
		if (slice_equal(type, kinds[i].type)) {
			*kind = kinds[i].kind;
			return true;
		}
	}
	return false;
}

static int add_item(const struct json_parser *p, json_ref entry, struct arena *arena, struct usage_items *items)
{
	struct slice model = chat_member_text(p, entry, SLICE("model"));
	uint64_t raw[ANTHROPIC_FIGURES] = {0};
	struct usage_item item = {.model = SLICE("")};

	if (items->count == ITEMS_MAX || is_absurd(p, entry) ||
		!read_kind(chat_member_text(p, entry, SLICE("type")), &item.kind)) {
		items->incomplete = true;
		return 0;
	}
	if (model.size)
		item.model = arena_copy(arena, model);
	item.usage = anthropic_read_usage(p, entry, raw);
	item.usage.completion_tokens = raw[ANTHROPIC_OUTPUT]; /* also without a prompt */
	items->list[items->count++] = item;
	return item.model.data ? 0 : -ENOMEM;
}

static int read_iterations(const struct json_parser *p, json_ref list, struct arena *arena, struct usage_items *items)
{
	uint32_t count = json_count(p, list);
	int err = 0;

	items->count = 0;
	items->list = arena_alloc(arena, (count < ITEMS_MAX ? count : ITEMS_MAX) * sizeof(*items->list));
	if (!items->list)
		return -ENOMEM;
	for (json_ref entry = json_first(p, list); entry != JSON_NONE && !err; entry = json_next(p, entry))
		err = add_item(p, entry, arena, items);
	waive_refusals(items, ends_in_free_refusal(p, 0) || ends_in_free_refusal(p, json_member(p, 0, SLICE("delta"))));
	return err;
}

int anthropic_read_items(const struct json_parser *p, struct arena *arena, struct usage_items *items)
{
	json_ref list = json_member(p, json_member(p, 0, SLICE("usage")), SLICE("iterations"));

	note_refusal(p, json_member(p, 0, SLICE("content_block")), items);
	for (json_ref b = chat_first(p, json_member(p, 0, SLICE("content"))); b != JSON_NONE; b = json_next(p, b))
		note_refusal(p, b, items);
	return chat_first(p, list) == JSON_NONE ? 0 : read_iterations(p, list, arena, items);
}
