/* The bounds of bodies, and the steps that wait for a large one to be parsed: see body.h. */
#include "route/call/internal.h"

#include "route/attempt/large_json.h"
#include "route/tenancy/lockout.h"

enum { UNCOUNTED_BYTES = 32 * 1024 }; /* as much as a head may have: small calls pass while large ones are refused */

static struct slice workspace_name(const struct call *call)
{
	return slice_of_string(call->request->key->workspace);
}

static struct slice address_name(const struct call *call)
{
	return slice_of((const char *)&call->body.address_id, sizeof(call->body.address_id));
}

/* A body that is alone is bounded by http.max_body_bytes only. */
static bool fits(const struct call *call, uint64_t held_bytes, uint64_t more_bytes, uint64_t max_bytes)
{
	return held_bytes == call->body.counted_bytes || held_bytes + more_bytes <= max_bytes;
}

static enum call_step refuse_share(struct call *call, struct slice code, struct slice message)
{
	struct api_error error = api_error_of(429, code, message, SLICE_NONE);

	error.retry_after_s = 1;
	return call_refuse(call, error);
}

static enum call_step check_room(struct call *call, uint64_t more_bytes)
{
	const struct settings *settings = call->request->settings;
	struct body_shard *all = &call->shard->bodies;

	if (!fits(call, tally_get(&all->by_workspace, workspace_name(call)), more_bytes,
		    settings->http.max_receiving_bytes_per_workspace))
		return refuse_share(call, SLICE("receiving_per_workspace"),
			SLICE("This workspace is sending too many large bodies at once. Try again in a moment."));
	if (!fits(call, tally_get(&all->by_address, address_name(call)), more_bytes,
		    settings->http.max_receiving_bytes_per_ip))
		return refuse_share(call, SLICE("receiving_per_ip"),
			SLICE("This address is sending too many large bodies at once. Try again in a moment."));
	if (!fits(call, all->bytes, more_bytes, settings->http.max_receiving_bytes))
		return call_refuse(
			call, api_error_overloaded(SLICE("receiving_exhausted"),
				      SLICE("The gateway is receiving too many large bodies. Try again in a moment.")));
	return CALL_NEXT;
}

enum call_step body_count(struct call *call, size_t bytes)
{
	struct body_shard *all = &call->shard->bodies;
	uint64_t more_bytes = bytes - call->body.counted_bytes;

	if (bytes <= UNCOUNTED_BYTES || !more_bytes)
		return CALL_NEXT;
	if (!call->body.counted_bytes)
		call->body.address_id =
			lockout_id_of_address(call->request->worker->services->lockout, call->request->client);
	if (check_room(call, more_bytes) == CALL_REFUSE)
		return CALL_REFUSE;
	if (!tally_add(&all->by_workspace, workspace_name(call), more_bytes))
		return call_refuse_memory(call);
	if (!tally_add(&all->by_address, address_name(call), more_bytes)) {
		tally_subtract(&all->by_workspace, workspace_name(call), more_bytes);
		return call_refuse_memory(call);
	}
	all->bytes += more_bytes;
	call->body.counted_bytes = bytes;
	return CALL_NEXT;
}

void body_uncount(struct call *call)
{
	struct body_shard *all = &call->shard->bodies;
	uint64_t bytes = call->body.counted_bytes;

	if (!bytes)
		return;
	tally_subtract(&all->by_workspace, workspace_name(call), bytes);
	tally_subtract(&all->by_address, address_name(call), bytes);
	all->bytes -= bytes;
	call->body.counted_bytes = 0;
}

/* ---- parsing ahead ---- */

static void drop_parsed(struct call_body *body)
{
	if (!body->large)
		return;
	large_json_drop(body->large);
	body->large = NULL;
	body->parsed = NULL;
}

static void on_parsed(void *user, struct large_json *large)
{
	struct call *call = user;

	call->body.parsing = false;
	call->body.large = large;
	if (call_is_open(call))
		call_wake(call, call->step);
}

enum call_step body_parse_ahead(struct call *call)
{
	struct request *request = call->request;
	struct slice document = call->payload.body;
	struct call_body *body = &call->body;

	if (document.size < LARGE_JSON_BYTES || call->payload.api == API_TRANSCRIPTIONS)
		return CALL_NEXT;
	if (body->parsed == document.data)
		return body->parsing ? CALL_WAIT : CALL_NEXT;
	drop_parsed(body);
	if (!body->block && !call->shadow)
		body->block = http_take_body(request->http, &body->block_bytes);
	if (!large_json_start(request, document, request->settings->http.max_json_values, on_parsed, call))
		return call_refuse_memory(call);
	body->parsed = document.data;
	body->parsing = true;
	return CALL_WAIT;
}

enum call_step step_parse(struct call *call)
{
	enum call_step next = body_parse_ahead(call);

	return next == CALL_NEXT ? step_read(call) : next;
}

/* A view can be larger than its document, so it is not kept while a provider works. A retry has it made anew. */
enum call_step step_parse_and_attempt(struct call *call)
{
	enum call_step next;

	if (call->payload.body.size >= LARGE_JSON_BYTES && call_next_candidate(call)) {
		next = body_parse_ahead(call);
		if (next != CALL_NEXT)
			return next == CALL_WAIT ? CALL_WAIT : CALL_FAIL; /* a stream's head may be out */
	}
	next = step_attempt(call);
	if (next != CALL_WAIT)
		drop_parsed(&call->body);
	return next;
}

void body_free(struct call *call)
{
	body_uncount(call);
	drop_parsed(&call->body);
	if (call->body.block)
		large_give(&call->request->worker->shard->arenas.large, call->body.block, call->body.block_bytes);
}
