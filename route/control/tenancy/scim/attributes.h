/*
 * A SCIM message as a tree that can be patched (RFC 7644, section 3.5.2). Names match in any case. It knows no schema,
 * so values come back as they were sent. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_SCIM_ATTRIBUTES_H
#define ROUTE_CONTROL_TENANCY_SCIM_ATTRIBUTES_H

#include "core/config_memory.h"
#include "core/text.h"
#include "proto/json/json.h"

#define SCIM_USER_SCHEMA "urn:ietf:params:scim:schemas:core:2.0:User"

struct attribute {
	struct slice name; /* NULL data: it is an item of a list, or the root */
	enum json_type type;
	struct slice text; /* of a string, unescaped; or the JSON of another scalar. A NUL follows it. */
	struct attribute *first, *next;
	bool is_wanted; /* attributes_choose()'s own */
};

struct scim_reader {
	struct config_memory *memory; /* of the trees */
	struct json_parser *json;
	const char *fault; /* after a failure, the scimType; NULL if memory is out */
	char detail[256];
};

/* Notes a fault. Always false. */
bool scim_fault(struct scim_reader *reader, const char *type, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

struct attribute *attributes_parse(struct scim_reader *reader, struct slice json); /* an object; NULL: a fault */
void attributes_print_members(const struct attribute *object, struct text *json);

struct attribute *attribute_find(const struct attribute *object, struct slice name); /* Either may be NULL. */
void attribute_remove(struct attribute *object, struct slice name);
/* Sets a scalar, or an empty object. `text` must outlive the tree. NULL: out of memory. */
struct attribute *attribute_set(struct scim_reader *reader, struct attribute *object, struct slice name,
	enum json_type type, struct slice text);

/* Applies the operations of a PatchOp. After a fault, `user` is of no use. */
bool attributes_patch(struct scim_reader *reader, struct attribute *user, const struct attribute *message);

/* Keeps only the paths of `wanted`, if it has any, and then removes those of `unwanted`. Commas part the paths. */
void attributes_choose(struct attribute *user, struct slice wanted, struct slice unwanted);

/* Reads `NAME eq VALUE`, the only filter that there is here. False: a fault. */
bool scim_read_filter(struct scim_reader *reader, struct slice filter, struct slice *name, struct slice *value);

#endif
