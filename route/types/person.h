/* An end user's own settings, and what applies to their calls, as plain structs. */
#ifndef ROUTE_TYPES_PERSON_H
#define ROUTE_TYPES_PERSON_H

#include "route/types/tenant.h"

/* How far an admin's role reaches. */
enum admin_span { SPAN_NONE, SPAN_TEAMS, SPAN_WORKSPACES, SPAN_GATEWAY };

/* Whether the role `admin` with the first span outranks a role within its reach. Only an owner outranks an owner. */
static inline bool admin_outranks(enum admin_span admin, enum admin_role role, enum admin_span span)
{
	return role != ROLE_OWNER && (span < admin || (span == admin && role < ROLE_ADMIN));
}

/* What an admin has set for one end user: in the whole workspace, or for the keys of one team. */
struct person_settings {
	char *user, *workspace, *team; /* `team` NULL: in the whole workspace */
	struct budget_settings budget;
	struct limit_settings limits;
	uint64_t until_ns; /* wall, when the budget and the limits end; 0: never */
	bool disabled;
	/* The role of the whole gateway's admin who disabled them. Their own roles up to it have ended. 0: none did. */
	enum admin_role disabled_by;
	enum admin_span
		offboarded_by;   /* The roles that such an admin outranks have ended, as far as that admin reaches. */
	uint64_t owner_birth_ns; /* the bounds_birth_ns() of the team, or else of the workspace */
	char id[PERSON_DIGEST_BYTES]; /* of the three names */
};

static inline bool person_has_lapsed(const struct person_settings *person, uint64_t wall_ns)
{
	return person->until_ns && person->until_ns <= wall_ns;
}

/* Whose budget, or whose limits, apply to a person: the first that is set. */
enum person_source { SOURCE_OWN, SOURCE_OWN_IN_TEAM, SOURCE_TEAM, SOURCE_WORKSPACE, SOURCE_NONE };

/* What applies to a person's call. It points into a snapshot. Without a source, it points to the workspace's `users`.
 */
struct person_terms {
	const struct budget_settings *budget; /* Its windows are in the time zone of the workspace's users.budget. */
	const struct limit_settings *limits;
	enum person_source budget_source, limits_source;
	uint64_t until_ns; /* wall, when the first of the two ends; 0: never */
};

static inline bool person_is_bounded(const struct person_terms *terms)
{
	return terms->budget_source != SOURCE_NONE || terms->limits_source != SOURCE_NONE;
}

#endif
