/* The accounts in memory, and their encrypted rows in the store: see account.h. */
#include "route/serve/accounts/account.h"

#include "core/base64.h"
#include "core/kconfig.h"
#include "core/log.h"
#include "route/control/endpoints/endpoint_table.h"
#include "route/control/tenancy/tenant_index.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { SAVED_A_TICK = 8 };

#define SEALED_OWNER SLICE("/accounts") /* no workspace has this id */

struct account_id account_id_of(const char *key_id, const char *user, const struct mcp_server_settings *server)
{
	LOCAL_TEXT(name, 512);
	struct account_id id = {.part = PART_ACCOUNT};

	text_append(&name, server->upstream.full_name, user ? "\nuser " : "\nkey ");
	text_string(&name, user ? user : key_id);
	assert(!name.full);
	sealed_hash(text_slice(&name), id.digest);
	return id;
}

void account_print_state(const struct account_id *link, struct slice cookie, char state[static ACCOUNT_STATE_BYTES])
{
	struct text text = text_over(state, ACCOUNT_STATE_BYTES - 1);
	char hash[SEALED_HASH_BYTES];

	base64_encode_url(&text, account_name(link));
	text_char(&text, '.');
	sealed_hash(cookie, hash);
	base64_encode_url(&text, slice_of(hash, sizeof(hash)));
	state[text.size] = '\0';
}

const struct mcp_server_settings *account_find_server(
	const struct snapshot *snapshot, struct slice name, const struct project_settings **project)
{
	*project = project_find_any(snapshot->endpoints, slice_cut(&name, '/'));
	for (unsigned i = 0; *project && i < (*project)->server_count; i++)
		if (slice_equal(name, slice_of_string((*project)->servers[i].upstream.name)) &&
			(*project)->servers[i].upstream.credential.identity.source == SOURCE_USER_OAUTH)
			return &(*project)->servers[i];
	return NULL;
}

const struct mcp_server_settings *account_server(
	const struct snapshot *snapshot, const struct account_value *account, const struct project_settings **project)
{
	const struct mcp_server_settings *server =
		account_find_server(snapshot, slice_of_string(account->fields[FIELD_SERVER]), project);

	return server && account_has(account, FIELD_WORKSPACE, (*project)->workspace) ? server : NULL;
}

/* ---- rows ---- */

static struct account_value unpack(struct slice value)
{
	struct unpacker reader = unpacker_over(value);
	struct account_value account = {0};

	account.since_ns = unpack_be64(&reader);
	account.renewals = unpack_be64(&reader);
	account.renew_at_ns = unpack_be64(&reader);
	account.expires_ns = unpack_be64(&reader);
	value = unpack_rest(&reader);
	for (unsigned i = 0; i < FIELDS && value.size; i++) {
		struct slice field = slice_cut(&value, '\0');

		account.fields[i] = field.size ? field.data : NULL;
	}
	return account;
}

static void free_row(void *value)
{
	struct account_row *row = value;

	list_remove(&row->unsaved);
	list_remove(&row->unpublished);
	explicit_bzero(row->bytes, row->size);
	free(row);
}

/* NULL: out of memory. A NUL follows the bytes, so the last field ends whatever they are. */
static struct account_row *make_row(const void *id, size_t size)
{
	struct account_row *row = calloc(1, sizeof(*row) + size + 1);

	if (!row)
		return NULL;
	memcpy(&row->id, id, sizeof(row->id));
	list_init(&row->unsaved);
	list_init(&row->unpublished);
	row->size = size;
	return row;
}

/* Versions are ordered as their bytes are, so that all nodes break a tie in the same way. */
static struct account_row *pack(const struct account_id *id, const struct account_value *account)
{
	size_t size = 4 * sizeof(uint64_t);
	struct account_row *row;
	struct packer writer;

	for (unsigned i = 0; i < FIELDS; i++)
		size += slice_of_string(account->fields[i]).size + 1;
	row = make_row(id, size);
	writer = packer_over(row ? row->bytes : NULL, size);
	pack_be64(&writer, account->since_ns);
	pack_be64(&writer, account->renewals);
	pack_be64(&writer, account->renew_at_ns);
	pack_be64(&writer, account->expires_ns);
	for (unsigned i = 0; i < FIELDS; i++) {
		pack_slice(&writer, slice_of_string(account->fields[i]));
		pack_u8(&writer, 0);
	}
	return row;
}

