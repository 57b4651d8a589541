/*
 * Claude's Messages at Bedrock's InvokeModel. Bedrock refuses a whole request for one member or beta that it does not
 * know, so a body keeps only the known ones. Pure.
 */
#ifndef PROTO_LLM_BEDROCK_INVOKE_H
#define PROTO_LLM_BEDROCK_INVOKE_H

#include "core/config_values.h"
#include "proto/llm/chat/chat.h"

#define BETA_STREAMED_ARGUMENTS "fine-grained-tool-streaming-2025-05-14"

struct invoke_request {
	const struct json_parser *json; /* holds `body` */
	char *body;                     /* as Anthropic would get it */
	struct slice asked_betas;       /* the client's header */
	bool streams_arguments;
	const struct model_traits *traits;
	const struct strings *extra_betas, *extra_fields;
	struct chat *notes; /* gets the dropped names, and has the arena */
};

/* invoke_body.c: changes the body in place, which spoils the view. The two pieces are the new body. 0; -ENOMEM. */
int invoke_write_body(const struct invoke_request *request, struct iovec pieces[static 2]);

/* Adds a copy of the name to request->notes, since the body loses it. */
void invoke_note_dropped(const struct invoke_request *request, struct slice name);

/* invoke_betas.c: the betas that are sent, as the elements of a JSON list. NULL data: out of memory. */
struct slice invoke_list_betas(const struct invoke_request *request);

/* Whether a request of any API asks for a tool's arguments as the model writes them. `betas` is its header. */
bool bedrock_asks_for_streamed_arguments(const struct json_parser *json, struct slice betas);

/* invoke_choice.c: whether InvokeModel can do all that these Messages ask for. `chat` was read from the view. */
bool invoke_takes_request(const struct json_parser *json, const struct chat *chat, const struct strings *extra_fields);

bool bedrock_is_converse_field(struct slice name);

static inline bool invoke_is_extra(const struct strings *extras, struct slice name)
{
	for (unsigned i = 0; i < extras->count; i++)
		if (slice_equal(name, slice_of_string(extras->list[i])))
			return true;
	return false;
}

#endif
