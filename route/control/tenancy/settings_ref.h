/*
 * A counted reference to settings and to whatever was derived from them. The tenancy holds snapshots through it
 * without knowing what else they contain. Any thread may borrow and give.
 */
#ifndef ROUTE_CONTROL_TENANCY_SETTINGS_REF_H
#define ROUTE_CONTROL_TENANCY_SETTINGS_REF_H

#include "route/settings/settings.h"

#include <stdatomic.h>

struct settings_ref {
	const struct settings *settings;
	void (*destroy)(struct settings_ref *ref); /* frees the struct that embeds it */
	_Atomic uint32_t count;
	const struct tenant_index *tenants; /* NULL if the settings are only the file's */
};

static inline struct settings_ref *settings_ref_borrow(struct settings_ref *ref)
{
	atomic_fetch_add_explicit(&ref->count, 1, memory_order_relaxed);
	return ref;
}

/* Drops the reference and sets *ref to NULL. *ref may already be NULL. */
static inline void settings_ref_give(struct settings_ref **ref)
{
	struct settings_ref *given = *ref;

	*ref = NULL;
	if (given && atomic_fetch_sub_explicit(&given->count, 1, memory_order_acq_rel) == 1)
		given->destroy(given);
}

#endif
