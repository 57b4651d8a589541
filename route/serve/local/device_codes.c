#include "route/serve/local/device_codes.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/rand.h"
#include "core/share.h"
#include "route/cluster/cluster.h"
#include "route/cluster/members.h"
#include "route/control/access/lockout.h"
#include "route/serve/request/authenticate.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>

/* One address may be a company's NAT, whose people all sign in within minutes, and some of them several times. */
enum { CODES_MAX = 16384, CODES_OF_ADDRESS_MAX = 2048 };

#define REPLY_WAIT_NS (2 * NS_PER_S)

struct device_codes {
	struct cluster *cluster;
	pthread_mutex_t lock;
	unsigned count; /* of slots up to the last that is taken */
	struct code_slot {
		char user_code[USER_CODE_LETTERS];
		uint64_t address, ends_ns;
		struct device_note *note; /* from malloc(); NULL: the slot is free */
	} slots[CODES_MAX];
};

/* ---- the table ---- */

static void empty(struct code_slot *slot)
{
	if (slot->note)
		explicit_bzero(slot->note, sizeof(*slot->note));
	free(slot->note);
	slot->note = NULL;
}

static void sweep(struct device_codes *codes, uint64_t now_ns)
{
	for (unsigned i = 0; i < codes->count; i++)
		if (codes->slots[i].ends_ns <= now_ns)
			empty(&codes->slots[i]);
	while (codes->count && !codes->slots[codes->count - 1].note)
		codes->count--;
}

static struct device_note *find(const struct device_codes *codes, const char *user_code)
{
	for (const struct code_slot *slot = codes->slots; slot < codes->slots + codes->count; slot++)
		if (slot->note && memcmp(slot->user_code, user_code, USER_CODE_LETTERS) == 0)
			return slot->note;
	return NULL;
}

/* NULL: the address has its share. */
static struct code_slot *find_room(struct device_codes *codes, uint64_t address)
{
	unsigned used = 0, own = 0, first_free = codes->count;

	for (unsigned i = codes->count; i-- > 0;) {
		if (!codes->slots[i].note)
			first_free = i;
		used += codes->slots[i].note != NULL;
		own += codes->slots[i].note && codes->slots[i].address == address;
	}
	if (own >= CODES_OF_ADDRESS_MAX || own >= share_of(CODES_MAX, used, own))
		return NULL;
	assert(first_free < CODES_MAX); /* a share is less than what is left */
	codes->count += first_free == codes->count;
	return &codes->slots[first_free];
}

static void draw_codes(struct device_note *note)
{
	struct {
		uint64_t letters;
		uint8_t secret[DEVICE_SECRET_DIGITS / 2];
	} drawn;
	struct text secret = text_over(note->secret, DEVICE_SECRET_DIGITS);

	rand_system(&drawn, sizeof(drawn));
	text_hex(&secret, drawn.secret, sizeof(drawn.secret));
	for (unsigned i = 0; i < USER_CODE_LETTERS; i++, drawn.letters /= strlen(USER_CODE_ALPHABET))
		note->user_code[i] = USER_CODE_ALPHABET[drawn.letters % strlen(USER_CODE_ALPHABET)];
}

bool device_code_add(struct request *request, struct device_note *note)
{
	const struct services *services = request->worker->services;
	struct device_codes *codes = services->device_codes;
	uint64_t address = lockout_id_of_address(services->lockout, request->client), now_ns = request_now_ns(request);
	struct device_note *kept = malloc(sizeof(*kept));
	struct code_slot *slot;

	pthread_mutex_lock(&codes->lock);
	sweep(codes, now_ns);
	slot = kept ? find_room(codes, address) : NULL;
	if (slot) {
		do
			draw_codes(note);
		while (find(codes, note->user_code));
		*kept = *note;
		kept->state = DEVICE_PENDING;
		*slot = (struct code_slot){
			.address = address, .ends_ns = now_ns + DEVICE_CODE_LIFETIME_S * NS_PER_S, .note = kept};
		memcpy(slot->user_code, note->user_code, USER_CODE_LETTERS);
	}
	pthread_mutex_unlock(&codes->lock);
	if (!slot)
		free(kept);
	return slot;
}

static void take_step(struct device_note *kept, struct device_note *note)
{
	static const struct {
		uint8_t from, to;
	} steps[DEVICE_VERBS] = {
		[DEVICE_SHOW] = {DEVICE_PENDING, DEVICE_PENDING},
		[DEVICE_CLAIM] = {DEVICE_PENDING, DEVICE_CLAIMED},
		[DEVICE_RELEASE] = {DEVICE_CLAIMED, DEVICE_PENDING},
		[DEVICE_GRANT] = {DEVICE_CLAIMED, DEVICE_GRANTED},
		[DEVICE_DENY] = {DEVICE_PENDING, DEVICE_DENIED},
		[DEVICE_POLL] = {DEVICE_GRANTED, DEVICE_USED},
	};

	note->state = kept->state;
	note->asker = kept->asker;
	if (kept->state != steps[note->verb].from)
		return;
	kept->state = steps[note->verb].to;
	if (note->verb == DEVICE_GRANT)
		kept->grant = note->grant;
	if (note->verb == DEVICE_POLL) {
		note->grant = kept->grant;
		explicit_bzero(&kept->grant, sizeof(kept->grant));
	}
}

