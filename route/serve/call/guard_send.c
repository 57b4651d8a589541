/*
 * Sends the questions of a hook's turn from the call's shard, several at a time: see guard_turn.h.
 *
 * Requests to hooks and services may use half of the process's file descriptors, up to 32,768.
 */
#include "route/serve/call/guard_turn.h"

#include "route/outputs/notify/webhook.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/routing/deployments/retry_after.h"
#include "route/settings/text.h"

#include <sys/param.h>
#include <sys/resource.h>

#define FIRST_PAUSE_NS (200 * NS_PER_MS)
#define ROOM_PAUSE_NS (10 * NS_PER_MS) /* for each lane of the turn, so that all waiting calls cost the same */
enum { NODE_LANES_MAX = 32768 };       /* that send; one service's share is below the 28,000 ports for its address */
enum { LANES_MAX = 8, OWN_LINES_BYTES = 512, REPLY_BYTES_MAX = 1 << 20 /* beyond an edited copy of the body */ };
enum { REPEATS_MAX = 2 }; /* of a question that meets a passing error */

/* Sends one question after the other, until none is left or one fails. */
struct hook_lane {
	struct hook_turn *turn;
	struct hook_question *question;
	struct hook_message message;
	struct upstream_call upstream;
	struct timer pause; /* after a 429 or a passing error, or until its share has room */
	uint64_t pause_ns;
	unsigned error_count;
};

/* A provider's dialect writes the rest of a head itself. */
static void add_own_lines(const struct hook_settings *hook, size_t body_bytes, struct text *lines)
{
	text_literal(lines, "Host: ");
	url_add_authority(&(struct url_parts){.https = hook->address.tls,
				  .host = slice_of_string(hook->address.host),
				  .port = hook->address.port},
		lines);
	text_literal(lines, "\r\nUser-Agent: tollgate\r\nContent-Type: application/json\r\nContent-Length: ");
	text_append(lines, body_bytes, "\r\n");
}

void hook_turn_write(struct hook_turn *turn, struct hook_question *question, struct hook_message *message)
{
	const struct hook_settings *hook = turn->settings;
	const struct request *request = turn->call->request;
	const struct slice base =
		slice_of_string(hook->url ? hook->address.path : hook_turn_provider(turn)->path_prefix);
	struct guard *guard = &turn->call->guard->guard;
	struct text *lines = &message->lines;

	message->path.size = message->body.size = lines->size = 0;
	if (slice_starts_with(base, SLICE("?"))) /* A URL may have a query without a path. */
		guard_add(guard, &message->path, SLICE("/"));
	guard_add(guard, &message->path, base);
	hook_kinds[hook->kind].write(&turn->check, question, message);
	if (!guard_reserve(guard, lines, OWN_LINES_BYTES + (hook->header_count ? HEADERS_BYTES_MAX : 0)))
		return;
	if (hook->url)
		add_own_lines(hook, message->body.size, lines);
	for (unsigned i = 0; i < hook->header_count; i++)
		upstream_add_line(
			lines, slice_of_string(hook->headers[i].name), slice_of_string(hook->headers[i].value));
	if (hook->kind == HOOK_TOLLGATE)
		lines->full |= !webhook_add_signature(
			request->settings, request->key->workspace, hook->secret, text_slice(&message->body), lines);
}

/* ---- the end ---- */

static void note_failure(struct hook_turn *turn, const char *why)
{
	if (!turn->failure[0])
		memcpy(turn->failure, why, strnlen(why, sizeof(turn->failure) - 1));
}

void hook_turn_cancel(struct hook_turn *turn)
{
	struct request *request = turn->call->request;

	for (struct hook_lane *lane = turn->lanes; lane < turn->lanes + turn->lane_count; lane++) {
		timer_disarm(request_timers(request), &lane->pause);
		if (!upstream_is_running(&lane->upstream))
			continue;
		share_tally_give(&turn->call->shard->questions, &turn->owner);
		upstream_cancel(&lane->upstream);
	}
	backend_give_host(&turn->backend, request->worker->shard);
	timer_disarm(request_timers(request), &turn->deadline);
	turn->report.latency_ns = request_now_ns(request) - turn->began_ns;
}

static void finish(struct hook_turn *turn)
{
	struct request *request = turn->call->request;

	hook_turn_cancel(turn);
	call_wake(turn->call, turn->step);
	request_release(request);
}

static void on_deadline(struct timer *timer)
{
	struct hook_turn *turn = container_of(timer, struct hook_turn, deadline);

	note_failure(turn, "no answer in time");
	finish(turn);
}

