/*
 * The one form that a chat has between two dialects: what a client asked in its own, read once, and what a provider is
 * asked in its own, written from here; answers and the events of streams likewise. A dialect is a row of functions
 * (struct chat_dialect); where both sides speak the same one, none of this runs: the body is edited, not rebuilt.
 *
 * Everything lives in the request's arena, and texts are slices of the JSON view: a form is good until the view's next
 * parse. Texts are unescaped unless a struct chat_escaped says otherwise; what is marked "JSON" is JSON text as it
 * stands in the document. Pure.
 *
 * Nothing is lost in silence: what changes an answer's meaning is a need, which a provider has or the call is refused;
 * what is a mere knob and finds no place is a name in `dropped`.
 */
#ifndef PROTO_LLM_CHAT_CHAT_H
#define PROTO_LLM_CHAT_CHAT_H

#include "core/arena.h"
#include "core/text.h"
#include "proto/llm/chat/answer.h"
#include "proto/llm/chat/model_traits.h"

#include <errno.h>

enum {
	CHAT_PARTS_MAX = 65536, /* messages, parts and tools together */
	CHAT_STOPS_MAX = 64,
	CHAT_DROPPED_MAX = 32,
};

/* What an answer depends on and not every provider has. The first ones are capabilities of a model (contract, section
 * 2). */
enum chat_need {
	CHAT_TOOLS = 1 << 0,
	CHAT_FORCED_TOOLS = 1 << 1,
	CHAT_VISION = 1 << 2,
	CHAT_AUDIO_INPUT = 1 << 3,
	CHAT_FILES = 1 << 4,
	CHAT_JSON_OBJECT = 1 << 5,
	CHAT_JSON_SCHEMA = 1 << 6,
	CHAT_LOGPROBS = 1 << 7,
	CHAT_N = 1 << 8,
	CHAT_PREFILL = 1 << 9,
	CHAT_CAPABILITIES = (1 << 10) - 1,
	/* What only a dialect of its own can say. */
	CHAT_OWN_TOOLS = 1 << 10, /* tools that the provider itself runs, custom tools, deprecated functions */
	CHAT_OWN_PARTS = 1 << 11, /* parts of a message that the form does not know, files by id */
	CHAT_AUDIO_OUTPUT = 1 << 12,
	CHAT_OWN_OPTIONS = 1 << 13, /* moderation, containers ... */
	CHAT_IMAGE_OUTPUT = 1 << 14, /* no dialect has it by itself: see makes_images in model_traits.h */
	CHAT_FILE_URLS = 1 << 15, /* a document or sound that the provider fetches */
	CHAT_WEB_SEARCH = 1 << 16,
	CHAT_SEARCH_OPTIONS = 1 << 17, /* a web search that is limited by domain, or offered beside functions */
	CHAT_NEEDS = 18,
	CHAT_PREFIX = 1 << CHAT_NEEDS, /* no need: the dialect has CHAT_PREFILL for a chat that says `prefix` */
	CHAT_SPARE_SEARCH = 1 << (CHAT_NEEDS + 1) /* no need: a web search that is dropped where it cannot be served */
};

enum chat_role { CHAT_SYSTEM, CHAT_USER, CHAT_ASSISTANT };

struct chat_message {
	struct chat_message *next;
	enum chat_role role;
	bool in_place; /* a system message that stays among the turns */
	struct chat_parts parts;
};

/* Before chat_settle_tools() a list also has tools that wait to be referred to, and references: names alone. */
enum chat_tool_offer { CHAT_TOOL_OFFERED, CHAT_TOOL_DEFERRED, CHAT_TOOL_REFERENCE };

struct chat_tool {
	struct chat_tool *next;
	struct slice name, description;
	struct chat_escaped escaped;           /* of the description */
	struct slice parameters;               /* JSON of an object; NULL data: none */
	json_ref parameters_value;             /* in the view; 0: they are not there */
	const struct chat_tool_origin *origin; /* NULL: a plain function */
	enum chat_tool_offer offer;
	struct slice strict;                   /* JSON true or false; NULL data: not said */
	struct slice cache_control;            /* JSON */
};

/* A web search that the provider runs. The slices are JSON; NULL data: not said, or an empty list. */
struct chat_search_tool {
	struct slice allowed_domains, blocked_domains, user_location, max_uses;
	bool forced; /* the model must search; the chat's `choice` is then unsaid */
};

