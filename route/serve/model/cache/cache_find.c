/* The steps that build a call's cache key and look it up, and the checks of who may use an entry. */
#include "route/serve/model/cache/cache.h"
#include "route/serve/model/response/response.h"

#include "core/clock.h"
#include "proto/json/arena.h"
#include "route/oidc/person.h"
#include "route/routing/deployments/references.h"
#include "route/serve/attempt/client_headers.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/state/shadow.h"
#include "route/content/stored/conversation.h"
#include "route/content/semantic/terms.h"

struct cache_access cache_access_of(struct request *request)
{
	return (struct cache_access){.scope = request_stored_scope(request),
		.storage = &call_shard_of(request->worker)->models->cache->storage,
		.versions = request->worker->services->cache_versions,
		.peer_wait_ms = request->settings->cluster.lease_wait_ms};
}

/* ---- the key ---- */

static void read_policy(const struct model_call *call, struct cache_policy *policy)
{
	const struct request *request = call->request;
	const struct http_head *head = &request->http->head;

	policy->settings = request->settings->cache;
	policy->overrides[CACHE_OF_WORKSPACE] = &request->workspace->cache;
	policy->overrides[CACHE_OF_ENDPOINT] = call->base.endpoint ? &call->base.endpoint->settings->cache : NULL;
	policy->overrides[CACHE_OF_KEY] = &request->key->cache;
	cache_policy_resolve(policy);
	for (unsigned i = 0; i < head->header_count; i++)
		if (slice_equal_nocase(head->headers[i].name, SLICE("cache-control")))
			cache_policy_restrict(policy, head->headers[i].value);
}

static void add_line(struct model_call *call, struct text *text, struct slice line)
{
	text->full |= !arena_text_reserve(&call->request->arena, text, line.size + 1);
	text_append(text, line, "\n");
}

/* Includes the model's configuration, so that a reload which changes its responses also changes their keys. */
static void describe_model(struct model_call *call, const struct model_settings *model, struct text *text)
{
	add_line(call, text, slice_of_string(model->id));
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (i == 0 || strcmp(model->deployments[i].upstream_model, model->deployments[0].upstream_model) != 0)
			add_line(call, text, slice_of_string(model->deployments[i].upstream_model));
	add_line(call, text, slice_of_string(model->defaults.written));
}

static void describe_ranking(const struct call_choice *choice, struct text *text)
{
	text_append(text, choice_priority_name(choice->priority), " ", choice->quality_milli, " ", choice->latency_ns);
}

/* A hit skips the check of whose files a request names, so people do not share the responses to such requests. */
static void describe_owner(struct model_call *call, struct text *text)
{
	struct references found = {0};

	references_find(call->payload.json, false, &found);
	if (!found.file_count)
		return;
	add_line(call, text, SLICE("files of"));
	add_line(call, text, slice_of_string(call->request->person->user));
}

static enum call_step bypass(struct model_call *call)
{
	call->cache = NULL;
	return CALL_PLAN;
}

/* CALL_WAIT: more than `new_bytes_max` would have to be hashed. */
static enum call_step read_request(struct model_call *call, struct call_cache *cache, size_t new_bytes_max)
{
	LOCAL_TEXT(model, 256);
	struct request *request = call->request;
	struct cache_caller caller = {.workspace = slice_of_string(request->key->workspace),
		.workspace_created_ns = cache_workspace_created_ns(request),
		.memo = cache->writes ? cache->memo : (struct memo_name){0},
		.new_bytes_max = new_bytes_max};
	struct cache_request read;

	if (cache->asked)
		describe_model(call, cache->asked, &model);
	else
		describe_ranking(&call->choice, &model);
	if (cache->name_space.data)
		add_line(call, &model, cache->name_space);
	if (request->person)
		describe_owner(call, &model);
	caller.model = text_slice(&model);
	if (call->base.endpoint)
		caller.endpoint = call->base.endpoint->name;
	if (call->payload.api == API_MESSAGES)
		caller.options = client_betas(call->request, SLICE("anthropic-beta"));
	if (model.full)
		return bypass(call);
	if (!cache_request_read(call->payload.json, call->payload.api, &caller, &read))
		return read.is_too_new ? CALL_WAIT : bypass(call);
	cache->key = read.key;
	cache->context = read.context;
	cache->wants_json = read.wants_json;
	cache->policy.settings.semantic &= read.question.size <= TERMS_TEXT_BYTES_MAX;
	if (read.question.data)
		cache->question = arena_copy(
			&request->arena, cache->policy.settings.semantic ? read.question : cache_prefix(read.question));
	return call->payload.api != API_EMBEDDINGS || cache_vectors_open(call) ? CALL_NEXT : bypass(call);
}

/* Returns false if the cache does not apply to the model. Planning then refuses an unknown or forbidden one. */
static bool find_asked(const struct model_call *call, struct call_cache *cache)
{
	if (call->choice.automatic)
		return true;
	cache->asked = model_index_find(call->request->snapshot->model_index, call->choice.model);
	return cache->asked && call_may_use(call, cache->asked) &&
	       !cache_policy_excludes(&cache->policy, call->request->settings, cache->asked);
}

