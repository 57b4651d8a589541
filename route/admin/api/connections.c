/*
 * Whether a workspace's own key works: the cheapest request that its provider serves to nobody else, made as any call
 * is made. Most list their models; Bedrock, whose list has another host, is asked for one token.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/http/proxy.h"
#include "route/serve/attempt/failure.h"
#include "route/providers/dialects/aws_region.h"
#include "route/providers/dialects/errors.h"
#include "route/providers/dialects/upstream.h"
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
	struct http_call call;
	int error; /* of a call that failed */
	struct http_head answer_head;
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
	if (!message.size || message.size > MESSAGE_BYTES_MAX)
		return SLICE_NONE;
	return secrets_remove(&(struct secrets){test->provider, &test->credential}, message, &test->request->arena);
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

static void print_transport_failure(const struct connection_test *test, struct text *json, struct slice kind)
{
	char memory[HTTP_PROXY_FAILURE_BYTES + 64];
	struct text message = text_over(memory, sizeof(memory));

	if (test->call.failed_proxy) {
		text_literal(&message, "The provider could not be reached: ");
		http_proxy_describe_failure(&message, test->call.failed_proxy, test->error, test->call.proxy_status);
		text_char(&message, '.');
	} else {
		text_literal(&message, "The provider could not be reached, or sent invalid HTTP.");
	}
	print_failure(json, kind, text_slice(&message));
}

/* `failure` is empty when there was an answer. */
static void answer(struct connection_test *test, struct slice failure)
{
	struct request *request = test->request;
	struct text json = arena_text(&request->arena, ANSWER_BYTES);
	bool ok = test->status / 100 == 2;

	if (!json.data) {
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
	else if (failure.size)
		print_transport_failure(test, &json, failure);
	else
		print_provider_error(test, &json);
	text_literal(&json, "}\n");
	request_answer(request, 200, MEDIA_JSON, text_slice(&json));
}

static void end(struct connection_test *test, struct slice failure)
{
	struct request *request = test->request;

	test->latency_ns = request_now_ns(request) - test->started_ns;
	if (!request->gone)
		answer(test, failure);
	request_release(request);
}

static void on_head(struct http_call *call)
{
	((struct connection_test *)call->user)->status = call->head->status;
}

static void on_data(struct http_call *call, struct slice data, struct buffer *buffer)
{
	struct connection_test *test = call->user;

	(void)buffer;
	text_add(&test->answer, data);
}

static void on_end(struct http_call *call)
{
	end(call->user, SLICE_NONE);
}

static void on_failed(struct http_call *call, enum http_failure failure, int error, struct slice detail)
{
	struct connection_test *test = call->user;

	(void)detail;
	test->error = error;
	test->status = 0;
	end(test, slice_of_string(failure_kind_name((enum failure_kind)failure)));
}

static const struct http_call_handler handler = {
	.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_failed = on_failed};

/* ---- from the route ----------------------------------------------------------------------------------------- */

static void start(struct connection_test *test, struct http_origin *origin)
{
	struct request *request = test->request;

	if (!origin) {
		request_refuse_memory(request);
		return;
	}
	test->call = (struct http_call){.handler = &handler,
		.origin = origin,
		.request_head = text_slice(&test->head),
		.body = &test->body,
		.body_count = test->deployment ? 1 : 0,
		.timeouts = {.connect_ns = test->provider->connect_ns,
			.head_ns = TEST_TIMEOUT_NS,
			.idle_ns = TEST_TIMEOUT_NS,
			.total_ns = TEST_TIMEOUT_NS},
		.limits = {HEAD_BYTES, HTTP_HEADERS_MAX, request->settings->http.max_body_bytes},
		.head = &test->answer_head,
		.user = test};
	request_hold(request);
	test->started_ns = request_now_ns(request);
	http_call_start(request->worker->client, &test->call);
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
		start(test, shard_snapshot_origin(request->shard_snapshot, provider, &test->credential));
}

static void admin_connection_test(struct request *request)
{
	const struct settings *settings = request->settings;
	const struct connection_settings *connection =
		tenant_index_item(request->snapshot->keys, TENANT_CONNECTION, request->argument);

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
	{ADMIN_ROUTE(HTTP_POST, "/admin/connections/*/test", ACTION_CHANGE_CONNECTIONS, admin_connection_test)},
	{0},
};
