/*
 * A person's trail is what the audit log tells of them as an admin. Each node has its own log, so a trail is a set of
 * lines, which the nodes' parts add to:
 *
 *   role RECORD ROLE [gateway | teams ID... | workspaces ID...]   at a node's latest record; old ones have no bounds
 *   secret KIND ID                                                they were shown the secret of a key or a token
 *   url KIND ID "URL"                                             they set this shortened URL in that object
 *   file                                                          they changed the configuration file
 *   missing                                                       a node has not given its part
 */
#ifndef ROUTE_CONTROL_TENANCY_AUDIT_TRAIL_H
#define ROUTE_CONTROL_TENANCY_AUDIT_TRAIL_H

#include "route/control/tenancy/tenancy.h"

#define TRAIL_MISSING "missing"

/* These run on the tenancy's thread. The names of `trail` are its lines. False: the ask was refused. */
bool trail_read(struct tenancy *tenancy, struct tenancy_ask *ask, struct trie *trail);
void trail_answer(struct tenancy *tenancy, struct tenancy_ask *ask);

#endif
