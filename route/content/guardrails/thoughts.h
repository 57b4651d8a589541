/*
 * Signed thinking. A provider accepts a thought back only as it signed it, but guardrails edit the copy that a client
 * gets and returns. So where they would edit, the client's signature holds the provider's text and signature, encrypted
 * ("sealed"), and both are put back in the next request. Only this gateway can encrypt them, so text that a client
 * merely claims is signed is searched like any other.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_THOUGHTS_H
#define ROUTE_CONTENT_GUARDRAILS_THOUGHTS_H

#include "route/content/guardrails/walk.h"

#define SEALED_THOUGHT_MARK SLICE("tollgate1.sealed.")

/* One per response; starts zeroed. A stream sends a thought in deltas, and then its signature. */
struct thought_sealer {
	struct text thinking, detail; /* since the last signature */
	int64_t detail_index;
	bool has_sealed;
};

struct thought_opener {  /* One per walk over a request; starts zeroed. */
	json_ref object; /* the object decrypted last */
	struct slice thought, signature;
};

/* Nobody knows beforehand which thoughts these services will rewrite, so with one of them all are sealed. */
enum { REWRITING_KINDS = 1 << HOOK_BEDROCK | 1 << HOOK_MODEL_ARMOR, FINDING_KINDS = 1 << HOOK_PRESIDIO };

static inline bool guard_seals_thoughts(const struct guard *guard)
{
	const struct guard_policy *policy = &guard->policy;

	return ((policy->searches_requests || policy->searches_answers) && policy->action != GUARD_FLAG) ||
	       (policy->binding_kinds & REWRITING_KINDS);
}

/* These implement an editor's `takes`. A thought is encrypted if `rules` find something in it. */
bool thought_seal(
	struct thought_sealer *sealer, const struct pii_rules *rules, struct walk *walk, const struct place *place);
bool thought_is_sealed(struct walk *walk, const struct place *place); /* changes nothing */
bool thought_open(struct thought_opener *opener, struct walk *walk, const struct place *place);

bool thoughts_may_be_in(struct slice json); /* for a response or its events; false: thought_seal() has no work */

#endif