enum chat_choice { CHAT_CHOICE_UNSAID, CHAT_CHOICE_AUTO, CHAT_CHOICE_NONE, CHAT_CHOICE_REQUIRED, CHAT_CHOICE_TOOL };

/* Knobs that some dialects have and no answer's meaning depends on. */
enum chat_knob { CHAT_SEED, CHAT_TOP_K, CHAT_FREQUENCY_PENALTY, CHAT_PRESENCE_PENALTY, CHAT_KNOBS };

enum chat_format { CHAT_FORMAT_TEXT, CHAT_FORMAT_JSON_OBJECT, CHAT_FORMAT_JSON_SCHEMA };

enum chat_thinking_mode {
	CHAT_THINKS_UNSAID,
	CHAT_THINKS_NOT,
	CHAT_THINKS_BY_BUDGET,
	CHAT_THINKS_ADAPTIVELY,
	CHAT_THINKS_BETWEEN_TOOLS, /* not at all, but notes between tool calls come back as thinking */
};

/* Anthropic's `thinking`. */
struct chat_thinking {
	struct slice json; /* NULL data: not said */
	enum chat_thinking_mode mode;
	int64_t budget_tokens;
	bool implies_effort; /* the chat's effort was made of this budget */
};

struct chat {
	struct arena *arena;
	const char *provider; /* of an answer's parts, as in struct chat_reader */
	enum chat_search_form search_form; /* likewise */
	int err;             /* -ENOMEM, -E2BIG: what was added since is missing */
	unsigned part_count; /* of CHAT_PARTS_MAX */
	struct chat_message *messages, *last_message;
	struct chat_tool *tools, *last_tool;
	struct chat_search_tool *search; /* NULL: none is offered */
	enum chat_choice choice;
	struct slice choice_name;
	json_ref allowed_tools; /* OpenAI's list of the only tools that may be called; 0: all may */
	int parallel_tools; /* -1: not said */
	enum chat_format format;
	struct slice schema_name, schema_description, schema, schema_strict; /* schema, strict: JSON */
	json_ref schema_value;
	struct slice stops[CHAT_STOPS_MAX];
	unsigned stop_count;
	int64_t max_tokens;              /* 0: not said */
	struct slice max_tokens_param;   /* the client's name of it */
	unsigned n;                      /* answers asked for, as far as they can be counted; 0: not said */
	struct slice temperature, top_p; /* JSON numbers; NULL data: not said */
	double temperature_number;
	struct slice knobs[CHAT_KNOBS]; /* JSON numbers; NULL data: not said */
	struct slice effort;            /* none minimal low medium high xhigh max; NULL data: not said */
	struct chat_thinking thinking;
	struct slice verbosity, verbosity_param; /* low medium high, and the client's name of it; NULL data: not said */
	struct slice user;
	struct slice own_members;   /* `,"name":value` for each field that the provider takes as the client wrote it */
	struct slice cache_control; /* JSON: a mark for the end of the conversation */
	struct slice placeholder;   /* the signature of a turn's first call that has none; NULL data: it needs none */
	bool stream;
	bool hides_thoughts;     /* the client has declined them */
	bool from_messages;      /* the client speaks Messages, where an effort alone does not ask for thinking */
	bool breakpoints;        /* its cache marks came as prompt_cache_breakpoint */
	bool prefix;             /* Mistral's mark on the last message: the answer repeats and continues it */
	bool tools_unsettled;    /* some are deferred, or may be there twice: see deferred.h */
	bool only_dropped_tools; /* it offers tools, but only such as its own API's provider runs or defines */
	bool compacts;      /* it asks for a summary of itself, which the client gets as a compaction item */
	struct slice echo;  /* JSON members of the request that its answers repeat, in the arena */
	uint32_t needs;     /* enum chat_need */
	struct slice need_params[CHAT_NEEDS]; /* static: the field of each */
	unsigned dropped_count;
	struct slice dropped[CHAT_DROPPED_MAX]; /* each once */
};

void chat_init(struct chat *chat, struct arena *arena);

/* NULL: chat->err is set. What is appended is zeroed. */
struct chat_message *chat_add_message(struct chat *chat, enum chat_role role);
struct chat_part *chat_add_part(struct chat *chat, struct chat_parts *parts, enum chat_part_kind kind);
/* For one more result: results of one turn are one message. */
struct chat_message *chat_results_message(struct chat *chat);
struct chat_tool *chat_add_tool(struct chat *chat);

const struct chat_part *chat_find_part(const struct chat_parts *parts, enum chat_part_kind kind); /* NULL: none */

