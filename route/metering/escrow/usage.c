/*
 * USAGE: what each node's receipts of a workspace come to in a day, for the ledger's lines and the watch over spending.
 *
 *   id:    u32 day, the workspace's id
 *   value: spend, hosted spend and hosted calls. A restored store adds the same for the old receipts that its old node
 *          counts, and which come off; and then for all of its old receipts.
 *
 * A record with an id too short for a day says that a restored store has noted all of its old receipts.
 */
#include "route/cluster/origin.h"
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/service_internal.h"

#include <stdlib.h>

enum { WATCHED_DAYS = 9, HISTORY_DAYS = 3660, DAY_S = 86400 };
#define LOOK_NS (2 * NS_PER_S)
#define LINES_LAG_NS (5 * NS_PER_S)
#define NOTED_ID SLICE("n")

struct day_record {
	struct ledger_day counted, inherited, restored;
};

static void code_day(struct codec codec, struct ledger_day *day)
{
	CODE(codec, amount, day->spend_nusd);
	CODE(codec, amount, day->hosted_nusd);
	CODE(codec, amount, day->hosted_calls);
}

static struct day_record read_record(const struct gossip_record *record)
{
	struct unpacker reader = unpacker_over(record ? record->value : SLICE(""));
	struct day_record read = {0};

	code_day(codec_reading(&reader), &read.counted);
	code_day(codec_reading(&reader), &read.inherited);
	code_day(codec_reading(&reader), &read.restored);
	return read;
}

static uint32_t current_day(void)
{
	return (uint32_t)(clock_wall_ns() / NS_PER_S / DAY_S);
}

/* ---- the other nodes' usage ---- */

/* Finds or adds a tenant's sums of one day. The caller holds the lock. NULL: out of memory, so the day is not shown. */
static struct ledger_day *day_of(struct escrow_tenant *tenant, uint32_t day)
{
	size_t at = tenant->day_count;
	struct ledger_day *days;

	while (at > 0 && tenant->days[at - 1].day > day)
		at--;
	if (at > 0 && tenant->days[at - 1].day == day)
		return &tenant->days[at - 1];
	days = reallocarray(tenant->days, tenant->day_count + 1, sizeof(*days));
	if (!days)
		return NULL;
	memmove(&days[at + 1], &days[at], (tenant->day_count++ - at) * sizeof(*days));
	days[at] = (struct ledger_day){.day = day};
	tenant->days = days;
	return &days[at];
}

static void add_change(struct ledger_day *sum, const struct ledger_day *plus, const struct ledger_day *minus)
{
	sum->spend_nusd = add_nusd(sum->spend_nusd, plus->spend_nusd - minus->spend_nusd);
	sum->hosted_nusd = add_nusd(sum->hosted_nusd, plus->hosted_nusd - minus->hosted_nusd);
	sum->hosted_calls = add_nusd(sum->hosted_calls, plus->hosted_calls - minus->hosted_calls);
}

static void count(struct escrow_service *service, const struct gossip_record *record, const struct day_record *before)
{
	struct unpacker id = unpacker_over(record->id);
	uint32_t day = unpack_u32(&id);
	struct escrow_tenant *tenant = id.bad ? NULL : escrow_tenant_of(service, unpack_rest(&id));
	struct day_record now = read_record(record);
	struct ledger_day change = {0}, *sum;

	assert_on_shard(service->thread);
	if (!tenant)
		return;
	if (record->origin == cluster_restored_from(service->options.cluster))
		tenant->total_nusd = -1; /* the next look leaves to that node what it has reported late */
	add_change(&change, &before->inherited, &now.inherited);
	if (record->origin == cluster_self(service->options.cluster)->id)
		tenant->hosted_nusd =
			add_nusd(tenant->hosted_nusd, now.counted.hosted_nusd - before->counted.hosted_nusd);
	else
		add_change(&change, &now.counted, &before->counted);
	pthread_mutex_lock(&service->lock);
	sum = day_of(tenant, day);
	if (sum)
		add_change(sum, &change, &(struct ledger_day){0});
	/* What a node catches up on at its start was not spent in this hour. */
	if (day >= current_day() && service->speaks && gossip_caught_up(escrow_gossip(service)))
		tenant->elsewhere_nusd = add_nusd(tenant->elsewhere_nusd, change.spend_nusd);
	pthread_mutex_unlock(&service->lock);
}

