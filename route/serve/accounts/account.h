/* What is stored of an account, and the table of all accounts. The files of this folder share it. */
#ifndef ROUTE_SERVE_ACCOUNTS_ACCOUNT_H
#define ROUTE_SERVE_ACCOUNTS_ACCOUNT_H

#include "core/pack.h"
#include "core/trie.h"
#include "route/serve/accounts/accounts.h"
#include "store/records.h"

/*
 * A caller has up to LINKS_MAX open links to a server. A server's registration belongs to no caller; that of a
 * configured client has no redirect URI, and only says where its secret goes. PART_SCOPE has what the server has missed
 * in the account with the same `since_ns`. It is a row of its own, so that it never competes with a renewal.
 */
enum { PART_ACCOUNT = 'a', PART_REGISTRATION = 'r', PART_SCOPE = 's', PART_LINK = '0', LINKS_MAX = 4 };

enum { ACCOUNT_VALUE_BYTES_MAX = 4096 };

/* These numbers are stored, so new ones go to the end. */
enum account_field {
	FIELD_SERVER, /* PROJECT/NAME */
	FIELD_SERVER_URL,
	FIELD_WORKSPACE,
	FIELD_KEY_ID, /* of a caller that is a key */
	FIELD_ISSUER,
	FIELD_TOKEN_URL,
	FIELD_RESOURCE,
	FIELD_REDIRECT_URI,
	FIELD_CLIENT_ID,
	FIELD_CLIENT_SECRET, /* of a registration; a configured one is never stored */
	FIELD_AUTH_METHOD,
	FIELD_ACCESS_TOKEN,
	FIELD_REFRESH_TOKEN,
	FIELD_STATE, /* this and the next two: of a link */
	FIELD_VERIFIER,
	FIELD_SENDS_ISS,
	FIELD_SCOPE,   /* that was asked for */
	FIELD_REFUSED, /* the issuer has refused to renew it, since `expires_ns` */
	FIELDS
};

/*
 * An account, a link or a registration. Of two versions, the one with the greater first two members wins everywhere. A
 * renewal keeps `since_ns`, so it never undoes a disconnection. One that has ended has no fields, and stays, so that
 * no node brings it back.
 */
struct account_value {
	uint64_t since_ns, renewals;
	uint64_t renew_at_ns, expires_ns; /* wall, as is `since_ns` */
	const char *fields[FIELDS];       /* NULL: empty */
};

struct account_row {
	struct account_id id;
	struct account_value account; /* points into `bytes` */
	struct list unsaved, unpublished;
	bool was_known; /* this node has known its server and its key */
	size_t size;
	char bytes[];
};

struct accounts {
	struct services *services;
	_Atomic uint64_t generation;
	atomic_bool in_touch; /* the node is alone, or may assume that the members which it sees are all that act */
	pthread_mutex_t lock; /* of the next five */
	struct trie rows;
	struct trie claims; /* what this node's jobs are working on */
	struct list unsaved, unpublished;
	bool paused;
	/* The tenancy's thread's. */
	struct records_work saving;
	bool is_saving;
	uint64_t swept_keys, swept_generation;
};

static inline struct slice account_name(const struct account_id *id)
{
	return slice_of(id, sizeof(*id));
}

static inline bool account_has(const struct account_value *account, enum account_field field, const char *value)
{
	return account->fields[field] && value && strcmp(account->fields[field], value) == 0;
}

/* ---- scope.c: any thread ---- */

/* A parameter of any WWW-Authenticate header, with quotes or without. `start` is its name and "=". Empty: none. */
struct slice account_challenge(const struct http_head *head, struct slice start);

/* Appends those words of `more` that `scope` lacks. True: there was one. */
bool account_add_scope(struct text *scope, struct slice more);

/* ---- table.c: any thread ---- */

/* Copies a row into `memory`, and returns its packed form. Without a row, that is empty and *account is zeroed. */
struct slice account_copy(struct accounts *accounts, const struct account_id *id, struct config_memory *memory,
	struct account_value *account);
uint64_t account_connected_since(
	const struct account_value *account, const struct mcp_server_settings *server, uint64_t wall_ns);

/* NULL: the row's server has gone, takes no accounts any more, or is now another workspace's. */
const struct mcp_server_settings *account_server(
	const struct snapshot *snapshot, const struct account_value *account, const struct project_settings **project);

/* Both keep the row that is there if it is newer. False: out of memory. */
bool account_write(struct accounts *accounts, const struct account_id *id, const struct account_value *account);
bool account_merge(struct accounts *accounts, struct slice name, struct slice value); /* from another node */

bool account_is_saved(struct accounts *accounts, const struct account_id *id);
int account_save(struct accounts *accounts, struct records_work *work, const struct account_id *id); /* in its work() */

/* False: another job of this node has it, or the node is handing over. */
bool account_claim(struct accounts *accounts, const struct account_id *id);
bool account_is_claimed(struct accounts *accounts, const struct account_id *id);
void account_unclaim(struct accounts *accounts, const struct account_id *id);

/* ---- peers.c ---- */

void account_peers_open(struct accounts *accounts);

/* Sends a row to every live member. Embedded in its owner; it runs on the courier's thread. */
struct account_round {
	struct accounts *accounts;
	void (*done)(struct account_round *round); /* may run at once */
	bool is_clear; /* all have replied, their version of the row is merged, and none has claimed it */
	struct account_id id;
	unsigned waiting;
};

void account_round_start(struct account_round *round, const struct account_id *id, struct config_memory *memory);

#endif
