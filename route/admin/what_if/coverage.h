/* Which receipts a replay or a recommendation is about. */
#ifndef ROUTE_ADMIN_WHAT_IF_COVERAGE_H
#define ROUTE_ADMIN_WHAT_IF_COVERAGE_H

#include "core/json_write.h"

struct coverage {
	struct slice node;
	bool whole; /* false if other nodes have receipts too */
	uint64_t since_ns, until_ns, receipts;
};

static inline void coverage_print(struct text *json, const struct coverage *coverage)
{
	json_put_object(json, "coverage");
	json_put_text(json, "node", coverage->node);
	json_put_bool(json, "whole", coverage->whole);
	json_put_time(json, "since", coverage->since_ns);
	json_put_time(json, "until", coverage->until_ns);
	json_put_u64(json, "receipts", coverage->receipts);
	text_char(json, '}');
}

#endif
