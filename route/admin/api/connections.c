/*
 * Whether a workspace's own key works: the cheapest request that its provider serves to nobody else, made as any call
 * is made. Most list their models; Bedrock, whose list has another host, is asked for one token.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/serve/attempt/failure.h"
#include "route/providers/dialects/aws_region.h"
#include "route/providers/dialects/errors.h"
#include "route/serve/upstream/upstream.h"
#include "route/routing/deployments/secrets.h"
#include "route/control/tenancy/connection.h"
#include "route/control/tenancy/tenant_index.h"

#include <errno.h>

enum { HEAD_BYTES = 16384, BODY_BYTES = 16384, PATH_BYTES = 1024, MESSAGE_BYTES_MAX = 500, ANSWER_BYTES = 8192 };

#define TEST_TIMEOUT_NS (15 * NS_PER_S)

struct connection_test {
	struct request *request;
	const struct connection_settings *connection;
	const struct provider_settings *provider;
	struct credential_settings credential;
	const struct dialect *dialect;
	const struct deployment_settings *deployment; /* NULL: the models are listed */
	struct text head, answer;
	struct iovec body;
	unsigned status; /* 0: there was no answer */
	uint64_t started_ns, latency_ns;
	struct upstream_call upstream;
};

/* ---- what is asked ------------------------------------------------------------------------------------------ */

/* A deployment of the provider that takes chats; NULL: none. */
static const struct deployment_settings *any_deployment(const struct settings *settings, unsigned provider)
{
	for (unsigned i = 0; i < settings->model_count; i++)
		for (unsigned k = 0; k < settings->models[i].deployment_count; k++)
			if (settings->models[i].deployments[k].provider == provider &&
				dialect_model_lists(&settings->models[i], "chat"))
				return &settings->models[i].deployments[k];
	return NULL;
}

static void write_request(struct connection_test *test)
{
	char memory[PATH_BYTES];
	struct text path = text_over(memory, sizeof(memory));
	struct upstream_request request = {.provider = test->provider,
		.credential = &test->credential,
		.dialect = test->dialect,
		.api = API_CHAT_COMPLETIONS,
		.wall_ns = shard_wall_ns(test->request->worker->shard)};

	if (test->deployment) {
		const char *body = provider_kind_of(test->provider, test->deployment)->test_body;

		test->body = (struct iovec){(void *)(uintptr_t)body, strlen(body)};
		request.model = slice_of_string(test->deployment->upstream_model);
		request.body = &test->body;
		request.body_count = 1;
		request.body_bytes = test->body.iov_len;
	} else {
		provider_list_path(test->provider, &test->credential, &path);
		request.list_path = text_slice(&path);
	}
	upstream_head(&request, &test->head);
	test->head.full |= path.full;
}

/* ---- what comes of it --------------------------------------------------------------------------------------- */

/* The provider's own words, if they are short. */
static struct slice quote(const struct connection_test *test, struct slice message)
{
	const struct secrets secrets = {.provider = test->provider, .used = &test->credential};

	if (!message.size || message.size > MESSAGE_BYTES_MAX)
		return SLICE_NONE;
	return secrets_remove(&secrets, message, &test->request->arena);
}

static void print_provider_error(struct connection_test *test, struct text *json)
{
	struct json_parser *parser = test->request->worker->json;
	struct provider_error error = {0};
	uint32_t wait_s;
	unsigned means;

	memset(test->answer.data + test->answer.size, 0, BUFFER_PADDING_BYTES);
	if (!test->answer.full)
		dialect_read_error(test->dialect, parser, text_slice(&test->answer), &error);
	means = dialect_error_means(test->dialect, test->status, &error, &wait_s);
	text_char(json, '{');
	json_put_text(json, "kind",
		means == 401 || means == 403 ? SLICE("credential")
		: means == 429               ? SLICE("rate_limited")
					     : SLICE("status"));
	json_put_text_or_null(json, "message", quote(test, error.message));
	text_char(json, '}');
}

static void print_failure(struct text *json, struct slice kind, struct slice message)
{
	text_char(json, '{');
	json_put_text(json, "kind", kind);
	json_put_text(json, "message", message);
	text_char(json, '}');
}

static void print_transport_failure(const struct connection_test *test, struct text *json,
	const struct upstream_failure *failure)
{
	char memory[UPSTREAM_CAUSE_BYTES + 64];
	struct text message = text_over(memory, sizeof(memory));
	struct slice kind = slice_of_string(failure_kind_name((enum failure_kind)failure->http));

	if (test->upstream.http.failed_proxy) {
		text_format(&message, "The provider could not be reached: %s.", failure->cause);
	} else {
		text_literal(&message, "The provider could not be reached, or sent invalid HTTP.");
	}
	print_failure(json, kind, text_slice(&message));
}

