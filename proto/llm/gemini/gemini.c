/* The Gemini dialect, what is common to its parts: usage, reasons, ids; and its row. */
#include "proto/llm/gemini/gemini.h"

#include "core/kconfig.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/openai/openai.h"

#include <sys/param.h>

/* Of a list of {"modality","tokenCount"}. */
static void read_modalities(const struct json_parser *p, json_ref list, uint32_t *audio, uint32_t *image)
{
	for (json_ref entry = json_first(p, list); entry != JSON_NONE; entry = json_next(p, entry)) {
		struct slice modality = chat_member_text(p, entry, SLICE("modality"));
		bool is_audio = slice_equal(modality, SLICE("AUDIO"));
		uint64_t tokens = 0;

		if ((is_audio || slice_equal(modality, SLICE("IMAGE"))) &&
			openai_read_figure(p, entry, SLICE("tokenCount"), &tokens))
			*(is_audio ? audio : image) = (uint32_t)tokens;
	}
}

static void read_details(const struct json_parser *p, json_ref metadata, struct usage *usage)
{
	const struct slice on_demand = SLICE("ON_DEMAND_"); /* Vertex puts this before a tier's name */
	struct usage_medium audio = {0}, image = {0};

	for (json_ref m = json_first(p, metadata); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, SLICE("promptTokensDetails")))
			read_modalities(p, m, &audio.prompt_tokens, &image.prompt_tokens);
		else if (slice_equal(key, SLICE("cacheTokensDetails")))
			read_modalities(p, m, &audio.cached_tokens, &image.cached_tokens);
		else if (slice_equal(key, SLICE("candidatesTokensDetails")))
			read_modalities(p, m, &audio.completion_tokens, &image.completion_tokens);
		else if (slice_equal(key, SLICE("serviceTier")))
			usage->way.tier = way_tier_of(json_string(p, m));
		else if (slice_equal(key, SLICE("trafficType")) && slice_starts_with(json_string(p, m), on_demand))
			usage->way.tier = way_tier_of(slice_after(json_string(p, m), on_demand.size));
	}
	openai_set_media(usage, audio, image);
}

/* Counts the distinct queries of a list that are not empty. */
static uint32_t count_queries(const struct json_parser *p, json_ref queries)
{
	enum { COUNTED_MAX = 256 };
	json_ref first = chat_first(p, queries), query = first;
	uint32_t count = 0;

	for (unsigned i = 0; query != JSON_NONE && i < COUNTED_MAX; query = json_next(p, query), i++) {
		json_ref same = first;

		while (same != query && !slice_equal(json_string(p, same), json_string(p, query)))
			same = json_next(p, same);
		count += same == query && json_string(p, query).size;
	}
	return count;
}

static bool has_source(const struct json_parser *p, json_ref grounding, struct slice kind)
{
	for (json_ref v = chat_first(p, json_member(p, grounding, SLICE("groundingChunks"))); v != JSON_NONE;
		v = json_next(p, v))
		if (json_member(p, v, kind) != JSON_NONE)
			return true;
	return false;
}

/*
 * The usage does not count searches. Google bills each query for pages, images or places. Before Gemini 3, it bills
 * the request once for Search and once for Maps. `usage` has what a stream's earlier events have said.
 */
static void count_searches(const struct json_parser *p, struct usage *usage)
{
	json_ref candidate = chat_first(p, json_member(p, 0, SLICE("candidates")));
	json_ref grounding = json_member(p, candidate, SLICE("groundingMetadata"));
	uint32_t count, retrievals;
	bool maps;

	if (grounding == JSON_NONE)
		return;
	count = count_queries(p, json_member(p, grounding, SLICE("webSearchQueries"))) +
		count_queries(p, json_member(p, grounding, SLICE("imageSearchQueries")));
	retrievals = count_queries(p, json_member(p, grounding, SLICE("retrievalQueries")));
	maps = has_source(p, grounding, SLICE("maps")) ||
	       chat_member_text(p, grounding, SLICE("googleMapsWidgetContextToken")).size;
	if (slice_contains(chat_member_text(p, 0, SLICE("modelVersion")), SLICE("gemini-2."))) {
		count = maps ? 1u + has_source(p, grounding, SLICE("web")) : count > 0;
		usage->search_maps |= maps;
	} else if (maps) {
		count = MAX(count + retrievals, 1);
	}
	usage->unpriced |= retrievals && !maps; /* Vertex AI bills a search of one's own data by the kind of its store */
	usage->web_searches = MAX(usage->web_searches, count);
}

/* What is cached counts among the prompt's tokens; thoughts count beside the answer's, which OpenAI counts together. */
bool gemini_read_usage(const struct json_parser *p, struct usage *usage)
{
	json_ref metadata = json_member(p, 0, SLICE("usageMetadata"));
	uint64_t prompt = 0, tools = 0, cached = 0, answer = 0, thoughts = 0, total = 0;

	count_searches(p, usage);
	if (metadata == JSON_NONE || json_type(p, metadata) != JSON_OBJECT)
		return false;
	if (!openai_read_figure(p, metadata, SLICE("promptTokenCount"), &prompt) ||
		!openai_read_figure(p, metadata, SLICE("toolUsePromptTokenCount"), &tools) ||
		!openai_read_figure(p, metadata, SLICE("cachedContentTokenCount"), &cached) ||
		!openai_read_figure(p, metadata, SLICE("candidatesTokenCount"), &answer) ||
		!openai_read_figure(p, metadata, SLICE("thoughtsTokenCount"), &thoughts) || prompt + tools == 0)
		return false;
	*usage = (struct usage){.present = true,
		.prompt_tokens = prompt + tools,
		.completion_tokens = answer + thoughts,
		.cached_tokens = cached < prompt ? cached : prompt,
		.reasoning_tokens = thoughts,
		.web_searches = usage->web_searches,
		.search_maps = usage->search_maps,
		.unpriced = usage->unpriced};
	usage->adds_up = answer && openai_read_figure(p, metadata, SLICE("totalTokenCount"), &total) &&
			 total == usage->prompt_tokens + usage->completion_tokens;
	read_details(p, metadata, usage);
	return true;
}

