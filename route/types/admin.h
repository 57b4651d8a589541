/* Admins, as plain structs: their roles, the teams or workspaces to which they are bound, and their tokens. */
#ifndef ROUTE_TYPES_ADMIN_H
#define ROUTE_TYPES_ADMIN_H

#include "core/config_values.h"

#include <stdint.h>

enum admin_role { ROLE_VIEWER, ROLE_BILLING, ROLE_DEVELOPER, ROLE_ADMIN, ROLE_OWNER, ROLE_COUNT };

enum { ADMIN_BOUNDS_MAX = 64 };

/* The teams, or else the workspaces, to which an admin is bound. Both lists are empty for an admin without bounds. */
struct admin_bounds {
	struct strings teams, workspaces;
	struct strings births; /* of a token: for each id, the bounds_birth_ns() of what it named, as a decimal */
};

static inline const struct strings *admin_bounds_ids(const struct admin_bounds *bounds)
{
	return bounds->teams.count ? &bounds->teams : &bounds->workspaces;
}

struct admin_token_settings {
	char *name;
	enum admin_role role;
	struct admin_bounds bounds;
	struct strings allow_ips;
	uint64_t expires_at_ns; /* wall; 0: never */
	char id[4 + 26 + 1];    /* tok_ + ULID */
	uint8_t secret_sha256[32];
};

#endif
