/*
 * One member's part of a response: an internal request, whose response the asker pulls. The asker has authenticated the
 * caller, and this side checks the caller's role and bounds against the route. Everything that touches the request
 * runs in the part's timer, so never inside its handler or while it is offloaded.
 */
#include "route/admin/fanout/internal.h"

#include "route/serve/request/authenticate.h"
#include "route/serve/request/capture.h"
#include "route/serve/request/offload.h"
#include "route/control/tenancy/tenant_index.h"

#include <errno.h>
#include <netinet/in.h>

enum { PARTS_A_SHARD_MAX = 1024 };

struct part_server {
	struct services *services;
	fanout_snapshot *snapshot;
	struct list parts[]; /* one list per shard */
};

struct part {
	struct capture capture;
	struct list link;
	struct timer timer;
	struct request *request;
	uint64_t session, from;
	struct cluster_request *pull; /* waits for its reply */
	uint64_t asked_ns;
	struct part_reply reply;
	struct byte_queue queue;
	bool ended, closed, held_back;
};

static void wake(struct part *part)
{
	timer_arm(request_timers(part->request), &part->timer, request_now_ns(part->request) + 1);
}

/* ---- the handler's side ---- */

static void on_begin(struct capture *capture, const struct response *response)
{
	struct part *part = container_of(capture, struct part, capture);
	struct slice headers = slice_after(text_or(&response->headers, SLICE("")), strlen("Content-Type: "));

	assert(response->body_count <= 1);
	part->reply.status = part->request->status;
	part->reply.media_type = slice_cut(&headers, '\r');
	if (response->body_count) /* The body lives as long as the request. */
		part->queue.bytes = slice_of(response->body->iov_base, response->body->iov_len);
	wake(part);
}

static bool on_write(struct capture *capture, struct slice bytes)
{
	struct part *part = container_of(capture, struct part, capture);

	part->closed |= !byte_queue_add(&part->queue, bytes);
	part->held_back = part->queue.bytes.size >= PART_PIECE_BYTES;
	if (bytes.size)
		wake(part);
	return !part->held_back;
}

static void on_end(struct capture *capture, bool whole)
{
	struct part *part = container_of(capture, struct part, capture);

	part->ended = true;
	part->closed |= !whole;
	wake(part);
}

/* ---- the asker's side ---- */

static void close_part(struct part *part)
{
	if (part->pull)
		cluster_reply(part->pull, part->request->worker->shard, -EIO, NULL, 0);
	list_remove(&part->link);
	timer_disarm(request_timers(part->request), &part->timer);
	request_done(part->request);
	free(part->queue.memory);
	free(part);
}

static void send_piece(struct part *part)
{
	const struct slice *queued = &part->queue.bytes;
	size_t size = 0;
	char *reply;

	part->reply.bytes = slice_of(queued->data, MIN(queued->size, (size_t)PART_PIECE_BYTES));
	byte_queue_drop(&part->queue, part->reply.bytes.size);
	part->reply.ended = part->ended && !queued->size;
	reply = part_reply_encode(&part->reply, &size);
	cluster_reply(part->pull, part->request->worker->shard, reply ? 0 : -ENOMEM, reply, size);
	part->pull = NULL;
	part->closed = !reply || part->reply.ended;
}

static uint64_t deadline_ns(const struct part *part)
{
	return part->asked_ns + (part->pull ? PART_POLL_S : PART_IDLE_S) * NS_PER_S;
}

static void on_timer(struct timer *timer)
{
	struct part *part = container_of(timer, struct part, timer);
	struct request *request = part->request;
	bool overdue = request_now_ns(request) >= deadline_ns(part);

	if (request_postpones(request, timer))
		return;
	part->closed |= overdue && !part->pull;
	if (!part->closed && part->pull && (overdue || part->ended || part->queue.bytes.size))
		send_piece(part);
	if (part->closed) {
		close_part(part);
		return;
	}
	timer_arm(request_timers(request), timer, deadline_ns(part));
	if (part->held_back && !part->ended && part->queue.bytes.size < PART_PIECE_BYTES) {
		part->held_back = false;
		request->events->drained(request);
	}
}

