#include "tls/psk.h"

#include "tls/client.h"
#include "tls/entropy.h"
#include "tls/server.h"

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>

/* An external PSK is bound to one hash. */
static const char suite[] = "TLS13-AES128-GCM-SHA256";

static unsigned offer_key(WOLFSSL *ssl, const char *, char *identity, unsigned identity_bytes, unsigned char *key,
	unsigned key_bytes, const char **chosen_suite)
{
	const struct tls_psk_keys *keys = wolfSSL_get_psk_callback_ctx(ssl);

	if (!keys->count || identity_bytes < TLS_PSK_IDENTITY_BYTES || key_bytes < TLS_PSK_BYTES)
		return 0;
	memcpy(identity, keys->keys[0].identity, TLS_PSK_IDENTITY_BYTES);
	memcpy(key, keys->keys[0].key, TLS_PSK_BYTES);
	*chosen_suite = suite;
	return TLS_PSK_BYTES;
}

static unsigned find_key(
	WOLFSSL *ssl, const char *identity, unsigned char *key, unsigned key_bytes, const char **chosen_suite)
{
	const struct tls_psk_keys *keys = wolfSSL_get_psk_callback_ctx(ssl);

	for (unsigned i = 0; i < keys->count && key_bytes >= TLS_PSK_BYTES; i++) {
		if (strcmp(identity, keys->keys[i].identity) != 0)
			continue;
		memcpy(key, keys->keys[i].key, TLS_PSK_BYTES);
		*chosen_suite = suite;
		return TLS_PSK_BYTES;
	}
	return 0;
}

static WOLFSSL_CTX *make_context(WOLFSSL_METHOD *(*method)(void), struct tls_psk_keys *keys)
{
	WOLFSSL_CTX *ctx;

	tls_entropy_set_up();
	ctx = wolfSSL_CTX_new(method());
	if (!ctx)
		return NULL;
	wolfSSL_CTX_set_psk_callback_ctx(ctx, keys);
	if (wolfSSL_CTX_only_dhe_psk(ctx) == 0 && wolfSSL_CTX_set_cipher_list(ctx, suite) == WOLFSSL_SUCCESS)
		return ctx;
	wolfSSL_CTX_free(ctx);
	return NULL;
}

struct tls_server *tls_psk_server(struct tls_psk_keys *keys)
{
	WOLFSSL_CTX *ctx = make_context(wolfTLSv1_3_server_method, keys);

	if (!ctx)
		return NULL;
	wolfSSL_CTX_set_psk_server_tls13_callback(ctx, find_key);
	return tls_server_adopt(ctx);
}

struct tls_client *tls_psk_client(struct tls_psk_keys *keys)
{
	WOLFSSL_CTX *ctx = make_context(wolfTLSv1_3_client_method, keys);

	if (!ctx)
		return NULL;
	wolfSSL_CTX_set_psk_client_tls13_callback(ctx, offer_key);
	/* No issuer is trusted, so a server that shows a certificate instead of the key fails. */
	wolfSSL_CTX_set_verify(ctx, WOLFSSL_VERIFY_PEER, NULL);
	return tls_client_adopt(ctx);
}
