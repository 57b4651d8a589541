/*
 * A legacy client's session. Its id holds, sealed, the client's capabilities, a random name, and the sessions that
 * `initialize` opened with legacy servers. What changes later, the log level and the end, is noted on every shard, in a
 * table where a later session may take an earlier one's place.
 */
#include "route/serve/mcp/call.h"

#include "core/rand.h"
#include "route/serve/mcp_servers/greeting.h"
#include "route/serve/mcp_servers/notification.h"
#include "route/serve/mcp_servers/subscriptions.h"
#include "route/serve/request/held.h"

#include <assert.h>
#include <errno.h>

#define FANOUT_WAIT_NS (2 * NS_PER_S)

_Static_assert(PROJECT_SERVERS_MAX <= 64, "a set of servers is one word");

enum {
	STATE_BYTES_MAX = 2000, /* in hexadecimal digits, still a header that proxies pass */
	DEFAULT_LOG_LEVEL = 2,  /* "info" */
	NOTE_ENDED = 0xff,
	NOTE_MASK = 0xff
};

/* ---- sessions with servers ---- */

void pack_server_session(struct packer *p, const struct mcp_server_session *session)
{
	pack_u32(p, session->server);
	pack_u8(p, (uint8_t)session->revision);
	pack_string(p, session->id);
}

void unpack_server_session(const struct mcp_call *call, struct unpacker *u, struct mcp_server_session *session)
{
	*session = (struct mcp_server_session){.key_id = call->request->key->id};
	session->server = unpack_u32(u);
	session->revision = unpack_u8(u);
	session->id = unpack_string(u);
}

/* Returns the project's server_count if it has no such server. */
static unsigned find_server(const struct project_settings *project, const struct mcp_server_session *session)
{
	unsigned server = 0;

	while (server < project->server_count && mcp_server_tag(&project->servers[server]) != session->server)
		server++;
	return server;
}

int mcp_send_to_session(struct mcp_call *call, const struct mcp_server_session *session, struct slice message)
{
	unsigned server = find_server(call->project, session);

	if (server == call->project->server_count)
		return -ENOENT;
	return mcp_server_post(call->request, call->project, server, session, message);
}

enum call_step mcp_refuse_unsent(struct mcp_call *call, int err)
{
	return call_refuse(
		&call->base, err == -EDQUOT ? held_error(call->request, HELD_PER_WORKSPACE) : api_error_no_memory());
}

/* ---- one request to several servers, whose failures are ignored ---- */

struct mcp_fanout {
	enum call_step waiting_step;
	unsigned count, running_count;
	struct mcp_request request;
	struct mcp_exchange *exchanges[PROJECT_SERVERS_MAX];
};

static void on_end(struct mcp_call *call)
{
	assert(call->fanout->running_count > 0);
	if (--call->fanout->running_count == 0)
		call_wake(&call->base, call->fanout->waiting_step);
}

void mcp_ignore_message(void *, const struct mcp_message *)
{
}

static void on_response(void *owner, const struct mcp_message *)
{
	on_end(owner);
}

static void on_failed(void *owner, enum mcp_failure, const char *)
{
	on_end(owner);
}

/* `servers` has a bit for each. */
static enum call_step fan_out(struct mcp_call *call, uint64_t servers, struct slice members, mcp_step *then)
{
	static const struct mcp_exchange_handler handler = {mcp_ignore_message, on_response, on_failed};
	struct mcp_fanout *fanout = call->fanout = arena_zalloc(&call->request->arena, sizeof(*fanout));
	struct mcp_ask ask = {.caller = &call->client.caller, .timeout_ns = FANOUT_WAIT_NS};

	if (!fanout)
		return call_refuse_memory(&call->base);
	fanout->waiting_step = call->base.step;
	fanout->request = (struct mcp_request){
		.method = call->asked.method, .members = members, .capabilities = call->client.caller.capabilities};
	ask.request = &fanout->request;
	for (unsigned server = 0; server < call->project->server_count; server++) {
		if (!(servers >> server & 1))
			continue;
		fanout->exchanges[fanout->count] =
			mcp_exchange_start(call->request, call->project, server, &ask, &handler, call);
		if (!fanout->exchanges[fanout->count])
			return call_refuse_memory(&call->base);
		fanout->running_count = ++fanout->count;
	}
	return fanout->count ? mcp_wait(call, then) : then(call);
}

