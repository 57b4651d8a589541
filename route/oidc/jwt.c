/* See jwt.h. A header's `jku`, `jwk`, `x5u` and `x5c` are never looked at: only the issuer's own keys count. */
#include "route/oidc/jwt.h"

#include "core/base64.h"

#include <errno.h>

/* Neither `none` nor HMAC: a public key would do as the secret of the latter (RFC 8725 section 2.1). */
static const struct jwt_algorithm algorithms[] = {
	{"RS256", JWT_RSA, 256, NULL},
	{"RS384", JWT_RSA, 384, NULL},
	{"RS512", JWT_RSA, 512, NULL},
	{"PS256", JWT_RSA_PSS, 256, NULL},
	{"PS384", JWT_RSA_PSS, 384, NULL},
	{"PS512", JWT_RSA_PSS, 512, NULL},
	{"ES256", JWT_ECDSA, 256, "P-256"},
	{"ES384", JWT_ECDSA, 384, "P-384"},
	{"ES512", JWT_ECDSA, 512, "P-521"},
	{"EdDSA", JWT_EDDSA, 512, "Ed25519"},
	{"Ed25519", JWT_EDDSA, 512, "Ed25519"},
};

struct slice jwt_member_text(const struct json_parser *json, json_ref object, struct slice name)
{
	json_ref member = json_member(json, object, name);

	return json_is(json, member, JSON_STRING) ? json_string(json, member) : SLICE_NONE;
}

/* With a repeated name, the issuer and the gateway might read different values. */
static enum token_fault parse_object(struct json_parser *json, struct slice document)
{
	int rc = document.data ? json_try_parse(json, document) : -EINVAL;

	if (rc == 0)
		rc = json_type(json, 0) == JSON_OBJECT ? json_find_repeats(json) : -EINVAL;
	return rc == 0 ? TOKEN_GOOD : rc == -ENOMEM ? TOKEN_BUSY : TOKEN_MALFORMED;
}

/* RFC 9068 wants at+jwt, which few issuers send. Other types, such as logout+jwt, are made for other uses. */
static bool has_usable_type(const struct json_parser *json)
{
	const struct slice prefix = SLICE("application/");
	struct slice type = jwt_member_text(json, 0, SLICE("typ"));

	if (json_member(json, 0, SLICE("typ")) == JSON_NONE)
		return true;
	if (type.size > prefix.size && slice_equal_nocase(slice_of(type.data, prefix.size), prefix))
		type = slice_after(type, prefix.size);
	return slice_equal_nocase(type, SLICE("jwt")) || slice_equal_nocase(type, SLICE("at+jwt"));
}

static enum token_fault read_header(const struct json_parser *json, char *key_id_memory, struct jwt *jwt)
{
	struct slice name = jwt_member_text(json, 0, SLICE("alg")), key_id = jwt_member_text(json, 0, SLICE("kid"));

	for (size_t i = 0; i < countof(algorithms); i++)
		if (slice_equal(name, slice_of_string(algorithms[i].name)))
			jwt->algorithm = &algorithms[i];
	if (!jwt->algorithm)
		return TOKEN_ALGORITHM;
	if (!has_usable_type(json) || json_member(json, 0, SLICE("crit")) != JSON_NONE)
		return TOKEN_UNSUPPORTED;
	if (json_member(json, 0, SLICE("kid")) == JSON_NONE)
		return TOKEN_GOOD;
	if (!key_id.data || key_id.size > JWT_KEY_ID_BYTES_MAX)
		return TOKEN_MALFORMED;
	jwt->key_id = slice_of(memcpy(key_id_memory, key_id.data, key_id.size), key_id.size);
	return TOKEN_GOOD;
}

/* `memory` holds the key's id, and then each part in the place that it has in the token. */
enum token_fault jwt_read(struct slice token, struct json_parser *json, char *memory, struct jwt *jwt)
{
	struct slice signature = token, header = slice_cut(&signature, '.'), claims = slice_cut(&signature, '.');
	char *parts = memory + JWT_KEY_ID_BYTES_MAX;
	enum token_fault fault;

	*jwt = (struct jwt){.signed_part = slice_of(token.data, header.size + 1 + claims.size)};
	if (token.size > JWT_BYTES_MAX || jwt->signed_part.size >= token.size)
		return TOKEN_MALFORMED;
	memset(memory, 0, jwt_memory_bytes(token));
	fault = parse_object(json, base64_decode_url(header, parts, header.size));
	if (!fault)
		fault = read_header(json, memory, jwt);
	if (fault)
		return fault;
	jwt->signature = base64_decode_url(signature, parts + jwt->signed_part.size, signature.size);
	if (!jwt->signature.data)
		return TOKEN_MALFORMED;
	return parse_object(json, base64_decode_url(claims, parts + header.size, claims.size));
}
