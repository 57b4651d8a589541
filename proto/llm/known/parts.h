/*
 * The types of input items, content parts and blocks that the gateway knows, in all dialects of its clients, and what
 * each brings into a prompt besides its own bytes.
 */
#ifndef PROTO_LLM_KNOWN_PARTS_H
#define PROTO_LLM_KNOWN_PARTS_H

#include "core/slice.h"

enum part_role {
	PART_PLAIN, /* brings nothing, but may hold other parts; also any type without a row */
	PART_IMAGE,
	PART_RECORDING, /* audio or video at a URL */
	PART_FILE,
	PART_REFERENCE, /* to an item that the provider stores */
	PART_TOOLS,     /* it offers tools, as the request's `tools` does */
	PART_TRIGGER,   /* of a compaction: the model is told to summarise, and its answer is no message */
};

struct known_part {
	struct slice type;
	enum part_role role;
};

extern const struct known_part known_parts[]; /* ends with a row of zeros */

enum part_role part_role_of(struct slice type);

#endif
