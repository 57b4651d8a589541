/*
 * What the gateway makes of whole lists of items: the objects of /v1/conversations, and the result of
 * /v1/responses/compact. Pure.
 *
 * A conversation is stored as {"conversation":{...},"ids":[...],"items":[...]}. Its items are as a provider gets them,
 * so that a turn copies them in one piece. They get their ids, and the form that clients expect, when they are shown.
 */
#ifndef PROTO_LLM_RESPONSES_CONVERSATION_H
#define PROTO_LLM_RESPONSES_CONVERSATION_H

#include "proto/llm/responses/responses.h"

/* Before a summary that the gateway has encrypted, in a compaction item. */
#define RESPONSES_SEALED_MARK SLICE("tollgate1.sealed-summary.")

/* What an item may grow by when it is listed or shown, and a document besides its items. */
enum { RESPONSES_ITEM_FRAME_BYTES = 256 };

/* Items and their ids, each as JSON values with commas between them. */
struct responses_items {
	struct text ids, items;
	struct slice request_id; /* letters and digits, from which new ids are made */
	uint32_t count;
};

/* These append to `list`. The last two are in history.c. */
void responses_list_id(const struct json_parser *p, json_ref item, struct slice own_id, struct responses_items *list);
void responses_list_input(const struct json_parser *p, json_ref first, struct responses_items *list);
void responses_list_output(const struct json_parser *p, json_ref response, struct responses_items *list);

/* Writes a request's `input` as an array, with at most RESPONSES_KEPT_FRAME_BYTES more. It may have NULL data. */
void responses_write_input(struct slice input, struct text *list);

/* What a client may add to a conversation. `items` and `metadata` may be JSON_NONE. 0; -EINVAL with *problem. */
int responses_check_items(const struct json_parser *p, json_ref items, struct api_problem *problem);
int responses_check_metadata(const struct json_parser *p, json_ref metadata, struct api_problem *problem);

struct responses_stored {
	struct slice object, ids, items; /* the lists without their brackets */
};

/* The view holds a stored conversation. 0; -EPROTO. */
int responses_read_stored(const struct json_parser *p, struct responses_stored *stored);
size_t responses_stored_bytes(const struct responses_stored *stored, const struct responses_items *added);
void responses_write_stored(
	const struct responses_stored *stored, const struct responses_items *added, struct text *row);

/* `id` is JSON. */
void responses_show_item(const struct json_parser *p, json_ref item, struct slice id, struct text *json);

/* What follows the mark in a compaction item. NULL data: it is another item, or is not sealed by the gateway. */
struct slice responses_sealed_summary(const struct json_parser *p, json_ref item);

/* Whether an item stays beside a summary. */
bool responses_outlasts_summary(const struct json_parser *p, json_ref item);

#endif
