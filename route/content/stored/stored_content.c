#include "route/content/stored/stored_content.h"

#include "core/arena_text.h"
#include "route/content/stored/refusals.h"
#include "route/content/stored/remote.h"
#include "store/failure.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

static bool name_row(struct stored_content *stored, enum sealed_purpose purpose, struct slice owner, struct slice id)
{
	assert(!stored->busy);
	stored->name = (struct sealed_name){purpose, owner, arena_copy(stored->scope.arena, id)};
	return owner.data && stored->name.id.data;
}

/* A NUL keeps the names of a workspace, a key and a person from running together. */
bool stored_name(struct stored_content *stored, enum sealed_purpose purpose, struct slice id)
{
	const struct key_settings *key = stored->scope.key;
	struct slice person = slice_of_string(stored->scope.person);
	struct text owner = arena_text(stored->scope.arena, strlen(key->workspace) + strlen(key->id) + person.size + 2);

	text_string(&owner, key->workspace);
	text_char(&owner, '\0');
	text_string(&owner, key->id);
	if (person.size) {
		text_char(&owner, '\0');
		text_add(&owner, person);
	}
	return name_row(stored, purpose, text_or(&owner, SLICE_NONE), id);
}

bool stored_name_in_workspace(
	struct stored_content *stored, enum sealed_purpose purpose, struct slice workspace, struct slice id)
{
	return name_row(stored, purpose, arena_copy(stored->scope.arena, workspace), id);
}

static void take_found(struct stored_content *stored, struct vault_found *found)
{
	struct slice copy = slice_of(found->bytes, found->size);

	if (stored->scope.adopt && stored->scope.adopt(stored->scope.user, found->bytes, found->size))
		found->bytes = NULL;
	else
		copy = arena_copy_padded(stored->scope.arena, copy);
	if (!copy.data) {
		stored->result = -ENOMEM;
		return;
	}
	stored->inherited = slice_of(copy.data, found->inherited_size);
	stored->found = slice_after(copy, found->inherited_size);
	stored->serial = found->serial;
}

static void report(struct paced_work *turn)
{
	struct stored_content *stored = container_of(turn, struct stored_content, turn);

	stored->busy = false;
	if (stored->done)
		stored->done(stored);
	stored->scope.release(stored->scope.user);
}

/* Short requests can name long rows, and the store may reply to all of them at once. */
void stored_finish(struct stored_content *stored)
{
	const struct stored_scope *scope = &stored->scope;

	if (!stored->found.size || !scope->postpone || !scope->postpone(scope->user, &stored->turn, report))
		report(&stored->turn);
}

/* Stored content is read on its receipt's node, and idempotency keys have their own protocol. */
static bool is_shared(const struct stored_content *stored)
{
	return stored->scope.cluster &&
	       (stored->name.purpose == SEALED_RESPONSE || stored->name.purpose == SEALED_SESSION);
}

static void replied(struct store_sealed *sealed)
{
	struct stored_content *stored = container_of(sealed, struct stored_content, sealed);

	stored->result = sealed->result;
	stored->found = stored->inherited = SLICE_NONE;
	if (sealed->found.bytes)
		take_found(stored, &sealed->found);
	store_sealed_fini(sealed);
	if (CONFIG(CLUSTER) && stored->result == -ENOENT && is_shared(stored) && stored_remote_find(stored))
		return;
	stored_finish(stored);
}

static void on_failed(struct letter *message)
{
	stored_finish(container_of(message, struct stored_content, sealed.letter));
}

static void prepare(struct stored_content *stored, struct store_sealed operation, stored_done *done)
{
	assert(!stored->busy && stored->name.id.data);
	operation.row.name = stored->name;
	operation.shard = stored->scope.shard;
	operation.done = replied;
	stored->sealed = operation;
	stored->done = done;
	if (operation.kind == STORE_SEALED_GET)
		stored->owner = 0;
}

/* A session is replaced where it was found, and a turn is linked where its parent is. */
static bool continues_remote_row(const struct stored_content *stored)
{
	return stored->owner && (stored->name.purpose == SEALED_SESSION || stored->sealed.row.link.parent_serial);
}

static void start(struct stored_content *stored, struct store_sealed operation, stored_done *done)
{
	prepare(stored, operation, done);
	stored->busy = true;
	stored->scope.hold(stored->scope.user);
	if (!CONFIG(CLUSTER) || !continues_remote_row(stored))
		store_sealed_start(stored->scope.store, &stored->sealed);
	else if (!stored_remote_start(stored, PEERS_ONE))
		shard_send(stored->scope.shard, &stored->sealed.letter, on_failed, stored->scope.shard);
}

