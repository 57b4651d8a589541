#include "route/serve/upstream/upstream.h"

#include "core/arena_text.h"

#include <assert.h>

enum { HEAD_FRAME_BYTES = 512, SIGNATURE_BYTES = 512 };

static struct upstream_call *call_of(struct http_call *http)
{
	return container_of(http, struct upstream_call, http);
}

static struct shard *shard_of(const struct upstream_call *call)
{
	return call->options.snapshot->owner->shard;
}

/* The credential if it is an identity, or has a file that is read again. Otherwise NULL. */
static const struct credential_settings *renewing_credential(const struct upstream_options *options)
{
	const struct credential_settings *credential = options->backend && !options->provider.credential
							       ? &options->backend->settings->credential
							       : options->provider.credential;

	if (options->caller && options->caller->credential)
		return options->caller->credential;
	return credential && (credential->slot || credential->identity.given) ? credential : NULL;
}

/* ---- the response ---- */

static void begin_waiting(struct upstream_call *call);

/* An upload's bytes are gone once they are sent, so it renews the token only for later calls. */
static void on_head(struct http_call *http)
{
	struct upstream_call *call = call_of(http);

	call->has_newer_token = call->head.status == 401 && call->token.credential &&
				call->options.on_401 != UPSTREAM_REPORT &&
				upstream_token_reject(&call->token, shard_of(call));
	if (call->has_newer_token && call->options.on_401 == UPSTREAM_REPEAT && !call->options.upload) {
		http_call_cancel(http);
		begin_waiting(call);
	} else if (call->options.handler->on_head) {
		call->options.handler->on_head(call);
	}
}

static void on_data(struct http_call *http, struct slice data, struct buffer *)
{
	call_of(http)->options.handler->on_data(call_of(http), data);
}

static void on_room(struct http_call *http)
{
	call_of(http)->options.handler->on_room(call_of(http));
}

static void on_end(struct http_call *http)
{
	call_of(http)->options.handler->on_end(call_of(http));
}

static void on_failed(struct http_call *http, enum http_failure failure, int error, struct slice)
{
	struct upstream_call *call = call_of(http);
	char memory[UPSTREAM_CAUSE_BYTES];
	struct text cause = text_over(memory, sizeof(memory) - 1);

	upstream_describe_failure(&cause, http, failure, error);
	memory[cause.size] = '\0';
	call->problem = upstream_lacks_socket(failure, error) ? UPSTREAM_NO_SOCKET : UPSTREAM_READY;
	call->options.handler->on_failed(call, &(struct upstream_failure){.problem = call->problem,
						       .http = failure,
						       .connection = upstream_connection_cause(error),
						       .cause = memory});
}

static void report_problem(struct timer *timer)
{
	static const char *const causes[] = {
		[UPSTREAM_UNRESOLVED] = "its name has no address",
		[UPSTREAM_FORBIDDEN] = "its address is private and not in private_networks.allow",
		[UPSTREAM_NO_TLS] = "the gateway has no trusted CA certificates",
		[UPSTREAM_NO_TOKEN] = "its identity has no valid token",
		[UPSTREAM_NO_SECRETS] = "the values of its headers have not reached this node",
		[UPSTREAM_NO_MEMORY] = "the gateway is out of memory",
	};
	struct upstream_call *call = container_of(timer, struct upstream_call, timer);

	assert(call->problem != UPSTREAM_READY);
	call->options.handler->on_failed(
		call, &(struct upstream_failure){.problem = call->problem, .cause = causes[call->problem]});
}

/* ---- the request's head ---- */

static size_t head_bytes(const struct upstream_options *options, const struct credential_settings *credential)
{
	const struct upstream_request *request = &options->provider;
	size_t bytes = HEAD_FRAME_BYTES + options->method.size + options->path.size + options->query.size +
		       options->lines.size + slice_of_string(credential ? credential->api_key : NULL).size;

	if (credential && credential->access_key_id)
		bytes += SIGNATURE_BYTES + strlen(credential->access_key_id) +
			 slice_of_string(credential->session_token).size;
	if (options->backend)
		return bytes + strlen(options->backend->url->path) + options->backend->header_lines.size +
		       (options->caller ? options->caller->lines.size : 0);
	return bytes + strlen(request->provider->host) + upstream_configured_bytes(request) +
	       slice_of_string(request->provider->api_version).size + request->content_type.size +
	       request->anthropic_version.size + request->anthropic_beta.size;
}

static void add_request_line(const struct upstream_options *options, struct text *head)
{
	struct slice base =
		slice_of_string(options->backend && !options->has_whole_path ? options->backend->url->path : NULL);

	text_append(head, options->method, " ", base);
	text_add(head, base.size || options->path.size ? options->path : SLICE("/"));
	text_append(head, options->query.size ? "?" : "", options->query, " HTTP/1.1\r\n");
}

/* A call that is started again and again keeps the memory of its head. NULL data: out of memory. */
static struct slice write_head(struct upstream_call *call)
{
	const struct upstream_options *options = &call->options;
	struct upstream_request request = options->provider;
	struct text *head = &call->request_head;
	const struct iovec body = iovec_of(options->body);

