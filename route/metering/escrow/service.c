/* See service.h. */
#include "route/cluster/confirmation.h"
#include "route/cluster/lifecycle.h"
#include "route/cluster/origin.h"
#include "route/cluster/voters.h"
#include "route/metering/escrow/service_internal.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <xxhash.h>

enum { TENANTS_A_TICK = 256, WORKSPACE_ID_BYTES_MAX = 128 };
#define MOVE_NS (15 * NS_PER_S)
#define CONFIRM_NS (2 * NS_PER_S)

/* ---- workspaces ---- */

uint64_t escrow_workspace_hash(struct slice id)
{
	return XXH3_64bits(id.data, id.size);
}

static void free_tenant(void *value)
{
	struct escrow_tenant *tenant = value;

	escrow_payments_free(tenant);
	free(tenant->days);
	free(tenant);
}

static struct escrow_tenant *make_tenant(struct escrow_service *service, struct slice id, uint64_t hash)
{
	struct escrow_tenant *tenant = calloc(1, sizeof(*tenant) + id.size + 1);

	if (!tenant)
		return NULL;
	tenant->hash = hash;
	memcpy(tenant->id, id.data, id.size);
	list_init(&tenant->copies);
	if (!trie_put(&service->tenants, slice_of(&hash, sizeof(hash)), tenant, free_tenant))
		return NULL;
	list_prepend(&service->turns, &tenant->link);
	return tenant;
}

struct escrow_tenant *escrow_tenant_find(struct escrow_service *service, uint64_t hash)
{
	struct escrow_tenant *tenant;

	pthread_mutex_lock(&service->lock);
	tenant = trie_get(&service->tenants, slice_of(&hash, sizeof(hash)));
	pthread_mutex_unlock(&service->lock);
	return tenant;
}

struct escrow_tenant *escrow_tenant_of(struct escrow_service *service, struct slice id)
{
	uint64_t hash = escrow_workspace_hash(id);
	struct escrow_tenant *tenant;

	if (id.size == 0 || id.size > WORKSPACE_ID_BYTES_MAX || memchr(id.data, '\0', id.size))
		return NULL;
	pthread_mutex_lock(&service->lock);
	tenant = trie_get(&service->tenants, slice_of(&hash, sizeof(hash)));
	if (!tenant)
		tenant = make_tenant(service, id, hash);
	pthread_mutex_unlock(&service->lock);
	return tenant;
}

bool escrow_add_workspace(struct escrow_service *service, const char *id, struct balance_meter *balance)
{
	struct escrow_tenant *tenant = escrow_tenant_of(service, slice_of_string(id));

	if (tenant && balance)
		tenant->balance = balance;
	return tenant != NULL;
}

bool escrow_owns(struct escrow_service *service, const char *workspace)
{
	const struct escrow_tenant *tenant =
		escrow_tenant_find(service, escrow_workspace_hash(slice_of_string(workspace)));

	return tenant && tenant->owned;
}

struct escrow *escrow_of(struct escrow_service *service)
{
	return service->escrow;
}

/* Returns the next tenant in rotation, or NULL once `done` has reached the number of tenants. */
static struct escrow_tenant *next_tenant(struct escrow_service *service, size_t done)
{
	struct list *first;

	pthread_mutex_lock(&service->lock);
	first = done < service->tenants.count ? list_take_first(&service->turns) : NULL;
	if (first)
		list_append(&service->turns, first);
	pthread_mutex_unlock(&service->lock);
	return first ? container_of(first, struct escrow_tenant, link) : NULL;
}

static void look_at_tenants(struct escrow_service *service, size_t count)
{
	struct escrow_tenant *tenant;

	if (!cluster_may_count_spend(service->options.cluster))
		return;
	for (size_t i = 0; i < count && (tenant = next_tenant(service, i)); i++) {
		struct escrow_home home = escrow_home(service->escrow, tenant->hash);

		tenant->owned =
			home.owner == cluster_self(service->options.cluster)->id && !escrow_is_cut_off(service->escrow);
		escrow_check_home(service, tenant, home.holder);
		escrow_payments_look(service, tenant);
		escrow_usage_look(service, tenant);
	}
}

/* ---- an operator's moves ---- */

DEFINE_REPLY(on_move_reply, struct escrow_move, message)

