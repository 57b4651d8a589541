/*
 * Conversations of the Responses API. `previous_response_id`, `conversation`, item references and sealed summaries are
 * resolved before routing, one after another, so that any provider can continue. A response is stored before the client
 * gets it, so that it can be continued at once. A conversation belongs to the key that created it. proto/llm/responses
 * defines the row's format.
 *
 * A turn's row holds only what is new: the previous response, its own input and its own response. It inherits the rest,
 * which is the input of the earlier rows.
 */
#ifndef ROUTE_CONTENT_STORED_CONVERSATION_H
#define ROUTE_CONTENT_STORED_CONVERSATION_H

#include "route/content/stored/conversation_object.h"

enum conversation_wanted { WANTS_PREVIOUS, WANTS_ITEMS, WANTS_OBJECT };

/* The object of /v1/conversations that a request names. */
struct named_conversation {
	struct slice id;
	struct slice echo;            /* `,"conversation":{...}`, for the response */
	uint32_t known_count;         /* the items at the beginning of the input that came from it */
	struct responses_items added; /* the turn's own */
	unsigned tries;               /* to add them */
};

struct conversation { /* Set kept.scope, `api`, master_key, request_id and may_detach, and zero the rest. */
	struct stored_content stored;
	enum api api;
	const char *master_key;
	struct slice request_id; /* without its prefix */
	bool may_detach;         /* The request has a client of its own, so `background` is possible. */
	bool background,
		client_streams;     /* A response in the background is streamed, whether or not its client asked. */
	struct slice background_id; /* quoted: it is given out before a provider names one */
	struct named_conversation *named; /* NULL: none */
	enum conversation_wanted wanted;
	struct slice rewritten;                  /* the request to read instead of this one; NULL data: none */
	bool store;                              /* The response is to be stored. */
	struct slice previous_id, previous_json; /* plain and quoted; NULL data: no previous response */
	struct slice input;                      /* points into the request's body */
	struct slice summary_table;              /* of placeholders, sealed; NULL data: none */
	unsigned lookups;                        /* responses looked up so far for item references */
	struct slice history;                    /* the items at the beginning of the input that earlier rows hold */
	uint64_t link_owner;                     /* kept.owner of the row that `link` names */
	struct vault_link link;                  /* to the last of those earlier rows */
	struct slice answer, row;                /* valid while the response is being stored */
	bool wants_row;                          /* The request refers to the row that `stored` names. */
};

/* These two run on the shard, and done() follows. All other functions run on any thread. */
void conversation_ask(struct conversation *conversation, stored_done *done);  /* reads the wanted row */
void conversation_keep(struct conversation *conversation, stored_done *done); /* stores the prepared row */

/* Whether `input` is read when the response is there. */
static inline bool conversation_needs_input(const struct conversation *conversation)
{
	return conversation->store || conversation->named || conversation->api == API_COMPACT;
}

/* Parses a copy of `input` as an array. 0 or -errno. */
int conversation_view_input(const struct conversation *conversation);

/* Finds the request's next reference, and sets wants_row or `rewritten`. The view holds the request. */
enum stored_progress conversation_read(struct conversation *conversation, struct api_error *refusal);

/* After done(): sets *body to the request with the reference replaced by what was found. Overwrites the view. */
enum stored_progress conversation_merge(
	struct conversation *conversation, struct slice *body, struct api_error *refusal);

/* Restores what was not sent to the provider. The view holds the response; `response` may be JSON_NONE. */
void conversation_edit_answer(const struct conversation *conversation, json_ref response, struct json_edits *edits);

/* Prepare the row for a whole response, or for the one in a stream's last event. Overwrite the view. 0 or -errno. */
int conversation_write_answer(struct conversation *conversation, const struct iovec *pieces, unsigned count);
int conversation_write_event(struct conversation *conversation, struct slice event);

/* Returns such a response or event with `store: false`. Overwrites the view. NULL data: it stays as it is. */
struct slice conversation_deny_storing(
	const struct conversation *conversation, const struct iovec *pieces, unsigned count, bool is_event);

/* Lists the turn's items in named->added, from a whole response or a stream's last event. As above. */
int conversation_list_turn(
	struct conversation *conversation, const struct iovec *pieces, unsigned count, bool is_event);

/* After done(): whether the row was refused because of its link, and must be written again with its whole history. */
bool conversation_needs_whole(const struct conversation *conversation);
int conversation_write_whole(struct conversation *conversation);

#endif