/* ---- opening ---- */

static struct sockaddr_storage read_address(struct slice bytes)
{
	struct sockaddr_storage address = {0};

	if (bytes.size == sizeof(struct in_addr)) {
		address.ss_family = AF_INET;
		memcpy(&((struct sockaddr_in *)&address)->sin_addr, bytes.data, bytes.size);
	} else if (bytes.size == sizeof(struct in6_addr)) {
		address.ss_family = AF_INET6;
		memcpy(&((struct sockaddr_in6 *)&address)->sin6_addr, bytes.data, bytes.size);
	}
	return address;
}

static char *string_of(struct slice padded)
{
	return (char *)(uintptr_t)padded.data;
}

static bool set_key(struct request *request, const struct slice *texts)
{
	struct key_settings *key = arena_zalloc(&request->arena, sizeof(*key));
	const struct key_settings *known =
		tenant_index_item(request->snapshot->keys, TENANT_KEY, texts[PART_CALLER_ID]);

	if (!key || !texts[PART_WORKSPACE].size || texts[PART_CALLER_ID].size >= sizeof(key->id))
		return false;
	memcpy(key->id, texts[PART_CALLER_ID].data, texts[PART_CALLER_ID].size);
	key->workspace = string_of(texts[PART_WORKSPACE]);
	key->people = known && known->people;
	request->key = key;
	request->workspace = tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, texts[PART_WORKSPACE]);
	return true;
}

static bool set_bounds(struct request *request, struct slice words)
{
	struct bounds *bounds = arena_zalloc(&request->arena, sizeof(*bounds));
	struct slice kind = slice_cut(&words, ' ');

	if (!bounds)
		return false;
	request->admin.bounds = bounds;
	bounds->of_teams = slice_equal(kind, PART_BOUND_TO_TEAMS);
	while (words.size && bounds->count < BOUNDS_MAX) {
		struct slice id = slice_cut(&words, ' '), workspace = slice_cut(&words, ' ');

		if (!id.size || !workspace.size)
			return false;
		bounds->ids[bounds->count] = id;
		bounds->workspaces[bounds->count++] = workspace;
	}
	return (bounds->of_teams || slice_equal(kind, PART_BOUND_TO_WORKSPACES)) && request_within_bounds(request);
}

static bool set_admin(struct request *request, const struct slice *texts)
{
	struct admin_token_settings *token = arena_zalloc(&request->arena, sizeof(*token));
	struct slice bounds = texts[PART_ROLE], role = slice_cut(&bounds, ' ');

	if (!token || texts[PART_CALLER_ID].size >= sizeof(token->id) || !role_named(role, &token->role) ||
		(role.size < texts[PART_ROLE].size && !set_bounds(request, bounds)))
		return false;
	memcpy(token->id, texts[PART_CALLER_ID].data, texts[PART_CALLER_ID].size);
	token->name = string_of(texts[PART_CALLER_NAME]);
	request->master_key = !token->id[0];
	request->admin.token = request->master_key ? NULL : token;
	return role_may(token->role, request->route->permission);
}

static bool set_person(struct request *request, struct slice user)
{
	struct person person = {.issuer = NULL};

	if (user.size > sizeof(person.user) || user.data[user.size - 1])
		return false;
	memcpy(person.user, user.data, user.size);
	return request_set_person(request, &person);
}

static bool fill_request(struct request *request, struct slice *texts)
{
	struct http_head *head = &request->http->head;
	struct route_match match = {.route = NULL};

	for (unsigned i = 0; i < PART_TEXTS; i++) {
		texts[i] = arena_copy_padded(&request->arena, texts[i]);
		if (!texts[i].data)
			return false;
	}
	head->method = slice_equal(texts[PART_METHOD], SLICE("DELETE")) ? HTTP_DELETE : HTTP_GET;
	head->method_name = texts[PART_METHOD];
	head->path = texts[PART_PATH];
	head->query = texts[PART_QUERY];
	if (!fanout_find_route(head->method, head->path, &match) ||
		!request_id_parse(texts[PART_REQUEST_ID], &request->id))
		return false;
	request_id_print(&request->id, request->id_text);
	request->route = match.route;
	request->argument = match.argument;
	request->client_certificate = texts[PART_CERTIFICATE].size ? texts[PART_CERTIFICATE] : SLICE_NONE;
	if (texts[PART_PERSON].size && !set_person(request, texts[PART_PERSON]))
		return false;
	return match.route->access == ACCESS_KEY ? set_key(request, texts) : set_admin(request, texts);
}

