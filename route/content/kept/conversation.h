/*
 * Conversations of the Responses API. `previous_response_id` and references to items are resolved before the plan is
 * made, so that any provider can continue; an answer is kept before the client has it, so that it can be continued at
 * once. A conversation belongs to the key that had it. The row's format is proto/llm/responses'.
 *
 * A turn's row holds what is new: the answer before it, its own input and its answer. It inherits the rest, which is
 * the input of the rows before.
 */
#ifndef ROUTE_CONTENT_KEPT_CONVERSATION_H
#define ROUTE_CONTENT_KEPT_CONVERSATION_H

#include "route/content/kept/kept.h"

struct conversation { /* zeroed but for kept.scope */
	struct kept kept;
	bool store;                              /* the answer is to be kept */
	struct slice previous_id, previous_json; /* as it is, and quoted; NULL data: it continues none */
	struct slice input;                      /* in the request's body */
	unsigned lookups;                        /* of responses whose items the input refers to */
	struct slice history;                    /* the items at the beginning of the input that earlier rows hold */
	uint64_t link_owner;                     /* kept.owner of the row that `link` names */
	struct vault_link link;                  /* to the last of these */
	struct slice answer, row;                /* while it is being kept */
	bool wants_row;                          /* the request refers to the one that `kept` names */
};

/* These two use the shard, and done() follows. All others run on any thread. */
void conversation_ask(struct conversation *conversation, kept_done *done);  /* for the row that is wanted */
void conversation_keep(struct conversation *conversation, kept_done *done); /* the row that was written */

/* Finds the next thing that the request refers to, and sets wants_row. The view holds the request. */
enum kept_progress conversation_read(struct conversation *conversation, struct api_error *refusal);

/* After done(): *body becomes the request with what was found in the place of the reference. Takes the view. */
enum kept_progress conversation_merge(struct conversation *conversation, struct slice *body, struct api_error *refusal);

/* Puts back the id that the provider was not told. The view holds the answer; `response` may be JSON_NONE. */
void conversation_edit_answer(const struct conversation *conversation, json_ref response, struct json_edits *edits);

/* Write the row for a whole answer, or for the one in a stream's last event. Take the view. 0; -errno. */
int conversation_write_answer(struct conversation *conversation, const struct iovec *pieces, unsigned count);
int conversation_write_event(struct conversation *conversation, struct slice event);

/* After done(): whether the row was refused for its link, and is to be written again with all of its history. */
bool conversation_needs_whole(const struct conversation *conversation);
int conversation_write_whole(struct conversation *conversation);

#endif
