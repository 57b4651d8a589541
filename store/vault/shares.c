/*
 * Chooses what a full workspace loses: a response that was never continued, or else its oldest row. A key within its
 * share loses none.
 *
 * A conversation's first turn looks like an agent's whole history until it is continued. So the keys that hardly ever
 * continue lose first, and a key whose responses are ten times as large keeps them a tenth as long.
 *
 * The shares cover only half of the quota. If they covered all of it, the stale rows of many idle keys would leave a
 * busy key too little room for the conversations that it still needs.
 *
 * The database does not list a workspace's keys, so they are found when it first overflows, and then kept in memory.
 */
#include "store/vault/internal.h"

#include "core/array.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum rows { ALL_ROWS, UNCONTINUED_ROWS, KINDS_OF_ROWS };

enum { UNCONTINUED_A_LINKED_MAX = 64 }; /* in a key that counts as one that continues */

struct candidates {
	enum rows rows;
	bool spares_continuing_keys;
	uint64_t share_bytes;
};

struct key_use {
	char accounts[KINDS_OF_ROWS][ACCOUNT_BYTES];
	uint64_t bytes[KINDS_OF_ROWS];
	uint64_t floor_serials[KINDS_OF_ROWS]; /* It has no older row to lose. */
	uint64_t uncontinued_row_bytes;        /* the mean */
	bool continues;
};

struct workspace_use {
	struct key_use *keys;
	size_t count, capacity;
};

static struct slice workspace_of(const struct vault_entry *entry)
{
	return slice_of(entry->accounts[VAULT_WORKSPACE], ACCOUNT_BYTES);
}

/* Returns 1, 0 if the key has no row to lose, or an error. The row is oldest[0]. */
static int find_oldest(
	struct vault *vault, const char account[static ACCOUNT_BYTES], struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	struct vault_entry of_key = {0};
	struct vault_usage usage;
	int rc = account_read(vault, account, &usage);

	memcpy(of_key.accounts[VAULT_KEY], account, ACCOUNT_BYTES);
	return rc < 0 || !usage.bytes ? rc : entry_oldest_beyond(vault, &of_key, VAULT_KEY, usage.bytes - 1, oldest);
}

/* ---- the keys of a workspace ---- */

static void free_use(void *value)
{
	struct workspace_use *use = value;

	free(use->keys);
	free(use);
}

/* Reads what the entry's key holds into use->keys[index], which may be one past the end. */
static int count_key(struct vault *vault, struct workspace_use *use, size_t index, const struct vault_entry *entry)
{
	struct vault_usage usages[KINDS_OF_ROWS];
	struct key_use *key;

	if (index == use->count) {
		if (!ARRAY_RESERVE(use->keys, use->capacity, use->count + 1))
			return -ENOMEM;
		key = &use->keys[use->count++];
		*key = (struct key_use){.floor_serials = {entry->serial, entry->serial}};
		memcpy(key->accounts[ALL_ROWS], entry->accounts[VAULT_KEY], ACCOUNT_BYTES);
		account_of_uncontinued(entry->accounts[VAULT_KEY], key->accounts[UNCONTINUED_ROWS]);
	}
	key = &use->keys[index];
	for (enum rows rows = 0; rows < KINDS_OF_ROWS; rows++) {
		int rc = account_read(vault, key->accounts[rows], &usages[rows]);

		if (rc < 0)
			return rc;
		key->bytes[rows] = usages[rows].bytes;
	}
	key->uncontinued_row_bytes = usages[UNCONTINUED_ROWS].bytes / MAX(usages[UNCONTINUED_ROWS].rows, 1);
	key->continues = usages[ALL_ROWS].linked_rows * UNCONTINUED_A_LINKED_MAX >= usages[UNCONTINUED_ROWS].rows;
	if (!key->bytes[ALL_ROWS])
		*key = use->keys[--use->count];
	return 0;
}

void shares_recount(struct vault *vault, const struct vault_entry *entry)
{
	struct workspace_use *use = trie_get(&vault->shares, workspace_of(entry));
	size_t index = 0;

	if (!use)
		return;
	while (index < use->count &&
		memcmp(use->keys[index].accounts[ALL_ROWS], entry->accounts[VAULT_KEY], ACCOUNT_BYTES) != 0)
		index++;
	if (count_key(vault, use, index, entry) < 0)
		shares_forget(vault); /* The next eviction reads them again, and reports an error that lasts. */
}

void shares_forget(struct vault *vault)
{
	trie_fini(&vault->shares);
	vault->shares = (struct trie){0};
}

struct loading {
	struct vault *vault;
	struct slice workspace;
	struct workspace_use *use;
};

/* An entry that cannot be decoded may be another workspace's, so it must not stop this one. */
static int load_key(void *context, struct slice account, struct slice)
{
	const struct loading *loading = context;
	struct vault_entry oldest[GROUP_ROWS_MAX];
	int rc;

	if (account.size != ACCOUNT_BYTES || account.data[0] != 1 + VAULT_KEY)
		return 0;
	rc = find_oldest(loading->vault, account.data, oldest);
	if (rc > 0 && slice_equal(workspace_of(oldest), loading->workspace))
		return count_key(loading->vault, loading->use, loading->use->count, oldest);
	return rc == -EIO ? rc : 0;
}

