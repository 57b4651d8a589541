/*
 * Every node's ledger holds all payments. The workspace's home takes a new one, so a reference is decided in one place.
 * Each node publishes the rows of its ledger that no record has, and copies the records that its ledger lacks. So
 * ledgers that began apart, or whose home was lost, still come to the same sum.
 *
 * A payment succeeds once a majority of the voters has its record. A row cannot be taken back, so the home first makes
 * sure that a majority stores its records at all. A home that is cut off then refuses without having booked anything.
 *
 *   id:    u64 workspace, u64 identity
 *   value: number at its origin, u8 kind, wall time, amount, workspace, note, reference
 */
#include "route/cluster/confirmation.h"
#include "route/cluster/record_classes.h"
#include "route/cluster/voters.h"
#include "route/metering/escrow/service_internal.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <xxhash.h>

enum { ID_BYTES = 16, REPLY_BYTES_MAX = 32, TWINS_MAX = 4096 };
#define GAP_NS NS_PER_S           /* a copy waits for those before it, so that all ledgers number them alike */
#define CONFIRM_NS (2 * NS_PER_S) /* for all live members */
#define STORE_NS (4 * NS_PER_S)   /* for a majority; a payment waits twice within FORWARD_NS */
#define FORWARD_NS (10 * NS_PER_S)
#define MOVING_NS (NS_PER_S / 2) /* until a home that stops has named the next one */

/* A payment on its way into this node's ledger: a copy, or a new one at the home. */
struct payment {
	struct list link;
	struct escrow_service *service;
	struct escrow_tenant *tenant;
	struct ledger_post post;
	uint64_t until_ns;
	uint64_t identity, number; /* set only for a copy */
	struct gossip_hold hold;
	bool holds;
	struct cluster_request *request; /* set only for a new payment */
	struct escrow_wait wait;
	bool posted;
	char value[];
};

static void write_value(struct packer *writer, struct slice workspace, uint64_t number, const struct ledger_row *row)
{
	pack_varint(writer, number);
	pack_fixed(writer, row->kind, 1);
	pack_varint(writer, row->wall_ns);
	pack_varint(writer, (uint64_t)row->amount_nusd);
	pack_string(writer, workspace);
	pack_string(writer, row->note);
	pack_string(writer, row->reference);
}

static struct ledger_row row_of(const struct ledger_post *post)
{
	return (struct ledger_row){post->kind, post->wall_ns, post->amount_nusd, 0, post->note, post->reference};
}

/* Decodes a payment, which the caller frees. NULL: the value is malformed, or memory is out. */
static struct payment *read_payment(struct escrow_service *service, struct slice value)
{
	struct payment *payment = value.size ? calloc(1, sizeof(*payment) + value.size) : NULL;
	struct unpacker reader = {0};
	struct ledger_post *post;

	if (!payment)
		return NULL;
	reader = unpacker_over(slice_of(memcpy(payment->value, value.data, value.size), value.size));
	payment->service = service;
	payment->number = unpack_varint(&reader);
	post = &payment->post;
	post->shard = service->thread;
	post->kind = (enum ledger_kind)unpack_u8(&reader);
	post->wall_ns = unpack_varint(&reader);
	post->amount_nusd = unpack_amount(&reader);
	post->workspace = unpack_string(&reader);
	post->note = unpack_string(&reader);
	post->reference = unpack_string(&reader);
	if (!post->reference.size)
		post->reference = SLICE_NONE;
	if (!reader.bad && post->kind < LEDGER_KINDS && post->amount_nusd > 0 &&
		post->note.size <= LEDGER_NOTE_BYTES_MAX && post->reference.size <= LEDGER_REFERENCE_BYTES_MAX)
		payment->tenant = escrow_tenant_of(service, post->workspace);
	if (payment->tenant)
		return payment;
	free(payment);
	return NULL;
}

/*
 * Returns the hash by which all nodes know a ledger's row. Rows without a reference may be equal in all else. Such
 * twins take the identities that follow this one.
 */
