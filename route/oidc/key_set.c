/* See key_set.h. Keys are held as their numbers, and wolfSSL imports one for each signature. */
#include "route/oidc/key_set.h"

#include "core/base64.h"
#include "tls/entropy.h"

#include <stdlib.h>
#include <sys/param.h>
#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/asn_public.h>
#include <wolfssl/wolfcrypt/ecc.h>
#include <wolfssl/wolfcrypt/ed25519.h>
#include <wolfssl/wolfcrypt/hash.h>
#include <wolfssl/wolfcrypt/rsa.h>
#include <wolfssl/wolfcrypt/signature.h>

enum {
	KEYS_MAX = 128,
	TRIES_MAX = 8, /* keys for one token */
	RSA_BYTES_MIN = 2048 / 8,
	RSA_BYTES_MAX = 4096 / 8,
	EXPONENT_BYTES_MAX = 4,
	ALGORITHM_BYTES_MAX = 16,
};

static const struct curve {
	const char *type, *name;
	int id;
	size_t bytes; /* of a coordinate */
} curves[] = {
	{"EC", "P-256", ECC_SECP256R1, 32},
	{"EC", "P-384", ECC_SECP384R1, 48},
	{"EC", "P-521", ECC_SECP521R1, 66},
	{"OKP", "Ed25519", ECC_CURVE_INVALID, ED25519_PUB_KEY_SIZE},
};

struct number {
	size_t size;
	byte bytes[RSA_BYTES_MAX + 1];
};

struct public_key {
	const struct curve *curve;   /* NULL: RSA */
	struct number first, second; /* n and e, or x and y */
	size_t id_bytes;
	char id[JWT_KEY_ID_BYTES_MAX];
	char algorithm[ALGORITHM_BYTES_MAX]; /* empty: any that fits */
};

struct key_set {
	unsigned count;
	struct public_key keys[];
};

/* ---- reading ---- */

static size_t read_number(const struct json_parser *json, json_ref jwk, struct slice name, struct number *number)
{
	number->size = base64_decode_url(jwt_member_text(json, jwk, name), number->bytes, sizeof(number->bytes)).size;
	return number->size;
}

static bool read_rsa(const struct json_parser *json, json_ref jwk, struct public_key *key)
{
	struct number *n = &key->first, *e = &key->second;

	if (!read_number(json, jwk, SLICE("n"), n) || !read_number(json, jwk, SLICE("e"), e))
		return false;
	if (!n->bytes[0]) /* some libraries write a sign byte (RFC 7518 section 6.3.1.1) */
		memmove(n->bytes, n->bytes + 1, --n->size);
	if (n->size < RSA_BYTES_MIN + (n->bytes[0] < 0x80) || n->size > RSA_BYTES_MAX || !n->bytes[0])
		return false;
	return e->size <= EXPONENT_BYTES_MAX && e->bytes[0] && e->bytes[e->size - 1] & 1 &&
	       (e->size > 1 || e->bytes[0] > 1);
}

static bool read_point(const struct json_parser *json, json_ref jwk, struct slice type, struct public_key *key)
{
	struct slice name = jwt_member_text(json, jwk, SLICE("crv"));

	for (size_t i = 0; i < countof(curves); i++)
		if (slice_equal(type, slice_of_string(curves[i].type)) &&
			slice_equal(name, slice_of_string(curves[i].name)))
			key->curve = &curves[i];
	return key->curve && read_number(json, jwk, SLICE("x"), &key->first) == key->curve->bytes &&
	       (key->curve->id == ECC_CURVE_INVALID ||
		       read_number(json, jwk, SLICE("y"), &key->second) == key->curve->bytes);
}

