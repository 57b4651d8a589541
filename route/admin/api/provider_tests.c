/*
 * Tests that ask a provider, without a receipt. A connection's is the cheapest request that its provider serves to
 * nobody else: most list their models, and Bedrock is asked for one token. A model's is a short chat, and the model
 * need not be configured.
 */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/metering/money/price_names.h"
#include "route/providers/catalog/model_names.h"
#include "route/settings/catalog.h"
#include "route/serve/attempt/failure.h"
#include "route/providers/dialects/aws_region.h"
#include "route/providers/dialects/errors.h"
#include "route/serve/upstream/upstream.h"
#include "route/routing/deployments/secrets.h"
#include "route/settings/text.h"
#include "route/control/tenancy/connection.h"
#include "route/control/tenancy/tenant_index.h"

enum { HEAD_BYTES = 16384, BODY_BYTES = 65536, PATH_BYTES = 8192, MESSAGE_BYTES_MAX = 500, ANSWER_BYTES = 16384 };
enum { NAME_BYTES_MAX = 256, CHAT_TOKENS_MAX = 256, FACTS_BYTES_MAX = 1 << 20 };

#define CONNECTION_TIMEOUT_NS (15 * NS_PER_S)
#define MODEL_TIMEOUT_NS (60 * NS_PER_S)

/*
 * `has_usage` tells whether the provider reported its tokens, and `has_price` whether `upstream_model` or the request's
 * `catalog_model` has a price. The test's answer is capped at 256 tokens.
 */
struct provider_test {
	struct request *request;
	const struct connection_settings *connection; /* NULL: a model is tested */
	struct credential_settings credential;        /* the connection's */
	unsigned provider_index;
	struct upstream_request asked;
	struct text path, answer;
	struct iovec body;
	unsigned status; /* 0: there was no answer */
	bool has_usage, has_price;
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

static void write_path(struct provider_test *test)
{
	struct upstream_request *asked = &test->asked;

	asked->api = API_CHAT_COMPLETIONS;
	if (!test->body.iov_len) {
		provider_list_path(asked->provider, asked->credential, &test->path);
		asked->list_path = text_slice(&test->path);
		return;
	}
	asked->content_type = SLICE("application/json");
	asked->body = &test->body;
	asked->body_count = 1;
	asked->body_bytes = test->body.iov_len;
	upstream_add_path(asked, &test->path);
}

/* ---- what comes of it --------------------------------------------------------------------------------------- */

/* The provider's own words, if they are short. */
static struct slice quote(const struct provider_test *test, struct slice message)
{
	const struct secrets secrets = {.provider = test->asked.provider,
		.used = test->upstream.token.credential ? test->upstream.token.credential : test->asked.credential};

