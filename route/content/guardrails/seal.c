/* See seal.h. The base64 stands for a nonce, a tag, and the text under ChaCha20-Poly1305. */
#include "route/content/guardrails/seal.h"

#include "core/base64.h"

#include <errno.h>
#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/chacha20_poly1305.h>
#include <wolfssl/wolfcrypt/coding.h>
#include <wolfssl/wolfcrypt/hmac.h>

enum { KEY_BYTES = 32, NONCE_BYTES = 12, TAG_BYTES = 16, HEAD_BYTES = NONCE_BYTES + TAG_BYTES };

struct keys {
	byte cipher[KEY_BYTES], nonce[KEY_BYTES];
};

static bool derive_keys(const struct seal *seal, struct keys *keys)
{
	return wc_HKDF(WC_SHA256, (const byte *)seal->master_key, (word32)strlen(seal->master_key),
		       (const byte *)seal->purpose, (word32)strlen(seal->purpose) + 1, (const byte *)seal->workspace,
		       (word32)strlen(seal->workspace), (byte *)keys, sizeof(*keys)) == 0;
}

/* The nonce is a keyed hash of the text, so that a text repeated in a stream gets the same ciphertext. */
static bool encrypt(const struct seal *seal, struct slice plain, byte *sealed)
{
	const byte *text = (const byte *)plain.data;
	struct keys keys;
	bool good = derive_keys(seal, &keys) &&
		    wc_HKDF(WC_SHA256, text, (word32)plain.size, keys.nonce, KEY_BYTES, NULL, 0, sealed, NONCE_BYTES) ==
			    0 &&
		    wc_ChaCha20Poly1305_Encrypt(keys.cipher, sealed, NULL, 0, text, (word32)plain.size,
			    sealed + HEAD_BYTES, sealed + NONCE_BYTES) == 0;

	explicit_bzero(&keys, sizeof(keys));
	return good;
}

struct slice seal_text(
	const struct seal *seal, struct arena *arena, struct slice mark, const struct iovec *plain, unsigned count)
{
	const size_t plain_bytes = iovec_bytes(plain, count);
	byte *sealed = arena_alloc(arena, HEAD_BYTES + plain_bytes);
	struct text out = arena_text(arena, mark.size + BASE64_BYTES(HEAD_BYTES + plain_bytes)), text;

	if (!sealed || out.full)
		return SLICE_NONE;
	text = text_over((char *)sealed + HEAD_BYTES, plain_bytes);
	text_add_pieces(&text, plain, count);
	if (!encrypt(seal, text_slice(&text), sealed))
		return SLICE_NONE;
	text_add(&out, mark);
	base64_encode(&out, slice_of(sealed, HEAD_BYTES + plain_bytes));
	return text_slice(&out);
}

int seal_open(const struct seal *seal, struct arena *arena, struct slice code, struct slice *plain)
{
	word32 size = (word32)code.size;
	byte *sealed = arena_zalloc(arena, size + 1);
	struct keys keys;
	bool good;

	if (!sealed)
		return -ENOMEM;
	if (Base64_Decode((const byte *)code.data, size, sealed, &size) != 0 || size <= HEAD_BYTES)
		return -EBADMSG;
	good = derive_keys(seal, &keys) &&
	       wc_ChaCha20Poly1305_Decrypt(keys.cipher, sealed, NULL, 0, sealed + HEAD_BYTES, size - HEAD_BYTES,
		       sealed + NONCE_BYTES, sealed + HEAD_BYTES) == 0;
	explicit_bzero(&keys, sizeof(keys));
	if (!good)
		return -EBADMSG;
	*plain = slice_of(sealed + HEAD_BYTES, size - HEAD_BYTES);
	return 0;
}
