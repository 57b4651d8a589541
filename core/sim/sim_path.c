/*
 * Outages: what one host sends does not reach another for a time, in one direction or in both, and a machine stands
 * still. TCP loses nothing by that: what was lost is sent again, the later the longer it lasted. So an outage is a
 * delay here, of bytes, ends, resets and the legs of a handshake alike.
 */
#include "core/sim/sim_internal.h"

#include <stdlib.h>

struct sim_path {
	struct list link;
	const struct sim_host *from, *to;
	uint64_t cut_ns, until_ns;
};

static struct sim_path *find(const struct sim *sim, const struct sim_host *from, const struct sim_host *to)
{
	list_for_each (path, &sim->paths, struct sim_path, link)
		if (path->from == from && path->to == to)
			return path;
	return NULL;
}

struct sim_link *sim_link(struct sim_host *from, struct sim_host *to)
{
	assert(from->sim->host_count <= SIM_LINKED_HOSTS_MAX);
	if (!from->links)
		from->links = sim_allocate(SIM_LINKED_HOSTS_MAX * sizeof(*from->links));
	return &from->links[to->index];
}

bool sim_path_is_cut(const struct sim_host *from, const struct sim_host *to)
{
	const struct sim_path *path = find(from->sim, from, to);

	return path && path->until_ns > from->sim->now_ns;
}

uint64_t sim_path_wait_ns(struct sim *sim, const struct sim_host *from, const struct sim_host *to)
{
	const struct sim_path *path = find(sim, from, to);
	uint64_t delay_ns = from && to && from->links ? from->links[to->index].delay_ns : 0;

	if (!path || path->until_ns <= sim->now_ns)
		return delay_ns;
	/* The pauses between two tries double, so the one that meets the end is about half of the outage at most. */
	return delay_ns + path->until_ns - sim->now_ns + sim_draw_between(sim, 0, (path->until_ns - path->cut_ns) / 2);
}

void sim_path_cut(struct sim_host *from, struct sim_host *to, uint64_t duration_ns)
{
	struct sim *sim = from->sim;
	struct sim_path *path = find(sim, from, to);

	if (!path) {
		path = sim_allocate(sizeof(*path));
		path->from = from;
		path->to = to;
		list_append(&sim->paths, &path->link);
	}
	path->cut_ns = sim->now_ns;
	path->until_ns = sim->now_ns + duration_ns;
	sim_note(sim, from, "cut off from", to->index, duration_ns);
	sim_flows_plan_again(sim, from, to);
}

void sim_paths_heal(struct sim *sim)
{
	list_for_each (host, &sim->hosts, struct sim_host, link)
		for (uint32_t i = 0; host->links && i < sim->host_count; i++)
			host->links[i] = (struct sim_link){.delay_ns = host->links[i].delay_ns};
	list_take_each (path, &sim->paths, struct sim_path, link) {
		sim_flows_plan_again(sim, path->from, path->to);
		free(path);
	}
}

void sim_host_wedge(struct sim_host *host, uint64_t duration_ns)
{
	host->wedged_until_ns = host->sim->now_ns + duration_ns;
	sim_note(host->sim, host, "wedged", duration_ns, 0);
}
