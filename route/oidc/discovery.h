/* What an issuer says of itself (OpenID Connect Discovery 1.0). Pure. */
#ifndef ROUTE_OIDC_DISCOVERY_H
#define ROUTE_OIDC_DISCOVERY_H

#include "core/text.h"

struct json_parser;

enum { DISCOVERY_URL_BYTES = 1024 };

/* Each is a URL that passes check_base_url() up to its query, or is empty. */
struct discovery {
	char keys[DISCOVERY_URL_BYTES];
	char authorization[DISCOVERY_URL_BYTES], token[DISCOVERY_URL_BYTES], end_session[DISCOVERY_URL_BYTES];
};

void discovery_print_url(const char *issuer, struct text *url);

/* Reads the document that `json` views. Returns NULL, or why it is of no use. */
const char *discovery_read(const char *issuer, const struct json_parser *json, struct discovery *discovery);

#endif
