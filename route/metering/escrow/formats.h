/* The escrow's records and messages as bytes. Readers ignore what follows their last field, so a format can grow. */
#ifndef ROUTE_METERING_ESCROW_FORMATS_H
#define ROUTE_METERING_ESCROW_FORMATS_H

#include "core/codec.h"
#include "route/metering/escrow/escrow.h"

/* A few amounts can be added without a check. */
#define ESCROW_AMOUNT_MAX (INT64_C(1) << 60)

enum {
	ESCROW_ID_BYTES = 13,
	ESCROW_ROW_BYTES_MAX = 196, /* without its entries and ceilings */
	ESCROW_ENTRY_BYTES_MAX = 38,
	ESCROW_CEILING_BYTES_MAX = 18,
	ESCROW_SCOPE_ID_BYTES_MAX = 300,
	ESCROW_MESSAGE_BYTES_MAX = 440,
	ESCROW_WINDOWS_MAX = 12, /* windows that are open or just over, identified by their last day */
	ESCROW_HOME_BYTES_MAX = 120 + ESCROW_WINDOWS_MAX * 15,
};

/* RIGHTS: one node's part of one account. All but `limit` only grow, so copies merge by their maximum. */
struct escrow_row {
	uint64_t workspace;
	int64_t limit;
	int64_t minted, burnt;
	int64_t received;          /* the sum of the loans that the node has heard of */
	int64_t charged, released; /* the difference is its block: all that it may have spent */
	int64_t spent, lost;       /* `lost` is a part of `spent` */
	int64_t inherited;         /* what its meter counts of another node's spend, after a restore */
	uint8_t told;              /* enum budget_mark */
	uint64_t entry_count;
	/* The lowest limit at which each mark alerts again; 0: never. Written after the entries, if `told` is set. */
	int64_t next_alert[BUDGET_MARKS];
	/* These come last, and only if one of them is not 0. See announce.h. */
	int64_t withdrawn;
	int64_t announced; /* the part of `minted` that the voters knew of. The record has the rest, which is shorter.
			    */
	uint64_t ceiling_count;
	struct slice ceilings; /* set by the reader, and points into the record */
	/* After the ceilings, and only after a restore: the node whose receipts are inherited, and their sum. */
	uint64_t ancestor;
	int64_t ancestor_used;
};

/* The most that a node may have minted or withdrawn. */
struct escrow_ceiling {
	uint64_t node;
	int64_t amount;
};

/* Entries follow a row: what its writer says about another node, or about itself as a borrower. */
struct escrow_entry {
	uint64_t node;
	int64_t lent;      /* the total lent to the node */
	int64_t borrowed;  /* the total borrowed from the node, whose own record may be lost */
	int64_t forfeited; /* the node's rights are void while its row has this version; 0: never */
};

/* HOME: the newest term that the writer knew. */
struct escrow_term {
	uint64_t generation, since_ms, owner, holder;
	uint64_t owner_generation; /* the generation in which the owner last changed */
	bool accepted;
	uint64_t lost;       /* a home that was declared lost, */
	uint32_t frozen_day; /* and the last day on which it may have begun a window; 0: none */
	unsigned count;
	struct {
		uint32_t end_day;
		uint64_t amount;      /* modulo 2^64 */
	} minted[ESCROW_WINDOWS_MAX]; /* by all earlier homes, in all accounts; if guarded, only unannounced */
	/* These come last, and only if one of them is not 0. See takeover.c. */
	bool guarded;
	uint64_t epoch, taken_over_ms;
	bool frozen_ahead; /* the day after frozen_day had begun in some time zone, and none was known to be in use */
};

enum escrow_flag {
	ESCROW_FROM_PEER = 1,  /* BORROW, LEND: out of the lender's own rights */
	ESCROW_AHEAD = 2,      /* BORROW: no call waits, so nothing is recalled for it */
	ESCROW_DENIED = 4,     /* LEND */
	ESCROW_INCOMPLETE = 8, /* LEND: a holder could not be asked */
	ESCROW_FOR_GOOD = 16,  /* MOVE: the owner changes too */
	ESCROW_THAW = 32,      /* MOVE */
};

struct escrow_message {
	enum escrow_message_type type;
	struct escrow_id id;
	uint64_t workspace;
	/*
	 * Of a BORROW or RECALL, which its answer repeats. MOVE: the generation. ALERT: the place. ANNOUNCE and
	 * WITNESS: the digest of the sender's ceilings, or 0 if no WITNESS is wanted.
	 */
	uint64_t number;
	uint8_t flags; /* ALERT: the mark */
	int64_t lent;  /* the lender's total to the borrower, as the sender knows it. RETURN: to all borrowers. */
	int64_t limit, need, least, spare, burnt, released, spent, reserved, lost, ceiling;
	uint64_t node; /* MOVE, ANNOUNCE */
	struct slice scope_id;
};

uint32_t escrow_end_day(const struct escrow_id *id); /* the first day after the window; UINT32_MAX: it has no end */

struct slice escrow_id_write(struct escrow_id id, uint8_t bytes[static ESCROW_ID_BYTES]);
#define ESCROW_ID(id) escrow_id_write(*(id), (uint8_t[ESCROW_ID_BYTES]){0}) /* valid until the block ends */
void escrow_row_write(struct packer *writer, struct escrow_row *row);
void escrow_home_write(struct packer *writer, uint64_t consent, struct escrow_term term);
void escrow_message_write(struct packer *writer, struct escrow_message message);

/* These return false after a reader's last one. Ceilings come after the row's end. */
bool escrow_entry_code(struct codec codec, struct escrow_entry *entry);
bool escrow_ceiling_code(struct codec codec, struct escrow_ceiling *ceiling);

/* These decode and encode ids and records. A reader returns false if the bytes are malformed. */
bool escrow_id_read(struct slice bytes, struct escrow_id *id);
void escrow_row_write_ancestor(struct packer *writer, const struct escrow_row *row); /* after the ceilings */
void escrow_row_write_end(struct packer *writer, const struct escrow_row *row);      /* after its entries */
bool escrow_row_read(struct slice value, struct escrow_row *row, struct unpacker *entries);
bool escrow_home_read(struct slice value, uint64_t *consent, struct escrow_term *term);
bool escrow_message_read(uint8_t type, struct slice body, struct escrow_message *message);

/* A writer clamps an amount between 0 and ESCROW_AMOUNT_MAX, and a reader fails beyond that. */
void pack_amount(struct packer *writer, int64_t amount);
int64_t unpack_amount(struct unpacker *reader);

static inline int64_t escrow_min(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static inline int64_t escrow_max(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* Returns a + b, clamped between 0 and ESCROW_AMOUNT_MAX. */
static inline int64_t escrow_add(int64_t a, int64_t b)
{
	return escrow_max(0, escrow_min(add_nusd(a, b), ESCROW_AMOUNT_MAX));
}

/* Returns how much of its writer's announced ceiling a row has minted or withdrawn. */
static inline int64_t escrow_settled_ceiling(const struct escrow_row *row)
{
	return escrow_add(row->minted, row->withdrawn);
}

#endif
