/* What a client is told, with status 429, when its share of memory is used up (core/held_bytes.h). */
#ifndef PROTO_HTTP_HELD_REFUSAL_H
#define PROTO_HTTP_HELD_REFUSAL_H

#include "core/held_bytes.h"
#include "core/slice.h"

static inline struct slice held_refusal_code(enum held_refusal refusal)
{
	return refusal == HELD_PER_ADDRESS ? SLICE("held_per_ip") : SLICE("held_per_workspace");
}

static inline struct slice held_refusal_message(enum held_refusal refusal)
{
	if (refusal == HELD_PER_ADDRESS)
		return SLICE("This address has used up its share of the gateway's memory. Try again in a moment.");
	return SLICE("This workspace has used up its share of the gateway's memory. Try again when some of its calls "
		     "have ended.");
}

#endif
