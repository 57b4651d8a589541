/* A compiled schema: a graph of nodes that schema_make.c builds and schema_check.c walks. */
#ifndef PROTO_JSON_SCHEMA_NODE_H
#define PROTO_JSON_SCHEMA_NODE_H

#include "core/config_memory.h"
#include "proto/json/regex.h"
#include "proto/json/schema.h"
#include "proto/json/schema_value.h"

/* The types of a value, as bits. An integer is a number as well. */
enum {
	TYPE_NULL = 1,
	TYPE_BOOLEAN = 2,
	TYPE_INTEGER = 4,
	TYPE_NUMBER = 8,
	TYPE_STRING = 16,
	TYPE_ARRAY = 32,
	TYPE_OBJECT = 64,
	TYPE_COUNT = 7
};

struct schema_nodes {
	unsigned count;
	const struct schema_node **list;
};

struct schema_names {
	unsigned count;
	struct slice *list;
};

/* A member of `properties`, `patternProperties`, a dependency or a discriminator's mapping. */
struct schema_entry {
	struct slice name;
	const struct regex *pattern; /* the name, in `patternProperties` */
	const struct schema_node *node;
};

struct schema_map {
	unsigned count;
	struct schema_entry *list; /* sorted by name */
};

struct schema_anchor {
	struct schema_anchor *next;
	struct slice name; /* empty: `$recursiveAnchor` */
	const struct schema_node *node;
};

/* The document, or a part of it with an `$id` of its own. */
struct schema_resource {
	struct schema_anchor *dynamic_anchors;
};

struct schema_range { /* of a count */
	uint64_t least, most;
};

struct schema_numbers {
	double minimum, maximum, above, below, multiple; /* NaN: none */
};

struct schema_arrays {
	struct schema_range count, contained;
	struct schema_nodes prefix;
	const struct schema_node *rest, *contains, *unevaluated;
	bool unique;
};

struct schema_objects {
	struct schema_range count;
	struct schema_names required;
	struct schema_map properties, patterns, dependent_schemas, dependent_names, dependencies;
	const struct schema_node *additional, *names, *unevaluated;
};

/* A NULL node stands for a keyword that is absent. */
struct schema_node {
	const struct schema_resource *resource;
	bool never;     /* the schema `false` */
	bool nullable;  /* null passes, whatever else the node says */
	unsigned types; /* 0: any */
	const struct schema_value *constant;
	const struct schema_value *choices; /* the array of `enum` */
	struct schema_numbers numbers;
	struct schema_range length;
	const struct regex *pattern;
	struct slice pattern_text;
	struct schema_arrays arrays;
	struct schema_objects objects;
	struct schema_nodes all, any, one;
	const struct schema_node *negated, *condition, *then, *otherwise, *refers, *refers_dynamically;
	struct slice dynamic_name;  /* the outermost anchor of this name replaces that target; NULL data: none does */
	struct slice discriminator; /* a member whose value chooses one of `branches` in place of `one` or `any` */
	struct schema_map branches;
	unsigned char color; /* of the search for cycles */
};

struct json_schema {
	struct config_memory memory;
	const struct schema_node *root;
	bool contains_evaluates; /* from 2020-12 on, `unevaluatedItems` skips what `contains` matched */
};

extern const struct slice schema_type_names[TYPE_COUNT]; /* by the bit's number */

#endif