/* `failure` may be NULL. */
static void end_lane(struct hook_lane *lane, const char *failure)
{
	if (failure)
		note_failure(lane->turn, failure);
	if (--lane->turn->busy_count == 0)
		finish(lane->turn);
}

/* ---- a lane ---- */

static void take_question(struct hook_lane *lane);

static struct hook_lane *lane_of(struct upstream_call *upstream)
{
	return container_of(upstream, struct hook_lane, upstream);
}

static uint32_t second_of(const struct hook_turn *turn)
{
	return (uint32_t)(request_now_ns(turn->call->request) / NS_PER_S);
}

/* The services' own SDKs repeat these too. Presidio's 500 means that it cannot take the input. */
static bool may_repeat(const struct hook_lane *lane)
{
	const enum hook_kind kind = lane->turn->settings->kind;
	const unsigned status = lane->upstream.head.status;
	const bool passes =
		status == 408 || (status == 500 && kind != HOOK_PRESIDIO) || (status >= 502 && status <= 504);

	return kind != HOOK_TOLLGATE && (status == 429 || (passes && lane->error_count < REPEATS_MAX));
}

/* Calls that were refused together do not come back together. */
static void on_head(struct upstream_call *upstream)
{
	struct hook_lane *lane = lane_of(upstream);
	struct shard *shard = lane->turn->call->request->worker->shard;

	guard_quota_note_reply(&lane->turn->quota, second_of(lane->turn), upstream->head.status);
	lane->turn->met_quota |= upstream->head.status == 429 && lane->turn->quota.window_s;
	if (may_repeat(lane))
		lane->pause_ns = MAX(MAX(FIRST_PAUSE_NS, lane->pause_ns + lane->pause_ns / 2),
					 retry_after_read(&upstream->head, shard_wall_ns(shard)) * NS_PER_S) +
				 rand_u64(&shard->rand) % (FIRST_PAUSE_NS / 2);
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	struct hook_lane *lane = lane_of(upstream);

	if (upstream->head.status / 100 == 2)
		guard_add(&lane->turn->call->guard->guard, &lane->question->reply, data);
}

static void on_end(struct upstream_call *upstream)
{
	struct hook_lane *lane = lane_of(upstream);
	const struct hook_turn *turn = lane->turn;
	const uint64_t again_ns = request_now_ns(turn->call->request) + lane->pause_ns;
	char memory[32] = "";
	struct text why = text_over(memory, sizeof(memory) - 1);

	share_tally_give(&turn->call->shard->questions, &turn->owner);
	lane->question->is_answered = upstream->head.status / 100 == 2;
	if (lane->question->is_answered && turn->unsent) {
		take_question(lane);
	} else if (may_repeat(lane) && again_ns < turn->began_ns + turn->settings->timeout_ns) {
		lane->error_count += upstream->head.status != 429;
		timer_arm(request_timers(turn->call->request), &lane->pause, again_ns);
	} else {
		text_append(&why, "its status is not 2xx but ", upstream->head.status);
		end_lane(lane, lane->question->is_answered ? NULL : memory);
	}
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	const struct hook_turn *turn = lane_of(upstream)->turn;

	share_tally_give(&turn->call->shard->questions, &turn->owner);
	if (failure->problem == UPSTREAM_NO_MEMORY) /* a caller can bring that about, so it must not fail open */
		guard_refuse(&turn->call->guard->guard, api_error_no_memory());
	end_lane(lane_of(upstream), failure->cause);
}

static struct upstream_request provider_request(const struct hook_turn *turn, size_t body_bytes)
{
	const struct hook_service *service = &turn->settings->service;
	const struct provider_settings *provider = hook_turn_provider(turn);

	return (struct upstream_request){.provider = provider,
		.credential = provider->credential_count ? &provider->credentials[service->credential_index] : NULL,
		.dialect = provider->kind->dialect,
		.body_bytes = body_bytes,
		.content_type = SLICE("application/json")};
}

/* Questions may have half of the descriptors. An owner with none at its second level gets one, however full it is. */
static bool take_place(struct call_shard *shard, const struct share_owner *owner)
{
	uint64_t counts[SHARE_LEVELS], share;
	struct rlimit files;

	if (!shard->question_room && getrlimit(RLIMIT_NOFILE, &files) == 0)
		shard->question_room = MIN(files.rlim_cur / 2, NODE_LANES_MAX) / shard->worker.services->shard_count;
	share_tally_read(&shard->questions, owner, counts);
	share = share_of(team_share_of(shard->question_room, counts), counts[SHARE_TEAM], counts[SHARE_KEY]);
	return (!counts[SHARE_TEAM] || counts[SHARE_KEY] < share) && share_tally_take(&shard->questions, owner);
}