/* `failure` is NULL when there was an answer. */
static void answer(struct connection_test *test, const struct upstream_failure *failure)
{
	struct request *request = test->request;
	struct text json = arena_text(&request->arena, ANSWER_BYTES);
	bool ok = test->status / 100 == 2;

	if (!json.data || (failure && failure->problem)) {
		request_refuse_memory(request);
		return;
	}
	text_char(&json, '{');
	json_put_string(&json, "id", test->connection->id);
	json_put_string(&json, "provider", test->provider->name);
	json_put_bool(&json, "ok", ok);
	if (json_put_known(&json, "status", test->status))
		text_u64(&json, test->status);
	text_milli(json_put(&json, "latency_ms"), test->latency_ns / NS_PER_US);
	text_literal(&json, ",\"error\":");
	if (ok)
		text_literal(&json, "null");
	else if (failure)
		print_transport_failure(test, &json, failure);
	else
		print_provider_error(test, &json);
	text_literal(&json, "}\n");
	request_answer(request, 200, MEDIA_JSON, text_slice(&json));
}

static void end(struct connection_test *test, const struct upstream_failure *failure)
{
	struct request *request = test->request;

	test->latency_ns = request_now_ns(request) - test->started_ns;
	if (!request->gone)
		answer(test, failure);
	request_release(request);
}

static struct connection_test *test_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct connection_test, upstream);
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	text_add(&test_of(upstream)->answer, data);
}

static void on_end(struct upstream_call *upstream)
{
	test_of(upstream)->status = upstream->head.status;
	end(test_of(upstream), NULL);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	end(test_of(upstream), failure);
}

/* ---- from the route ----------------------------------------------------------------------------------------- */

static void start(struct connection_test *test, unsigned provider)
{
	static const struct upstream_handler handler = {.on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	struct request *request = test->request;
	const struct upstream_options options = {.handler = &handler,
		.snapshot = request->shard_snapshot,
		.provider = {.provider = test->provider, .credential = &test->credential},
		.provider_index = provider,
		.lines = text_slice(&test->head),
		.body = slice_of(test->body.iov_base, test->body.iov_len),
		.timeouts = {test->provider->connect_ns, TEST_TIMEOUT_NS, TEST_TIMEOUT_NS, TEST_TIMEOUT_NS},
		.body_bytes_max = request->settings->http.max_body_bytes,
		.head_bytes_max = HEAD_BYTES};

	request_hold(request);
	test->started_ns = request_now_ns(request);
	upstream_start(&test->upstream, &options);
}

static void prepare(struct request *request, const struct connection_settings *connection, unsigned provider)
{
	const struct settings *settings = request->settings;
	struct connection_test *test = arena_zalloc(&request->arena, sizeof(*test));
	char *answer_memory = arena_alloc(&request->arena, BODY_BYTES + BUFFER_PADDING_BYTES);
	char *head = arena_alloc(&request->arena, HEAD_BYTES);

	if (!test || !answer_memory || !head) {
		request_refuse_memory(request);
		return;
	}
	*test = (struct connection_test){.request = request,
		.connection = connection,
		.provider = &settings->providers[provider],
		.credential = connection_credential(connection),
		.dialect = settings->providers[provider].kind->dialect,
		.head = text_over(head, HEAD_BYTES),
		.answer = text_over(answer_memory, BODY_BYTES)};
	if (aws_region_signing_objection(test->provider, &test->credential)) {
		page_refuse(request, 409, SLICE("no_provider"),
			SLICE("This connection is not used, because its provider does not serve its region. Change the "
			      "region."),
			SLICE("region"));
		return;
	}
	if (test->provider->kind->test_body) {
		test->deployment = any_deployment(settings, provider);
		if (!test->deployment) {
			page_refuse(request, 409, SLICE("no_model"),
				SLICE("No chat model of this connection's provider is configured, so it cannot be tested."),
				SLICE_NONE);
			return;
		}
		test->dialect = provider_kind_of(test->provider, test->deployment)->dialect;
	}
	write_request(test);
	if (test->head.full)
		page_refuse(request, 400, SLICE("head_too_long"),
			SLICE("The request's headers would be too long: shorten the secrets."), SLICE_NONE);
	else
		start(test, provider);
}

static void admin_connection_test(struct request *request)
{
	const struct settings *settings = request->settings;
	const struct connection_settings *connection =
		bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_CONNECTION, request->argument);

	if (!connection) {
		page_refuse(request, 404, SLICE("connection_not_found"),
			SLICE("There is no connection with this id. GET /admin/connections lists them."), SLICE_NONE);
		return;
	}
	for (unsigned i = 0; i < settings->provider_count; i++) {
		if (strcmp(settings->providers[i].name, connection->provider) == 0) {
			prepare(request, connection, i);
			return;
		}
	}
	page_refuse(request, 409, SLICE("no_provider"),
		SLICE("This connection's provider is not in the configuration any more, or this build does not support "
		      "it."),
		SLICE_NONE);
}

const struct route admin_connections_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/connections/*/test", ACTION_CHANGE_CONNECTIONS, admin_connection_test),
		.bounds = BOUNDS_WORKSPACES},
	{0},
};