static int find_use(struct vault *vault, struct slice workspace, struct workspace_use **use)
{
	int rc;

	*use = trie_get(&vault->shares, workspace);
	if (*use)
		return 0;
	*use = calloc(1, sizeof(**use));
	if (!*use || !trie_put(&vault->shares, workspace, *use, free_use))
		return -ENOMEM;
	rc = kv_each(vault->kv, KV_COUNTERS, SLICE(""), load_key, &(struct loading){vault, workspace, *use});
	if (rc < 0)
		shares_forget(vault);
	return rc;
}

/* ---- choosing ---- */

/* The first round divides the bytes evenly. Each further one passes on what the small keys leave unused. */
static uint64_t divide(const struct workspace_use *use, uint64_t bytes)
{
	enum { ROUNDS = 3 };
	uint64_t share_bytes = 0;

	for (unsigned round = 0; round < ROUNDS; round++) {
		uint64_t left_bytes = bytes, larger = 0;

		for (size_t i = 0; i < use->count; i++) {
			if (use->keys[i].bytes[ALL_ROWS] > share_bytes)
				larger++;
			else
				left_bytes -= use->keys[i].bytes[ALL_ROWS];
		}
		if (larger)
			share_bytes = left_bytes / larger;
	}
	return share_bytes;
}

static bool may_lose(const struct key_use *key, const struct candidates *of)
{
	return key->bytes[ALL_ROWS] > of->share_bytes && key->bytes[of->rows] &&
	       !(of->spares_continuing_keys && key->continues);
}

/* The key whose floor is the furthest below `serial`, weighted by its rows' size if they are uncontinued; or NULL. */
static struct key_use *find_loser(const struct workspace_use *use, const struct candidates *of, uint64_t serial)
{
	struct key_use *loser = NULL;
	double highest = 0;

	for (struct key_use *key = use->keys; key < use->keys + use->count; key++) {
		double weight = (double)(serial - MIN(serial, key->floor_serials[of->rows]));

		if (of->rows == UNCONTINUED_ROWS)
			weight *= (double)key->uncontinued_row_bytes;
		if (weight > highest && may_lose(key, of)) {
			loser = key;
			highest = weight;
		}
	}
	return loser;
}

/* A floor lags when rows have gone, so it is raised until the loser's is that of a row. */
static int choose_among(struct vault *vault, const struct workspace_use *use, const struct candidates *of,
	const struct vault_entry *newest, struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	struct key_use *key;

	while ((key = find_loser(use, of, newest->serial))) {
		int rc = find_oldest(vault, key->accounts[of->rows], oldest);
		bool found = rc > 0 && slice_equal(workspace_of(oldest), workspace_of(newest));

		if (rc < 0)
			return rc;
		key->floor_serials[of->rows] = found ? oldest->serial : newest->serial;
		if (key == find_loser(use, of, newest->serial))
			return 1;
	}
	return 0;
}

static uint64_t bytes_among(const struct workspace_use *use, const struct candidates *of)
{
	uint64_t bytes = 0;

	for (const struct key_use *key = use->keys; key < use->keys + use->count; key++)
		bytes += may_lose(key, of) ? key->bytes[of->rows] : 0;
	return bytes;
}

static int choose(struct vault *vault, const struct workspace_use *use, const struct vault_entry *newest,
	uint64_t bytes_max, struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	const uint64_t share_bytes = divide(use, bytes_max / 2);
	const struct candidates first[] = {
		{UNCONTINUED_ROWS, true, share_bytes}, {UNCONTINUED_ROWS, false, share_bytes}};
	const struct candidates last = {ALL_ROWS, false, share_bytes};
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < countof(first); i++)
		if (bytes_among(use, &first[i]) > bytes_max / UNCONTINUED_PART)
			rc = choose_among(vault, use, &first[i], newest, oldest);
	return rc == 0 && use->count > 1 ? choose_among(vault, use, &last, newest, oldest) : rc;
}

int shares_oldest_of_key(struct vault *vault, const struct vault_entry *newest, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	struct vault_entry of_key = *newest;
	struct vault_usage usage;
	int rc = account_read(vault, newest->accounts[VAULT_KEY], &usage);

	if (rc < 0 || usage.bytes <= bytes_max)
		return rc;
	account_of_uncontinued(newest->accounts[VAULT_KEY], of_key.accounts[ACCOUNT_UNCONTINUED]);
	rc = entry_oldest_beyond(vault, &of_key, ACCOUNT_UNCONTINUED, bytes_max / UNCONTINUED_PART, oldest);
	return rc != 0 ? MIN(rc, 1) : entry_oldest_beyond(vault, newest, VAULT_KEY, bytes_max, oldest);
}

int shares_oldest_beyond(struct vault *vault, const struct vault_entry *newest, uint64_t bytes_max,
	struct vault_entry oldest[static GROUP_ROWS_MAX])
{
	struct workspace_use *use;
	struct vault_usage usage;
	int rc = account_read(vault, newest->accounts[VAULT_WORKSPACE], &usage);

	if (rc < 0 || usage.bytes <= bytes_max)
		return rc;
	rc = find_use(vault, workspace_of(newest), &use);
	if (rc == 0)
		rc = choose(vault, use, newest, bytes_max, oldest);
	if (rc != 0 && rc != -ENOMEM)
		return rc;
	/* The quota holds even without memory, or if the newest row's own conversation takes over half of it. */
	return entry_oldest_beyond(vault, newest, VAULT_WORKSPACE, bytes_max, oldest);
}
