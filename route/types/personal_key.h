/* A personal key, as a plain struct. */
#ifndef ROUTE_TYPES_PERSONAL_KEY_H
#define ROUTE_TYPES_PERSONAL_KEY_H

#include <stdint.h>

enum { PERSON_DIGEST_BYTES = 64 + 1 };

/* A key that a person made for themselves. It has no settings for calls: the key that the rules give them has those. */
struct personal_key_settings {
	char *name, *user;
	char *key_id, *workspace, *team;  /* of the rule's key, when this one was made */
	uint64_t expires_at_ns;           /* wall */
	bool team_chosen;                 /* Its maker named `team`, so the first matching rule does not decide. */
	bool device_flow;                 /* An agent's sign-in made it, so a later one may replace it. */
	char *claims;                     /* JSON: see route/oidc/key_claims.h */
	char id[3 + 26 + 1];              /* pk_ + ULID */
	char person[PERSON_DIGEST_BYTES]; /* of `user`, which is too long to name a group of the index */
};

#endif
