/* See errand.h. */
#include "route/serve/batches/errand.h"

#include "core/clock.h"
#include "proto/http/chunked.h"
#include "route/provider_auth/slot.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/routing/deployments/allowed.h"

#include <assert.h>

enum { RESPONSE_HEAD_BYTES_MAX = 65536, COLLECTED_BYTES_MAX = 4 << 20, PATH_BYTES = 2048, HEAD_FRAME_BYTES = 1024 };

#define SILENCE_MAX_NS (120 * NS_PER_S)

/* ---- credentials ---- */

typedef bool option_test(const struct request *request, const struct deployment_option *option, const void *wanted);

/* A workspace's own credentials come first. */
static const struct deployment_option *first_option(
	const struct request *request, option_test *test, const void *wanted)
{
	const struct deployment_view *view = request->snapshot->deployments;

	for (unsigned common = 0; common < 2; common++) {
		for (unsigned model = 0; model < view->settings->model_count; model++) {
			struct deployment_options options =
				common ? deployment_common_options(view, model)
				       : deployment_connection_options(view, model, request->key->workspace);

			for (const struct deployment_option *option = options.first; option != options.end; option++)
				if (test(request, option, wanted))
					return option;
		}
	}
	return NULL;
}

static bool has_credential(const struct request *request, const struct deployment_option *option, const void *name)
{
	(void)request;
	return option->provider->kind->batch_dialect &&
	       slice_equal(slice_of_string(option->of->credential->name), *(const struct slice *)name);
}

const struct deployment_option *errand_find_option(const struct request *request, struct slice credential)
{
	return first_option(request, has_credential, &credential);
}

static bool is_open_at(const struct request *request, const struct deployment_option *option, const void *provider)
{
	return strcmp(option->provider->name, provider) == 0 && !atomic_load(&option->of->disabled) &&
	       lists_allow_model(request->snapshot->model_index, &request->settings->routing.more, request->workspace,
		       request->key, option->model);
}

bool errand_may_use(const struct request *request, const struct provider_settings *provider)
{
	const char *residency = request->workspace ? request->workspace->residency : NULL;

	return routing_allows_provider(request->settings, provider->name) &&
	       key_allows_provider(request->workspace, request->key, provider->name) &&
	       (!residency || (provider->region && strcmp(residency, provider->region) == 0));
}

const struct deployment_option *errand_choose_option(
	const struct request *request, const struct dialect *dialect, struct slice name)
{
	const struct deployment_option *option = NULL;

	for (unsigned i = 0; !option && i < request->settings->provider_count; i++) {
		const struct provider_settings *provider = &request->settings->providers[i];

		if (provider->kind->batch_dialect == dialect && errand_may_use(request, provider) &&
			(!name.size || slice_equal(name, slice_of_string(provider->name))))
			option = first_option(request, is_open_at, provider->name);
	}
	return option;
}

/* ---- the response ---- */

static struct errand *errand_of(struct http_call *http)
{
	return container_of(http, struct errand, http);
}

static void end(struct errand *errand, unsigned status, const char *cause)
{
	struct request *request = errand->request;

	errand->running = false;
	errand->status = status;
	errand->cause = cause;
	errand->done(errand);
	request_release(request);
}

static void on_head(struct http_call *http)
{
	(void)http;
}

static void on_data(struct http_call *http, struct slice data, struct buffer *buffer)
{
	struct errand *errand = errand_of(http);

	(void)buffer;
	if (errand->data && errand->head.status / 100 == 2) {
		errand->data(errand, data);
	} else if (errand->body.size + data.size <= COLLECTED_BYTES_MAX &&
		   arena_text_reserve(&errand->request->arena, &errand->body, data.size + BUFFER_PADDING_BYTES)) {
		text_add(&errand->body, data);
		memset(errand->body.data + errand->body.size, 0, BUFFER_PADDING_BYTES);
	} else {
		http_call_cancel(http);
		end(errand, 0, "its response is too large");
	}
}

static void on_end(struct http_call *http)
{
	end(errand_of(http), http->head->status, "its response is not what its API describes");
}

static void on_room(struct http_call *http)
{
	errand_of(http)->room(errand_of(http));
}

static void on_failed(struct http_call *http, enum http_failure failure, int error, struct slice detail)
{
	(void)error;
	(void)detail;
	end(errand_of(http), 0, http_failure_name(failure));
}

void errand_cancel(struct errand *errand)
{
	if (!errand->running)
		return;
	errand->running = false;
	http_call_cancel(&errand->http);
	request_release(errand->request);
}

static bool parse_body(const struct errand *errand)
{
	struct json_parser *json = errand->request->worker->json;
	struct json_error error;

	return errand->body.size && json_parse(json, text_slice(&errand->body), &error) == 0 &&
	       json_is(json, 0, JSON_OBJECT);
}

bool errand_parse(const struct errand *errand)
{
	return errand_succeeded(errand) && parse_body(errand);
}

/* What a provider says of a credential may quote it, so only its complaints about the request are passed on. */
struct api_error errand_error(struct errand *errand)
{
	struct arena *arena = &errand->request->arena;
	struct api_error error = {.status = 502, .code = SLICE("upstream_error")};
	struct text message = arena_text(arena, 256);
	struct provider_error told = {0};

