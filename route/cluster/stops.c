/*
 * What the cluster knows of a node's absence. A node that stops writes its boot number into a record, which tells a
 * clean stop from a crash. The node at which an operator gives up another writes a note about that one.
 */
#include "core/pack.h"
#include "route/cluster/internal.h"
#include "route/cluster/origin.h"
#include "route/cluster/record_classes.h"

enum { KEPT_S = 2 * 86400 /* longer than a member is remembered */ };

#define RECORD_ID SLICE("stop")

/* A note's id is one of these bytes and the id of the node that it is about. They are on the wire and in the store. */
enum note { NOTE_LOST = 1, NOTE_DISMISSED = 2 };
enum { NOTE_ID_BYTES = 1 + sizeof(uint64_t) };

/* The members' views show a note before its writer is told that it has arrived. */
static void on_record(void *cluster, const struct gossip_record *record, const struct gossip_record *)
{
	if (record->id.size == NOTE_ID_BYTES && cluster_speaks(cluster))
		cluster_views_refresh(cluster);
}

void cluster_stops_open(struct cluster *cluster)
{
	gossip_register(cluster->gossip,
		&(struct gossip_class){
			.class = RECORD_CLASS_STOP, .kind = GOSSIP_DURABLE, .context = cluster, .changed = on_record});
}

static bool write_record(struct cluster *cluster, struct slice id, struct slice value)
{
	struct gossip *gossip = cluster_gossip(cluster);
	struct gossip_record record = {.class = RECORD_CLASS_STOP, .urgent = true, .id = id, .value = value};

	record.expires_s = (uint32_t)(gossip_time_ms(gossip) / 1000) + KEPT_S;
	return gossip_write(gossip, &record, NULL) == 0;
}

/* ---- a node's own stop ---- */

bool cluster_has_stopped(const struct cluster *cluster, uint64_t node)
{
	const struct gossip_member *member = gossip_member(cluster->gossip, node);
	const struct gossip_record *record = gossip_get(cluster->gossip, RECORD_CLASS_STOP, RECORD_ID, node);
	struct unpacker reader = unpacker_over(record ? record->value : SLICE(""));

	return member && unpack_u32(&reader) == member->is.boot && !reader.bad;
}

/* If the write fails, the others take the stop for a crash. So they should if this id will not return. */
void cluster_announce_stop(struct cluster *cluster)
{
	uint8_t bytes[sizeof(uint32_t)];
	struct packer writer = PACKER(bytes);

	pack_u32(&writer, gossip_member_at(cluster->gossip, 0)->is.boot);
	if (!cluster_must_restart(cluster))
		write_record(cluster, RECORD_ID, packed(&writer));
}

/* ---- notes about other nodes ---- */

static struct slice note_id(enum note note, uint64_t node, uint8_t bytes[static NOTE_ID_BYTES])
{
	struct packer id = packer_over(bytes, NOTE_ID_BYTES);

	pack_u8(&id, (uint8_t)note);
	pack_u64(&id, node);
	return packed(&id);
}

/* It rises when the member starts again, and when it denies that it is dead. */
static uint64_t life_of(const struct gossip_member *member)
{
	return (uint64_t)member->is.boot << 32 | member->incarnation;
}

bool cluster_declare_lost(struct cluster *cluster, uint64_t node)
{
	const struct gossip_member *member = gossip_member(cluster->gossip, node);
	uint8_t id[NOTE_ID_BYTES], bytes[sizeof(uint64_t)];
	struct packer life = PACKER(bytes);

	if (!member || member->state == GOSSIP_ALIVE)
		return true;
	pack_u64(&life, life_of(member));
	if (!write_record(cluster, note_id(NOTE_LOST, node, id), packed(&life)))
		return false;
	cluster_views_refresh(cluster);
	return true;
}

bool cluster_is_declared_lost(const struct cluster *cluster, const struct gossip_member *member)
{
	uint8_t id[NOTE_ID_BYTES];
	const struct gossip_record *note =
		gossip_first(cluster->gossip, RECORD_CLASS_STOP, note_id(NOTE_LOST, member->is.id, id));

	for (; note; note = gossip_next(note)) {
		struct unpacker life = unpacker_over(note->value);

		if (unpack_u64(&life) >= life_of(member))
			return true;
	}
	return false;
}

void cluster_note_dismissal(struct cluster *cluster, uint64_t node)
{
	uint8_t id[NOTE_ID_BYTES];

	write_record(cluster, note_id(NOTE_DISMISSED, node, id), SLICE(""));
}

bool cluster_is_dismissed(const struct cluster *cluster, uint64_t node)
{
	uint8_t id[NOTE_ID_BYTES];

	return gossip_first(cluster->gossip, RECORD_CLASS_STOP, note_id(NOTE_DISMISSED, node, id));
}
