/* After the faults, budgets and balances show the bill, and what nobody has spent can be had. */
#include "fuzz/cluster/everything/judge.h"

#define P23 "P23 a budget and a balance show the bill"

/* A person is shown only once a node that answers has a receipt of theirs. */
static struct ask *get_person(struct machine *machine, enum payer payer)
{
	struct ask *ask;
	char target[32];

	snprintf(target, sizeof(target), "/admin/people/%s", payer_names[payer]);
	ask = ask_wait(ask_http(machine, WORLD_MASTER_KEY, "GET", target, NULL));
	if (ask->status == 200)
		return ask;
	ask_wait(clients_call(machine, payer, 0)->first);
	return judge_get(machine, target);
}

static int64_t read_budget(struct machine *machine, enum payer payer, const char *name)
{
	struct ask *ask = payer_is_person(payer) ? get_person(machine, payer) : judge_get(machine, "/admin/budgets");

	return judge_read_amount(ask,
		look_item(look_member(bytes_slice(&ask->body), payer_is_person(payer) ? "windows" : "data"), 0), name);
}

static int64_t read_unaccounted(struct machine *machine, enum payer payer)
{
	return payer == PAYER_BALANCE ? judge_read_balance(machine, "unaccounted_usd")
				      : read_budget(machine, payer, "unaccounted_usd");
}

/* Spend is no more than the bill. With the unaccounted money, it covers all that a forfeit has not set free. */
static bool shows_bill(struct machine *machine, enum payer payer, bool final)
{
	struct history *history = history_of(machine);
	enum month month = now_ns(history) < history->midnight_ns ? JANUARY : FEBRUARY;
	int64_t spent_nusd = payer == PAYER_BALANCE ? judge_read_balance(machine, "used_usd")
						    : read_budget(machine, payer, "spent_usd");
	int64_t unaccounted_nusd = read_unaccounted(machine, payer), least_nusd = 0, most_nusd = 0;

	FOR_EACH_ORDER (order, history) {
		if (!order_is_paid_by(order, payer))
			continue;
		if (payer == PAYER_BALANCE || order_counts_in(order, month))
			least_nusd +=
				order->kind != ORDER_BATCH || order_is_exact(order) ? order_binding_nusd(order) : 0;
		most_nusd += order_most_booked_nusd(order);
	}
	if (spent_nusd <= most_nusd && spent_nusd + unaccounted_nusd >= least_nusd)
		return true;
	if (final)
		broken(machine->world->sim, P23,
			"%s shows %" PRId64 " nano-USD of the %s as spent and %" PRId64 " as unaccounted, for %" PRId64
			" to %" PRId64,
			machine->name, spent_nusd, payer_names[payer], unaccounted_nusd, least_nusd, most_nusd);
	return false;
}

void judge_accounts(struct history *history)
{
	struct world *world = history->world;
	uint64_t until_ns = now_ns(history) + JUDGE_PATIENCE_NS;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++)
		for (enum payer payer = PAYER_BUDGET; machine->state == MACHINE_UP && payer < PAYER_RUNS; payer++)
			while (!shows_bill(machine, payer, now_ns(history) > until_ns))
				world_run(world, 2 * NS_PER_S);
}

/* Only a crash, or a call without its count, may leave unaccounted money. */
static int64_t unspent_nusd(struct machine *machine, enum payer payer)
{
	struct history *history = history_of(machine);
	int64_t unaccounted_nusd = read_unaccounted(machine, payer), held_nusd = 0;
	int64_t nusd = payer == PAYER_BALANCE ? history_paid_in_nusd(history) : BUDGET_NUSD;

	FOR_EACH_ORDER (order, history) {
		if (!order_is_paid_by(order, payer))
			continue;
		nusd -= order_most_booked_nusd(order);
		held_nusd += order_most_held_nusd(order);
	}
	if (unaccounted_nusd > held_nusd + history_most_written_off_nusd(history, payer))
		broken(machine->world->sim, P7,
			"%s shows %" PRId64 " nano-USD of the %s as unaccounted, without a cause", machine->name,
			unaccounted_nusd, payer_names[payer]);
	return nusd - unaccounted_nusd;
}

/* One call asks for all that is neither billed nor shown as unaccounted, and a second for more than is left. */
void judge_the_rest(struct history *history, enum payer payer)
{
	struct machine *machine = clients_pick(history);
	uint64_t until_ns = now_ns(history) + JUDGE_PATIENCE_NS;

	for (int64_t nusd; (nusd = unspent_nusd(machine, payer) - SLACK_NUSD) > 0;) {
		struct ask *ask = ask_wait(clients_call(machine, payer, nusd)->first);

		if (ask->status == 200) {
			served(SERVED_REST);
			break;
		}
		if (now_ns(history) > until_ns)
			judge_fail(ask, P7, payer_names[payer]);
		world_run(history->world, 2 * NS_PER_S);
	}
	ask_wait(clients_call(machine, payer, judge_left_nusd(history, payer) + SLACK_NUSD)->first);
}
