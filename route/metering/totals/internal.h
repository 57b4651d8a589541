/*
 * What the files of this folder share. All of it belongs to the cluster's thread, unless it says otherwise.
 *
 * The records are durable and never expire. Their id is a kind (u8), and for a day's totals that day (u32).
 *
 *   NODE        its name as a string; restored_from (u64); born_ms, unsent_since_s and unsent_until_s as varints;
 *               store_id (u64); a byte that is 1 until restored_from is final. 0.3.0 writes neither of these two.
 *   BASE        a day's totals
 *   CHANGES     the rows that differ from a BASE. It counts only beside the one that it names by its receipts.
 *   INHERITED   what a restored store held of its first day, before it served
 */
#ifndef ROUTE_METERING_TOTALS_INTERNAL_H
#define ROUTE_METERING_TOTALS_INTERNAL_H

#include "core/clock.h"
#include "core/trie.h"
#include "route/cluster/cluster.h"
#include "route/metering/totals/day_totals.h"
#include "route/metering/totals/totals.h"

#include <pthread.h>
#include <sys/param.h>

/* These numbers are part of the wire format. */
enum totals_kind { TOTALS_NODE, TOTALS_BASE, TOTALS_CHANGES, TOTALS_INHERITED };

enum { TOTALS_ID_BYTES = 5, DAY_S = 86400 };

struct node_record { /* zeroed: the node has written none */
	char name[GOSSIP_NAME_BYTES];
	uint64_t restored_from, store_id, born_ms;
	uint64_t unsent_since_s, unsent_until_s; /* calls of that time may be missing in its daily totals; 0: none is */
	uint64_t seeks_origin;                   /* a bool without padding, since records are compared as bytes */
};

/* A node that has published totals, however long ago. */
struct totals_node {
	uint64_t id;
	struct node_record is;
	uint32_t first_day, end_day; /* of its daily totals */
	uint64_t absent_until_ns;    /* budgets count its daily totals until then */
	struct trie windows;         /* budgets.c: its sums, by the window's kind and first day */
};

static inline uint64_t totals_born_day(const struct totals_node *node)
{
	return node->is.born_ms / 1000 / DAY_S;
}

struct listed_day {
	uint32_t day;
	uint64_t receipts;
};

/* The state of publish.c. While `working`, the store's reader owns `days`, `memory`, `day_totals` and `result`. */
struct publisher {
	struct store_work work;
	bool speaks, working, stopping;
	bool looked;            /* a round has begun since the start */
	bool has_published_all; /* a round has got through all days since the start */
	bool inherits;          /* this is the first round of a restored store */
	bool published;         /* this round has found new calls */
	bool rolled_back;       /* the store lacks receipts that its daily totals have, so they stay as they are */
	uint64_t started_ns, due_ns, first_receipts, seen_receipts, node_seq;
	struct listed_day *days; /* those that the round has yet to look at, the oldest first */
	size_t day_count, day_capacity;
	size_t kept_bytes, sent_bytes; /* of the newer days; in this round */
	size_t changes_bytes;          /* sent since the last BASE */
	uint32_t dimensions;
	char *memory;
	struct day_totals day_totals;
	int result;
};

struct totals {
	struct cluster *cluster;
	struct store *store;
	struct totals_node *nodes; /* this node first */
	size_t node_count, node_capacity;
	struct publisher publisher;
	pthread_mutex_t lock; /* guards `budgets` */
	struct trie budgets;  /* each one's row, by its name in the escrow */
};

/* nodes.c */
struct slice totals_id(enum totals_kind kind, uint32_t day, char bytes[static TOTALS_ID_BYTES]);
void totals_pack_node(const struct node_record *node, struct packer *writer);
/* Reads a node's totals of a day, as a base and the changes since. They are valid until gossip next changes. */
void totals_of_day(
	struct totals *totals, uint64_t node, uint32_t day, struct day_totals *base, struct day_totals *changes);
bool totals_node_day(struct totals *totals, const struct totals_node *node, uint32_t day, struct node_day *node_day);
struct node_day totals_inherited_day(struct totals *totals, const struct totals_node *restored_node, uint32_t day);
const struct totals_node *totals_restored_node(const struct totals *totals, const struct totals_node *node);
void totals_forget_sums(struct totals *totals);

/*
 * origin.c: decides which node this store was restored from. Call it once this node's daily totals are written. True:
 * cluster_restored_from() has just become final.
 */
bool totals_settle_origin(struct totals *totals);

/* publish.c */
void totals_publish_start(void *totals);
void totals_note_rollback(struct totals *totals);
void totals_publish_tick(struct totals *totals);
bool totals_publish_stop(void *totals, enum cluster_stop why);

/* budgets.c */
void totals_follow_members(struct totals *totals);

#endif
