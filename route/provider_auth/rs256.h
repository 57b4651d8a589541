/* Signatures of JSON Web Tokens: RSASSA-PKCS1-v1_5 with SHA-256 (RFC 7518, section 3.3). */
#ifndef ROUTE_PROVIDER_AUTH_RS256_H
#define ROUTE_PROVIDER_AUTH_RS256_H

#include "core/slice.h"

enum { RS256_BYTES_MAX = 512 };

/* `pem` is a private key of 2048 to 4096 bits. Returns the signature's size; -EINVAL: the key cannot be used; -ENOMEM.
 */
int rs256_sign(struct slice pem, struct slice message, unsigned char signature[static RS256_BYTES_MAX]);

#endif
