/*
 * The client's end of a tunnel. Bytes only pass through memory, and are never stored.
 *
 * A stream's events reach the client in groups, one for each round trip between the two nodes. The node outside the
 * region refuses a revoked or disabled key itself, with an audit record and no receipt. It answers POST
 * /admin/cache/semantic/matches with 403.
 */
#include "route/serve/residency/residency.h"

#include "proto/http/parser.h"
#include "proto/http/server_upgrade.h"
#include "proto/http/websocket.h"
#include "route/cluster/members.h"
#include "route/cluster/region.h"
#include "route/cluster/rpc.h"
#include "route/content/stored/wire.h"
#include "route/metering/limits/limits.h"
#include "route/serve/request/respond.h"
#include "route/serve/request/route.h"
#include "route/serve/residency/tunnel.h"

#include <errno.h>

enum { TRIES_MAX = 10, HEAD_FRAME_BYTES = 256, ANSWER_HEAD_BYTES_MAX = 1 << 16 };

#define PAUSE_NS (100 * NS_PER_MS)
#define TIMEOUT_NS (3 * TUNNEL_POLL_NS)
#define MARK "x-gateway-forwarded" /* so that nodes that disagree about a region do not pass a request around */

struct lane {
	struct cluster_call rpc;
	char head[TUNNEL_HEAD_BYTES];
	bool busy;
};

/* Opening, `opened`, perhaps `upgraded`, and `ended`. It lies in its request's arena. */
struct forward {
	struct request *request;
	const char *region; /* NULL: only `node` can serve it */
	uint64_t id, node, connection;
	struct lane write, read, close;
	struct tunnel_bytes queued, sending;
	struct timer pause;
	unsigned tries;
	bool opened, paused, unwritable, blocked;
	bool upgraded; /* bytes pass both ways unread */
	bool ended;    /* nothing more will be sent to the client */
	struct http_parser *parser;
	struct http_head answer;
};

const char *residency_foreign(const struct cluster *cluster, const struct workspace_settings *workspace)
{
	const char *region = workspace ? workspace->residency : NULL;

	return region && cluster && !region_is_within(cluster_self(cluster)->region, region) ? region : NULL;
}

const char *residency_elsewhere(const struct request *request)
{
	const struct caller caller = request->caller;

	/* Revoked and disabled keys are refused here, since the region's node may not know of the change yet. */
	if (request->route->access != ACCESS_KEY || !caller.key || caller.key->revoked_at_ns || caller.key->disabled)
		return NULL;
	return residency_foreign(request->worker->services->cluster, caller.subject->workspace);
}

static void refuse(const struct forward *forward)
{
	if (forward->region)
		request_refuse_overloaded(forward->request, SLICE("region_unavailable"),
			SLICE("This workspace is served only by nodes of its region, and none of them responds. Try again "
			      "in a moment."));
	else
		request_refuse_overloaded(forward->request, SLICE("node_unanswered"),
			SLICE("The node of the cluster that has this id does not respond. Try again in a moment."));
}

static void send_verb(struct forward *forward, struct lane *lane, enum tunnel_verb verb, struct slice body,
	void (*done)(struct cluster_call *rpc))
{
	const struct worker *worker = forward->request->worker;
	struct packer p = PACKER(lane->head);

	pack_u8(&p, (uint8_t)verb);
	pack_u64(&p, forward->id);
	lane->busy = true;
	lane->rpc = (struct cluster_call){.shard = worker->shard,
		.done = done,
		.node = forward->node,
		.connection = forward->connection,
		.service = CLUSTER_SERVICE_FORWARD,
		.head = slice_of(lane->head, sizeof(lane->head)),
		.body = body,
		.timeout_ns = TIMEOUT_NS};
	request_hold(forward->request);
	cluster_call_start(worker->services->cluster, &lane->rpc);
}

static void on_closed(struct cluster_call *rpc)
{
	free(rpc->reply);
	request_release(container_of(rpc, struct forward, close.rpc)->request);
}

static void end(struct forward *forward)
{
	if (forward->ended)
		return;
	forward->ended = true;
	timer_disarm(request_timers(forward->request), &forward->pause);
	if (forward->node)
		send_verb(forward, &forward->close, TUNNEL_CLOSE, SLICE(""), on_closed);
}

