/* OpenAI's chat completions over the form of a chat: the functions of its row, each in a file of its own. */
#ifndef PROTO_LLM_OPENAI_CHAT_H
#define PROTO_LLM_OPENAI_CHAT_H

#include "proto/llm/chat/reading.h"
#include "proto/llm/openai/openai.h"

int chat_openai_read_messages(struct chat_reading *r, json_ref value);
/* Sets chat->search from `web_search_options`, or from the tool of the Responses API. */
int chat_openai_read_search(struct chat_reading *r, json_ref options);
int chat_openai_read_fields(struct chat_reading *r); /* all of the root's */

/* Whether a chat with these tools has tools or results in another API's form, as Cursor sends them. */
bool chat_openai_is_mixed(const struct json_parser *p, json_ref tools);

/* For both of OpenAI's APIs. An image's URL or a file's base64, `param`: the field that it came in. */
int chat_openai_set_image(struct chat_reading *r, struct chat_part *part, struct slice url, struct slice param);
int chat_openai_set_file(struct chat_reading *r, struct chat_part *part, struct slice data, struct slice param);
/* A call of the history gets {} if it has no arguments, or a limit has cut them. False: they never were an object. */
bool chat_openai_settle_arguments(struct chat_reading *r, struct chat_part *call);
void chat_openai_drop_detail(struct chat_reading *r, json_ref image);
int chat_openai_read_choice(struct chat_reading *r, json_ref value);
/* `schema`: the object that holds it and its name, if the type is that. */
int chat_openai_read_format(struct chat_reading *r, json_ref format, json_ref schema, struct slice param);
/* A field of the request's root that has the same name and meaning in both; what neither knows is dropped by name. */
int chat_openai_read_option(struct chat_reading *r, json_ref value);

/* Those that speak as OpenAI does, but for names and words; `choices` by enum chat_choice, NULL: nothing is said. */
struct chat_openai_flavour {
	const char *top_p, *stop;
	const char *knobs[CHAT_KNOBS];
	const char *choices[CHAT_CHOICE_TOOL + 1]; /* that of a tool: NULL: by its name; else the others are left out */
	bool max_tokens;                           /* the limit is always called so */
	bool strict_tools;                         /* said once for all, and not of each */
	bool needs_parameters;                     /* also of a tool that has none */
	bool omits_content;                        /* of a message of calls alone */
	bool parallel_tools, user, verbosity, asks_usage;
	bool thinks_in_content, indexes_calls;
	bool has_cache_control; /* cache marks are spelled as Anthropic has them */
	bool (*write_part)(struct text *t, const struct chat_part *part); /* NULL or false: as OpenAI's */
	void (*write_format)(const struct chat *chat, struct text *t);
	void (*write_effort)(struct chat *chat, struct text *t);
};
int chat_openai_write_as(const struct chat_openai_flavour *flavour, struct chat *chat, const struct chat_target *target,
	struct text *body, struct api_problem *problem);
void chat_openai_write_format(const struct chat *chat, struct text *t);
void chat_openai_write_effort(struct chat *chat, struct text *t);
void chat_openai_write_data_url(struct text *t, const struct chat_part *part);
/* False when there was nothing to say. A message that holds nothing is left out. */
bool chat_openai_write_messages(const struct chat_openai_flavour *flavour, struct chat *chat, struct text *t);

/* Text of a message or a delta: a string, or parts of text and thinking. Stops at the first that is not 0. */
typedef int chat_openai_tell(void *context, enum chat_part_kind kind, struct slice text);
int chat_openai_each_text(const struct json_parser *p, json_ref content, chat_openai_tell *tell, void *context);

/* Why a choice has ended. NULL data: it has not. */
struct slice chat_openai_finish_reason(const struct json_parser *p, json_ref choice);

/* A tool call's arguments: a string, or the JSON of an object as some servers send it. */
struct slice chat_openai_arguments(const struct json_parser *p, json_ref function);

