/*
 * See config_exchange.h. The control thread and the cluster's share the struct under its mutex. No shard takes that.
 *
 * Configurations are compared as route/settings/meaning.h says. A node of release 0.7.0 tells only of its providers,
 * models and prices.
 * A version that no other member has fetched is unavailable while its node is down. With voters, an
 * acknowledged change is undone only if two begin at the same moment, and a node is cut off or slow just then.
 */
#include "route/cluster/config_exchange.h"

#include "core/text.h"
#include "route/cluster/confirmation.h"
#include "route/cluster/internal.h"
#include "route/cluster/record_classes.h"
#include "route/cluster/write_claims.h"
#include "store/sealed.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#define RECORD_ID SLICE("config")
#define FETCH_TIMEOUT_NS (10 * NS_PER_S)
#define FETCH_RETRY_NS NS_PER_S

enum { RECORD_BYTES = 128 + CONFIG_REASON_BYTES, WANTED_MAX = 1024 };
enum { SHARES = 1, COMPARES = 2, OVERRULED = 4, LACKS_SECRETS = 8, IGNORES_EDIT = 16, ESTIMATES = 32 };

/* A node's record. */
struct state {
	uint8_t flags;
	struct config_stamp served;
	uint64_t refused_id;
	struct settings_meaning meaning;
	char reason[CONFIG_REASON_BYTES];
};

struct config_exchange {
	struct cluster *cluster;
	pthread_mutex_t mutex;
	bool offered, settled, has_providers;
	struct state own;
	struct slice version, secrets, wanted; /* one allocation, in this order */
	struct config_view view;
	enum { CATCH_UP_NONE, CATCH_UP_WANTED, CATCH_UP_RUNNING } catch_up;
	uint64_t holder; /* a live member that serves view.newest */
	_Atomic(enum config_delivery) delivery;
	char *delivered;
	size_t delivered_bytes;

	/* The cluster's thread alone uses the rest. */
	struct cluster_call call;
	char request[1 + WANTED_MAX * CONFIG_SECRET_ID_BYTES]; /* an enum config_delivery, and the ids of secrets */
	bool fetching;
	uint64_t retry_ns;
	size_t turn; /* The members are asked in turn. */
	struct write_claims claims;
};

/* ---- records ---- */

static void publish(struct config_exchange *exchange, struct gossip *gossip)
{
	const struct gossip_identity *self = &gossip_member_at(gossip, 0)->is;
	const struct gossip_record *before = gossip_get(gossip, RECORD_CLASS_CONFIG, RECORD_ID, self->id);
	const struct state *own = &exchange->own;
	struct gossip_record record = {.class = RECORD_CLASS_CONFIG, .urgent = true, .id = RECORD_ID};
	char bytes[RECORD_BYTES];
	struct packer writer = PACKER(bytes);

	pack_u32(&writer, self->boot);
	pack_u8(&writer, own->flags);
	pack_u64(&writer, own->served.generation);
	pack_u64(&writer, own->served.id);
	pack_u64(&writer, own->refused_id);
	for (unsigned part = 0; part < MEANING_PARTS; part++)
		pack_u64(&writer, own->meaning.of[part]);
	pack_u64(&writer, own->meaning.tables);
	pack_string(&writer, slice_of_string(own->reason));
	for (unsigned part = 0; part < WRITTEN_PARTS; part++)
		pack_u64(&writer, own->meaning.written[part]);
	record.value = packed(&writer);
	if (!before || !slice_equal(before->value, record.value))
		gossip_write(gossip, &record, NULL); /* If it fails, the next tick tries again. */
}

/* Returns the boot number of the process that wrote the record, or 0. */
static uint32_t read_state(const struct gossip_record *record, struct state *state)
{
	struct unpacker reader = unpacker_over(record ? record->value : SLICE(""));
	uint32_t boot = unpack_u32(&reader);
	struct slice reason;

	state->flags = unpack_u8(&reader);
	state->served.generation = unpack_u64(&reader);
	state->served.id = unpack_u64(&reader);
	state->refused_id = unpack_u64(&reader);
	for (unsigned part = 0; part < MEANING_PARTS; part++)
		state->meaning.of[part] = unpack_u64(&reader);
	state->meaning.tables = unpack_u64(&reader);
	reason = unpack_string(&reader);
	snprintf(state->reason, sizeof(state->reason), "%.*s", (int)reason.size, reason.data);
	for (unsigned part = 0; part < WRITTEN_PARTS; part++)
		state->meaning.written[part] = unpack_has_more(&reader) ? unpack_u64(&reader) : 0;
	return reader.bad ? 0 : boot;
}

