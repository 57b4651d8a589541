/* What a response used: its own tokens, and what the tools that the provider runs cost beside them. */
#include "proto/llm/responses/responses.h"

#include "proto/llm/openai/media.h"

#include <sys/param.h>

enum { ITEMS_MAX = 16 };

/* A response repeats the tools of its request. JSON_NONE: it has none whose type begins so. */
static json_ref find_tool(const struct json_parser *p, json_ref response, struct slice type)
{
	json_ref tool = chat_first(p, json_member(p, response, SLICE("tools")));

	while (tool != JSON_NONE && !slice_starts_with(chat_member_text(p, tool, SLICE("type")), type))
		tool = json_next(p, tool);
	return tool;
}

bool responses_is_drawing(const struct json_parser *p, json_ref item)
{
	return chat_is_type(p, item, "image_generation_call") &&
	       !slice_equal(chat_member_text(p, item, SLICE("status")), SLICE("failed"));
}

/* A container is billed by its memory and its time, which no response tells. */
static bool has_uncounted_fee(const struct json_parser *p, json_ref item, struct slice type)
{
	if (slice_equal(type, SLICE("shell_call")))
		return chat_is_type(p, json_member(p, item, SLICE("environment")), "container_reference");
	return slice_equal(type, SLICE("code_interpreter_call"));
}

static bool counts_drawings(const struct json_parser *p, json_ref tool_usage)
{
	uint64_t tokens = 0;

	return openai_read_figure(p, json_member(p, tool_usage, SLICE("image_gen")), SLICE("output_tokens"), &tokens) &&
	       tokens;
}

/* Opening a page that a search found has no price. */
void responses_read_usage(const struct json_parser *p, json_ref response, struct usage *usage)
{
	uint32_t streamed = usage->web_searches, listed = 0; /* the end of a stream that failed may list none */
	json_ref tool_usage = json_member(p, response, SLICE("tool_usage"));
	json_ref searches = json_member(p, tool_usage, SLICE("web_search"));
	uint64_t billed = 0, file_searches = 0, streamed_files = usage->searches;

	openai_read_usage(p, json_member(p, response, SLICE("usage")), true, usage);
	usage->way.tier = way_tier_of(chat_member_text(p, response, SLICE("service_tier")));
	usage->itemized = counts_drawings(p, tool_usage);
	for (json_ref v = chat_first(p, json_member(p, response, SLICE("output"))); v != JSON_NONE;
		v = json_next(p, v)) {
		struct slice type = chat_member_text(p, v, SLICE("type"));

		if (!slice_ends_with(type, SLICE("_call")))
			continue;
		listed += slice_equal(type, SLICE("web_search_call")) && responses_is_search(p, v);
		file_searches += slice_equal(type, SLICE("file_search_call"));
		usage->unpriced |= has_uncounted_fee(p, v, type);
		usage->itemized |= responses_is_drawing(p, v);
	}
	usage->searches = (uint16_t)MIN(MAX(file_searches, streamed_files), UINT16_MAX);
	usage->web_searches = MAX(listed, streamed);
	/* One call may run several billed searches. A count of 0 leaves out discounted ones, which are not free. */
	if (openai_read_figure(p, searches, SLICE("num_requests"), &billed) && billed)
		usage->web_searches = (uint32_t)billed;
	usage->search_preview = usage->web_searches && find_tool(p, response, SLICE("web_search_preview")) != JSON_NONE;
}

/* ---- the image tool ---- */

/* Without details, all of the output is the image. */
static struct usage read_drawn_tokens(const struct json_parser *p, json_ref counts)
{
	json_ref cached_details = json_member(p, counts, SLICE("cached_tokens_details"));
	uint64_t given = 0, cached_given = 0, written = 0;
	struct usage usage = {.present = true};

	openai_read_figure(p, counts, SLICE("input_tokens"), &usage.prompt_tokens);
	openai_read_figure(p, counts, SLICE("output_tokens"), &usage.completion_tokens);
	openai_read_figure(p, counts, SLICE("cached_tokens"), &usage.cached_tokens);
	openai_read_figure(p, json_member(p, counts, SLICE("input_tokens_details")), SLICE("image_tokens"), &given);
	openai_read_figure(p, json_member(p, counts, SLICE("output_tokens_details")), SLICE("text_tokens"), &written);
	openai_read_figure(p, cached_details, SLICE("cached_image_tokens"), &cached_given);
	openai_set_media(&usage, (struct usage_medium){0},
		(struct usage_medium){(uint32_t)given, (uint32_t)cached_given,
			(uint32_t)(usage.completion_tokens - MIN(written, usage.completion_tokens))});
	return usage;
}

/*
 * An image is billed even if its stream breaks before the counts, or its provider sends none. Without counts, it is
 * estimated at 1,056 tokens for the qualities low and medium, and otherwise at 7,024.
 */
static void estimate_drawing(const struct json_parser *p, json_ref item, struct usage_items *items)
{
	static const char *const cheap[] = {"low", "medium", NULL};
	struct usage *usage = &items->list->usage;

	usage->images++;
	usage->completion_tokens += slice_is_among(chat_member_text(p, item, SLICE("quality")), cheap)
					    ? OPENAI_IMAGE_TOKENS_USUAL
					    : OPENAI_IMAGE_TOKENS_MAX;
	usage->image.completion_tokens = (uint32_t)MIN(usage->completion_tokens, UINT32_MAX);
	items->incomplete = true;
}

static int read_response(const struct json_parser *p, json_ref response, struct arena *arena, struct usage_items *items)
{
	struct slice model = chat_member_text(p, find_tool(p, response, SLICE("image_generation")), SLICE("model"));
	json_ref tool_usage = json_member(p, response, SLICE("tool_usage"));
	bool is_counted = counts_drawings(p, tool_usage);
	struct usage_item *drawings = items->list;

	drawings->model = model.size ? arena_copy(arena, model) : USAGE_DRAWING_MODEL;
	drawings->usage = read_drawn_tokens(p, json_member(p, tool_usage, SLICE("image_gen")));
	items->incomplete = false;
	for (json_ref v = chat_first(p, json_member(p, response, SLICE("output"))); v != JSON_NONE;
		v = json_next(p, v)) {
		json_ref author = json_member(p, v, SLICE("svg_usage"));

		if (is_counted)
			drawings->usage.images += responses_is_drawing(p, v);
		else if (responses_is_drawing(p, v))
			estimate_drawing(p, v, items);
		if (!chat_given(p, author))
			continue;
		if (items->count == ITEMS_MAX)
			items->incomplete = true;
		else if (openai_read_author(p, author, arena, &items->list[items->count++]) < 0)
			return -ENOMEM;
	}
	return drawings->model.data ? 0 : -ENOMEM;
}

/* The first item has all images, and the others are the authors of those in SVG. */
int responses_read_usage_items(const struct json_parser *p, struct arena *arena, struct usage_items *items)
{
	json_ref item = json_member(p, 0, SLICE("item")), response = json_member(p, 0, SLICE("response"));

	if (!items->list) {
		items->list = arena_alloc(arena, ITEMS_MAX * sizeof(*items->list));
		if (!items->list)
			return -ENOMEM;
		items->list[0] = (struct usage_item){.kind = USAGE_ITEM_DRAWING, .model = USAGE_DRAWING_MODEL};
	}
	items->count = 1;
	items->of_tools = true;
	if (item == JSON_NONE)
		return read_response(p, response == JSON_NONE ? 0 : response, arena, items);
	estimate_drawing(p, item, items);
	return 0;
}