static void fail(struct forward *forward)
{
	if (forward->upgraded) /* its frames say whether it ended in order */
		request_end(forward->request);
	else if (forward->request->head_sent)
		request_break(forward->request);
	else
		refuse(forward);
	end(forward);
}

/* Each hop sets these headers itself. The client's address is sent separately. */
static bool is_of_hop(struct slice name)
{
	static const struct slice names[] = {SLICE_INIT("connection"), SLICE_INIT("content-length"), SLICE_INIT("date"),
		SLICE_INIT("expect"), SLICE_INIT("host"), SLICE_INIT("transfer-encoding"),
		SLICE_INIT("x-forwarded-for")};

	for (size_t i = 0; i < countof(names); i++)
		if (slice_equal_nocase(name, names[i]))
			return true;
	return false;
}

static void print_headers(const struct http_head *head, struct text *text)
{
	for (unsigned i = 0; i < head->header_count; i++) {
		if (is_of_hop(head->headers[i].name))
			continue;
		text_add(text, head->headers[i].name);
		header_add(text, SLICE(": "), head->headers[i].value);
	}
	if (websocket_is_named(head))
		text_literal(text, "Connection: Upgrade\r\n");
}

/* ---- the response ---- */

/* The log line takes the id that the client is given. */
static void pass_head(struct forward *forward, struct slice rest)
{
	struct request *request = forward->request;
	const struct http_head *head = &forward->answer;
	struct text headers = arena_text(&request->arena, HEAD_FRAME_BYTES + http_header_lines_bytes(head));
	bool upgrades = head->status == 101 && !websocket_objection(&request->http->head);

	print_headers(head, &headers);
	if (headers.full || (head->status < 200 && !upgrades) || head->status > 599) {
		fail(forward);
		return;
	}
	if (request_id_parse(http_header(head, SLICE("x-request-id")), &request->id))
		request_id_print(&request->id, request->id_text);
	request->status = head->status;
	request->head_sent = true;
	request->held.is_paid = head->status / 100 == 2; /* a slow client pauses the other node */
	if (upgrades) {
		forward->upgraded = request->http->passing = true;
		http_upgrade(request->http, text_slice(&headers));
	} else if (head->has_length && head->content_length == rest.size) {
		http_respond(request->http, head->status, text_slice(&headers), rest);
		end(forward);
	} else if (head->has_length) {
		http_begin_sized(request->http, head->status, text_slice(&headers), head->content_length);
	} else {
		http_begin(request->http, head->status, text_slice(&headers));
	}
}

static void pass_answer(struct forward *forward, struct slice bytes)
{
	struct slice piece;

	while (!forward->ended) {
		if (forward->upgraded) {
			forward->blocked |= !request_write(forward->request, bytes);
			return;
		}
		switch (http_parser_next(forward->parser, &bytes, &piece)) {
		case HTTP_PARSED_MORE:
			return;
		case HTTP_PARSED_HEAD:
			pass_head(forward, bytes);
			break;
		case HTTP_PARSED_BODY:
			forward->blocked |= !request_write(forward->request, piece);
			break;
		case HTTP_PARSED_END:
			request_end(forward->request);
			end(forward);
			break;
		case HTTP_PARSED_BAD:
			fail(forward);
			break;
		}
	}
}

static void read_more(struct forward *forward);

static void on_read(struct cluster_call *rpc)
{
	struct forward *forward = container_of(rpc, struct forward, read.rpc);

	forward->read.busy = false;
	if (rpc->result < 0 && !forward->ended)
		fail(forward);
	if (rpc->reply_bytes)
		pass_answer(forward, slice_of(rpc->reply, rpc->reply_bytes));
	free(rpc->reply);
	read_more(forward);
	request_release(forward->request);
}

static void read_more(struct forward *forward)
{
	if (forward->opened && !forward->ended && !forward->blocked && !forward->read.busy)
		send_verb(forward, &forward->read, TUNNEL_READ, SLICE(""), on_read);
}

/* ---- the request ---- */

static void write_more(struct forward *forward);