/* False: the member is down, or its present process has written no record yet. */
static bool state_of(const struct gossip *gossip, const struct gossip_member *member, struct state *state)
{
	return read_state(gossip_get(gossip, RECORD_CLASS_CONFIG, RECORD_ID, member->is.id), state) ==
		       member->is.boot &&
	       gossip_is_live(member);
}

static bool is_behind(const struct config_exchange *exchange)
{
	return exchange->own.flags & SHARES && config_stamp_is_after(exchange->view.newest, exchange->own.served);
}

static bool should_fetch_version(const struct config_exchange *exchange)
{
	return is_behind(exchange) && exchange->view.newest.id != exchange->own.refused_id;
}

static void note_readiness(struct config_exchange *exchange)
{
	bool awaits_version =
		exchange->has_providers ? !exchange->settled && should_fetch_version(exchange) : is_behind(exchange);

	atomic_store(&exchange->cluster->awaits_config, !exchange->offered || exchange->wanted.size || awaits_version);
}

static void note_unconfirmed(struct text *names, const struct gossip_member *member)
{
	struct text longer = *names;

	text_append(&longer, names->size ? "," : "", QUOTED(slice_of_string(member->is.name)));
	if (!longer.full)
		*names = longer;
}

/* A version is on disk before its record is written, so the record holds across a restart. */
static bool has_shared(const struct gossip *gossip, uint64_t node, struct state *state)
{
	return read_state(gossip_get(gossip, RECORD_CLASS_CONFIG, RECORD_ID, node), state) && state->flags & SHARES;
}

/* Voters that share no configuration never serve it. Where the others are no majority, all of them must. */
static bool is_stored(const struct config_exchange *exchange, const struct gossip *gossip)
{
	const struct majority *majority = cluster_majority(exchange->cluster);
	const struct majority_voters *voters = majority_voters(majority);
	unsigned sharing = 0, serving = 0;
	struct state state;

	for (unsigned i = 0; i < voters->count; i++) {
		if (!has_shared(gossip, voters->ids[i], &state))
			continue;
		sharing++;
		serving += !config_stamp_is_after(exchange->own.served, state.served);
	}
	return !majority_in_force(majority) || serving >= MIN(sharing, voters->count / 2 + 1);
}

/* Unlike `newest`, this counts a member that has just restarted, and a voter that gossip still takes for dead. */
static bool is_outdated(const struct config_exchange *exchange, const struct gossip *gossip)
{
	const struct majority *majority = cluster_majority(exchange->cluster);
	struct state state;

	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if ((gossip_is_live(member) || majority_answers(majority, member->is.id)) &&
			has_shared(gossip, member->is.id, &state) &&
			config_stamp_is_after(state.served, exchange->own.served))
			return true;
	}
	return false;
}

static void advance_catch_up(struct config_exchange *exchange, struct gossip *gossip)
{
	const struct majority *majority = cluster_majority(exchange->cluster);

	if (exchange->catch_up == CATCH_UP_WANTED && majority_in_force(majority)) {
		exchange->catch_up = CATCH_UP_RUNNING;
		gossip_catch_up(gossip);
	} else if (exchange->catch_up && (!majority_in_force(majority) || majority_has_fetched(majority))) {
		exchange->catch_up = CATCH_UP_NONE;
		exchange->view.caught_up = true;
	}
}

static void survey(struct config_exchange *exchange, const struct gossip *gossip)
{
	struct config_view *view = &exchange->view;
	struct text names = text_over(view->unconfirmed, sizeof(view->unconfirmed) - 1);
	size_t peers = gossip_member_count(gossip) - 1;

	view->newest = (struct config_stamp){0};
	view->checked_id = exchange->own.served.id;
	view->confirming = false;
	view->outdated = is_outdated(exchange, gossip);
	view->stored = is_stored(exchange, gossip);
	for (size_t i = 0; i < peers; i++) {
		const struct gossip_member *member = gossip_member_at(gossip, 1 + (i + exchange->turn) % peers);
		struct state state;
		bool shares = state_of(gossip, member, &state) && state.flags & SHARES;
		bool behind = config_stamp_is_after(exchange->own.served, state.served);

		if (shares && config_stamp_is_after(state.served, view->newest)) {
			view->newest = state.served;
			exchange->holder = member->is.id;
		}
		view->confirming |= shares && behind && !member->draining && state.refused_id != view->checked_id;
		if (confirmation_is_owed(exchange->cluster, member) && (!shares || behind))
			note_unconfirmed(&names, member);
	}
	view->unconfirmed[names.size] = '\0';
	note_readiness(exchange);
}

