/* P5 on whole gateways: with `limits_cut_off: deny`, no fault of the network lets a call too many reach the provider.
 */
#include "fuzz/cluster/world.h"

#define KEY "sk-limits-0123456789abcdef0123456789"

enum { LIMIT = 12, EVERY_SEEDS = 3 };

static void configure(struct machine *machine, struct bytes *yaml)
{
	(void)machine;
	bytes_add(yaml,
		SLICE("keys: [{ name: limited, secret: " KEY ", limits: { rph: 12, tpm: 9999, concurrency: 9 } }]\n"));
}

static void on_billed(struct ask *call, int64_t nusd)
{
	struct world *world = call->machine->world;

	(void)nusd;
	if (++*(unsigned *)world->context > LIMIT)
		broken(world->sim, "P5 limits", "%s admitted a call beyond %d", call->machine->name, LIMIT);
}

/* Only every third seed, since quotas.c checks more in less time. */
static uint64_t limits(uint64_t seed)
{
	const unsigned forgetful = FAULT_CRASH | FAULT_RESTART | FAULT_DISK_LOSS;
	unsigned served = 0;
	struct world *world;

	if (seed % EVERY_SEEDS)
		return seed;
	world = world_open(seed, FAULTS_ALL & ~forgetful);
	world->context = &served;
	world->cluster_yaml = ", limits_cut_off: deny";
	world->configure = configure;
	world->billed = on_billed;
	world_start(world);
	for (int i = 0; i < 3 * LIMIT; i++) {
		struct machine *machine = world_pick(world);

		if (machine)
			ask_call(machine, KEY, 16, i % 2);
		world_storm(world, NS_PER_S / 4);
	}
	world_heal(world);
	if (!world->faults && served < LIMIT)
		broken(world->sim, "P5 limits", "a healthy cluster admitted only %u of %d", served, LIMIT);
	return world_close(world);
}
WORKLOAD(limits);
