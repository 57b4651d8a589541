/* Helpers for the `cluster` section, beyond its schema table. */
#ifndef ROUTE_SETTINGS_CLUSTER_H
#define ROUTE_SETTINGS_CLUSTER_H

#include "route/settings/settings.h"

struct gossip_key;

/* False: the text is not 32 bytes in Base64. */
bool settings_read_ring_key(struct slice text, struct gossip_key *key);

/* Returns the first changed setting that a running cluster cannot apply, or NULL. */
const char *settings_cluster_needs_restart(const struct settings *before, const struct settings *after);

#endif
