/* The one operation on kept rows: see kept.h. */
#include "route/kept/kept.h"

#include "core/arena_text.h"

#include <assert.h>
#include <errno.h>

static bool name_row(struct kept *kept, enum sealed_purpose purpose, struct slice owner, struct slice id)
{
	assert(!kept->busy);
	kept->name = (struct sealed_name){purpose, owner, arena_copy(kept->scope.arena, id)};
	return owner.data && kept->name.id.data;
}

/* The NUL keeps the names of a workspace and a key from running together. */
bool kept_name(struct kept *kept, enum sealed_purpose purpose, struct slice id)
{
	const struct key_settings *key = kept->scope.key;
	struct text owner = arena_text(kept->scope.arena, strlen(key->workspace) + 1 + strlen(key->id));

	text_string(&owner, key->workspace);
	text_char(&owner, '\0');
	text_string(&owner, key->id);
	return name_row(kept, purpose, text_or(&owner, SLICE_NONE), id);
}

bool kept_name_in_workspace(struct kept *kept, enum sealed_purpose purpose, struct slice workspace, struct slice id)
{
	return name_row(kept, purpose, arena_copy(kept->scope.arena, workspace), id);
}

static void replied(struct store_sealed *sealed)
{
	struct kept *kept = container_of(sealed, struct kept, sealed);

	kept->busy = false;
	kept->result = sealed->result;
	kept->found = SLICE_NONE;
	if (sealed->found) {
		kept->found = arena_copy_padded(kept->scope.arena, slice_of(sealed->found, sealed->found_size));
		if (!kept->found.data)
			kept->result = -ENOMEM;
	}
	store_sealed_fini(sealed);
	if (kept->done)
		kept->done(kept);
	kept->scope.release(kept->scope.user);
}

static void start(struct kept *kept, struct store_sealed operation, kept_done *done)
{
	assert(!kept->busy && kept->name.id.data);
	operation.name = kept->name;
	operation.shard = kept->scope.shard;
	operation.done = replied;
	kept->sealed = operation;
	kept->done = done;
	kept->busy = true;
	kept->scope.hold(kept->scope.user);
	store_sealed_start(kept->scope.store, &kept->sealed);
}

void kept_get(struct kept *kept, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_GET}, done);
}

void kept_put(struct kept *kept, struct slice value, uint32_t ttl_s, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_PUT, .value = value, .ttl_s = ttl_s}, done);
}

void kept_claim(struct kept *kept, struct slice value, uint32_t ttl_s, sealed_replaces *replaces, kept_done *done)
{
	start(kept,
		(struct store_sealed){.kind = STORE_SEALED_CLAIM, .value = value, .ttl_s = ttl_s, .replaces = replaces},
		done);
}

void kept_remove(struct kept *kept, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_REMOVE}, done);
}