void mcp_cancel_fanout(struct mcp_call *call)
{
	for (unsigned i = 0; call->fanout && i < call->fanout->count; i++)
		mcp_exchange_cancel(call->fanout->exchanges[i]);
}

/* ---- notes: one word of the name chooses the place, and the other marks the note ---- */

static uint8_t read_note(const struct mcp_call *call)
{
	uint64_t name[2], note;

	memcpy(name, call->client.caller.name, sizeof(name));
	note = call->shard->notes[name[0] % MCP_SESSION_NOTES];
	return (note ^ name[1]) & ~(uint64_t)NOTE_MASK ? 0 : note & NOTE_MASK;
}

void mcp_take_note(struct mcp_shard *shard, const struct mcp_envelope *envelope)
{
	shard->notes[envelope->to.name[0] % MCP_SESSION_NOTES] =
		(envelope->to.name[1] & ~(uint64_t)NOTE_MASK) | (envelope->number & NOTE_MASK);
}

static enum call_step spread_note(struct mcp_call *call, uint8_t note, mcp_step *then)
{
	struct mcp_envelope envelope = {.verb = MCP_VERB_NOTE, .number = note};

	memcpy(envelope.to.name, call->client.caller.name, sizeof(envelope.to.name));
	return mcp_await_post(call, envelope, MCP_POST_WAIT_NS, then);
}

uint8_t mcp_log_level(const struct mcp_call *call)
{
	uint8_t note;

	if (!mcp_client_is_legacy(call))
		return call->asked.log_level;
	note = call->client.has_session ? read_note(call) : 0;
	return note && note <= MCP_LOG_LEVEL_MAX ? note : DEFAULT_LOG_LEVEL;
}

bool mcp_is_wanted_log(const struct mcp_call *call, const struct mcp_message *message)
{
	const struct json_parser *json = call->request->worker->json;
	uint8_t lowest = message->method == MCP_LOG_MESSAGE ? mcp_log_level(call) : 0;

	return lowest && mcp_log_level_parse(mcp_string(json, message->body, SLICE("level"))) >= lowest;
}

/* ---- the id ---- */

static enum call_step refuse_session(struct mcp_call *call)
{
	return call_refuse(&call->base,
		api_error_of(404, SLICE("session_not_found"),
			SLICE("The session has ended, or is another caller's or project's. Send `initialize` again."),
			SLICE_NONE));
}

static bool read_server_sessions(struct mcp_call *call, struct unpacker *u)
{
	unsigned count = unpack_u8(u);
	struct mcp_server_session *sessions =
		count ? arena_alloc(&call->request->arena, count * sizeof(*sessions)) : NULL;

	if (count && !sessions)
		return false;
	for (unsigned i = 0; i < count; i++)
		unpack_server_session(call, u, &sessions[i]);
	call->client.caller.sessions = sessions;
	call->client.caller.session_count = count;
	return true;
}

enum call_step mcp_open_session(struct mcp_call *call, struct slice session_id)
{
	const struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_SESSION);
	struct mcp_caller *caller = &call->client.caller;
	struct slice state;
	struct unpacker u;
	int err = mcp_unseal(&seal, &call->request->arena, session_id, &state);

	if (err == -ENOMEM)
		return call_refuse_memory(&call->base);
	if (err || state.size < sizeof(caller->name))
		return refuse_session(call);
	memcpy(caller->name, state.data, sizeof(caller->name));
	u = unpacker_over(slice_after(state, sizeof(caller->name)));
	caller->capabilities = unpack_u8(&u);
	if (!read_server_sessions(call, &u))
		return call_refuse_memory(&call->base);
	call->client.has_session = true;
	return u.bad || read_note(call) == NOTE_ENDED ? refuse_session(call) : CALL_NEXT;
}

/* A server whose session finds no room, or that did not answer in time, gets one later that the process keeps. */
static struct slice seal_session(struct mcp_call *call)
{
	const struct mcp_seal seal = mcp_seal_for(call, MCP_SEAL_SESSION);
	char memory[STATE_BYTES_MAX];
	struct packer p = PACKER(memory);
	char *count;

