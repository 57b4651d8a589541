/*
 * The Anthropic dialect (Messages): what the gateway reads of requests and answers where both sides speak it, how it
 * edits them, and the functions of its row over the form of a chat.
 */
#ifndef PROTO_LLM_ANTHROPIC_ANTHROPIC_H
#define PROTO_LLM_ANTHROPIC_ANTHROPIC_H

#include "proto/llm/chat/chat.h"
#include "proto/llm/chat/usage_items.h"

/* Claude Code begins its system prompt with this line, which is Anthropic's and differs between sessions. */
#define ANTHROPIC_BILLING_LINE "x-anthropic-billing-header:"

/* As openai_read_request(). A stream always tells its usage. */
int anthropic_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem);

/* Reads a request of chat completions that may have Anthropic's `system`, tools and blocks. */
int anthropic_read_mixed_chat(const struct json_parser *p, struct chat *chat, struct api_problem *problem);

/* Of one that asks how many tokens it has: without a limit of the answer. */
int anthropic_read_count(const struct json_parser *p, struct api_request *request, struct api_problem *problem);

void anthropic_edit_request(const struct json_parser *p, const struct api_request *request, struct slice model_json,
	char *added, struct json_edits *edits);

/* As openai_read_answer(); openai_edit_answer() does the edits. */
int anthropic_read_figures(const struct json_parser *p, struct api_answer *answer);
/* {"input_tokens":n} */
int anthropic_read_counted(const struct json_parser *p, struct api_answer *answer);

/* The model's name in the event that opens a stream. */
void anthropic_edit_event(const struct json_parser *p, struct slice model_json, struct json_edits *edits);

/*
 * What usage in an answer or an event says replaces what was known; null and nonsense say nothing. An output that no
 * model can have written clears the counts, which are the figures before ANTHROPIC_WAY.
 */
enum anthropic_figure {
	ANTHROPIC_INPUT,
	ANTHROPIC_CACHE_WRITE,
	ANTHROPIC_CACHE_READ,
	ANTHROPIC_OUTPUT,
	ANTHROPIC_THINKING,
	ANTHROPIC_CACHE_WRITE_1H,
	ANTHROPIC_WEB_SEARCHES,
	ANTHROPIC_WAY, /* way_pack() */
	ANTHROPIC_UNPRICED,
	ANTHROPIC_FIGURES
};
struct usage anthropic_read_usage(const struct json_parser *p, json_ref object, uint64_t raw[static ANTHROPIC_FIGURES]);

/* `holder` is a message, or the delta at its stream's end. */
void anthropic_note_container(const struct json_parser *p, json_ref holder, struct usage *usage);
/* Waives the usage if `holder`, a message or the delta at its stream's end, is a refusal that is not billed. */
void anthropic_note_refusal(const struct json_parser *p, json_ref holder, struct usage *usage);
bool anthropic_is_free_refusal(const struct json_parser *p, json_ref trigger); /* or its `stop_details` */
/* Adds what a response or an event says whose usage is `itemized`. `items` begins zeroed. 0; -ENOMEM. */
int anthropic_read_items(const struct json_parser *p, struct arena *arena, struct usage_items *items);

enum chat_finish anthropic_finish(struct slice stop_reason); /* any that is unknown is a stop */
struct slice anthropic_stop_reason(enum chat_finish finish);

int anthropic_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem);
int anthropic_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
int anthropic_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer);
int anthropic_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body);
int anthropic_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink);
bool anthropic_find_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta);
void anthropic_write_event(
	struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame, struct text *out);

void anthropic_write_citation(struct text *t, const struct chat_citation *citation);

/* The two blocks of a web search (proto/llm/chat/search.h), from the value of `type` on, without the last brace. */
void anthropic_write_search_call(struct text *t, struct slice id, struct slice input);
void anthropic_write_search_result(struct text *t, struct slice id, struct slice content);

/* `"usage":{...}` */
void anthropic_write_usage(const struct usage *usage, struct text *t);

/*
 * For an answer that is written anew in its own API. These keep the message's further members, such as the verdicts of
 * `safeguards`. The first reads an event (0; -ENOMEM). The second appends a whole answer's to `members`, which is not
 * empty (NULL data: memory is out).
 */
int anthropic_keep_end(const struct json_parser *p, struct chat_writer *w);
struct slice anthropic_add_other_members(const struct json_parser *p, struct slice members, struct arena *arena);

#endif
