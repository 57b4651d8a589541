/*
 * A shadow is a call that the gateway makes on a caller's behalf, and that no client reads. It asks one model without
 * fallbacks, is held to the same key's limits and budgets, and has a receipt of its own.
 */
#ifndef ROUTE_SERVE_MODEL_STATE_SHADOW_H
#define ROUTE_SERVE_MODEL_STATE_SHADOW_H

#include "route/serve/model/state/call.h"

enum { SHADOW_BODY_BYTES_MAX = 256 * 1024 };

struct shadow_kind {
	struct slice name;                           /* the receipt's strategy, and a tag with the value "true" */
	struct slice reason;                         /* the receipt's; the original request's id follows */
	bool background;                             /* counts in shadow_has_room() */
	bool for_cache;                              /* its cost counts against the cache's savings, not routing's */
	void (*note)(struct model_call *shadow);     /* adds to the facts of its receipt; may be NULL */
	void (*finished)(struct model_call *shadow); /* runs after the receipt, whatever the outcome */
};

struct shadow {
	const struct shadow_kind *kind;
	void *user;
	bool may_be_stored; /* in the cache, whose entry holds the start of the text */
	struct request *original;
	struct model_call *call;
	struct timer timer; /* defers the start, then the end: neither may run inside a step */
};

/* Copies the body and holds `original` until the end. The shadow starts in a later turn. NULL: out of memory. */
struct model_call *shadow_start(
	struct request *original, const struct shadow_kind *kind, enum api api, const char *model, struct slice body);

/* Attributes the shadow to the original's end user and tags. */
void shadow_attribute(struct model_call *shadow, const struct model_call *original);

void shadow_defer(struct shadow *shadow, timer_expired *function); /* to a later turn */
bool shadow_has_room(const struct model_call *original);

#endif