/* Lists the members that have not confirmed the move. True while a live one or this node's disk is awaited. */
static bool awaits_members(struct escrow_move *move)
{
	const struct gossip *gossip = escrow_gossip(move->service);
	bool awaits = !gossip_durable(gossip, move->barrier);

	move->unconfirmed_count = 0;
	for (size_t i = 1; i < gossip_member_count(gossip) && move->unconfirmed_count < GOSSIP_MEMBERS_MAX; i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (!confirmation_is_owed(move->service->options.cluster, member) ||
			member->is.id == move->rehome.lost || gossip_confirmed(gossip, member->is.id, move->barrier))
			continue;
		move->unconfirmed[move->unconfirmed_count++] = member->is.id;
		awaits |= gossip_is_live(member);
	}
	return awaits;
}

/*
 * Removes the move's lost node from the voters if there is no majority, without which nobody can mint. The operator
 * vouches that the node has stopped.
 */
static void drop_lost_voter(const struct escrow_move *move)
{
	struct majority *majority = cluster_majority(move->service->options.cluster);

	if (move->rehome.lost && !move->rehome.dry_run && escrow_is_cut_off(move->service->escrow) &&
		!majority_reached(majority))
		majority_force_out(majority, move->rehome.lost);
}

/* Ends a restored member's wait for the others' records if the move names a lost node, even in a dry run. */
static void stop_awaiting_members(const struct escrow_move *move)
{
	struct cluster *cluster = move->service->options.cluster;

	if (move->rehome.lost && cluster_origin(cluster) == REPLICA_RESTORED_MEMBER)
		cluster_settle_origin(cluster, cluster_restored_from(cluster));
}

static bool forfeit_runs(const struct escrow_move *move)
{
	const struct escrow_rehome *rehome = &move->rehome;

	return !rehome->forfeit || rehome->dry_run ||
	       move->forfeit_runs(move->service->options.cluster, rehome->lost, rehome->workspace);
}

/*
 * Tells the cluster that the move's node is lost for good. A node that is named for one workspace only keeps its place
 * among the members.
 */
static bool declare_lost(const struct escrow_move *move)
{
	const struct escrow_rehome *rehome = &move->rehome;

	return !rehome->lost || rehome->workspace || rehome->dry_run ||
	       cluster_declare_lost(move->service->options.cluster, rehome->lost);
}

/* Takes the next step of an operator's move. Returns true when it has ended, with or without success. */
static bool advance_move(struct escrow_move *move)
{
	struct escrow_service *service = move->service;
	uint64_t now_ns = shard_now_ns(service->thread);

	if (!service->speaks || now_ns >= move->deadline_ns)
		return true;
	if (!move->begun && !escrow_may_rehome(service->escrow, &move->rehome)) {
		move->result = -EBUSY;
		return true;
	}
	drop_lost_voter(move);
	stop_awaiting_members(move);
	move->begun = true;
	if (!move->barrier && escrow_rehome(service->escrow, &move->rehome) && forfeit_runs(move) &&
		declare_lost(move)) {
		move->result = 0;
		if (move->rehome.dry_run)
			return true;
		move->barrier = escrow_barrier(service->escrow);
		move->deadline_ns = now_ns + CONFIRM_NS;
	}
	return move->barrier && !awaits_members(move);
}

static void advance_moves(struct escrow_service *service)
{
	list_for_each_safe (move, &service->moves, struct escrow_move, link) {
		if (!advance_move(move))
			continue;
		if (move->rehome.workspace)
			move->home = escrow_home(service->escrow, move->rehome.workspace);
		list_remove(&move->link);
		shard_send(move->shard, &move->message, on_move_reply, service->thread);
	}
}

static void on_move(struct letter *message)
{
	struct escrow_move *move = container_of(message, struct escrow_move, message);
	struct escrow_service *service = move->service;

	assert_on_shard(service->thread);
	if (move->rehome.workspace)
		move->home = escrow_home(service->escrow, move->rehome.workspace);
	move->result = -ETIMEDOUT;
	move->deadline_ns = shard_now_ns(service->thread) + MOVE_NS;
	list_append(&service->moves, &move->link);
	advance_moves(service);
}

void escrow_move_start(struct escrow_service *service, struct escrow_move *move)
{
	move->service = service;
	move->barrier = 0;
	move->begun = false;
	shard_send(service->thread, &move->message, on_move, move->shard);
}

