/* GET /admin/status: the state of the gateway. */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/version.h"
#include "route/admin/api/scim.h"
#include "route/admin/api/settings_from.h"
#include "route/admin/recommendations/weekly.h"
#include "route/cluster/members.h"
#include "route/control/tenancy/references.h"
#include "route/outputs/sinks/sinks.h"
#include "route/outputs/telemetry/telemetry.h"
#include "route/serve/model/shard.h"
#include "route/serve/request/offload.h"
#include "route/settings/sinks.h"

enum {
	STATUS_BYTES_FIRST = 16384,
	STATUS_BYTES_MAX = 16 << 20,
	DEAD_BYTES = 16384,       /* Further dead references are left out. */
	SHARD_KEYS_MAX = 200,     /* More are walked on the offload thread. */
	WALKED_KEYS_MAX = 100000, /* The status is asked for every few seconds. */
};

static void print_totals(const struct services *services, struct text *text)
{
	uint64_t requests = 0;

	for (size_t i = 0; i < (size_t)API_COUNT * STATUS_CLASSES; i++)
		requests +=
			call_shards_sum(services, offsetof(struct call_shard, metrics.requests) + i * sizeof(metric));
	json_put_u64(text, "requests", requests);
	json_put_u64(text, "attempts", MODEL_SHARDS_SUM(services, attempts.metrics.attempts));
	json_put_u64(text, "in_flight", CALL_SHARDS_SUM(services, worker.metrics.in_flight));
	json_put_u64(text, "connections", CALL_SHARDS_SUM(services, worker.metrics.connections));
	json_put_u64(text, "upstream_connections", CALL_SHARDS_SUM(services, worker.metrics.upstream_connections));
}

static void print_store(const struct services *services, const struct settings *settings, struct text *text)
{
	const struct process_metrics *process = &services->telemetry->process;
	struct store_counts counts = store_counts(services->store);

	json_put_object(text, "store");
	json_put_bool(text, "writable", store_writable(services->store));
	json_put_bool(text, "disk_short",
		metric_get(&process->disk_bytes) &&
			metric_get(&process->disk_free_bytes) <= settings->disk.reserve_bytes);
	json_put_u64(text, "receipts", counts.receipts);
	json_put_u64(text, "groups", counts.groups);
	json_put_u64(text, "bytes", counts.bytes);
	json_put_u64(text, "replayed", counts.replayed);
	json_put_u64(text, "failed_commits", counts.failed_commits);
	json_put_usd(text, "spend_usd", counts.spend_nusd);
	text_literal(text, "}");
}

static bool has_successor(const struct cluster *cluster, const struct cluster_member *member)
{
	const struct cluster_member *named = cluster_member_by_name(cluster, member->name);

	return named && cluster_member_is_up(named);
}

/* A node that has left, was declared lost, or has returned under a new id needs nobody's attention. */
static void print_dead_nodes(const struct cluster *cluster, struct text *text)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(cluster, members);

	json_put_array(text, "nodes_dead");
	for (unsigned i = 0; i < count; i++)
		if (!cluster_member_is_gone(members[i]) && !cluster_member_is_up(members[i]) &&
			!has_successor(cluster, members[i]))
			json_put_text(text, NULL, members[i]->name);
	text_char(text, ']');
}

static void print_failing_sinks(const struct sinks *sinks, const struct telemetry_settings *settings, struct text *text)
{
	json_put_array(text, "sinks_failing");
	for (unsigned i = 0; i < settings->sink_count; i++)
		if (sinks_is_failing(sinks, i))
			json_put_string(text, NULL, settings->sinks[i].name);
	text_char(text, ']');
}

