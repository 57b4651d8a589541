/*
 * A workspace's open top-up outlives its home, so that a successor repeats its id and the customer is charged once. A
 * home reads from a majority of the voters before it opens a new one, and stores it at a majority before it is used.
 *
 * A node's record has the last top-up that it opened or took over. That is open until a payment has its reference, or
 * some node has declined it. A node empties its own record for that, and writes a mark only if another's has it too.
 *
 * A home that is cut off may have written a top-up that no majority stored, and that it therefore never asked for. Its
 * successor opens another, and the first must not be charged when its record arrives. So a record has its writer's
 * generation, and a fence: the records of generations below any fence are void.
 *
 *   id: u64 workspace               value: amount, reference, generation, fence. An empty record has the amount 0.
 *   id: u64 workspace, reference    value: nothing. This is the mark.
 */
#include "route/cluster/record_classes.h"
#include "route/cluster/voters.h"
#include "route/metering/escrow/service_internal.h"

#include <errno.h>

enum { BYTES_MAX = 4 * PACK_VARINT_BYTES_MAX + LEDGER_REFERENCE_BYTES_MAX };

struct opened {
	int64_t amount_nusd;
	struct slice reference; /* points into a record */
	uint64_t generation, fence;
};

static struct slice write_id(
	const struct escrow_tenant *tenant, struct slice reference, uint8_t bytes[static BYTES_MAX])
{
	struct packer id = packer_over(bytes, BYTES_MAX);

	pack_u64(&id, tenant->hash);
	pack_slice(&id, reference);
	return packed(&id);
}

static const struct gossip_record *first_record(
	struct escrow_service *service, const struct escrow_tenant *tenant, struct slice reference)
{
	uint8_t id[BYTES_MAX];

	return gossip_first(escrow_gossip(service), RECORD_CLASS_TOP_UP, write_id(tenant, reference, id));
}

static bool write_record(const struct escrow_top_up *top_up, struct slice reference, struct slice value)
{
	uint8_t id[BYTES_MAX];
	const struct gossip_record record = {.class = RECORD_CLASS_TOP_UP,
		.urgent = true,
		.id = write_id(top_up->tenant, reference, id),
		.value = value};

	return gossip_write(escrow_gossip(top_up->service), &record, NULL) == 0;
}

static bool write_opened(const struct escrow_top_up *top_up, const struct opened *opened)
{
	uint8_t bytes[BYTES_MAX];
	struct packer value = PACKER(bytes);

	pack_varint(&value, (uint64_t)opened->amount_nusd);
	pack_string(&value, opened->reference);
	pack_varint(&value, opened->generation);
	pack_varint(&value, opened->fence);
	return write_record(top_up, SLICE(""), packed(&value));
}

/* Decodes a top-up's record. False: it has no top-up, but its fence is read all the same. */
static bool read_record(const struct gossip_record *record, struct opened *opened)
{
	struct unpacker reader = unpacker_over(record->value);

	opened->amount_nusd = unpack_amount(&reader);
	opened->reference = unpack_string(&reader);
	opened->generation = unpack_varint(&reader);
	opened->fence = unpack_varint(&reader);
	return !reader.bad && opened->amount_nusd > 0 && opened->reference.size > 0 &&
	       opened->reference.size <= LEDGER_REFERENCE_BYTES_MAX &&
	       !memchr(opened->reference.data, '\0', opened->reference.size);
}

static bool is_closed(struct escrow_service *service, const struct escrow_tenant *tenant, struct slice reference)
{
	return escrow_is_paid(service, tenant, reference) || first_record(service, tenant, reference);
}

static uint64_t highest_fence(struct escrow_service *service, const struct escrow_tenant *tenant)
{
	struct opened opened;
	uint64_t fence = 0;

	for (const struct gossip_record *at = first_record(service, tenant, SLICE("")); at; at = gossip_next(at)) {
		read_record(at, &opened);
		fence = opened.fence > fence ? opened.fence : fence;
	}
	return fence;
}

/*
 * Finds an open top-up whose reference is not `except`. This node's own comes first, since its record may be the only
 * one that has it.
 */
static bool find_open(
	struct escrow_service *service, struct escrow_tenant *tenant, struct slice except, struct opened *found)
{
	uint64_t fence = highest_fence(service, tenant);
	struct opened opened;

	*found = (struct opened){0};
	escrow_payments_look(service, tenant);
	for (const struct gossip_record *at = first_record(service, tenant, SLICE("")); at; at = gossip_next(at))
		if ((!found->amount_nusd || at->origin == cluster_self(service->options.cluster)->id) &&
			read_record(at, &opened) && opened.generation >= fence &&
			!slice_equal(opened.reference, except) && !is_closed(service, tenant, opened.reference))
			*found = opened;
	return found->amount_nusd > 0;
}

bool escrow_has_open_top_up(struct escrow_service *service, struct escrow_tenant *tenant)
{
	struct opened opened;

	return find_open(service, tenant, SLICE(""), &opened);
}

/* ---- opening ---- */

/*
 * Whether the offered top-up is still needed. Payments that have come since the balance was found to be low may have
 * filled it.
 */
static bool is_offer_good(const struct escrow_top_up *top_up)
{
	const struct escrow_tenant *tenant = top_up->tenant;

	if (top_up->offer == ESCROW_TOP_UP_NEW)
		return list_empty(&tenant->copies) && tenant->ledger.number == top_up->ledger_number;
	return top_up->offer == ESCROW_TOP_UP_ASKED;
}

/*
 * Returns the generation in which this node is the workspace's home, or 0 if it is not the home or is stopping. Only
 * the home opens a top-up, since two nodes would choose two ids.
 */
