/* Finds a caller's instance of a server, keeps it up to date with their requests, and lets it go. */
#include "route/serve/mcp_servers/personal.h"

#include "core/seeded_hash.h"
#include "route/serve/mcp_servers/sessions.h"
#include "route/serve/request/respond.h"

#include <stdlib.h>

/*
 * After a caller's idle minute, the gateway stops listening for changes of their lists. Those are cached by caller, and
 * not by the values of forwarded headers. The server's figures in the admin API and the metrics leave callers' own
 * lists and sessions out.
 */
enum { INSTANCES_MAX = 36864 /* of a shard; one team gets 16,384 */, IDLE_SHARE = 4, LINE_BYTES = 256 };
#define BUSY_NS (5 * NS_PER_S) /* an open stream uses its instances every second */
#define WATCHED_NS (60 * NS_PER_S)

/* ---- what a request brings ---- */

/* A proxy that signs people in may repeat their token in a header of any name. */
static bool forwards(const struct mcp_server_settings *server, const struct http_head *head, unsigned index)
{
	const struct http_header *header = &head->headers[index];

	for (unsigned i = 0; i < server->forward_headers.count; i++)
		if (slice_equal_nocase(header->name, slice_of_string(server->forward_headers.list[i])))
			return !key_presented(head).size || !slice_contains(header->value, key_presented(head));
	return false;
}

/* A personal key stands for a person too, but is no token of theirs. */
static bool has_own_token(const struct request *request)
{
	return request->person && !request->identifying.personal_key_id;
}

/* A `user` has no control character, so it is one value. It is escaped only where it could pass for a key. */
static void name_caller(const struct request *request, struct text *line)
{
	struct slice user = slice_of_string(request->person ? request->person->user : NULL);

	if (!user.data)
		header_add(line, SLICE(": key:"), slice_of_string(request->key->id));
	else if (slice_starts_with(user, SLICE("key:")))
		header_add(line, SLICE(": key%3A"), slice_after(user, strlen("key:")));
	else
		header_add(line, SLICE(": "), user);
}

static bool take_lines(struct mcp_server *server, const struct request *request, const struct http_head *head)
{
	struct slice *kept = &server->personal->upstream.lines;
	size_t bytes = LINE_BYTES + http_header_lines_bytes(head);
	struct text lines = text_over(realloc((void *)(uintptr_t)kept->data, bytes), bytes);

	if (!lines.data)
		return false;
	if (server->settings->caller_header) {
		text_string(&lines, server->settings->caller_header);
		name_caller(request, &lines);
	}
	for (unsigned i = 0; i < head->header_count; i++) {
		if (forwards(server->settings, head, i)) {
			text_add(&lines, head->headers[i].name);
			header_add(&lines, SLICE(": "), head->headers[i].value);
		}
	}
	*kept = text_slice(&lines);
	return true;
}

static void forget_subject_token(struct mcp_personal *personal)
{
	if (personal->subject_token)
		explicit_bzero(personal->subject_token, strlen(personal->subject_token));
	free(personal->subject_token);
}

static bool take_subject_token(struct mcp_server *server, const struct request *request, const struct http_head *head)
{
	struct mcp_personal *personal = server->personal;
	struct slice token = has_own_token(request) ? key_presented(head) : SLICE_NONE;

	if (!server->settings->token_endpoint.url_count || !token.data ||
		request->person->expires_at_ns < personal->subject_expires_at_ns ||
		slice_equal(token, slice_of_string(personal->subject_token)))
		return true;
	forget_subject_token(personal);
	personal->subject_token = strndup(token.data, token.size);
	personal->subject_expires_at_ns = personal->subject_token ? request->person->expires_at_ns : 0;
	return personal->subject_token != NULL;
}

/* ---- the life of an instance ---- */

/* A key gets no more places than are left to its team, or that part of them, so it never takes the last ones. */
static bool exceeds_share(struct mcp_servers *own, const struct share_owner *sharer, unsigned part)
{
	uint64_t counts[SHARE_LEVELS];

	share_tally_read(&own->personal_counts, sharer, counts);
	return counts[SHARE_KEY] * part + counts[SHARE_TEAM] >= team_share_of(INSTANCES_MAX, counts);
}

static void leave(struct mcp_server *server)
{
	server->personal->has_left = server->removed = true;
	mcp_watch_stop(server);
}

static uint64_t connection_of(const struct mcp_server *server, const struct account_id *account)
{
	struct worker *worker = server->own->worker;

	return account_connection(worker->services->accounts, account, server->settings, shard_wall_ns(worker->shard));
}

static bool uses_accounts(const struct mcp_server *server)
{
	return server->settings->upstream.credential.identity.source == SOURCE_USER_OAUTH;
}

