/*
 * Whose objects a call names (route/routing/deployments/references.h). Every kind of call that sends a caller's JSON to
 * a provider's API asks here, and two rules hold for all of them:
 *
 *   - A file that the gateway handed to another owner is refused at every credential.
 *   - Whatever it did not hand to the caller may be named only at a credential that no other workspace can use.
 */
#ifndef ROUTE_SERVE_CALL_NAMED_OBJECTS_H
#define ROUTE_SERVE_CALL_NAMED_OBJECTS_H

#include "route/content/provider_objects/query.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/routing/deployments/references.h"
#include "route/serve/call/call.h"

enum { NAMED_FILES_MAX = 1024 }; /* each costs the store's thread a look-up */

struct named_objects {                /* zeroed: the call names none */
	struct references references; /* `files` lies in the arena; NULL: there is nothing to look up */
	uint64_t credential; /* input_name() of the only one that may serve; 0: any. The kind may set it first. */
	bool looked_up, owns_all_files;
	/* The look-up's own. */
	bool asked_admission;
	struct call *call;
	enum call_step waits_in;
	struct object_query query;
	bool has_foreign, are_apart;
};

extern const struct api_error named_objects_shared; /* without its `param` */

struct object_owner request_object_owner(const struct request *request);

/* Whether another workspace can use the credential, which may be NULL. */
bool request_shares_credential(const struct request *request, const struct provider_settings *provider,
	const struct credential_settings *credential);

/* False: nobody else can own anything, so the search may be skipped. */
static inline bool named_objects_matter(const struct request *request)
{
	return atomic_load_explicit(&request->worker->services->has_objects, memory_order_relaxed) ||
	       tenant_workspace_count(request->snapshot->keys) > 1;
}

/* Notes what the document in the view names. On either thread. Returns CALL_NEXT or CALL_REFUSE. */
enum call_step named_objects_search(
	struct call *call, struct named_objects *named, const struct json_parser *json, bool is_chat);

static inline bool named_objects_need_lookup(const struct named_objects *named)
{
	return named->references.files && !named->looked_up;
}

/*
 * For a step to return. Its row resumes, and begins with named_objects_judge(): CALL_NEXT or CALL_REFUSE. A look-up of
 * many files is costly work, so it may pass call_admit() first. Then again() follows, which has to call this once more.
 */
enum call_step named_objects_look_up(struct call *call, struct named_objects *named, call_step_function *again);
enum call_step named_objects_judge(struct call *call, const struct named_objects *named);

/* A field that names what the caller is not known to own. NULL data: there is none. */
struct slice named_objects_unowned(const struct named_objects *named);

/* Both rules for a call whose credential is fixed, after any look-up. Returns CALL_NEXT or CALL_REFUSE. */
enum call_step named_objects_judge_at(struct call *call, const struct named_objects *named,
	const struct provider_settings *provider, const struct credential_settings *credential);

#endif