/* 0 or -ENOENT. */
static int apply(struct device_codes *codes, struct device_note *note, uint64_t now_ns)
{
	struct device_note *kept;

	pthread_mutex_lock(&codes->lock);
	sweep(codes, now_ns);
	kept = find(codes, note->user_code);
	if (kept && note->verb == DEVICE_POLL &&
		!same_secret(slice_of_string(note->secret), slice_of_string(kept->secret)))
		kept = NULL;
	if (kept)
		take_step(kept, note);
	pthread_mutex_unlock(&codes->lock);
	return kept ? 0 : -ENOENT;
}

/* ---- other nodes ---- */

#define END_TEXT(array) ((array)[sizeof(array) - 1] = '\0')

static bool read_note(struct slice bytes, struct device_note *note)
{
	if (bytes.size < sizeof(*note))
		return false;
	memcpy(note, bytes.data, sizeof(*note));
	END_TEXT(note->user_code);
	END_TEXT(note->secret);
	END_TEXT(note->asker.surface);
	END_TEXT(note->asker.user_agent);
	END_TEXT(note->asker.address);
	END_TEXT(note->grant.key);
	END_TEXT(note->grant.name);
	END_TEXT(note->grant.expires_at);
	return note->verb < DEVICE_VERBS && note->state <= DEVICE_DENIED;
}

static void serve(void *context, struct cluster_request *request)
{
	struct device_codes *codes = context;
	struct shard *shard = cluster_thread(codes->cluster);
	struct device_note *note = malloc(sizeof(*note));
	int rc = -ENOMEM;

	assert_on_shard(shard);
	if (note)
		rc = read_note(request->body, note) ? apply(codes, note, shard_now_ns(shard)) : -EBADMSG;
	if (rc < 0) {
		free(note);
		note = NULL;
	}
	cluster_reply(request, shard, rc, (char *)note, note ? sizeof(*note) : 0);
}

/* The members are asked in the order of their ids. 0: none is left. */
static uint64_t next_member(const struct cluster *cluster, uint64_t after)
{
	const struct cluster_member *members[CONFIG_CLUSTER_MAX_NODES];
	unsigned count = cluster_members(cluster, members);
	uint64_t next = 0;

	for (unsigned i = 1; i < count; i++)
		if (cluster_member_is_up(members[i]) && members[i]->id > after && (!next || members[i]->id < next))
			next = members[i]->id;
	return next;
}

static void on_reply(struct cluster_call *rpc);

static void ask_member(struct device_ask *ask, uint64_t node)
{
	const struct worker *worker = ask->request->worker;
	const struct cluster_member *member = node ? cluster_member_by_id(worker->services->cluster, node) : NULL;

	if (!member || cluster_member_is_gone(member)) {
		ask->done(ask);
		return;
	}
	ask->rpc = (struct cluster_call){.shard = worker->shard,
		.done = on_reply,
		.node = node,
		.service = CLUSTER_SERVICE_DEVICE_CODES,
		.body = slice_of((const char *)&ask->note, sizeof(ask->note)),
		.timeout_ns = REPLY_WAIT_NS};
	request_hold(ask->request);
	cluster_call_start(worker->services->cluster, &ask->rpc);
}

static void on_reply(struct cluster_call *rpc)
{
	struct device_ask *ask = container_of(rpc, struct device_ask, rpc);
	struct request *request = ask->request;
	struct device_note reply;

	assert_on_shard(request->worker->shard);
	if (rpc->result == 0 && read_note(slice_of(rpc->reply, rpc->reply_bytes), &reply)) {
		ask->note = reply;
		ask->node = rpc->node;
		ask->result = 0;
	} else if (rpc->result != -ENOENT) {
		ask->result = -EHOSTUNREACH;
	}
	if (rpc->reply)
		explicit_bzero(rpc->reply, rpc->reply_bytes);
	explicit_bzero(&reply, sizeof(reply));
	free(rpc->reply);
	if (ask->result < 0 && ask->asks_all)
		ask_member(ask, next_member(request->worker->services->cluster, rpc->node));
	else
		ask->done(ask);
	request_release(request);
}

uint64_t device_codes_node(const struct services *services)
{
	return CONFIG(CLUSTER) && services->cluster ? cluster_self(services->cluster)->id : 0;
}

void device_ask_start(struct device_ask *ask)
{
	const struct services *services = ask->request->worker->services;
	uint64_t self = device_codes_node(services);

	ask->asks_all = !ask->node;
	ask->result = -ENOENT;
	if (ask->asks_all || ask->node == self)
		ask->result = apply(services->device_codes, &ask->note, request_now_ns(ask->request));
	if (ask->result == 0)
		ask->node = self;
	if (CONFIG(CLUSTER) && services->cluster && ask->node != self)
		ask_member(ask, ask->asks_all ? next_member(services->cluster, 0) : ask->node);
	else
		ask->done(ask);
}

int device_codes_open(struct services *services)
{
	struct device_codes *codes = calloc(1, sizeof(*codes));

	if (!codes)
		return -ENOMEM;
	pthread_mutex_init(&codes->lock, NULL);
	codes->cluster = services->cluster;
	services->device_codes = codes;
	if (CONFIG(CLUSTER) && services->cluster)
		cluster_serve(services->cluster, CLUSTER_SERVICE_DEVICE_CODES, serve, codes);
	return 0;
}

void device_codes_close(struct device_codes *codes)
{
	if (!codes)
		return;
	sweep(codes, UINT64_MAX);
	pthread_mutex_destroy(&codes->lock);
	free(codes);
}