/* An account whose token runs out ends without a new generation, so a sweep always looks. */
static void follow_account(struct mcp_server *server, bool always)
{
	struct mcp_personal *personal = server->personal;
	uint64_t generation;

	if (!uses_accounts(server))
		return;
	generation = accounts_generation(server->own->worker->services->accounts);
	if ((always || generation != personal->accounts_generation) &&
		connection_of(server, &personal->account) != personal->connection)
		leave(server);
	personal->accounts_generation = generation;
}

static struct mcp_server *add(
	struct mcp_server *common, const struct request *request, struct mcp_owner *owner, uint64_t hash)
{
	struct mcp_servers *own = common->own;
	const struct key_settings *key = request->key;
	const struct share_owner sharer = share_owner_of(key->workspace, key->team, key->id);
	bool has_source = identity_is_callers(&common->settings->upstream.credential.identity);
	struct mcp_personal *personal = exceeds_share(own, &sharer, 1) ? NULL : calloc(1, sizeof(*personal));
	struct mcp_server *server;

	if (!personal || !share_tally_take(&own->personal_counts, &sharer)) {
		free(personal);
		return NULL;
	}
	if (uses_accounts(common)) {
		personal->account =
			account_id_of(key->id, request->person ? request->person->user : NULL, common->settings);
		personal->accounts_generation = accounts_generation(own->worker->services->accounts);
		personal->connection = connection_of(common, &personal->account);
	}
	owner->is_stranger = uses_accounts(common) ? !personal->connection : has_source && !has_own_token(request);
	owner->has_token = has_source && !owner->is_stranger;
	server = mcp_server_add_like(common,
		mcp_shared_borrow(own->registry, common->shared->name, hash + personal->connection, owner),
		&own->personal_buckets[hash % MCP_PERSONAL_BUCKETS]);
	if (!server) {
		share_tally_give(&own->personal_counts, &sharer);
		free(personal);
		return NULL;
	}
	server->personal = personal;
	memcpy(personal->key_id, key->id, strlen(key->id));
	personal->sharer = sharer;
	if (owner->is_stranger) /* the gateway answers for it, and needs no session */
		server->shared->revision = MCP_2026_07_28;
	personal->credential.slot = owner->has_token ? &server->shared->token->slot : NULL;
	personal->credential.identity.given = true;
	personal->upstream = (struct upstream_caller){.credential = owner->has_token ? &personal->credential : NULL,
		.renew = mcp_personal_renew,
		.owner = server};
	return server;
}

static struct mcp_server *find_or_add(struct mcp_server *common, const struct request *request)
{
	struct mcp_owner owner = {.common = common->shared};
	struct text name = text_over(owner.caller, sizeof(owner.caller) - 1);
	uint64_t hash;

	text_string(&name, request->key->id);
	text_char(&name, has_own_token(request) ? '\n' : '\t');
	text_string(&name, request->person ? request->person->user : "");
	hash = seeded_hash(common->shared->fingerprint ^ common->tag, text_slice(&name));
	for (struct mcp_server *server = common->own->personal_buckets[hash % MCP_PERSONAL_BUCKETS]; server;
		server = server->next) {
		if (server->shared->owner.common != common->shared ||
			strcmp(server->shared->owner.caller, owner.caller) != 0)
			continue;
		follow_account(server, false);
		if (!server->personal->has_left)
			return server;
	}
	return add(common, request, &owner, hash);
}

struct mcp_server *mcp_personal_get(struct mcp_server *common, struct request *request)
{
	static const struct http_head no_head; /* of a call that has outlived its client */
	const struct http_head *head = request->gone || !request->http ? &no_head : &request->http->head;
	struct mcp_server *server = find_or_add(common, request);

	if (!server || !take_lines(server, request, head) || !take_subject_token(server, request, head))
		return NULL;
	server->personal->used_ns = mcp_now_ns(server->own);
	if (mcp_has_connect_tool(server))
		mcp_personal_retry(server);
	if (!server->shared->watched)
		mcp_watch_start(server);
	return server;
}

void mcp_personal_sweep(struct mcp_server *server)
{
	struct mcp_personal *personal = server->personal;
	uint64_t idle_ns = mcp_now_ns(server->own) - personal->used_ns;

	follow_account(server, true);
	if (idle_ns >= MCP_SESSION_IDLE_NS ||
		(idle_ns >= BUSY_NS && exceeds_share(server->own, &personal->sharer, IDLE_SHARE)))
		leave(server);
	else if (idle_ns >= WATCHED_NS)
		mcp_watch_stop(server);
}

void mcp_personal_free(struct mcp_server *server)
{
	struct mcp_personal *personal = server->personal;

	if (!personal)
		return;
	share_tally_give(&server->own->personal_counts, &personal->sharer);
	forget_subject_token(personal);
	free((void *)(uintptr_t)personal->upstream.lines.data);
	free(personal);
}
