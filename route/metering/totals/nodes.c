/* The nodes that have published totals, and what their records say. */
#include "core/array.h"
#include "route/cluster/record_classes.h"
#include "route/metering/totals/internal.h"

#include <stdlib.h>

struct slice totals_id(enum totals_kind kind, uint32_t day, char bytes[static TOTALS_ID_BYTES])
{
	struct packer writer = packer_over(bytes, TOTALS_ID_BYTES);

	pack_u8(&writer, (uint8_t)kind);
	if (kind != TOTALS_NODE)
		pack_u32(&writer, day);
	return packed(&writer);
}

void totals_pack_node(const struct node_record *node, struct packer *writer)
{
	pack_string(writer, slice_of_string(node->name));
	pack_u64(writer, node->restored_from);
	pack_varint(writer, node->born_ms);
	pack_varint(writer, node->unsent_since_s);
	pack_varint(writer, node->unsent_until_s);
	pack_u64(writer, node->store_id);
	pack_u8(writer, (uint8_t)node->seeks_origin);
}

static void read_node(struct slice value, struct node_record *node)
{
	struct unpacker reader = unpacker_over(value);
	struct slice name = unpack_string(&reader);
	struct node_record read = {.restored_from = unpack_u64(&reader)};

	read.born_ms = unpack_varint(&reader);
	read.unsent_since_s = unpack_varint(&reader);
	read.unsent_until_s = unpack_varint(&reader);
	read.store_id = unpack_has_more(&reader) ? unpack_u64(&reader) : 0;
	read.seeks_origin = unpack_has_more(&reader) && unpack_u8(&reader);
	if (reader.bad || name.size >= sizeof(read.name))
		return;
	memcpy(read.name, name.data, name.size);
	*node = read;
}

/* Finds or adds the node with that id. NULL: out of memory. */
static struct totals_node *node_of(struct totals *totals, uint64_t id)
{
	for (size_t i = 0; i < totals->node_count; i++)
		if (totals->nodes[i].id == id)
			return &totals->nodes[i];
	if (!ARRAY_RESERVE(totals->nodes, totals->node_capacity, totals->node_count + 1))
		return NULL;
	totals->nodes[totals->node_count] = (struct totals_node){.id = id, .first_day = UINT32_MAX};
	return &totals->nodes[totals->node_count++];
}

void totals_forget_sums(struct totals *totals)
{
	for (size_t i = 0; i < totals->node_count; i++)
		trie_fini(&totals->nodes[i].windows);
}

/*
 * Notes a node's new record, and drops the sums that it outdates. What a restored store has inherited comes off the
 * part of another node, whose sums then change too.
 */
static void on_record(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct totals *totals = context;
	struct totals_node *node = node_of(totals, record->origin);
	struct unpacker id = unpacker_over(record->id);
	uint8_t kind = unpack_u8(&id);
	uint32_t day = unpack_u32(&id);
	bool may_be_inherited = false;

	assert_on_shard(cluster_thread(totals->cluster));
	/* A record is synced before it is sent, so no crash loses one that a peer can bring back. */
	if (node == totals->nodes && cluster_speaks(totals->cluster))
		totals_note_rollback(totals);
	if (node && kind == TOTALS_NODE) {
		uint64_t restored_from = node->is.restored_from;

		read_node(record->value, &node->is);
		if (node->is.restored_from != restored_from)
			totals_forget_sums(totals);
	} else if (node && !id.bad && day <= UINT16_MAX) {
		node->first_day = MIN(node->first_day, day);
		node->end_day = MAX(node->end_day, day + 1);
		trie_fini(&node->windows);
		may_be_inherited = kind == TOTALS_INHERITED || day < totals_born_day(node);
	}
	if (may_be_inherited && node->is.restored_from)
		totals_forget_sums(totals);
}

static struct day_totals day_totals_of(struct totals *totals, uint64_t node, enum totals_kind kind, uint32_t day)
{
	char id[TOTALS_ID_BYTES];
	const struct gossip_record *record =
		gossip_get(cluster_gossip(totals->cluster), RECORD_CLASS_TOTALS, totals_id(kind, day, id), node);

	return record ? day_totals_read(record->value) : (struct day_totals){0};
}

/*
 * Reads a node's two records of a day. Without changes, `changes` has the base's figures and no rows. So it always has
 * the latest figures.
 */
