#include "route/content/kept/kept.h"

#include "core/arena_text.h"
#include "route/content/kept/remote.h"

#include <assert.h>
#include <errno.h>

static bool name_row(struct kept *kept, enum sealed_purpose purpose, struct slice owner, struct slice id)
{
	assert(!kept->busy);
	kept->name = (struct sealed_name){purpose, owner, arena_copy(kept->scope.arena, id)};
	return owner.data && kept->name.id.data;
}

/* A NUL keeps the names of a workspace, a key and a person from running together. */
bool kept_name(struct kept *kept, enum sealed_purpose purpose, struct slice id)
{
	const struct key_settings *key = kept->scope.key;
	struct slice person = slice_of_string(kept->scope.person);
	struct text owner = arena_text(kept->scope.arena, strlen(key->workspace) + strlen(key->id) + person.size + 2);

	text_string(&owner, key->workspace);
	text_char(&owner, '\0');
	text_string(&owner, key->id);
	if (person.size) {
		text_char(&owner, '\0');
		text_add(&owner, person);
	}
	return name_row(kept, purpose, text_or(&owner, SLICE_NONE), id);
}

bool kept_name_in_workspace(struct kept *kept, enum sealed_purpose purpose, struct slice workspace, struct slice id)
{
	return name_row(kept, purpose, arena_copy(kept->scope.arena, workspace), id);
}

static void take_found(struct kept *kept, struct vault_found *found)
{
	struct slice copy = slice_of(found->bytes, found->size);

	if (kept->scope.adopt && kept->scope.adopt(kept->scope.user, found->bytes, found->size))
		found->bytes = NULL;
	else
		copy = arena_copy_padded(kept->scope.arena, copy);
	if (!copy.data) {
		kept->result = -ENOMEM;
		return;
	}
	kept->inherited = slice_of(copy.data, found->inherited_size);
	kept->found = slice_after(copy, found->inherited_size);
	kept->serial = found->serial;
}

void kept_finish(struct kept *kept)
{
	kept->busy = false;
	if (kept->done)
		kept->done(kept);
	kept->scope.release(kept->scope.user);
}

/* Stored content is read on its receipt's node, and idempotency keys have their own protocol. */
static bool is_shared(const struct kept *kept)
{
	return kept->scope.cluster && (kept->name.purpose == SEALED_RESPONSE || kept->name.purpose == SEALED_SESSION);
}

static void replied(struct store_sealed *sealed)
{
	struct kept *kept = container_of(sealed, struct kept, sealed);

	kept->result = sealed->result;
	kept->found = kept->inherited = SLICE_NONE;
	if (sealed->found.bytes)
		take_found(kept, &sealed->found);
	store_sealed_fini(sealed);
	if (CONFIG(CLUSTER) && kept->result == -ENOENT && is_shared(kept) && kept_remote_find(kept))
		return;
	kept_finish(kept);
}

static void on_failed(struct letter *message)
{
	kept_finish(container_of(message, struct kept, sealed.letter));
}

static void prepare(struct kept *kept, struct store_sealed operation, kept_done *done)
{
	assert(!kept->busy && kept->name.id.data);
	operation.row.name = kept->name;
	operation.shard = kept->scope.shard;
	operation.done = replied;
	kept->sealed = operation;
	kept->done = done;
	if (operation.kind == STORE_SEALED_GET)
		kept->owner = 0;
}

/* A session is replaced where it was found, and a turn is linked where its parent is. */
static bool continues_remote_row(const struct kept *kept)
{
	return kept->owner && (kept->name.purpose == SEALED_SESSION || kept->sealed.row.link.parent_serial);
}

static void start(struct kept *kept, struct store_sealed operation, kept_done *done)
{
	prepare(kept, operation, done);
	kept->busy = true;
	kept->scope.hold(kept->scope.user);
	if (!CONFIG(CLUSTER) || !continues_remote_row(kept)) {
		store_sealed_start(kept->scope.store, &kept->sealed);
	} else if (!kept_remote_start(kept, PEERS_ONE)) {
		kept->sealed.letter.open = on_failed;
		shard_post(kept->scope.shard, &kept->sealed.letter, kept->scope.shard);
	}
}

bool kept_get_nearby(struct kept *kept, kept_done *done)
{
	prepare(kept, (struct store_sealed){.kind = STORE_SEALED_GET}, done);
	kept->busy = kept_remote_start(kept, PEERS_REGION);
	if (kept->busy)
		kept->scope.hold(kept->scope.user);
	return kept->busy;
}

void kept_get(struct kept *kept, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_GET}, done);
}

void kept_get_chain(struct kept *kept, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_GET, .with_inherited = true}, done);
}

static struct vault_row row_of(const struct kept_scope *scope, struct slice value, uint32_t ttl_s)
{
	return (struct vault_row){.value = value,
		.ttl_s = ttl_s,
		.quotas[VAULT_KEY] = {slice_of_string(scope->key->id), scope->key->kept_bytes},
		.quotas[VAULT_WORKSPACE] = {
			slice_of_string(scope->key->workspace), scope->workspace ? scope->workspace->kept_bytes : 0}};
}

void kept_put_linked(struct kept *kept, struct slice value, uint32_t ttl_s, struct vault_link link, kept_done *done)
{
	struct store_sealed operation = {.kind = STORE_SEALED_PUT, .row = row_of(&kept->scope, value, ttl_s)};

	operation.row.link = link;
	start(kept, operation, done);
}

void kept_put(struct kept *kept, struct slice value, uint32_t ttl_s, kept_done *done)
{
	kept_put_linked(kept, value, ttl_s, (struct vault_link){.parent_serial = 0}, done);
}

void kept_replace(struct kept *kept, struct slice value, uint32_t ttl_s, kept_done *done)
{
	assert(kept->serial);
	kept_put_linked(kept, value, ttl_s, (struct vault_link){.parent_serial = kept->serial}, done);
}

void kept_claim(struct kept *kept, struct slice value, uint32_t ttl_s, vault_replaces *replaces, kept_done *done)
{
	start(kept,
		(struct store_sealed){
			.kind = STORE_SEALED_CLAIM, .row = row_of(&kept->scope, value, ttl_s), .replaces = replaces},
		done);
}

void kept_remove(struct kept *kept, kept_done *done)
{
	start(kept, (struct store_sealed){.kind = STORE_SEALED_REMOVE}, done);
}
