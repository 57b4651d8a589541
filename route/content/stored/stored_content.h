/*
 * One operation that reads or writes an encrypted row in the store. Its users are conversations, sessions, idempotent
 * responses and stored content; each knows only the format of its own rows.
 *
 * An operation runs on a store thread and replies on the shard that started it, never from within the starting call. It
 * holds its scope until done() has returned, and done() may start it again.
 */
#ifndef ROUTE_CONTENT_STORED_STORED_CONTENT_H
#define ROUTE_CONTENT_STORED_STORED_CONTENT_H

#include "core/pace.h"
#include "route/providers/dialects/api_error.h"
#include "route/settings/settings.h"
#include "store/store.h"

/* The request that an operation works for. */
struct stored_scope {
	struct store *store;
	struct cluster *cluster; /* NULL: no cluster; otherwise see remote.h */
	struct shard *shard;
	struct arena *arena;
	struct json_parser *json;
	const struct key_settings *key;             /* NULL: an administrator's request */
	const struct workspace_settings *workspace; /* NULL: unknown */
	size_t workspace_count;
	const char *person; /* the end user whom a token names; NULL: no token */
	void *user;
	void (*hold)(void *user); /* the arena lives until release() */
	void (*release)(void *user);
	bool (*adopt)(void *user, char *block, size_t bytes); /* if NULL or false, a found row is copied instead */
	/* True: run() follows in the request's turn. If NULL or false, the shard has time now. */
	bool (*postpone)(void *user, struct paced_work *work, void (*run)(struct paced_work *work));
};

struct stored_content;
typedef void stored_done(struct stored_content *stored);

struct stored_content {
	struct stored_scope scope;
	struct sealed_name name;
	struct store_sealed sealed;
	stored_done *done;
	struct paced_work turn; /* of done(), for a found row */
	bool busy;
	/* The reply. */
	int result;             /* as defined in store/vault/vault.h */
	struct slice found;     /* the row, padded, in the arena */
	struct slice inherited; /* set by stored_get_chain(); directly precedes `found` in memory */
	uint64_t serial;        /* for a link to the row */
	uint64_t owner;         /* the other node that has the row; 0: this one */
};

/* The status that the operation's users return to their callers. */
enum stored_progress { STORED_READY, STORED_WAITING /* done() follows */, STORED_REFUSED };

/* Names a row of the scope's key and person, or of a workspace. The id is copied. False: out of memory. */
bool stored_name(struct stored_content *stored, enum sealed_purpose purpose, struct slice id);
bool stored_name_in_workspace(
	struct stored_content *stored, enum sealed_purpose purpose, struct slice workspace, struct slice id);

/* Each works on the row that was named last. `value` must live until done(), which may be NULL. */
void stored_get(struct stored_content *stored, stored_done *done);
void stored_put(struct stored_content *stored, struct slice value, uint32_t ttl_s, stored_done *done);
void stored_claim(
	struct stored_content *stored, struct slice value, uint32_t ttl_s, vault_replaces *replaces, stored_done *done);
void stored_get_chain(
	struct stored_content *stored, stored_done *done); /* also reads the inherited bytes: store/vault/vault.h */
void stored_put_linked(
	struct stored_content *stored, struct slice value, uint32_t ttl_s, struct vault_link link, stored_done *done);
/* Replaces the row that was found last, on its node. -ESTALE: it has changed since, or is gone. */
void stored_replace(struct stored_content *stored, struct slice value, uint32_t ttl_s, stored_done *done);
void stored_remove(struct stored_content *stored, stored_done *done);
/* Asks only the other nodes of the region. False: done() does not follow, and `result` is set. */
bool stored_get_nearby(struct stored_content *stored, stored_done *done);

static inline bool stored_allows_conversations(const struct workspace_settings *workspace)
{
	return !workspace || workspace->conversation_store;
}

static inline uint32_t stored_responses_ttl_s(const struct workspace_settings *workspace)
{
	enum { DEFAULT_S = 30 * 86400 };

	return workspace ? workspace->responses_ttl_s : DEFAULT_S;
}

static inline enum stored_progress stored_refuse(struct api_error *refusal, struct api_error error)
{
	*refusal = error;
	return STORED_REFUSED;
}

#endif