/* The survey cannot wait for the tick, since the node may count as caught up by then. */
static void on_record(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct config_exchange *exchange = context;
	struct state state;

	assert_on_shard(cluster_thread(exchange->cluster));
	pthread_mutex_lock(&exchange->mutex);
	if (read_state(record, &state))
		exchange->view.generation_max = MAX(exchange->view.generation_max, state.served.generation);
	if (cluster_speaks(exchange->cluster))
		survey(exchange, exchange->cluster->gossip);
	pthread_mutex_unlock(&exchange->mutex);
}

/* A member that comes back may end the catch-up without a new record. */
static void on_member_changed(void *context, const struct gossip_member *)
{
	struct config_exchange *exchange = context;

	pthread_mutex_lock(&exchange->mutex);
	if (cluster_speaks(exchange->cluster))
		survey(exchange, exchange->cluster->gossip);
	pthread_mutex_unlock(&exchange->mutex);
}

/* ---- problems: each returns the detail of a member's, or NULL ---- */

static const char *find_difference(const struct state *own, const struct state *state)
{
	static const char *const details[1 << MEANING_PARTS] = {NULL, "The providers differ.", "The models differ.",
		"The providers and models differ.", "The catalog's prices differ.",
		"The providers and the catalog's prices differ.", "The models and the catalog's prices differ.",
		"The providers, the models and the catalog's prices differ."};
	static const char *const written[WRITTEN_PARTS] = {
		[WRITTEN_MODELS] = "The providers, the models or the catalog's prices differ.",
		[WRITTEN_KEYS] = "The keys differ.",
		[WRITTEN_OTHERS] = "A shared section differs, such as workspaces, teams, identity or routing."};
	const bool has_same_tables = own->meaning.tables == state->meaning.tables;
	unsigned parts = 0;

	if (!(own->flags & state->flags & COMPARES))
		return nullptr;
	if ((own->flags ^ state->flags) & ESTIMATES)
		return "The setting `reservations` differs.";
	for (unsigned part = 0; has_same_tables && part < MEANING_PARTS; part++)
		parts |= (unsigned)(own->meaning.of[part] != state->meaning.of[part]) << part;
	for (unsigned part = has_same_tables ? WRITTEN_KEYS : WRITTEN_MODELS; !parts && part < WRITTEN_PARTS; part++) {
		const uint64_t one = own->meaning.written[part], other = state->meaning.written[part];

		if (one && other && one != other)
			return written[part];
	}
	return details[parts];
}

static const char *find_detail(enum cluster_problem problem, const struct state *own, const struct state *state)
{
	static const uint8_t flags[CLUSTER_PROBLEMS] = {[PROBLEM_CONFIG_CONFLICT] = OVERRULED,
		[PROBLEM_CONFIG_EDIT_IGNORED] = IGNORES_EDIT,
		[PROBLEM_SECRETS_MISSING] = LACKS_SECRETS};

	if (problem == PROBLEM_CONFIG_DIFFERS)
		return find_difference(own, state);
	if (problem == PROBLEM_CONFIG_NOT_APPLIED)
		return state->refused_id ? state->reason : NULL;
	return state->flags & flags[problem] ? "" : NULL;
}

/* This node's record may lag behind its offer, so the two are not compared. */
static void check(struct config_exchange *exchange, const struct gossip *gossip, enum cluster_problem problem)
{
	struct cluster_case found = {0};
	struct state state;

	for (size_t i = 0; !found.detail && i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		found.node = member->is.name;
		if (state_of(gossip, member, &state))
			found.detail = find_detail(problem, member->self ? &state : &exchange->own, &state);
	}
	cluster_note_problem(exchange->cluster, problem, found, found.detail);
}

/* ---- fetching ---- */

