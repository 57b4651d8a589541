/*
 * A node reports its earlier spend to a new budget when it learns of it. An absent node cannot, so its daily totals do:
 * they count in each account to which it has never reported, or not since the budget was removed.
 */
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/formats.h"
#include "route/metering/totals/internal.h"
#include "store/search/edges.h"

#include <stdlib.h>

enum { WINDOW_DAYS_MAX = 33 };    /* a month, and the days for which its account stays open */
#define REPORT_NS (10 * NS_PER_S) /* a node that has returned gets this long for its reports */

struct budget_row {
	size_t size;
	char name[]; /* as in struct edge_row */
};

bool totals_name_budget(struct totals *totals, uint64_t budget, enum counter_dimension dimension, struct slice name)
{
	struct budget_row *row = malloc(sizeof(*row) + 1 + name.size);
	bool done;

	if (!row)
		return false;
	row->size = 1 + name.size;
	row->name[0] = (char)dimension;
	memcpy(row->name + 1, name.data, name.size);
	pthread_mutex_lock(&totals->lock);
	done = trie_put(&totals->budgets, slice_of(&budget, sizeof(budget)), row, free);
	pthread_mutex_unlock(&totals->lock);
	return done;
}

static uint64_t now_ns(struct totals *totals)
{
	return shard_now_ns(cluster_thread(totals->cluster));
}

void totals_follow_members(struct totals *totals)
{
	uint64_t today = shard_wall_ns(cluster_thread(totals->cluster)) / NS_PER_DAY;

	for (struct totals_node *node = totals->nodes + 1; node < totals->nodes + totals->node_count; node++) {
		const struct gossip_member *member = gossip_member(cluster_gossip(totals->cluster), node->id);

		if (!member || member->state != GOSSIP_ALIVE || member->draining)
			node->absent_until_ns = now_ns(totals) + REPORT_NS;
		if (now_ns(totals) >= node->absent_until_ns || node->end_day + WINDOW_DAYS_MAX < today)
			trie_fini(&node->windows);
	}
}

/* False: the node has no row of the account. */
static bool read_row(struct totals *totals, uint64_t node, struct escrow_id account, struct escrow_row *row)
{
	const struct gossip_record *record =
		gossip_get(cluster_gossip(totals->cluster), RECORD_CLASS_RIGHTS, ESCROW_ID(&account), node);
	struct unpacker entries;

	return record && escrow_row_read(record->value, row, &entries);
}

/*
 * Whether a node has told the escrow of its spend in this window or the one before. In a time zone, a UTC day also has
 * calls of the window before. A node that knew the budget then has reported all, unless its last row has no limit: the
 * budget was removed, and it has told nothing since.
 */
static bool has_reported(struct totals *totals, uint64_t node, struct escrow_id account)
{
	struct escrow_row row;

	for (unsigned age = 0; age < 2; age++) {
		if (read_row(totals, node, account, &row) && (!row.limit || row.charged || row.inherited))
			return row.limit > 0;
		account.first_day = budget_first_day((enum budget_window)account.kind, account.first_day - 1);
	}
	return false;
}

/* Returns the part of a node's spend that its row covers. */
static int64_t covered_nusd(struct totals *totals, uint64_t node, const struct escrow_id *account)
{
	struct escrow_row row;

	return read_row(totals, node, *account, &row) ? escrow_max(row.spent, row.charged - row.released) : 0;
}

/* ---- a node's sums over a window, which are kept until its daily totals change ---- */

struct window_sum {
	struct edges *sums;
	enum counter_dimension dimension;
};

static int add_row(void *context, struct slice name, const struct counter *counter)
{
	const struct window_sum *sum = context;

	return edges_add(sum->sums, sum->dimension, SLICE(""), (struct slice[]){name, {0}}, counter);
}

static void close_sums(void *sums)
{
	edges_close(sums);
}

/*
 * Returns a node's totals over a window. What a node has inherited is left out if its origin has reported it. NULL: out
 * of memory.
 */