void chat_need(struct chat *chat, enum chat_need need, struct slice param);
void chat_drop(struct chat *chat, struct slice name);

static inline bool chat_has_dropped(const struct chat *chat, struct slice name)
{
	return slices_contain(chat->dropped, chat->dropped_count, name);
}

/* 0, or -EINVAL and *problem when the chat needs what is not in `has` (enum chat_need). */
int chat_check(const struct chat *chat, uint32_t has, struct api_problem *problem);

/* The need of that name in a model's list of capabilities; 0: none of a chat's. */
uint32_t chat_capability(struct slice name);

/* Names in `dropped`: what could have passed in its own API was written from this form, which lacks unknown members. */
#define CHAT_REQUEST_REWRITTEN SLICE("request.other_fields")
#define CHAT_RESPONSE_REWRITTEN SLICE("response.other_fields")

/* "a,b,c", as a header can carry it: other characters are "?", and the end is "..." when it does not fit. */
void chat_print_dropped(const struct chat *chat, struct text *list);

/* Such a list with the name at its end, unless it is there already. NULL data: memory is out. */
struct slice chat_join_dropped(struct slice list, struct slice name, struct arena *arena);

/* What a request is written for. */
struct chat_target {
	struct slice model; /* the provider's name of it */
	int64_t max_tokens_default; /* for Claude, which needs a limit */
	bool keeps_no_limit;        /* that is a mere guess, or the operator's defaults have a limit */
	bool keeps_no_effort;       /* the operator's defaults say how much the model reasons */
	bool sampling, reasoning;   /* the model takes such fields */
	bool max_completion_tokens; /* the name that the limit has there */
	bool one_limit_name;        /* the other name is refused or ignored */
	bool old_version;           /* of the API: it knows no effort or cache fields */
	bool without_stream_options; /* the provider refuses them */
	bool streams_arguments;      /* Converse is asked for a tool's arguments as Claude writes them */
	bool withholds_metadata;     /* without `store`, whatever the provider's rules say */
	bool takes_spare_search;     /* see CHAT_SPARE_SEARCH */
	bool without_call_ids; /* a result answers the call at its position */
	bool needs_media_types; /* also of what a URL names */
	struct slice body_version; /* Claude's anthropic_version, in place of the model; NULL data: a header has it */
	uint32_t lacks_formats;     /* CHAT_JSON_OBJECT, CHAT_JSON_SCHEMA: a forced tool stands in */
	struct model_traits traits;
};

