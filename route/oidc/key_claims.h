/* The claims of its maker's token that a personal key stores, so that person_read() judges them at each call. Pure. */
#ifndef ROUTE_OIDC_KEY_CLAIMS_H
#define ROUTE_OIDC_KEY_CLAIMS_H

#include "core/text.h"
#include "route/oidc/person.h"

enum { KEY_CLAIMS_FRAME_BYTES = 64 }; /* what they may need beyond the size of all claims */

/*
 * Prints a JSON object: who the person is, what the issuer's rules of keys read, and an `exp` of its own. Its
 * `_claim_names` names the token's other claims, except in the keys that release 0.3.0 stored.
 */
void key_claims_print(const struct issuer_settings *issuer, const struct json_parser *claims, uint64_t expires_at_ns,
	struct text *json);

/*
 * As person_read(), but false unless the claims still stand for the key's user, under a rule that allows personal keys
 * and names the team that was chosen for it, if one was.
 */
bool key_claims_read(const struct caller_settings *callers, const struct json_parser *claims,
	const struct personal_key_settings *key, uint64_t wall_ns, struct person *person);

/*
 * Whether a token's claims may replace those of its owner's keys. A token of another client may lack their groups, and
 * so may one whose issuer has marked claims as left out.
 */
bool key_claims_are_whole(const struct person *person, const struct json_parser *claims);

uint64_t key_claims_issued_ns(const struct json_parser *claims); /* of a token or a key; 0: they have no `iat` */

#endif