/* ---- the escrow's host ---- */

static uint64_t monotonic_ns(void *context)
{
	return shard_now_ns(((struct escrow_service *)context)->thread);
}

static void wake(void *context)
{
	struct escrow_service *service = context;

	if (service->speaks)
		shard_at_turn_end(service->thread, &service->run);
}

static void alert(void *context, const struct escrow_alert *alert)
{
	struct escrow_service *service = context;
	struct escrow_tenant *tenant = escrow_tenant_find(service, alert->workspace);
	struct escrow_alert told = *alert;

	if (!tenant || service->stopping)
		return;
	told.has_open_top_up = alert->id.kind == ESCROW_BALANCE && escrow_has_open_top_up(service, tenant);
	/* A balance looks low while payments are still on their way into this node's ledger. */
	if (alert->id.kind != ESCROW_BALANCE ||
		(gossip_caught_up(escrow_gossip(service)) && list_empty(&tenant->copies)))
		service->options.alert(service->options.meters.context, tenant->id, &told);
}

static void fall_silent(struct escrow_service *service)
{
	service->speaks = false;
	timer_disarm(&service->thread->timers, &service->timer);
	turn_hook_withdraw(&service->run);
	escrow_set_phase(service->escrow, ESCROW_SILENT);
	advance_moves(service);
	escrow_payments_answer(service);
	escrow_top_ups_answer(service);
	/* Nothing runs from now on, so whatever still waited would get no reply. */
	assert(list_empty(&service->moves) && list_empty(&service->payments) && list_empty(&service->top_ups));
}

static void configure(struct escrow_service *service)
{
	struct cluster *cluster = service->options.cluster;
	const struct cluster_settings *current = cluster_settings(cluster);
	struct escrow_settings settings = {.mode = current->budget_mode,
		.epsilon_percent = current->epsilon_percent,
		.max_nodes = current->max_nodes,
		.wait_ns = current->lease_wait_ms * NS_PER_MS,
		.restored_from = cluster_restored_from(cluster),
		.awaits_origin = !cluster_may_count_spend(service->options.cluster),
		.served_alone = service->served_alone};

	snprintf(settings.home, sizeof(settings.home), "%s", current->home ? current->home : "");
	settings.seed_count = cluster_seeds(cluster, settings.seeds);
	service->awaits_origin = settings.awaits_origin;
	escrow_configure(service->escrow, &settings);
}

/*
 * Publishes what a restored store has inherited. The first look takes a restored store's receipts for inherited ones,
 * so it must precede the first lease.
 */
static void note_inheritance(struct escrow_service *service)
{
	if (!service->speaks || !cluster_may_count_spend(service->options.cluster) || !escrow_usage_inherits(service))
		return;
	look_at_tenants(service, SIZE_MAX);
	escrow_usage_end_inheritance(service);
}

/* Whether members remain, and none of them has this node's last payment. */
static bool has_only_copy_of_payment(struct escrow_service *service)
{
	const struct gossip *gossip = escrow_gossip(service);
	bool one_remains = false;

	for (size_t i = 1; i < gossip_member_count(gossip); i++) {
		const struct gossip_member *member = gossip_member_at(gossip, i);

		if (member->state == GOSSIP_LEFT)
			continue;
		if (gossip_confirmed(gossip, member->is.id, service->payment_seq))
			return false;
		one_remains = true;
	}
	return one_remains;
}

static void run(struct turn_hook *hook)
{
	struct escrow_service *service = container_of(hook, struct escrow_service, run);

	if (service->stopping && !cluster_speaks(service->options.cluster)) { /* the stop took too long */
		fall_silent(service);
		return;
	}
	if (service->speaks &&
		service->awaits_origin ==
			cluster_may_count_spend(service->options.cluster)) /* it cannot wait for the tick */
		configure(service);
	note_inheritance(service);
	timer_arm(&service->thread->timers, &service->timer, escrow_run(service->escrow));
	escrow_payments_answer(service);
	escrow_top_ups_answer(service);
	cluster_note_only_copy(service->options.cluster, has_only_copy_of_payment(service));
	escrow_gossip(service); /* makes gossip send and sync */
}

