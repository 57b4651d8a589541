/*
 * Pulls the members' responses, no faster than the merge consumes them, and responds to the client.
 *
 * Each member applies the caller's permissions, and logs its part under the request's id. Lists come newest first, and
 * a cursor works at any node. Rows and buckets are added exactly; in JSON, over 64 MiB of them get range_too_large. A
 * live stream includes a member that was absent at its start only from when the client resumes.
 */
#include "route/admin/fanout/internal.h"

#include "core/json_write.h"
#include "route/admin/api/rows.h"
#include "route/control/access/client_address.h"
#include "route/outputs/telemetry/live_feed.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/page_events.h"

enum { DOCUMENTS_BYTES_MAX = 64 << 20, FRAME_BYTES = 2048, CURSOR_PARAMETER_BYTES = 32 };

#define KEEP_NS (3 * NS_PER_S)
#define STATUS_WAIT_NS (30 * NS_PER_S) /* for a member that replies, but whose store does not */

/* ---- the members ---- */

static bool take_reply(struct source *source, struct slice bytes)
{
	struct request *request = source->fanout->request;
	struct part_reply reply;

	if (!part_reply_decode(bytes, &reply))
		return false;
	source->open = !reply.ended;
	if (!reply.status)
		return request_now_ns(request) < request->received_ns + STATUS_WAIT_NS;
	if (!source->status) {
		source->status = reply.status;
		source->media_type = arena_copy(&request->arena, reply.media_type);
	}
	source->starved = false;
	return source->media_type.data && byte_queue_add(&source->queue, reply.bytes);
}

static void on_reply(struct cluster_call *call)
{
	struct source *source = container_of(call, struct source, call);
	struct fanout *fanout = source->fanout;

	if (call->result < 0) {
		source->failed = true;
		source->open = false;
	} else if (source->asking <= PART_NEXT && !take_reply(source, slice_of(call->reply, call->reply_bytes))) {
		source->failed = true;
	}
	source->asking = 0;
	free(call->reply);
	free((void *)(uintptr_t)call->body.data);
	fanout_advance(fanout);
	request_release(fanout->request);
}

static void ask(struct source *source, struct part_message message)
{
	struct request *request = source->fanout->request;
	struct slice body = SLICE_NONE;

	message.session = source->fanout->session;
	body.data = part_message_encode(&message, &body.size);
	source->open = body.data && message.verb != PART_CLOSE;
	source->failed |= !body.data;
	if (!body.data)
		return;
	source->asking = message.verb;
	source->asked_ns = request_now_ns(request);
	source->call = (struct cluster_call){.shard = request->worker->shard,
		.done = on_reply,
		.node = source->member->id,
		.service = CLUSTER_SERVICE_QUERY,
		.body = body,
		.timeout_ns = PART_TIMEOUT_S * NS_PER_S};
	request_hold(request);
	cluster_call_start(request->worker->services->cluster, &source->call);
}

static void pull(struct source *source)
{
	if (!source->open || source->asking)
		return;
	if (source->failed || source->fanout->finished)
		ask(source, (struct part_message){.verb = PART_CLOSE});
	else if (source->starved || source->queue.bytes.size < PART_PIECE_BYTES)
		ask(source, (struct part_message){.verb = PART_NEXT});
	else if (request_now_ns(source->fanout->request) >= source->asked_ns + KEEP_NS)
		ask(source, (struct part_message){.verb = PART_KEEP});
}

/* NULL data: out of memory. */
static struct slice role_with_bounds(struct request *request)
{
	const struct bounds *bounds = request->admin.bounds;
	struct slice role = slice_of_string(role_name(request_role(request)));
	struct text text;

	if (!bounds)
		return role;
	text = arena_text(&request->arena, (2 * bounds->count + 2) * (TENANT_ID_BYTES_MAX + 1));
	text_append(&text, role, " ");
	text_add(&text, bounds->of_teams ? PART_BOUND_TO_TEAMS : PART_BOUND_TO_WORKSPACES);
	for (unsigned i = 0; i < bounds->count; i++)
		text_append(&text, " ", bounds->ids[i], " ", bounds->workspaces[i]);
	return text_or(&text, SLICE_NONE);
}