	if (!message.size || message.size > MESSAGE_BYTES_MAX)
		return SLICE_NONE;
	return secrets_remove(&secrets, message, &test->request->arena);
}

static void print_provider_error(struct provider_test *test, struct text *json)
{
	struct json_parser *parser = test->request->worker->json;
	struct provider_error error = {0};
	uint32_t wait_s;
	unsigned means;

	if (!test->answer.full)
		dialect_read_error(test->asked.dialect, parser, text_slice(&test->answer), &error);
	means = dialect_error_means(test->asked.dialect, test->status, &error, &wait_s);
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

static void print_transport_failure(
	const struct provider_test *test, struct text *json, const struct upstream_failure *failure)
{
	LOCAL_TEXT(message, UPSTREAM_CAUSE_BYTES + 64);
	struct slice kind = failure->problem == UPSTREAM_NO_TOKEN
				    ? SLICE("credential")
				    : slice_of_string(failure_kind_name((enum failure_kind)failure->http));

	if (test->upstream.http.failed_proxy || !test->connection)
		text_format(&message, "The provider could not be reached: %s.", failure->cause);
	else
		text_literal(&message, "The provider could not be reached, or sent invalid HTTP.");
	print_failure(json, kind, text_slice(&message));
}

/* Sets *said to the first text of the answer, if it has one. False: it is no answer to a chat. */
static bool read_chat(struct provider_test *test, struct slice *said)
{
	struct json_parser *parser = test->request->worker->json;
	struct chat_answer answer = {0};
	struct chat chat;

	chat_init(&chat, &test->request->arena);
	if (test->answer.full || json_try_parse(parser, text_slice(&test->answer)) ||
		test->asked.dialect->chat->read_answer(parser, &chat, &answer))
		return false;
	test->has_usage = answer.usage.present;
	for (const struct chat_part *part = answer.parts.first; part && !said->size; part = part->next)
		if (part->kind == CHAT_TEXT)
			*said = quote(test, part->text);
	return true;
}

/* `failure` is NULL when there was an answer. */
static void answer(struct provider_test *test, const struct upstream_failure *failure)
{
	struct request *request = test->request;
	struct text json = arena_text(&request->arena, ANSWER_BYTES);
	struct slice said = SLICE_NONE;
	bool ok = test->status / 100 == 2;

	memset(test->answer.data + test->answer.size, 0, BUFFER_PADDING_BYTES);
	ok = ok && (test->connection || read_chat(test, &said));
	if (!json.data || (failure && failure->problem == UPSTREAM_NO_MEMORY)) {
		request_refuse_memory(request);
		return;
	}
	text_char(&json, '{');
	if (test->connection) {
		json_put_string(&json, "id", test->connection->id);
	} else {
		struct slice path = text_slice(&test->path);

		admin_print_url(&json, "url", test->asked.provider, slice_cut(&path, '?'));
		json_put_text_or_null(&json, "answer", said);
		json_put_bool(&json, "has_usage", test->has_usage);
		json_put_bool(&json, "has_price", test->has_price);
	}
	json_put_string(&json, "provider", test->asked.provider->name);
	json_put_bool(&json, "ok", ok);
	json_put_u64_or_null(&json, "status", test->status);
	text_milli(json_put(&json, "latency_ms"), test->latency_ns / NS_PER_US);
	text_literal(&json, ",\"error\":");
	if (ok)
		text_literal(&json, "null");
	else if (failure)
		print_transport_failure(test, &json, failure);
	else if (test->status / 100 == 2)
		print_failure(&json, SLICE("invalid_response"), SLICE("The response is no answer to a chat."));
	else
		print_provider_error(test, &json);
	text_literal(&json, "}\n");
	request_answer_json(request, &json);
}

static void end(struct provider_test *test, const struct upstream_failure *failure)
{
	struct request *request = test->request;

	test->latency_ns = request_now_ns(request) - test->started_ns;
	if (!request->gone)
		answer(test, failure);
	request_release(request);
}

static struct provider_test *test_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct provider_test, upstream);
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

static struct provider_test *open_test(struct request *request, unsigned provider)
{
	struct provider_test *test = arena_zalloc(&request->arena, sizeof(*test));
	char *answer_memory = arena_alloc(&request->arena, BODY_BYTES + BUFFER_PADDING_BYTES);
	struct text path = arena_text(&request->arena, PATH_BYTES);