static bool is_for_verifying(const struct json_parser *json, json_ref jwk)
{
	struct slice use = jwt_member_text(json, jwk, SLICE("use"));
	json_ref operations = json_member(json, jwk, SLICE("key_ops"));

	if (use.data && !slice_equal(use, SLICE("sig")))
		return false;
	if (!json_is(json, operations, JSON_ARRAY))
		return true;
	for (json_ref at = json_first(json, operations); at != JSON_NONE; at = json_next(json, at))
		if (json_is(json, at, JSON_STRING) && slice_equal(json_string(json, at), SLICE("verify")))
			return true;
	return false;
}

/* An RSA key that has an `alg` of its own verifies only tokens with that one. */
static bool read_key(const struct json_parser *json, json_ref jwk, struct public_key *key)
{
	struct slice type = jwt_member_text(json, jwk, SLICE("kty")), id = jwt_member_text(json, jwk, SLICE("kid"));
	struct slice algorithm = jwt_member_text(json, jwk, SLICE("alg"));

	*key = (struct public_key){.id_bytes = id.size};
	if (!is_for_verifying(json, jwk) || id.size > sizeof(key->id) || algorithm.size >= sizeof(key->algorithm))
		return false;
	if (id.size)
		memcpy(key->id, id.data, id.size);
	if (algorithm.size)
		memcpy(key->algorithm, algorithm.data, algorithm.size);
	return slice_equal(type, SLICE("RSA")) ? read_rsa(json, jwk, key) : read_point(json, jwk, type, key);
}

struct key_set *key_set_read(const struct json_parser *json, const char **why)
{
	json_ref keys = json_member(json, 0, SLICE("keys"));
	struct key_set *set;

	*why = "it is no JWK set";
	if (!json_is(json, keys, JSON_ARRAY))
		return NULL;
	*why = "out of memory";
	set = malloc(sizeof(*set) + MIN(json_count(json, keys), KEYS_MAX) * sizeof(set->keys[0]));
	if (!set)
		return NULL;
	set->count = 0;
	for (json_ref jwk = json_first(json, keys); jwk != JSON_NONE && set->count < KEYS_MAX;
		jwk = json_next(json, jwk))
		set->count += read_key(json, jwk, &set->keys[set->count]);
	if (set->count)
		return set;
	*why = "it has no usable key (expected RSA of 2048 to 4096 bits, P-256, P-384, P-521 or Ed25519)";
	free(set);
	return NULL;
}

void key_set_free(struct key_set *set)
{
	free(set);
}

/* ---- verifying ---- */

struct digest {
	enum wc_HashType type;
	int mask; /* the same function, as PSS names it */
	word32 size;
	byte bytes[WC_MAX_DIGEST_SIZE];
};

static bool hash_token(const struct jwt *jwt, struct digest *digest)
{
	static const struct digest kinds[] = {
		{WC_HASH_TYPE_SHA256, WC_MGF1SHA256, WC_SHA256_DIGEST_SIZE, {0}},
		{WC_HASH_TYPE_SHA384, WC_MGF1SHA384, WC_SHA384_DIGEST_SIZE, {0}},
		{WC_HASH_TYPE_SHA512, WC_MGF1SHA512, WC_SHA512_DIGEST_SIZE, {0}},
	};

	*digest = kinds[(jwt->algorithm->hash_bits - 256) / 128];
	return wc_Hash(digest->type, (const byte *)jwt->signed_part.data, (word32)jwt->signed_part.size, digest->bytes,
		       digest->size) == 0;
}

static bool verify_with_rsa_key(RsaKey *rsa, const struct jwt *jwt)
{
	word32 size = (word32)jwt->signature.size;
	byte signature[RSA_BYTES_MAX], opened[RSA_BYTES_MAX];
	struct digest digest;
	int opened_bytes;

	if (!hash_token(jwt, &digest))
		return false;
	memcpy(signature, jwt->signature.data, size);
	if (jwt->algorithm->scheme == JWT_RSA_PSS)
		return wc_RsaPSS_VerifyCheck(signature, size, opened, sizeof(opened), digest.bytes, digest.size,
			       digest.type, digest.mask, rsa) > 0;
	opened_bytes = wc_RsaSSL_Verify(signature, size, opened, sizeof(opened), rsa);
	size = wc_EncodeSignature(signature, digest.bytes, digest.size, wc_HashGetOID(digest.type));
	return opened_bytes > 0 && (word32)opened_bytes == size && memcmp(opened, signature, size) == 0;
}

