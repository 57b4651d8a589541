/*
 * The entries of cluster.join: their addresses, and the node at each. A node is asked for its id, since the address in
 * `join` may differ from the one that it advertises.
 */
#include "core/resolve.h"
#include "core/pack.h"
#include "route/cluster/internal.h"

#include <errno.h>
#include <stdlib.h>

#define RESOLVE_EVERY_NS (10 * NS_PER_S)
#define RESOLVE_RETRY_NS NS_PER_S
#define PROBE_TIMEOUT_NS (5 * NS_PER_S)
#define PROBE_RETRY_NS (500 * NS_PER_MS)

struct seed {
	struct gossip_address address;
	uint64_t id, probe_at_ns;
};

struct entry {
	struct cluster *cluster;
	char host[RESOLVE_NAME_MAX + 1];
	uint16_t port;
	struct resolve_query query; /* may be for an earlier host, if a reload intervened */
	bool resolving, warned;
	uint64_t resolve_at_ns;
	struct seed seeds[RESOLVE_ADDRESSES_MAX]; /* kept while the name fails to resolve */
	unsigned seed_count;
};

struct cluster_seeds {
	struct entry entries[GOSSIP_SEEDS_MAX];
	unsigned count;
};

struct probe {
	struct cluster_call call;
	struct entry *entry;
	struct gossip_address address;
};

static struct seed *find_seed(struct entry *entry, const struct gossip_address *address)
{
	for (unsigned i = 0; i < entry->seed_count; i++)
		if (memcmp(&entry->seeds[i].address, address, sizeof(*address)) == 0)
			return &entry->seeds[i];
	return NULL;
}

static void tell_gossip(struct cluster *cluster)
{
	const struct cluster_seeds *all = cluster->seeds;
	struct gossip_address addresses[GOSSIP_SEEDS_MAX];
	unsigned count = 0;

	for (const struct entry *entry = all->entries; entry < all->entries + all->count; entry++)
		for (unsigned i = 0; i < entry->seed_count && count < GOSSIP_SEEDS_MAX; i++)
			addresses[count++] = entry->seeds[i].address;
	gossip_set_seeds(cluster_gossip(cluster), addresses, count);
}

unsigned cluster_seeds(const struct cluster *cluster, uint64_t ids[static GOSSIP_SEEDS_MAX])
{
	const struct cluster_seeds *all = cluster->seeds;
	unsigned count = 0;

	for (const struct entry *entry = all->entries; entry < all->entries + all->count; entry++) {
		if (!entry->seed_count && count < GOSSIP_SEEDS_MAX)
			ids[count++] = 0;
		for (unsigned i = 0; i < entry->seed_count && count < GOSSIP_SEEDS_MAX; i++)
			ids[count++] = entry->seeds[i].id;
	}
	return count;
}

/* ---- names ---- */

/* If a name has addresses of both families, use those of cluster.bind's family. */
static sa_family_t usable_family(const struct entry *entry)
{
	for (unsigned i = 0; i < entry->query.count; i++)
		if (entry->query.addresses[i].ss_family == entry->cluster->bound.ss_family)
			return entry->cluster->bound.ss_family;
	return AF_INET;
}

static void take_addresses(struct entry *entry)
{
	struct seed seeds[RESOLVE_ADDRESSES_MAX];
	sa_family_t family = usable_family(entry);
	unsigned count = 0, known_count = 0;

	for (unsigned i = 0; i < entry->query.count; i++) {
		struct gossip_address address = cluster_address_of(&entry->query.addresses[i]);
		const struct seed *known = find_seed(entry, &address);

		if (entry->query.addresses[i].ss_family != family)
			continue;
		seeds[count++] = known ? *known : (struct seed){.address = address};
		known_count += known != NULL;
	}
	if (known_count == count && count == entry->seed_count)
		return;
	memcpy(entry->seeds, seeds, count * sizeof(*seeds));
	entry->seed_count = count;
	tell_gossip(entry->cluster);
}

static void warn_once(struct entry *entry, const char *message)
{
	if (!entry->warned)
		cluster_say(entry->cluster, LOG_WARN, message, LOG_TEXT("host", slice_of_string(entry->host)),
			LOG_INT("port", entry->port));
	entry->warned = true;
}

static void on_resolved(struct resolve_query *query)
{
	struct entry *entry = container_of(query, struct entry, query);

	entry->resolving = false;
	if (query->port != entry->port || strcmp(query->name, entry->host) != 0)
		return;
	if (query->result == 0)
		take_addresses(entry);
	if (!entry->seed_count)
		warn_once(entry, "cluster.join names a host without a usable address");
	entry->resolve_at_ns =
		cluster_now_ns(entry->cluster) + (entry->seed_count ? RESOLVE_EVERY_NS : RESOLVE_RETRY_NS);
}

static void resolve(struct entry *entry)
{
	entry->query =
		(struct resolve_query){.shard = &entry->cluster->shard, .done = on_resolved, .port = entry->port};
	memcpy(entry->query.name, entry->host, sizeof(entry->host));
	entry->resolving = true;
	if (resolve_known(&entry->query))
		on_resolved(&entry->query);
	else
		resolve_start(entry->cluster->resolver, &entry->query);
}

