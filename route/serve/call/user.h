/* What applies to a call's end user. See shared.h for finding their meters. */
#ifndef ROUTE_SERVE_CALL_USER_H
#define ROUTE_SERVE_CALL_USER_H

#include "route/serve/call/shared.h"

/* The budget and the limits of that user, with the request's key and at its time. The request has a workspace. */
struct person_terms request_user_terms(const struct request *request, struct slice name);
/* people_list_models() in the request's memory, for terms that have some. False: out of memory. */
bool request_list_models(struct request *request, struct person_terms *terms);
bool call_user_scope(const struct call *call, struct budget_scope *scope); /* false: the call has no user with meters */
const char *call_user_name(const struct call *call);                       /* the call has a user with meters */
/* Likewise. Whether a team's key merely claims the name of somebody who signs in outside that team. */
bool call_names_outsider(const struct call *call);
bool call_user_has_budget(const struct call *call); /* false also if the call has no user */

/* Reads the user's terms from the request's new settings. False: they need meters that the user does not have yet. */
bool call_renew_user(struct call *call);

/* revocation.c: for a name that only the body has told, maybe long after the call began. CALL_REFUSE or CALL_NEXT. */
enum call_step revocation_check_user(struct call *call, struct slice user);

/* Providers accept names that cannot stand in a receipt, so those are hashed and not refused. NULL: out of memory. */
const char *user_label_of(struct arena *arena, struct slice name);

/* As call_find_user(), for such a label. It makes meters only for somebody with a budget or limits. */
enum call_step call_claim_user(struct call *call, const char *label);

#endif