static void open_source(struct source *source)
{
	const struct request *request = source->fanout->request;
	const struct admin_token_settings *token = request->admin.token;
	struct text query = source->fanout->query;
	struct part_message message = {.verb = PART_OPEN,
		.texts = {[PART_METHOD] = request->route->method == HTTP_DELETE ? SLICE("DELETE") : SLICE("GET"),
			[PART_PATH] = source->fanout->path,
			[PART_REQUEST_ID] = request_id(request),
			[PART_ADDRESS] = client_address_bytes(request->client),
			[PART_CERTIFICATE] = request->client_certificate}};

	if (source->position)
		text_append(&query, "&cursor=", source->position);
	message.texts[PART_QUERY] = text_slice(&query);
	if (request->person)
		message.texts[PART_PERSON] = slice_of(request->person->user, strlen(request->person->user) + 1);
	if (request->key) {
		message.texts[PART_WORKSPACE] = slice_of_string(request->key->workspace);
		message.texts[PART_CALLER_ID] = slice_of_string(request->key->id);
	} else {
		message.texts[PART_ROLE] = role_with_bounds(source->fanout->request);
		message.texts[PART_CALLER_ID] = slice_of_string(token ? token->id : NULL);
		message.texts[PART_CALLER_NAME] = slice_of_string(token ? token->name : NULL);
	}
	source->failed = !cluster_member_is_up(source->member);
	if (!source->failed)
		ask(source, message);
}

bool fanout_has_all(struct fanout *fanout)
{
	bool whole = true;
	size_t bytes = 0;

	for (unsigned i = 0; i < fanout->count; i++) {
		struct source *source = &fanout->sources[i];

		source->starved = true;
		bytes += source->queue.bytes.size;
		whole &= !source->open && !source->asking;
	}
	if (bytes <= DOCUMENTS_BYTES_MAX)
		return whole;
	fanout->finished = true;
	request_refuse_overloaded(fanout->request, SLICE("range_too_large"),
		SLICE("The members' responses are too large to merge. Ask for less at a time, or for an export."));
	return false;
}

void fanout_take(struct source *source, size_t bytes)
{
	byte_queue_drop(&source->queue, bytes);
	source->line_bytes = 0;
	source->lines++;
	source->fanout->step_bytes += bytes;
}

/* ---- the client ---- */

static bool is_missing(const struct source *source)
{
	return source->failed && !source->excused;
}

/* Whether one of the first `count` sources is missing under that name, which a replacement often takes over. */
static bool is_listed(const struct fanout *fanout, unsigned count, struct slice name)
{
	for (unsigned i = 0; i < count; i++)
		if (is_missing(&fanout->sources[i]) && slice_equal(fanout->sources[i].member->name, name))
			return true;
	return false;
}

static void list_unanswered(const struct fanout *fanout, struct text *text, void (*add)(struct text *, struct slice))
{
	size_t start = text->size;

	for (unsigned i = 0; i < fanout->count; i++) {
		if (!is_missing(&fanout->sources[i]) || is_listed(fanout, i, fanout->sources[i].member->name))
			continue;
		text_string(text, text->size > start ? "," : "");
		add(text, fanout->sources[i].member->name);
	}
	for (unsigned i = 0; i < fanout->gone_count; i++) {
		if (is_listed(fanout, fanout->count, fanout->gone[i]))
			continue;
		text_string(text, text->size > start ? "," : "");
		add(text, fanout->gone[i]);
	}
}

void fanout_print_unanswered(const struct fanout *fanout, struct text *json)
{
	json_put_array(json, "unanswered");
	list_unanswered(fanout, json, text_json);
	text_char(json, ']');
}

size_t fanout_frame_bytes(const struct fanout *fanout)
{
	return FRAME_BYTES + ((size_t)fanout->count + fanout->gone_count) * 6 * GOSSIP_NAME_BYTES;
}

