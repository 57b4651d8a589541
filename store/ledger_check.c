/* The ledger of a closed data directory: rows without a gap whose sums are right, and each workspace's balance. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/text.h"
#include "store/charges.h"
#include "store/commit.h"
#include "store/disk.h"
#include "store/ledger.h"
#include "core/pack.h"

enum { WORKSPACES_MAX = 65536, NAME_BYTES = 200, LINE_BYTES = 512 };

struct account {
	char name[NAME_BYTES];
	size_t name_bytes;
	uint64_t last;
	int64_t credit_nusd, used_nusd;
};

struct ledger {
	struct kv *kv;
	void (*say)(void *context, const char *line);
	void *context;
	struct account *accounts;
	size_t count;
	uint64_t rows, findings;
	struct receipt receipt;
};

__attribute__((format(printf, 2, 3))) static void find(struct ledger *ledger, const char *format, ...)
{
	char line[LINE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	ledger->findings++;
	ledger->say(ledger->context, line);
}

static struct account *account_of(struct ledger *ledger, struct slice name)
{
	struct account *grown;

	for (size_t i = 0; i < ledger->count; i++)
		if (slice_equal(slice_of(ledger->accounts[i].name, ledger->accounts[i].name_bytes), name))
			return &ledger->accounts[i];
	if (name.size > NAME_BYTES || ledger->count == WORKSPACES_MAX)
		return NULL;
	grown = realloc(ledger->accounts, (ledger->count + 1) * sizeof(*grown));
	if (!grown)
		return NULL;
	ledger->accounts = grown;
	grown[ledger->count] = (struct account){.name_bytes = name.size};
	memcpy(grown[ledger->count].name, name.data, name.size);
	return &grown[ledger->count++];
}

static int check_row(void *context, struct slice key, struct slice value)
{
	struct ledger *ledger = context;
	const char *nul = key.size > 9 ? memchr(key.data, 0, key.size) : NULL;
	struct unpacker u = {nul ? nul + 1 : key.data, key.data + key.size, false};
	uint64_t number = unpack_be64(&u);
	struct ledger_row row;
	struct account *account;

	ledger->rows++;
	if (!nul || u.bad || u.at != u.end || !ledger_row_read(value, &row)) {
		find(ledger, "row %" PRIu64 " of the ledger cannot be read", ledger->rows);
		return 0;
	}
	account = account_of(ledger, slice_of(key.data, (size_t)(nul - key.data)));
	if (!account)
		return -ENOMEM;
	if (number != account->last + 1)
		find(ledger, "workspace %.*s: transaction %" PRIu64 " follows %" PRIu64, (int)account->name_bytes,
			account->name, number, account->last);
	account->last = number;
	account->credit_nusd = add_nusd(account->credit_nusd, row.amount_nusd);
	if (account->credit_nusd != row.credit_nusd)
		find(ledger,
			"workspace %.*s: up to transaction %" PRIu64 " it says %" PRId64
			" nano-USD, the rows add up to %" PRId64,
			(int)account->name_bytes, account->name, number, row.credit_nusd, account->credit_nusd);
	return 0;
}

static int add_hosted(void *ledger, const struct receipt *part, bool)
{
	struct account *account = part->hosted ? account_of(ledger, part->workspace) : nullptr;

	if (account)
		account->used_nusd = add_nusd(account->used_nusd, receipt_total_nusd(part));
	return part->hosted && !account ? -ENOMEM : 0;
}

static int add_block(struct ledger *ledger, struct slice value)
{
	struct block_view view;

	if (block_view_open(&view, value) < 0)
		return -EBADMSG;
	for (uint32_t i = 0; i < view.count; i++)
		if (block_read_receipt(&view, i, &ledger->receipt) && charges_each(&ledger->receipt, add_hosted, ledger) < 0)
			return -ENOMEM;
	return 0;
}

/* The running totals outlive the receipts that they add up. */
static int add_total(void *ledger, struct slice workspace, struct slice value)
{
	struct account *account = account_of(ledger, workspace);
	struct counter counter;
	int rc = account ? counters_read_row(value, &counter) : -ENOMEM;

	if (rc == 0)
		account->used_nusd = add_nusd(account->used_nusd, counter.spend_nusd);
	return rc;
}

/* Those of the blocks that the totals lack so far. */
static int add_receipts(struct ledger *ledger)
{
	struct kv_walk *walk = kv_walk_open(ledger->kv, KV_RECEIPTS);
	uint64_t counted;
	int rc = walk ? commit_read_counted(ledger->kv, &counted) : -EIO;

	if (!walk)
		return rc;
	for (block_seek(walk, rc == 0 ? counted + 1 : 0); rc == 0 && kv_walk_valid(walk); kv_walk_next(walk))
		rc = add_block(ledger, kv_walk_value(walk));
	return kv_walk_finish(walk, rc);
}

static void tell(struct ledger *ledger)
{
	char line[LINE_BYTES];

	for (size_t i = 0; i < ledger->count; i++) {
		const struct account *account = &ledger->accounts[i];

		snprintf(line, sizeof(line),
			"workspace %.*s: %" PRIu64 " transactions, %" PRId64 " nano-USD credited, %" PRId64
			" used, balance %" PRId64,
			(int)account->name_bytes, account->name, account->last, account->credit_nusd,
			account->used_nusd, account->credit_nusd - account->used_nusd);
		ledger->say(ledger->context, line);
	}
	snprintf(line, sizeof(line), "%" PRIu64 " transactions of %zu workspaces: %s", ledger->rows, ledger->count,
		ledger->findings ? "not sound" : "sound");
	ledger->say(ledger->context, line);
}

int ledger_check(const char *data_dir, void (*say)(void *context, const char *line), void *context)
{
	static const char hosted[] = {COUNTER_HOSTED, 0};
	struct ledger ledger = {.say = say, .context = context};
	char path[4096], why[LINE_BYTES];
	struct disk_lock *lock = NULL;
	int rc = disk_lock(&lock, data_dir, false, why, sizeof(why));

	if (rc < 0)
		goto out;
	snprintf(path, sizeof(path), "%s/db", data_dir);
	rc = kv_open(&ledger.kv, path, true, why, sizeof(why));
	if (rc == 0)
		rc = commit_check_schema(ledger.kv, why, sizeof(why));
	if (rc < 0)
		goto out;
	snprintf(why, sizeof(why), "the database cannot be read to its end");
	rc = kv_each(ledger.kv, KV_RECORDS, SLICE("l"), check_row, &ledger);
	if (rc == 0)
		rc = kv_each(ledger.kv, KV_COUNTERS, slice_of(hosted, sizeof(hosted)), add_total, &ledger);
	if (rc == 0)
		rc = add_receipts(&ledger);
	if (rc == 0)
		tell(&ledger);
out:
	if (rc < 0)
		say(context, why);
	if (ledger.kv)
		kv_close(ledger.kv);
	if (lock)
		disk_unlock(lock);
	free(ledger.accounts);
	return rc < 0 ? rc : ledger.findings > 0;
}
