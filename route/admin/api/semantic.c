/* /admin/cache/semantic: a workspace's figures, and which cached questions a text would have matched. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/kconfig.h"
#include "route/serve/model/cache/semantic_embedding.h"
#include "route/serve/model/cache/semantic.h"
#include "route/serve/residency/residency.h"
#include "route/serve/request/authenticate.h"

static void admin_semantic(struct request *request)
{
	enum { ANSWER_BYTES = 512 };
	struct slice rest = request->http->head.query, name, workspace = SLICE_NONE, value;
	struct text json = arena_text(&request->arena, ANSWER_BYTES);

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (!slice_equal(name, SLICE("workspace")) || !value.size) {
			request_refuse_invalid(
				request, SLICE("invalid_value"), SLICE("The only filter is workspace=ID."), name);
			return;
		}
		workspace = value;
	}
	semantic_print_json(request->worker->services->semantic, workspace, &json);
	request_answer_json(request, &json);
}

/* ---- what would have matched: embed, search, then read the entries, since some may have left the cache ---- */

struct preview {
	struct request *request;
	struct cache_policy policy;
	struct semantic_job job;
	struct semantic_match matches[SEMANTIC_NEAREST_MAX];
	struct cache_item items[SEMANTIC_NEAREST_MAX];
	struct cache_access access;
	struct cache_read read;
};

/* Omits the question's text. Only the audited route for a receipt's content shows that. */
static void print_match(const struct semantic_match *match, const struct cache_entry *entry, struct text *json)
{
	char id[REQUEST_ID_BYTES];

	request_id_print(&match->answer.request_id, id);
	text_char(json, '{');
	json_put_text(json, "request_id", slice_of(id, sizeof(id)));
	json_put_text(json, "model", entry->model);
	text_milli(json_put(json, "similarity"), match->similarity > 0 ? (uint64_t)(match->similarity * 1000) : 0);
	json_put_bool(json, "match", !match->objection);
	json_put_string(json, "refused_by", match->objection);
	text_char(json, '}');
}

static void print_matches(const struct request *request, struct text *json)
{
	const struct preview *preview = request_handler(request, HANDLER_SEMANTIC_PREVIEW);
	struct cache_entry entry;

	text_literal(json, "{\"object\":\"list\",\"data\":[");
	for (unsigned i = 0; i < preview->job.found; i++) {
		if (!cache_entry_decode(preview->items[i].value, &entry))
			continue;
		if (entry.stored_ns < cache_workspace_created_ns(request) ||
			entry.stored_ns < request->workspace->left_ns ||
			cache_time_is_void(entry.stored_ns, request->received_wall_ns))
			continue;
		print_match(&preview->matches[i], &entry, json_put(json, NULL));
	}
	text_literal(json, "]}\n");
}

/* A similarity reveals what others asked, so nothing is shown before the search is in the audit log. */
static void answer_matches(struct request *request)
{
	enum { MATCH_BYTES = 2048 };
	struct text json = arena_text(&request->arena, (size_t)SEMANTIC_NEAREST_MAX * MATCH_BYTES);
	const struct tenancy_note note = {.kind = "cache",
		.verb = "search",
		.object = slice_of_string(request->key->id),
		.workspace = request->key->workspace};

	print_matches(request, &json);
	if (json.full)
		request_refuse_memory(request);
	else
		admin_note(request, &note, text_slice(&json));
}

static void on_read(void *user)
{
	struct request *request = user;
	struct preview *preview = request_handler(request, HANDLER_SEMANTIC_PREVIEW);

	cache_read_take(&preview->read);
	cache_read_end(&preview->read);
	if (!request->gone)
		answer_matches(request);
}

static void read_entries(struct preview *preview)
{
	for (unsigned i = 0; i < preview->job.found; i++)
		preview->items[i].key = semantic_cache_key(&preview->matches[i]);
	preview->access = cache_access_of(preview->request);
	preview->read = (struct cache_read){&preview->access, preview->items, preview->job.found, .done = on_read};
	if (cache_read_start(&preview->read))
		on_read(preview->request);
}

static void on_searched(struct offload_job *job)
{
	struct preview *preview = container_of(job, struct preview, job.offload);

	if (!preview->job.unencoded)
		read_entries(preview);
	else if (!preview->request->gone)
		request_refuse_overloaded(preview->request, SLICE("embedding_failed"),
			SLICE("The built-in encoder made no vector in time. Try again."));
	request_release(preview->request);
}

