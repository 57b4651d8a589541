/*
 * mcp_handshake_advance() chooses the next request from what is known of the server: server/discover, then for a legacy
 * server `initialize` and its notification, then the caller's own. A refusal corrects what is known, and leads back.
 * A server that takes no POST at its URL may have the older transport, and gets `initialize` again in a channel.
 */
#include "route/serve/mcp_servers/exchange_internal.h"
#include "route/serve/mcp_servers/sessions.h"

#include <stdlib.h>

enum { INSTRUCTIONS_BYTES_MAX = 32 * 1024 };
#define CLAIM_LOOK_NS (5 * NS_PER_MS)

void mcp_handshake_give_up_claim(struct mcp_exchange *exchange)
{
	if (exchange->has_claim)
		mcp_sessions_settle(exchange->server, exchange->ask.caller, NULL);
	exchange->has_claim = false;
}

/* An id that cannot be copied has NULL data, which fails the next request. */
static void use(struct mcp_exchange *exchange, enum mcp_revision revision, struct slice id)
{
	exchange->report.session = (struct mcp_server_session){exchange->server->tag, revision,
		id.size ? arena_copy(exchange->transfer.arena, id) : SLICE(""), exchange->ask.caller->key_id};
}

static void ask_in(struct mcp_exchange *exchange, enum mcp_revision revision, struct slice session_id)
{
	use(exchange, revision, session_id);
	mcp_exchange_ask(exchange);
}

static void initialize(struct mcp_exchange *exchange, struct slice channel_id)
{
	const struct mcp_shared *shared = exchange->server->shared;
	enum mcp_revision known = shared->refuses_newer ? shared->revision : MCP_REVISION_UNKNOWN;

	use(exchange, known != MCP_REVISION_UNKNOWN && mcp_is_legacy(known) ? known : MCP_2025_11_25, channel_id);
	mcp_exchange_post_own(exchange, INITIALIZING, MCP_INITIALIZE);
}

/* `brought` may be NULL. If not, it is used unless the process has a session in its place. */
static void claim_session(struct mcp_exchange *exchange, const struct mcp_server_session *brought)
{
	struct mcp_server_session session;
	enum mcp_claim claim = mcp_sessions_claim(exchange->server, exchange->ask.caller, &session);

	exchange->has_claim = claim == MCP_CLAIM_GRANTED;
	if (claim == MCP_CLAIM_FOUND) {
		ask_in(exchange, session.revision, session.id);
	} else if (claim != MCP_CLAIM_GRANTED) {
		mcp_exchange_wake_after(exchange, CLAIM_LOOK_NS);
	} else if (brought) {
		mcp_handshake_give_up_claim(exchange);
		ask_in(exchange, brought->revision, brought->id);
	} else {
		initialize(exchange, SLICE_NONE);
	}
}

/* A session of the process comes first: the caller has one only because the server has ended the one that it brings. */
static bool ask_in_known_session(struct mcp_exchange *exchange)
{
	const struct mcp_server_session *brought = mcp_caller_session(exchange->ask.caller, exchange->server);
	struct mcp_server_session session;

	if (asks(exchange, MCP_INITIALIZE))
		return false;
	if (mcp_sessions_recall(exchange->server, exchange->ask.caller, &session))
		ask_in(exchange, session.revision, session.id);
	else if (!brought || exchange->own_session_ended)
		return false;
	else if (exchange->server->shared->loses_unclearly) /* then trying the ended one would cost the call */
		claim_session(exchange, brought);
	else
		ask_in(exchange, brought->revision, brought->id);
	return true;
}

void mcp_handshake_advance(struct mcp_exchange *exchange)
{
	const struct mcp_shared *shared = exchange->server->shared;
	enum mcp_revision revision = shared->revision;

	exchange->phase = PREPARING;
	if (!mcp_is_legacy(revision) || (revision != MCP_REVISION_UNKNOWN && shared->stateless)) {
		ask_in(exchange, revision, SLICE_NONE);
	} else if (ask_in_known_session(exchange)) {
		return;
	} else if (revision == MCP_REVISION_UNKNOWN && !exchange->has_discovered) {
		use(exchange, MCP_2026_07_28, SLICE_NONE);
		mcp_exchange_post_own(exchange, DISCOVERING, MCP_DISCOVER);
	} else if (asks(exchange, MCP_INITIALIZE)) {
		initialize(exchange, SLICE_NONE);
	} else {
		claim_session(exchange, NULL);
	}
}