static void send_question(struct timer *pause)
{
	static const struct upstream_handler handler = {
		.on_head = on_head, .on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	struct hook_lane *lane = container_of(pause, struct hook_lane, pause);
	struct hook_turn *turn = lane->turn;
	const struct hook_settings *hook = turn->settings;
	const struct slice body = text_slice(&lane->message.body);
	struct request *request = turn->call->request;
	const struct upstream_request provider =
		hook->service.provider ? provider_request(turn, body.size) : (struct upstream_request){0};
	const bool has_quota = guard_quota_has_room(&turn->quota, second_of(turn));

	turn->met_quota |= !has_quota;
	if (!has_quota || !take_place(turn->call->shard, &turn->owner)) {
		timer_arm(request_timers(request), pause, request_now_ns(request) + ROOM_PAUSE_NS * turn->lane_count);
		return;
	}
	guard_quota_note_sent(&turn->quota, second_of(turn));
	turn->report.characters += lane->pause_ns ? 0 : lane->question->characters;
	upstream_start(&lane->upstream,
		&(struct upstream_options){.handler = &handler,
			.snapshot = turn->call->guard->snapshot,
			.arena = &request->arena,
			.backend = hook->url ? &turn->backend : NULL,
			.provider = provider,
			.provider_index = hook->service.provider_index,
			.key_header = hook_kinds[hook->kind].key_header,
			.method = SLICE("POST"),
			/* Without a path, a message that has lacked memory fails unsent. */
			.path = guard_refuses(&turn->call->guard->guard) ? SLICE_NONE : text_slice(&lane->message.path),
			.has_whole_path = true,
			.lines = text_or(&lane->message.lines, SLICE_NONE),
			.body = body,
			.timeouts.connect_ns = hook->timeout_ns,
			.wait_max_ns = hook->timeout_ns,
			.body_bytes_max = REPLY_BYTES_MAX + 3 * body.size});
}

static void take_question(struct hook_lane *lane)
{
	struct hook_turn *turn = lane->turn;

	lane->question = turn->unsent;
	lane->pause_ns = 0;
	lane->error_count = 0;
	turn->unsent = turn->unsent->next;
	if (turn->settings->kind == HOOK_TOLLGATE)
		lane->message = turn->whole;
	else
		hook_turn_write(turn, lane->question, &lane->message);
	send_question(&lane->pause);
}

/* Only the file names a service, so its owner's levels are the service, the workspace and the team. */
static struct guard_quota_user quota_user_of(const struct hook_turn *turn)
{
	const unsigned window_s = hook_kinds[turn->settings->kind].quota_window_s;
	struct guard_quotas *quotas = turn->call->request->worker->services->guard_quotas;

	return (struct guard_quota_user){.quota = window_s ? guard_quota_find(quotas, turn->owner.workspace) : NULL,
		.window_s = window_s,
		.team = turn->owner.team + 3 * turn->owner.key,
		.is_small = turn->check.question_count <= LANES_MAX};
}

bool hook_turn_send(struct hook_turn *turn)
{
	struct request *request = turn->call->request;
	const char *service = turn->settings->url ? turn->settings->url : turn->settings->service.identity;
	unsigned count = 0;

	turn->unsent = turn->check.questions;
	for (const struct hook_question *each = turn->unsent; each && count < LANES_MAX; each = each->next)
		count++;
	turn->lanes = guard_alloc(&turn->call->guard->guard, count * sizeof(*turn->lanes));
	turn->backend.hosts =
		guard_alloc(&turn->call->guard->guard, request->worker->services->shard_count * sizeof(void *));
	if (!turn->lanes || !turn->backend.hosts)
		return false;
	/* More hooks give a tenant no more room, and more callers give a service of the file none. */
	turn->owner = turn->settings->guarded ? share_owner_of(request->key->workspace, request->key->team, service)
					      : share_owner_of(service, request->key->workspace, request->key->team);
	turn->quota = quota_user_of(turn);
	turn->lane_count = turn->busy_count = count;
	turn->began_ns = turn->began_ns ? turn->began_ns : request_now_ns(request);
	request_hold(request);
	timer_init(&turn->deadline, on_deadline);
	timer_arm(request_timers(request), &turn->deadline, turn->began_ns + turn->settings->timeout_ns);
	for (struct hook_lane *lane = turn->lanes; lane < turn->lanes + count; lane++) {
		lane->turn = turn;
		timer_init(&lane->pause, send_question);
		take_question(lane);
	}
	return true;
}