static const struct edges *sums_of(
	struct totals *totals, struct totals_node *node, const struct escrow_id *account, uint8_t dimension)
{
	bool only_own = node->is.restored_from && has_reported(totals, node->is.restored_from, *account);
	const uint32_t window[] = {account->first_day, account->kind, dimension, only_own};
	struct window_sum sum = {trie_get(&node->windows, slice_of(window, sizeof(window))), dimension};
	struct node_day node_day;
	int rc = 0;

	if (sum.sums)
		return sum.sums;
	sum.sums = calloc(1, sizeof(*sum.sums));
	if (!sum.sums)
		return NULL;
	for (uint32_t day = account->first_day; rc == 0 && day < escrow_end_day(account); day++) {
		if (!totals_node_day(totals, node, day, &node_day))
			continue;
		if (only_own && !node_day.counted_changes.receipts) {
			struct node_day inherited = totals_inherited_day(totals, node, day);

			node_day.counted_base = inherited.base;
			node_day.counted_changes = inherited.changes;
		}
		rc = node_day_each(&node_day, dimension, add_row, &sum);
	}
	if (rc < 0) {
		edges_close(sum.sums);
		return NULL;
	}
	edges_sort(sum.sums);
	return trie_put(&node->windows, slice_of(window, sizeof(window)), sum.sums, close_sums) ? sum.sums : NULL;
}

/* Returns the dimension and then the name of the row that the account counts. Empty: there is none. */
static struct slice row_of(struct totals *totals, const struct escrow_id *account, struct packer name)
{
	const struct budget_row *row;

	pthread_mutex_lock(&totals->lock);
	row = trie_get(&totals->budgets, slice_of(&account->name, sizeof(account->name)));
	if (row)
		pack_bytes(&name, row->name, row->size);
	pthread_mutex_unlock(&totals->lock);
	return packed(&name);
}

static int64_t spend_nusd(struct totals *totals, struct totals_node *node, const struct escrow_id *account)
{
	char memory[1 + COUNTER_KEY_BYTES_MAX];
	struct slice name = row_of(totals, account, (struct packer)PACKER(memory));
	const struct edges *sums;
	size_t at;

	sums = name.size ? sums_of(totals, node, account, (uint8_t)memory[0]) : NULL;
	if (!sums)
		return 0;
	at = edges_find(sums, name);
	return at < sums->count && slice_equal(sums->rows[at].name, name) ? sums->rows[at].sum.spend_nusd : 0;
}

int64_t totals_unreported_nusd(struct totals *totals, const struct escrow_id *account)
{
	int64_t nusd = 0;

	for (struct totals_node *node = totals->nodes + 1; node < totals->nodes + totals->node_count; node++)
		if (account->kind < ESCROW_BALANCE && node->end_day > account->first_day &&
			now_ns(totals) < node->absent_until_ns && !has_reported(totals, node->id, *account))
			nusd = escrow_add(nusd, escrow_add(spend_nusd(totals, node, account),
							-covered_nusd(totals, node->id, account)));
	return nusd;
}

/* ---- what a restored store has inherited ---- */

struct row_sum {
	struct slice name;
	int64_t nusd;
};

static int add_named_row(void *context, struct slice name, const struct counter *counter)
{
	struct row_sum *sum = context;

	sum->nusd += slice_equal(name, sum->name) ? counter->spend_nusd : 0;
	return 0;
}

int64_t totals_inherited_nusd(struct totals *totals, const struct escrow_id *account)
{
	char memory[1 + COUNTER_KEY_BYTES_MAX];
	struct slice row = row_of(totals, account, (struct packer)PACKER(memory));
	struct row_sum sum = {0};

	if (!row.size || account->kind >= ESCROW_BALANCE || !totals->publisher.has_published_all)
		return -1;
	sum.name = slice_after(row, 1);
	for (uint32_t day = account->first_day; day < escrow_end_day(account); day++) {
		struct node_day node_day = totals_inherited_day(totals, totals->nodes, day);

		if (node_day.changes.lacking >> memory[0] & 1)
			return -1;
		node_day_each(&node_day, (enum counter_dimension)memory[0], add_named_row, &sum);
	}
	return sum.nusd;
}