static bool verify_rsa(const struct public_key *key, const struct jwt *jwt)
{
	RsaKey rsa;
	bool good;

	if (jwt->signature.size != key->first.size || wc_InitRsaKey(&rsa, NULL) != 0)
		return false;
	good = wc_RsaPublicKeyDecodeRaw(key->first.bytes, (word32)key->first.size, key->second.bytes,
		       (word32)key->second.size, &rsa) == 0 &&
	       verify_with_rsa_key(&rsa, jwt);
	wc_FreeRsaKey(&rsa);
	return good;
}

/* The signature is r and s side by side, and wolfSSL takes DER. */
static bool verify_ecdsa(const struct public_key *key, const struct jwt *jwt)
{
	const byte *r = (const byte *)jwt->signature.data;
	word32 half = (word32)key->curve->bytes, der_bytes = ECC_MAX_SIG_SIZE;
	byte der[ECC_MAX_SIG_SIZE];
	struct digest digest;
	ecc_key point;
	int good = 0;

	if (jwt->signature.size != 2 * half || !hash_token(jwt, &digest) ||
		wc_ecc_rs_raw_to_sig(r, half, r + half, half, der, &der_bytes) != 0 || wc_ecc_init(&point) != 0)
		return false;
	if (wc_ecc_import_unsigned(&point, key->first.bytes, key->second.bytes, NULL, key->curve->id) != 0 ||
		wc_ecc_verify_hash(der, der_bytes, digest.bytes, digest.size, &good, &point) != 0)
		good = 0;
	wc_ecc_free(&point);
	return good == 1;
}

static bool verify_eddsa(const struct public_key *key, const struct jwt *jwt)
{
	ed25519_key point;
	int good = 0;

	if (wc_ed25519_init(&point) != 0)
		return false;
	if (wc_ed25519_import_public(key->first.bytes, (word32)key->first.size, &point) != 0 ||
		wc_ed25519_verify_msg((const byte *)jwt->signature.data, (word32)jwt->signature.size,
			(const byte *)jwt->signed_part.data, (word32)jwt->signed_part.size, &good, &point) != 0)
		good = 0;
	wc_ed25519_free(&point);
	return good == 1;
}

static bool fits(const struct public_key *key, const struct jwt_algorithm *algorithm)
{
	if (key->curve) /* each curve has one algorithm */
		return algorithm->curve && strcmp(key->curve->name, algorithm->curve) == 0;
	return !algorithm->curve && (!key->algorithm[0] || strcmp(key->algorithm, algorithm->name) == 0);
}

enum token_fault key_set_verify(const struct key_set *set, const struct jwt *jwt)
{
	static bool (*const verify[])(const struct public_key *key, const struct jwt *jwt) = {[JWT_RSA] = verify_rsa,
		[JWT_RSA_PSS] = verify_rsa,
		[JWT_ECDSA] = verify_ecdsa,
		[JWT_EDDSA] = verify_eddsa};
	enum token_fault fault = TOKEN_UNKNOWN_KEY;
	unsigned tries = 0;

	tls_entropy_set_up();
	for (unsigned i = 0; set && i < set->count && tries < TRIES_MAX; i++) {
		const struct public_key *key = &set->keys[i];

		if (jwt->key_id.data && !slice_equal(jwt->key_id, slice_of(key->id, key->id_bytes)))
			continue;
		if (jwt->key_id.data)
			fault = TOKEN_SIGNATURE;
		if (!fits(key, jwt->algorithm))
			continue;
		if (verify[jwt->algorithm->scheme](key, jwt))
			return TOKEN_GOOD;
		tries++;
	}
	return fault;
}
