#include "route/control/tenancy/replay.h"

#include "route/control/tenancy/draft.h"
#include "store/receipt_block.h"

constexpr size_t HEADER_BYTES_MAX = 255;

static struct hash hash_both(struct hash one, struct hash other)
{
	const struct hash both[] = {one, other};

	return hash_of(slice_of(both, sizeof(both)));
}

/* The body may have a credential, which nobody can guess from the row without the header. */
static bool make_digest(struct draft *d, uint8_t digest[static 2 * REPLAY_HALF_BYTES])
{
	const struct tenancy_ask *ask = d->ask;
	const struct hash header = hash_of(ask->idempotency_key);
	const struct hash name = hash_both(header, hash_of(ask->actor.id.data ? ask->actor.id : SLICE("")));
	const struct hash body = hash_both(header, hash_of(ask->body));

	if (ask->idempotency_key.size > HEADER_BYTES_MAX)
		return draft_refuse(d, 400, SLICE("invalid_value"), NULL,
			"The header Idempotency-Key is too long (expected at most %zu bytes).", HEADER_BYTES_MAX);
	memcpy(digest, name.bytes, REPLAY_HALF_BYTES);
	memcpy(digest + REPLAY_HALF_BYTES, body.bytes, REPLAY_HALF_BYTES);
	return true;
}

bool replay_is_first(struct draft *d, uint8_t digest[static 2 * REPLAY_HALF_BYTES])
{
	const struct tenancy_ask *ask = d->ask;
	struct tenant_walk walk = {.index = d->tenancy->config->tenants, .kind = ask->kind, .group = GROUP_REQUEST};
	char name[REPLAY_NAME_BYTES];

	memset(digest, 0, 2 * REPLAY_HALF_BYTES);
	if (ask->verb != TENANCY_CREATE || !ask->idempotency_key.size)
		return true;
	if (!make_digest(d, digest))
		return false;
	walk.owner = slice_of_string(replay_name(digest, name));
	d->item = bounds_walk_next(ask->actor.bounds, &walk);
	if (!d->item)
		return true;
	d->stored = tenancy_stored(d->tenancy, ask->kind, walk.after);
	if (memcmp(d->stored->meta.request_sha256, digest, 2 * REPLAY_HALF_BYTES) != 0)
		return draft_refuse(d, 409, SLICE("idempotency_conflict"), NULL,
			"This Idempotency-Key has made the %s %s from another body. Send a new one.", d->shape->name,
			d->stored->id);
	if (d->stored->meta.secret_prefix && (ask->kind == TENANT_KEY || ask->kind == TENANT_TOKEN))
		return draft_refuse(d, 409, SLICE("already_exists"), NULL,
			"This request has already made the %s %s, whose secret is shown only once. If you lack it, %s.",
			d->shape->name, d->stored->id, ask->kind == TENANT_KEY ? "rotate the key" : "delete the token");
	draft_print_answer(d, 201);
	return false;
}

bool replay_is_first_rotation(struct draft *d, struct tenant *key)
{
	uint8_t last[REPLAY_HALF_BYTES];

	if (!d->ask->idempotency_key.size)
		return true;
	memcpy(last, key->meta.rotation_sha256, sizeof(last));
	if (!make_digest(d, key->meta.rotation_sha256))
		return false;
	return memcmp(last, key->meta.rotation_sha256, sizeof(last)) != 0 ||
	       draft_refuse(d, 409, SLICE("already_exists"), NULL,
		       "This request has already rotated the key %s, whose new secret is shown only once. If you lack it, "
		       "rotate the key again.",
		       key->id);
}