	if (errand->status / 100 == 4 && errand->status != 401 && errand->status != 403) {
		error.status = errand->status;
		if (parse_body(errand))
			errand->option->provider->kind->dialect->read_error(errand->request->worker->json, &told);
	}
	if (told.message.size) {
		error.own_message = SLICE("The provider refused the request.");
		error.failure = SLICE("refused_request");
		error.message = error.provider_message = arena_copy(arena, told.message);
		error.code = told.code.size ? arena_copy(arena, told.code) : error.code;
		return error.message.data ? error : api_error_no_memory();
	}
	if (errand->status >= 300) {
		text_literal(&message, "The provider responded with status ");
		text_u64(&message, errand->status);
	} else {
		text_literal(&message, "The provider failed: ");
		text_string(&message, errand->cause);
	}
	text_char(&message, '.');
	error.message = text_or(&message, SLICE("The provider failed."));
	return error;
}

/* ---- the request ---- */

static struct slice write_path(const struct errand *errand, const struct errand_ask *ask)
{
	static const char *const collections[PROVIDER_OBJECT_KINDS] = {
		"/files", "/batches", "/files", "/messages/batches"};
	struct text path = arena_text(&errand->request->arena, PATH_BYTES);
	char memory[PATH_BYTES / 2];
	struct text resource = text_over(memory, sizeof(memory));

	text_string(&resource, collections[ask->kind]);
	text_string(&resource, ask->id.size ? "/" : "");
	upstream_add_segment(&resource, ask->id);
	text_add(&resource, ask->suffix);
	provider_resource_path(errand->option->provider, errand->option->credential, text_slice(&resource), &path);
	return resource.full ? SLICE_NONE : text_or(&path, SLICE_NONE);
}

static struct slice write_head(
	const struct errand *errand, const struct errand_ask *ask, const struct credential_settings *credential)
{
	const struct provider_settings *provider = errand->option->provider;
	const struct upstream_request upstream = {.provider = provider,
		.credential = credential,
		.dialect = provider->kind->dialect,
		.body_bytes = ask->body.size + ask->streamed_bytes,
		.content_type = ask->content_type,
		.anthropic_version = errand->anthropic_version,
		.anthropic_beta = errand->anthropic_beta};
	struct slice path = write_path(errand, ask);
	struct text head = arena_text(&errand->request->arena,
		HEAD_FRAME_BYTES + path.size + upstream_configured_bytes(&upstream) + ask->content_type.size +
			errand->anthropic_version.size + errand->anthropic_beta.size +
			slice_of_string(credential ? credential->api_key : NULL).size);

	upstream_head_at(&upstream, ask->method, path, &head);
	return path.data ? text_or(&head, SLICE_NONE) : SLICE_NONE;
}

bool errand_start(struct errand *errand, const struct errand_ask *ask)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_room = on_room, .on_failed = on_failed};
	struct request *request = errand->request;
	const struct deployment_option *option = errand->option;
	const struct credential_settings *credential = option->credential;
	uint64_t generation;

	assert(!errand->running);
	errand->status = 0;
	errand->body.size = 0;
	errand->http.handed_over = false;
	errand->cause = "the gateway has no token for it";
	if (credential && credential->slot) {
		if (!token_slot_is_valid(credential->slot, request_now_ns(request)))
			return false;
		credential = token_slot_read(credential, &request->arena, &generation);
	}
	errand->cause = "the gateway is out of memory";
	errand->chunked = ask->streamed_bytes == UPSTREAM_CHUNKED;
	errand->upload = (struct http_upload){.left = ask->streamed_bytes};
	errand->whole = iovec_of(ask->body);
	errand->http = (struct http_call){.handler = &handler,
		.origin = shard_snapshot_origin(
			request->shard_snapshot, option->deployment->provider, option->credential),
		.request_head = write_head(errand, ask, credential),
		.body = &errand->whole,
		.body_count = 1,
		.upload = ask->streamed_bytes ? &errand->upload : NULL,
		.once = strcmp(ask->method, "GET") != 0,
		.timeouts = {option->provider->connect_ns, SILENCE_MAX_NS, SILENCE_MAX_NS, 0},
		.limits = {RESPONSE_HEAD_BYTES_MAX, HTTP_HEADERS_MAX, INT64_MAX},
		.head = &errand->head};
	if (!errand->http.origin || !errand->http.request_head.data || (option->credential && !credential))
		return false;
	errand->running = true;
	request_hold(request);
	http_call_start(request->worker->client, &errand->http);
	return true;
}

bool errand_write(struct errand *errand, struct slice bytes)
{
	char line[HTTP_CHUNK_FRAME_BYTES];

	if (!bytes.size)
		return true;
	if (!arena_text_reserve(&errand->request->arena, &errand->upload.filling, bytes.size + sizeof(line)))
		return false;
	if (errand->chunked)
		http_upload_add(
			&errand->upload, slice_of(line, (size_t)(http_chunk_write_size(line, bytes.size) - line)));
	http_upload_add(&errand->upload, bytes);
	if (errand->chunked)
		http_upload_add(&errand->upload, SLICE("\r\n"));
	return true;
}

bool errand_end_body(struct errand *errand)
{
	if (errand->chunked) {
		if (!arena_text_reserve(&errand->request->arena, &errand->upload.filling, HTTP_CHUNK_FRAME_BYTES))
			return false;
		http_upload_add(&errand->upload, SLICE("0\r\n\r\n"));
		errand->upload.left = 0;
	}
	http_call_push(&errand->http);
	return true;
}

bool errand_is_behind(struct errand *errand)
{
	if (!errand->running)
		return false;
	http_call_push(&errand->http);
	return errand->upload.filling.size >= ERRAND_WINDOW_BYTES;
}
