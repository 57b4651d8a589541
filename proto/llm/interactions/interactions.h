/*
 * Google's Interactions API, as a layer over the Responses API. A request is written once more, as one to that API, and
 * the finished response is reshaped on its way out. All code in between sees Responses, and so stores its turns, too.
 * A step is an item, and has the same index.
 *
 * Such a request is always translated, also for a provider that speaks Responses. So its events are the gateway's own,
 * and it may have a member that no provider knows. Pure.
 */
#ifndef PROTO_LLM_INTERACTIONS_INTERACTIONS_H
#define PROTO_LLM_INTERACTIONS_INTERACTIONS_H

#include "proto/llm/responses/responses.h"

/* Google's signatures are base64. So an `encrypted_content` that is not Gemini's own is encoded, and then begins so. */
#define INTERACTIONS_ENCODED_MARK SLICE("dG9sbGdhdGUx") /* "tollgate1" */

/* A request as it is rewritten. Functions return 0, or -EINVAL with *problem. The caller looks at out->full. */
struct interactions_request {
	const struct json_parser *p;
	struct arena *arena;
	struct text *out;
	struct api_problem *problem;
};

/* request.c. The new request is at most so many times as large, and so many bytes more. */
enum { INTERACTIONS_GROWTH_MAX = 6, INTERACTIONS_FRAME_BYTES = 1024 };
int interactions_write_request(const struct interactions_request *r);

int interactions_write_input(const struct interactions_request *r, json_ref input); /* steps.c */
extern const struct chat_dialect chat_interactions;                                 /* options.c */

/* reply.c. These return text in the arena, with NULL data if memory is out. */
struct slice interactions_of_response(const struct json_parser *p, json_ref response, struct arena *arena);
/* `events` are whole ones. The result may be empty. It takes the view. */
struct slice interactions_of_events(struct json_parser *p, struct slice events, struct arena *arena);

/* `,"name":` and the object's member `from`, unless that is absent or null. */
static inline void interactions_copy(
	const struct json_parser *p, json_ref object, const char *from, const char *name, struct text *out)
{
	chat_write_json(out, slice_of_string(name), chat_member_json(p, object, slice_of_string(from)));
}

#endif
