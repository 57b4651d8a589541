/* An issuer's public keys (RFC 7517), and the check of a signature against them (RFC 7518, RFC 8037). */
#ifndef ROUTE_OIDC_KEY_SET_H
#define ROUTE_OIDC_KEY_SET_H

#include "route/oidc/jwt.h"

struct key_set;

/* Reads the document that `json` views, and skips the keys that cannot be used. NULL and `why`: none is left. */
struct key_set *key_set_read(const struct json_parser *json, const char **why);
void key_set_free(struct key_set *set); /* accepts NULL */

/* TOKEN_GOOD, TOKEN_SIGNATURE, or TOKEN_UNKNOWN_KEY if a newer set might know better. `set` may be NULL. */
enum token_fault key_set_verify(const struct key_set *set, const struct jwt *jwt);

#endif
