/*
 * What a call's body may take of its shard. Its bytes count for the shard, the workspace, the team and the address from
 * their arrival until they are parsed, and steps work on a large body on another thread. An upload may outlast its
 * timeout while it makes progress, but only until another team or a modest body needs its room.
 */
#include "route/serve/call/shared.h"

#include "core/clock.h"
#include "core/seeded_hash.h"
#include "route/control/access/lockout.h"
#include "route/serve/request/held.h"
#include "route/settings/body_limits.h"

#include <inttypes.h>
#include <sys/param.h>

/* A refusal closes its connection, so a flood comes in waves. This outlasts the handshakes between two of them. */
#define CROWDED_NS (5 * NS_PER_S)

/* A workspace that has filled its bound has a part more, for the teams that hold at most a smaller part of it. */
enum { RESERVE_PARTS = 4, MODEST_TEAM_PARTS = 8 };

static struct slice workspace_name(const struct call *call)
{
	return slice_of_string(call->request->key->workspace);
}

static struct slice team_name(const struct call *call)
{
	return slice_of(&call->body.team_id, sizeof(call->body.team_id));
}

static struct slice address_name(const struct call *call)
{
	return slice_of((const char *)&call->body.address_id, sizeof(call->body.address_id));
}

/* A body that shares its bound with no other is limited only by http.max_body_bytes. */
static bool fits(const struct call *call, uint64_t held_bytes, uint64_t more_bytes, uint64_t max_bytes)
{
	return held_bytes == call->body.counted_bytes || held_bytes + more_bytes <= max_bytes;
}

static uint64_t workspace_bytes_max(const struct call *call)
{
	return body_limits_workspace_bytes(&call->request->settings->http, call->shard->worker.shard->memory_shift);
}

static uint64_t team_bytes(const struct call *call)
{
	return tally_get(&call->shard->bodies.by_workspace, team_name(call));
}

bool body_share_is_crowded(const struct call *call)
{
	const struct body_shard *all = &call->shard->bodies;

	return (request_now_ns(call->request) < all->crowded_until_ns || call->shard->overload.only_crowded) &&
	       all->crowded_workspace == seeded_hash(0, workspace_name(call));
}

static bool fits_workspace(const struct call *call, uint64_t more_bytes)
{
	uint64_t held_bytes = tally_get(&call->shard->bodies.by_workspace, workspace_name(call));
	uint64_t max_bytes = workspace_bytes_max(call);

	return fits(call, held_bytes, more_bytes, max_bytes) ||
	       (held_bytes + more_bytes <= max_bytes + max_bytes / RESERVE_PARTS &&
		       team_bytes(call) + more_bytes <= max_bytes / MODEST_TEAM_PARTS);
}

enum lack { LACK_NONE, LACK_IN_WORKSPACE, LACK_AT_ADDRESS, LACK_IN_SHARD };

static enum lack find_lack(const struct call *call, uint64_t more_bytes)
{
	const struct http_settings *http = &call->request->settings->http;
	uint64_t shard_bytes_max = body_limits_receiving_bytes(http);
	struct body_shard *all = &call->shard->bodies;

	if (!fits_workspace(call, more_bytes))
		return LACK_IN_WORKSPACE;
	if (http->max_receiving_bytes_per_ip && !fits(call, tally_get(&all->by_address, address_name(call)), more_bytes,
							http->max_receiving_bytes_per_ip))
		return LACK_AT_ADDRESS;
	return fits(call, all->bytes, more_bytes, shard_bytes_max) ? LACK_NONE : LACK_IN_SHARD;
}

static bool is_in_extra_time(const struct call *call)
{
	const struct request *request = call->request;

	return call->body.arriving_since_ns && request->http && request->http->patient &&
	       request_now_ns(request) - call->body.arriving_since_ns > request->settings->http.body_timeout_ns;
}

static bool shares_bound(const struct call *call, const struct call *other, enum lack lack)
{
	if (lack == LACK_IN_WORKSPACE)
		return slice_equal(workspace_name(call), workspace_name(other));
	return lack == LACK_IN_SHARD || call->body.address_id == other->body.address_id;
}

/*
 * A modest team gives way only to a smaller one, so that a flood cannot end its uploads. Within a team, an upload gives
 * way to a smaller, modest body, or a stalled one would keep colleagues out for minutes.
 */
static bool gives_way(const struct call *other, const struct call *call, uint64_t more_bytes)
{
	uint64_t modest_bytes = workspace_bytes_max(call) / MODEST_TEAM_PARTS;

	if (other->body.team_id == call->body.team_id)
		return call->body.counted_bytes + more_bytes < MIN(other->body.counted_bytes, modest_bytes);
	return team_bytes(other) > MIN(team_bytes(call) + more_bytes, modest_bytes);
}

/* NULL: no upload has to give way. */
static struct call *find_upload_in_the_way(const struct call *call, uint64_t more_bytes, enum lack lack)
{
	struct call *largest = NULL;

	list_for_each (other, &call->shard->bodies.calls, struct call, body.counted_link) {
		if (is_in_extra_time(other) && shares_bound(call, other, lack) && gives_way(other, call, more_bytes) &&
			(!largest || other->body.counted_bytes > largest->body.counted_bytes))
			largest = other;
	}
	return largest;
}

/* Returns what is still lacking. */
static enum lack end_uploads_in_the_way(const struct call *call, uint64_t more_bytes)
{
	struct call *other;
	enum lack lack;

	while ((lack = find_lack(call, more_bytes)) && (other = find_upload_in_the_way(call, more_bytes, lack))) {
		body_uncount(other);
		http_end_patience(other->request->http);
	}
	return lack;
}

