/* What a provider's API refuses whatever the model. What depends on the model is in proto/llm/chat/model_traits.h. */
#ifndef PROTO_LLM_FIT_RULES_H
#define PROTO_LLM_FIT_RULES_H

/* The allowed form of tool names, call ids and the names of a tool's parameters. */
struct fit_word_rule {
	unsigned bytes_max;  /* 0: no limit */
	const char *symbols; /* allowed besides letters and digits; NULL: all */
	bool letter_first;   /* or an underscore */
};

/* Subsets of JSON Schema, as bits; 0 is all of it. */
enum fit_schema_subset { FIT_SCHEMA_CLAUDE = 1, FIT_SCHEMA_GEMINI = 2, FIT_SCHEMA_COHERE = 4 };

/* What becomes of a system message after the conversation has begun. */
enum fit_later_system { FIT_SYSTEM_STAYS, FIT_SYSTEM_BY_MODEL, FIT_SYSTEM_AS_USER };

/* Whose signatures and encrypted reasoning the provider can read. */
enum fit_signatures { FIT_SIGNATURES_NONE, FIT_SIGNATURES_CLAUDE, FIT_SIGNATURES_GEMINI, FIT_SIGNATURES_OPENAI };

enum fit_cache_marks {
	FIT_MARKS_NONE,
	FIT_MARKS_BLOCKS,
	FIT_MARKS_BY_VENDOR,
	FIT_MARKS_BREAKPOINTS,
	FIT_MARKS_IN_CHATS, /* cache_control in a chat completion, for a model that caches nothing without it */
};

/* What `tool_choice` can demand: a certain tool, only that some tool is called, or nothing. */
enum fit_forcing { FIT_FORCES_BY_NAME, FIT_FORCES_ANY, FIT_FORCES_NOTHING };

struct fit_rules {
	struct fit_word_rule name, id, parameter;
	unsigned user_bytes_max; /* also of prompt_cache_key; 0: no limit */
	enum fit_schema_subset schema;
	enum fit_later_system later_system;
	enum fit_signatures signatures;
	enum fit_cache_marks cache_marks;
	enum fit_forcing forcing;
	bool reduces_all_tools;  /* `schema` holds for tools that are not strict, too */
	bool strict_for_all;     /* one strict tool makes all strict */
	bool needs_properties;   /* in a tool's schema, even if there are none */
	bool strict_needs_all;   /* a strict schema requires all its properties and allows no others */
	bool refuses_top_choice; /* anyOf and its like at the top of a tool's schema */
	bool refuses_json_with_tools;
	bool refuses_blank_text;
	bool refuses_email_user;
	bool refuses_user_after_tool;
	bool separates_results_by_vendor; /* Meta's and Mistral's models refuse text in a turn of tool results */
	bool takes_media_results;
	bool needs_user_first;
	bool needs_turn;       /* system messages alone are refused */
	bool needs_one_system; /* before the conversation */
	bool needs_unique_ids;
	bool needs_store_for_metadata; /* in a chat */
	bool ignores_max_completion_tokens;
	bool takes_unsigned_thoughts; /* in the history, for a model that may think */
	bool returns_reasoning;       /* every open model gets it back, and not only one that insists */
	bool takes_effort_none;       /* for every model that can do without thinking */
	bool forces_without_thinking; /* it refuses a forced tool while the model thinks */
	bool lacks_schemas;           /* it has JSON mode only */
	bool marks_contents;          /* it takes a mark in the content of any message, also of a tool's */
	bool is_proxy;        /* for any maker's models: takes Gemini's signatures, and its own reasoning_details */
	bool takes_citations; /* of Claude's documents */
	bool serves_claude;   /* takes `thinking` in Anthropic's words for Anthropic's models */
	bool only_claude;     /* takes it so for every other model too */
	const char *reasoning_member;               /* of an earlier message; NULL: it takes no reasoning back */
	const char *thinking_switch, *thinking_off; /* a member of the request and its JSON; NULL: there is none */
	/* Lists that end with NULL. */
	const char *const *own_fields;     /* go along with a translated request as the client wrote them */
	const char *const *fields;         /* all that a request may have; NULL: any */
	const char *const *message_fields; /* all that a message may have; NULL: any */
};

extern const struct fit_rules fit_anthropic, fit_bedrock, fit_cerebras, fit_cohere, fit_compatible, fit_dashscope,
	fit_deepseek, fit_fireworks, fit_gemini, fit_groq, fit_llamacpp, fit_mistral, fit_moonshot, fit_ollama,
	fit_openai, fit_openrouter, fit_perplexity, fit_responses, fit_together, fit_vllm, fit_xai, fit_zai;

#endif