enum source { FROM_STORE, FROM_PEER, FROM_HERE };

/* Under the lock. It takes `row` over, which may be NULL. False: out of memory. */
static bool put(struct accounts *accounts, struct account_row *row, enum source source)
{
	const struct account_row *old = row ? trie_get(&accounts->rows, account_name(&row->id)) : NULL;
	bool is_news;

	if (!row)
		return false;
	if (old && slice_compare(slice_of(old->bytes, old->size), slice_of(row->bytes, row->size)) >= 0) {
		free_row(row);
		return true;
	}
	row->account = unpack(slice_of(row->bytes, row->size));
	is_news = !old || old->account.since_ns != row->account.since_ns ||
		  !old->account.expires_ns != !row->account.expires_ns ||
		  !old->account.fields[FIELD_REFUSED] != !row->account.fields[FIELD_REFUSED];
	row->was_known = !is_news && old->was_known;
	if (!trie_put(&accounts->rows, account_name(&row->id), row, free_row))
		return false;
	if (source != FROM_STORE)
		list_append(&accounts->unsaved, &row->unsaved);
	if (source != FROM_PEER)
		list_append(&accounts->unpublished, &row->unpublished);
	if (is_news && row->id.part == PART_ACCOUNT)
		atomic_fetch_add(&accounts->generation, 1);
	return true;
}

static bool lock_and_put(struct accounts *accounts, struct account_row *row, enum source source)
{
	bool good;

	pthread_mutex_lock(&accounts->lock);
	good = put(accounts, row, source);
	pthread_mutex_unlock(&accounts->lock);
	return good;
}

static bool merge(struct accounts *accounts, struct slice name, struct slice value, enum source source)
{
	struct account_row *row;

	if (name.size != sizeof(row->id) || !value.size)
		return true;
	row = make_row(name.data, value.size);
	if (row)
		memcpy(row->bytes, value.data, value.size);
	return lock_and_put(accounts, row, source);
}

bool account_merge(struct accounts *accounts, struct slice name, struct slice value)
{
	return merge(accounts, name, value, FROM_PEER);
}

bool account_write(struct accounts *accounts, const struct account_id *id, const struct account_value *account)
{
	return lock_and_put(accounts, pack(id, account), FROM_HERE);
}

/* Takes the lock, and returns the row or NULL. */
static struct account_row *lock_row(struct accounts *accounts, const struct account_id *id)
{
	pthread_mutex_lock(&accounts->lock);
	return trie_get(&accounts->rows, account_name(id));
}

struct slice account_copy(struct accounts *accounts, const struct account_id *id, struct config_memory *memory,
	struct account_value *account)
{
	const struct account_row *row = lock_row(accounts, id);
	const char *copy = row ? config_copy(memory, slice_of(row->bytes, row->size)) : NULL;
	struct slice value = copy ? slice_of(copy, row->size) : SLICE("");

	pthread_mutex_unlock(&accounts->lock);
	*account = unpack(value);
	return value;
}

uint64_t account_connected_since(
	const struct account_value *account, const struct mcp_server_settings *server, uint64_t wall_ns)
{
	bool is_alive =
		account->fields[FIELD_REFRESH_TOKEN] ? !account->fields[FIELD_REFUSED] : wall_ns < account->expires_ns;

	return is_alive && account_has(account, FIELD_SERVER_URL, server->url) ? account->since_ns : 0;
}

uint64_t account_connection(struct accounts *accounts, const struct account_id *id,
	const struct mcp_server_settings *server, uint64_t wall_ns)
{
	const struct account_row *row = lock_row(accounts, id);
	uint64_t since_ns = row ? account_connected_since(&row->account, server, wall_ns) : 0;

	pthread_mutex_unlock(&accounts->lock);
	return since_ns;
}

uint64_t accounts_generation(const struct accounts *accounts)
{
	return atomic_load(&accounts->generation);
}

