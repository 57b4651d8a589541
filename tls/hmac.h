/* HMAC-SHA256 of a message in pieces. It needs only wolfCrypt, so a build without TLS has it too. */
#ifndef TLS_HMAC_H
#define TLS_HMAC_H

#include "core/slice.h"

#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hmac.h>

/* `digest` may be the key. Returns 0, or wolfCrypt's error. */
static inline int hmac_sha256(
	struct slice key, const struct slice *pieces, unsigned count, uint8_t digest[static WC_SHA256_DIGEST_SIZE])
{
	Hmac state;
	int rc = wc_HmacInit(&state, NULL, INVALID_DEVID);

	if (rc == 0)
		rc = wc_HmacSetKey(&state, WC_SHA256, (const byte *)key.data, (word32)key.size);
	for (unsigned i = 0; rc == 0 && i < count; i++)
		if (pieces[i].size)
			rc = wc_HmacUpdate(&state, (const byte *)pieces[i].data, (word32)pieces[i].size);
	if (rc == 0)
		rc = wc_HmacFinal(&state, digest);
	wc_HmacFree(&state);
	explicit_bzero(&state, sizeof(state));
	return rc;
}

#endif