static enum call_step refuse_lack(struct call *call, enum lack lack)
{
	const struct http_settings *http = &call->request->settings->http;
	const struct {
		unsigned status;
		const char *code, *who, *setting;
		uint64_t max_bytes;
	} rows[] = {
		[LACK_IN_WORKSPACE] = {429, "receiving_per_workspace", "This workspace is sending", "_per_workspace",
			workspace_bytes_max(call)},
		[LACK_AT_ADDRESS] = {429, "receiving_per_ip", "This address is sending", "_per_ip",
			http->max_receiving_bytes_per_ip},
		[LACK_IN_SHARD] = {503, "receiving_exhausted", "The gateway is receiving", "",
			http->max_receiving_bytes},
	};
	struct api_error error = api_error_of(rows[lack].status, slice_of_string(rows[lack].code),
		arena_format(&call->request->arena, SLICE("Too many large bodies arrive at once."),
			"%s more large bodies at once than the %" PRIu64
			" bytes of http.max_receiving_bytes%s. Try again in a moment.",
			rows[lack].who, rows[lack].max_bytes, rows[lack].setting),
		SLICE_NONE);

	error.retry_after_s = 1;
	return call_refuse(call, lack == LACK_IN_SHARD ? api_error_overloaded(error.code, error.message) : error);
}

static enum call_step check_room(struct call *call, uint64_t more_bytes)
{
	enum lack lack = end_uploads_in_the_way(call, more_bytes);
	struct body_shard *all = &call->shard->bodies;

	if (lack == LACK_IN_WORKSPACE) {
		if (!call->shard->overload.only_crowded) /* else it names the one that is being shed */
			all->crowded_workspace = seeded_hash(0, workspace_name(call));
		all->crowded_until_ns = request_now_ns(call->request) + CROWDED_NS;
	}
	return lack ? refuse_lack(call, lack) : CALL_NEXT;
}

enum { BODY_COUNTS = 3 };

struct body_count {
	struct tally *tally;
	struct slice name;
};

static struct body_count count_of(const struct call *call, unsigned index)
{
	struct body_shard *all = &call->shard->bodies;
	const struct body_count counts[BODY_COUNTS] = {{&all->by_workspace, workspace_name(call)},
		{&all->by_workspace, team_name(call)}, {&all->by_address, address_name(call)}};

	return counts[index];
}

static void subtract_counts(const struct call *call, unsigned count, uint64_t bytes)
{
	for (unsigned i = 0; i < count; i++)
		tally_subtract(count_of(call, i).tally, count_of(call, i).name, bytes);
}

static enum call_step count_bytes(struct call *call, size_t bytes)
{
	const struct services *services = call->request->worker->services;
	struct body_shard *all = &call->shard->bodies;
	uint64_t more_bytes = bytes - call->body.counted_bytes;

	if (bytes <= BODY_UNCOUNTED_BYTES || !more_bytes)
		return CALL_NEXT;
	if (!call->body.counted_bytes) {
		call->body.address_id = lockout_id_of_address(services->lockout, call->request->client);
		call->body.team_id = team_held_owner(services, call->request->key).id;
	}
	if (check_room(call, more_bytes) == CALL_REFUSE)
		return CALL_REFUSE;
	for (unsigned i = 0; i < BODY_COUNTS; i++) {
		if (!tally_add(count_of(call, i).tally, count_of(call, i).name, more_bytes)) {
			subtract_counts(call, i, more_bytes);
			return call_refuse_memory(call);
		}
	}
	if (!call->body.counted_bytes)
		list_append(&all->calls, &call->body.counted_link);
	all->bytes += more_bytes;
	call->body.counted_bytes = bytes;
	return CALL_NEXT;
}

bool body_count(struct call *call, size_t bytes)
{
	call->body.arriving_since_ns = call->request->received_ns;
	if (count_bytes(call, bytes) == CALL_NEXT)
		return true;
	body_uncount(call); /* at once, or the bodies that are next in this turn would be refused too */
	call_interrupt(call, CALL_REFUSE);
	return false;
}

bool body_hold(struct call *call, size_t bytes)
{
	return bytes <= call->body.counted_bytes || count_bytes(call, bytes) == CALL_NEXT;
}

void body_uncount(struct call *call)
{
	struct body_shard *all = &call->shard->bodies;
	uint64_t bytes = call->body.counted_bytes;

	if (!bytes)
		return;
	subtract_counts(call, BODY_COUNTS, bytes);
	list_remove(&call->body.counted_link);
	all->bytes -= bytes;
	call->body.counted_bytes = 0;
}

/* ---- large work ---- */

void call_run_work(void *user)
{
	struct call *call = user;

	call->body.result = call->body.work(call);
}

static enum call_step take_result(struct call *call)
{
	const struct call_body *body = &call->body;

	return body->result == CALL_NEXT && body->then ? body->then(call) : body->result;
}

void call_finish_work(void *user)
{
	struct call *call = user;

	call->shard->offloaded--;
	if (call->step == call->body.step) /* else the client has left */
		call_resume(call, take_result);
}

static bool post_work(struct call *call)
{
	if (call->kind->offload)
		return call->kind->offload(call);
	if (!request_open_parser(call->request))
		return false;
	request_offload(call->request, call_run_work, call_finish_work, call);
	return true;
}

bool call_start_offload(struct call *call, call_step_function *work, call_step_function *then)
{
	call->body.work = work;
	call->body.then = then;
	call->body.step = call->step;
	if (!post_work(call))
		return false;
	call->shard->offloaded++;
	return true;
}
