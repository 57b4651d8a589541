/* The refusal of a person whom an admin has disabled. For the admin API, see disabled_admin.h. */
#ifndef ROUTE_SERVE_REQUEST_DISABLED_USER_H
#define ROUTE_SERVE_REQUEST_DISABLED_USER_H

#include "route/serve/request/request.h"

/* The person who has signed in, or else the key's owner. A caller cannot choose either. NULL: there is neither. */
static inline const char *request_proven_user(const struct request *request)
{
	if (request->person)
		return request->person->user;
	return request->key ? request->key->user : NULL;
}

/* Returns the id under which `name` counts, which its meters have. It lasts as long as `name` and the snapshot. */
static inline const char *request_resolve_user(
	const struct request *request, const char *name, char memory[static PERSON_NAME_BYTES])
{
	return person_resolve(&request->snapshot->keys->people.ids, slice_of_string(name), memory).data;
}

/* Whom the request's token, key or header names. Empty: nobody, or the header has left with the client. */
static inline struct slice request_user_in_head(const struct request *request)
{
	const char *header = request->workspace ? request->workspace->users.header : NULL;

	if (request_proven_user(request))
		return slice_of_string(request_proven_user(request));
	return header && !request->gone ? request_header(request, slice_of_string(header)) : SLICE_NONE;
}

static inline bool snapshot_has_people(const struct snapshot *snapshot)
{
	return snapshot->keys->people.by_place.count | snapshot->keys->people.scim.blocked.count;
}

static inline struct api_error user_disabled_error(void)
{
	return api_error_of(403, SLICE("user_disabled"),
		SLICE("This user is disabled. Ask an admin of the gateway to enable them."), SLICE_NONE);
}

#endif
