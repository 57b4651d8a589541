/* Takes a signed JSON Web Token apart (RFC 7515 section 7.1, RFC 7519), and checks its header. Pure. */
#ifndef ROUTE_OIDC_JWT_H
#define ROUTE_OIDC_JWT_H

#include "core/buffer.h"
#include "proto/json/json.h"
#include "route/oidc/fault.h"

enum { JWT_BYTES_MAX = 16384, JWT_KEY_ID_BYTES_MAX = 256 };

enum jwt_scheme { JWT_RSA, JWT_RSA_PSS, JWT_ECDSA, JWT_EDDSA };

struct jwt_algorithm {
	const char *name;
	enum jwt_scheme scheme;
	unsigned hash_bits;
	const char *curve; /* NULL: RSA */
};

struct jwt {
	const struct jwt_algorithm *algorithm;
	struct slice signed_part; /* in the token */
	struct slice key_id;      /* NULL data: it names none */
	struct slice signature;
};

/* What jwt_read() needs for a token of this size. */
static inline size_t jwt_memory_bytes(struct slice token)
{
	return token.size + JWT_KEY_ID_BYTES_MAX + BUFFER_PADDING_BYTES;
}

/* After TOKEN_GOOD, `json` views the claims, and `jwt` points into `token` and `memory`. Nothing is verified yet. */
enum token_fault jwt_read(struct slice token, struct json_parser *json, char *memory, struct jwt *jwt);

/* A member that is a string; NULL data: there is none such. */
struct slice jwt_member_text(const struct json_parser *json, json_ref object, struct slice name);

#endif
