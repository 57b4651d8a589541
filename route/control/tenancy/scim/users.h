/* SCIM's requests about users (RFC 7644), which the tenancy's thread works off as TENANCY_SCIM. */
#ifndef ROUTE_CONTROL_TENANCY_SCIM_USERS_H
#define ROUTE_CONTROL_TENANCY_SCIM_USERS_H

#include "core/trie.h"
#include "route/types/callers.h"

#define SCIM_LIST_SCHEMA "urn:ietf:params:scim:api:messages:2.0:ListResponse"

enum { SCIM_PAGE_USERS_MAX = 200 };

enum scim_verb { SCIM_LIST, SCIM_SEARCH, SCIM_SHOW, SCIM_CREATE, SCIM_REPLACE, SCIM_PATCH, SCIM_DELETE };

/* The tenancy's ask has the query and the body. */
struct scim_ask {
	enum scim_verb verb;
	const struct issuer_settings *issuer; /* as it was when the request began */
	struct slice user_id;
	struct slice users_url; /* ends in a slash */
	/* The reply, beside the ask's. */
	const char *fault;      /* a refusal's scimType, or NULL */
	char made_id[32 + 1];   /* of SCIM_CREATE */
	struct trie offboarded; /* the ids of the people who are now blocked, without values; the asker's to end */
};

#endif