static void search(struct request *request)
{
	struct preview *preview = request_handler(request, HANDLER_SEMANTIC_PREVIEW);
	struct semantic_job *job = &preview->job;

	if (request->gone)
		return;
	if (job->question.embedder_id ? !job->question.vector.values : !semantic_has_embedder(job->semantic)) {
		request_refuse_overloaded(request, SLICE("embedding_failed"),
			job->question.embedder_id
				? SLICE("The embedding model returned no vector in time. See this key's receipts.")
				: SLICE("The built-in embedder's table is not installed."));
		return;
	}
	job->nearest = preview->matches;
	request_hold(request);
	semantic_start(job, SEMANTIC_NEAREST, request->worker->shard, on_searched);
}

static bool reject_param(struct request *request, const char *param, struct slice message)
{
	return request_refuse_invalid(request, SLICE("invalid_value"), message, slice_of_string(param));
}

/* The shard's parser holds the parsed body. Returns false after rejecting the request. */
static bool read_body(struct request *request, struct preview *preview)
{
	const struct json_parser *json = request->worker->json;
	const struct key_settings *key =
		key_find_by_id(request->snapshot->keys, chat_member_text(json, 0, SLICE("key")));
	struct slice text = chat_member_text(json, 0, SLICE("text"));
	json_ref threshold = json_member(json, 0, SLICE("threshold"));
	double number = 0;

	if (key)
		request_set_key(request, key);
	if (!key || !request->workspace)
		return reject_param(request, "key", SLICE("'key' must be the id of the key that would ask."));
	if (!text.size || text.size > TERMS_TEXT_BYTES_MAX)
		return reject_param(request, "text", SLICE("'text' must be a string of 1 to 2048 bytes."));
	if (threshold != JSON_NONE && !(json_number(json, threshold, &number) && number >= 0 && number <= 1))
		return reject_param(request, "threshold", SLICE("'threshold' must be a number from 0 to 1."));
	preview->policy.settings = request->settings->cache;
	preview->policy.overrides[CACHE_OF_WORKSPACE] = &request->workspace->cache;
	preview->policy.overrides[CACHE_OF_KEY] = &key->cache;
	cache_policy_resolve(&preview->policy);
	embedding_prepare_job(&preview->job, request, &preview->policy.settings, arena_copy(&request->arena, text));
	if (threshold != JSON_NONE)
		preview->job.threshold = (float)number;
	return true;
}

static void admin_matches(struct request *request)
{
	struct preview *preview = arena_zalloc(&request->arena, sizeof(*preview));

	if (json_try_parse(request->worker->json, request->http->body)) {
		request_refuse_invalid(
			request, SLICE("invalid_json"), SLICE("The body is not valid JSON."), SLICE_NONE);
		return;
	}
	if (preview && !read_body(request, preview))
		return;
	if (!preview || !preview->job.question.text.data) {
		request_refuse_memory(request);
		return;
	}
	/* A foreign workspace's index is not here, and embedding would leave a receipt and a cache entry. */
	if (CONFIG(CLUSTER) && residency_foreign(request->worker->services->cluster, request->workspace)) {
		page_refuse(request, 403, SLICE("residency"),
			SLICE("This key's workspace is served only by nodes of its region. Ask one of those."),
			SLICE("key"));
		return;
	}
	preview->request = request;
	request_set_handler(request, HANDLER_SEMANTIC_PREVIEW, preview);
	semantic_restore_once(request);
	if (!embedding_start(request, &preview->policy.settings, &preview->job.question, search))
		search(request);
}

static void refuse_unbuilt(struct request *request)
{
	request_refuse_invalid(request, SLICE("invalid_value"),
		SLICE("This program was built without the semantic cache (CONFIG_SEMANTIC_CACHE)."), SLICE_NONE);
}

#define IF_BUILT(handler) (CONFIG(SEMANTIC_CACHE) ? (handler) : refuse_unbuilt)

const struct route admin_semantic_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/cache/semantic", ACTION_VIEW, IF_BUILT(admin_semantic))},
	{ADMIN_ROUTE(HTTP_POST, "/admin/cache/semantic/matches", ACTION_VIEW_CONTENT, IF_BUILT(admin_matches))},
	{0},
};
