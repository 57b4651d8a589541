/*
 * The library's public interface would link all its ciphers, so this file declares the few routines that it calls, as
 * lib/include/gcm.h does. They leave the upper halves of the vector registers marked as used, which would slow the SSE
 * code that follows.
 */
#include "tls/gcm.h"

#include <immintrin.h>
#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/aes.h>

enum {
	EXPANDED_BYTES = (15 + 64) * AES_BLOCK_SIZE, /* round keys and hash keys, by gcm_keys_vaes_avx512.inc */
	CONTEXT_BYTES = 88,                          /* struct gcm_context_data */
};
_Static_assert(EXPANDED_BYTES <= WC_GCM_ENGINE_KEY_SIZE, "the expanded key fits an Aes");

typedef void expand_function(const byte *key, byte *expanded);
typedef void precompute_function(byte *expanded);
typedef void crypt_function(const byte *expanded, void *context, byte *out, const byte *in, uint64_t bytes,
	const byte *nonce, const byte *associated, uint64_t associated_bytes, byte *tag, uint64_t tag_bytes);
typedef void init_function(
	const byte *expanded, void *context, const byte *nonce, const byte *associated, uint64_t associated_bytes);
typedef void update_function(const byte *expanded, void *context, byte *out, const byte *in, uint64_t bytes);
typedef void finalize_function(const byte *expanded, void *context, byte *tag, uint64_t tag_bytes);

expand_function aes_keyexp_128_enc_avx2, aes_keyexp_256_enc_avx2;

struct cipher {
	expand_function *expand;
	precompute_function *precompute;
	crypt_function *encrypt, *decrypt;
	init_function *init;
	update_function *update;
	finalize_function *finalize;
};

/* The routines for one size of key and one set of instructions. The library calls plain AVX2 `avx_gen4`. */
#define CIPHER(bits, set)                                                                                              \
	precompute_function aes_gcm_precomp_##bits##_##set;                                                            \
	crypt_function aes_gcm_enc_##bits##_##set, aes_gcm_dec_##bits##_##set;                                         \
	init_function aes_gcm_init_##bits##_##set;                                                                     \
	update_function aes_gcm_enc_##bits##_update_##set;                                                             \
	finalize_function aes_gcm_enc_##bits##_finalize_##set;                                                         \
	static const struct cipher set##_##bits = {aes_keyexp_##bits##_enc_avx2, aes_gcm_precomp_##bits##_##set,       \
		aes_gcm_enc_##bits##_##set, aes_gcm_dec_##bits##_##set, aes_gcm_init_##bits##_##set,                   \
		aes_gcm_enc_##bits##_update_##set, aes_gcm_enc_##bits##_finalize_##set}

CIPHER(128, vaes_avx512);
CIPHER(256, vaes_avx512);
CIPHER(128, vaes_avx2);
CIPHER(256, vaes_avx2);
CIPHER(128, avx_gen4);
CIPHER(256, avx_gen4);

__attribute__((target("avx"))) static void expand_key(byte *expanded, const WC_GCM_ENGINE *engine, const byte *key)
{
	const struct cipher *cipher = engine->context;

	cipher->expand(key, expanded);
	cipher->precompute(expanded);
	_mm256_zeroupper();
}

__attribute__((target("avx"))) static void run_cipher(const byte *expanded, const WC_GCM_ENGINE *engine, int decrypts,
	byte *out, const byte *in, word32 bytes, const byte *nonce, const byte *associated, word32 associated_bytes,
	byte *tag)
{
	const struct cipher *cipher = engine->context;
	crypt_function *transform = decrypts ? cipher->decrypt : cipher->encrypt;
	_Alignas(AES_BLOCK_SIZE) byte context[CONTEXT_BYTES];

	transform(expanded, context, out, in, bytes, nonce, associated, associated_bytes, tag, AES_BLOCK_SIZE);
	_mm256_zeroupper();
	explicit_bzero(context, sizeof(context));
}

/* TLS 1.3 encrypts a record's content and then its type. Only the type lies in the record already. */
__attribute__((target("avx"))) static void encrypt_inner(const byte *expanded, const WC_GCM_ENGINE *engine, byte *out,
	const byte *in, word32 bytes, const byte *nonce, const byte *associated, word32 associated_bytes, byte *tag)
{
	const struct cipher *cipher = engine->context;
	_Alignas(AES_BLOCK_SIZE) byte context[CONTEXT_BYTES];

	cipher->init(expanded, context, nonce, associated, associated_bytes);
	cipher->update(expanded, context, out, in, bytes);
	cipher->update(expanded, context, out + bytes, out + bytes, 1);
	cipher->finalize(expanded, context, tag, AES_BLOCK_SIZE);
	_mm256_zeroupper();
	explicit_bzero(context, sizeof(context));
}

static enum tls_gcm_width widest(void)
{
	if (!__builtin_cpu_supports("vaes") || !__builtin_cpu_supports("vpclmulqdq"))
		return TLS_GCM_ONE_BLOCK;
	return __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512dq") &&
			       __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512vl") &&
			       __builtin_cpu_supports("bmi2")
		       ? TLS_GCM_FOUR_BLOCKS
		       : TLS_GCM_TWO_BLOCKS;
}

#define ENGINES(set)                                                                                                   \
	{                                                                                                              \
		{expand_key, run_cipher, encrypt_inner, &set##_128},                                                   \
		{                                                                                                      \
			expand_key, run_cipher, encrypt_inner, &set##_256                                              \
		}                                                                                                      \
	}

bool tls_gcm_set_up(enum tls_gcm_width width_max)
{
	static const WC_GCM_ENGINE engines[][2] = {
		[TLS_GCM_ONE_BLOCK] = ENGINES(avx_gen4),
		[TLS_GCM_TWO_BLOCKS] = ENGINES(vaes_avx2),
		[TLS_GCM_FOUR_BLOCKS] = ENGINES(vaes_avx512),
	};

	if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("aes") || !__builtin_cpu_supports("pclmul"))
		return false;
	wc_AesGcmSetEngine(engines[MIN(widest(), width_max)]);
	return true;
}