	if (!test || !answer_memory || path.full) {
		request_refuse_memory(request);
		return NULL;
	}
	test->request = request;
	test->provider_index = provider;
	test->asked = (struct upstream_request){.provider = &request->settings->providers[provider],
		.dialect = request->settings->providers[provider].kind->dialect,
		.wall_ns = shard_wall_ns(request->worker->shard)};
	test->path = path;
	test->answer = text_over(answer_memory, BODY_BYTES);
	return test;
}

/* With a body it is a chat, and without one the models are listed. */
static void start(struct provider_test *test)
{
	static const struct upstream_handler handler = {.on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	struct request *request = test->request;
	uint64_t timeout_ns = test->connection ? CONNECTION_TIMEOUT_NS : MODEL_TIMEOUT_NS;
	struct upstream_options options = {.handler = &handler,
		.snapshot = request->shard_snapshot,
		.arena = &request->arena,
		.provider_index = test->provider_index,
		.method = test->body.iov_len ? SLICE("POST") : SLICE("GET"),
		.lines = SLICE(""),
		.body = slice_of(test->body.iov_base, test->body.iov_len),
		.timeouts = {test->asked.provider->connect_ns, timeout_ns, timeout_ns, timeout_ns,
			provider_last_connect_ns(test->asked.provider)},
		.wait_max_ns = CONNECTION_TIMEOUT_NS,
		.body_bytes_max = request->settings->http.max_body_bytes,
		.head_bytes_max = HEAD_BYTES};

	write_path(test);
	if (test->path.full) {
		page_refuse(request, 400, SLICE("head_too_long"), SLICE("The request's path would be too long."),
			SLICE_NONE);
		return;
	}
	options.provider = test->asked;
	options.path = text_slice(&test->path);
	request_hold(request);
	test->started_ns = request_now_ns(request);
	upstream_start(&test->upstream, &options);
}

/* Returns provider_count if there is none of that name. */
static unsigned find_provider(const struct settings *settings, struct slice name)
{
	unsigned i = 0;

	while (i < settings->provider_count && !slice_equal(name, slice_of_string(settings->providers[i].name)))
		i++;
	return i;
}

/* ---- a connection ---- */

static struct slice write_body(struct arena *arena, const char *form, struct slice model)
{
	const char *place = strstr(form, "{model}");
	struct slice name = place ? arena_quote(arena, model) : SLICE_NONE;

	return place ? arena_format(arena, slice_of_string(form), "%.*s%.*s%s", (int)(place - form), form,
			       (int)name.size, name.data, place + strlen("{model}"))
		     : slice_of_string(form);
}

static void test_connection(struct provider_test *test, const struct connection_settings *connection)
{
	const struct provider_settings *provider = test->asked.provider;
	const struct deployment_settings *deployment = any_deployment(test->request->settings, test->provider_index);

	test->connection = connection;
	test->credential = connection_credential(connection);
	test->asked.credential = &test->credential;
	if (aws_region_signing_objection(provider, &test->credential)) {
		page_refuse(test->request, 409, SLICE("no_provider"),
			SLICE("This connection is not used, because its provider does not serve its region. Change the "
			      "region."),
			SLICE("region"));
		return;
	}
	if (provider->kind->test_body && !deployment) {
		page_refuse(test->request, 409, SLICE("no_model"),
			SLICE("No chat model of this connection's provider is configured, so it cannot be tested."),
			SLICE_NONE);
		return;
	}
	if (provider->kind->test_body) {
		test->asked.dialect = provider_kind_of(provider, deployment)->dialect;
		test->asked.model = slice_of_string(deployment->upstream_model);
		test->body = iovec_of(write_body(
			&test->request->arena, provider_kind_of(provider, deployment)->test_body, test->asked.model));
	}
	start(test);
}

static void admin_connection_test(struct request *request)
{
	const struct connection_settings *connection =
		bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_CONNECTION, request->argument);
	unsigned provider = connection ? find_provider(request->settings, slice_of_string(connection->provider)) : 0;
	struct provider_test *test;

	if (!connection)
		page_refuse(request, 404, SLICE("connection_not_found"),
			SLICE("There is no connection with this id. GET /admin/connections lists them."), SLICE_NONE);
	else if (provider == request->settings->provider_count)
		page_refuse(request, 409, SLICE("no_provider"),
			SLICE("This connection's provider is not in the configuration any more, or this build does not "
			      "support it."),
			SLICE_NONE);
	else if ((test = open_test(request, provider)))
		test_connection(test, connection);
}

/* ---- a model ---- */

/* The catalog's facts come with a configured model or a wildcard's. False: there is none with that name there. */
static bool find_known(const struct settings *settings, struct deployment_settings *deployment)
{
	for (unsigned i = 0; i < settings->model_count; i++)
		for (unsigned k = 0; k < settings->models[i].deployment_count; k++) {
			const struct deployment_settings *known = &settings->models[i].deployments[k];

			if (known->provider != deployment->provider ||
				strcmp(known->upstream_model, deployment->upstream_model) != 0)
				continue;
			deployment->traits = known->traits;
			return true;
		}
	return false;
}

/* False: the provider has credentials, but none that the gateway could use here. */
static bool choose_credential(struct provider_test *test, struct slice name)
{
	const struct provider_settings *provider = test->asked.provider;

	for (unsigned i = 0; i < provider->credential_count && !test->asked.credential; i++) {
		const struct credential_settings *each = &provider->credentials[i];

		if (!each->disabled && !each->from_caller &&
			(!name.size || slice_equal(name, slice_of_string(each->name))))
			test->asked.credential = each;
	}
	return test->asked.credential || (!provider->credential_count && !name.size);
}

/* False: out of memory. */
static bool write_chat(struct provider_test *test, char *upstream_model)
{
	const struct provider_settings *provider = test->asked.provider;
	struct deployment_settings deployment = {.provider = test->provider_index, .upstream_model = upstream_model};
	bool known = find_known(test->request->settings, &deployment);
	struct text body = arena_text(&test->request->arena, BODY_BYTES);
	struct chat_message *message;
	struct chat_target target;
	struct api_problem problem;
	struct chat_part *part;
	struct chat chat;

	if (!known && slice_starts_with(slice_of_string(upstream_model), SLICE("claude")))
		deployment.traits.vendor = VENDOR_ANTHROPIC;
	chat_init(&chat, &test->request->arena);
	message = chat_add_message(&chat, CHAT_USER);
	part = message ? chat_add_part(&chat, &message->parts, CHAT_TEXT) : NULL;
	if (!part)
		return false;
	part->text = SLICE("Say hello in five words or fewer.");
	/* An unknown model might refuse either name of the cap. */
	if (known || provider->kind->output_cap_name != CAP_BY_MODEL)
		chat.max_tokens = CHAT_TOKENS_MAX;
	target = dialect_target(&(struct model_settings){0}, &deployment, provider);
	test->asked.dialect = dialect_of_chat(provider, &deployment, &chat);
	test->asked.model = target.model;
	if (test->asked.dialect->chat->write_request(&chat, &target, &body, &problem) || body.full)
		return false;
	test->body = iovec_of(text_slice(&body));
	return true;
}

/* The settings list the catalog's prices only for providers that have a model already. */
static bool has_built_in_price(const struct provider_settings *provider, struct slice name)
{
	struct config_memory memory;
	struct config_report errors;
	struct schema_walk walk = {.memory = &memory, .errors = &errors, .warnings = &errors};
	struct catalog_model facts = {0};
	const char *copy;

	config_memory_init(&memory, FACTS_BYTES_MAX);
	config_report_init(&errors, &memory);
	copy = config_copy(&memory, name);
	if (copy)
		settings_catalog_model(&walk, catalog_built_in, catalog_provider_of(provider), copy, &facts);
	config_memory_fini(&memory);
	return facts.price.known;
}

static bool is_priced(const struct provider_test *test, struct slice name)
{
	const struct deployment_settings deployment = {.provider = test->provider_index};

	return name.size && name.size <= NAME_BYTES_MAX &&
	       (price_of_name(test->request->settings, &deployment, name) ||
		       has_built_in_price(test->asked.provider, name));
}

static void test_model(
	struct provider_test *test, struct slice name, struct slice credential, struct slice catalog_model)
{
	struct text upstream_model = arena_text(&test->request->arena, name.size + 1);