	pack_bytes(&p, call->client.caller.name, sizeof(call->client.caller.name));
	pack_u8(&p, call->client.caller.capabilities);
	count = p.at;
	pack_u8(&p, 0);
	for (unsigned i = 0; i < call->fanout->count; i++) {
		const struct mcp_server_session *session = &mcp_exchange_report(call->fanout->exchanges[i])->session;
		struct packer longer = p;

		pack_server_session(&longer, session);
		if (session->id.size && !longer.full) {
			p = longer;
			++*count;
		}
	}
	return mcp_seal(&seal, &call->request->arena, packed(&p));
}

/* ---- the methods ---- */

/* A reply that has passed the limits goes on to settle them. */
static enum call_step settle_with(enum call_step replied)
{
	return replied == CALL_ANSWER ? CALL_NEXT : replied;
}

static enum call_step reply_to_initialize(struct mcp_call *call)
{
	LOCAL_TEXT(members, 512);

	call->session_id = seal_session(call);
	if (!call->session_id.data)
		return call_refuse_memory(&call->base);
	text_append(&members, "\"protocolVersion\":", QUOTED(mcp_revision_name(call->client.revision)));
	text_literal(&members, ",\"capabilities\":" MCP_OWN_CAPABILITIES ",\"serverInfo\":" MCP_OWN_INFO);
	return settle_with(mcp_greet(call, text_slice(&members)));
}

static enum call_step open_server_sessions(struct mcp_call *call)
{
	return fan_out(call, mcp_usable_servers(call->project, call->request->key), SLICE_NONE, reply_to_initialize);
}

/* Servers keep the sessions that it opens, so it goes on to the key's limits. */
enum call_step mcp_initialize(struct mcp_call *call)
{
	const struct json_parser *json = mcp_view(call);
	struct mcp_client *client = &call->client;
	struct slice version;

	if (!json)
		return call_refuse_memory(&call->base);
	version = mcp_string(json, call->message.body, SLICE("protocolVersion"));
	if (!version.data)
		return mcp_refuse_params(call, "`params.protocolVersion` must be a string.");
	client->revision = mcp_revision_parse(version);
	if (!client->revision || !mcp_is_legacy(client->revision))
		client->revision = MCP_2025_11_25;
	client->caller.capabilities =
		mcp_capabilities_read(json, json_member(json, call->message.body, SLICE("capabilities")));
	rand_system(client->caller.name, sizeof(client->caller.name));
	call->admitted = open_server_sessions;
	return CALL_NEXT;
}

static enum call_step reply_empty(struct mcp_call *call)
{
	return settle_with(mcp_reply(call, SLICE("")));
}

static enum call_step pass_level_on(struct mcp_call *call)
{
	const struct mcp_caller *caller = &call->client.caller;
	uint64_t servers = 0;

	for (unsigned i = 0; i < caller->session_count; i++) {
		unsigned server = find_server(call->project, &caller->sessions[i]);

		if (server < call->project->server_count)
			servers |= UINT64_C(1) << server;
	}
	return fan_out(call, servers, call->asked.members, reply_empty);
}

static enum call_step go_to_limits(struct mcp_call *call)
{
	call->admitted = pass_level_on;
	return CALL_NEXT;
}

enum call_step mcp_set_level(struct mcp_call *call)
{
	const struct json_parser *json = mcp_view(call);
	uint8_t level = json ? mcp_log_level_parse(mcp_string(json, call->message.body, SLICE("level"))) : 0;

	if (!json)
		return call_refuse_memory(&call->base);
	if (!level)
		return mcp_refuse_params(call, "`params.level` must be a log level, from \"debug\" to \"emergency\".");
	call->asked.members =
		arena_format(&call->request->arena, SLICE_NONE, "\"level\":\"%s\"", mcp_log_level_name(level).data);
	return call->asked.members.data ? spread_note(call, level, go_to_limits) : call_refuse_memory(&call->base);
}

static enum call_step confirm_end(struct mcp_call *call)
{
	call->status = 200;
	return mcp_accept(call);
}

enum call_step mcp_end_session(struct mcp_call *call)
{
	if (call->client.caller.session_count && !mcp_may_notify(call->request))
		return mcp_refuse_unsent(call, -EDQUOT);
	mcp_client_end(call->request, call->project, &call->client.caller, mcp_spread_of(call->request));
	return spread_note(call, NOTE_ENDED, confirm_end);
}
