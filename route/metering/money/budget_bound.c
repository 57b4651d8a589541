/*
 * Upper bounds of prompts: see budget_bound.h.
 *
 * Images raise a prompt's bound no further than to the context window. A file, an earlier response's audio, a remote
 * URL of audio or video, or a resumption token counts as the whole window, once for the whole prompt. If the window is
 * unknown, an exact limit needs a count or unbounded_reserve_usd. Rates for longer cache writes and audio apply only if
 * the request uses them.
 */
#include "route/metering/money/budget_bound.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/chat/media_type.h"
#include "proto/llm/chat/usage.h"
#include "proto/llm/known/parts.h"
#include "proto/llm/known/tools.h"

#include <sys/param.h>

enum {
	MESSAGE_TOKENS = 16, /* around each message: roles and separators, and the priming of the answer */
	TOOLS_TOKENS = 1024, /* the preamble that providers add when there are tools: Anthropic 313..804 */
	TOOL_SET_BYTES = 16384, /* allowed for the definitions that a provider writes for a set of its tools */
	TRIGGER_BYTES = 512, /* allowed for the words that ask for a summary */
	USUAL_PART_TOKENS = 1000, /* of an image or a file */
	RESULT_DEPTH = 2,    /* parts within a tool's result */
};

static bool is_given(const struct json_parser *json, json_ref object, struct slice key)
{
	return chat_given(json, json_member(json, object, key));
}

static void leave_out(const struct json_parser *json, json_ref part, struct prompt_bound *bound)
{
	uint64_t size = json_raw(json, part).size;

	bound->bytes -= size < bound->bytes ? size : bound->bytes;
}

/* Base64 has no colon. */
static bool is_address(struct slice text)
{
	return text.size && !slice_starts_with(text, SLICE("data:")) && memchr(text.data, ':', text.size);
}

/* Only the context window bounds a file, whether it is sent, named or fetched. */
static void read_file(const struct json_parser *json, json_ref part, struct prompt_bound *bound)
{
	json_ref source = json_member(json, part, SLICE("source")), file = json_member(json, part, SLICE("file"));
	struct slice kind = chat_member_text(json, source, SLICE("type"));
	struct slice document = chat_member_text(json, part, SLICE("document_url"));

	if (slice_equal(kind, SLICE("text")) || slice_equal(kind, SLICE("content")))
		return; /* its bytes are its text */
	if (is_given(json, part, SLICE("file_id")) || is_given(json, file, SLICE("file_id")) ||
		slice_equal(kind, SLICE("file")))
		bound->named_file = SLICE("file_id");
	if (is_given(json, part, SLICE("file_url")) || slice_equal(kind, SLICE("url"))) {
		bound->named_file = SLICE("file_url");
		bound->may_vary = true;
	} else if (document.data && !slice_starts_with(document, SLICE("data:"))) {
		bound->named_file = SLICE("document_url");
		bound->may_vary = true;
	}
	bound->may_vary |= is_address(chat_member_text(json, file, SLICE("file_data"))) ||
			   is_address(chat_member_text(json, part, SLICE("file_data")));
	leave_out(json, part, bound);
	bound->files++;
}

/* The URL stands in a member that is named like the part's type, in an object of that name, or in `source`. */
static struct slice url_of(const struct json_parser *json, json_ref part, struct slice name)
{
	struct slice url = chat_member_text(json, part, name);

	if (!url.data)
		url = chat_member_text(json, json_member(json, part, name), SLICE("url"));
	return url.data ? url : chat_member_text(json, json_member(json, part, SLICE("source")), SLICE("url"));
}

static bool is_surely_image(const struct json_parser *json, json_ref part)
{
	struct slice url = url_of(json, part, SLICE("image_url"));
	struct slice type = chat_member_text(json, json_member(json, part, SLICE("source")), SLICE("media_type"));

	if (url.data)
		type = slice_starts_with(url, SLICE("data:")) ? slice_after(url, strlen("data:"))
							      : media_type_of_url(url);
	return slice_starts_with(type, SLICE("image/"));
}

static void read_parts(const struct json_parser *json, json_ref parts, unsigned depth, struct prompt_bound *bound);