	text_add(&upstream_model, name);
	text_char(&upstream_model, '\0');
	test->has_price = test->asked.provider->gpu_price_per_hour_nusd || is_priced(test, name) ||
			  is_priced(test, catalog_model);
	if (!choose_credential(test, credential))
		page_refuse(test->request, 409, SLICE("no_provider"),
			SLICE("This provider has no such credential that is enabled and is the gateway's own."),
			SLICE("credential"));
	else if (upstream_model.full || !write_chat(test, upstream_model.data))
		request_refuse_memory(test->request);
	else
		start(test);
}

static void admin_model_test(struct request *request)
{
	struct json_parser *json = request->worker->json;
	struct provider_test *test;
	struct slice name;
	unsigned provider;

	if (!admin_read_object(request, NULL))
		return;
	provider = find_provider(request->settings, chat_member_text(json, 0, SLICE("provider")));
	name = chat_member_text(json, 0, SLICE("upstream_model"));
	if (provider == request->settings->provider_count)
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("'provider' must be a name that GET /admin/providers lists."), SLICE("provider"));
	else if (!name.size || name.size > NAME_BYTES_MAX || memchr(name.data, '\0', name.size))
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("'upstream_model' must be a string of 1 to 256 bytes."), SLICE("upstream_model"));
	else if ((test = open_test(request, provider)))
		test_model(test, name, chat_member_text(json, 0, SLICE("credential")),
			chat_member_text(json, 0, SLICE("catalog_model")));
}

const struct route admin_provider_tests_routes[] = {
	{ADMIN_ROUTE(HTTP_POST, "/admin/connections/*/test", ACTION_CHANGE_CONNECTIONS, admin_connection_test),
		.bounds = BOUNDS_WORKSPACES},
	/* It spends the provider's money outside of all budgets, so it is for those who may add a model anyway. */
	{ADMIN_ROUTE(HTTP_POST, "/admin/models/test", ACTION_CONFIGURE, admin_model_test)},
	{0},
};
