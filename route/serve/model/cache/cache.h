/*
 * A call's path through the response cache (route/content/cache/). A hit skips the plan, and passes its limits as a
 * request without tokens or cost. A miss is planned and admitted like any call before it looks for an equal call in
 * flight, so it can still call a provider itself if that one fails.
 */
#ifndef ROUTE_SERVE_MODEL_CACHE_CACHE_H
#define ROUTE_SERVE_MODEL_CACHE_CACHE_H

#include "route/serve/model/state/cache.h"

static inline uint64_t cache_server_of(const struct provider_settings *provider)
{
	return chat_hash(slice_of_string(provider->base_url));
}

static inline struct model_call *call_of_scope(void *user)
{
	return request_handler(user, HANDLER_MODEL_CALL);
}

/* cache_find.c. A fetch returns CALL_NEXT, or CALL_WAIT and wakes the step that asked. */
call_step_function step_cache_key, step_cache_find, step_cache_found;
enum cache_found { CACHE_ABSENT, CACHE_UNUSABLE /* for this caller */, CACHE_USABLE };
enum call_step cache_fetch(struct model_call *call, const struct cache_key *key);
enum call_step cache_fetch_own(
	struct model_call *call, const struct cache_key *key); /* the entry outlasts cache_end() */
enum call_step cache_fetch_items(struct model_call *call, struct cache_item *items, unsigned count, bool shares);
enum cache_found cache_found(struct model_call *call);                     /* judges the last fetch; sets `entry` */
enum cache_found cache_judge(struct model_call *call, struct slice value); /* the same for `value` */
bool cache_accepts(struct model_call *call, bool complete);                /* checks `entry`; sets model and provider */
enum call_step cache_serve(struct model_call *call, enum cache_status status); /* serves a usable entry */
void cache_wake(void *user); /* the current step of the call whose scope has this `user` */
struct cache_access cache_access_of(struct request *request);

/* cache_coalesce.c */
call_step_function step_coalesce, step_coalesced, step_lead, step_lead_fetched;
struct cache_entry cache_entry_of(const struct model_call *call); /* from the latest attempt, without the body */
void cache_record(struct model_call *call, struct slice bytes);   /* of a stream, for the cache and any followers */
extern const struct stream_filter cache_filter;
void cache_land(struct model_call *call, enum flight_state state, const struct cache_entry *entry);
void cache_leave_flight(struct model_call *call);
bool cache_outlives_client(struct model_call *call);
void cache_stop_lingering(struct model_call *call);

/* cache_play.c */
call_step_function step_play, step_play_on;
struct slice cache_summary(struct model_call *call); /* the member x-llm-gateway; NULL data: out of memory */
void cache_client_drained(struct model_call *call);
void cache_write_error(struct model_call *call);

/* cache_store.c */
call_step_function step_cache_store;
void cache_put(struct model_call *call, const struct cache_item *items, unsigned count);
void cache_drop(struct request *request, const struct cache_key *key);
void cache_end(struct model_call *call); /* runs before the receipt, however the call ends */

/* cache_vectors.c */
bool cache_vectors_open(struct model_call *call); /* needs the payload in the view; false: not cacheable */
enum call_step cache_vectors_fetch(struct model_call *call);
call_step_function cache_vectors_found;
enum call_step cache_vectors_answer(
	struct model_call *call, call_step_function *then); /* `entry` has the new vectors */
void cache_vectors_put(struct model_call *call);
struct slice cache_vectors_body(const struct model_call *call); /* NULL data: send the provider's body */

#endif
