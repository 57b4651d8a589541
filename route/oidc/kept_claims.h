/* The claims that a personal key keeps of its maker's token, so that person_read() can judge them at each call. Pure.
 */
#ifndef ROUTE_OIDC_KEPT_CLAIMS_H
#define ROUTE_OIDC_KEPT_CLAIMS_H

#include "core/text.h"
#include "route/oidc/person.h"

enum { KEPT_CLAIMS_FRAME_BYTES = 32 }; /* what they may need beyond the size of all claims */

/* Prints a JSON object: who the person is, what the issuer's rules of keys read, and an `exp` of its own. */
void kept_claims_print(const struct issuer_settings *issuer, const struct json_parser *claims, uint64_t expires_at_ns,
	struct text *json);

/* As person_read(), but false unless the claims still stand for `user`, under a rule that allows personal keys. */
bool kept_claims_read(const struct caller_settings *callers, const struct json_parser *claims, const char *user,
	uint64_t wall_ns, struct person *person);

#endif
