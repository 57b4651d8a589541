/* See invoke.h. It is written from what Anthropic's SDK, Claude Code and LiteLLM send, and from users' reports. */
#include "tools/mockllm/invoke.h"

#include "core/base64.h"
#include "proto/llm/bedrock/tests/event_writer.h"
#include "tools/mockllm/anthropic_betas.h"
#include "tools/mockllm/bedrock.h"
#include "tools/mockllm/rules.h"

#include <stdlib.h>

#define BLOCKS "messages.*.content.*"
#define WITHOUT_CACHE "claude-3-haiku|claude-3-sonnet|claude-3-opus|claude-3-5-sonnet|claude-v2"
#define WITHOUT_BETAS WITHOUT_CACHE "|claude-3-5-haiku"
#define BETAS                                                                                                          \
	"interleaved-thinking-2025-05-14|tool-search-tool-2025-10-19|afk-mode-2026-01-31|per-turn-control-2026-07-01|" \
	"thinking-token-count-2026-05-13|dangerous-tool-use-2026-09-03|context-1m-2025-08-07|compact-2026-01-12|"      \
	"context-management-2025-06-27|compact-2026-09-04|effort-2025-11-24|fine-grained-tool-streaming-2025-05-14|"   \
	"thinking-display-updates-2026-08-18|mid-conversation-tool-changes-2026-07-01|computer-use-2025-01-24|"        \
	"computer-use-2025-11-24|inline-tools-2026-09-15|mid-conversation-output-config-2026-07-01|"                   \
	"thinking-binding-controls-2026-08-01|tool-examples-2025-10-29"

static const struct place {
	const char *members, *known;
	const char *beta; /* with it, any member there is known; NULL: none */
} places[] = {
	{"*", .known = "anthropic_version|anthropic_beta|max_tokens|messages|system|stop_sequences|temperature|top_p|"
		       "top_k|tools|tool_choice|thinking|metadata|output_config|safeguards|context_management|compaction"},
	{"messages.*.*", .known = "role|content|output_config"},
	{"messages.*.output_config", "", "per-turn-control-"},
	{"tools.*.?type=|custom.*",
		.known = "type|name|description|input_schema|strict|cache_control|defer_loading|input_examples"},
	{"tools.*.defer_loading", "", "tool-search-tool-"},
	{"tools.*.input_examples", "", "tool-examples-"},
	{"tools|system.*.cache_control.*", .known = "type|ttl"},
	{BLOCKS ".cache_control.*", .known = "type|ttl"},
	{BLOCKS ".content.*.cache_control.*", .known = "type|ttl"},
	{BLOCKS ".?type=text.*", .known = "type|text|cache_control|citations"},
	{"system.*.*", .known = "type|text|cache_control|citations"},
	{"metadata.*", .known = "user_id"},
	{"output_config.*", .known = "effort|format"},
};

/* The models for embeddings have the first of the two paths too. */
bool mock_invoke_has_path(struct slice path)
{
	if (!slice_starts_with(path, SLICE("/model/")))
		return false;
	if (slice_ends_with(path, SLICE("/invoke")))
		return slice_contains(path, SLICE("claude")) || slice_contains(path, SLICE("inference-profile"));
	return slice_ends_with(path, SLICE("/invoke-with-response-stream"));
}

struct name_check {
	const struct json_parser *p;
	const char *known;
};

static bool is_unknown(void *context, json_ref member)
{
	const struct name_check *check = context;

	return !mock_listed(json_key(check->p, member), slice_of_string(check->known));
}

static bool check_members(struct mock_connection *c, const struct json_parser *p)
{
	for (const struct place *place = places; place < places + countof(places); place++) {
		struct mock_filter filter = {is_unknown, &(struct name_check){p, place->known}};
		json_ref member = mock_select(p, 0, slice_of_string(place->members), &filter);
		LOCAL_TEXT(message, 256);

		if (member == JSON_NONE || (place->beta && mock_messages_has_beta(c, place->beta)))
			continue;
		text_append(&message, json_key(p, member), ": Extra inputs are not permitted");
		mock_bedrock_error(c, 400, SLICE_NONE, text_slice(&message));
		return false;
	}
	return true;
}