static void take_written(struct forward *forward, const struct cluster_call *rpc)
{
	bool untouched = !forward->opened && (rpc->result == -EHOSTUNREACH || rpc->result == -ESHUTDOWN);

	if (untouched && forward->tries < TRIES_MAX) {
		timer_arm(
			request_timers(forward->request), &forward->pause, request_now_ns(forward->request) + PAUSE_NS);
		return;
	}
	if (rpc->result < 0 && rpc->result != -EPIPE) {
		fail(forward);
		return;
	}
	forward->opened = true;
	forward->connection = rpc->connection;
	forward->unwritable = rpc->result < 0;
	forward->write.busy = false;
	free(forward->sending.data);
	forward->sending = (struct tunnel_bytes){0};
	read_more(forward);
	write_more(forward);
}

static void on_written(struct cluster_call *rpc)
{
	struct forward *forward = container_of(rpc, struct forward, write.rpc);

	free(rpc->reply);
	if (!forward->ended)
		take_written(forward, rpc);
	request_release(forward->request);
}

/* Each try takes the next node of the region, from a random start. Returns 0 if there is none. */
static uint64_t choose_node(const struct forward *forward)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(forward->request->worker->services->cluster, members), fit = 0;

	for (enum cluster_state state = CLUSTER_ALIVE; !fit && state <= CLUSTER_SUSPECT; state++)
		for (unsigned i = 0; i < count; i++)
			if (members[i]->state == state && region_is_within(members[i]->region, forward->region))
				members[fit++] = members[i];
	return fit ? members[((forward->id >> 48) + forward->tries) % fit]->id : 0;
}

static void send_bytes(struct forward *forward, enum tunnel_verb verb)
{
	send_verb(forward, &forward->write, verb, slice_of(forward->sending.data, forward->sending.size), on_written);
}

static void try_to_open(struct timer *pause)
{
	struct forward *forward = container_of(pause, struct forward, pause);

	forward->tries++;
	if (forward->region)
		forward->node = choose_node(forward);
	if (forward->node)
		send_bytes(forward, TUNNEL_OPEN);
	else
		fail(forward);
}

static void throttle(struct forward *forward, bool paused)
{
	if (paused == forward->paused)
		return;
	forward->paused = paused;
	if (paused)
		http_pause_body(forward->request->http);
	else
		http_resume_body(forward->request->http);
}

static void write_more(struct forward *forward)
{
	if (forward->write.busy || forward->unwritable || !forward->queued.size)
		return;
	forward->sending = forward->queued;
	forward->queued = (struct tunnel_bytes){0};
	throttle(forward, false);
	if (forward->opened)
		send_bytes(forward, TUNNEL_WRITE);
	else
		try_to_open(&forward->pause);
}

static bool queue_chunk(struct forward *forward, struct slice piece)
{
	char line[] = "00000000\r\n";

	for (unsigned i = 0; i < 8; i++)
		line[7 - i] = "0123456789abcdef"[piece.size >> 4 * i & 15];
	return tunnel_append(&forward->queued, slice_of_string(line)) && tunnel_append(&forward->queued, piece) &&
	       tunnel_append(&forward->queued, SLICE("\r\n"));
}

/* An empty piece ends a chunked body. */
static void pass_body(struct forward *forward, struct slice piece)
{
	bool chunked = forward->request->http->head.chunked;

	if (chunked ? queue_chunk(forward, piece) : tunnel_append(&forward->queued, piece))
		write_more(forward);
	else
		fail(forward);
}

static struct slice address_of(const struct sockaddr_storage *client)
{
	if (client->ss_family == AF_INET6)
		return slice_of(&((const struct sockaddr_in6 *)client)->sin6_addr, sizeof(struct in6_addr));
	return slice_of(&((const struct sockaddr_in *)client)->sin_addr, sizeof(struct in_addr));
}

static bool queue_head(struct forward *forward)
{
	struct request *request = forward->request;
	const struct http_head *head = &request->http->head;
	struct text text =
		arena_text(&request->arena, head->target.size + HEAD_FRAME_BYTES + http_header_lines_bytes(head));
	char client[STORED_FIELDS_BYTES];
	struct packer p = PACKER(client);

	stored_pack_slice(&p, address_of(request->client));
	stored_pack_slice(&p, request->client_certificate);
	text_append(&text, head->method_name, " ", head->target);
	text_literal(&text, " HTTP/1.1\r\n" MARK ": 1\r\n");
	header_add(&text, SLICE("Host: "), http_header(head, SLICE("host")));
	print_headers(head, &text);
	if (request->http->over_tls) /* for the URLs in a response; a proxy's own header comes first, and counts */
		text_literal(&text, "X-Forwarded-Proto: https\r\n");
	if (head->chunked)
		text_literal(&text, "Transfer-Encoding: chunked\r\n");
	else if (head->has_length)
		header_add_number(&text, SLICE("Content-Length: "), head->content_length);
	text_literal(&text, "\r\n");
	return !text.full && tunnel_append(&forward->queued, slice_of(client, (size_t)(p.at - client))) &&
	       tunnel_append(&forward->queued, text_slice(&text));
}