/* If the row cannot be written, the server's next refusal brings the scope again. */
bool account_note_scope(struct accounts *accounts, const struct account_id *id, const struct http_head *head)
{
	char words[ACCOUNT_VALUE_BYTES_MAX + 1] = "";
	struct text scope = text_over(words, ACCOUNT_VALUE_BYTES_MAX);
	struct account_id own = *id;
	struct account_value account, missed;
	struct config_memory memory;

	if (!slice_equal(account_challenge(head, SLICE("error=")), SLICE("insufficient_scope")))
		return false;
	own.part = PART_SCOPE;
	config_memory_init(&memory, SIZE_MAX);
	account_copy(accounts, id, &memory, &account);
	account_copy(accounts, &own, &memory, &missed);
	if (missed.since_ns == account.since_ns)
		text_string(&scope, missed.fields[FIELD_SCOPE] ? missed.fields[FIELD_SCOPE] : "");
	missed = (struct account_value){
		.since_ns = account.since_ns, .renewals = missed.renewals + 1, .fields[FIELD_SCOPE] = words};
	for (unsigned i = FIELD_SERVER; i <= FIELD_KEY_ID; i++)
		missed.fields[i] = account.fields[i];
	if (account_add_scope(&scope, account_challenge(head, SLICE("scope="))) && !scope.full)
		account_write(accounts, &own, &missed);
	config_memory_fini(&memory);
	return true;
}

/* ---- claims ---- */

bool account_claim(struct accounts *accounts, const struct account_id *id)
{
	bool is_ours;

	pthread_mutex_lock(&accounts->lock);
	is_ours = !accounts->paused && !trie_find(&accounts->claims, account_name(id)) &&
		  trie_put(&accounts->claims, account_name(id), NULL, NULL);
	pthread_mutex_unlock(&accounts->lock);
	return is_ours;
}

bool account_is_claimed(struct accounts *accounts, const struct account_id *id)
{
	bool is_claimed;

	pthread_mutex_lock(&accounts->lock);
	is_claimed = trie_find(&accounts->claims, account_name(id));
	pthread_mutex_unlock(&accounts->lock);
	return is_claimed;
}

void account_unclaim(struct accounts *accounts, const struct account_id *id)
{
	pthread_mutex_lock(&accounts->lock);
	trie_remove(&accounts->claims, account_name(id)); /* it allocates nothing, since the trie is never shared */
	pthread_mutex_unlock(&accounts->lock);
}

bool accounts_pause(struct accounts *accounts, bool paused)
{
	bool is_idle;

	pthread_mutex_lock(&accounts->lock);
	accounts->paused = paused;
	is_idle = !accounts->claims.count;
	pthread_mutex_unlock(&accounts->lock);
	return is_idle;
}

/* ---- the store ---- */

bool account_is_saved(struct accounts *accounts, const struct account_id *id)
{
	const struct account_row *row = lock_row(accounts, id);
	bool is_saved = !row || list_empty(&row->unsaved);

	pthread_mutex_unlock(&accounts->lock);
	return is_saved;
}

int account_save(struct accounts *accounts, struct records_work *work, const struct account_id *id)
{
	struct record records[] = {{.table = RECORDS_ACCOUNTS, .id = account_name(id), .value = SLICE("")},
		{.owner = SEALED_OWNER, .id = account_name(id)}};
	struct config_memory memory;
	struct account_row *row;
	struct account_value account;
	int rc;

	if (account_is_saved(accounts, id))
		return 0;
	config_memory_init(&memory, SIZE_MAX);
	records[1].value = account_copy(accounts, id, &memory, &account);
	rc = memory.failed ? -ENOMEM : records_write_now(work, records, 2);
	row = lock_row(accounts, id);
	if (rc == 0 && slice_equal(records[1].value, slice_of(row->bytes, row->size)))
		list_remove(&row->unsaved);
	pthread_mutex_unlock(&accounts->lock);
	config_memory_fini(&memory);
	return rc;
}

/* False: all rows are saved. */
static bool find_unsaved(struct accounts *accounts, struct account_id *id)
{
	bool found;

	pthread_mutex_lock(&accounts->lock);
	found = !list_empty(&accounts->unsaved);
	if (found)
		*id = container_of(accounts->unsaved.next, struct account_row, unsaved)->id;
	pthread_mutex_unlock(&accounts->lock);
	return found;
}

static int save_some(struct records_work *work)
{
	struct accounts *accounts = container_of(work, struct accounts, saving);
	struct account_id id;
	int rc = 0;

	for (unsigned i = 0; rc == 0 && i < SAVED_A_TICK && find_unsaved(accounts, &id); i++)
		rc = account_save(accounts, work, &id);
	return rc;
}