/* ---- ids ---- */

static void tell_id(void *context, struct cluster_request *request)
{
	struct cluster *cluster = context;
	struct packer reply = packer_over(malloc(8), 8);

	if (reply.start)
		pack_u64(&reply, cluster_self(cluster)->id);
	cluster_reply(request, &cluster->shard, reply.start ? 0 : -ENOMEM, reply.start, packed_bytes(&reply));
}

static void on_probed(struct cluster_call *call)
{
	struct probe *probe = container_of(call, struct probe, call);
	struct unpacker reply = unpacker_over(slice_of(call->reply, call->reply_bytes));
	struct seed *seed = find_seed(probe->entry, &probe->address);
	uint64_t id = call->result == 0 ? unpack_u64(&reply) : 0;

	if (seed && id) {
		if (seed->id == id && !gossip_member(call->cluster->gossip, id))
			warn_once(probe->entry, "cluster.join names a node that answers by TCP alone: check UDP, "
						"clocks, advertise and max_nodes");
		else
			probe->entry->warned = false;
		seed->id = id;
		tell_gossip(call->cluster); /* The node may have started after gossip last tried it. */
	} else if (seed && !seed->id && cluster_listens(call->cluster)) {
		seed->probe_at_ns = cluster_now_ns(call->cluster) + PROBE_RETRY_NS;
		warn_once(probe->entry, "cluster.join names a node that is not reachable or has other keys");
	}
	free(call->reply);
	free(probe);
}

/* While a seed's node is down, a new node may take its address. */
static void probe_if_due(struct entry *entry, struct seed *seed)
{
	struct cluster *cluster = entry->cluster;
	const struct gossip_member *member = seed->id ? gossip_member(cluster->gossip, seed->id) : NULL;
	struct probe *probe;

	if ((member && member->state == GOSSIP_ALIVE) || cluster_now_ns(cluster) < seed->probe_at_ns)
		return;
	seed->probe_at_ns = cluster_now_ns(cluster) + PROBE_TIMEOUT_NS + PROBE_RETRY_NS;
	probe = malloc(sizeof(*probe));
	if (!probe)
		return;
	*probe = (struct probe){.call = {.shard = &cluster->shard,
					.done = on_probed,
					.service = CLUSTER_SERVICE_IDENTITY,
					.timeout_ns = PROBE_TIMEOUT_NS},
		.entry = entry,
		.address = seed->address};
	cluster_call_address(cluster, &probe->call, &seed->address);
}

void cluster_seeds_tick(struct cluster *cluster)
{
	struct cluster_seeds *all = cluster->seeds;

	for (struct entry *entry = all->entries; entry < all->entries + all->count; entry++) {
		if (!entry->resolving && cluster_now_ns(cluster) >= entry->resolve_at_ns)
			resolve(entry);
		for (unsigned i = 0; i < entry->seed_count; i++)
			probe_if_due(entry, &entry->seeds[i]);
	}
	cluster->has_joined = gossip_knows_members(cluster->gossip) || !cluster_has_other_seed(cluster);
}

bool cluster_has_other_seed(const struct cluster *cluster)
{
	uint64_t seeds[GOSSIP_SEEDS_MAX];

	for (unsigned i = cluster_seeds(cluster, seeds); i > 0; i--)
		if (seeds[i - 1] != cluster_self(cluster)->id)
			return true;
	return false;
}

bool cluster_is_joining(const struct cluster *cluster)
{
	return !cluster->has_joined;
}

/* ---- settings ---- */

/* `peer` must have passed check_peer(). Returns true if the entry changed. */
static bool set_entry(struct entry *entry, const char *peer)
{
	const char *colon = strrchr(peer, ':');
	size_t bracket = peer[0] == '[';
	struct slice host = slice_of(peer + bracket, (size_t)(colon - peer) - 2 * bracket);
	uint16_t port = (uint16_t)strtoul(colon + 1, NULL, 10);
	struct text text = text_over(entry->host, RESOLVE_NAME_MAX);

	if (port == entry->port && slice_equal(host, slice_of_string(entry->host)))
		return false;
	text_add(&text, host);
	entry->host[text.size] = '\0';
	entry->port = port;
	entry->seed_count = 0;
	entry->resolve_at_ns = 0;
	entry->warned = false;
	return true;
}

void cluster_seeds_configure(struct cluster *cluster, const struct strings *join)
{
	bool changed = cluster->seeds->count != join->count;

	cluster->seeds->count = join->count;
	for (unsigned i = 0; i < join->count; i++) {
		cluster->seeds->entries[i].cluster = cluster;
		changed |= set_entry(&cluster->seeds->entries[i], join->list[i]);
	}
	if (changed)
		tell_gossip(cluster);
}

int cluster_seeds_open(struct cluster *cluster)
{
	cluster_serve(cluster, CLUSTER_SERVICE_IDENTITY, tell_id, cluster);
	cluster->seeds = calloc(1, sizeof(*cluster->seeds));
	return cluster->seeds ? 0 : -ENOMEM;
}