/* ---- the client's events ---- */

static void on_body_piece(struct request *request, struct slice piece)
{
	struct forward *forward = request_handler(request, HANDLER_FORWARD);

	if (!request->http->passing) /* more may have come while its key was looked up */
		piece = request->http->body;
	request->http->passing = true;
	if (piece.size && !forward->ended)
		pass_body(forward, piece);
	if (!forward->ended)
		throttle(forward, forward->queued.size >= TUNNEL_WINDOW_BYTES);
}

static void on_body_end(struct request *request)
{
	struct forward *forward = request_handler(request, HANDLER_FORWARD);

	if (request->http->body.size)
		pass_body(forward, request->http->body);
	if (!forward->ended)
		pass_body(forward, SLICE(""));
}

static void on_drained(struct request *request)
{
	struct forward *forward = request_handler(request, HANDLER_FORWARD);

	forward->blocked = false;
	read_more(forward);
}

static void on_broken(struct request *request, unsigned status)
{
	if (!request->head_sent)
		request->status = status;
	end(request_handler(request, HANDLER_FORWARD));
}

static void on_done(struct request *request)
{
	const struct forward *forward = request_handler(request, HANDLER_FORWARD);
	const struct cluster_member *member = cluster_member_by_id(request->worker->services->cluster, forward->node);
	const struct log_field field =
		LOG_TEXT("forwarded_to", forward->region || !member ? slice_of_string(forward->region) : member->name);

	metric_add(&request->worker->metrics.pages[status_class(request->status)], 1);
	request_log(request, &field, 1);
}

static void on_freed(struct request *request)
{
	struct forward *forward = request_handler(request, HANDLER_FORWARD);

	http_parser_close(forward->parser);
	free(forward->queued.data);
	free(forward->sending.data);
}

bool residency_forwards(const struct request *request)
{
	return request->route->handle == on_body_end;
}

/* False: the request is refused. */
static bool begin(struct request *request, const char *region, uint64_t node)
{
	static const struct route route = {.path = SLICE_INIT(""), .access = ACCESS_KEY, .handle = on_body_end};
	static const struct request_events events = {
		.body = on_body_piece, .drained = on_drained, .broken = on_broken, .done = on_done, .freed = on_freed};
	static const struct http_limits limits = {ANSWER_HEAD_BYTES_MAX, HTTP_HEADERS_MAX, INT64_MAX};
	struct forward *forward = arena_zalloc(&request->arena, sizeof(*forward));

	if (!forward) {
		request->events = NULL;
		return request_refuse_memory(request);
	}
	request->route = &route;
	request->events = &events;
	request_set_handler(request, HANDLER_FORWARD, forward);
	request->http->watched = true;
	forward->request = request;
	forward->region = region;
	forward->node = node;
	forward->id = rand_u64(&request->worker->shard->rand);
	timer_init(&forward->pause, try_to_open);
	forward->parser = http_parser_open(HTTP_PARSE_RESPONSES, &limits);
	if (!forward->parser || !queue_head(forward))
		request_refuse_memory(request);
	else if (atomic_load(&request->worker->services->draining))
		request_refuse_overloaded(
			request, SLICE("draining"), SLICE("This gateway is shutting down. Try again."));
	else if (region && request_header(request, SLICE(MARK)).data)
		refuse(forward);
	else
		http_parser_begin(forward->parser, &forward->answer, request->http->head.method == HTTP_HEAD);
	return !request->head_sent;
}

void residency_forward(struct request *request, const char *region)
{
	begin(request, region, 0);
}

void residency_forward_to(struct request *request, uint64_t node)
{
	if (begin(request, NULL, node))
		on_body_end(request);
}