static void changed(void *context, const struct gossip_record *record, const struct gossip_record *before)
{
	struct day_record earlier = read_record(before);

	count(context, record, &earlier);
}

int64_t escrow_spent_elsewhere_nusd(struct escrow_service *service, const char *workspace, uint32_t day)
{
	const struct escrow_tenant *tenant =
		escrow_tenant_find(service, escrow_workspace_hash(slice_of_string(workspace)));
	int64_t nusd;

	if (!tenant)
		return 0;
	pthread_mutex_lock(&service->lock);
	nusd = day ? 0 : tenant->elsewhere_nusd;
	for (size_t i = tenant->day_count; day && i > 0 && tenant->days[i - 1].day >= day; i--)
		if (tenant->days[i - 1].day == day)
			nusd = tenant->days[i - 1].spend_nusd;
	pthread_mutex_unlock(&service->lock);
	return nusd;
}

int escrow_each_day_elsewhere(void *context, struct slice workspace, ledger_visit_day *visit, void *visitor)
{
	struct escrow_service *service = context;
	const struct escrow_tenant *tenant = escrow_tenant_find(service, escrow_workspace_hash(workspace));
	int rc = 0;

	pthread_mutex_lock(&service->lock);
	for (size_t i = 0; tenant && rc == 0 && i < tenant->day_count; i++)
		rc = visit(visitor, &tenant->days[i]);
	pthread_mutex_unlock(&service->lock);
	return rc;
}

/* ---- what the leases count ---- */

/*
 * Samples the balance's spend, so that it can be shown with a delay. Leases tell of spend sooner than these records,
 * and a balance must not run ahead of its lines.
 */
static void sample_booked(struct escrow_service *service, struct escrow_tenant *tenant, uint64_t now_ns)
{
	if (!tenant->balance || now_ns - tenant->booked_ns < LINES_LAG_NS)
		return;
	tenant->earlier_booked_nusd = tenant->booked_nusd;
	tenant->booked_nusd = service->options.booked_nusd(service->options.meters.context, tenant->balance);
	tenant->booked_ns = now_ns;
}

int64_t escrow_earlier_booked_nusd(struct escrow_service *service, struct slice workspace)
{
	const struct escrow_tenant *tenant = escrow_tenant_find(service, escrow_workspace_hash(workspace));

	return tenant ? tenant->earlier_booked_nusd : 0;
}

/* ---- this node's usage ---- */

/*
 * Raises a day's inherited spend to what the old node has reported. This node counts the old receipts that the old node
 * has not reported, until it does.
 */
static void inherit(struct day_record *own, const struct ledger_day *reported)
{
	struct ledger_day *day = &own->inherited;

	day->spend_nusd = escrow_max(day->spend_nusd, escrow_min(own->restored.spend_nusd, reported->spend_nusd));
	day->hosted_nusd = escrow_max(day->hosted_nusd, escrow_min(own->restored.hosted_nusd, reported->hosted_nusd));
	day->hosted_calls =
		escrow_max(day->hosted_calls, escrow_min(own->restored.hosted_calls, reported->hosted_calls));
}

static bool has_grown(const struct ledger_day *now, const struct ledger_day *before)
{
	return now->spend_nusd > before->spend_nusd || now->hosted_calls > before->hosted_calls;
}

bool escrow_usage_inherits(struct escrow_service *service)
{
	const struct cluster *cluster = service->options.cluster;

	return cluster_restored_from(cluster) &&
	       !gossip_get(escrow_gossip(service), RECORD_CLASS_USAGE, NOTED_ID, cluster_self(cluster)->id);
}

