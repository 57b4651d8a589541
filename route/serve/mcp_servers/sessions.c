#include "route/serve/mcp_servers/sessions.h"

#include "core/seeded_hash.h"
#include "core/tally.h"
#include "route/control/tenancy/keys.h"
#include "route/serve/mcp_servers/notification.h"
#include "route/serve/mcp_servers/server.h"
#include "route/serve/request/held.h"

#include <assert.h>
#include <stdlib.h>

enum { SESSIONS_MAX = 4096, KEY_SESSIONS_MAX = 256, SWEEP_NOTIFICATIONS_MAX = 64 };
#define COPY_NS (10 * NS_PER_S)

/* It has no padding, and is compared as bytes. */
struct holder {
	uint64_t server;
	char key_id[31];
	uint8_t capabilities, name[MCP_CLIENT_NAME_BYTES];
};

_Static_assert(sizeof(((struct key_settings *)NULL)->id) <= sizeof(((struct holder *)NULL)->key_id), "a key's id fits");

struct mcp_session {
	struct list link;
	struct holder holder;
	uint64_t team;    /* of an open session in the table */
	uint64_t used_ns; /* of a shard's copy: when it was made */
	enum mcp_revision revision;
	size_t id_bytes; /* 0: it is being opened */
	char id[];
};

static struct holder holder_of(const struct mcp_server *server, const struct mcp_caller *caller)
{
	struct holder holder = {
		.server = server->shared->fingerprint ^ server->tag, .capabilities = caller->capabilities};

	if (caller->key_id)
		memcpy(holder.key_id, caller->key_id, strnlen(caller->key_id, sizeof(holder.key_id)));
	memcpy(holder.name, caller->name, sizeof(holder.name));
	return holder;
}

struct held_owner mcp_session_owner(const struct mcp_server *server, const struct mcp_caller *caller)
{
	const struct services *services = server->own->worker->services;
	const struct key_settings *key =
		caller->key_id ? key_find_by_id(server->own->current->shared->keys, slice_of_string(caller->key_id))
			       : NULL;

	return key ? team_held_owner(services, key) : workspace_held_owner(services, server->project->workspace);
}

static struct mcp_server_session session_of(const struct mcp_server *server, const struct mcp_session *kept)
{
	return (struct mcp_server_session){.server = server->tag,
		.revision = kept->revision,
		.id = slice_of(kept->id, kept->id_bytes),
		.key_id = kept->holder.key_id};
}

static struct mcp_session *make(
	const struct mcp_server *server, const struct holder *holder, const struct mcp_server_session *session)
{
	struct mcp_session *kept = malloc(sizeof(*kept) + session->id.size);

	if (!kept)
		return NULL;
	*kept = (struct mcp_session){.holder = *holder,
		.used_ns = mcp_now_ns(server->own),
		.revision = session->revision,
		.id_bytes = session->id.size};
	if (session->id.size)
		memcpy(kept->id, session->id.data, session->id.size);
	return kept;
}

static struct mcp_session **copy_of(const struct mcp_server *server, const struct holder *holder)
{
	return &server->own->session_copies[seeded_hash(0, slice_of(holder, sizeof(*holder))) % MCP_SESSION_COPIES];
}

static void replace_copy(const struct mcp_server *server, const struct holder *holder, struct mcp_session *copy)
{
	struct mcp_session **slot = copy_of(server, holder);

	free(*slot);
	*slot = copy;
}

bool mcp_sessions_recall(struct mcp_server *server, const struct mcp_caller *caller, struct mcp_server_session *session)
{
	const struct holder holder = holder_of(server, caller);
	const struct mcp_session *copy = *copy_of(server, &holder);

	if (!copy || memcmp(&copy->holder, &holder, sizeof(holder)) != 0 ||
		mcp_now_ns(server->own) - copy->used_ns >= COPY_NS)
		return false;
	*session = session_of(server, copy);
	return true;
}

/* ---- These five need the lock. ---- */

static struct mcp_session *find(const struct mcp_server *server, const struct holder *holder)
{
	list_for_each_reverse (kept, &server->shared->sessions, struct mcp_session, link)
		if (memcmp(&kept->holder, holder, sizeof(*holder)) == 0)
			return kept;
	return NULL;
}

static struct mcp_session *take(struct mcp_shared *shared, struct mcp_session *kept)
{
	list_remove(&kept->link);
	assert(shared->session_count > 0);
	shared->session_count--;
	return kept;
}

static void put(const struct mcp_server *server, struct mcp_session *kept)
{
	kept->used_ns = mcp_now_ns(server->own);
	list_append(&server->shared->sessions, &kept->link);
	server->shared->session_count++;
}

/* The oldest open session of the team that has most. Without memory to count them, it is the oldest of all. */
static struct mcp_session *oldest_of_largest_team(struct mcp_shared *shared, struct mcp_session *oldest)
{
	struct tally *by_team = calloc(1, sizeof(*by_team));
	uint64_t most = 0;

	if (!by_team)
		return oldest;
	list_for_each_reverse (kept, &shared->sessions, struct mcp_session, link) {
		struct slice team = slice_of(&kept->team, sizeof(kept->team));

		if (kept->id_bytes && tally_add(by_team, team, 1) && tally_get(by_team, team) >= most) {
			most = tally_get(by_team, team);
			oldest = kept;
		}
	}
	tally_clear(by_team);
	free(by_team);
	return oldest;
}

