/* Gets a caller's token when a request needs one: from the token endpoint by RFC 8693, or from their account. */
#include "route/serve/mcp_servers/personal.h"

#include "route/control/snapshot/backends.h"
#include "route/serve/request/respond.h"
#include "route/serve/upstream/token.h"

#include <stdlib.h>

#define RETRY_NS NS_PER_S

/* It cannot be cancelled, and holds its server and that snapshot until close_renewal(). */
struct renewal {
	struct mcp_server *server;
	struct shard_snapshot *snapshot;
	uint64_t started_ns;
	struct arena arena;
	struct account_ask ask;
	struct credential_settings credential; /* the server's, with the person's token as its key */
	struct token_exchange exchange;
	struct upstream_call upstream;
	struct text response;
};

/* NULL: out of memory. */
static struct renewal *open_renewal(struct mcp_server *server)
{
	struct renewal *renewal = calloc(1, sizeof(*renewal));

	if (!renewal)
		return NULL;
	server->holds++;
	renewal->server = server;
	renewal->snapshot = shard_snapshot_borrow(server->snapshot);
	renewal->started_ns = mcp_now_ns(server->own);
	arena_init(&renewal->arena, &server->own->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	return renewal;
}

static void close_renewal(struct renewal *renewal)
{
	renewal->server->holds--;
	token_exchange_end(&renewal->exchange);
	arena_fini(&renewal->arena);
	shard_snapshot_give(renewal->snapshot);
	free(renewal);
}

/* `token` is NULL after a failure. Its life counts from the request, to be safe. */
static void finish(struct renewal *renewal, const struct token *token, uint64_t renew_after_ns, const char *why)
{
	struct mcp_server *server = renewal->server;
	struct mcp_token *kept = server->shared->token;
	struct log_writer *log = server->own->worker->log;

	if (token)
		token_slot_write(
			&kept->slot, token, token->life_ns ? renewal->started_ns + token->life_ns : UINT64_MAX);
	else if (token_slot_fail(&kept->slot, why, true) && log)
		log_event(log, LOG_WARN, "a caller got no token for an MCP server",
			LOG_TEXT("server", slice_of_string(server->shared->name)),
			LOG_TEXT("key_id", slice_of_string(server->personal->key_id)),
			LOG_TEXT("cause", slice_of_string(why)));
	kept->renew_ns = token ? renewal->started_ns + renew_after_ns : mcp_now_ns(server->own) + RETRY_NS;
	kept->slot.asked = false;
	kept->renewing = false;
	close_renewal(renewal);
}

/* ---- token_exchange ---- */

static void end_exchange(struct renewal *renewal)
{
	const struct token_exchange *exchange = &renewal->exchange;
	uint64_t life_ns = exchange->token.life_ns;

	upstream_cancel(&renewal->upstream);
	finish(renewal, exchange->state == TOKEN_EXCHANGE_DONE ? &exchange->token : NULL,
		life_ns ? token_renew_after_ns(life_ns) : TOKEN_ENDLESS_RENEW_NS, exchange->why);
}

static void on_data(struct upstream_call *upstream, struct slice data)
{
	struct renewal *renewal = container_of(upstream, struct renewal, upstream);

	/* Without room the text becomes full, and on_end() then reads an empty response. */
	(void)arena_text_reserve(&renewal->arena, &renewal->response, data.size);
	text_add(&renewal->response, data);
}

static void on_end(struct upstream_call *upstream)
{
	struct renewal *renewal = container_of(upstream, struct renewal, upstream);

	token_exchange_read(&renewal->exchange, upstream->head.status, text_or(&renewal->response, SLICE("")),
		shard_wall_ns(renewal->server->own->worker->shard));
	end_exchange(renewal);
}

static void on_failed(struct upstream_call *upstream, const struct upstream_failure *failure)
{
	struct renewal *renewal = container_of(upstream, struct renewal, upstream);

	token_exchange_unanswered(&renewal->exchange, failure->cause);
	end_exchange(renewal);
}

static void trade(struct renewal *renewal)
{
	static const struct upstream_handler handler = {.on_data = on_data, .on_end = on_end, .on_failed = on_failed};
	const struct mcp_server *server = renewal->server;
	const struct backend_group *groups = backend_groups(renewal->snapshot->shared->backends, server->project);
	struct token_exchange_request *request = &renewal->exchange.request;
	uint64_t wall_ns = shard_wall_ns(server->own->worker->shard);

	renewal->credential = server->settings->upstream.credential;
	renewal->credential.api_key = server->personal->subject_token; /* only the next line reads it */
	token_exchange_begin(&renewal->exchange, &renewal->credential, NULL, wall_ns);
	if (server->personal->subject_expires_at_ns <= wall_ns)
		token_exchange_fail(&renewal->exchange, "the person's token has expired");
	if (renewal->exchange.state != TOKEN_EXCHANGE_ASKS) {
		end_exchange(renewal);
		return;
	}
	header_add_number(&request->headers, SLICE("Content-Length: "), request->body.size);
	upstream_start(&renewal->upstream,
		&(struct upstream_options){.handler = &handler,
			.snapshot = renewal->snapshot,
			.arena = &renewal->arena,
			.backend = &groups[server->settings - server->project->servers].token_endpoint,
			.method = SLICE("POST"),
			.path = SLICE(""),
			.lines = text_or(&request->headers, SLICE_NONE),
			.body = text_slice(&request->body),
			.timeouts = {.connect_ns = TOKEN_WAIT_NS, .total_ns = TOKEN_WAIT_NS},
			.wait_max_ns = TOKEN_WAIT_NS,
			.body_bytes_max = TOKEN_EXCHANGE_DOCUMENT_BYTES_MAX});
}

/* ---- user_oauth ---- */

static void on_account(struct account_ask *ask)
{
	const struct token token = {.parts[TOKEN_KEY] = ask->text, .life_ns = ask->life_ns};
	struct renewal *renewal = container_of(ask, struct renewal, ask);

	if (mcp_is_stranger(renewal->server)) {
		renewal->server->personal->retry_ns = mcp_now_ns(renewal->server->own) + RETRY_NS;
		close_renewal(renewal);
	} else {
		finish(renewal, ask->result ? NULL : &token, token.life_ns, ask->why);
	}
	if (token.parts[TOKEN_KEY])
		explicit_bzero(token.parts[TOKEN_KEY], strlen(token.parts[TOKEN_KEY]));
	free(token.parts[TOKEN_KEY]);
}

static void ask_account(struct renewal *renewal)
{
	const struct mcp_server *server = renewal->server;
	struct upstream_token rejected = {0};

	if (!mcp_is_stranger(server) && server->shared->token->slot.asked)
		upstream_token_read(&rejected, &server->personal->credential, &renewal->arena);
	renewal->ask = (struct account_ask){.shard = server->own->worker->shard,
		.done = on_account,
		.verb = ACCOUNT_TOKEN,
		.id = server->personal->account,
		.snapshot = renewal->snapshot->shared,
		.project = server->project,
		.server = server->settings,
		.rejected = rejected.credential ? rejected.credential->api_key : NULL};
	account_ask_start(server->own->worker->services->accounts, &renewal->ask);
}

void mcp_personal_retry(struct mcp_server *server)
{
	struct renewal *renewal = mcp_now_ns(server->own) >= server->personal->retry_ns ? open_renewal(server) : NULL;

	if (!renewal)
		return;
	server->personal->retry_ns = UINT64_MAX;
	ask_account(renewal);
}

static bool is_due(const struct mcp_token *kept, uint64_t now_ns)
{
	return now_ns >= kept->renew_ns || kept->slot.asked;
}

void mcp_personal_renew(void *owner)
{
	struct mcp_server *server = owner;
	struct mcp_token *kept = server->shared->token;
	uint64_t now_ns = mcp_now_ns(server->own);
	struct renewal *renewal;

	if (!is_due(kept, now_ns) || atomic_exchange(&kept->renewing, true))
		return;
	renewal = is_due(kept, now_ns) ? open_renewal(server) : NULL; /* another shard may just have finished */
	kept->renewing = renewal != NULL;
	if (!renewal)
		return;
	kept->slot.given_up = false;
	if (server->settings->token_endpoint.url_count)
		trade(renewal);
	else
		ask_account(renewal);
}
