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

#endif