static void on_timer(struct timer *timer)
{
	wake(container_of(timer, struct escrow_service, timer));
}

/* ---- the cluster's user ---- */

static void on_tick(void *context)
{
	struct escrow_service *service = context;

	assert_on_shard(service->thread);
	if (!service->speaks)
		return;
	configure(service);
	look_at_tenants(service, TENANTS_A_TICK);
	advance_moves(service);
}

static void on_start(void *context)
{
	struct escrow_service *service = context;
	const struct gossip *gossip = escrow_gossip(service);

	for (size_t i = 0; i < gossip_head_count(gossip); i++)
		service->served_alone &= !gossip_head_at(gossip, i).have; /* a member has stored records */
	service->speaks = true;
	service->stopping = false;
	escrow_set_phase(service->escrow, ESCROW_SERVING);
	on_tick(service);
}

static void on_message(void *context, const struct gossip_member *from, uint8_t type, struct slice body)
{
	escrow_receive(escrow_of(context), from->is.id, type, body);
}

static void on_drain(void *context)
{
	struct escrow_service *service = context;

	if (service->speaks && !service->stopping)
		escrow_set_phase(service->escrow, ESCROW_DRAINING);
}

static void read_nothing(struct store_work *, struct kv *)
{
}

static void on_last_count(struct store_work *work)
{
	struct escrow_service *service = container_of(work, struct escrow_service, last_count);

	service->counting = false;
	if (!service->speaks)
		return;
	look_at_tenants(service, SIZE_MAX);
	escrow_set_phase(service->escrow, service->last_phase);
	wake(service);
}

/*
 * Begins a stop by waiting until the store has counted all receipts. The last calls' receipts may still be in a
 * journal, and the other nodes' balances would lack them.
 */
static void begin_exit(struct escrow_service *service, enum cluster_stop why)
{
	service->counting = true;
	service->last_phase = why == CLUSTER_STOP_LEAVE ? ESCROW_LEAVING : ESCROW_STOPPING;
	service->last_count = (struct store_work){
		.shard = service->thread, .run = read_nothing, .done = on_last_count, .needs_counters = true};
	store_work_start(service->options.store, &service->last_count);
}

static bool on_stop(void *context, enum cluster_stop why)
{
	struct escrow_service *service = context;
	bool exits = service->speaks && why != CLUSTER_STOP_HANDOVER, first = !service->stopping;

	assert_on_shard(service->thread);
	service->stopping = true;
	if (exits && first)
		begin_exit(service, why);
	if (service->posting || service->counting || !list_empty(&service->payments) ||
		(exits && !escrow_settled(service->escrow))) {
		wake(service);
		return false;
	}
	fall_silent(service);
	return true;
}

struct escrow_service *escrow_service_open(const struct escrow_service_options *options)
{
	struct escrow_service *service = calloc(1, sizeof(*service));
	const struct escrow_host host = {
		service, monotonic_ns, wake, alert, cluster_majority(options->cluster), options->meters};
	const struct cluster_user loans = {service, ESCROW_BORROW, ESCROW_LEND, .message = on_message};
	const struct cluster_user rest = {service, ESCROW_RECALL, ESCROW_WITNESS, .message = on_message,
		.start = on_start, .tick = on_tick, .progress = wake, .drain = on_drain, .stop = on_stop,
		.status = escrow_print_status, .metrics = escrow_print_metrics};

	if (!service)
		return NULL;
	service->options = *options;
	service->escrow = escrow_open(escrow_gossip(service), &host);
	if (!service->escrow) {
		free(service);
		return NULL;
	}
	service->thread = cluster_thread(options->cluster);
	service->served_alone = store_counts(options->store).receipts > 0;
	pthread_mutex_init(&service->lock, NULL);
	turn_hook_init(&service->run, run);
	timer_init(&service->timer, on_timer);
	list_init(&service->turns);
	list_init(&service->moves);
	list_init(&service->payments);
	cluster_add_user(options->cluster, &loans);
	cluster_add_user(options->cluster, &rest);
	escrow_payments_open(service);
	escrow_top_ups_open(service);
	escrow_usage_open(service);
	return service;
}

void escrow_service_close(struct escrow_service *service)
{
	escrow_close(service->escrow);
	trie_fini(&service->tenants);
	pthread_mutex_destroy(&service->lock);
	free(service);
}
