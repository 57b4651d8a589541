#include "tools/tollgate/config/in_force.h"

#include "core/clock.h"
#include "route/control/snapshot/snapshot.h"

#include <semaphore.h>
#include <stdio.h>

struct fetch {
	struct letter letter;
	struct tenancy *tenancy;
	struct tenant_tables tables;
	sem_t done;
};

static void on_fetch(struct letter *letter)
{
	struct fetch *fetch = container_of(letter, struct fetch, letter);

	tenancy_share_tables(fetch->tenancy, &fetch->tables);
	sem_post(&fetch->done);
}

struct tenant_tables in_force_fetch_stored(struct node *node)
{
	struct fetch fetch = {.letter.open = on_fetch, .tenancy = node_gateway(node)->services.tenancy};

	sem_init(&fetch.done, 0, 0);
	shard_post(tenancy_thread(fetch.tenancy), &fetch.letter, NULL);
	while (sem_wait(&fetch.done) < 0) /* only a signal makes it fail */
		continue;
	sem_destroy(&fetch.done);
	return fetch.tables;
}

struct in_force_past in_force_past_take(struct node *node)
{
	return (struct in_force_past){node_borrow_config(node), in_force_fetch_stored(node)};
}

void in_force_past_fini(struct in_force_past *past)
{
	snapshot_give(&past->file);
	tenant_tables_fini(&past->stored);
}

bool in_force_make(struct in_force *in_force, const struct settings *file, const struct tenant_tables *stored)
{
	struct tenant_tables view = *stored;

	view.of[TENANT_KEY] = view.of[TENANT_PERSONAL_KEY] = view.of[TENANT_PERSON] = view.of[TENANT_SCIM_USER] =
		view.of[TENANT_LINK] = (struct trie){0};
	*in_force = (struct in_force){.file.settings = file};
	if (tenancy_version_make(&in_force->version, &in_force->file, &view))
		return true;
	in_force->version = (struct tenancy_version){0};
	return false;
}

void in_force_fini(struct in_force *in_force)
{
	tenant_index_free(in_force->version.tenants);
	if (in_force->version.settings)
		in_force->version.free_settings(in_force->version.settings);
}

void in_force_warn_of_tokens(const struct in_force *before, const struct in_force *after,
	void (*warn)(void *context, const char *line), void *context)
{
	struct tenant_walk tokens = {.index = before->version.tenants, .kind = TENANT_TOKEN};
	char line[CONFIG_COMPLAINT_BYTES];

	for (const struct admin_token_settings *token; (token = tenant_walk_next(&tokens));) {
		enum tenant_kind kind = token->bounds.teams.count ? TENANT_TEAM : TENANT_WORKSPACE;
		struct bounds held;

		if (token->expires_at_ns && token->expires_at_ns <= clock_wall_ns())
			continue;
		bounds_resolve(&held, &token->bounds, tokens.index);
		for (unsigned i = 0; i < held.count; i++) {
			const struct tenant *next = after ? in_force_find(after, kind, held.ids[i]) : NULL;
			uint64_t birth_ns = bounds_birth_ns(kind, &in_force_find(before, kind, held.ids[i])->item);

			if (after ? next && bounds_birth_ns(kind, &next->item) == birth_ns : birth_ns == 0)
				continue;
			snprintf(line, sizeof(line), "the admin token \"%s\" (%s) loses the %s %.*s%s", token->name,
				token->id, tenant_shapes[kind].name, SLICE_ARGUMENTS(held.ids[i]),
				after && !next ? "" : ", so create a new token after the reload");
			warn(context, line);
		}
	}
}