/* The store reports its own failure, and the next tick tries again. */
static void on_saved(struct records_work *work)
{
	container_of(work, struct accounts, saving)->is_saving = false;
}

/* In a cluster, a row may arrive before its key or server. So one that is missing counts only if it was here before. */
static bool is_orphan(const struct accounts *accounts, struct account_row *row, const struct snapshot *snapshot)
{
	const char *id = row->account.fields[FIELD_KEY_ID];
	const struct key_settings *key = id ? tenant_index_item(snapshot->keys, TENANT_KEY, slice_of_string(id)) : NULL;
	const struct project_settings *project;
	bool is_known = (key || !id) && account_server(snapshot, &row->account, &project);

	row->was_known |= is_known;
	return (key && key->revoked_at_ns) || (!is_known && (row->was_known || !accounts->services->cluster));
}

static bool forget_orphans(struct accounts *accounts, const struct snapshot *snapshot)
{
	bool good = true;

	pthread_mutex_lock(&accounts->lock);
	for (const struct trie_entry *at = trie_first(&accounts->rows); at;) {
		struct account_row *row = at->value;
		const struct account_id id = row->id;

		if (row->account.fields[FIELD_SERVER] && is_orphan(accounts, row, snapshot))
			good &= put(accounts, pack(&id, &(struct account_value){.since_ns = row->account.since_ns + 1}),
				FROM_HERE);
		at = trie_after(&accounts->rows, account_name(&id));
	}
	pthread_mutex_unlock(&accounts->lock);
	return good;
}

void accounts_tick(struct accounts *accounts, struct shard *shard, const struct snapshot *snapshot)
{
	uint64_t generation = accounts_generation(accounts);
	struct account_id id;

	if ((snapshot->keys->id != accounts->swept_keys || generation != accounts->swept_generation) &&
		forget_orphans(accounts, snapshot)) {
		accounts->swept_keys = snapshot->keys->id;
		accounts->swept_generation = generation;
	}
	if (accounts->is_saving || !find_unsaved(accounts, &id))
		return;
	accounts->is_saving = true;
	accounts->saving = (struct records_work){.shard = shard, .work = save_some, .done = on_saved};
	records_work_start(accounts->services->store, &accounts->saving);
}

struct loading {
	struct accounts *accounts;
	unsigned unreadable;
	int result;
};

static bool load_row(void *context, struct slice id, struct slice)
{
	struct loading *loading = context;
	char *value;
	size_t size;
	int rc = records_read_sealed(loading->accounts->services->store, SEALED_OWNER, id, &value, &size);

	if (rc == 0) {
		rc = merge(loading->accounts, id, slice_of(value, size), FROM_STORE) ? 0 : -ENOMEM;
		sealed_free(value, size);
	}
	if (rc == -EBADMSG || rc == -ENOENT)
		loading->unreadable++;
	else
		loading->result = rc;
	return loading->result == 0;
}

int accounts_open(struct services *services, struct log *log)
{
	struct accounts *accounts = services->accounts = calloc(1, sizeof(*accounts));
	struct loading loading = {.accounts = accounts};
	struct log_writer *writer;
	int rc;

	if (!accounts)
		return -ENOMEM;
	accounts->services = services;
	accounts->in_touch = !services->cluster;
	pthread_mutex_init(&accounts->lock, NULL);
	list_init(&accounts->unsaved);
	list_init(&accounts->unpublished);
	rc = records_read(services->store, RECORDS_ACCOUNTS, SLICE_NONE, false, load_row, &loading);
	if (loading.unreadable && log && (writer = log_writer_open(log)))
		log_say(writer, LOG_WARN,
			"some accounts at MCP servers cannot be decrypted; name their key in TOLLGATE_KEK_PREVIOUS",
			NULL, 0);
	if (CONFIG(CLUSTER) && services->cluster)
		account_peers_open(accounts);
	return rc < 0 ? rc : loading.result;
}

void accounts_close(struct accounts *accounts)
{
	if (!accounts)
		return;
	trie_fini(&accounts->rows);
	trie_fini(&accounts->claims);
	pthread_mutex_destroy(&accounts->lock);
	free(accounts);
}
