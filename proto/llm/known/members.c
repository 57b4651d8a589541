/* See members.h. */
#include "proto/llm/known/members.h"

enum {
	CHAT = 1 << API_CHAT_COMPLETIONS,
	RESPONSES = 1 << API_RESPONSES,
	MESSAGES = 1 << API_MESSAGES | 1 << API_COUNT_TOKENS,
	COMPLETIONS = 1 << API_COMPLETIONS,
	EMBEDDINGS = 1 << API_EMBEDDINGS,
	MODERATIONS = 1 << API_MODERATIONS,
	IMAGES = 1 << API_IMAGES,
	SPEECH = 1 << API_SPEECH,
	STORED = 1 << API_FILES | 1 << API_BATCHES | 1 << API_BATCH,
	ALL = ((1 << API_COUNT) - 1) & ~(STORED | 1 << API_MCP_TOOL | 1 << API_HTTP | 1 << API_REALTIME),
};

const struct known_member known_members[] = {
	/* The most frequent first. */
	{SLICE_INIT("model"), ALL},
	{SLICE_INIT("messages"), CHAT | MESSAGES},
	{SLICE_INIT("input"), RESPONSES | EMBEDDINGS | MODERATIONS | SPEECH},
	{SLICE_INIT("stream"), CHAT | RESPONSES | MESSAGES | COMPLETIONS | IMAGES},
	{SLICE_INIT("max_tokens"), CHAT | MESSAGES | COMPLETIONS},
	{SLICE_INIT("tools"), CHAT | RESPONSES | MESSAGES},
	/* These name what the provider stores: route/routing/deployments/references.c and
	   route/metering/money/budget_bound.c. */
	{SLICE_INIT("container"), MESSAGES},
	{SLICE_INIT("conversation"), RESPONSES},
	{SLICE_INIT("previous_response_id"), RESPONSES},
	{SLICE_INIT("prompt"), RESPONSES | COMPLETIONS | IMAGES},
	{SLICE_INIT("thread"), MESSAGES},
	/* These make the provider call a model or a tool: side_calls.c and route/metering/money/budget_bound.c. */
	{SLICE_INIT("compaction"), MESSAGES},
	{SLICE_INIT("context_management"), RESPONSES | MESSAGES},
	{SLICE_INIT("fallbacks"), CHAT | MESSAGES},
	{SLICE_INIT("mcp_servers"), MESSAGES},
	{SLICE_INIT("models"), CHAT},
	{SLICE_INIT("multi_agent"), RESPONSES},
	{SLICE_INIT("svg"), IMAGES},
	{SLICE_INIT("web_search_options"), CHAT},
	/* Its token stands for the encrypted end of a turn, which a budget counts as a full context window. */
	{SLICE_INIT("resumption"), MESSAGES},
	/* These name an earlier request, but bring none of it into this one: they ask why its cache was missed, or for
	   a discount. */
	{SLICE_INIT("diagnostics"), MESSAGES},
	{SLICE_INIT("fallback_credit_token"), MESSAGES},
	{SLICE_INIT("prompt_cache_options"), CHAT | RESPONSES},
	/* Its model only scores the texts, and is free. */
	{SLICE_INIT("moderation"), CHAT | RESPONSES | IMAGES},
	/* It needs a header that the gateway does not pass on. */
	{SLICE_INIT("billing_policy"), MESSAGES},
	/* Codex sends it, though the SDKs lack it. */
	{SLICE_INIT("client_metadata"), RESPONSES},
	/* The others reach nothing beyond their own call. */
	{SLICE_INIT("access_programs"), RESPONSES},
	{SLICE_INIT("audio"), CHAT},
	{SLICE_INIT("background"), RESPONSES | IMAGES},
	{SLICE_INIT("background_options"), RESPONSES},
	{SLICE_INIT("best_of"), COMPLETIONS},
	{SLICE_INIT("cache_control"), CHAT | RESPONSES | MESSAGES},
	{SLICE_INIT("complexity"), IMAGES},
	{SLICE_INIT("dimensions"), EMBEDDINGS},
	{SLICE_INIT("echo"), COMPLETIONS},
	{SLICE_INIT("encoding_format"), EMBEDDINGS},
	{SLICE_INIT("frame_count"), IMAGES},
	{SLICE_INIT("frame_duration_ms"), IMAGES},
	{SLICE_INIT("frequency_penalty"), CHAT | COMPLETIONS},
	{SLICE_INIT("function_call"), CHAT},
	{SLICE_INIT("functions"), CHAT},
	{SLICE_INIT("image"), RESPONSES},
	{SLICE_INIT("include"), RESPONSES},
	{SLICE_INIT("inference_geo"), MESSAGES},
	{SLICE_INIT("input_type"), EMBEDDINGS},
	{SLICE_INIT("instructions"), RESPONSES | SPEECH},
	{SLICE_INIT("logit_bias"), CHAT | COMPLETIONS},
	{SLICE_INIT("logprobs"), CHAT | COMPLETIONS},
	{SLICE_INIT("max_completion_tokens"), CHAT},
	{SLICE_INIT("max_output_tokens"), RESPONSES},
	{SLICE_INIT("max_tool_calls"), RESPONSES},
	{SLICE_INIT("metadata"), CHAT | RESPONSES | MESSAGES},
	{SLICE_INIT("modalities"), CHAT},
	{SLICE_INIT("n"), CHAT | COMPLETIONS | IMAGES},
	{SLICE_INIT("output_compression"), IMAGES},
	{SLICE_INIT("output_config"), MESSAGES},
	{SLICE_INIT("output_format"), IMAGES},
	{SLICE_INIT("parallel_tool_calls"), CHAT | RESPONSES},
	{SLICE_INIT("partial_images"), IMAGES},
	{SLICE_INIT("prediction"), CHAT},
	{SLICE_INIT("presence_penalty"), CHAT | COMPLETIONS},
	{SLICE_INIT("prompt_cache_key"), CHAT | RESPONSES},
	{SLICE_INIT("prompt_cache_retention"), CHAT | RESPONSES},
	{SLICE_INIT("quality"), IMAGES},
	{SLICE_INIT("reasoning"), RESPONSES},
	{SLICE_INIT("reasoning_effort"), CHAT},
	{SLICE_INIT("response_format"), CHAT | IMAGES | SPEECH},
	{SLICE_INIT("safety_identifier"), CHAT | RESPONSES | IMAGES},
	{SLICE_INIT("seed"), CHAT | COMPLETIONS},
	{SLICE_INIT("server_timeout_minutes"), MESSAGES},
	{SLICE_INIT("service_tier"), CHAT | RESPONSES | MESSAGES},
	{SLICE_INIT("size"), IMAGES},
	{SLICE_INIT("speed"), MESSAGES | SPEECH},
	{SLICE_INIT("stop"), CHAT | COMPLETIONS},
	{SLICE_INIT("stop_sequences"), MESSAGES},
	{SLICE_INIT("storage_routing"), RESPONSES},
	{SLICE_INIT("store"), CHAT | RESPONSES},
	{SLICE_INIT("stream_format"), SPEECH},
	{SLICE_INIT("stream_options"), CHAT | RESPONSES | COMPLETIONS},
	{SLICE_INIT("style"), IMAGES},
	{SLICE_INIT("suffix"), COMPLETIONS},
	{SLICE_INIT("system"), MESSAGES},
	{SLICE_INIT("temperature"), CHAT | RESPONSES | MESSAGES | COMPLETIONS},
	{SLICE_INIT("text"), RESPONSES},
	{SLICE_INIT("thinking"), MESSAGES},
	{SLICE_INIT("tool_choice"), CHAT | RESPONSES | MESSAGES},
	{SLICE_INIT("top_k"), MESSAGES},
	{SLICE_INIT("top_logprobs"), CHAT | RESPONSES},
	{SLICE_INIT("top_p"), CHAT | RESPONSES | MESSAGES | COMPLETIONS},
	{SLICE_INIT("truncation"), RESPONSES},
	{SLICE_INIT("user"), CHAT | RESPONSES | COMPLETIONS | EMBEDDINGS | IMAGES},
	{SLICE_INIT("verbosity"), CHAT},
	{SLICE_INIT("voice"), SPEECH},
	/* The gateway's own. */
	{SLICE_INIT("x-fallback-chain"), ALL},
	{SLICE_INIT("x-routing-hints"), ALL},
	{.name = {0}},
};

bool member_is_known(enum api api, struct slice name)
{
	for (const struct known_member *row = known_members; row->name.size; row++)
		if (slice_equal(row->name, name))
			return row->apis >> api & 1;
	return false;
}