static void add_header_name(struct text *header, struct slice name)
{
	for (size_t i = 0; i < name.size; i++)
		text_add(header, name.data[i] > ' ' && name.data[i] <= '~' ? slice_of(&name.data[i], 1) : SLICE("?"));
}

bool fanout_lacks_member(const struct fanout *fanout)
{
	for (unsigned i = 0; i < fanout->count; i++)
		if (is_missing(&fanout->sources[i]))
			return true;
	return false;
}

static void add_unanswered_header(const struct fanout *fanout, struct text *headers)
{
	if ((!fanout->gone_count && !fanout_lacks_member(fanout)) || headers->full)
		return;
	headers->full = !arena_text_reserve(&fanout->request->arena, headers, fanout_frame_bytes(fanout));
	text_literal(headers, "x-gateway-unanswered: ");
	list_unanswered(fanout, headers, add_header_name);
	text_literal(headers, "\r\n");
}

void fanout_answer(struct fanout *fanout, unsigned status, struct slice media_type, struct slice body)
{
	struct response response;

	fanout->finished = true;
	if (fanout->respond && status == 200) {
		fanout->respond(fanout->request, body);
		return;
	}
	response_init(&response, fanout->request, status, media_type);
	add_unanswered_header(fanout, &response.headers);
	if (fanout->expired_requests && fanout->format == STORE_FORMAT_CSV)
		text_append(&response.headers, "x-gateway-expired-requests: ", fanout->expired_requests, "\r\n");
	if (status == 429 || status == 503)
		text_literal(&response.headers, "Retry-After: 1\r\n");
	response_set_body(&response, fanout->request, body);
	request_send(fanout->request, &response);
}

void fanout_refuse_unanswered(struct fanout *fanout)
{
	const struct api_error error = api_error_overloaded(
		SLICE("node_unanswered"), SLICE("A node that may have this did not respond. Try again in a moment."));
	struct request *request = fanout->request;
	struct response response;

	fanout->finished = true;
	if (request->head_sent) {
		request->cause = error.code;
		request_break(request);
		return;
	}
	response_init_error(&response, request, &error);
	add_unanswered_header(fanout, &response.headers);
	request_send(request, &response);
}

void fanout_end(struct fanout *fanout)
{
	fanout->finished = true;
	request_end(fanout->request);
}

bool fanout_send_head(struct fanout *fanout, struct slice media_type)
{
	struct request *request = fanout->request;
	struct response response;

	if (request->head_sent)
		return true;
	response_init(&response, request, 200, media_type);
	text_literal(&response.headers, "Cache-Control: no-store\r\nX-Accel-Buffering: no\r\n");
	add_unanswered_header(fanout, &response.headers);
	if (response.headers.full) {
		fanout->finished = true;
		return request_refuse_memory(request);
	}
	request_send_head(request, &response);
	for (unsigned i = 0; i < fanout->count; i++)
		fanout->sources[i].named = fanout->sources[i].failed;
	fanout_write(fanout, fanout->csv_head);
	if (request->http->head.method == HTTP_HEAD)
		fanout_end(fanout);
	return !fanout->finished;
}

void fanout_write(struct fanout *fanout, struct slice bytes)
{
	fanout->waits_for_client |= !request_write(fanout->request, bytes);
}

bool fanout_goes_on(struct fanout *fanout)
{
	return !fanout->finished && !fanout->waits_for_client && fanout->step_bytes < PART_PIECE_BYTES;
}

/* ---- steps ---- */

/*
 * The client gets the first member's error, and anybody's 409: that member can never give its part. Another member's
 * error, as from an older version, marks it unanswered.
 */