static void read_part(const struct json_parser *json, json_ref part, unsigned depth, struct prompt_bound *bound)
{
	struct slice type = chat_member_text(json, part, SLICE("type"));

	if (slice_equal(type, SLICE("input_audio")) && is_address(chat_member_text(json, part, type)))
		bound->unbounded = SLICE("input_audio"); /* Mistral fetches it */
	if (slice_equal(type, SLICE("input_audio")))
		bound->recording_bytes += json_raw(json, part).size;
	switch (part_role_of(type)) {
	case PART_IMAGE:
		leave_out(json, part, bound);
		bound->images++;
		bound->has_unsure_image |= !is_surely_image(json, part);
		bound->may_vary |= is_address(url_of(json, part, SLICE("image_url")));
		return;
	case PART_RECORDING:
		bound->files += !slice_starts_with(url_of(json, part, type), SLICE("data:"));
		bound->may_vary |= is_address(url_of(json, part, type));
		bound->has_recording = true;
		bound->recording_bytes += json_raw(json, part).size;
		return;
	case PART_FILE:
		read_file(json, part, bound);
		return;
	case PART_TOOLS:
		bound->has_tools = true;
		return;
	case PART_REFERENCE:
	case PART_TRIGGER:
	case PART_PLAIN:
		break;
	}
	if (depth > 0)
		read_parts(json, json_member(json, part, SLICE("content")), depth - 1, bound);
}

/* A list of parts, or a single one as a screenshot is. */
static void read_parts(const struct json_parser *json, json_ref parts, unsigned depth, struct prompt_bound *bound)
{
	enum json_type type = parts == JSON_NONE ? JSON_NULL : json_type(json, parts);

	if (type == JSON_OBJECT)
		read_part(json, parts, depth, bound);
	if (type != JSON_ARRAY)
		return;
	for (json_ref m = json_first(json, parts); m != JSON_NONE; m = json_next(json, m))
		read_part(json, m, depth, bound);
}

/* Messages, or what stands for them: items with parts. */
static void read_items(const struct json_parser *json, json_ref first, struct prompt_bound *bound)
{
	for (json_ref m = first; m != JSON_NONE; m = json_next(json, m)) {
		enum part_role role = part_role_of(chat_member_text(json, m, SLICE("type")));

		bound->messages++;
		bound->files += is_given(json, m, SLICE("audio")); /* an earlier answer's sound, named by its id */
		bound->has_tools |= role == PART_TOOLS;
		bound->bytes += role == PART_TRIGGER ? TRIGGER_BYTES : 0;
		read_parts(json, json_member(json, m, SLICE("content")), RESULT_DEPTH, bound);
		read_parts(json, json_member(json, m, SLICE("output")), RESULT_DEPTH, bound);
		if (role == PART_REFERENCE)
			bound->unbounded = SLICE("input");
	}
}

/* Gemini's parts say what they are by their members. A tool's result may have parts of its own. */
static void read_gemini_parts(const struct json_parser *json, json_ref holder, struct prompt_bound *bound)
{
	for (json_ref part = chat_first(json, json_member(json, holder, SLICE("parts"))); part != JSON_NONE;
		part = json_next(json, part)) {
		const json_ref media[] = {
			json_member(json, part, SLICE("inlineData")), json_member(json, part, SLICE("fileData"))};

		for (size_t i = 0; i < sizeof(media) / sizeof(media[0]); i++) {
			bool is_image = slice_starts_with(chat_member_text(json, media[i], SLICE("mimeType")), SLICE("image/"));

			if (media[i] == JSON_NONE)
				continue;
			leave_out(json, media[i], bound);
			bound->images += is_image;
			bound->files += !is_image;
			bound->has_recording |= !is_image;
		}
		bound->may_vary |= media[1] != JSON_NONE;
		if (media[1] != JSON_NONE) /* Google goes by what it fetches, such as a film at YouTube */
			bound->has_unsure_image |= !slice_starts_with(
				media_type_of_url(chat_member_text(json, media[1], SLICE("fileUri"))), SLICE("image/"));
		read_gemini_parts(json, json_member(json, part, SLICE("functionResponse")), bound);
	}
}

static void read_contents(const struct json_parser *json, json_ref first, struct prompt_bound *bound)
{
	for (json_ref content = first; content != JSON_NONE; content = json_next(json, content)) {
		bound->messages++;
		read_gemini_parts(json, content, bound);
	}
}

static bool is_deferred(const struct json_parser *json, json_ref tool)
{
	return chat_is_true(json, json_member(json, tool, SLICE("defer_loading")));
}

/* Its description reaches the model with one of its tools, which may be deferred. */
static void read_namespace(void *context, const struct json_parser *json, json_ref group)
{
	struct prompt_bound *bound = context;

	bound->unloaded_bytes += is_deferred(json, group) ? json_raw(json, group).size
							  : chat_member_json(json, group, SLICE("description")).size;
}