/* A draining node accepts no new work from others. It accepts its own, since that asker delays the drain. */
static struct part *open_part(
	struct part_server *server, struct worker *worker, uint64_t from, struct part_message *message)
{
	const struct sockaddr_storage client = read_address(message->texts[PART_ADDRESS]);
	const struct request asker = {.worker = worker, .shard_snapshot = server->snapshot(worker), .client = &client};
	struct request *request;
	struct part *part;

	if (atomic_load(&server->services->draining) && from != cluster_self(server->services->cluster)->id)
		return NULL;
	request = request_open_internal(&asker, SLICE(""));
	if (!request)
		return NULL;
	part = fill_request(request, message->texts) ? malloc(sizeof(*part)) : NULL;
	if (!part) {
		request_release(request);
		return NULL;
	}
	*part = (struct part){
		.capture = {on_begin, on_write, on_end}, .request = request, .session = message->session, .from = from};
	timer_init(&part->timer, on_timer);
	list_append(&server->parts[worker->shard->index], &part->link);
	request->http->user = &part->capture;
	request->gone = false;
	request->route->handle(request);
	return part;
}

static struct part *find_part(
	struct part_server *server, struct worker *worker, uint64_t from, struct part_message *message)
{
	unsigned count = 0;

	list_for_each (part, &server->parts[worker->shard->index], struct part, link) {
		if (part->session == message->session && part->from == from)
			return part;
		count++;
	}
	return message->verb == PART_OPEN && count < PARTS_A_SHARD_MAX ? open_part(server, worker, from, message)
								       : NULL;
}

/* Returns NULL if the message is malformed, or the session's shard is not running. */
static struct worker *find_worker(const struct cluster_request *pull, struct part_message *message)
{
	struct services *services = ((struct part_server *)pull->user)->services;

	if (!part_message_decode(pull->body, message))
		return NULL;
	return atomic_load(&services->workers[message->session % services->shard_count]);
}

static void serve_on_shard(struct letter *letter)
{
	struct cluster_request *pull = container_of(letter, struct cluster_request, message);
	struct part_message message;
	struct worker *worker = find_worker(pull, &message);
	struct part *part;

	assert(worker);
	assert_on_shard(worker->shard);
	part = find_part(pull->user, worker, pull->from, &message);
	if (!part) {
		cluster_reply(pull, worker->shard, -ENOENT, NULL, 0);
		return;
	}
	part->asked_ns = shard_now_ns(worker->shard);
	part->closed |= message.verb == PART_CLOSE;
	if (message.verb <= PART_NEXT && !part->pull)
		part->pull = pull;
	else
		cluster_reply(pull, worker->shard, 0, NULL, 0);
	wake(part);
}

static void serve(void *context, struct cluster_request *pull)
{
	struct shard *thread = cluster_thread(((struct part_server *)context)->services->cluster);
	struct part_message message;
	struct worker *worker;

	pull->user = context;
	pull->message.open = serve_on_shard;
	worker = find_worker(pull, &message);
	if (worker)
		shard_post(worker->shard, &pull->message, thread);
	else
		cluster_reply(pull, thread, -EINVAL, NULL, 0);
}

struct part_server *part_server_open(struct services *services, fanout_snapshot *snapshot)
{
	struct part_server *server = malloc(sizeof(*server) + services->shard_count * sizeof(server->parts[0]));

	if (!server)
		return NULL;
	server->services = services;
	server->snapshot = snapshot;
	for (unsigned i = 0; i < services->shard_count; i++)
		list_init(&server->parts[i]);
	cluster_serve(services->cluster, CLUSTER_SERVICE_QUERY, serve, server);
	return server;
}