/* LiteLLM's clients send cache controls in the member `cache`. Read it, and remove it from the provider's request. */
static bool take_controls(struct model_call *call, struct call_cache *cache)
{
	struct payload *payload = &call->payload;
	json_ref controls = json_member(payload->json, 0, SLICE("cache"));
	struct json_edits edits;
	struct slice body;

	if (controls == JSON_NONE || json_type(payload->json, controls) != JSON_OBJECT)
		return true;
	cache->writes &= cache_policy_control(&cache->policy, payload->json, controls);
	cache->reads = cache->policy.max_age_s > 0;
	cache->access.refreshes |= cache->policy.max_age_s < cache->policy.settings.ttl_s;
	cache->name_space = chat_member_json(payload->json, controls, SLICE("namespace"));
	json_edits_init(&edits);
	json_remove(&edits, payload->json, 0, controls);
	body = json_edited_copy(&edits, payload->body, &call->request->arena);
	if (!body.data)
		return false;
	payload->body = body;
	payload->generation = UINT64_MAX;
	return payload_view(payload) == 0;
}

static enum call_step make_key_within(struct model_call *call, size_t new_bytes_max)
{
	struct payload *payload = &call->payload;

	if (payload_view(payload) < 0 || !take_controls(call, call->cache))
		return bypass(call);
	if (choice_make(call) != CALL_NEXT || !find_asked(call, call->cache))
		return bypass(call);
	if (plan_takes_own_credential(call, call->cache->asked))
		return bypass(call);
	if (payload->api == API_RESPONSES && !payload_chat(payload)) /* parses the fields that the response echoes */
		return bypass(call);
	return read_request(call, call->cache, new_bytes_max);
}

static enum call_step make_key(struct call *base)
{
	return make_key_within(model_call_of(base), 0);
}

/* The shard hashes a later turn's new part itself. If too much is new, the offload thread gets the tags made so far. */
static enum call_step make_key_of_turn(struct model_call *call)
{
	enum { NEW_BYTES_MAX = OFFLOAD_BYTES / 4 };
	struct arena *arena = &call->request->arena;
	struct memo_name *memo = &call->cache->memo;
	enum call_step next;

	if (!memo->tags && (memo->tags = arena_zalloc(arena, sizeof(*memo->tags))))
		memo_tags_open(memo->tags, call->payload.body, arena);
	next = make_key_within(call, NEW_BYTES_MAX);
	return next == CALL_WAIT ? call_do_costly(&call->base, make_key, NULL) : next;
}

/* A shadow's chat must reach a provider, so it is never cached. */
static bool is_cacheable(const struct model_call *call)
{
	if (!stored_allows_conversations(call->request->workspace))
		return false;
	if (call->payload.conversation && call->payload.conversation->background)
		return false;
	return api_traits[call->payload.api].cached && !(call->shadow && payload_wants_text(&call->payload));
}

static bool may_be_stored(const struct model_call *call)
{
	if (call->shadow)
		return call->shadow->may_be_stored;
	return !call->payload.conversation || call->payload.conversation->store;
}

/* Not inlined, so that a call without a cache saves no registers for it. */
static __attribute__((noinline)) enum call_step open_cache(struct model_call *call)
{
	const struct payload *payload = &call->payload;
	struct request *request = call->request;
	struct cache_policy policy;
	struct call_cache *cache;

	if (!is_cacheable(call) || request->head_sent) /* A call that was kept alive in its wait can play no entry. */
		return CALL_PLAN;
	read_policy(call, &policy);
	cache = policy.settings.enabled ? arena_alloc(&request->arena, sizeof(*cache)) : NULL;
	if (!cache)
		return CALL_PLAN;
	*cache = (struct call_cache){.policy = policy,
		.access = cache_access_of(request),
		.memo = call_memo(call),
		.reads = policy.max_age_s > 0,
		.writes = policy.share_bytes && may_be_stored(call)};
	/* Halved for the vault's overhead: a copy must not outlive an entry that a small quota evicted. */
	cache->access.memory_bytes = policy.share_bytes / 2 / request->worker->services->shard_count;
	cache->access.refreshes = policy.max_age_s < policy.settings.ttl_s;
	call->cache = cache;
	client_stream_filter(call, STREAM_CACHE, &cache_filter);
	if (payload_stays_on_shard(payload) && payload_is_chat(payload) && cache->writes && cache->memo.memo)
		return make_key_of_turn(call);
	return call_offload(&call->base, payload->body.size, make_key, NULL);
}

enum call_step step_cache_key(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct request *request = call->request;

	if (request->workspace && (request->settings->cache.enabled || request->workspace->cache.given ||
					  request->key->cache.given || base->endpoint))
		return open_cache(call);
	return CALL_PLAN;
}

/* ---- who may have an entry ---- */

