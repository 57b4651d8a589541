/* What a client is told when its share of memory is used up (core/held_bytes.h). */
#ifndef PROTO_HTTP_HELD_REFUSAL_H
#define PROTO_HTTP_HELD_REFUSAL_H

#include "core/held_bytes.h"
#include "proto/http/parser.h"

static inline struct http_problem held_problem(enum held_refusal refusal)
{
	if (refusal == HELD_PER_ADDRESS)
		return (struct http_problem){429, SLICE("held_per_ip"),
			SLICE("This address has used up its share of the gateway's memory. Try again in a moment.")};
	return (struct http_problem){429, SLICE("held_per_workspace"),
		SLICE("This team or workspace has used up its share of the gateway's memory. Try again when some of its calls "
		      "have ended.")};
}

#endif