/* ---- the handshake's responses ---- */

static unsigned read_offers(const struct json_parser *json, json_ref result)
{
	static const struct slice names[] = {SLICE_INIT("tools"), SLICE_INIT("prompts"), SLICE_INIT("resources")};
	json_ref capabilities = json_member(json, result, SLICE("capabilities"));
	unsigned offers = 0;

	for (unsigned i = 0; capabilities != JSON_NONE && i < countof(names); i++) {
		json_ref capability = json_member(json, capabilities, names[i]);

		if (!json_is(json, capability, JSON_OBJECT))
			continue;
		offers |= (unsigned)MCP_OFFERS_TOOLS << i;
		if (json_is(json, json_member(json, capability, SLICE("listChanged")), JSON_TRUE))
			offers |= MCP_OFFERS_CHANGES;
		if (json_is(json, json_member(json, capability, SLICE("subscribe")), JSON_TRUE))
			offers |= MCP_OFFERS_SUBSCRIBE;
	}
	return offers;
}

static void keep_instructions(struct mcp_server *server, const struct json_parser *json, json_ref result)
{
	struct slice text = api_error_excerpt(mcp_string(json, result, SLICE("instructions")), INSTRUCTIONS_BYTES_MAX);
	char *copy = text.size ? strndup(text.data, text.size) : NULL, *old;

	mcp_lock(server);
	old = server->shared->instructions;
	server->shared->instructions = copy;
	mcp_unlock(server);
	free(old);
}

static bool supports_modern(const struct json_parser *json, json_ref result)
{
	json_ref versions = json_member(json, result, SLICE("supportedVersions"));

	if (!json_is(json, versions, JSON_ARRAY))
		return false;
	for (json_ref version = json_first(json, versions); version != JSON_NONE; version = json_next(json, version))
		if (json_is(json, version, JSON_STRING) &&
			mcp_revision_parse(json_string(json, version)) == MCP_2026_07_28)
			return true;
	return false;
}

/* A legacy server, or a guard before it, may do anything with a method that it does not know, even stay silent. */
static void discovered(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	const struct json_parser *json = exchange->transfer.worker->json;
	struct mcp_shared *shared = exchange->server->shared;
	unsigned status = exchange->transfer.status;

	if (status == 429) {
		mcp_exchange_fail_by_status(exchange);
		return;
	}
	if (response && response->kind == MCP_RESULT && supports_modern(json, response->body)) {
		shared->offers = read_offers(json, response->body);
		keep_instructions(exchange->server, json, response->body);
		shared->revision = MCP_2026_07_28;
	} else if (has_code(response, MCP_HEADER_MISMATCH) || has_code(response, MCP_CAPABILITY_MISSING)) {
		shared->revision = MCP_2026_07_28;
	}
	exchange->probe_has_failed = !response && (status < 400 || status >= 500);
	exchange->has_discovered = true;
	mcp_handshake_advance(exchange);
}

void mcp_handshake_connected(struct mcp_exchange *exchange, struct slice session_id, unsigned status)
{
	timer_disarm(mcp_timers(exchange->server->own), &exchange->wake);
	if (session_id.data) {
		exchange->channel = NULL;
		initialize(exchange, session_id);
		return;
	}
	if (denies_access(status))
		exchange->transfer.status = status;
	exchange->server->shared->revision = MCP_REVISION_UNKNOWN;
	mcp_exchange_fail_by_status(exchange);
}

static void connect_channel(struct mcp_exchange *exchange)
{
	exchange->phase = CONNECTING;
	exchange->channel = mcp_channel_open(exchange);
	if (exchange->channel)
		mcp_exchange_wake_after(exchange, mcp_exchange_patience_ns(exchange, CONNECTING));
	else
		mcp_exchange_fail(exchange, MCP_FAILURE_MEMORY, "out of memory");
}

/* A server should answer with its own revision, but some refuse one that they do not know. */
static bool may_take_older(const struct mcp_exchange *exchange)
{
	enum mcp_revision offered = exchange->report.session.revision;

	return offered > MCP_2025_03_26 && offered <= MCP_2025_11_25 &&
	       slice_contains(text_slice(&exchange->transfer.document), SLICE("ersion"));
}

