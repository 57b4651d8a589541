/* Answers and the events of streams, in the neutral form of chat.h. */
#ifndef PROTO_LLM_CHAT_ANSWER_H
#define PROTO_LLM_CHAT_ANSWER_H

#include "core/arena.h"
#include "proto/llm/chat/api.h"
#include "proto/llm/chat/part.h"

struct chat;

enum { CHAT_CHOICES_MAX = 16 }; /* answers of one call */

enum chat_finish { CHAT_FINISH_NONE, CHAT_FINISH_STOP, CHAT_FINISH_LENGTH, CHAT_FINISH_TOOLS, CHAT_FINISH_FILTER };

/* As receipts and OpenAI's clients call it; NULL data for none. */
struct slice chat_finish_name(enum chat_finish finish);
enum chat_finish chat_finish_of(struct slice name); /* any that is unknown is a stop */
bool chat_finish_interrupts(struct slice name);     /* it is such a stop, and no known word for a natural end */

/* A whole answer. Where several were asked for, `next` is another of them: its choice, parts and reason alone count. */
struct chat_answer {
	struct chat_answer *next;
	uint32_t choice; /* its number */
	struct slice id;
	struct chat_parts parts;
	enum chat_finish finish;
	struct usage usage;
	uint64_t output_bytes;
	bool hollow;      /* as in struct api_answer */
	bool interrupted; /* by chat_finish_interrupts() */
};

bool chat_is_interrupted(const struct chat_answer *answer); /* any of its choices */

/* The answer of the next choice, behind `last` and zeroed; NULL: chat->err is set. */
struct chat_answer *chat_add_choice(struct chat *chat, struct chat_answer *last);

/* An answer's next part of that kind, and its bytes; nothing of an empty text. 0; -ENOMEM, -E2BIG. */
int chat_add_text(struct chat *chat, struct chat_answer *answer, enum chat_part_kind kind, struct slice text);

/* An image counts as so many bytes of an answer: those of the 1,290 tokens that Gemini bills for one. */
enum { CHAT_IMAGE_OUTPUT_BYTES = 1290 * USAGE_BYTES_PER_TOKEN };

/* An answer's next part: a copy of this image. 0; -ENOMEM, -E2BIG. */
int chat_add_image(struct chat *chat, struct chat_answer *answer, const struct chat_part *image);

/* A copy of the citation, for the last part if that is a text. 0; -ENOMEM, -E2BIG. */
int chat_add_citation(struct chat *chat, struct chat_answer *answer, const struct chat_citation *citation);

/* What of an answer is the gateway's. */
struct chat_frame {
	struct slice model_json; /* quoted */
	struct slice members;    /* `"x-llm-gateway":{...}`, may be empty */
	uint64_t created_s, prompt_tokens_estimate;
	bool include_usage;
	struct usage usage;       /* settled, for the end of a stream */
	struct slice id;          /* the gateway's own of the request: letters and digits */
	struct slice echo;        /* as struct chat has it */
	struct slice previous_id; /* the answer that the conversation continues; NULL data: none */
	bool kept;                /* the gateway keeps the conversation */
	bool compacts;            /* as struct chat has it */
};

/* Streams: a reader takes a provider's events apart, a writer puts the client's together. */
enum chat_event_kind {
	CHAT_EVENT_START, /* once for each choice, with the answer's id */
	CHAT_EVENT_TEXT,
	CHAT_EVENT_REFUSAL,
	CHAT_EVENT_THINKING,
	CHAT_EVENT_SIGNATURE,
	CHAT_EVENT_REDACTED,
	CHAT_EVENT_TOOL,      /* begins a call: id, name */
	CHAT_EVENT_ARGUMENTS, /* a piece of the arguments of the call begun last, or of `index` */
	CHAT_EVENT_CITATION,  /* of the text that is being told */
	CHAT_EVENT_IMAGE,     /* a whole one: `text` is its base64, `name` its media type */
	CHAT_EVENT_FINISH,
	CHAT_EVENT_ERROR, /* the provider's own error */
	CHAT_EVENT_END    /* the provider said that this is all */
};

struct chat_event {
	enum chat_event_kind kind;
	uint32_t choice; /* whose it is; below CHAT_CHOICES_MAX */
	struct slice id, name, text;
	struct slice signature;                /* of the thought that led to a call, where the provider tells it */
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
struct chat_reader_choice {
	uint32_t tool_count;                          /* begun */
	struct pieced_call *current_call, *last_call; /* of proto/llm/openai/call_pieces.c */
};

struct chat_reader {
	/* The caller's. */
	struct arena *arena;
	struct slice tools; /* the client's JSON, which tells a tool's whole name from a piece of it; may be empty */
	struct slice tool_names; /* in those; NULL data: not listed yet */
	uint64_t id_seed;        /* makes the ids that are made up for calls differ from those of other answers */
	const char *provider;    /* its name; NULL: its reasoning details are left out */
	bool passing;            /* the client gets the provider's own events */

