/*
 * Fuzzes what the MCP gateway gets back from clients and from other nodes. The input is taken as a sealed text, as the
 * state to seal, and as the envelope of a post.
 */
#include "fuzz/input.h"
#include "route/serve/mcp/envelope.h"
#include "route/serve/mcp/seal.h"

#include <errno.h>

#define MASTER_KEY "a-master-key-for-fuzzing"

/* Each differs from the input's own seal in one respect. */
static const struct mcp_seal others[] = {
	{NULL, "another-master-key-for-fuzzing", "key", "project", MCP_SEAL_SESSION, 1, SLICE_INIT("")},
	{NULL, MASTER_KEY, "kez", "project", MCP_SEAL_SESSION, 1, SLICE_INIT("")},
	{NULL, MASTER_KEY, "key", "projecu", MCP_SEAL_SESSION, 1, SLICE_INIT("")},
	{NULL, MASTER_KEY, "keyp", "roject", MCP_SEAL_SESSION, 1, SLICE_INIT("")},
	{NULL, MASTER_KEY, "key", "project", MCP_SEAL_REQUEST_ID, 1, SLICE_INIT("")},
	{NULL, MASTER_KEY, "key", "project", MCP_SEAL_SESSION, 2, SLICE_INIT("")},
	{NULL, MASTER_KEY, "key", "project", MCP_SEAL_SESSION, 1, SLICE_INIT("person")},
};

static bool is_refused(const struct mcp_seal *seal, struct arena *arena, struct slice sealed)
{
	struct slice plain;

	return mcp_unseal(seal, arena, sealed, &plain) == -EBADMSG;
}

/* The state opens only whole, unchanged, and under its own seal. */
static void seal_state(const struct mcp_seal *own, struct arena *arena, struct slice state, uint64_t choice)
{
	struct slice sealed = mcp_seal(own, arena, state), plain;
	char *changed = arena_alloc(arena, sealed.size);
	struct mcp_seal other = others[choice % countof(others)];
	size_t at;

	other.keys = own->keys;
	assert(sealed.data && changed);
	assert(mcp_unseal(own, arena, sealed, &plain) == 0 && slice_equal(plain, state));
	assert(is_refused(&other, arena, sealed));
	at = choice % sealed.size;
	assert(is_refused(own, arena, slice_of(sealed.data, at)));
	memcpy(changed, sealed.data, sealed.size);
	changed[at] = changed[at] == '0' ? '1' : '0';
	assert(is_refused(own, arena, slice_of(changed, sealed.size)));
}

static void read_envelope(struct arena *arena, struct slice bytes)
{
	struct mcp_envelope envelope, again;

	if (!mcp_envelope_read(bytes, &envelope))
		return;
	assert(envelope.body.data + envelope.body.size == bytes.data + bytes.size); /* so that its padding follows */
	assert(mcp_envelope_read(mcp_envelope_write(arena, &envelope), &again));
	assert(again.verb == envelope.verb && again.number == envelope.number);
	assert(memcmp(&again.to, &envelope.to, sizeof(again.to)) == 0);
	assert(slice_equal(again.key_id, envelope.key_id) && slice_equal(again.body, envelope.body));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct input input = {data, data + size};
	uint64_t choice = input_u64(&input);
	struct slice bytes = input_rest(&input);
	struct mcp_seal_keys keys = {0};
	const struct mcp_seal own = {&keys, MASTER_KEY, "key", "project", MCP_SEAL_SESSION, 1, SLICE_INIT("")};
	struct arena_pool pool;
	struct arena arena;

	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, SIZE_MAX);
	assert(is_refused(&own, &arena, bytes));
	if (bytes.size)
		seal_state(&own, &arena, bytes, choice);
	read_envelope(&arena, bytes);
	arena_fini(&arena);
	return 0;
}
