#include "route/control/snapshot/deployments.h"

#include "route/providers/dialects/aws_region.h"
#include "route/routing/deployments/parts.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/tenancy/connection.h"
#include "route/control/tenancy/tenant_index.h"

#include <stdlib.h>

/* Lists the usable connections (a reload may have removed a provider or region). With a NULL list, only counts them. */
static unsigned list_connections(
	const struct tenancy_version *version, const char *workspace, struct deployment_connection *list)
{
	struct tenant_walk walk =
		tenant_members(version->tenants, TENANT_CONNECTION, TENANT_WORKSPACE, slice_of_string(workspace));
	const struct connection_settings *connection;
	unsigned count = 0;

	while ((connection = tenant_walk_next(&walk))) {
		const struct credential_settings credential = connection_credential(connection);

		for (unsigned i = 0; !connection->disabled && i < version->settings->provider_count; i++) {
			const struct provider_settings *provider = &version->settings->providers[i];

			if (strcmp(provider->name, connection->provider) != 0 ||
				aws_region_signing_objection(provider, &credential))
				continue;
			if (list)
				list[count] = (struct deployment_connection){i, credential};
			count++;
		}
	}
	return count;
}

static bool connect_workspace(struct deployments *deployments, struct deployment_view *view,
	const struct tenancy_version *version, const char *workspace)
{
	struct deployment_connection *list = calloc(list_connections(version, workspace, NULL) + 1, sizeof(*list));
	bool good = list && deployment_view_connect(
				    deployments, view, workspace, list, list_connections(version, workspace, list));

	free(list);
	return good;
}

static bool connect_all(
	struct deployments *deployments, struct deployment_view *view, const struct tenancy_version *version)
{
	struct tenant_walk walk = {.index = version->tenants, .kind = TENANT_CONNECTION};
	const struct connection_settings *connection;

	while ((connection = tenant_walk_next(&walk)))
		if (!trie_find(&view->parts, slice_of_string(connection->workspace)) &&
			!connect_workspace(deployments, view, version, connection->workspace))
			return false;
	return true;
}

static bool connect_changed(
	struct deployments *deployments, struct deployment_view *view, const struct tenancy_version *version)
{
	const struct connection_settings *before, *after;

	view->parts = trie_share(&snapshot_of(version->previous)->deployments->parts);
	if (version->kind != TENANT_CONNECTION)
		return true;
	before = tenant_index_item(version->previous->tenants, TENANT_CONNECTION, version->id);
	after = tenant_index_item(version->tenants, TENANT_CONNECTION, version->id);
	return (!before || connect_workspace(deployments, view, version, before->workspace)) &&
	       (!after || connect_workspace(deployments, view, version, after->workspace));
}

struct deployment_view *snapshot_deployments_make(
	struct deployments *deployments, const struct tenancy_version *version)
{
	struct deployment_view *view = deployment_view_make(deployments, version->settings);

	if (view && (version->previous ? connect_changed : connect_all)(deployments, view, version))
		return view;
	deployment_view_free(view);
	return NULL;
}
