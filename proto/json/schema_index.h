/* The places of a schema's document that a reference can name: by `$id`, by an anchor, or by a JSON pointer. */
#ifndef PROTO_JSON_SCHEMA_INDEX_H
#define PROTO_JSON_SCHEMA_INDEX_H

#include "proto/json/schema_node.h"

/* A value that has a URI or an anchor. */
struct schema_place {
	struct schema_place *next;
	json_ref value;
	struct schema_place *base;        /* the place of its resource; a resource's is itself */
	struct slice name;                /* a resource's URI, or the anchor */
	bool dynamic;                     /* an anchor that `$dynamicRef` or `$recursiveRef` searches for */
	struct schema_resource *resource; /* what the compiler made of a resource */
};

struct schema_index {
	/* Set by the owner. `memory` holds all of the index. */
	const struct json_parser *json;
	struct config_memory *memory;
	unsigned draft; /* 7 for that and earlier ones, 2019, 2020, or 0 if the document does not say */
	bool plain;     /* as in 0.1.1: ids name nothing, and a pointer leads from the top and has no escapes */

	struct schema_place *places; /* the latest first */
	unsigned place_count;
	struct schema_place **bases; /* by value */
};

/* 0, -ENOMEM, or -E2BIG for more than 4096 places or a URI above 2048 bytes. */
int schema_index_build(struct schema_index *index);

/* The value that `reference` names, as seen from the value `from`. JSON_NONE: it is not in this document. */
json_ref schema_index_resolve(const struct schema_index *index, json_ref from, struct slice reference);

#endif
