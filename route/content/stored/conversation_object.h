/*
 * The objects of /v1/conversations. Each is one row beside its key's responses, in the format of
 * proto/llm/responses/conversation.h. A change reads the row and replaces it, and begins again if another came first.
 */
#ifndef ROUTE_CONTENT_STORED_CONVERSATION_OBJECT_H
#define ROUTE_CONTENT_STORED_CONVERSATION_OBJECT_H

#include "proto/llm/responses/conversation.h"
#include "route/content/stored/stored_content.h"

#define CONVERSATION_ID_PREFIX "conv_"

enum { CONVERSATION_CHANGE_TRIES_MAX = 64 };

/* Whether the id has the gateway's form. Any other may be a provider's. */
bool conversation_object_is_own(struct slice id);
bool conversation_object_name(struct stored_content *stored, struct slice id); /* as stored_name() */

/* Makes room for the items of documents of `bytes` that have `count` items in all. False: out of memory. */
bool conversation_object_open_list(
	struct arena *arena, struct slice request_id, size_t bytes, size_t count, struct responses_items *list);

/* Parses the row that `stored` found. 0; stored->result; -ENOMEM; another error if the row is malformed. */
int conversation_object_read(const struct stored_content *stored, struct responses_stored *object);

/* 0; -E2BIG if the row would be larger than `bytes_max`; -ENOMEM. */
int conversation_object_write(struct arena *arena, const struct responses_stored *stored,
	const struct responses_items *added, size_t bytes_max, struct slice *row);

/* For an error of these functions or of the store. */
struct api_error conversation_object_error(int err);
struct api_error conversation_error_not_stored(struct slice param); /* the workspace stores none */

#endif