/* After 400, 404 or 405 the last way is the older transport, whose `endpoint` must have the server's origin. */
static void initialize_refused(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	unsigned status = exchange->transfer.status;
	bool has_other_ways = status < 429 && !denies_access(status) && !exchange->report.session.id.size;
	/* It may have been upgraded, or was too slow for the probe. */
	bool may_be_modern = (response || status == 400) && !exchange->probes_again &&
			     (!exchange->has_discovered || exchange->probe_has_failed);

	exchange->refusal.code = response ? response->code : 0;
	if (has_other_ways && may_be_modern) {
		mcp_handshake_give_up_claim(exchange);
		exchange->server->shared->revision = MCP_REVISION_UNKNOWN;
		exchange->has_discovered = false;
		exchange->probes_again = true;
		mcp_handshake_advance(exchange);
	} else if (has_other_ways && (response || status == 400) && may_take_older(exchange)) {
		exchange->server->shared->refuses_newer = true;
		exchange->report.session.revision--;
		mcp_exchange_post_own(exchange, INITIALIZING, MCP_INITIALIZE);
	} else if (has_other_ways && (status == 400 || status == 404 || status == 405)) {
		connect_channel(exchange);
	} else if (response || status >= 300) {
		mcp_exchange_fail_by_status(exchange);
	} else {
		mcp_exchange_fail(exchange, MCP_FAILURE_BROKEN, "its stream ended before the response to `initialize`");
	}
}

static void initialized(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	const struct json_parser *json = exchange->transfer.worker->json;
	struct mcp_shared *shared = exchange->server->shared;
	struct slice id = exchange->report.session.id, version;
	enum mcp_revision revision = MCP_REVISIONS - 1;

	if (!response || response->kind != MCP_RESULT) {
		initialize_refused(exchange, response);
		return;
	}
	version = mcp_string(json, response->body, SLICE("protocolVersion"));
	while (revision != MCP_REVISION_UNKNOWN && !slice_equal(version, mcp_revision_name(revision)))
		revision--;
	if (revision == MCP_REVISION_UNKNOWN || !mcp_is_legacy(revision)) {
		mcp_exchange_fail(
			exchange, MCP_FAILURE_MALFORMED, "it speaks no revision from 2024-10-07 to 2026-07-28");
		return;
	}
	shared->offers = read_offers(json, response->body);
	keep_instructions(exchange->server, json, response->body);
	use(exchange, revision, mcp_is_channel(id) ? id : exchange->transfer.session_id);
	mcp_exchange_post_own(exchange, CONFIRMING, MCP_INITIALIZED);
}

static void confirmed(struct mcp_exchange *exchange)
{
	const struct mcp_server_session session = exchange->report.session;
	struct mcp_shared *shared = exchange->server->shared;

	if (exchange->transfer.status >= 300) {
		mcp_exchange_fail_by_status(exchange);
		return;
	}
	shared->stateless = !session.id.size;
	shared->revision = session.revision;
	if (exchange->has_claim)
		mcp_sessions_settle(exchange->server, exchange->ask.caller, &session);
	exchange->has_claim = false;
	exchange->has_opened = true;
	ask_in(exchange, session.revision, session.id);
}

void mcp_handshake_continue(struct mcp_exchange *exchange, const struct mcp_message *response)
{
	if (exchange->phase == DISCOVERING)
		discovered(exchange, response);
	else if (exchange->phase == INITIALIZING)
		initialized(exchange, response);
	else
		confirmed(exchange);
}

void mcp_handshake_forget(struct mcp_exchange *exchange, bool revision_too)
{
	const struct mcp_server_session *brought = mcp_caller_session(exchange->ask.caller, exchange->server);
	struct slice id = exchange->report.session.id;

	if (mcp_is_channel(id))
		mcp_channel_end(exchange->server, id);
	if (id.size)
		mcp_sessions_forget(exchange->server, exchange->ask.caller, id);
	if (brought && slice_equal(brought->id, id))
		exchange->own_session_ended = true;
	if (revision_too || !id.size)
		exchange->server->shared->revision = MCP_REVISION_UNKNOWN;
}
