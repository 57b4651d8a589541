/* What a token exchange yields, and what a call then sends in place of a fixed key. */
#ifndef ROUTE_PROVIDER_AUTH_TOKEN_H
#define ROUTE_PROVIDER_AUTH_TOKEN_H

#include "core/slice.h"
#include "route/types/provider.h"

enum token_part { TOKEN_KEY, TOKEN_AWS_ID, TOKEN_AWS_SECRET, TOKEN_AWS_SESSION, TOKEN_QUOTA_PROJECT, TOKEN_PARTS };

enum { TOKEN_BYTES_MAX = 16384 }; /* of all parts, each with its NUL. Google's longest tokens have 12,288 bytes. */

struct token {
	char *parts[TOKEN_PARTS]; /* NULL: it has none. Each is printable ASCII. */
	uint64_t life_ns;         /* from the response on; 0: it names no end */
};

/* Puts the token into a copy of its credential, which then borrows the parts. */
static inline void token_apply(char *const parts[static TOKEN_PARTS], struct credential_settings *copy)
{
	copy->api_key = parts[TOKEN_KEY];
	copy->access_key_id = parts[TOKEN_AWS_ID];
	copy->secret_access_key = parts[TOKEN_AWS_SECRET];
	copy->session_token = parts[TOKEN_AWS_SESSION];
	copy->quota_project = parts[TOKEN_QUOTA_PROJECT];
}

#endif