/* A key with many sessions loses its own oldest, so that it cannot push out those of others. NULL: there is room. */
static struct mcp_session *take_surplus(struct mcp_shared *shared, const struct holder *holder)
{
	struct mcp_session *oldest = NULL, *oldest_own = NULL;
	unsigned own_count = 0;

	list_for_each_reverse (kept, &shared->sessions, struct mcp_session, link) {
		if (!kept->id_bytes)
			continue;
		oldest = kept;
		if (memcmp(kept->holder.key_id, holder->key_id, sizeof(holder->key_id)) == 0) {
			oldest_own = kept;
			own_count++;
		}
	}
	if (own_count >= KEY_SESSIONS_MAX)
		return take(shared, oldest_own);
	return oldest && shared->session_count >= SESSIONS_MAX ? take(shared, oldest_of_largest_team(shared, oldest))
							       : NULL;
}

/* ---- These take it. ---- */

static void end(struct mcp_server *server, struct mcp_session *kept)
{
	if (kept) {
		const struct mcp_server_session session = session_of(server, kept);

		mcp_notification_delete(server, &session);
		free(kept);
	}
}

enum mcp_claim mcp_sessions_claim(
	struct mcp_server *server, const struct mcp_caller *caller, struct mcp_server_session *session)
{
	const struct holder holder = holder_of(server, caller);
	struct mcp_session *kept, *made = NULL;
	enum mcp_claim claim = MCP_CLAIM_WAIT;

	mcp_lock(server);
	kept = find(server, &holder);
	if (!kept) {
		made = make(server, &holder, &(struct mcp_server_session){0});
		claim = made ? MCP_CLAIM_GRANTED : MCP_CLAIM_NO_MEMORY;
		if (made)
			put(server, made);
	} else if (kept->id_bytes) {
		*session = session_of(server, kept);
		made = make(server, &holder, session);
		claim = made ? MCP_CLAIM_FOUND : MCP_CLAIM_NO_MEMORY;
		put(server, take(server->shared, kept));
	}
	mcp_unlock(server);
	if (claim == MCP_CLAIM_FOUND) {
		replace_copy(server, &holder, made);
		*session = session_of(server, made);
	}
	return claim;
}

void mcp_sessions_settle(
	struct mcp_server *server, const struct mcp_caller *caller, const struct mcp_server_session *session)
{
	const struct holder holder = holder_of(server, caller);
	struct mcp_session *opened = session && session->id.size ? make(server, &holder, session) : NULL;
	struct mcp_session *claim, *surplus = NULL;

	if (opened)
		opened->team = mcp_session_owner(server, caller).id;
	mcp_lock(server);
	claim = find(server, &holder);
	assert(claim && !claim->id_bytes);
	free(take(server->shared, claim));
	if (opened) {
		surplus = take_surplus(server->shared, &holder);
		put(server, opened);
	}
	mcp_unlock(server);
	if (opened)
		replace_copy(server, &holder, make(server, &holder, session));
	end(server, surplus);
}

/* Takes the caller's open session out of the table, if it has that id or `id` has NULL data. */
static struct mcp_session *withdraw(struct mcp_server *server, const struct mcp_caller *caller, struct slice id)
{
	const struct holder holder = holder_of(server, caller);
	struct mcp_session *kept;

	mcp_lock(server);
	kept = find(server, &holder);
	if (kept && kept->id_bytes && (!id.data || slice_equal(id, slice_of(kept->id, kept->id_bytes))))
		take(server->shared, kept);
	else
		kept = NULL;
	mcp_unlock(server);
	replace_copy(server, &holder, NULL);
	return kept;
}

void mcp_sessions_forget(struct mcp_server *server, const struct mcp_caller *caller, struct slice id)
{
	free(withdraw(server, caller, id));
}

void mcp_sessions_touch(struct mcp_server *server, const struct mcp_caller *caller)
{
	const struct holder holder = holder_of(server, caller);
	struct mcp_session *kept;

	mcp_lock(server);
	kept = find(server, &holder);
	if (kept)
		put(server, take(server->shared, kept));
	mcp_unlock(server);
}

const struct mcp_server_session *mcp_caller_session(const struct mcp_caller *caller, const struct mcp_server *server)
{
	for (unsigned i = 0; i < caller->session_count; i++)
		if (caller->sessions[i].server == server->tag && caller->sessions[i].id.size)
			return &caller->sessions[i];
	return NULL;
}

void mcp_sessions_end(struct mcp_server *server, const struct mcp_caller *caller)
{
	const struct mcp_server_session *brought = mcp_caller_session(caller, server);

	if (brought)
		mcp_notification_delete(server, brought);
	end(server, withdraw(server, caller, SLICE_NONE));
}

static struct mcp_session *take_idle(struct mcp_server *server, uint64_t idle_ns)
{
	struct list *sessions = &server->shared->sessions;
	struct mcp_session *oldest = NULL;

	mcp_lock(server);
	if (!list_empty(sessions))
		oldest = container_of(sessions->next, struct mcp_session, link);
	if (oldest && oldest->id_bytes && oldest->used_ns + idle_ns <= mcp_now_ns(server->own))
		take(server->shared, oldest);
	else
		oldest = NULL;
	mcp_unlock(server);
	return oldest;
}

void mcp_sessions_end_idle(struct mcp_server *server, uint64_t idle_ns)
{
	struct mcp_session *idle;

	while (server->own->notification_count < SWEEP_NOTIFICATIONS_MAX && (idle = take_idle(server, idle_ns)))
		end(server, idle);
}

void mcp_sessions_free(struct list *sessions)
{
	list_for_each_safe (session, sessions, struct mcp_session, link)
		free(session);
}
