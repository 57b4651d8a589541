/* What the steps of fitting share. A step that runs out of memory sets fit->out_of_memory and leaves its part as is. */
#ifndef PROTO_LLM_FIT_INTERNAL_H
#define PROTO_LLM_FIT_INTERNAL_H

#include "core/arena_text.h"
#include "proto/llm/fit/fit.h"
#include "proto/llm/gemini/gemini.h"

/* Stands where a provider wants a turn that the conversation lacks. */
#define FIT_EMPTY_TURN "(empty)"

#define FIT_UNSEEN_MEDIA "[The tool returned an image or a file here, which this model cannot read.]"
#define FIT_UNSEEN_MEDIA_PARAM SLICE("tool_result.media")

/* fit.c */
[[nodiscard]] void *fit_alloc(struct fit *fit, size_t size); /* zeroed, or NULL */
struct slice fit_join(struct fit *fit, struct slice a, struct slice b, struct slice c);
struct slice fit_quote(struct fit *fit, struct slice text);
struct slice fit_number(struct fit *fit, int64_t number);
bool fit_open_chat(struct fit *fit);
bool fit_open_changes(struct fit *fit);
void fit_note(struct fit *fit, struct slice name);
void fit_drop(struct fit *fit, struct slice *value, struct slice name); /* clears *value, and notes it if it was set */

/* Whether the model gets any maker's reasoning back, since it refuses a tool call without some. */
static inline bool fit_wants_reasoning(const struct fit *fit)
{
	return fit->target->traits.wants_reasoning_back && fit->rules->reasoning_member &&
	       !(fit->refused_extras & FIT_EXTRA_REASONING);
}

/* Whether it may be one whose weights are public, so that any server can run it from its chat template. */
static inline bool fit_is_open_model(const struct fit *fit)
{
	const struct chat_target *target = fit->target;

	if (target->traits.vendor == VENDOR_OPENAI || target->traits.vendor == VENDOR_GOOGLE)
		return slice_contains(target->model, SLICE("gpt-oss")) || slice_contains(target->model, SLICE("gemma"));
	return target->traits.vendor != VENDOR_ANTHROPIC;
}

/* identifiers.c: each returns its argument where that fits. */
struct slice fit_name(struct fit *fit, struct slice name, const struct chat_tool_origin *origin);
struct slice fit_declared_name(struct fit *fit, struct slice name, const struct chat_tool_origin *origin);
bool fit_is_taken(const struct fit_word_rule *rule, struct slice word);
void fit_declare_parameter(struct fit *fit, struct slice name);                  /* gives it an alias if it needs one */
struct slice fit_sent_arguments(struct fit *fit, struct slice json);             /* of a call in the history */
struct slice fit_id(struct fit *fit, struct slice id, enum chat_part_kind kind); /* once for each call and result */
struct slice fit_call_id(struct fit *fit, struct slice id);                      /* also records the original */
struct slice fit_user(struct fit *fit, struct slice user);                       /* NULL data: it is left out */
struct slice fit_cache_key(struct fit *fit, struct slice key);
struct slice fit_media_type(struct fit *fit, struct slice type);
struct slice fit_prefill(struct fit *fit, struct slice text);

/* signatures.c */
bool fit_takes_signature(const struct fit *fit, struct slice signature); /* a thinking block's, unchanged */
bool fit_wants_placeholder(const struct fit *fit); /* GEMINI_NO_SIGNATURE, at a server of chat completions */
void fit_unwrap_signatures(struct fit *fit, struct chat_parts *parts); /* of one message */

/* schema.c: the first two return the JSON to send; NULL data: the client's own fits. */
struct slice fit_format_schema(struct fit *fit, json_ref schema);
struct slice fit_tool_schema(struct fit *fit, json_ref schema, bool strict);
json_ref fit_enter_reference(struct fit *fit, json_ref root, json_ref reference); /* JSON_NONE: it leads nowhere */

/* Bounds the work on a request's schemas. False: it is used up. */
static inline bool fit_spend(struct fit *fit, size_t work)
{
	enum { SCHEMA_WORK_MAX = 1 << 20 };

	fit->schema_work += work;
	return fit->schema_work <= SCHEMA_WORK_MAX;
}

/* strict.c: whether the provider enforces it beside those claimed before. JSON_NONE: a tool without a schema. */
bool fit_claim_strict(struct fit *fit, json_ref schema, bool of_tool);
bool fit_looks_around(struct slice pattern);

/* parameters.c */
struct fit_parameter {
	struct fit_parameter *next, *alternative; /* the second has the same name, in another branch */
	json_ref schema;
	bool own; /* it is of no branch */
};
void fit_gather_parameters(
	struct fit *fit, struct fit_parameter **list, json_ref root, json_ref schema, unsigned depth);
bool fit_may_be_object(struct fit *fit, json_ref root, json_ref schema, unsigned depth); /* as a tool's input is */
bool fit_is_refused_at_top(const struct fit *fit, struct slice keyword);
bool fit_takes_top(const struct fit *fit, json_ref schema); /* as it is */

/* cache.c */
bool fit_part_takes_mark(const struct fit *fit, const struct chat_part *part);

/* cache_auto.c, for a fit that has a conversation. */
enum fit_place { FIT_PLACE_TOOL, FIT_PLACE_SYSTEM, FIT_PLACE_TURN_BEFORE, FIT_PLACE_TURN, FIT_PLACES }; /* of marks */
struct slice fit_added_cache_key(struct fit *fit); /* JSON; NULL data: the request gets none */

/* The steps over fit->chat. */
void fit_conversation(struct fit *fit);
void fit_use_prompt_cache(struct fit *fit);
void fit_cache_marks(struct fit *fit);
int fit_allowed_tools(struct fit *fit, struct api_problem *problem);
int fit_tools(struct fit *fit, struct api_problem *problem);

/* How a conversation ends, which decides whether Claude may think. */
enum fit_ending {
	FIT_ENDS_PLAINLY,
	FIT_ENDS_IN_PREFILL,
	FIT_ENDS_IN_UNTHOUGHT_CALL, /* the running loop of tool calls did not begin with thinking */
};
enum fit_ending fit_ending_of(const struct chat *chat);
void fit_options(struct fit *fit, enum fit_ending ending);
/* In Messages, no `thinking` means none. Another model would reason by default, and use up a short limit for that. */
void fit_short_answer(struct fit *fit);
void fit_thinking(struct fit *fit, enum fit_ending ending, bool limit_lowered);

#endif