struct chat_dialect {
	const char *name;
	uint32_t has; /* enum chat_need: what it can say */
	/* Where no provider is spoken to in this dialect through the form, write_request and read_answer are NULL. */
	/* 0; -EINVAL with *problem; -ENOMEM. */
	int (*read_request)(const struct json_parser *p, struct chat *chat, struct api_problem *problem);
	/* Of a chat that is fitted (proto/llm/fit/fit.h). 0; -EINVAL with *problem. The caller looks at body->full. */
	int (*write_request)(
		struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
	/* 0; -EPROTO: no answer; -ENOMEM. `chat` owns the parts. */
	int (*read_answer)(const struct json_parser *p, struct chat *chat, struct chat_answer *answer);
	/* 0; -EPROTO: the client's dialect cannot say it. */
	int (*write_answer)(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body);
	/* 0; -EPROTO: no event of this dialect. What is unknown is passed over. */
	int (*read_event)(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink);
	/* Whether the event that was just read is a plain delta. It sets only the members that apply. NULL: none is. */
	bool (*find_delta)(struct chat_reader *reader, const struct json_parser *p, struct chat_delta *delta);
	void (*write_event)(struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame,
		struct text *out);
	/* Bytes that writing the event may take beside its own; NULL: none worth counting. */
	size_t (*event_room)(
		const struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame);
};

extern const struct chat_dialect chat_openai, chat_mistral, chat_cohere, chat_anthropic, chat_gemini, chat_responses,
	chat_bedrock;

/* For the dialects. */

/* The member's text; NULL data when it is no string. */
struct slice chat_member_text(const struct json_parser *p, json_ref object, struct slice key);
/* The member as JSON; NULL data when it is absent or null. */
struct slice chat_member_json(const struct json_parser *p, json_ref object, struct slice key);
bool chat_given(const struct json_parser *p, json_ref value);         /* neither absent nor null */
json_ref chat_first(const struct json_parser *p, json_ref container); /* also of what is absent: JSON_NONE */
bool chat_is_true(const struct json_parser *p, json_ref value);
/* The `text` of each element of a list, as one. The separator has two bytes at most. NULL data: memory is out. */
struct slice chat_join_texts(const struct json_parser *p, json_ref list, const char *separator, struct arena *arena);

/* Appends `,"name":value` for each member that is neither null nor among `known`. False: memory is out. */
bool chat_add_other_members(const struct json_parser *p, json_ref object, const char *const *known, struct arena *arena,
	struct text *members);

static inline bool chat_is_type(const struct json_parser *p, json_ref object, const char *type)
{
	return slice_equal(chat_member_text(p, object, SLICE("type")), slice_of_string(type));
}

/* The knob that a client calls so; CHAT_KNOBS: none. */
enum chat_knob chat_knob_of(struct slice name);
/* Those that the provider has, by its names; the others are dropped. `names` NULL: it has none. */
void chat_write_knobs(struct chat *chat, const char *const *names, struct text *t);

/* For who knows of none: it is dropped by the client's name of it. */
void chat_drop_verbosity(struct chat *chat);

/* Sets chat->thinking. A budget also gives an effort, unless the chat has one. */
void chat_read_thinking(struct chat *chat, const struct json_parser *p, json_ref value);
/* The tokens of thinking that an effort stands for. */
unsigned chat_effort_budget(struct slice effort);
struct slice chat_budget_effort(int64_t tokens); /* the other way */

static inline bool chat_forces_tool(const struct chat *chat)
{
	return chat->choice == CHAT_CHOICE_REQUIRED || chat->choice == CHAT_CHOICE_TOOL;
}

static inline struct slice chat_cache_param(const struct chat *chat)
{
	return chat->breakpoints ? SLICE("prompt_cache_breakpoint") : SLICE("cache_control");
}

/* An event's own `type`, as the line `event:` wants it; NULL data: none that can stand there. */
struct slice chat_event_name(const struct json_parser *p);

/* A server-sent event that has its name as its `type` too, as those of Messages and Responses do. */
static inline void chat_open_event(struct text *out, const char *name)
{
	text_append(out, "event: ", name, "\ndata: {\"type\":\"", name, "\"");
}

static inline void chat_close_event(struct text *out)
{
	text_literal(out, "}\n\n");
}

/* Closes the inner object of struct chat_others, with the writer's other members on both sides of the brace. */
static inline void chat_close_inner(struct chat_writer *w, struct text *out)
{
	if (!w->others) {
		text_char(out, '}');
		return;
	}
	text_append(out, text_slice(&w->others->inner), "}", text_slice(&w->others->outer));
	w->others->inner.size = w->others->outer.size = 0;
}

/* Whether this is JSON of an object. Empty text is not. */
bool chat_is_object(struct slice json);

/* FNV-1a (64 bits): the same on every machine and in every run. */
uint64_t chat_hash(struct slice text);

/* Takes "data:MEDIA;base64,DATA" apart; false when it is none. */
bool chat_data_url(struct slice url, struct slice *media_type, struct slice *data);

static inline bool chat_is_web_url(struct slice text)
{
	return slice_starts_with(text, SLICE("https://")) || slice_starts_with(text, SLICE("http://"));
}

/* `,"key":` and a value, when there is one. */
void chat_write_json(struct text *t, struct slice key, struct slice json);
void chat_write_text(struct text *t, struct slice key, struct slice text);

/* An object that is written only if it gets a member. chat_put_member() returns `t`, for the member's value. */
struct chat_members {
	struct text *t;
	const char *name;
	bool open;
};
struct text *chat_put_member(struct chat_members *members, const char *name);
void chat_close_members(const struct chat_members *members);

/* Writes the stops as an array. The chat has at least one. */
void chat_write_stops(const struct chat *chat, struct text *t);
void chat_drop_blank_stops(struct chat *chat); /* from the chat itself, which each attempt reads anew */

/* A tool's schema, or that of an empty object if it has none. Fitting has given it a type. */
void chat_write_object_schema(const struct chat_tool *tool, struct text *t);

/* Whether so many choices as are asked for can be held. 0; -EINVAL with *problem. */
int chat_check_choices(const struct chat *chat, struct api_problem *problem);

/* White space alone, or nothing. */
bool chat_is_blank(struct slice s);
size_t chat_count_characters(struct slice text);

static inline int chat_refuse(struct api_problem *problem, struct slice code, struct slice message, struct slice param)
{
	*problem = (struct api_problem){code, message, param};
	return -EINVAL;
}

#endif