static uint64_t identity_of(const struct ledger_row *row)
{
	uint8_t bytes[ESCROW_PAYMENT_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	if (row->reference.size)
		return XXH3_64bits(row->reference.data, row->reference.size);
	write_value(&writer, SLICE(""), 0, row);
	return XXH3_64bits_withSeed(bytes, packed_bytes(&writer), 1);
}

static bool has_row(const struct escrow_tenant *tenant, uint64_t identity)
{
	return trie_find(&tenant->payments, slice_of(&identity, sizeof(identity))) != NULL;
}

static struct slice write_id(const struct escrow_tenant *tenant, uint64_t identity, uint8_t bytes[static ID_BYTES])
{
	struct packer id = packer_over(bytes, ID_BYTES);

	pack_u64(&id, tenant->hash);
	pack_u64(&id, identity);
	return packed(&id);
}

/* Returns any node's record of the payment with this reference, or NULL. */
static const struct gossip_record *find_record(
	struct escrow_service *service, const struct escrow_tenant *tenant, struct slice reference)
{
	uint64_t identity = identity_of(&(struct ledger_row){.reference = reference});
	uint8_t id[ID_BYTES];

	return gossip_first(escrow_gossip(service), RECORD_CLASS_PAYMENT, write_id(tenant, identity, id));
}

/* ---- from the ledger to records ---- */

struct scan {
	struct escrow_service *service;
	struct escrow_tenant *tenant;
};

static int publish_row(void *context, uint64_t number, const struct ledger_row *row)
{
	struct escrow_tenant *tenant = ((struct scan *)context)->tenant;
	struct escrow_service *service = ((struct scan *)context)->service;
	struct gossip *gossip = escrow_gossip(service);
	uint8_t id[ID_BYTES], value_bytes[ESCROW_PAYMENT_BYTES_MAX];
	struct packer value = PACKER(value_bytes);
	struct gossip_record record = {.class = RECORD_CLASS_PAYMENT, .urgent = true};
	uint64_t identity = identity_of(row);

	while (has_row(tenant, identity))
		identity++;
	write_value(&value, slice_of_string(tenant->id), number, row);
	record.id = write_id(tenant, identity, id);
	record.value = packed(&value);
	if (!gossip_first(gossip, record.class, record.id) && gossip_write(gossip, &record, &service->payment_seq) < 0)
		return -ENOMEM;
	if (!trie_put(&tenant->payments, slice_of(&identity, sizeof(identity)), tenant, NULL))
		return -ENOMEM;
	tenant->ledger = (struct ledger_state){number, row->credit_nusd};
	return 0;
}

/*
 * Publishes the ledger's new rows, and credits the balance. An automatic reload writes to the ledger directly, which
 * the balance's number shows. A failure is tried again.
 */
static void publish(struct escrow_service *service, struct escrow_tenant *tenant)
{
	struct balance_meter *balance = tenant->balance;

	if (!tenant->published || (balance && balance->number > tenant->ledger.number))
		tenant->published = ledger_each_row(service->options.store, slice_of_string(tenant->id),
					    tenant->ledger.number, publish_row, &(struct scan){service, tenant}) == 0;
	if (balance)
		balance_credit(balance, tenant->ledger.number, tenant->ledger.credit_nusd);
}

bool escrow_is_paid(struct escrow_service *service, const struct escrow_tenant *tenant, struct slice reference)
{
	return find_record(service, tenant, reference) != NULL;
}

/* ---- from records to the ledger ---- */

static void start_post(struct payment *payment, void (*done)(struct ledger_post *post))
{
	assert(payment->service->speaks && !payment->service->stopping); /* a stop waits only for earlier posts */
	payment->post.done = done;
	payment->service->posting++;
	ledger_post_start(payment->service->options.store, &payment->post);
}

static struct payment *end_post(struct ledger_post *post)
{
	struct payment *payment = container_of(post, struct payment, post);

	assert_on_shard(payment->service->thread);
	assert(payment->service->posting > 0);
	payment->service->posting--;
	payment->tenant->published = false;
	return payment;
}

static void drop_copy(struct payment *copy)
{
	if (copy->holds)
		gossip_release(escrow_gossip(copy->service), &copy->hold);
	list_remove(&copy->link);
	free(copy);
}

static void on_copied(struct ledger_post *post)
{
	struct payment *copy = end_post(post);

	assert(copy->tenant->copying); /* one copy at a time, so that none is booked twice */
	copy->tenant->copying = false;
	if (post->result == -ERANGE || post->repeated)
		drop_copy(copy);
	else if (post->result == 0)
		escrow_payments_look(copy->service, copy->tenant);
}

void escrow_payments_look(struct escrow_service *service, struct escrow_tenant *tenant)
{
	assert_on_shard(service->thread);
	if (!service->speaks || tenant->copying)
		return;
	publish(service, tenant);
	for (struct list *at = tenant->copies.next, *next; tenant->published && at != &tenant->copies; at = next) {
		struct payment *copy = container_of(at, struct payment, link);
		bool early = copy->number > tenant->ledger.number + 1 && shard_now_ns(service->thread) < copy->until_ns;

		next = at->next;
		if (has_row(tenant, copy->identity)) {
			drop_copy(copy);
			continue;
		}
		tenant->copying = !early && !service->stopping;
		if (tenant->copying)
			start_post(copy, on_copied);
		return;
	}
}

/* Handles a replicated payment. Acknowledges it only once this node can spend it. */
static void changed(void *context, const struct gossip_record *record, const struct gossip_record *before)
{
	struct escrow_service *service = context;
	struct payment *copy = before ? NULL : read_payment(service, record->value);
	struct unpacker id = unpacker_over(record->id);
	struct ledger_row row;
	struct list *after;

	assert_on_shard(service->thread);
	if (record->origin == cluster_self(service->options.cluster)->id && record->seq > service->payment_seq)
		service->payment_seq = record->seq;
	if (!copy)
		return;
	row = row_of(&copy->post);
	unpack_u64(&id);
	copy->identity = unpack_u64(&id);
	if (copy->identity - identity_of(&row) >= TWINS_MAX) {
		free(copy);
		return;
	}
	after = copy->tenant->copies.prev;
	while (after != &copy->tenant->copies && container_of(after, struct payment, link)->number > copy->number)
		after = after->prev;
	list_prepend(after, &copy->link);
	if (!service->speaks)
		return;
	copy->until_ns = shard_now_ns(service->thread) + GAP_NS;
	copy->holds = true;
	gossip_hold(escrow_gossip(service), &copy->hold);
	escrow_payments_look(service, copy->tenant);
}

void escrow_payments_free(struct escrow_tenant *tenant)
{
	list_take_each (payment, &tenant->copies, struct payment, link)
		free(payment);
	trie_fini(&tenant->payments);
}

/* ---- waiting for the voters ---- */

struct escrow_wait escrow_wait_begin(struct escrow_service *service)
{
	return (struct escrow_wait){
		service->speaks ? escrow_barrier(service->escrow) : 0, shard_now_ns(service->thread)};
}

bool escrow_wait_is_over(struct escrow_service *service, const struct escrow_wait *wait)
{
	return !service->speaks || !wait->barrier || escrow_is_cut_off(service->escrow) ||
	       shard_now_ns(service->thread) >= wait->begun_ns + STORE_NS;
}

int escrow_wait_result(struct escrow_service *service, const struct escrow_wait *wait)
{
	if (majority_has_stored(cluster_majority(service->options.cluster), wait->barrier ? wait->barrier : UINT64_MAX))
		return 0;
	return escrow_wait_is_over(service, wait) ? -EHOSTUNREACH : -EAGAIN;
}

/* ---- a new payment, at the home ---- */

static void reply(struct payment *payment)
{
	const struct ledger_post *post = &payment->post;
	struct packer writer = packer_over(malloc(REPLY_BYTES_MAX), REPLY_BYTES_MAX);

	assert(payment->request && !payment->holds); /* a copy has nobody to reply to */
	if (writer.start) {
		pack_fixed(&writer, post->repeated, 1);
		pack_varint(&writer, post->number);
		pack_varint(&writer, post->state.number);
		pack_varint(&writer, (uint64_t)post->state.credit_nusd);
	}
	cluster_reply(payment->request, payment->service->thread, post->result, writer.start, packed_bytes(&writer));
	free(payment);
}

/*
 * Makes sure that this node has a record of the payment. Members confirm a node's own records only. So the home writes
 * a repeated payment again if it has it from another.
 */
static bool own_record(struct payment *payment)
{
	struct gossip *gossip = escrow_gossip(payment->service);
	const struct gossip_record *found;
	uint8_t id[ID_BYTES], value_bytes[ESCROW_PAYMENT_BYTES_MAX];
	struct packer value = PACKER(value_bytes);
	struct gossip_record record = {.class = RECORD_CLASS_PAYMENT, .urgent = true};

	if (!payment->post.reference.size)
		return true;
	found = find_record(payment->service, payment->tenant, payment->post.reference);
	if (!found)
		return false;
	record.id = slice_of(memcpy(id, found->id.data, ID_BYTES), ID_BYTES);
	pack_slice(&value, found->value);
	record.value = packed(&value);
	return gossip_get(gossip, record.class, record.id, cluster_self(payment->service->options.cluster)->id) ||
	       gossip_write(gossip, &record, NULL) == 0;
}

static void on_posted(struct ledger_post *post)
{
	struct payment *payment = end_post(post);
	struct escrow_service *service = payment->service;

	if (post->result < 0) {
		reply(payment);
		return;
	}
	payment->posted = true;
	payment->wait = (struct escrow_wait){0};
	if (service->speaks)
		publish(service, payment->tenant);
	if (payment->tenant->published && own_record(payment))
		payment->wait = escrow_wait_begin(service);
	list_append(&service->payments, &payment->link);
	escrow_payments_answer(service);
}

/* Whether the reply still waits for members to confirm the payment, so that the next call may use it at any node. */
static bool awaits_members(const struct payment *payment)
{
	struct escrow_service *service = payment->service;

	return payment->posted && service->speaks &&
	       shard_now_ns(service->thread) < payment->wait.begun_ns + CONFIRM_NS &&
	       confirmation_is_awaited(escrow_gossip(service), payment->wait.barrier);
}

void escrow_payments_answer(struct escrow_service *service)
{
	list_for_each_safe (payment, &service->payments, struct payment, link) {
		int result = escrow_wait_result(service, &payment->wait);

		if (result == -EAGAIN || (result == 0 && awaits_members(payment)))
			continue;
		list_remove(&payment->link);
		if (payment->posted) {
			payment->post.result = result == 0 ? 0 : -EINPROGRESS;
			reply(payment);
		} else if (result == 0 && service->speaks && !service->stopping) {
			start_post(payment, on_posted);
		} else {
			payment->post.result = -EHOSTUNREACH;
			reply(payment);
		}
	}
}

static void serve(void *context, struct cluster_request *request)
{
	struct escrow_service *service = context;
	bool takes = service->speaks && !service->stopping && !escrow_is_cut_off(service->escrow);
	struct payment *payment = takes ? read_payment(service, request->body) : NULL;

	assert_on_shard(service->thread);
	if (!payment) {
		cluster_reply(request, service->thread, -EHOSTUNREACH, NULL, 0);
		return;
	}
	payment->request = request;
	payment->wait = escrow_wait_begin(service);
	list_append(&service->payments, &payment->link);
	escrow_payments_answer(service);
}

void escrow_payments_open(struct escrow_service *service)
{
	gossip_register(escrow_gossip(service),
		&(struct gossip_class){
			.class = RECORD_CLASS_PAYMENT, .kind = GOSSIP_DURABLE, .context = service, .changed = changed});
	cluster_serve(service->options.cluster, CLUSTER_SERVICE_ESCROW, serve, service);
}

/* ---- a new payment, at the node that was asked ---- */

static void find_home_again(struct letter *message)
{
	struct escrow_payment *payment = container_of(message, struct escrow_payment, message);
	struct shard *thread = payment->service->thread;

	timer_arm(&thread->timers, &payment->timer, shard_now_ns(thread) + CLUSTER_TICK_MS * NS_PER_MS);
}

/*
 * Handles the home's reply to a forwarded payment. A home that is stopping refuses at once. A payment with a reference
 * counts once, so it may follow the workspace.
 */
static void on_forwarded(struct cluster_call *call)
{
	struct escrow_payment *payment = container_of(call, struct escrow_payment, call);
	struct ledger_post *post = payment->post;
	struct unpacker reader = unpacker_over(call->reply ? slice_of(call->reply, call->reply_bytes) : SLICE(""));

	post->repeated = unpack_u8(&reader) != 0;
	post->number = unpack_varint(&reader);
	post->state.number = unpack_varint(&reader);
	post->state.credit_nusd = unpack_amount(&reader);
	post->result = reader.bad ? -EHOSTUNREACH : call->result;
	free(call->reply);
	if (post->result == -EHOSTUNREACH && post->reference.size &&
		shard_now_ns(post->shard) < payment->begun_ns + MOVING_NS)
		shard_send(payment->service->thread, &payment->message, find_home_again, post->shard);
	else
		post->done(post);
}

static void forward(struct letter *message)
{
	struct escrow_payment *payment = container_of(message, struct escrow_payment, message);
	struct packer writer = PACKER(payment->value);
	struct ledger_row row = row_of(payment->post);

	assert_on_shard(payment->post->shard);
	write_value(&writer, payment->post->workspace, 0, &row);
	payment->call = (struct cluster_call){.shard = payment->post->shard,
		.done = on_forwarded,
		.node = payment->home,
		.service = CLUSTER_SERVICE_ESCROW,
		.body = packed(&writer),
		.timeout_ns = FORWARD_NS};
	cluster_call_start(payment->service->options.cluster, &payment->call);
}

/*
 * Forwards the payment once its workspace has a home. A workspace that was made a moment ago is about to get its home.
 */
static void find_home(struct timer *timer)
{
	struct escrow_payment *payment = container_of(timer, struct escrow_payment, timer);
	struct escrow_service *service = payment->service;
	uint64_t now_ns = shard_now_ns(service->thread);

	assert_on_shard(service->thread);
	payment->home = escrow_home(service->escrow, escrow_workspace_hash(payment->post->workspace)).holder;
	if (!payment->home && now_ns < payment->begun_ns + FORWARD_NS / 2) {
		timer_arm(&service->thread->timers, timer, now_ns + CLUSTER_TICK_MS * NS_PER_MS);
		return;
	}
	shard_send(payment->post->shard, &payment->message, forward, service->thread);
}

static void on_pay(struct letter *message)
{
	find_home(&container_of(message, struct escrow_payment, message)->timer);
}

void escrow_pay(struct escrow_service *service, struct escrow_payment *payment, struct ledger_post *post)
{
	payment->service = service;
	payment->post = post;
	payment->begun_ns = shard_now_ns(post->shard);
	timer_init(&payment->timer, find_home);
	shard_send(service->thread, &payment->message, on_pay, post->shard);
}
