/* See announce.h. */
#include "core/seeded_hash.h"
#include "route/metering/escrow/internal.h"

#include <assert.h>

/* The borrower is kept waiting meanwhile, and any majority will do. So a far voter gets time to answer. */
#define REPEAT_NS (100 * NS_PER_MS)

/* ---- the vector of ceilings ---- */

/*
 * Returns where a holder's announced ceiling is kept. This node's own ceiling lies outside its holder, since it knows
 * that nothing above `minted` is out.
 */
static int64_t *announced_by(struct escrow_account *account, struct escrow_holder *holder)
{
	return holder == &account->own ? &account->announcement.ceiling : &holder->ceiling;
}

/*
 * Returns the most that a holder may have minted. Mints from before takeover was in force were never announced, and
 * count too.
 */
static int64_t ceiling_of(struct escrow_account *account, struct escrow_holder *holder)
{
	return escrow_max(*announced_by(account, holder), escrow_settled_ceiling(&holder->row));
}

static bool merge_ceiling(struct escrow_account *account, uint64_t node, int64_t ceiling)
{
	struct escrow_holder *holder = escrow_holder_of(account, node);

	if (holder)
		*announced_by(account, holder) = escrow_max(*announced_by(account, holder), ceiling);
	return holder != NULL;
}

/*
 * Returns a hash of all holders' ceilings. Never 0. It is part of the protocol, and does not depend on the order of the
 * holders.
 */
static uint64_t digest_of(struct escrow_account *account)
{
	uint64_t digest = 0;

	FOR_EACH_HOLDER (holder, account) {
		uint8_t bytes[sizeof(uint64_t)];
		struct packer writer = PACKER(bytes);
		int64_t ceiling = ceiling_of(account, holder);

		pack_u64(&writer, (uint64_t)ceiling);
		digest += ceiling ? seeded_hash(holder->node, packed(&writer)) : 0;
	}
	return digest ? digest : 1;
}

static void send_vector(struct escrow_account *account, uint64_t node)
{
	FOR_EACH_HOLDER (holder, account) {
		struct escrow_message message = {
			.type = ESCROW_ANNOUNCE, .node = holder->node, .ceiling = ceiling_of(account, holder)};

		if (message.ceiling)
			escrow_tell(account, node, &message);
	}
}

bool escrow_merge_ceilings(struct escrow_account *account, struct slice ceilings)
{
	struct unpacker reader = unpacker_over(ceilings);
	struct escrow_ceiling ceiling;

	while (escrow_ceiling_code(codec_reading(&reader), &ceiling))
		if (!merge_ceiling(account, ceiling.node, ceiling.amount))
			return false;
	return true;
}

size_t escrow_write_ceilings(struct escrow_account *account, struct packer *writer)
{
	size_t count = 0;

	FOR_EACH_HOLDER (holder, account) {
		struct escrow_ceiling ceiling = {holder->node, *announced_by(account, holder)};

		if (ceiling.amount <= escrow_settled_ceiling(&holder->row))
			continue;
		count++;
		if (writer)
			escrow_ceiling_code(codec_writing(writer), &ceiling);
	}
	return count;
}

/* ---- a voter ---- */

/*
 * Stores an announced ceiling, and confirms it once that is durable. The row is written even if the vector came from
 * other records, since that syncs them too.
 */
void escrow_on_announce(
	struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	uint64_t digest;

	if (!merge_ceiling(account, message->node, message->ceiling))
		return;
	digest = digest_of(account);
	account->dirty |= digest != account->announcement.stored;
	account->announcement.stored = digest;
	if (!message->number)
		return;
	if (digest != message->number)
		send_vector(account, from->node);
	escrow_tell_durably(account, from->node, &(struct escrow_message){.type = ESCROW_WITNESS, .number = digest});
}

/* ---- the home ---- */

/*
 * Whether the voter has confirmed the present announcement. The home is its own witness without a sync: a mint is
 * durable before it is used, and its row has the vector.
 */