/* An id is the hash of the encrypted form, so only a node that has the same in its file gets a secret. */
static void pack_secrets(struct packer *reply, struct slice secrets, struct slice ids)
{
	for (unsigned i = 0; i < WANTED_MAX && ids.size >= CONFIG_SECRET_ID_BYTES; i++) {
		struct slice secret = config_secret_find(secrets, ids.data);

		if (secret.data) {
			pack_bytes(reply, ids.data, CONFIG_SECRET_ID_BYTES);
			pack_string(reply, secret);
		}
		ids = slice_after(ids, CONFIG_SECRET_ID_BYTES);
	}
}

static void serve(void *context, struct cluster_request *request)
{
	struct config_exchange *exchange = context;
	int asked = request->body.size ? request->body.data[0] : DELIVERY_NONE;
	struct packer reply;
	size_t capacity;

	assert_on_shard(cluster_thread(exchange->cluster));
	if (write_claims_serve(&exchange->claims, exchange->cluster, request))
		return;
	pthread_mutex_lock(&exchange->mutex);
	capacity = exchange->version.size + exchange->secrets.size + 1;
	reply = packer_over(malloc(capacity), capacity);
	if (asked == DELIVERY_VERSION)
		pack_slice(&reply, exchange->version);
	else if (asked == DELIVERY_SECRETS)
		pack_secrets(&reply, exchange->secrets, slice_after(request->body, 1));
	pthread_mutex_unlock(&exchange->mutex);
	cluster_reply(request, cluster_thread(exchange->cluster), reply.full ? -ENOMEM : 0, reply.start,
		packed_bytes(&reply));
}

static void on_reply(struct cluster_call *call)
{
	struct config_exchange *exchange = container_of(call, struct config_exchange, call);

	assert_on_shard(cluster_thread(exchange->cluster));
	assert(exchange->fetching && !exchange->delivery); /* no delivery replaces one that was not taken */
	exchange->fetching = false;
	exchange->turn++;
	exchange->retry_ns = cluster_now_ns(exchange->cluster) + FETCH_RETRY_NS;
	if (call->result < 0 || !call->reply_bytes) {
		free(call->reply);
		return;
	}
	pthread_mutex_lock(&exchange->mutex);
	exchange->delivery = (enum config_delivery)exchange->request[0];
	exchange->delivered = call->reply;
	exchange->delivered_bytes = call->reply_bytes;
	pthread_mutex_unlock(&exchange->mutex);
}

static void fetch(struct config_exchange *exchange, const struct gossip *gossip)
{
	size_t peers = gossip_member_count(gossip) - 1;
	struct packer request = PACKER(exchange->request);
	uint64_t node = exchange->holder;

	if (exchange->fetching || exchange->delivery || cluster_now_ns(exchange->cluster) < exchange->retry_ns)
		return;
	if (should_fetch_version(exchange)) {
		pack_u8(&request, DELIVERY_VERSION);
	} else if (exchange->wanted.size && peers && exchange->own.refused_id != CONFIG_ID_OF_FILE) {
		node = gossip_member_at(gossip, 1 + exchange->turn % peers)->is.id;
		pack_u8(&request, DELIVERY_SECRETS);
		pack_bytes(&request, exchange->wanted.data, MIN(exchange->wanted.size, sizeof(exchange->request) - 1));
	} else {
		return;
	}
	exchange->fetching = true;
	exchange->call = (struct cluster_call){.shard = cluster_thread(exchange->cluster),
		.done = on_reply,
		.node = node,
		.service = CLUSTER_SERVICE_CONFIG,
		.body = packed(&request),
		.timeout_ns = FETCH_TIMEOUT_NS};
	cluster_call_start(exchange->cluster, &exchange->call);
}

static void on_tick(void *context)
{
	struct config_exchange *exchange = context;
	struct gossip *gossip = cluster_gossip(exchange->cluster);

	pthread_mutex_lock(&exchange->mutex);
	advance_catch_up(exchange, gossip);
	if (exchange->offered) {
		/* The pause between fetches is for failures, so it ends with a success. */
		if (exchange->view.checked_id != exchange->own.served.id)
			exchange->retry_ns = 0;
		publish(exchange, gossip);
		survey(exchange, gossip);
		for (unsigned problem = PROBLEM_CONFIG_DIFFERS; problem <= PROBLEM_SECRETS_MISSING; problem++)
			check(exchange, gossip, problem);
		fetch(exchange, gossip);
	} else {
		survey(exchange, gossip); /* The node may catch up first, and the offer then decides if it is ready. */
	}
	pthread_mutex_unlock(&exchange->mutex);
}

/* ---- the control thread's side ---- */

