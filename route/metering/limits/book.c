/* The book of limits: meters and what shards keep for a key, found again by name when a configuration is replaced. */
#include "route/metering/limits/bind.h"

#include "core/heap.h"
#include "core/kconfig.h"
#include "core/text.h"
#include "route/metering/escrow/service.h"
#include "route/metering/money/budget_recovery.h"
#include "route/metering/money/budget_report.h"
#include "route/metering/totals/totals.h"
#include "route/metering/limits/merge.h"
#include "store/recent.h"
#include "store/store.h"

#include <assert.h>
#include <stdlib.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>
#include <xxhash.h>

struct limit_book *limit_book_open(unsigned shard_count)
{
	struct limit_book *book = heap_table(sizeof(*book));

	if (!book)
		return NULL;
	book->shard_count = shard_count;
	list_init(&book->recounts.entries);
	budget_states_init(&book->states);
	bound_sums_init(&book->bound_sums);
	pthread_mutex_init(&book->user_spend.linking, NULL);
	book->recounts.time = (struct limit_time){clock_monotonic_ns(), clock_wall_ns()};
	book->user_seed = book->recounts.time.now_ns * book->recounts.time.wall_ns;
	return book;
}

void limit_book_close(struct limit_book *book)
{
	if (CONFIG(CLUSTER) && book->escrow)
		escrow_service_close(book->escrow);
	if (CONFIG(CLUSTER) && book->totals)
		totals_close(book->totals);
	free(book->addresses);
	free(book->address_debtors);
	trie_fini(&book->entries);
	trie_fini(&book->user_spend.leftovers);
	trie_fini(&book->user_spend.people);
	trie_fini(&book->user_spend.matches);
	trie_fini(&book->user_spend.members);
	trie_fini(&book->user_spend.linked);
	pthread_mutex_destroy(&book->user_spend.linking);
	trie_fini(&book->user_spend.sweep.names);
	tally_clear(&book->places.counts);
	limit_history_fini(&book->history);
	budget_states_fini(&book->states);
	bound_sums_fini(&book->bound_sums);
	limit_accounts_fini(&book->accounts);
	free(book);
}

struct limit_accounts *limit_book_accounts(struct limit_book *book)
{
	return &book->accounts;
}

void limit_book_clear_idle_slots(const struct limit_book *book)
{
	trie_for_each (at, &book->entries) {
		const struct limit_entry *entry = at->value;

		if (entry->budget && entry->budget->kept)
			budget_clear_idle_slot(entry->budget);
		if (entry->balance_kept)
			balance_clear_idle_slot(entry->balance, entry->balance_kept);
	}
}

static struct limit_debtor *make_debtors(unsigned count)
{
	struct limit_debtor *debtors = aligned_alloc(_Alignof(struct limit_debtor), count * sizeof(*debtors));

	if (!debtors)
		return NULL;
	memset(debtors, 0, count * sizeof(*debtors));
	for (unsigned i = 0; i < count; i++) {
		list_init(&debtors[i].link);
		list_init(&debtors[i].owing);
		list_init(&debtors[i].waiting);
	}
	return debtors;
}

/* A request asks for a key, or for a credential; the others are counted with a key. */
static bool asks(enum limit_place place)
{
	return place == LIMIT_KEY || place == LIMIT_CREDENTIAL;
}

static void free_entry(void *value)
{
	struct limit_entry *entry = value;

	free(entry->debtors);
	free(entry->budget);
	free(entry->user.first_team);
	free(entry->user.caller);
	free(entry);
}

static struct limit_entry *make_entry(struct limit_book *book, enum limit_place place, struct slice name, uint64_t hash)
{
	struct limit_entry *entry = calloc(1, sizeof(*entry) + name.size + 1); /* what ends the name is 0 */

	if (!entry)
		return NULL;
	entry->hash = hash;
	memcpy(entry->name, name.data, name.size);
	limit_meter_init(&entry->meter);
	if (asks(place))
		entry->debtors = make_debtors(book->shard_count);
	if (asks(place) && !entry->debtors) {
		free(entry);
		return NULL;
	}
	return trie_put(&book->entries, name, entry, free_entry) ? entry : NULL;
}

/* What was used before the start. A minute's calls are put where they are free again late rather than early. */
static void bring_back(struct limit_meter *meter, const struct recent *recent, uint64_t now_ns, uint64_t wall_ns)
{
	uint64_t minute = wall_ns / LIMIT_MINUTE_NS;

	limit_meter_init(meter);
	limit_day_advance(&meter->rpd, wall_ns);
	if (recent->day == meter->rpd.day)
		meter->rpd.used = recent->day_calls;
	limit_window_advance(&meter->rph.window, now_ns);
	for (uint64_t m = minute - LIMIT_WINDOW_SLOTS; m <= minute; m++) {
		uint64_t end_ns = (m + 1) * LIMIT_MINUTE_NS, age_ns = end_ns < wall_ns ? wall_ns - end_ns : 0;
		uint32_t calls = recent_of_minute(recent, (uint32_t)m);

		if (calls)
			limit_window_debit(&meter->rph.window, now_ns > age_ns ? now_ns - age_ns : 0, calls);
	}
}