int chat_openai_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem);
int chat_openai_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
int chat_openai_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer);
int chat_openai_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body);
int chat_openai_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink);
bool chat_openai_find_delta(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta);
void chat_openai_write_event(
	struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame, struct text *out);

/* The id that the writer's chunks have, as far as it fits. */
void chat_openai_take_id(struct chat_writer *writer, struct slice id);

/* Brings reader->usage up to date with a chunk of the stream, also with one that holds an error. */
void chat_openai_take_usage(struct chat_reader *reader, const struct json_parser *p, const struct api_chunk *chunk);

/* `"usage":{...}` as answers and the last chunk carry it. */
void chat_openai_write_usage(const struct usage *usage, struct text *t);

/*
 * The signature that a thinking model gives to a call and wants back with it: where Google's own servers of this
 * dialect have it, extra_content.google.thought_signature. NULL data: none; then nothing is written.
 */
struct slice chat_openai_read_signature(const struct json_parser *p, json_ref call);
void chat_openai_write_signature(struct text *t, struct slice signature);

/* Where one of thinking_blocks stands in its answer; zeros are not written. See chat_messages.c. */
void chat_openai_write_place(struct text *t, uint32_t after_calls, size_t from_byte);

/* `,"tool_calls":[...]` as messages of requests and answers carry it; nothing when there are none. */
void chat_openai_write_calls(struct text *t, const struct chat_parts *parts);

/* One of a message's `images`, as OpenRouter has them. False: it is no image in a data URL. */
bool chat_openai_read_image(const struct json_parser *p, json_ref value, struct chat_part *image);
void chat_openai_write_image(struct text *t, const struct chat_part *image);

/* chat_details.c: `reasoning_details` as seals. Those that return int: 0; -ENOMEM, -E2BIG. */
bool chat_openai_is_detail(struct slice seal);
bool chat_openai_owns_detail(const char *provider, struct slice seal);
void chat_openai_write_detail(struct text *t, struct slice seal);
void chat_openai_write_details(struct text *t, const struct chat_parts *parts); /* the member, if there are any */
/* The answer has no parts yet but its thinking. */
int chat_openai_read_details(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref list);
/* Of a stream's first choice: pieces are held until they are told, as signatures. */
int chat_openai_hold_details(const struct chat_telling *t, json_ref list);
int chat_openai_tell_details(const struct chat_telling *t);

/* chat_citations.c. A walk stops at the first result that is not 0. */
typedef int chat_openai_cite(void *context, const struct chat_citation *citation);
bool chat_openai_read_annotation(const struct json_parser *p, json_ref annotation, struct chat_citation *citation);
int chat_openai_each_annotation(const struct json_parser *p, json_ref list, chat_openai_cite *cite, void *context);
struct source_marks *chat_openai_open_marks(struct arena *arena); /* NULL: memory is out */
void chat_openai_find_marks(struct source_marks *marks, struct slice piece);
/* The root's `citations`, in their order. `marks` may be NULL. */
int chat_openai_each_source(
	const struct json_parser *p, const struct source_marks *marks, chat_openai_cite *cite, void *context);
void chat_openai_write_page(struct text *t, const struct chat_citation *citation); /* the members of a url_citation */
void chat_openai_write_annotation(struct text *t, const struct chat_citation *citation);
void chat_openai_write_annotations(struct text *t, const struct chat_parts *parts); /* the member, if there are any */

/* Visitors for the walks over texts and citations, which add what they get to an answer. This is their context. */
struct chat_adding {
	struct chat *chat;
	struct chat_answer *answer;
};
chat_openai_tell chat_openai_add_text;
chat_openai_cite chat_openai_add_citation;

/* `,"images":[...]` of the parts; nothing when there are none. In a request, only generated ones count. */
void chat_openai_write_images(struct text *t, const struct chat_parts *parts, bool only_generated);

#endif
