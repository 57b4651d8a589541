/* /admin/cache: the settings and figures of the response cache, and the removal of entries. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "route/content/cache/purge.h"
#include "route/serve/model/cache/cache.h"
#include "route/serve/model/shard.h"
#include "route/content/semantic/semantic.h"
#include "route/settings/tables.h"

/* ---- GET ---- */

struct count {
	struct request *request;
	struct vault_usage usage;
	struct store_sealed sealed;
};

static void print_size(const struct count *count, struct text *json)
{
	if (count->sealed.result < 0) {
		text_literal(json, ",\"entries\":null,\"bytes\":null");
		return;
	}
	json_put_u64(json, "entries", count->usage.rows);
	json_put_u64(json, "bytes", count->usage.bytes);
}

/* Shows the threshold that applies, also where none is set. */
static void print_settings(const struct request *request, struct text *json)
{
	const struct semantic *semantic = request->worker->services->semantic;
	struct settings shown = {.cache = request->settings->cache};
	float threshold = CONFIG(SEMANTIC_CACHE) ? semantic_default_threshold(semantic, shown.cache.embedding_model)
						 : SEMANTIC_THRESHOLD;

	if (shown.cache.similarity_threshold_ppm < 0)
		shown.cache.similarity_threshold_ppm = (int32_t)(threshold * 1e6f + 0.5f);
	schema_print_members(&cache_schema, &shown, json);
}

static void print_cache(const struct request *request, struct text *json)
{
	static const char *const members[CACHE_STATUSES] = {
		",\"misses\":", ",\"hits\":", ",\"semantic_hits\":", ",\"shared\":"};
	const void *bases[SETTINGS_SHARDS_MAX];
	struct metrics_shards shards = cache_shards(request->worker->services, bases);

	text_char(json, '{');
	print_settings(request, json);
	if (request->admin.bounds) { /* the figures are of all workspaces */
		text_literal(json, "}\n");
		return;
	}
	print_size(request_handler(request, HANDLER_CACHE_COUNT), json);
	for (unsigned status = 0; status < CACHE_STATUSES; status++) {
		text_string(json, members[status]);
		text_u64(json, metrics_sum(shards, offsetof(struct cache_shard, calls) + status * sizeof(metric)));
	}
	json_put_usd(json, "savings_usd", (int64_t)metrics_sum(shards, offsetof(struct cache_shard, savings_nusd)));
	text_literal(json, ",\"semantic_index\":");
	if (CONFIG(SEMANTIC_CACHE))
		semantic_print_json(request->worker->services->semantic, SLICE_NONE, json);
	else
		text_literal(json, "{}");
	text_literal(json, "}\n");
}

static int read_usage(struct store_sealed *sealed, struct vault *vault, uint64_t)
{
	return vault_usage(vault, VAULT_WORKSPACE, CACHE_ACCOUNT, &container_of(sealed, struct count, sealed)->usage);
}

static void on_counted(struct store_sealed *sealed)
{
	struct request *request = container_of(sealed, struct count, sealed)->request;

	if (!request->gone)
		request_answer_printed(request, MEDIA_JSON, print_cache);
	request_release(request);
}

static void admin_cache(struct request *request)
{
	struct count *count = page_alloc(request, sizeof(*count));

	if (!count)
		return;
	admin_tag_section(request, SECTION_CACHE);
	*count = (struct count){.request = request,
		.sealed = {.kind = STORE_SEALED_WORK,
			.shard = request->worker->shard,
			.work = read_usage,
			.done = on_counted}};
	request_set_handler(request, HANDLER_CACHE_COUNT, count);
	request_hold(request);
	store_sealed_start(request->worker->services->store, &count->sealed);
}

/* ---- DELETE ---- */

enum { ANSWER_BYTES = 8192 }; /* holds three filters, however they are escaped */

struct removal {
	struct request *request;
	struct admin_ask *audit;
	struct text answer;
	struct cache_purge purge;
};

static struct slice *filter_named(struct cache_filter *filter, struct slice name)
{
	if (slice_equal(name, SLICE("workspace")))
		return &filter->workspace;
	if (slice_equal(name, SLICE("key")))
		return &filter->key_id;
	if (slice_equal(name, SLICE("model")))
		return &filter->model;
	return slice_equal(name, SLICE("prefix")) ? &filter->prefix : NULL;
}

/* An empty or misspelt filter must not remove everything. Returns false after rejecting the request. */
static bool read_filter(struct request *request, struct cache_filter *filter)
{
	struct slice rest = request->http->head.query, name, value;

	while (request_next_parameter(request, &rest, &name, &value)) {
		struct slice *field = filter_named(filter, name);

		if (!field || field->data || !value.size || value.size > CACHE_PREFIX_BYTES)
			return request_refuse_invalid(request, SLICE("invalid_value"),
				SLICE("Filters are workspace, key, model and prefix, each once and of 1 to 256 bytes."),
				name);
		*field = arena_copy(&request->arena, value);
		if (!field->data)
			return request_refuse_memory(request);
	}
	filter->model_index = request->snapshot->model_index;
	return true;
}

/* A prefix is a user's text, so it stays out of the audit log. */
static void answer_removed(struct removal *removal)
{
	const struct cache_filter *filter = &removal->purge.filter;
	struct tenancy_note note = {.kind = "cache", .verb = "purge", .object = SLICE("cache")};
	struct text *json = &removal->answer;

	text_char(json, '{');
	json_put_u64(json, "deleted", removal->purge.sweep.removed);
	chat_write_text(json, SLICE("workspace"), filter->workspace);
	chat_write_text(json, SLICE("key"), filter->key_id);
	chat_write_text(json, SLICE("model"), filter->model);
	text_char(json, '}');
	note.after = text_slice(json);
	admin_ask_note(removal->audit, &note, note.after);
}

static void on_purged(struct cache_purge *purge, int result)
{
	struct removal *removal = container_of(purge, struct removal, purge);

	if (result == 0)
		answer_removed(removal);
	else if (!removal->request->gone)
		request_refuse_overloaded(removal->request, SLICE("store_failed"),
			SLICE("The store failed, so entries may be left. Try again in a moment."));
	request_release(removal->request);
}

static void admin_cache_remove(struct request *request)
{
	const struct services *services = request->worker->services;
	struct removal *removal = arena_alloc(&request->arena, sizeof(*removal));

	if (removal)
		*removal = (struct removal){request, admin_ask_make(request), arena_text(&request->arena, ANSWER_BYTES),
			{.versions = services->cache_versions,
				.store = services->store,
				.semantic = services->semantic,
				.done = on_purged}};
	if (!removal || !removal->audit || removal->answer.full) {
		request_refuse_memory(request);
		return;
	}
	if (!read_filter(request, &removal->purge.filter))
		return;
	request_hold(request);
	cache_purge_start(&removal->purge, request->worker->shard);
}

const struct route admin_cache_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/cache", ACTION_VIEW, admin_cache), .bounds = BOUNDS_NEEDLESS},
	{ADMIN_ROUTE(HTTP_DELETE, "/admin/cache", ACTION_CHANGE_ROUTING, admin_cache_remove)},
	{0},
};