/* Tools that the caller runs send back what the caller sends; what a provider runs reads what it likes. */
static void read_tool(void *context, const struct json_parser *json, json_ref tool)
{
	struct prompt_bound *bound = context;
	enum tool_runner runner = tool_runner_of(json, tool);

	bound->has_provider_tool |= runner == TOOL_PROVIDER;
	bound->has_advisor |= runner == TOOL_ADVISOR;
	if (is_deferred(json, tool))
		bound->unloaded_bytes += json_raw(json, tool).size;
	if (runner != TOOL_CALLER_SET)
		return;
	bound->bytes += TOOL_SET_BYTES;
	bound->unloaded_bytes += TOOL_SET_BYTES;
}

enum member_use {
	USE_ITEMS,
	USE_CONTENTS,
	USE_TOOLS,
	USE_PREDICTION,
	USE_TIER,
	USE_SPEED,
	USE_PLACE,
	USE_CACHE_OPTIONS,
	USE_RESUMPTION, /* its token stands for the sealed end of a turn, which is as large as a file may be */
	USE_CONTINUATION, /* its token stands for all that was written, whatever limit this request names */
	USE_TRUNCATION, /* unless it is "disabled" */
	USE_UNBOUNDED,
	USE_UNBOUNDED_LIST, /* unless it is empty */
	USE_UNBOUNDED_ID,   /* if it has an `id`: a template that the provider keeps */
};

static const struct member {
	struct slice name;
	enum member_use use;
	uint32_t foreign_apis; /* a bit for each API that lacks it. There it must not hide what the provider reads. */
} members[] = {
	{SLICE_INIT("messages"), USE_ITEMS, 0},
	{SLICE_INIT("input"), USE_ITEMS, 0},
	{SLICE_INIT("tools"), USE_TOOLS, 0},
	{SLICE_INIT("functions"), USE_TOOLS, 0},
	{SLICE_INIT("prediction"), USE_PREDICTION, 0},
	{SLICE_INIT("service_tier"), USE_TIER, 1u << API_GEMINI},
	{SLICE_INIT("serviceTier"), USE_TIER, ~(1u << API_GEMINI)},
	{SLICE_INIT("speed"), USE_SPEED, ~(1u << API_MESSAGES)},
	{SLICE_INIT("inference_geo"), USE_PLACE, ~(1u << API_MESSAGES)},
	{SLICE_INIT("prompt_cache_options"), USE_CACHE_OPTIONS, 0},
	{SLICE_INIT("resumption"), USE_RESUMPTION, 0},
	{SLICE_INIT("truncation"), USE_TRUNCATION, 0},
	{SLICE_INIT("transforms"), USE_TRUNCATION, 0},
	{SLICE_INIT("conversation"), USE_UNBOUNDED, 0},
	{SLICE_INIT("previous_response_id"), USE_UNBOUNDED, 0},
	{SLICE_INIT("container"), USE_UNBOUNDED, 0},
	{SLICE_INIT("web_search_options"), USE_UNBOUNDED, 0},
	{SLICE_INIT("mcp_servers"), USE_UNBOUNDED_LIST, 0},
	{SLICE_INIT("prompt"), USE_UNBOUNDED_ID, 0},
	{SLICE_INIT("contents"), USE_CONTENTS, 0},
	{SLICE_INIT("systemInstruction"), USE_CONTENTS, 0},
	{SLICE_INIT("cachedContent"), USE_UNBOUNDED, 0},
	{SLICE_INIT("continuationToken"), USE_CONTINUATION, 0},
};

static json_ref first_of_list(const struct json_parser *json, json_ref value)
{
	return json_type(json, value) == JSON_ARRAY ? json_first(json, value) : JSON_NONE;
}

static uint8_t cache_time_of(struct slice ttl)
{
	if (!ttl.size || slice_equal(ttl, SLICE("30m")))
		return CACHE_TIME_USUAL;
	return slice_equal(ttl, SLICE("12h")) ? CACHE_TIME_12H : CACHE_TIME_UNKNOWN;
}

/* A value that is no string stands for a name that has no price. */
static struct slice way_name_in(const struct json_parser *json, json_ref value)
{
	return json_type(json, value) == JSON_STRING ? json_string(json, value) : json_raw(json, value);
}

