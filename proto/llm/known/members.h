/*
 * The top-level members of requests that the gateway knows, by API. Somebody has decided for each what it means for
 * budgets, model lists and workspaces; a provider's `unknown_fields` says what becomes of all others.
 */
#ifndef PROTO_LLM_KNOWN_MEMBERS_H
#define PROTO_LLM_KNOWN_MEMBERS_H

#include "core/slice.h"
#include "store/api.h"

struct known_member {
	struct slice name;
	uint32_t apis; /* 1 << enum api */
};

extern const struct known_member known_members[]; /* ends with a row of zeros */

bool member_is_known(enum api api, struct slice name);

/* Whether it is meant for LiteLLM's proxy. No provider gets such a member. */
static inline bool member_is_litellms(struct slice name)
{
	return slice_starts_with(name, SLICE("litellm_")) || slice_equal(name, SLICE("num_retries"));
}

#endif
