/* Answers and the events of streams, in the neutral form of chat.h. */
#ifndef PROTO_LLM_CHAT_ANSWER_H
#define PROTO_LLM_CHAT_ANSWER_H

#include "core/arena.h"
#include "proto/llm/chat/api.h"
#include "proto/llm/chat/part.h"

struct chat;

enum { CHAT_CHOICES_MAX = 16 }; /* answers of one call */

enum chat_finish { CHAT_FINISH_NONE, CHAT_FINISH_STOP, CHAT_FINISH_LENGTH, CHAT_FINISH_TOOLS, CHAT_FINISH_FILTER };

/* The name that receipts and OpenAI's clients use; NULL data for CHAT_FINISH_NONE. */
struct slice chat_finish_name(enum chat_finish finish);
enum chat_finish chat_finish_of(struct slice name); /* an unknown name is a stop */
bool chat_finish_interrupts(struct slice name);     /* the name maps to a stop, but is no known natural end */
bool chat_finish_fails(struct slice name);          /* its maker documents it as a failure, like "error" */

/* How the client's API shows a web search: see search.h. */
enum chat_search_form : uint8_t { CHAT_SEARCH_BY_CITATIONS, CHAT_SEARCH_BY_ITEMS, CHAT_SEARCH_BY_BLOCKS };

/* A whole response. `next` is a further choice, in which only `choice`, `parts` and `finish` are valid. */
struct chat_answer {
	struct chat_answer *next;
	uint32_t choice; /* its number */
	struct slice id;
	struct chat_parts parts;
	enum chat_finish finish;
	struct usage usage;
	uint64_t output_bytes;
	struct slice finish_word; /* as a chat completion has it; NULL data: it was none */
	bool hollow;              /* as in struct api_answer */
	bool interrupted;         /* by chat_finish_interrupts() */
};

bool chat_is_interrupted(const struct chat_answer *answer); /* any of its choices */

/* Appends a zeroed choice after `last`. NULL: chat->err is set. */
struct chat_answer *chat_add_choice(struct chat *chat, struct chat_answer *last);

/* Appends a part of that kind and counts its bytes; an empty text is skipped. 0; -ENOMEM, -E2BIG. */
int chat_add_text(struct chat *chat, struct chat_answer *answer, enum chat_part_kind kind, struct slice text);

/* The same for a copy of a part, even an empty one. A call without arguments gets {}; -EPROTO: it has no name. */
int chat_add_output(struct chat *chat, struct chat_answer *answer, const struct chat_part *output);

/* An image counts as this many output bytes: those of the 1,290 tokens that Gemini bills for one. */
enum { CHAT_IMAGE_OUTPUT_BYTES = 1290 * USAGE_BYTES_PER_TOKEN };

/* Appends a copy of the image. 0; -ENOMEM, -E2BIG. */
int chat_add_image(struct chat *chat, struct chat_answer *answer, const struct chat_part *image);

/* Adds a copy of the citation to the last part, if that is a text. 0; -ENOMEM, -E2BIG. */
int chat_add_citation(struct chat *chat, struct chat_answer *answer, const struct chat_citation *citation);

/* The parts of a response that the gateway supplies. */
struct chat_frame {
	struct slice model_json; /* quoted */
	struct slice members;    /* `"x-llm-gateway":{...}`, may be empty */
	uint64_t created_s, prompt_tokens_estimate;
	bool include_usage, include_thoughts; /* as struct api_request has them */
	struct usage usage;                   /* settled, for the end of a stream */
	struct slice id;                      /* the gateway's id of the request: letters and digits */
	struct slice echo;                    /* as struct chat has it */
	struct slice previous_id;             /* the answer that the conversation continues; NULL data: none */
	bool kept;                            /* the gateway keeps the conversation */
	bool compacts;                        /* as struct chat has it */
	bool background;                      /* the response goes on without its client */
};

/* Adds the gateway's members to an object that has others. */
static inline void chat_write_frame_members(const struct chat_frame *frame, struct text *t)
{
	if (frame->members.size)
		text_char(t, ',');
	text_add(t, frame->members);
}

/* Streams: a reader takes a provider's events apart, a writer puts the client's together. */
enum chat_event_kind : uint8_t {
	CHAT_EVENT_START, /* once for each choice, with the answer's id */
	CHAT_EVENT_TEXT,
	CHAT_EVENT_REFUSAL,
	CHAT_EVENT_THINKING,
	CHAT_EVENT_SIGNATURE,
	CHAT_EVENT_REDACTED,
	CHAT_EVENT_TOOL,      /* begins a call: id, name */
	CHAT_EVENT_ARGUMENTS, /* a piece of the arguments of the call begun last, or of `index` */
	CHAT_EVENT_CITATION,  /* belongs to the current text */
	CHAT_EVENT_IMAGE,     /* a whole one: `text` is its base64, `name` its media type */
	CHAT_EVENT_SEARCH,    /* a whole web search (search.h): `id`, its input in `name`, its results in `text` */
	CHAT_EVENT_FINISH,
	CHAT_EVENT_ERROR, /* the provider's own error */
	CHAT_EVENT_END    /* the provider said that this is all */
};

