/*
 * References to what a provider stores: files, conversations, prompts, vector stores, buckets and the like. The
 * provider shows these to whoever has the credential. One search serves every API: it goes by the names of members,
 * wherever they stand, and skips only what holds the caller's own data, such as schemas and arguments. Pure.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_REFERENCES_H
#define ROUTE_ROUTING_DEPLOYMENTS_REFERENCES_H

#include "proto/json/json.h"

struct references {
	struct slice *files; /* in: gets the first `files_max` ids, repeats too; they lie in the view */
	unsigned files_max;
	/* Out. A field's name is static, and has NULL data if there is no such field. */
	unsigned file_count;
	struct slice file_field;  /* the first that names a file by its id */
	struct slice other_field; /* the first that names anything else */
};

/*
 * Searches the request, form or realtime event in the view. Only a chat can name a stored conversation or its items:
 * those that a realtime event names are its session's own.
 */
void references_find(const struct json_parser *json, bool is_chat, struct references *found);

/* Whether one field of a form, such as mask[file_id], is a reference. */
bool references_in_field(struct slice name, struct slice value);

#endif