	bool calls_repaired;                            /* from here on calls are told otherwise than they came */
	bool text_seen;                                 /* in chunks of chat completions, though it was empty */
	bool signature_seen;                            /* in the open block */
	bool text_ended;                                /* a block has ended, and no text has come since */
	bool text_told, image_told, annotated;          /* in chunks of chat completions */
	struct held_detail *first_detail, *last_detail; /* of proto/llm/openai/chat_details.c */
	struct source_marks *marks;                     /* of proto/llm/openai/chat_citations.c */
	struct usage usage;                             /* present: as far as it is known */
	uint64_t raw[9];                                /* the provider's own figures, cumulative */
	bool started, in_tool, arguments_seen;
	bool interrupted;      /* a choice was, by chat_finish_interrupts() */
	uint32_t tool_count;   /* begun */
	uint32_t tool_index;   /* of the last one's block */
	uint64_t sequence;     /* behind the last event's number, where events are numbered */
	unsigned asked;        /* how many choices; the caller's, 0: one */
	uint32_t begun, ended; /* a bit for each choice */
	struct chat_reader_choice choices[CHAT_CHOICES_MAX]; /* where the dialect has several */
};

/* One choice of an event, as a reader tells of it. */
struct chat_telling {
	const struct json_parser *p;
	struct chat_sink *sink;
	struct chat_reader *reader;
	uint32_t choice;
};
void chat_tell(const struct chat_telling *t, struct chat_event event); /* as its choice's */
void chat_tell_text(
	const struct chat_telling *t, enum chat_event_kind kind, struct slice text); /* unless it is empty */
void chat_tell_image(const struct chat_telling *t, const struct chat_part *image);
/* Each once for a choice, whatever a provider repeats. */
void chat_tell_start(const struct chat_telling *t, struct slice id); /* the member of the event that has it */
void chat_tell_finish(const struct chat_telling *t, enum chat_finish finish);

/* For dialects of one choice and one open block; their readers clear signature_seen and arguments_seen for each. */
void chat_tell_signature(struct chat_reader *reader, struct chat_sink *sink, struct slice piece);
void chat_tell_arguments(struct chat_reader *reader, struct chat_sink *sink, struct slice piece);

/* Whether at least so many choices began, and each that began has said why it ended. */
bool chat_all_ended(const struct chat_reader *reader, unsigned at_least);

enum { CHAT_ID_BYTES = 128 };

/* What a stream's last events repeat of those before: see responses/stream.c. */
struct chat_kept {
	struct arena *arena;
	struct text output;               /* the items of the answer as JSON, the last one as far as it came */
	size_t bytes_max;                 /* of `output`, where more than RESPONSES_KEPT_BYTES may be; the caller's */
	size_t item_at, part_at, text_at; /* in `output`: of the item and the part that are open */
	size_t name_at, name_bytes;       /* of a call's, quoted */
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
	uint32_t ended; /* choices whose reason is told, a bit for each */
	uint32_t tool_counts[CHAT_CHOICES_MAX];
	size_t thinking_bytes, signed_bytes; /* of reasoning_content: so far, and up to the last signature */
	enum chat_finish finish;
	size_t last_bytes; /* of what the end wrote: the dialect's last event, which the receipt goes before; 0: none */
	struct chat_kept kept;
};

/*
 * Reads a provider's list of choices, each by `read` (0, or what to return), into the answer and those behind it; their
 * bytes are the answer's. -EPROTO when there is none.
 */
int chat_read_choices(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref list,
	int (*read)(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref choice));

/*
 * Goes through a provider's list of choices, which number themselves in `index`; what says no number has the first one
 * that nobody has: one whose 0 was left out is 0. So is a lone one, unless several were asked for and it may be any of
 * them. Numbers that nobody can have asked for are passed over. JSON_NONE: behind the last one.
 */
struct chat_choices {
	json_ref at;     /* the next one */
	bool numbered;   /* their numbers count */
	uint32_t taken;  /* numbers, a bit for each */
	uint32_t number; /* of the one returned last */
};
/* JSON_NONE, no array: of none. */
struct chat_choices chat_choices_of(const struct json_parser *p, json_ref list, bool several_asked);
json_ref chat_next_choice(const struct json_parser *p, struct chat_choices *choices);

#endif