void limit_meter_restore(struct limit_meter *meter, const struct store *store, enum limit_place place,
	const char *workspace, const char *id, const struct limit_time *time)
{
	const struct scope_kind *kind = scope_of_limit(place);
	LOCAL_TEXT(memory, NAME_BYTES_MAX);
	struct slice name = scope_counter_name(kind, workspace, id, &memory);
	const struct recent *recent = kind->counter ? store_recent(store, kind->counter, name, SLICE("")) : NULL;
	struct limit_meter stored;

	if (!recent)
		return;
	bring_back(&stored, recent, time->now_ns, time->wall_ns);
	limit_meter_merge(meter, &stored, time);
}

/* Workspace and id, under the place's letter. */
struct slice limit_name(
	char memory[static NAME_BYTES_MAX], enum limit_place place, struct slice workspace, const char *id)
{
	struct text name = text_over(memory, NAME_BYTES_MAX);

	text_char(&name, (char)('0' + (int)place));
	text_add(&name, workspace);
	text_char(&name, '\0');
	text_string(&name, id);
	assert(!name.full); /* names are checked to be far shorter */
	return text_slice(&name);
}

/* NULL: it was never limited. */
struct limit_entry *limit_entry_find(
	const struct limit_book *book, enum limit_place place, const char *workspace, const char *id)
{
	char memory[NAME_BYTES_MAX];

	return trie_get(&book->entries, limit_name(memory, place, slice_of_string(workspace), id));
}

/* Accounts are found by this alone. Clients choose the names of users, and could make XXH3 meet another's. */
bool limit_hash_name(enum limit_place place, struct slice name, uint64_t *hash)
{
	uint8_t digest[WC_SHA256_DIGEST_SIZE];

	if (place != LIMIT_USER) {
		*hash = XXH3_64bits(name.data, name.size);
		return true;
	}
	if (wc_Sha256Hash((const uint8_t *)name.data, (word32)name.size, digest) != 0)
		return false;
	memcpy(hash, digest, sizeof(*hash));
	return true;
}

struct limit_entry *limit_entry_under(struct limit_book *book, const struct store *store, enum limit_place place,
	const char *workspace, const char *id, const struct limit_settings *limits)
{
	char memory[NAME_BYTES_MAX];
	struct limit_entry *entry = limit_entry_find(book, place, workspace, id);
	struct limit_time time;
	struct slice name;
	uint64_t hash;

	if (entry)
		return entry;
	name = limit_name(memory, place, slice_of_string(workspace), id);
	entry = limit_hash_name(place, name, &hash) ? make_entry(book, place, name, hash) : NULL;
	if (!entry)
		return NULL;
	time = (struct limit_time){clock_monotonic_ns(), clock_wall_ns()};
	if (limits)
		limit_history_note_limits(&book->history, hash, limits);
	limit_history_restore(&book->history, hash, &entry->meter, &time);
	if (store)
		limit_meter_restore(&entry->meter, store, place, workspace, id, &time);
	return entry;
}

struct limit_entry *limit_entry_of(struct limit_book *book, const struct store *store, enum limit_place place,
	const char *workspace, const char *id)
{
	return limit_entry_under(book, store, place, workspace, id, NULL);
}

unsigned limit_owner_of_workspace(const struct limit_book *book, const char *workspace)
{
	return (unsigned)(XXH3_64bits(workspace, strlen(workspace)) % book->shard_count);
}

unsigned limit_owner_of_entry(const struct limit_book *book, const struct limit_entry *entry)
{
	if (entry->name[0] == '0' + LIMIT_CREDENTIAL)
		return (unsigned)(entry->hash % book->shard_count);
	return limit_owner_of_workspace(book, entry->name + 1);
}

/* ---- addresses ---- */

/* Kept from then on: an address is not forgotten because a configuration did not limit it for a while. */
bool limit_book_open_addresses(struct limit_book *book)
{
	if (!book->address_debtors)
		book->address_debtors = make_debtors(book->shard_count * LIMIT_ADDRESS_DEBTORS);
	if (!book->addresses)
		book->addresses = calloc(book->shard_count, sizeof(*book->addresses));
	return book->address_debtors && book->addresses;
}

struct limit_debtor *limit_book_address_debtor(const struct limit_book *book, unsigned shard, uint64_t address)
{
	struct limit_debtor *debtor =
		&book->address_debtors[shard * LIMIT_ADDRESS_DEBTORS + (address >> 16) % LIMIT_ADDRESS_DEBTORS];

	if (debtor->address == address)
		return debtor;
	if (debtor->returning || debtor->lease.asked || limit_lease_holds(&debtor->lease) || debtor->telling ||
		debtor->owed.count)
		return NULL;
	list_remove(&debtor->link);
	debtor->address = address;
	debtor->lease = (struct limit_lease){0};
	debtor->learned_output = 0;
	return debtor;
}
