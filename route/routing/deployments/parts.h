/* The parts of a view: the deployments of workspaces' own credentials. view.c makes them. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_PARTS_H
#define ROUTE_ROUTING_DEPLOYMENTS_PARTS_H

#include "route/routing/deployments/deployments.h"

struct deployment_connection {
	unsigned provider; /* its index */
	struct credential_settings credential;
};

/*
 * Replaces a workspace's part, before anybody sees the view. The list is copied; its texts, and the settings' models
 * and providers, outlive all views that share the part. False: out of memory.
 */
bool deployment_view_connect(struct deployments *deployments, struct deployment_view *view, const char *workspace,
	const struct deployment_connection *connections, unsigned count);

/* Walks all deployments of a view, with those of its parts. It begins as {.view = view}. */
struct deployment_walk {
	const struct deployment_view *view;
	const struct trie_entry *part;
	unsigned at;
};
const struct deployment_option *deployment_walk_next(
	struct deployment_walk *walk); /* a deployment's first use; NULL at the end */

#endif
