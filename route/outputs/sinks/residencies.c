#include "route/outputs/sinks/residencies.h"

#include "core/array.h"
#include "route/cluster/region.h"

#include <stdio.h>
#include <stdlib.h>

static struct residency_row *find(const struct residencies *all, struct slice workspace)
{
	for (size_t i = 0; i < all->count; i++)
		if (slice_equal(workspace, slice_of_string(all->rows[i].workspace)))
			return &all->rows[i];
	return NULL;
}

static void learn(struct residencies *all, const struct workspace_settings *workspace)
{
	struct residency_row *row = find(all, slice_of_string(workspace->id));

	if (!workspace->residency) {
		if (row)
			*row = all->rows[--all->count];
		return;
	}
	if (!row && !ARRAY_RESERVE(all->rows, all->capacity, all->count + 1)) {
		all->lost = true;
		return;
	}
	row = row ? row : &all->rows[all->count++];
	snprintf(row->workspace, sizeof(row->workspace), "%s", workspace->id);
	snprintf(row->region, sizeof(row->region), "%s", workspace->residency);
}

void residencies_learn(struct residencies *all, const struct tenant_index *tenants, struct slice id)
{
	struct tenant_walk walk = tenant_workspaces(tenants);
	const struct workspace_settings *workspace;

	pthread_mutex_lock(&all->lock);
	all->started = true;
	if (id.data && (workspace = tenant_index_item(tenants, TENANT_WORKSPACE, id)))
		learn(all, workspace);
	while (!id.data && (workspace = tenant_walk_next(&walk)))
		learn(all, workspace);
	pthread_mutex_unlock(&all->lock);
}

bool residencies_allow(struct residencies *all, struct slice workspace, const char *region)
{
	const struct residency_row *row;
	bool allowed;

	pthread_mutex_lock(&all->lock);
	row = find(all, workspace);
	allowed = row ? region_is_within(slice_of_string(region), row->region) : all->started && !all->lost;
	pthread_mutex_unlock(&all->lock);
	return allowed;
}

void residencies_fini(struct residencies *all)
{
	free(all->rows);
}
