/*
 * References to what a provider stores: files, conversations, prompts, vector stores and the like. The provider shows
 * these to whoever has the credential, so a request may name them only at a credential that is its workspace's alone.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_REFERENCES_H
#define ROUTE_ROUTING_DEPLOYMENTS_REFERENCES_H

#include "proto/json/json.h"

/* The static name of the first such field of the chat request in the view, in any dialect. NULL data: it has none. */
struct slice references_find(const struct json_parser *json);
struct slice references_find_in_image_edit(const struct json_parser *json);

enum { FILE_REFERENCES_MAX = 64 };

struct file_references {    /* zeroed: none */
	struct slice field; /* static: the name of one that has an id */
	unsigned count;
	struct slice ids[FILE_REFERENCES_MAX]; /* each once; they lie in the view */
};

/* As those two, but it passes over the ids of files that it can note in `files`. */
struct slice references_sift(const struct json_parser *json, bool image_edit, struct file_references *files);

#endif
