/*
 * The families of APIs. A deployment has a health of its own for each, since a provider may refuse one API, or break at
 * it, while it serves another. The APIs that the gateway translates into each other are one family.
 */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_FAMILY_H
#define ROUTE_ROUTING_DEPLOYMENTS_FAMILY_H

#include "store/api.h"

#include <stdint.h>

enum api_family : uint8_t {
	FAMILY_CHAT,
	FAMILY_COMPLETIONS,
	FAMILY_COMPACTION,
	FAMILY_COUNTING,
	FAMILY_EMBEDDINGS,
	FAMILY_MODERATIONS,
	FAMILY_RERANK,
	FAMILY_IMAGES,
	FAMILY_IMAGE_EDITS,
	FAMILY_SPEECH,
	FAMILY_TRANSCRIPTIONS,
	FAMILY_TRANSLATIONS,
	FAMILY_REALTIME,
	FAMILY_COUNT
};

extern const enum api_family api_families[API_COUNT];
extern const char *const family_names[FAMILY_COUNT]; /* for the log, and for other nodes */

struct deployment;

/* Any thread may ask. A branch is allocated once; while memory is out, the trunk stands in for it. */
struct deployment *deployment_branch(struct deployment *trunk, enum api_family family);

static inline struct deployment *deployment_for_api(struct deployment *trunk, enum api api)
{
	return api_families[api] == FAMILY_CHAT ? trunk : deployment_branch(trunk, api_families[api]);
}

#endif