/* NULL: it says nothing about the bound. */
static const struct member *find_member(struct slice name)
{
	for (const struct member *m = members; m < members + sizeof(members) / sizeof(members[0]); m++)
		if (name.size == m->name.size && name.data[0] == m->name.data[0] && slice_equal(name, m->name))
			return m;
	return NULL;
}

static void read_member(
	const struct json_parser *json, const struct member *member, json_ref value, struct prompt_bound *bound)
{
	switch (member->use) {
	case USE_ITEMS:
		read_items(json, first_of_list(json, value), bound);
		break;
	case USE_CONTENTS:
		read_gemini_parts(json, value, bound); /* the system instruction is a lone content */
		read_contents(json, first_of_list(json, value), bound);
		break;
	case USE_TOOLS:
		bound->has_tools |= json_count(json, value) > 0;
		break;
	case USE_PREDICTION:
		bound->prediction_bytes = json_count(json, value) ? json_raw(json, value).size : 0;
		break;
	case USE_TIER:
		bound->way.tier = way_tier_of(way_name_in(json, value));
		break;
	case USE_SPEED:
		bound->way.speed = way_speed_of(way_name_in(json, value));
		break;
	case USE_PLACE:
		bound->way.place = way_place_of(way_name_in(json, value));
		break;
	case USE_CACHE_OPTIONS:
		bound->cache_time = cache_time_of(chat_member_text(json, value, SLICE("ttl")));
		break;
	case USE_RESUMPTION:
		bound->files += is_given(json, value, SLICE("token"));
		bound->may_vary |= is_given(json, value, SLICE("token"));
		break;
	case USE_CONTINUATION:
		bound->files++;
		bound->may_vary = true;
		break;
	case USE_TRUNCATION:
		bound->may_vary |= !slice_equal(json_raw(json, value), SLICE("\"disabled\""));
		break;
	case USE_UNBOUNDED:
		bound->unbounded = member->name;
		break;
	case USE_UNBOUNDED_LIST:
		if (json_count(json, value))
			bound->unbounded = member->name;
		break;
	case USE_UNBOUNDED_ID:
		if (is_given(json, value, SLICE("id")))
			bound->unbounded = member->name;
		break;
	}
}

void prompt_bound_read(const struct json_parser *json, enum api api, size_t body_bytes, struct prompt_bound *bound)
{
	*bound = (struct prompt_bound){.bytes = body_bytes, .messages = 1, .prompts = 1};
	for (json_ref value = json_first(json, 0); value != JSON_NONE; value = json_next(json, value)) {
		const struct member *member = find_member(json_key(json, value));

		if (member && !(member->foreign_apis & 1u << api) && json_type(json, value) != JSON_NULL)
			read_member(json, member, value, bound);
	}
	if (bound->has_tools)
		tools_walk(&(struct tool_walk){json, read_tool, bound, read_namespace});
}

void prompt_bound_read_rest(const struct json_parser *json, json_ref messages, json_ref first, struct prompt_bound *bound)
{
	struct slice all, from;

	*bound = (struct prompt_bound){.prompts = 1};
	if (first == JSON_NONE)
		return;
	all = json_raw(json, messages);
	from = json_raw(json, first);
	bound->bytes = all.size - (size_t)(from.data - all.data);
	if (slice_equal(json_key(json, messages), SLICE("contents")))
		read_contents(json, first, bound);
	else
		read_items(json, first, bound);
}

uint64_t prompt_bound_estimate(const struct prompt_bound *bound)
{
	return howmany(bound->bytes, USAGE_BYTES_PER_TOKEN) + (bound->images + bound->files) * USUAL_PART_TOKENS;
}

bool prompt_bound_tokens(
	const struct prompt_bound *bound, const struct provider_kind *kind, uint32_t context_window, uint64_t *tokens)
{
	bool has_file = bound->files || (bound->has_unsure_image && kind->image_may_be_recording);
	uint64_t text_tokens = bound->bytes + bound->messages * MESSAGE_TOKENS + (bound->has_tools ? TOOLS_TOKENS : 0);
	uint64_t window_tokens = MAX(context_window, bound->asked_window) * bound->prompts;

	*tokens = text_tokens + bound->images * kind->image_tokens;
	if (bound->unbounded.data || (has_file && !context_window))
		return false;
	/* Only the window bounds a file. Text counts in full, since the real window may be larger than the known one. */
	if (context_window && (has_file || *tokens > window_tokens))
		*tokens = MAX(window_tokens, text_tokens);
	return true;
}