static const struct provider_settings *allowed_provider(const struct request *request, struct slice name)
{
	const struct settings *settings = request->settings;

	for (const struct provider_settings *p = settings->providers;
		p < settings->providers + settings->provider_count; p++)
		if (slice_equal(slice_of_string(p->name), name) &&
			provider_verdict(&settings->routing.more, request->workspace, request->key, p) ==
				VERDICT_CHOSEN)
			return p;
	return NULL;
}

/* Vectors of two models cannot be compared, so a fallback's vectors are not served to other calls. */
static bool takes_other_model(const struct model_call *call, const struct model_settings *model)
{
	const struct request *request = call->request;

	if (!model || call->cache->vectors || !call_may_use(call, model) ||
		cache_policy_excludes(&call->cache->policy, request->settings, model))
		return false;
	return call->choice.automatic || call->payload.asked.chain != JSON_NONE ||
	       routing_defaults(request->settings, request->workspace, request->key).fallback_enabled;
}

bool cache_accepts(struct model_call *call, bool complete)
{
	struct call_cache *cache = call->cache;
	const struct cache_entry *entry = &cache->entry;
	const struct provider_settings *provider = allowed_provider(call->request, entry->provider);
	const struct model_settings *model = cache->asked;

	if (!model || !slice_equal(slice_of_string(model->id), entry->model)) {
		model = model_index_find(call->request->snapshot->model_index, entry->model);
		if (!takes_other_model(call, model))
			return false;
	}
	if (!provider || !playback_is_faithful(entry, complete, call->payload.api, call->payload.stream))
		return false;
	cache->model = model;
	cache->provider = provider;
	return true;
}

enum cache_found cache_judge(struct model_call *call, struct slice value)
{
	struct call_cache *cache = call->cache;
	uint64_t wall_ns = call->request->received_wall_ns;

	if (!cache_entry_decode(value, &cache->entry) || cache->entry.expires_ns <= wall_ns)
		return CACHE_ABSENT;
	if (cache_time_is_void(cache->entry.stored_ns, cache->read_wall_ns))
		return CACHE_ABSENT;
	if (cache->entry.stored_ns <
		call->request->workspace->left_ns) /* an earlier workspace with this id stored it */
		return CACHE_ABSENT;
	if (cache->entry.stored_ns + cache->policy.max_age_s * NS_PER_S <= wall_ns)
		return CACHE_UNUSABLE;
	if (!cache_accepts(call, true))
		return CACHE_UNUSABLE;
	/* Another server may have another model under the same name. */
	return !cache->entry.server || cache->entry.server == cache_server_of(cache->provider) ? CACHE_USABLE
											       : CACHE_ABSENT;
}

/* ---- looking it up ---- */

void cache_wake(void *user)
{
	struct model_call *call = call_of_scope(user);

	call_wake(&call->base, call->base.step);
}

enum call_step cache_fetch_items(struct model_call *call, struct cache_item *items, unsigned count, bool shares)
{
	struct call_cache *cache = call->cache;
	bool wanted = items && cache->reads && cache->policy.share_bytes;
	struct cache_read *read = wanted ? arena_alloc(&call->request->arena, sizeof(*read)) : NULL;

	if (cache->read)
		cache_read_end(cache->read);
	cache->read = read;
	if (!read)
		return CALL_NEXT;
	read->access = &cache->access;
	read->items = items;
	read->count = count;
	read->done = cache_wake;
	read->shares = shares;
	cache->read_wall_ns = shard_wall_ns(call->request->worker->shard);
	return cache_read_start(read) ? CALL_NEXT : CALL_WAIT;
}

static enum call_step fetch_one(struct model_call *call, const struct cache_key *key, bool shares)
{
	struct cache_item *item = arena_alloc(&call->request->arena, sizeof(*item));

	if (item)
		*item = (struct cache_item){.key = *key};
	return cache_fetch_items(call, item, 1, shares);
}

enum call_step cache_fetch(struct model_call *call, const struct cache_key *key)
{
	return fetch_one(call, key, true);
}

enum call_step cache_fetch_own(struct model_call *call, const struct cache_key *key)
{
	return fetch_one(call, key, false);
}

enum cache_found cache_found(struct model_call *call)
{
	struct cache_read *read = call->cache->read;

	if (!read)
		return CACHE_UNUSABLE;
	cache_read_take(read);
	return cache_judge(call, read->items->value);
}

enum call_step cache_serve(struct model_call *call, enum cache_status status)
{
	call->cache->status = status;
	call->cache->awaits_admission = true;
	plan_begin(&call->plan);
	return CALL_PRICE;
}

enum call_step step_cache_find(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;
	enum call_step next;

	cache->version = cache_version(cache->access.versions, &cache->key);
	next = cache->vectors ? cache_vectors_fetch(call) : cache_fetch(call, &cache->key);
	return next == CALL_NEXT ? step_cache_found(base) : next;
}

enum call_step step_cache_found(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (call->cache->vectors)
		return cache_vectors_found(base);
	return cache_found(call) == CACHE_USABLE ? cache_serve(call, CACHE_HIT) : CALL_NEXT;
}
