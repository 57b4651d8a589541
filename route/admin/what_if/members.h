/* Members of a JSON object, each with a comma before it unless it is the first. Names are not escaped. */
#ifndef ROUTE_ADMIN_WHAT_IF_MEMBERS_H
#define ROUTE_ADMIN_WHAT_IF_MEMBERS_H

#include "core/text.h"

/* Before an item of an array, too. */
static inline void member_comma(struct text *json)
{
	if (json->size && json->data[json->size - 1] != '{' && json->data[json->size - 1] != '[')
		text_char(json, ',');
}

/* Returns `json`, for the value to be written to. */
static inline struct text *member(struct text *json, const char *name)
{
	member_comma(json);
	text_char(json, '"');
	text_string(json, name);
	text_literal(json, "\":");
	return json;
}

static inline void member_flag(struct text *json, const char *name, bool value)
{
	text_string(member(json, name), value ? "true" : "false");
}

static inline void member_string(struct text *json, const char *name, const char *value)
{
	text_json_or_null(member(json, name), slice_of_string(value));
}

static inline void member_time(struct text *json, const char *name, uint64_t wall_ns)
{
	text_char(member(json, name), '"');
	text_rfc3339(json, wall_ns);
	text_char(json, '"');
}

/* Which receipts an answer is about. */
struct coverage {
	struct slice node;
	bool whole; /* false: other nodes have receipts too */
	uint64_t since_ns, until_ns, receipts;
};

static inline void member_coverage(struct text *json, const struct coverage *coverage)
{
	text_char(member(json, "coverage"), '{');
	text_json(member(json, "node"), coverage->node);
	member_flag(json, "whole", coverage->whole);
	member_time(json, "since", coverage->since_ns);
	member_time(json, "until", coverage->until_ns);
	text_u64(member(json, "receipts"), coverage->receipts);
	text_char(json, '}');
}

#endif
