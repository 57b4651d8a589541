/*
 * Signed thinking. A provider takes a thought back only as it signed it, but guardrails edit the copy that a client
 * gets and returns. So where they would, the client's signature holds the provider's text and signature, sealed, and
 * these take their places again in the next request. Only this gateway can seal, so text that a client merely calls
 * signed is searched like any other.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_THOUGHTS_H
#define ROUTE_CONTENT_GUARDRAILS_THOUGHTS_H

#include "route/content/guardrails/walk.h"

#define SEALED_THOUGHT_MARK SLICE("tollgate1.sealed.")

/* Of one answer; it begins zeroed. A stream gives a thought in deltas, and then its signature. */
struct thought_sealer {
	struct text thinking, detail; /* since the last signature */
	int64_t detail_index;
	bool has_sealed;
};

struct thought_opener {  /* of one walk over a request; it begins zeroed */
	json_ref object; /* that was opened last */
	struct slice thought, signature;
};

static inline bool guard_seals_thoughts(const struct guard *guard)
{
	return (guard->policy.searches_requests || guard->policy.searches_answers) &&
	       guard->policy.action != GUARD_FLAG;
}

/* These serve as an editor's `takes`. A thought is sealed if `rules` find something in it. */
bool thought_seal(
	struct thought_sealer *sealer, const struct pii_rules *rules, struct walk *walk, const struct place *place);
bool thought_is_sealed(struct walk *walk, const struct place *place); /* changes nothing */
bool thought_open(struct thought_opener *opener, struct walk *walk, const struct place *place);

bool thoughts_may_be_in(struct slice json); /* of an answer or its events. False: thought_seal() has no work there */

#endif
