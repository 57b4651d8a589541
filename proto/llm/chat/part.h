/* The parts that messages and answers consist of, in the neutral form of chat.h. */
#ifndef PROTO_LLM_CHAT_PART_H
#define PROTO_LLM_CHAT_PART_H

#include "core/text.h"
#include "proto/llm/chat/escaped.h"

enum chat_part_kind {
	CHAT_TEXT,
	CHAT_REFUSAL,
	CHAT_IMAGE,
	CHAT_FILE, /* a document, or audio */
	CHAT_TOOL_CALL,
	CHAT_TOOL_RESULT,
	CHAT_THINKING,
	CHAT_REDACTED_THINKING
};

enum chat_tool_form {
	CHAT_FORM_FUNCTION,
	CHAT_FORM_CUSTOM, /* it takes free text: the arguments of its calls are {"input":TEXT} */
	CHAT_FORM_SEARCH  /* the client's search for deferred tools */
};

/* What a tool is for a client of the Responses API, where providers see a plain function. */
struct chat_tool_origin {
	enum chat_tool_form form;
	struct slice group; /* its `namespace`; NULL data: none */
};

/* What stands between a namespace and a tool's name in the function's name. */
static inline struct slice chat_group_joint(struct slice group)
{
	return slice_ends_with(group, SLICE("__")) ? SLICE_NONE : SLICE("__");
}

/* What a citation points to. The last four are parts of what the request itself had. */
enum chat_source {
	CHAT_SOURCE_WEB,
	CHAT_SOURCE_FILE, /* as a whole */
	CHAT_SOURCE_CHARACTERS,
	CHAT_SOURCE_PAGES,
	CHAT_SOURCE_BLOCKS,
	CHAT_SOURCE_SEARCH_RESULT
};

/* A source of an answer's text. */
struct chat_citation {
	struct chat_citation *next;
	enum chat_source source;
	struct slice address;            /* a URL, or a file's id */
	struct slice title, quote;       /* NULL data: not known */
	uint64_t number, from, to;       /* which document or result, and the range in it */
	uint64_t start_index, end_index; /* the characters of the answer's text that refer to it; zeros: not known */
};

struct chat_part;

struct chat_parts {
	struct chat_part *first, *last;
};

struct chat_part {
	struct chat_part *next;
	enum chat_part_kind kind;
	bool is_error;                 /* a tool's result */
	bool generated;                /* an image that a model made; `name` is the client's field */
	bool citable;                  /* a document that the answer is to cite; plain text if CHAT_TEXT */
	bool bare;                     /* an image or audio sent as a string, as Mistral's clients may */
	bool source_written;           /* see chat_source_to_write() */
	struct slice text;             /* text, refusal, thinking, redacted thinking's data */
	struct chat_escaped escaped;   /* of a request's text or refusal */
	struct slice url;              /* image, file: where it is; NULL data: it is `data` */
	struct slice media_type, data; /* base64 */
	struct slice name;             /* a tool's, a file's; of thinking the client's field, if not `thinking` */
	const struct chat_tool_origin *origin; /* of a call; NULL: a plain function */
	struct slice id;                       /* a tool call's, also in its result */
	struct slice index;         /* JSON, of a call in a request; NULL data: none. Only Mistral takes it. */
	struct slice arguments;     /* JSON of an object */
	struct slice signature;     /* of thinking, or of the thought that led to a call or an image */
	struct slice cache_control; /* JSON; NULL data: none */
	struct chat_parts content;  /* of a tool's result: text and images */
	struct chat_citation *citations, *last_citation; /* of an answer's text */
};

/*
 * The `url` or else the `data` of an image, a file or a recording, for a request's writer. It marks the part, since
 * budgets take all bytes of a body for text but those of the marked parts.
 */
static inline struct slice chat_source_to_write(const struct chat_part *part)
{
	((struct chat_part *)(uintptr_t)part)->source_written = true; /* parts lie in an arena */
	return part->url.data ? part->url : part->data;
}

#endif