static bool has_witnessed(const struct escrow_account *account, uint64_t voter)
{
	FOR_EACH_HOLDER (holder, account)
		if (holder->node == voter)
			return holder == &account->own || holder->witnessed == account->announcement.digest;
	return false;
}

static void count_witnesses(struct escrow_account *account)
{
	const struct majority_voters *voters = majority_voters(account->escrow->host.majority);
	unsigned witnesses = 0;

	for (unsigned i = 0; i < voters->count; i++)
		witnesses += has_witnessed(account, voters->ids[i]);
	if (witnesses <= voters->count / 2)
		return;
	assert(account->announcement.agreed <= account->announcement.proposed);
	assert(account->announcement.proposed <= account->announcement.ceiling);
	account->announcement.agreed = account->announcement.proposed;
	account->announcement.digest = 0;
}

void escrow_on_witness(struct escrow_account *account, struct escrow_holder *from, const struct escrow_message *message)
{
	/* A node without its lease may be counting voters that have been changed since. */
	if (!account->announcement.digest || !majority_leased(account->escrow->host.majority))
		return;
	if (message->number != account->announcement.digest) {
		send_vector(account, from->node);
		return;
	}
	from->witnessed = message->number;
	count_witnesses(account);
}

int64_t escrow_mintable(struct escrow_account *account, struct escrow_ask *ask, int64_t amount)
{
	int64_t agreed = account->announcement.agreed - escrow_settled_ceiling(&account->own.row);

	if (!escrow_has_voters(account->escrow))
		return amount;
	if (agreed >= ask->least)
		return escrow_min(amount, agreed);
	ask->unannounced = amount;
	return 0;
}

bool escrow_awaits_voters(const struct escrow_account *account, const struct escrow_holder *borrower)
{
	const struct escrow *escrow = account->escrow;

	if (escrow_is_home(escrow, account->workspace) && !escrow_may_mint(escrow, account->workspace))
		return !escrow_is_cut_off(escrow);
	return borrower->ask.number && borrower->ask.unannounced;
}

static void withdraw(struct escrow_account *account)
{
	int64_t unused = account->announcement.ceiling - escrow_settled_ceiling(&account->own.row);

	account->announcement.digest = 0;
	if (unused <= 0)
		return;
	account->own.row.withdrawn += unused;
	account->dirty = true;
}

static void ask_voters(struct escrow_account *account)
{
	const struct majority_voters *voters = majority_voters(account->escrow->host.majority);
	struct escrow_message message = {.type = ESCROW_ANNOUNCE,
		.number = account->announcement.digest,
		.node = account->own.node,
		.ceiling = account->announcement.proposed};

	account->announcement.sent_ns = account->escrow->now_ns;
	for (unsigned i = 0; i < voters->count; i++)
		if (!has_witnessed(account, voters->ids[i]))
			escrow_tell(account, voters->ids[i], &message);
}

/*
 * Asks the voters to confirm the ceiling that the waiting BORROWs need. Later BORROWs wait for the next announcement,
 * so that they cannot keep this one from ending.
 */
void escrow_announce(struct escrow_account *account)
{
	struct escrow_announcement *announcement = &account->announcement;
	int64_t wanted = 0;

	FOR_EACH_HOLDER (holder, account)
		wanted = escrow_add(wanted, holder->ask.number ? holder->ask.unannounced : 0);
	if (!wanted) {
		withdraw(account);
		return;
	}
	if (!announcement->digest)
		announcement->ceiling = escrow_max(
			announcement->ceiling, escrow_add(escrow_settled_ceiling(&account->own.row), wanted));
	if (announcement->digest != digest_of(account)) {
		announcement->digest = digest_of(account);
		announcement->proposed = announcement->ceiling;
		ask_voters(account);
	} else if (account->escrow->now_ns - announcement->sent_ns >= REPEAT_NS) {
		ask_voters(account);
		if (majority_leased(account->escrow->host.majority)) /* a silent voter may have been removed */
			count_witnesses(account);
	}
}