bool gemini_shows_other_tool(const struct json_parser *p)
{
	static const struct slice other_tools[] = {SLICE_INIT("\"urlContextMetadata\""),
		SLICE_INIT("\"executableCode\""), SLICE_INIT("\"retrievedContext\"")};

	for (size_t i = 0; i < sizeof(other_tools) / sizeof(other_tools[0]); i++)
		if (slice_contains(json_raw(p, 0), other_tools[i]))
			return true;
	return false;
}

void gemini_waive_search_results(const struct json_parser *p, struct usage *usage)
{
	uint64_t tokens = 0;

	if (!usage->web_searches || gemini_shows_other_tool(p))
		return;
	openai_read_figure(p, json_member(p, 0, SLICE("usageMetadata")), SLICE("toolUsePromptTokenCount"), &tokens);
	usage->prompt_tokens -= tokens;
}

/* Reasons other than STOP, which depends on what was said, and those of failures: any that is not listed is one. */
static const struct {
	const char *name;
	enum gemini_end end;
	enum chat_finish finish;
} reasons[] = {
	{"MAX_TOKENS", GEMINI_ENDED, CHAT_FINISH_LENGTH},
	{"SAFETY", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"RECITATION", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"BLOCKLIST", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"PROHIBITED_CONTENT", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"MODEL_ARMOR", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"SPII", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"LANGUAGE", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"IMAGE_SAFETY", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"IMAGE_PROHIBITED_CONTENT", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"IMAGE_RECITATION", GEMINI_ENDED, CHAT_FINISH_FILTER},
	{"CONTINUATION", GEMINI_ENDED, CHAT_FINISH_LENGTH}, /* unless a further request goes on */
	{"FINISH_REASON_UNSPECIFIED", GEMINI_GOES_ON, CHAT_FINISH_NONE},
};

enum gemini_end gemini_read_end(
	const struct json_parser *p, json_ref candidate, bool has_calls, enum chat_finish *finish)
{
	struct slice reason = chat_member_text(p, candidate, SLICE("finishReason"));

	*finish = CHAT_FINISH_NONE;
	if (!reason.size)
		return GEMINI_GOES_ON;
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++)
		if (slice_equal(reason, slice_of_string(reasons[i].name))) {
			*finish = reasons[i].finish;
			return reasons[i].end;
		}
	*finish = has_calls ? CHAT_FINISH_TOOLS : CHAT_FINISH_STOP;
	if (has_calls && slice_equal(reason, SLICE("UNEXPECTED_TOOL_CALL")))
		return GEMINI_ENDED; /* Vertex says this also of calls that are whole and usable */
	return slice_equal(reason, SLICE("STOP")) ? GEMINI_ENDED : GEMINI_FAILED;
}

json_ref gemini_parts(const struct json_parser *p, json_ref candidate)
{
	json_ref parts = json_member(p, json_member(p, candidate, SLICE("content")), SLICE("parts"));

	return parts != JSON_NONE && json_type(p, parts) == JSON_ARRAY ? json_first(p, parts) : JSON_NONE;
}

bool gemini_has_failed(const struct json_parser *p, json_ref candidate)
{
	enum chat_finish finish;
	bool has_calls = false;

	for (json_ref part = gemini_parts(p, candidate); part != JSON_NONE; part = json_next(p, part))
		has_calls |= json_member(p, part, SLICE("functionCall")) != JSON_NONE;
	return gemini_read_end(p, candidate, has_calls, &finish) == GEMINI_FAILED;
}

bool gemini_is_blocked(const struct json_parser *p)
{
	return chat_member_text(p, json_member(p, 0, SLICE("promptFeedback")), SLICE("blockReason")).size > 0;
}

struct slice gemini_call_id(const struct json_parser *p, json_ref call, uint32_t choice, uint32_t number, char *memory)
{
	enum { NUMBERS_BYTES = 24 };
	struct slice id = chat_member_text(p, call, SLICE("id")), answer = chat_member_text(p, 0, SLICE("responseId"));
	struct text t = text_over(memory, CHAT_ID_BYTES);

	if (id.size && id.size <= CHAT_ID_BYTES)
		return id;
	text_literal(&t, "call_");
	for (size_t i = 0; i < answer.size && t.size < CHAT_ID_BYTES - NUMBERS_BYTES; i++) {
		char c = answer.data[i];
		bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';

		text_char(&t, plain ? c : '_');
	}
	text_char(&t, '_');
	if (choice)
		text_append(&t, choice, "_");
	text_u64(&t, number);
	return text_slice(&t);
}

const struct chat_dialect chat_gemini = {
	.name = "gemini",
	.has = CHAT_TOOLS | CHAT_FORCED_TOOLS | CHAT_VISION | CHAT_AUDIO_INPUT | CHAT_FILES | CHAT_JSON_OBJECT |
	       CHAT_JSON_SCHEMA | CHAT_N | CHAT_FILE_URLS | CHAT_WEB_SEARCH,
	.read_request = gemini_read_request,
	.write_request = gemini_write_request,
	.read_answer = gemini_read_answer,
	.write_answer = gemini_write_answer,
	.read_event = gemini_read_event,
	.write_event = gemini_write_event,
	.event_room = gemini_event_room,
};
