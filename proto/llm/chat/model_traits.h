/*
 * What one model takes and refuses, where models of the same provider differ. The catalog fills it when the
 * configuration is read. Every zero means "not known": a writer then sends what the client said.
 */
#ifndef PROTO_LLM_CHAT_MODEL_TRAITS_H
#define PROTO_LLM_CHAT_MODEL_TRAITS_H

#include <stdint.h>

/* Who made the model, whoever serves it. */
enum model_vendor {
	VENDOR_UNKNOWN,
	VENDOR_OPENAI,
	VENDOR_ANTHROPIC,
	VENDOR_GOOGLE,
	VENDOR_MISTRAL,
	VENDOR_COHERE,
	VENDOR_META,
	VENDOR_AMAZON,
	VENDOR_DEEPSEEK,
	VENDOR_XAI,
};

enum model_thinking {
	THINKING_UNKNOWN,
	THINKING_NEVER,     /* takes neither an effort nor a budget */
	THINKING_BY_EFFORT, /* one of `efforts`: OpenAI's reasoning_effort, Gemini's thinkingLevel */
	THINKING_BY_BUDGET, /* a number of tokens; an effort is refused unless `efforts` has some */
	THINKING_ADAPTIVE,  /* Claude's thinking: {type: "adaptive"}, with one of `efforts` */
};

/* Bits, from the least effort to the most. */
enum model_effort {
	EFFORT_NONE = 1 << 0,
	EFFORT_MINIMAL = 1 << 1,
	EFFORT_LOW = 1 << 2,
	EFFORT_MEDIUM = 1 << 3,
	EFFORT_HIGH = 1 << 4,
	EFFORT_XHIGH = 1 << 5,
	EFFORT_MAX = 1 << 6,
};

/* When temperature, top_p and top_k are taken. */
enum model_sampling {
	SAMPLING_UNKNOWN,
	SAMPLING_ALWAYS,
	SAMPLING_WITHOUT_REASONING,
	SAMPLING_NEVER,
	SAMPLING_AT_EFFORT_NONE, /* the model reasons unless it is told not to */
};

/* Which requests Chat Completions refuses, so that they need the Responses API. */
enum model_responses_api {
	RESPONSES_API_NEVER,
	RESPONSES_API_FOR_TOOLS_WITH_EFFORT,
	RESPONSES_API_FOR_TOOLS,
	RESPONSES_API_ALWAYS,
};

struct model_traits {
	enum model_vendor vendor;
	enum model_thinking thinking;
	enum model_sampling sampling;
	enum model_responses_api responses_api;
	uint32_t efforts; /* enum model_effort: the words that it takes */
	uint32_t min_budget_tokens, max_budget_tokens;
	uint32_t max_output_tokens;
	uint32_t max_total_tokens;    /* it refuses a limit that exceeds this together with the prompt */
	uint32_t min_cache_tokens;    /* the provider caches no shorter prompt */
	bool always_thinks;           /* refuses thinking: disabled, a budget of 0 and the effort "none" */
	bool refuses_budget;          /* adaptive only: refuses thinking: {type: "enabled", budget_tokens} */
	bool takes_between_tools;     /* takes thinking: {type: "between_tools"} */
	bool hides_thinking;          /* sends the text of its thoughts only with display: "summarized" */
	bool reasons_beyond_limit;    /* a request's token limit covers only its visible output */
	bool reasons_for_minutes;     /* may be silent that long before its first byte */
	bool wants_reasoning_back;    /* wants reasoning_content in the history after a tool call */
	bool makes_images;            /* generates images, and accepts them in the history */
	bool only_base64_images;      /* refuses the Images API's response_format */
	bool always_searches;         /* is billed a web search for each request, which no response reports */
	bool dearer_search_preview;   /* a search of that tool costs two and a half times the usual one */
	bool system_in_place;         /* Claude: takes the role "system" among the messages */
	bool takes_cache_breakpoints; /* OpenAI's prompt_cache_breakpoint */
	bool lacks_prompt_cache;      /* a Claude that this provider serves without one */
	bool needs_cache_marks;       /* like Claude, it caches only up to a cache_control */
	bool refuses_stop, refuses_penalties;
	bool refuses_several_answers; /* n above 1 */
	bool refuses_json_with_tools;
	bool refuses_temperature_with_top_p;
	bool refuses_forced_tools;
	bool lacks_native_schema; /* a forced tool can stand in */
	bool converse_refuses_cache_points;
	bool converse_refuses_media_results; /* images and documents inside a tool's result */
};

static inline bool model_caches_by_marks(const struct model_traits *traits)
{
	return traits->vendor == VENDOR_ANTHROPIC || traits->needs_cache_marks;
}

#endif
