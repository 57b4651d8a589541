/* Shared by the files that fit a passthrough request, which stays in its own dialect. */
#ifndef PROTO_LLM_FIT_PASSTHROUGH_H
#define PROTO_LLM_FIT_PASSTHROUGH_H

#include "proto/llm/fit/internal.h"

struct passthrough {
	struct fit *fit;
	const struct json_parser *p;
	enum api api;
	bool strict, loosened; /* the tool that is being fitted is so, or has only asked for it */
	/* The state of a Messages history, up to the message that is being fitted. */
	bool in_prefill, calling, thought;
	json_ref first_call;    /* of the current message, if it needs a signature; else 0 */
	json_ref unsearched;    /* its first block, until these two have been looked for; then 0 */
	json_ref first_thought; /* that it keeps; 0: none */
	json_ref last_thought;
	bool in_last_text;           /* of a prefill */
	struct slice role, content;  /* what is mapped of the current message */
	bool adds_marks;             /* so every cache_control of the request is null, and is removed */
	json_ref places[FIT_PLACES]; /* the tools, blocks or strings that get a cache mark; 0: none */
};

/* A mapper returns the JSON that replaces a value, or one of these. */
#define FIT_SAME SLICE_NONE
#define FIT_REMOVED SLICE("")
typedef struct slice fit_mapper(struct passthrough *passthrough, json_ref value);

/* json_map.c: maps each member or element. Nothing is copied unless one of them changes. */
struct slice fit_map(struct passthrough *passthrough, json_ref container, fit_mapper *map);
/* FIT_SAME where the string is `text` already, FIT_REMOVED for NULL data. */
struct slice fit_map_text(struct passthrough *passthrough, json_ref string, struct slice text);
/* Returns FIT_REMOVED, and names the member as dropped unless it is null or false. */
struct slice fit_map_drop(struct passthrough *passthrough, json_ref member);
/* Returns the mapped object with one more member. */
struct slice fit_map_add(struct passthrough *passthrough, json_ref object, struct slice mapped, struct slice member);

static inline bool fit_key_is(const struct passthrough *passthrough, json_ref member, const char *key)
{
	return slice_equal(json_key(passthrough->p, member), slice_of_string(key));
}

/* cache_auto.c: the first chooses the places, and the second marks a value that was mapped if it is one of them. */
void fit_place_marks(struct passthrough *passthrough, json_ref tools, json_ref system, json_ref messages);
struct slice fit_map_mark(struct passthrough *passthrough, json_ref value, struct slice mapped);

bool fit_is_blank(const struct passthrough *passthrough, json_ref value);   /* passthrough_messages.c */
bool fit_is_function(const struct passthrough *passthrough, json_ref tool); /* passthrough_tools.c */
fit_mapper fit_map_messages, fit_map_content;                               /* passthrough_messages.c */
fit_mapper fit_map_tools, fit_map_named; /* passthrough_tools.c; the second takes a member of a call or a choice */

#endif