struct chat_event {
	enum chat_event_kind kind;
	uint32_t choice; /* the choice's number, below CHAT_CHOICES_MAX */
	struct slice id, name, text;
	struct slice signature;                /* of the thought that led to a call, if the provider sends it */
	const struct chat_tool_origin *origin; /* of a call; NULL: a plain function */
	const struct chat_citation *citation;
	bool first_piece; /* it does not continue the signature, or the block of text, before it */
	enum chat_finish finish;
	json_ref error;
};

/* The bytes of an event beside its id, name and text. */
static inline size_t chat_event_extra_bytes(const struct chat_event *event)
{
	const struct chat_citation *citation = event->citation;

	return event->signature.size +
	       (citation ? 2 * citation->address.size + citation->title.size + citation->quote.size : 0);
}

struct chat_sink {
	void (*event)(struct chat_sink *sink, const struct chat_event *event);
};

/* What is known of one of several choices that come in one stream. */
/* Of the tools that a provider runs itself. Only Messages and Responses announce each before it runs. */
enum provider_tools : uint8_t { PROVIDER_TOOLS_UNTOLD, PROVIDER_TOOLS_IDLE, PROVIDER_TOOLS_BEGUN };

struct chat_reader_choice {
	uint32_t tool_count;                          /* begun */
	struct pieced_call *current_call, *last_call; /* of proto/llm/openai/call_pieces.c */
};

/* What is needed to give each call of an answer an id of its own. */
struct call_ids {
	uint64_t seed;     /* makes the ids that are made up differ from those of other answers */
	struct slice used; /* the ids of the request's history, each between two line feeds; may be empty */
};

/*
 * Members that the neutral form has no place for, each as `,"name":value`. They belong to a piece of a tool call and to
 * its `function`, or to a message_delta and to its `delta`.
 */
struct chat_others {
	struct text outer, inner;
};

struct chat_reader {
	/* The caller sets this first group. */
	struct arena *arena;
	struct slice tools; /* the client's JSON, which tells a tool's whole name from a piece of it; may be empty */
	struct slice tool_names; /* the names in `tools`; NULL data: not listed yet */
	struct call_ids ids;
	const char *provider; /* its name; NULL: its reasoning details are left out */
	bool passing;         /* the client gets the provider's own events */
	bool may_search;      /* a translated request has offered a web search */
	enum chat_search_form search_form;

	bool calls_repaired;                            /* tool calls now differ from the provider's pieces */
	bool text_seen;                                 /* a chat completion chunk had a text, even an empty one */
	bool signature_seen;                            /* in the open block */
	bool text_ended;                                /* a block has ended, and no text has come since */
	bool text_told, image_told, annotated;          /* in chunks of chat completions */
	struct held_detail *first_detail, *last_detail; /* of proto/llm/openai/chat_details.c */
	struct chat_others *others;                     /* of the passing call whose event is being told */
	struct slice finish_word;                       /* as in struct chat_answer, while a finish is being told */
	struct source_marks *marks;                     /* of proto/llm/openai/chat_citations.c */
	struct chat_search_reading *search;             /* of search.h */
	struct usage usage;                             /* present: as far as it is known */
	uint64_t raw[9];                                /* the provider's own figures, cumulative */
	enum provider_tools provider_tools;
	bool started, in_tool, arguments_seen;
	bool free_refusal;     /* Converse has ended with one, and has yet to say whether there was output */
	bool interrupted;      /* chat_finish_interrupts() held for some choice */
	uint32_t tool_count;   /* begun */
	uint32_t tool_index;   /* the block of the last tool call */
	uint64_t sequence;     /* the last event's number plus one, where events are numbered */
	unsigned asked;        /* choices requested; set by the caller, 0 means one */
	uint32_t begun, ended; /* a bit for each choice */
	struct chat_reader_choice choices[CHAT_CHOICES_MAX]; /* where the dialect has several */
};

/*
 * An event that says nothing but one piece of text. If the next event differs only in that text, which is not empty,
 * and in its number, then reading it emits one event of this kind and changes nothing else.
 */
struct chat_delta {
	enum chat_event_kind kind;
	uint32_t choice;
	json_ref text;           /* a string */
	json_ref sequence;       /* the event's number, for reader->sequence; JSON_NONE: it has none */
	struct nesting *nesting; /* must be given each byte of the text; NULL: none */
};

/* What a reader needs to emit the events of one choice. */
struct chat_telling {
	const struct json_parser *p;
	struct chat_sink *sink;
	struct chat_reader *reader;
	uint32_t choice;
};
void chat_tell(const struct chat_telling *t, struct chat_event event); /* sets the event's choice */
void chat_tell_text(
	const struct chat_telling *t, enum chat_event_kind kind, struct slice text); /* unless it is empty */