static void free_offer(struct config_exchange *exchange)
{
	if (exchange->offered)
		sealed_free((char *)(uintptr_t)exchange->version.data, exchange->version.size + exchange->secrets.size);
}

bool config_exchange_offer(struct config_exchange *exchange, const struct config_offer *offer)
{
	size_t bytes = offer->version.size + offer->secrets.size + offer->wanted.size + 1;
	struct packer copy = packer_over(malloc(bytes), bytes);

	if (!copy.start)
		return false;
	pack_slice(&copy, offer->version);
	pack_slice(&copy, offer->secrets);
	pack_slice(&copy, offer->wanted);
	pthread_mutex_lock(&exchange->mutex);
	free_offer(exchange);
	exchange->offered = true;
	exchange->has_providers = offer->has_providers;
	exchange->version = slice_of(copy.start, offer->version.size);
	exchange->secrets = slice_of(copy.start + offer->version.size, offer->secrets.size);
	exchange->wanted = slice_of(copy.at - offer->wanted.size, offer->wanted.size);
	exchange->own = (struct state){.served = offer->served,
		.meaning = offer->meaning,
		.flags = (offer->shares ? SHARES : 0) | (offer->compares ? COMPARES : 0) |
			 (offer->overruled ? OVERRULED : 0) | (offer->wanted.size ? LACKS_SECRETS : 0) |
			 (offer->ignores_edit ? IGNORES_EDIT : 0) | (offer->meaning.estimates ? ESTIMATES : 0)};
	note_readiness(exchange);
	pthread_mutex_unlock(&exchange->mutex);
	return true;
}

void config_exchange_refuse(struct config_exchange *exchange, uint64_t id, const char *reason)
{
	pthread_mutex_lock(&exchange->mutex);
	exchange->own.refused_id = id;
	snprintf(exchange->own.reason, sizeof(exchange->own.reason), "%s", reason);
	pthread_mutex_unlock(&exchange->mutex);
}

void config_exchange_settle(struct config_exchange *exchange)
{
	pthread_mutex_lock(&exchange->mutex);
	exchange->settled = true;
	note_readiness(exchange);
	pthread_mutex_unlock(&exchange->mutex);
}

void config_exchange_catch_up(struct config_exchange *exchange)
{
	pthread_mutex_lock(&exchange->mutex);
	exchange->catch_up = CATCH_UP_WANTED;
	exchange->view.caught_up = false;
	pthread_mutex_unlock(&exchange->mutex);
}

bool config_exchange_has_delivery(struct config_exchange *exchange)
{
	return atomic_load(&exchange->delivery);
}

enum config_delivery config_exchange_take(struct config_exchange *exchange, char **bytes, size_t *size)
{
	enum config_delivery delivery;

	pthread_mutex_lock(&exchange->mutex);
	delivery = exchange->delivery;
	*bytes = exchange->delivered;
	*size = exchange->delivered_bytes;
	exchange->delivery = DELIVERY_NONE;
	pthread_mutex_unlock(&exchange->mutex);
	return delivery;
}

void config_exchange_view(struct config_exchange *exchange, struct config_view *view)
{
	pthread_mutex_lock(&exchange->mutex);
	*view = exchange->view;
	pthread_mutex_unlock(&exchange->mutex);
}

bool cluster_awaits_config(const struct cluster *cluster)
{
	return atomic_load(&cluster->awaits_config);
}

struct config_exchange *config_exchange_open(struct cluster *cluster)
{
	struct config_exchange *exchange = calloc(1, sizeof(*exchange));

	if (!exchange)
		return NULL;
	exchange->cluster = cluster;
	pthread_mutex_init(&exchange->mutex, NULL);
	note_readiness(exchange);
	gossip_register(cluster->gossip, &(struct gossip_class){.class = RECORD_CLASS_CONFIG,
						 .kind = GOSSIP_DURABLE,
						 .context = exchange,
						 .changed = on_record});
	cluster_serve(cluster, CLUSTER_SERVICE_CONFIG, serve, exchange);
	cluster_add_user(cluster,
		&(struct cluster_user){.context = exchange, .tick = on_tick, .member_changed = on_member_changed});
	return exchange;
}

void config_exchange_close(struct config_exchange *exchange)
{
	if (!exchange)
		return;
	free_offer(exchange);
	if (exchange->delivery)
		sealed_free(exchange->delivered, exchange->delivered_bytes);
	pthread_mutex_destroy(&exchange->mutex);
	free(exchange);
}