bool stored_get_nearby(struct stored_content *stored, stored_done *done)
{
	prepare(stored, (struct store_sealed){.kind = STORE_SEALED_GET}, done);
	stored->busy = stored_remote_start(stored, PEERS_REGION);
	if (stored->busy)
		stored->scope.hold(stored->scope.user);
	return stored->busy;
}

void stored_get(struct stored_content *stored, stored_done *done)
{
	start(stored, (struct store_sealed){.kind = STORE_SEALED_GET}, done);
}

void stored_get_chain(struct stored_content *stored, stored_done *done)
{
	start(stored, (struct store_sealed){.kind = STORE_SEALED_GET, .with_inherited = true}, done);
}

/* An unset quota is 0, or a larger one that the workspace had before: see route/control/tenancy/retention/chosen.h. */
static uint64_t workspace_quota_bytes(const struct stored_scope *scope)
{
	const struct workspace_settings *workspace = scope->workspace;

	if (!workspace || workspace->has_kept_bytes)
		return workspace ? workspace->kept_bytes : 0;
	return MAX(workspace->kept_bytes, store_default_kept_bytes(scope->store, scope->workspace_count));
}

struct api_error stored_error_no_room(const struct stored_scope *scope, const char *what, const char *advice)
{
	return api_error_overloaded(SLICE("store_not_writable"),
		arena_format(scope->arena, SLICE("The gateway cannot store content at the moment."),
			"The gateway cannot store %s at the moment: its disk fails, or has less free space than "
			"'disk_reserve_bytes' (%" PRIu64 "). %s",
			what, store_disk_reserve_bytes(scope->store), advice));
}

struct api_error stored_error_previous_not_found(const struct stored_scope *scope)
{
	char of_key[64] = "";

	if (scope->key && scope->key->kept_bytes)
		snprintf(of_key, sizeof(of_key), " or the key's 'kept_bytes' (%" PRIu64 ")", scope->key->kept_bytes);
	return api_error_of(404, SLICE("previous_response_not_found"),
		arena_format(scope->arena, SLICE("There is no response with this id."),
			"There is no response with this id, or it has expired by 'retention.responses_ttl_seconds', was "
			"evicted by 'retention.kept_bytes' (%" PRIu64 ")%s, or was too large to store. Send the whole "
			"conversation in 'input'.",
			workspace_quota_bytes(scope), of_key),
		SLICE("previous_response_id"));
}

static struct vault_row row_of(const struct stored_scope *scope, struct slice value, uint32_t ttl_s)
{
	return (struct vault_row){.value = value,
		.ttl_s = ttl_s,
		.quotas[VAULT_KEY] = {slice_of_string(scope->key->id), scope->key->kept_bytes, false},
		.quotas[VAULT_WORKSPACE] = {slice_of_string(scope->key->workspace), workspace_quota_bytes(scope),
			scope->workspace && !scope->workspace->has_kept_bytes}};
}

void stored_put_linked(
	struct stored_content *stored, struct slice value, uint32_t ttl_s, struct vault_link link, stored_done *done)
{
	struct store_sealed operation = {.kind = STORE_SEALED_PUT, .row = row_of(&stored->scope, value, ttl_s)};

	operation.row.link = link;
	start(stored, operation, done);
}

void stored_put(struct stored_content *stored, struct slice value, uint32_t ttl_s, stored_done *done)
{
	stored_put_linked(stored, value, ttl_s, (struct vault_link){.parent_serial = 0}, done);
}

void stored_replace(struct stored_content *stored, struct slice value, uint32_t ttl_s, stored_done *done)
{
	assert(stored->serial);
	stored_put_linked(stored, value, ttl_s, (struct vault_link){.parent_serial = stored->serial}, done);
}

void stored_claim(
	struct stored_content *stored, struct slice value, uint32_t ttl_s, vault_replaces *replaces, stored_done *done)
{
	start(stored,
		(struct store_sealed){
			.kind = STORE_SEALED_CLAIM, .row = row_of(&stored->scope, value, ttl_s), .replaces = replaces},
		done);
}

void stored_remove(struct stored_content *stored, stored_done *done)
{
	start(stored, (struct store_sealed){.kind = STORE_SEALED_REMOVE}, done);
}