void totals_of_day(
	struct totals *totals, uint64_t node, uint32_t day, struct day_totals *base, struct day_totals *changes)
{
	*base = day_totals_of(totals, node, TOTALS_BASE, day);
	*changes = day_totals_of(totals, node, TOTALS_CHANGES, day);
	if (!base->receipts || changes->base_receipts != base->receipts)
		*changes =
			(struct day_totals){.receipts = base->receipts, .end_s = base->end_s, .lacking = base->lacking};
}

/*
 * Whether `a` was born after `b`, or else has the higher id. Copies that are started together can be born in the same
 * millisecond.
 */
static bool is_later(const struct totals_node *a, const struct totals_node *b)
{
	return a->is.born_ms != b->is.born_ms ? a->is.born_ms > b->is.born_ms : a->id > b->id;
}

/*
 * Returns the node whose inherited calls `node` must leave out, or NULL: the latest node restored from it, or itself if
 * its own backup was restored again. Only the latest restored node counts a backup's calls.
 */
const struct totals_node *totals_restored_node(const struct totals *totals, const struct totals_node *node)
{
	const struct totals_node *restored_node = NULL;
	bool has_later_twin = false;

	for (const struct totals_node *at = totals->nodes; at < totals->nodes + totals->node_count; at++) {
		if (at->is.restored_from == node->id && (!restored_node || is_later(at, restored_node)))
			restored_node = at;
		has_later_twin |= at->is.restored_from == node->is.restored_from && is_later(at, node);
	}
	return !restored_node && has_later_twin && node->is.restored_from ? node : restored_node;
}

bool totals_have_shared_receipts(const struct totals *totals)
{
	for (const struct totals_node *at = totals->nodes; at < totals->nodes + totals->node_count; at++) {
		const struct gossip_member *member = gossip_member(cluster_gossip(totals->cluster), at->id);

		if (member && gossip_is_live(member) && totals_restored_node(totals, at))
			return true;
	}
	return false;
}

/*
 * Reads what a restored node has inherited of a day. Before its first day, all that a restored node has is inherited.
 */
struct node_day totals_inherited_day(struct totals *totals, const struct totals_node *restored_node, uint32_t day)
{
	struct node_day inherited = {.day = day};

	if (day < totals_born_day(restored_node))
		totals_of_day(totals, restored_node->id, day, &inherited.base, &inherited.changes);
	else
		inherited.changes = day_totals_of(totals, restored_node->id, TOTALS_INHERITED, day);
	return inherited;
}

/* Reads a node's own totals of a day. False: the node has no part of that day. */
bool totals_node_day(struct totals *totals, const struct totals_node *node, uint32_t day, struct node_day *node_day)
{
	const struct totals_node *restored_node = totals_restored_node(totals, node);
	const struct node_day counted =
		restored_node ? totals_inherited_day(totals, restored_node, day) : (struct node_day){0};

	*node_day = (struct node_day){.day = day, .counted_base = counted.base, .counted_changes = counted.changes};
	totals_of_day(totals, node->id, day, &node_day->base, &node_day->changes);
	if (restored_node && !node_day->counted_changes.receipts && day < totals_born_day(restored_node) &&
		restored_node->is.unsent_until_s && restored_node->is.unsent_since_s / DAY_S <= day)
		node_day->late_restored_node = restored_node->id;
	node_day->changes.lacking |= node_day->counted_changes.lacking;
	return node_day_has_calls(node_day);
}

static void on_tick(void *totals)
{
	totals_follow_members(totals);
	totals_publish_tick(totals);
}

struct totals *totals_open(struct cluster *cluster, struct store *store)
{
	struct totals *totals = calloc(1, sizeof(*totals));

	if (!totals || !node_of(totals, cluster_self(cluster)->id)) {
		free(totals);
		return NULL;
	}
	totals->cluster = cluster;
	totals->store = store;
	totals->publisher.first_receipts = store_counts(store).receipts;
	pthread_mutex_init(&totals->lock, NULL);
	gossip_register(cluster_gossip(cluster), &(struct gossip_class){.class = RECORD_CLASS_TOTALS,
							 .kind = GOSSIP_DURABLE,
							 .only_grows = true,
							 .context = totals,
							 .changed = on_record});
	cluster_add_user(cluster, &(struct cluster_user){.context = totals,
					  .start = totals_publish_start,
					  .tick = on_tick,
					  .stop = totals_publish_stop});
	return totals;
}

void totals_close(struct totals *totals)
{
	totals_forget_sums(totals);
	trie_fini(&totals->budgets);
	pthread_mutex_destroy(&totals->lock);
	free(totals->publisher.days);
	free(totals->publisher.memory);
	free(totals->nodes);
	free(totals);
}
