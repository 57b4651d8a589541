/* Tells a clean stop from a crash: a node that stops writes its boot number into a record. */
#include "core/pack.h"
#include "route/cluster/internal.h"
#include "route/cluster/record_classes.h"

enum { KEPT_S = 2 * 86400 /* longer than a member is remembered */ };

#define RECORD_ID SLICE("stop")

void cluster_stops_open(struct cluster *cluster)
{
	gossip_register(cluster->gossip, &(struct gossip_class){.class = RECORD_CLASS_STOP, .kind = GOSSIP_DURABLE});
}

bool cluster_has_stopped(const struct cluster *cluster, uint64_t node)
{
	const struct gossip_member *member = gossip_member(cluster->gossip, node);
	const struct gossip_record *record = gossip_get(cluster->gossip, RECORD_CLASS_STOP, RECORD_ID, node);
	struct unpacker reader = unpacker_over(record ? record->value : SLICE(""));

	return member && unpack_u32(&reader) == member->is.boot && !reader.bad;
}

/* If the write fails, the others take the stop for a crash. */
void cluster_announce_stop(struct cluster *cluster)
{
	struct gossip *gossip = cluster_gossip(cluster);
	struct gossip_record record = {.class = RECORD_CLASS_STOP, .urgent = true, .id = RECORD_ID};
	uint8_t bytes[sizeof(uint32_t)];
	struct packer writer = PACKER(bytes);

	pack_u32(&writer, gossip_member_at(gossip, 0)->is.boot);
	record.value = packed(&writer);
	record.expires_s = (uint32_t)(gossip_time_ms(gossip) / 1000) + KEPT_S;
	gossip_write(gossip, &record, NULL);
}
