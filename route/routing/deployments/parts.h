/* The parts of a view: the deployments of workspaces' own credentials. view.c makes them. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_PARTS_H
#define ROUTE_ROUTING_DEPLOYMENTS_PARTS_H

#include "route/routing/deployments/fleet.h"

struct fleet_connection {
	unsigned provider; /* its index */
	struct credential_settings credential;
};

/*
 * Replaces a workspace's part, before anybody sees the view. The list is copied; its texts, and the settings' models
 * and providers, outlive all views that share the part. False: out of memory.
 */
bool fleet_view_connect(struct fleet *fleet, struct fleet_view *view, const char *workspace,
	const struct fleet_connection *connections, unsigned count);

/* Walks all deployments of a view, with those of its parts. It begins as {.view = view}. */
struct fleet_walk {
	const struct fleet_view *view;
	const struct trie_entry *part;
	unsigned at;
};
const struct fleet_option *fleet_walk_next(struct fleet_walk *walk); /* a deployment's first use; NULL at the end */

#endif
