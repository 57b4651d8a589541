/* GET /admin/status: the state of the gateway. */
#include "route/admin/api/admin.h"

#include "core/version.h"
#include "route/serve/model/shard.h"
#include "route/outputs/notify/webhook.h"

#include <errno.h>

static void add_member(struct text *text, struct slice name, uint64_t value)
{
	text_char(text, '"');
	text_add(text, name);
	text_literal(text, "\":");
	text_u64(text, value);
}

static void print_totals(const struct services *services, struct text *text)
{
	uint64_t requests = 0;

	for (size_t i = 0; i < (size_t)API_COUNT * STATUS_CLASSES; i++)
		requests +=
			call_shards_sum(services, offsetof(struct call_shard, metrics.requests) + i * sizeof(metric));
	add_member(text, SLICE("requests"), requests);
	text_char(text, ',');
	add_member(text, SLICE("attempts"), MODEL_SHARDS_SUM(services, attempts.metrics.attempts));
	text_char(text, ',');
	add_member(text, SLICE("in_flight"), CALL_SHARDS_SUM(services, worker.metrics.in_flight));
	text_char(text, ',');
	add_member(text, SLICE("connections"), CALL_SHARDS_SUM(services, worker.metrics.connections));
	text_char(text, ',');
	add_member(text, SLICE("upstream_connections"), CALL_SHARDS_SUM(services, worker.metrics.upstream_connections));
}

static void print_store(const struct services *services, struct text *text)
{
	struct store_counts counts = store_counts(services->store);

	text_literal(text, ",\"store\":{\"writable\":");
	text_add(text, store_writable(services->store) ? SLICE("true") : SLICE("false"));
	text_char(text, ',');
	add_member(text, SLICE("receipts"), counts.receipts);
	text_char(text, ',');
	add_member(text, SLICE("groups"), counts.groups);
	text_char(text, ',');
	add_member(text, SLICE("bytes"), counts.bytes);
	text_char(text, ',');
	add_member(text, SLICE("replayed"), counts.replayed);
	text_char(text, ',');
	add_member(text, SLICE("failed_commits"), counts.failed_commits);
	text_literal(text, ",\"spend_usd\":");
	text_usd(text, counts.spend_nusd);
	text_literal(text, "}");
}

static void print_legacy_webhook(void *context, const char *workspace, const char *field, struct slice host)
{
	struct text *text = context;

	if (text->data[text->size - 1] != '[')
		text_char(text, ',');
	text_literal(text, "{\"workspace\":");
	text_json(text, slice_of_string(workspace));
	text_literal(text, ",\"field\":");
	text_json(text, slice_of_string(field));
	text_literal(text, ",\"host\":");
	text_json(text, host);
	text_char(text, '}');
}

static void print_status(const struct request *request, struct text *text)
{
	const struct services *services = request->worker->services;
	const struct settings *settings = request->settings;
	bool draining = atomic_load(&services->drain_announced);

	text_literal(text, "{\"status\":");
	text_add(text, draining ? SLICE("\"draining\"") : SLICE("\"serving\""));
	text_literal(text, ",\"version\":");
	text_json(text, slice_of_string(tollgate_version));
	text_literal(text, ",\"node\":");
	text_json(text, services->node);
	text_literal(text, ",\"region\":");
	text_json_or_null(text, slice_of_string(settings->region));
	text_literal(text, ",\"started_at\":\"");
	text_rfc3339(text, services->started_wall_ns);
	text_literal(text, "\",\"uptime_s\":");
	text_u64(text, (shard_wall_ns(request->worker->shard) - services->started_wall_ns) / 1000000000u);
	text_char(text, ',');
	add_member(text, SLICE("shards"), services->shard_count);
	text_char(text, ',');
	add_member(text, SLICE("models"), settings->model_count);
	text_char(text, ',');
	add_member(text, SLICE("providers"), settings->provider_count);
	text_char(text, ',');
	print_totals(services, text);
	print_store(services, text);
	text_literal(text, ",\"unrestricted_webhooks\":[");
	webhook_list_legacy(request->snapshot->keys, print_legacy_webhook, text);
	text_literal(text, "]}\n");
}

static void admin_status(struct request *request)
{
	request_answer_printed(request, MEDIA_JSON, print_status);
}

const struct route admin_status_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/status", ACTION_VIEW, admin_status)},
	{0},
};
