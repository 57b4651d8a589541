/* See seal.h. The digits stand for a nonce, a tag, and the text under ChaCha20-Poly1305. */
#include "route/serve/mcp/seal.h"

#include "core/hex.h"
#include "core/pack.h"

#include <assert.h>
#include <errno.h>
#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/chacha20_poly1305.h>
#include <wolfssl/wolfcrypt/hmac.h>

enum { NONCE_BYTES = 12, TAG_BYTES = 16, HEAD_BYTES = NONCE_BYTES + TAG_BYTES };

static bool derive(const char *master_key, const char *purpose, uint8_t key[static MCP_SEAL_KEY_BYTES])
{
	return wc_HKDF(WC_SHA256, (const byte *)master_key, (word32)strlen(master_key), NULL, 0, (const byte *)purpose,
		       (word32)strlen(purpose), key, MCP_SEAL_KEY_BYTES) == 0;
}

static bool update_keys(const struct mcp_seal *seal)
{
	struct mcp_seal_keys *keys = seal->keys;

	if (strcmp(keys->master_key, seal->master_key) == 0)
		return true;
	assert(strlen(seal->master_key) <= MCP_MASTER_KEY_BYTES_MAX);
	explicit_bzero(keys, sizeof(*keys));
	if (!derive(seal->master_key, "mcp cipher", keys->cipher) ||
		!derive(seal->master_key, "mcp nonce", keys->nonce))
		return false;
	memcpy(keys->master_key, seal->master_key, strlen(seal->master_key));
	return true;
}

/* What is authenticated besides the text. NULL data: out of memory. */
static struct slice write_binding(const struct mcp_seal *seal, struct arena *arena)
{
	struct slice key_id = slice_of_string(seal->key_id), project = slice_of_string(seal->project);
	size_t bytes =
		1 + sizeof(seal->digest) + PACK_VARINT_BYTES_MAX + key_id.size + project.size + 1 + seal->person.size;
	struct packer p = packer_over(arena_alloc(arena, bytes), bytes);

	pack_u8(&p, (uint8_t)seal->purpose);
	pack_u64(&p, seal->digest);
	pack_string(&p, key_id);
	pack_slice(&p, project);
	if (seal->person.size) {
		pack_u8(&p, 0); /* which no project's id has */
		pack_slice(&p, seal->person);
	}
	return p.full ? SLICE_NONE : packed(&p);
}

/* The nonce is a keyed hash of the text and its binding. */
static bool encrypt(const struct mcp_seal_keys *keys, struct slice binding, struct slice plain, byte *sealed)
{
	const byte *text = (const byte *)plain.data, *bound = (const byte *)binding.data;

	return wc_HKDF(WC_SHA256, text, (word32)plain.size, keys->nonce, MCP_SEAL_KEY_BYTES, bound,
		       (word32)binding.size, sealed, NONCE_BYTES) == 0 &&
	       wc_ChaCha20Poly1305_Encrypt(keys->cipher, sealed, bound, (word32)binding.size, text, (word32)plain.size,
		       sealed + HEAD_BYTES, sealed + NONCE_BYTES) == 0;
}

struct slice mcp_seal(const struct mcp_seal *seal, struct arena *arena, struct slice plain)
{
	struct slice binding = write_binding(seal, arena);
	byte *sealed = arena_alloc(arena, HEAD_BYTES + plain.size);
	struct text digits = arena_text(arena, 2 * (HEAD_BYTES + plain.size));

	if (!binding.data || !sealed || !update_keys(seal) || !encrypt(seal->keys, binding, plain, sealed))
		return SLICE_NONE;
	text_hex(&digits, sealed, HEAD_BYTES + plain.size);
	return text_or(&digits, SLICE_NONE);
}

int mcp_unseal(const struct mcp_seal *seal, struct arena *arena, struct slice sealed, struct slice *plain)
{
	size_t size = sealed.size / 2;
	struct slice binding;
	byte *bytes;

	if (sealed.size % 2 || size <= HEAD_BYTES)
		return -EBADMSG;
	binding = write_binding(seal, arena);
	bytes = arena_alloc(arena, size);
	if (!binding.data || !bytes || !update_keys(seal))
		return -ENOMEM;
	for (size_t i = 0; i < size; i++) {
		int value = hex_number(sealed.data + 2 * i, 2);

		if (value < 0)
			return -EBADMSG;
		bytes[i] = (byte)value;
	}
	*plain = slice_of(bytes + HEAD_BYTES, size - HEAD_BYTES);
	if (wc_ChaCha20Poly1305_Decrypt(seal->keys->cipher, bytes, (const byte *)binding.data, (word32)binding.size,
		    bytes + HEAD_BYTES, (word32)plain->size, bytes + NONCE_BYTES, bytes + HEAD_BYTES) != 0)
		return -EBADMSG;
	return 0;
}