bool mock_invoke_check_betas(struct mock_connection *c, const struct json_parser *p, json_ref object)
{
	bool lacks_field = mock_find(p, object, "safeguards") == JSON_NONE;

	for (json_ref beta = mock_find(p, object, "anthropic_beta.*"); beta != JSON_NONE; beta = json_next(p, beta))
		if (!mock_listed(json_string(p, beta), SLICE(BETAS)) || mock_model_is(&c->request, WITHOUT_BETAS) ||
			(lacks_field && slice_starts_with(json_string(p, beta), SLICE("dangerous-tool-use-"))))
			return mock_bedrock_refuse(c, "invalid beta flag");
	return true;
}

static bool check_features(struct mock_connection *c, const struct json_parser *p)
{
	if (mock_find(p, 0, "?anthropic_version=bedrock-2023-05-31|2026-10-21") == JSON_NONE)
		return mock_bedrock_refuse(c, "anthropic_version: Field required");
	if (mock_find(p, 0, BLOCKS ".source.url") != JSON_NONE)
		return mock_bedrock_refuse(c, "image.source.base64.data: URL sources are not supported");
	if (mock_find(p, 0, BLOCKS ".?type=document.source.?type=base64") !=
		mock_find(p, 0, BLOCKS ".?type=document.source.?media_type=application/pdf"))
		return mock_bedrock_refuse(c, "document.source.base64.media_type: Input should be 'application/pdf'");
	if (mock_find(p, 0, "tools.*.?name=web_search|web_fetch|code_execution|advisor.type") != JSON_NONE)
		return mock_bedrock_refuse(c, "The provided request is not valid");
	if (mock_find(p, 0, "context_management.edits.*.?type=clear_thinking_20251015") != JSON_NONE)
		return mock_bedrock_refuse(c, "context_management: Extra inputs are not permitted");
	if (mock_model_is(&c->request, WITHOUT_CACHE) && mock_find(p, 0, "**.cache_control") != JSON_NONE)
		return mock_bedrock_refuse(c, "cache_control: Extra inputs are not permitted");
	return true;
}

bool mock_invoke_read_model(struct mock_connection *c)
{
	const struct json_parser *p = c->mock->json;

	if (!mock_bedrock_read_model(c))
		return false;
	c->request.stream = slice_ends_with(c->head.path, SLICE("-stream"));
	return mock_invoke_check_betas(c, p, 0) && check_members(c, p) && check_features(c, p);
}

/* ---- streams ---- */

enum { FRAME_BYTES = 256 };

/* Bedrock sends no pings, and an error as an exception of its own. */
static void add_frame(struct slice event, struct text *frames)
{
	static const char padding[] = "abcdefghijklmnopqrstuvwxyzABCDEFGH";
	size_t bytes = BASE64_BYTES(event.size) + FRAME_BYTES;
	struct text payload = text_over(mock_need(malloc(bytes)), bytes);

	frames->capacity = frames->size + bytes;
	frames->data = mock_need(realloc(frames->data, frames->capacity));
	text_literal(&payload, "{\"bytes\":\"");
	base64_encode(&payload, event);
	text_append(&payload, "\",\"p\":\"", slice_of(padding, event.size % sizeof(padding)), "\"}");
	if (slice_starts_with(event, SLICE("{\"type\":\"error\"")))
		event_stream_write(SLICE("exception"), SLICE("serviceUnavailableException"),
			SLICE("{\"message\":\"Too many connections.\"}"), frames);
	else if (!slice_starts_with(event, SLICE("{\"type\":\"ping\"")))
		event_stream_write(SLICE("event"), SLICE("chunk"), text_slice(&payload), frames);
	assert(!payload.full && !frames->full);
	free(payload.data);
}

struct text mock_invoke_frames(struct slice events)
{
	const struct slice lead = SLICE("data: ");
	struct text frames = {0};

	while (events.size) {
		struct slice line = slice_cut(&events, '\n');

		if (slice_starts_with(line, lead))
			add_frame(slice_after(line, lead.size), &frames);
	}
	return frames;
}
