/* Follows the brackets and strings of JSON that comes in pieces. It checks nothing. */
#ifndef PROTO_LLM_REPAIR_NESTING_H
#define PROTO_LLM_REPAIR_NESTING_H

#include <stdint.h>

struct nesting {
	uint32_t depth;
	bool in_string, escaped;
	bool closed; /* the outermost bracket */
};

static inline void nesting_step(struct nesting *nesting, char c)
{
	if (nesting->in_string) {
		nesting->in_string = nesting->escaped || c != '"';
		nesting->escaped = !nesting->escaped && c == '\\';
	} else if (c == '"') {
		nesting->in_string = true;
	} else if (c == '{' || c == '[') {
		nesting->depth++;
		nesting->closed = false;
	} else if ((c == '}' || c == ']') && nesting->depth) {
		nesting->closed = --nesting->depth == 0;
	}
}

#endif