/* Records that the inheritance has been noted. If memory runs out, the next turn tries again. */
void escrow_usage_end_inheritance(struct escrow_service *service)
{
	gossip_write(
		escrow_gossip(service), &(struct gossip_record){.class = RECORD_CLASS_USAGE, .id = NOTED_ID}, NULL);
}

static void publish_day(struct escrow_service *service, struct escrow_tenant *tenant, struct ledger_day *day)
{
	const struct cluster *cluster = service->options.cluster;
	struct gossip *gossip = escrow_gossip(service);
	uint8_t id_bytes[GOSSIP_ID_BYTES_MAX], value_bytes[9 * PACK_VARINT_BYTES_MAX];
	struct packer id = PACKER(id_bytes), value = PACKER(value_bytes);
	struct gossip_record record = {.class = RECORD_CLASS_USAGE,
		.origin = cluster_self(cluster)->id,
		.expires_s = day->hosted_calls ? 0 : (day->day + WATCHED_DAYS) * DAY_S};
	const struct gossip_record *own;
	struct day_record before, now, ancestor;

	pack_fixed(&id, day->day, 4);
	pack_slice(&id, slice_of_string(tenant->id));
	record.id = packed(&id);
	own = gossip_get(gossip, record.class, record.id, record.origin);
	now = before = read_record(own);
	if (!own && escrow_usage_inherits(service))
		now.restored = *day;
	ancestor = read_record(gossip_get(gossip, record.class, record.id, cluster_restored_from(cluster)));
	inherit(&now, &ancestor.counted);
	if (!has_grown(day, &before.counted) && !has_grown(&now.inherited, &before.inherited))
		return;
	code_day(codec_writing(&value), has_grown(day, &before.counted) ? day : &before.counted);
	code_day(codec_writing(&value), &now.inherited);
	if (now.restored.spend_nusd || now.restored.hosted_calls)
		code_day(codec_writing(&value), &now.restored);
	record.value = packed(&value);
	if (gossip_write(gossip, &record, NULL) == 0)
		count(service, &record, &before);
}

/*
 * Publishes a tenant's daily spend if it has changed. The first call goes back until all hosted spend is in records,
 * since the node may have served alone before. It begins with tomorrow, which the clock of a restored store's old node
 * may have reached.
 */
void escrow_usage_look(struct escrow_service *service, struct escrow_tenant *tenant)
{
	const struct store *store = service->options.store;
	struct slice id = slice_of_string(tenant->id);
	uint64_t now_ns = shard_now_ns(service->thread);
	uint32_t last_day = current_day() + !tenant->usage_ns, recent_days = tenant->usage_ns ? 2 : WATCHED_DAYS;
	int64_t total_nusd, hosted_nusd;

	sample_booked(service, tenant, now_ns);
	if (tenant->usage_ns && now_ns - tenant->usage_ns < LOOK_NS && !service->stopping)
		return;
	/* After a rollback it would replace higher records, and nobody can read them before a member answers. */
	if (!gossip_has_own_records(escrow_gossip(service)) && !escrow_usage_inherits(service))
		return;
	total_nusd = store_total_nusd(store, COUNTER_WORKSPACE, id, SLICE(""));
	hosted_nusd = tenant->usage_ns ? 0 : store_total_nusd(store, COUNTER_HOSTED, id, SLICE(""));
	for (uint32_t age = 0; total_nusd != tenant->total_nusd && age < HISTORY_DAYS && age < last_day; age++) {
		struct ledger_day day;

		if (age >= recent_days && tenant->hosted_nusd >= hosted_nusd)
			break;
		day = ledger_day(store, id, last_day - age);
		if (age < recent_days || day.hosted_calls)
			publish_day(service, tenant, &day);
	}
	tenant->total_nusd = total_nusd;
	tenant->usage_ns = now_ns;
}

void escrow_usage_open(struct escrow_service *service)
{
	gossip_register(escrow_gossip(service), &(struct gossip_class){.class = RECORD_CLASS_USAGE,
							.kind = GOSSIP_DURABLE,
							.only_grows = true,
							.context = service,
							.changed = changed});
}
