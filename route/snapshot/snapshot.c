/* See snapshot.h. */
#include "route/snapshot/snapshot.h"

#include "core/kconfig.h"
#include "route/endpoints/endpoint_table.h"
#include "route/limits/limits.h"
#include "route/snapshot/snapshot_tls.h"

#include <stdio.h>
#include <stdlib.h>

static void free_own(struct snapshot *snapshot)
{
	fleet_view_free(snapshot->fleet);
	if (snapshot->catalog)
		catalog_free(snapshot->catalog);
	if (CONFIG(TLS))
		snapshot_tls_free(snapshot->tls);
}

static void destroy(struct settings_ref *ref)
{
	struct snapshot *c = snapshot_of(ref);

	if (!c->base)
		free_own(c);
	else if (c->fleet != c->base->fleet)
		fleet_view_free(c->fleet);
	if (c->keys)
		key_index_free(c->keys);
	endpoint_table_free(c->endpoints);
	free(c->limits);
	c->settings_free(c->settings);
	snapshot_give(&c->base);
	free(c);
}

struct snapshot *snapshot_make(
	struct settings *settings, struct fleet *fleet, const struct tls_tickets *tickets, char *why, size_t why_bytes)
{
	struct snapshot *snapshot = calloc(1, sizeof(*snapshot));

	snprintf(why, why_bytes, "out of memory");
	if (!snapshot) {
		settings_free(settings);
		return NULL;
	}
	snapshot->settings = settings;
	snapshot->settings_free = settings_free;
	snapshot->ref = (struct settings_ref){settings, destroy, 1};
	snapshot->keys = key_index_make(settings);
	snapshot->endpoints = endpoint_table_make(settings);
	snapshot->catalog = catalog_make(settings);
	snapshot->fleet = fleet_view_make(fleet, settings);
	if (!snapshot->keys || !snapshot->endpoints || !snapshot->catalog || !snapshot->fleet ||
		(CONFIG(TLS) && snapshot_tls_make(&snapshot->tls, settings, tickets, why, why_bytes) < 0))
		snapshot_give(&snapshot);
	return snapshot;
}

struct snapshot *snapshot_make_over(struct snapshot *base, struct fleet *fleet, struct settings *settings,
	void (*settings_free_over)(struct settings *settings))
{
	struct snapshot *snapshot = calloc(1, sizeof(*snapshot));
	bool own_fleet = settings->providers != base->settings->providers || settings->project_count;

	if (!snapshot) {
		settings_free_over(settings);
		return NULL;
	}
	*snapshot = (struct snapshot){.settings = settings,
		.settings_free = settings_free_over,
		.base = snapshot_borrow(base),
		.ref = {settings, destroy, 1},
		.keys = key_index_make(settings),
		.endpoints = endpoint_table_make(settings),
		.catalog = base->catalog,
		.fleet = own_fleet ? fleet_view_make(fleet, settings) : base->fleet,
		.tls = base->tls};
	for (unsigned i = 0; i < settings->key_count; i++)
		snapshot->default_has_keys |= strcmp(settings->keys[i].workspace, "default") == 0;
	if (!snapshot->keys || !snapshot->endpoints || !snapshot->fleet)
		snapshot_give(&snapshot);
	return snapshot;
}

struct settings_ref *snapshot_make_version(
	const struct tenancy_version *version, struct fleet *fleet, struct limit_book *book, const struct store *store)
{
	struct snapshot *snapshot =
		snapshot_make_over(snapshot_of(version->base), fleet, version->settings, version->free_settings);

	if (!snapshot)
		return NULL;
	snapshot->limits = limit_book_bind(book, version->settings, store);
	if (snapshot->limits)
		return &snapshot->ref;
	snapshot_give(&snapshot);
	return NULL;
}

bool snapshot_bind_declared(struct snapshot *snapshot, struct limit_book *book)
{
	snapshot->limits = limit_book_bind(book, snapshot->settings, NULL);
	return snapshot->limits != NULL;
}

struct snapshot *snapshot_borrow(struct snapshot *snapshot)
{
	settings_ref_borrow(&snapshot->ref);
	return snapshot;
}

void snapshot_give(struct snapshot **snapshot)
{
	struct settings_ref *ref = *snapshot ? &(*snapshot)->ref : NULL;

	*snapshot = NULL;
	settings_ref_give(&ref);
}
