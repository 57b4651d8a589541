/* SCIM, by which an issuer tells who has left. */
#ifndef ROUTE_ADMIN_API_SCIM_H
#define ROUTE_ADMIN_API_SCIM_H

#include "route/admin/api/admin.h"

enum { SCIM_STATUS_BYTES = 16384 }; /* of one issuer */

extern const struct route *const scim_routes[];

unsigned scim_issuer_count(const struct settings *settings); /* of those that have it turned on */

/* Prints an item for each issuer with SCIM. It walks all who have signed in, so it is for the offload thread. */
void scim_print_status(const struct request *request, struct text *json);

/*
 * leaver.c: forgets these people's accounts at MCP servers, in all workspaces. `people` must stay
 * until done() runs, which may be at once.
 */
typedef void leavers_forgotten(void *context, bool has_forgotten_all);
void admin_forget_leavers(struct request *request, const struct trie *people, leavers_forgotten *done, void *context);

#endif