static bool has_statuses(struct fanout *fanout)
{
	const struct source *first = &fanout->sources[0];
	bool all = true, any = false;

	for (unsigned i = 1; i < fanout->count; i++)
		if (!fanout->sources[i].failed && fanout->sources[i].status == 409)
			first = &fanout->sources[i];
	if (!first->failed && first->status && first->status != 200) {
		if (!first->open)
			fanout_answer(fanout, first->status, first->media_type, first->queue.bytes);
		return false;
	}
	for (unsigned i = 0; i < fanout->count; i++)
		all &= fanout->sources[i].failed || fanout->sources[i].status;
	for (unsigned i = 0; all && i < fanout->count; i++) {
		fanout->sources[i].failed |= fanout->sources[i].status != 200;
		any |= !fanout->sources[i].failed;
	}
	if (all && !any)
		fanout_refuse_unanswered(fanout);
	return any;
}

static bool caller_stands(const struct request *request)
{
	return request->key || admin_caller_stands(request);
}

static void merge(struct fanout *fanout)
{
	struct request *request = fanout->request;

	if (request->head_sent && !caller_stands(request)) {
		fanout->finished = true;
		request->cause = SLICE("invalid_api_key");
		request_break(request);
	} else if (fanout->eager || request->head_sent || (has_statuses(fanout) && fanout_knows_absent(fanout))) {
		fanout->merge(fanout);
	}
}

void fanout_advance(struct fanout *fanout)
{
	struct request *request = fanout->request;

	fanout->finished |= request->gone;
	fanout->step_bytes = 0;
	if (!fanout->finished)
		merge(fanout);
	for (unsigned i = 0; i < fanout->count; i++)
		pull(&fanout->sources[i]);
	if (fanout->finished)
		timer_disarm(request_timers(request), &fanout->timer);
	else
		timer_arm(request_timers(request), &fanout->timer,
			request_now_ns(request) + (fanout->step_bytes >= PART_PIECE_BYTES ? 1 : NS_PER_S));
}

static void on_timer(struct timer *timer)
{
	fanout_advance(container_of(timer, struct fanout, timer));
}

static void on_drained(struct request *request)
{
	struct fanout *fanout = request_handler(request, HANDLER_FANOUT);

	fanout->waits_for_client = false;
	fanout_advance(fanout);
}

static void on_done(struct request *request)
{
	page_done(request);
	fanout_advance(request_handler(request, HANDLER_FANOUT)); /* closes the sources */
}

static void on_freed(struct request *request)
{
	struct fanout *fanout = request_handler(request, HANDLER_FANOUT);

	for (unsigned i = 0; i < fanout->count; i++)
		free(fanout->sources[i].queue.memory);
	if (fanout->people)
		people_seen_clear(&fanout->people->seen);
	if (fanout->live)
		atomic_fetch_sub(&fanout->live->watchers, 1);
}

void fanout_start(struct fanout *fanout)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = page_broken, .done = on_done, .freed = on_freed};
	struct request *request = fanout->request;

	if (fanout->query.full || !arena_text_reserve(&request->arena, &fanout->query, CURSOR_PARAMETER_BYTES)) {
		request_refuse_memory(request);
		return;
	}
	request_set_handler(request, HANDLER_FANOUT, fanout);
	request->events = &events;
	if (fanout->live)
		atomic_fetch_add(&fanout->live->watchers, 1);
	fanout->session = rand_u64(&request->worker->shard->rand);
	timer_init(&fanout->timer, on_timer);
	for (unsigned i = 0; i < fanout->count; i++)
		open_source(&fanout->sources[i]);
	fanout_advance(fanout);
}

void fanout_ask_again(struct fanout *fanout, struct slice more_query)
{
	struct request *request = fanout->request;

	if (!more_query.data || !arena_text_reserve(&request->arena, &fanout->query, more_query.size)) {
		request_refuse_memory(request);
		return;
	}
	text_add(&fanout->query, more_query);
	fanout->finished = false;
	fanout->session = rand_u64(&request->worker->shard->rand);
	for (struct source *source = fanout->sources; source < fanout->sources + fanout->count; source++) {
		if (source->failed)
			continue;
		byte_queue_drop(&source->queue, source->queue.bytes.size);
		source->status = 0;
		open_source(source);
	}
	fanout_advance(fanout);
}