static uint64_t own_generation(const struct escrow_top_up *top_up)
{
	const struct escrow_service *service = top_up->service;
	struct escrow_home home = escrow_home(service->escrow, top_up->tenant->hash);

	return !service->stopping && home.holder == cluster_self(service->options.cluster)->id ? home.holder_generation
											       : 0;
}

/*
 * Returns the fence for a top-up's record: the generation below which open top-ups are ignored. It rises if a majority
 * has no other open one, since any that turns up later was then never asked for.
 */
static uint64_t new_fence(const struct escrow_top_up *top_up)
{
	struct escrow_service *service = top_up->service;
	struct opened other;

	return majority_in_force(cluster_majority(service->options.cluster)) &&
			       !find_open(service, top_up->tenant, slice_of_string(top_up->reference), &other)
		       ? top_up->generation
		       : highest_fence(service, top_up->tenant);
}

static int choose(struct escrow_top_up *top_up)
{
	struct opened opened;

	top_up->generation = own_generation(top_up);
	if (!top_up->generation)
		return -EHOSTUNREACH;
	if (find_open(top_up->service, top_up->tenant, SLICE(""), &opened) && top_up->offer != ESCROW_TOP_UP_ASKED) {
		top_up->amount_nusd = opened.amount_nusd;
		memcpy(top_up->reference, opened.reference.data, opened.reference.size);
		top_up->reference[opened.reference.size] = '\0';
	} else if (!is_offer_good(top_up)) {
		return -ENOENT;
	}
	opened = (struct opened){
		top_up->amount_nusd, slice_of_string(top_up->reference), top_up->generation, new_fence(top_up)};
	if (!write_opened(top_up, &opened))
		return -EHOSTUNREACH;
	top_up->chosen = true;
	top_up->wait = escrow_wait_begin(top_up->service);
	return escrow_wait_result(top_up->service, &top_up->wait);
}

/*
 * Takes the next step of opening a top-up. The first wait stores the payment of the last top-up, before the record
 * forgets that one. -EAGAIN: it goes on.
 */
static int advance(struct escrow_top_up *top_up)
{
	struct escrow_service *service = top_up->service;
	const struct majority *majority = cluster_majority(service->options.cluster);
	int result = service->speaks && top_up->tenant ? escrow_wait_result(service, &top_up->wait) : -EHOSTUNREACH;

	if (result < 0)
		return result;
	if (top_up->chosen) /* a successor may have read from the majority before that had the record */
		return own_generation(top_up) == top_up->generation ? 0 : -EHOSTUNREACH;
	if (majority_in_force(majority) ? majority_has_fetched(majority)
					: !escrow_home(service->escrow, top_up->tenant->hash).is_behind)
		return choose(top_up);
	return escrow_wait_is_over(service, &top_up->wait) ? -EHOSTUNREACH : -EAGAIN;
}

DEFINE_REPLY(on_reply, struct escrow_top_up, message)

void escrow_top_ups_answer(struct escrow_service *service)
{
	list_for_each_safe (top_up, &service->top_ups, struct escrow_top_up, link) {
		top_up->result = advance(top_up);
		if (top_up->result == -EAGAIN)
			continue;
		list_remove(&top_up->link);
		shard_send(top_up->shard, &top_up->message, on_reply, service->thread);
	}
}

static void on_open(struct letter *message)
{
	struct escrow_top_up *top_up = container_of(message, struct escrow_top_up, message);
	struct escrow_service *service = top_up->service;

	assert_on_shard(service->thread);
	top_up->tenant = escrow_tenant_of(service, top_up->workspace);
	top_up->wait = escrow_wait_begin(service);
	if (service->speaks && majority_in_force(cluster_majority(service->options.cluster)))
		gossip_catch_up(escrow_gossip(service));
	list_append(&service->top_ups, &top_up->link);
	escrow_top_ups_answer(service);
}

void escrow_top_up_open(struct escrow_service *service, struct escrow_top_up *top_up)
{
	top_up->service = service;
	top_up->chosen = false;
	shard_send(service->thread, &top_up->message, on_open, top_up->shard);
}

/* ---- declining ---- */

/*
 * Closes a top-up that the webhook has declined. If these writes are lost, the top-up is asked for again, and declined
 * again.
 */
static void on_decline(struct letter *message)
{
	struct escrow_top_up *top_up = container_of(message, struct escrow_top_up, message);
	struct escrow_service *service = top_up->service;
	struct slice reference = slice_of_string(top_up->reference);
	struct opened opened;
	bool is_elsewhere = false;

	assert_on_shard(service->thread);
	if (service->speaks && write_opened(top_up, &(struct opened){.reference = SLICE(""),
							    .fence = highest_fence(service, top_up->tenant)}))
		for (const struct gossip_record *at = first_record(service, top_up->tenant, SLICE("")); at;
			at = gossip_next(at))
			is_elsewhere |= read_record(at, &opened) && slice_equal(opened.reference, reference);
	if (is_elsewhere)
		write_record(top_up, reference, SLICE(""));
	shard_send(top_up->shard, &top_up->message, on_reply, service->thread);
}

void escrow_top_up_decline(struct escrow_top_up *top_up)
{
	shard_send(top_up->service->thread, &top_up->message, on_decline, top_up->shard);
}

void escrow_top_ups_open(struct escrow_service *service)
{
	list_init(&service->top_ups);
	gossip_register(
		escrow_gossip(service), &(struct gossip_class){.class = RECORD_CLASS_TOP_UP, .kind = GOSSIP_DURABLE});
}
