/*
 * Reading a request's fields into the form of a chat: a dialect has a table of them, and what several dialects mean by
 * the same thing is read here, whatever each calls it.
 */
#ifndef PROTO_LLM_CHAT_READING_H
#define PROTO_LLM_CHAT_READING_H

#include "proto/llm/chat/chat.h"

/* A request as it is read. */
struct chat_reading {
	const struct json_parser *p;
	struct chat *chat;
	struct api_problem *problem;
	struct slice field; /* static: the name of the field that is read, for what is wrong with it */
	/* Reads one of Anthropic's blocks in a chat that may have them; else NULL. `nested`: it is in a tool's result. */
	int (*read_block)(struct chat_reading *r, struct chat_parts *parts, json_ref block, bool nested);
};

#define CHAT_INVALID SLICE("invalid_value")
#define CHAT_MISTYPED SLICE("invalid_type")
int chat_read_refuse(struct chat_reading *r, struct slice code, struct slice message, struct slice param);

/* 0; -EINVAL with *problem; -ENOMEM, -E2BIG. */
typedef int chat_read_value(struct chat_reading *r, json_ref value);

struct chat_field {
	const char *name;
	chat_read_value *read; /* NULL: it is passed over, or needs: */
	enum chat_need need;   /* 0: nothing */
};

/* NULL: none of that name. */
const struct chat_field *chat_find_field(const struct chat_field *fields, size_t count, struct slice name);
int chat_read_field(struct chat_reading *r, const struct chat_field *field, json_ref value);
/* All fields of an object but those that are null. What is in no row is `rest`'s, or is dropped if that is NULL. */
int chat_read_fields(
	struct chat_reading *r, json_ref object, const struct chat_field *fields, size_t count, chat_read_value *rest);
/* What a request comes to: that it has too many parts is told of `param`. */
int chat_read_end(struct chat_reading *r, int err, struct slice param);

/* These append a part with a text: a string of the view, which stays escaped, or a plain one. */
int chat_read_string(struct chat_reading *r, struct chat_parts *parts, enum chat_part_kind kind, json_ref string);
int chat_read_plain(struct chat_reading *r, struct chat_parts *parts, enum chat_part_kind kind, struct slice text);

/* Each item of an array, which has to be one. */
int chat_read_tools(struct chat_reading *r, json_ref value, chat_read_value *read);
/* A tool's name, description, schema and strictness, the schema under `schema`. */
int chat_read_tool(struct chat_reading *r, json_ref value, struct slice schema);
int chat_read_named_tool(struct chat_reading *r, json_ref value, struct slice name, struct slice schema);

/* *origin stays NULL for a plain function. It is a copy, which outlives the view. 0; -ENOMEM. */
int chat_read_origin(
	struct chat_reading *r, enum chat_tool_form form, struct slice group, const struct chat_tool_origin **origin);
/* The tool that was read last is deferred, if its definition says so. */
void chat_read_deferral(struct chat_reading *r, json_ref tool);

int chat_read_number(struct chat_reading *r, json_ref value, struct slice *number);
/* By the field's own name; of the two that OpenAI has for a limit the newer wins. */
chat_read_value chat_read_limit, chat_read_temperature, chat_read_top_p, chat_read_knob, chat_read_stop,
	chat_read_stream, chat_read_cache_control;

/* The cache mark of a part or a message, in Anthropic's words whoever's it has. NULL data: none. */
struct slice chat_read_mark(struct chat_reading *r, json_ref object);

/*
 * Of Anthropic's `messages`: whether the last one is a turn that the provider paused, in its own tools or after a
 * compaction. The client sends it back for the model to go on, and it is no prefill.
 */
bool chat_ends_in_pause(const struct json_parser *p, json_ref messages);

/* These read what the requests of all APIs share. api_read_begin() comes first. 0, or -EINVAL with *problem. */
int api_read_begin(const struct json_parser *p, struct api_request *request, struct api_problem *problem);
int api_read_model(const struct json_parser *p, struct api_request *request, struct api_problem *problem);
int api_read_stream(const struct json_parser *p, struct api_request *request, struct api_problem *problem);
int api_read_extensions(const struct json_parser *p, struct api_request *request, struct api_problem *problem);

#endif