/* Leaves the object open. */
static void print_status(const struct request *request, struct text *text)
{
	const struct services *services = request->worker->services;
	const struct settings *settings = request->settings;
	bool draining = atomic_load(&services->drain_announced);
	const char *status = store_writable(services->store) ? "serving" : "store_not_writable";

	text_char(text, '{');
	json_put_string(text, "status", draining ? "draining" : status);
	json_put_text(text, "version", slice_of_string(tollgate_version));
	json_put_text(text, "node", services->node);
	json_put_string(text, "region", settings->region);
	json_put_time(text, "started_at", services->started_wall_ns);
	json_put_u64(
		text, "uptime_s", (shard_wall_ns(request->worker->shard) - services->started_wall_ns) / 1000000000u);
	json_put_u64(text, "shards", services->shard_count);
	json_put_string(text, "io", ring_backend_name(ring_features(request->worker->shard->ring)));
	json_put_nonempty(text, "upstream_congestion", services->upstream_congestion);
	json_put_u64(text, "models", settings->model_count);
	json_put_u64(text, "providers", settings->provider_count);
	if (request->admin.bounds) /* the rest is of all workspaces */
		return;
	print_totals(services, text);
	admin_print_deployments_in_trouble(request, true, text);
	admin_print_deployments_in_trouble(request, false, text);
	if (CONFIG(CLUSTER) && services->cluster)
		print_dead_nodes(services->cluster, text);
	print_failing_sinks(services->sinks, &settings->telemetry, text);
	settings_from_print(request->snapshot, text);
	print_store(services, settings, text);
	weekly_print_status(services->admin.weekly, text);
}

struct dead_references {
	struct request *request;
	struct referents all;
	struct text items;
	struct text scim; /* the other part of the status that takes a long walk */
};

static void print_if_dead(void *context, const struct reference *reference)
{
	struct dead_references *dead = context;
	struct text json = dead->items;

	if (reference_holds(&dead->all, reference))
		return;
	json_put_object(&json, NULL);
	json_put_string(&json, "kind", reference->kind);
	json_put_string(&json, "id", reference->id);
	json_put_string(&json, "name", reference->label);
	json_put_string(&json, "field", reference->field);
	json_put_string(&json, "target", reference_target_names[reference->target]);
	json_put_text(&json, "missing", reference->name);
	text_char(&json, '}');
	if (!json.full)
		dead->items = json;
}

static void find_dead(void *context)
{
	struct dead_references *dead = context;

	references_walk(&dead->all, WALKED_KEYS_MAX, print_if_dead, dead);
	scim_print_status(dead->request, &dead->scim);
}

static void answer_with_dead(void *context)
{
	const struct dead_references *dead = context;
	struct request *request = dead->request;
	struct text json = {.full = true};

	if (request->gone)
		return;
	for (size_t bytes = STATUS_BYTES_FIRST; json.full && bytes <= STATUS_BYTES_MAX; bytes *= 4) {
		json = arena_text(&request->arena, bytes + dead->items.size + dead->scim.size);
		print_status(request, &json);
		if (dead->scim.size)
			text_append(&json, ",\"scim\":[", text_slice(&dead->scim), "]");
		text_append(&json, ",\"dead_references\":[", text_slice(&dead->items), "]}\n");
	}
	request_answer_json(request, &json);
}

static void print_for_bound_admin(const struct request *request, struct text *text)
{
	print_status(request, text);
	text_literal(text, "}\n");
}

static void admin_status(struct request *request)
{
	const struct snapshot *snapshot = request->snapshot;
	const size_t scim_count = scim_issuer_count(request->settings);
	struct dead_references *dead;

	if (request->admin.bounds) {
		request_answer_printed(request, MEDIA_JSON, print_for_bound_admin);
		return;
	}
	dead = page_alloc(request, sizeof(*dead));
	if (!dead)
		return;
	*dead = (struct dead_references){request, {request->settings, snapshot->model_index, snapshot->keys},
		arena_text(&request->arena, DEAD_BYTES),
		arena_text(&request->arena, 1 + scim_count * SCIM_STATUS_BYTES)};
	if ((scim_count || snapshot->keys->by_id[TENANT_KEY].count > SHARD_KEYS_MAX) && request_open_parser(request)) {
		request_offload(request, find_dead, answer_with_dead, dead);
		return;
	}
	find_dead(dead);
	answer_with_dead(dead);
}

const struct route admin_status_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/status", ACTION_VIEW, admin_status), .bounds = BOUNDS_NEEDLESS},
	{0},
};
