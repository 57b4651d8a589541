#include "route/metering/runs/writers.h"

#include "route/cluster/cluster.h"
#include "route/cluster/record_classes.h"
#include "store/receipt.h"

#include <sys/param.h>

enum { FORFEIT_ID_BYTES = 16, TAGS_MAX = 16, VALUE_BYTES_MAX = 4 + 4 * TAGS_MAX };

#define TAGS_ID SLICE("tags")

/*
 * Publishes the tags under which this node writes, and has written, rows of runs. If the write fails, the next tick
 * tries again.
 */
static void publish_tags(void *context)
{
	const struct run_service *service = context;
	struct gossip *gossip = cluster_gossip(service->cluster);
	const struct gossip_identity *self = &gossip_member_at(gossip, 0)->is;
	const struct gossip_record *before = gossip_get(gossip, RECORD_CLASS_RUN_WRITER, TAGS_ID, self->id);
	struct unpacker earlier = unpacker_over(before ? before->value : SLICE(""));
	struct gossip_record record = {.class = RECORD_CLASS_RUN_WRITER, .urgent = true, .id = TAGS_ID};
	uint8_t bytes[VALUE_BYTES_MAX];
	struct packer value = PACKER(bytes);

	if (!run_table_is_mapped(service->table) || !gossip_recovered(gossip) || gossip_cloned(gossip) ||
		unpack_u32(&earlier) == self->boot)
		return;
	pack_u32(&value, self->boot);
	pack_u32(&value, run_table_tag(service->table));
	for (uint32_t tag; packed_bytes(&value) < sizeof(bytes) && (tag = unpack_u32(&earlier));)
		if (tag != run_table_tag(service->table))
			pack_u32(&value, tag);
	record.value = packed(&value);
	gossip_write(gossip, &record, NULL);
}

void run_writers_register(struct run_service *service)
{
	gossip_register(cluster_gossip(service->cluster),
		&(struct gossip_class){.class = RECORD_CLASS_RUN_WRITER, .kind = GOSSIP_DURABLE});
	cluster_add_user(service->cluster, &(struct cluster_user){.context = service, .tick = publish_tags});
}

static struct slice write_id(uint64_t node, uint64_t workspace, uint8_t bytes[static FORFEIT_ID_BYTES])
{
	struct packer id = packer_over(bytes, FORFEIT_ID_BYTES);

	pack_u64(&id, node);
	pack_u64(&id, workspace);
	return packed(&id);
}

static bool is_up(const struct gossip *gossip, uint64_t node)
{
	const struct gossip_member *member = gossip_member(gossip, node);

	return member && member->state == GOSSIP_ALIVE;
}

bool run_writers_forfeit(struct cluster *cluster, uint64_t node, uint64_t workspace)
{
	struct gossip *gossip = cluster_gossip(cluster);
	const struct gossip_record *tags = gossip_get(gossip, RECORD_CLASS_RUN_WRITER, TAGS_ID, node);
	struct gossip_record record = {.class = RECORD_CLASS_RUN_WRITER, .urgent = true};
	uint8_t id[FORFEIT_ID_BYTES], bytes[VALUE_BYTES_MAX];
	struct packer value = PACKER(bytes);

	if (!tags || is_up(gossip, node))
		return true;
	pack_slice(&value, tags->value);
	record.id = write_id(node, workspace, id);
	record.value = packed(&value);
	return gossip_write(gossip, &record, NULL) == 0;
}

static bool is_forfeited(const struct gossip *gossip, const struct gossip_record *tags, uint64_t workspace)
{
	uint8_t id[FORFEIT_ID_BYTES];
	const struct gossip_record *at =
		gossip_first(gossip, RECORD_CLASS_RUN_WRITER, write_id(tags->origin, workspace, id));

	while (at && !slice_equal(at->value, tags->value))
		at = gossip_next(at);
	return at && !is_up(gossip, tags->origin);
}

/* Reads a record's tags. The present one comes only if its node is gone, since its calls may else be running. */
static struct unpacker ended_tags(const struct gossip_record *record, bool is_gone)
{
	return unpacker_over(slice_after(record->value, (is_gone ? 1 : 2) * sizeof(uint32_t)));
}

void run_writers_end_claims(const struct run_exchange *exchange, uint32_t now_s)
{
	const struct gossip *gossip = cluster_gossip(exchange->cluster);

	gossip_for_each (at, gossip, RECORD_CLASS_RUN_WRITER, TAGS_ID) {
		bool forfeited = is_forfeited(gossip, at, 0) || is_forfeited(gossip, at, exchange->workspace);
		struct unpacker tags = ended_tags(at, forfeited);

		for (uint32_t tag; (tag = unpack_u32(&tags));)
			run_table_end_claims(exchange->table, &exchange->id, now_s, tag, forfeited);
	}
}

/* Returns what the live members' calls hold of a run. -1: one of them has not published its present tag. */
static int64_t running_nusd(const struct run_exchange *exchange, uint32_t now_s)
{
	const struct gossip *gossip = cluster_gossip(exchange->cluster);
	int64_t nusd = 0;

	for (size_t i = 0; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);
		const struct gossip_record *record =
			gossip_get(gossip, RECORD_CLASS_RUN_WRITER, TAGS_ID, member->is.id);
		struct unpacker tags = unpacker_over(record ? record->value : SLICE(""));

		if (!gossip_is_live(member))
			continue;
		if (!record || unpack_u32(&tags) != member->is.boot)
			return -1;
		nusd = add_nusd(nusd, run_table_open_nusd(exchange->table, &exchange->id, now_s, unpack_u32(&tags)));
	}
	return nusd;
}

/* A power cut may have taken a tag before it was published, so the records alone can miss stranded claims. */
int64_t run_writers_stranded_nusd(const struct run_exchange *exchange, uint32_t now_s)
{
	const struct gossip *gossip = cluster_gossip(exchange->cluster);
	int64_t nusd = 0, running = running_nusd(exchange, now_s);

	if (running >= 0)
		return MAX(run_table_open_nusd(exchange->table, &exchange->id, now_s, RUN_ANY_TAG) - running, 0);
	gossip_for_each (at, gossip, RECORD_CLASS_RUN_WRITER, TAGS_ID) {
		const struct gossip_member *member = gossip_member(gossip, at->origin);
		struct unpacker tags = ended_tags(at, !member || !gossip_is_live(member));

		for (uint32_t tag; (tag = unpack_u32(&tags));)
			nusd = add_nusd(nusd, run_table_open_nusd(exchange->table, &exchange->id, now_s, tag));
	}
	return nusd;
}
