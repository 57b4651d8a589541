#include "route/content/provider_objects/answer.h"

#include "core/array.h"
#include "core/pack.h"
#include "route/cluster/cluster.h"
#include "route/cluster/record_classes.h"
#include "route/routing/replay_inputs/replay_inputs.h"

#include <errno.h>
#include <stdlib.h>

enum { SIGHTING_BYTES_MAX = 2 + sizeof(struct ulid) + 8 };

static int append(struct text *answer, struct slice bytes)
{
	if (!ARRAY_RESERVE(answer->data, answer->capacity, answer->size + bytes.size + 1))
		return -ENOMEM;
	text_add(answer, bytes);
	return 0;
}

static int answer_id(const struct store *store, const struct object_owner *owner, struct slice id, struct text *answer)
{
	char bytes[SIGHTING_BYTES_MAX], *memory;
	struct packer p = PACKER(bytes);
	struct provider_object object;
	int standing = provider_object_standing(store, owner, id, &object, &memory);

	pack_u8(&p, (uint8_t)standing);
	if (standing >= OBJECT_DELETED) {
		pack_u8(&p, (uint8_t)object.kind);
		pack_bytes(&p, &object.place, sizeof(object.place));
		pack_u64(&p, input_name(object.credential));
	}
	free(memory);
	return standing < 0 ? standing : append(answer, packed(&p));
}

static int answer_page(
	const struct store *store, const struct object_owner *owner, struct unpacker *u, struct text *answer)
{
	struct slice ids[OBJECT_PAGE_IDS_MAX];
	struct provider_object_page page = {.owner = *owner, .ids = ids};
	int err;

	page.kind = unpack_u8(u);
	page.oldest_first = unpack_u8(u);
	page.after = unpack_string(u);
	page.purpose = unpack_string(u);
	page.limit = unpack_varint(u);
	page.now_s = unpack_varint(u);
	while (!u->bad && u->at < u->end && page.id_count < OBJECT_PAGE_IDS_MAX)
		ids[page.id_count++] = unpack_string(u);
	err = u->bad ? -EBADMSG : provider_object_list(store, &page);
	if (!err)
		err = append(answer, slice_of(&(char){page.has_more}, 1));
	if (!err && page.size)
		err = append(answer, slice_of(page.bytes, page.size));
	free(page.bytes);
	return err;
}

int object_answer(const struct store *store, struct slice question, struct text *answer)
{
	struct unpacker u = unpacker_over(question);
	uint8_t verb = unpack_u8(&u);
	const struct object_owner *owner = (const void *)unpack_bytes(&u, sizeof(*owner));
	int err = 0;

	if (!owner || verb > OBJECT_ASK_PAGE)
		return -EBADMSG;
	if (verb == OBJECT_ASK_PAGE)
		return answer_page(store, owner, &u, answer);
	while (!err && u.at < u.end) {
		struct slice id = unpack_string(&u);

		err = u.bad ? -EBADMSG : answer_id(store, owner, id, answer);
	}
	return err;
}

/* ---- serving other nodes ---- */

struct served {
	struct records_work work;
	struct cluster_request *request;
	struct text answer;
};

static int work(struct records_work *work)
{
	struct served *served = container_of(work, struct served, work);

	return object_answer(work->store, served->request->body, &served->answer);
}

static void on_worked(struct records_work *work)
{
	struct served *served = container_of(work, struct served, work);

	assert_on_shard(work->shard);
	cluster_reply(served->request, work->shard, work->result, served->answer.data, served->answer.size);
	free(served);
}

static void serve(void *context, struct cluster_request *request)
{
	const struct object_service *service = context;
	struct shard *thread = cluster_thread(service->cluster);
	bool announces = (uint8_t)request->body.data[0] == OBJECT_ANNOUNCE;
	struct served *served = announces ? NULL : malloc(sizeof(*served));

	assert_on_shard(thread);
	if (announces)
		atomic_store(service->has_objects, true);
	if (!served) {
		cluster_reply(request, thread, announces ? 0 : -ENOMEM, NULL, 0);
		return;
	}
	*served = (struct served){.work = {.shard = thread, .work = work, .done = on_worked}, .request = request};
	records_work_start(service->store, &served->work);
}

/* A record says the same to the nodes that miss the announcement, or start later. */
static void on_tick(void *context)
{
	const struct object_service *service = context;
	const struct gossip_record record = {
		.class = RECORD_CLASS_HAS_OBJECTS, .urgent = true, .id = SLICE("objects"), .value = SLICE("1")};
	struct gossip *gossip = atomic_load(service->has_objects) ? cluster_gossip(service->cluster) : NULL;

	if (gossip && !gossip_first(gossip, record.class, record.id))
		gossip_write(gossip, &record, NULL); /* after a failure, the next tick tries again */
}

static void on_record(void *context, const struct gossip_record *, const struct gossip_record *)
{
	atomic_store(((const struct object_service *)context)->has_objects, true);
}

void object_service_register(struct object_service *service, struct stored_service *stored)
{
	stored->other = serve;
	stored->other_context = service;
	cluster_add_user(service->cluster, &(struct cluster_user){.context = service, .tick = on_tick});
	gossip_register(cluster_gossip(service->cluster), &(struct gossip_class){.class = RECORD_CLASS_HAS_OBJECTS,
								  .kind = GOSSIP_DURABLE,
								  .context = service,
								  .changed = on_record});
}