	if (!options->method.data)
		return options->lines;
	request.body = &body; /* for a signature */
	request.body_count = 1;
	request.wall_ns = shard_wall_ns(shard_of(call));
	if (call->token.credential)
		request.credential = call->token.credential;
	if (!head->data) /* no larger than it has to be, since a WebSocket keeps it while it is idle */
		*head = arena_text(options->arena, head_bytes(options, request.credential));
	head->size = 0;
	if (!options->path.data || !options->lines.data ||
		!arena_text_reserve(options->arena, head, head_bytes(options, request.credential)))
		return SLICE_NONE;
	add_request_line(options, head);
	if (options->backend) {
		text_add(head, options->backend->header_lines);
		if (options->caller)
			text_add(head, options->caller->lines);
		if (options->key_header.data)
			upstream_authorize_key(&request, options->key_header, head);
		else
			dialect_authorize_bearer(&request, head);
		if (options->provider.credential)
			upstream_add_line(
				head, SLICE("x-goog-user-project"), slice_of_string(request.credential->quota_project));
	} else {
		upstream_add_headers(&request, slice_equal(options->method, SLICE("POST")), head);
	}
	text_append(head, options->lines, "\r\n");
	return text_or(head, SLICE_NONE);
}

/* ---- the way there ---- */

static enum upstream_problem take_token(struct upstream_call *call, uint64_t now_ns)
{
	const struct credential_settings *credential = renewing_credential(&call->options);

	if (!credential)
		return UPSTREAM_READY;
	if (!credential->slot || !token_slot_is_valid(credential->slot, now_ns))
		return UPSTREAM_NO_TOKEN;
	return upstream_token_read(&call->token, credential, call->options.arena) ? UPSTREAM_READY : UPSTREAM_NO_MEMORY;
}

static enum upstream_problem take_origin(struct upstream_call *call)
{
	const struct upstream_options *options = &call->options;

	if (options->backend && options->backend->settings->per_caller && !options->caller)
		return UPSTREAM_NO_MEMORY; /* nothing else leaves a request without its caller */
	if (options->backend)
		return backend_address_aim(&call->address, &call->http);
	call->http.origin =
		shard_snapshot_origin(options->snapshot, options->provider_index, options->provider.credential);
	return call->http.origin ? UPSTREAM_READY : UPSTREAM_NO_MEMORY;
}

static enum upstream_problem send_request(struct upstream_call *call, uint64_t now_ns)
{
	enum upstream_problem problem = take_origin(call);

	if (problem || (problem = take_token(call, now_ns)))
		return problem;
	call->http.request_head = write_head(call);
	if (!call->http.request_head.data)
		return UPSTREAM_NO_MEMORY;
	http_call_start(call->options.snapshot->owner->client, &call->http);
	if (call->options.paused)
		http_call_pause(&call->http);
	return UPSTREAM_READY;
}

static bool has_to_wait(struct upstream_call *call, uint64_t now_ns)
{
	const struct upstream_options *options = &call->options;
	const struct credential_settings *credential = renewing_credential(options);

	if (options->caller && options->caller->credential)
		options->caller->renew(options->caller->owner);
	return (options->backend && backend_address_is_coming(&call->address, now_ns)) ||
	       (credential && credential->slot && upstream_token_is_coming(&call->token, credential->slot, now_ns));
}

static void arm(struct upstream_call *call, timer_expired *expired, uint64_t due_ns)
{
	timer_init(&call->timer, expired);
	timer_arm(&shard_of(call)->timers, &call->timer, due_ns);
}

static void look(struct timer *timer)
{
	struct upstream_call *call = container_of(timer, struct upstream_call, timer);
	uint64_t now_ns = shard_now_ns(shard_of(call));

	if (!call->problem && has_to_wait(call, now_ns) && now_ns < call->wait_until_ns)
		arm(call, look, now_ns + UPSTREAM_LOOK_AGAIN_NS);
	else if (call->problem || (call->problem = send_request(call, now_ns)))
		arm(call, report_problem, now_ns);
}

static void begin_waiting(struct upstream_call *call)
{
	static const struct http_call_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_room = on_room, .on_failed = on_failed};
	const struct upstream_options *options = &call->options;

	assert(!upstream_is_running(call));
	call->body = iovec_of(options->body);
	call->http = (struct http_call){.handler = &handler,
		.body = options->piece_count ? options->pieces : &call->body,
		.body_count = options->piece_count ? options->piece_count : options->body.size > 0,
		.upload = options->upload,
		.head_request = slice_equal(options->method, SLICE("HEAD")),
		.upgrade = options->upgrade,
		.closes = options->closes,
		.once = options->once,
		.timeouts = options->timeouts,
		.limits = {options->head_bytes_max ? options->head_bytes_max : UPSTREAM_RESPONSE_HEAD_BYTES_MAX,
			HTTP_HEADERS_MAX, options->body_bytes_max},
		.head = &call->head};
	call->problem = options->backend ? backend_address_open(&call->address, options->snapshot, options->backend)
					 : UPSTREAM_READY;
	call->wait_until_ns = shard_now_ns(shard_of(call)) +
			      (options->caller && options->caller->credential ? TOKEN_WAIT_NS : options->wait_max_ns);
	look(&call->timer);
}

void upstream_start(struct upstream_call *call, const struct upstream_options *options)
{
	if (renewing_credential(options) != renewing_credential(&call->options))
		call->token = (struct upstream_token){0};
	call->options = *options;
	begin_waiting(call);
}

void upstream_cancel(struct upstream_call *call)
{
	if (upstream_is_waiting(call))
		timer_disarm(&shard_of(call)->timers, &call->timer);
	http_call_cancel(&call->http);
}

void upstream_pause(struct upstream_call *call, bool paused)
{
	call->options.paused = paused;
	if (call->http.active)
		(paused ? http_call_pause : http_call_resume)(&call->http);
}

void upstream_push(struct upstream_call *call)
{
	if (call->http.active)
		http_call_push(&call->http);
}