void chat_tell_image(const struct chat_telling *t, const struct chat_part *image);
/* These two emit their event once for each choice, even if the provider repeats it. */
void chat_tell_start(const struct chat_telling *t, struct slice id); /* `id` names the member that has the id */
void chat_tell_finish(const struct chat_telling *t, enum chat_finish finish);

/* For dialects of one choice and one open block; their readers clear signature_seen and arguments_seen for each. */
void chat_tell_signature(struct chat_reader *reader, struct chat_sink *sink, struct slice piece);
void chat_tell_arguments(struct chat_reader *reader, struct chat_sink *sink, struct slice piece);
/* Ends the open call, if there is one. A call without arguments is one of an empty object. */
void chat_end_call(struct chat_reader *reader, struct chat_sink *sink);

/* Sends the start event of a stream with one choice, unless it has been sent. */
void chat_send_start(struct chat_reader *reader, struct chat_sink *sink, struct slice id);

/* Whether at least `at_least` choices began, and each of them has a finish reason. */
bool chat_all_ended(const struct chat_reader *reader, unsigned at_least);

enum { CHAT_ID_BYTES = 128 };

/*
 * Long parts of the kept output that written events repeat. They are left out of the written text, and the caller sends
 * them from where they lie. They stay unchanged in the arena. An event has at most one.
 */
enum { CHAT_LOANS_MAX = 5 /* three close an item, and two more a signature and its image */ };
enum { CHAT_LOAN_BYTES_MIN = 64 * 1024 };
struct chat_loans {
	unsigned count;
	struct chat_loan {
		size_t at; /* where in the written text it belongs */
		struct slice bytes;
	} of[CHAT_LOANS_MAX];
};

/* What a stream's last events repeat of those before: see responses/stream.c. */
struct chat_stream_output {
	struct arena *arena;
	struct text output;               /* the items of the answer as JSON, the last one as far as it came */
	struct chat_loans *loans;         /* the caller's, for one chat event; NULL: all is copied */
	size_t bytes_max;                 /* the caller's limit of `output`, if above RESPONSES_KEPT_BYTES */
	size_t item_at, part_at, text_at; /* in `output`: of the item and the part that are open */
	size_t name_at, name_bytes;       /* the quoted name of a tool call */
	uint32_t part_count;              /* of the open item */
	struct text annotations;          /* of the open part, as JSON without brackets */
	uint32_t annotation_count;
	uint64_t sequence;        /* the next event's number */
	enum chat_tool_form form; /* of the open call */
	bool no_memory;           /* why the writer gave up; else the output is too large */
	bool in_signature;        /* the open item's signature has begun */
};

struct chat_writer {
	char id[CHAT_ID_BYTES];
	unsigned id_size;
	bool started, finished;
	int open; /* the kind of the block that is open; -1: none */
	uint32_t block_count;
	uint32_t ended; /* a bit for each choice whose finish reason was sent */
	uint32_t tool_counts[CHAT_CHOICES_MAX];
	size_t thinking_bytes, signed_bytes; /* of reasoning_content: so far, and up to the last signature */
	enum chat_finish finish;
	size_t last_bytes; /* size of the last event, which is sent after the receipt is stored; 0: none */
	struct chat_stream_output kept;
	struct chat_others *others; /* the next event with a place for them takes them out; may be NULL */
	struct gemini_held *gemini; /* one for each choice: see gemini/reply.c */
};

/*
 * Reads a provider's list of choices into `answer` and its successors, calling `read` for each; a result other than 0
 * is returned. `answer` counts the bytes of all. -EPROTO if the list is empty.
 */
int chat_read_choices(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref list,
	int (*read)(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref choice));

/*
 * Iterates over a provider's choices, which `index` numbers. A choice without an index gets the lowest unused number. A
 * lone choice is number 0, unless several were requested. Numbers that nobody can have requested are skipped.
 * chat_next_choice() returns JSON_NONE after the last choice.
 */
struct chat_choices {
	json_ref at;     /* the next one */
	bool numbered;   /* their numbers count */
	uint32_t taken;  /* numbers, a bit for each */
	uint32_t number; /* of the one returned last */
};
/* If `list` is JSON_NONE or no array, there are no choices. */
struct chat_choices chat_choices_of(const struct json_parser *p, json_ref list, bool several_asked);
json_ref chat_next_choice(const struct json_parser *p, struct chat_choices *choices);

/* Sends an event that carries only a text, unless the text is empty. */
static inline void chat_send_text(struct chat_sink *sink, enum chat_event_kind kind, struct slice text)
{
	struct chat_event event = {.kind = kind, .text = text, .error = JSON_NONE};

	if (text.size)
		sink->event(sink, &event);
}

/* Reads the index of a content block, which is 0 if absent. Returns 0 or -EPROTO. */
int chat_read_index(const struct json_parser *p, json_ref object, struct slice key, uint32_t *index);

#endif
