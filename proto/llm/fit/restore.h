/*
 * The way back from a fitted request (fit.h): an answer gets the names and ids that the client used, and a call of the
 * tool that stands for a response format becomes text. A fit_changes lives in the request's arena, refers to no JSON
 * view, and serves one answer or one stream.
 */
#ifndef PROTO_LLM_FIT_RESTORE_H
#define PROTO_LLM_FIT_RESTORE_H

#include "proto/llm/chat/answer.h"
#include "proto/llm/repair/nesting.h"

struct fit_rename {
	struct fit_rename *next;
	struct slice sent, original;
	const struct chat_tool_origin *origin; /* of a tool; NULL: a plain function */
};

/* A trie over the bits of the hash, so that no choice of words makes a look-up long. */
struct fit_known_word {
	struct fit_known_word *children[2];
	uint64_t hash;
	uint32_t calls, results; /* with this id */
	struct slice alias;      /* a parameter's other name, quoted */
};

/* Of one call's arguments, which may come in pieces. Zero at first. */
struct fit_renaming {
	struct nesting nesting;
	bool in_key, in_value; /* of the outermost object */
	struct text out;
	size_t ready_bytes; /* of `out`; a key that has not ended follows */
};

/* A strict response format that the provider does not get as it is, so that its answer has to be checked. */
struct fit_unenforced {
	struct slice schema;  /* the client's; NULL data: there is none */
	struct text streamed; /* the text of a stream's first choice */
	bool unchecked;       /* that choice has a refusal or a call, or memory has run out */
	bool stopped;         /* it has come to its natural end, and has only text */
};

struct fit_changes {
	struct fit_unenforced unenforced;
	struct fit_rename *names, *ids;
	struct fit_known_word *parameters; /* by the names that were sent */
	struct slice format_tool;          /* its name; NULL data: there is none */
	struct fit_stops *stops;           /* see stops.h; NULL: the provider has them all */
	bool hides_thoughts;               /* and their signatures, which are of no use without them */
	/* The state of a stream: each of these has a bit for each choice. */
	uint32_t in_format;         /* the call begun last is of the format tool */
	uint32_t answered, repeats; /* the format tool was called once, and again */
	uint32_t called;            /* a tool of the client's was called */
	uint32_t released;          /* the choice's text is no longer held */
	struct text held[CHAT_CHOICES_MAX];
	struct fit_renaming renamings[CHAT_CHOICES_MAX]; /* of the call begun last */
};

struct fit_known_word **fit_link_of(struct fit_known_word **words, uint64_t hash);
struct slice fit_alias(struct fit_known_word *names, struct slice name, struct slice otherwise);

/* Gives the outermost keys their aliases. *piece may become empty, and lasts until the next. False: memory is out. */
bool fit_rename_arguments(
	struct fit_renaming *r, struct fit_known_word *names, struct arena *arena, struct slice *piece);

/* Restores every choice of the answer. 0; -ENOMEM. */
int fit_restore_answer(const struct fit_changes *changes, struct arena *arena, struct chat_answer *answer);

/* A call's event must have its whole name. 1; 0: the client does not get this event; -ENOMEM. */
int fit_restore_event(struct fit_changes *changes, struct arena *arena, struct chat_event *event);

/* Takes each event that the client gets. */
void fit_note_streamed(struct fit_unenforced *format, struct arena *arena, const struct chat_event *event);

/*
 * With a format tool, a stream's first text may be a preamble to the tool call, which would spoil the JSON. True: this
 * text event is held or dropped. False: send what fit_release_text() returns, and then the event. Also call
 * fit_release_text() when a choice ends.
 */
bool fit_hold_text(struct fit_changes *changes, struct arena *arena, const struct chat_event *event);
struct slice fit_release_text(struct fit_changes *changes, uint32_t choice);

#endif
