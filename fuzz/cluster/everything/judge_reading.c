/* How the judge asks a node, and how it fails an answer. */
#include "fuzz/cluster/everything/judge.h"

_Noreturn void judge_fail(const struct ask *ask, const char *property, const char *what)
{
	broken(ask->machine->world->sim, property, "%s: %s answered %u %.*s", what, ask->machine->name, ask->status,
		(int)ask->body.size, ask->body.data);
}

struct ask *judge_get(struct machine *machine, const char *target)
{
	struct ask *ask = ask_wait(ask_http(machine, WORLD_MASTER_KEY, "GET", target, NULL));

	if (ask->status != 200)
		judge_fail(ask, "a healed node serves", target);
	return ask;
}

int64_t judge_read_amount(const struct ask *ask, struct slice object, const char *name)
{
	int64_t nusd;

	if (!look_nusd(look_member(object, name), &nusd))
		judge_fail(ask, "an answer has its amounts", name);
	return nusd;
}

int64_t judge_read_balance(struct machine *machine, const char *name)
{
	struct ask *ask = judge_get(machine, "/admin/workspaces/shop/balance");

	return judge_read_amount(ask, bytes_slice(&ask->body), name);
}
