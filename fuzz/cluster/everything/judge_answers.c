/* What clients are told: an id works at any node, and each refusal has a cause. */
#include "fuzz/cluster/everything/judge.h"

#define P19 "P19 an id works at any node"

#define RECOVERY_NS (10 * NS_PER_S) /* until the others see that a node is back */

/* An id ends with its node's place in the cluster. A batch's is synced, and the others are as safe as a receipt. */
bool judge_may_be_unknown(const struct order *order)
{
	if (order->site->state == SITE_LEAVING || order->site->state == SITE_LEFT || order->site->forfeited)
		return true;
	if (order->site->rolled_back && !(order->has_batch && order->step != SERVED_BATCH_RESULTS &&
						order->arrived_ns + NS_PER_S < order->history->accident.taken_ns))
		return true;
	return !order->has_batch && order_may_be_lost_by_power_cut(order);
}

/* A leaving node takes no request, nor does a single gateway that is stopped so that it can join a cluster. */
static bool is_draining(const struct order *order, const struct ask *ask)
{
	return slice_contains(bytes_slice(&ask->body), SLICE("\"code\":\"draining\"")) &&
	       (site_of(ask->machine)->asked_to_leave || site_is_gone(site_of(ask->machine)) ||
		       order->site->asked_to_leave || (ask->machine->world->begins_alone && ask->machine->gone));
}

/* An id that is lost gets 503 too, while any node that might have it is down. */
static bool may_be_unreachable(const struct order *order, const struct ask *ask)
{
	return is_draining(order, ask) || order->site->state != SITE_THERE || judge_may_be_unknown(order) ||
	       world_is_disturbed(ask->machine->world, ask->sent_ns - RECOVERY_NS);
}

void judge_status(const struct order *order, const struct ask *ask, bool names_id)
{
	bool too_late = order->step == SERVED_BACKGROUND_CANCEL && ask->status == 400;

	if (ask->status == 404 && names_id && !judge_may_be_unknown(order))
		judge_fail(ask, P19, "an id that a client was given");
	if (ask->status == 503 && names_id && !wire_header(&ask->wire, "retry-after").data)
		judge_fail(ask, P19, "no Retry-After");
	if (ask->status == 503 && names_id && order->step != SERVED_BATCH && !may_be_unreachable(order, ask))
		judge_fail(ask, P19, "its node is up");
	if (ask->status == 0 || ask->status == 200 || ask->status == 503 || too_late ||
		(ask->status == 502 && order->fails) || (ask->status == 404 && names_id) ||
		(ask->status == 402 && order->kind != ORDER_DEPOSIT))
		return;
	judge_fail(ask, "statuses are what the contract says", "an order");
}

/*
 * Whether all nodes that are left have been in reach of each other, without delay, since RECOVERY_NS before the
 * request. By then a majority has replaced a node that has gone.
 */
static bool is_calm(const struct ask *ask)
{
	struct history *history = history_of(ask->machine);
	const struct world *world = history->world;
	uint64_t since_ns = ask->sent_ns - RECOVERY_NS;

	if (judge_misses_site(history) && (world->seed_count == 1 || operator_may_lack_majority(history)))
		return false;
	if ((world->faults & (FAULT_LOSS | FAULT_DELAY)) && (world->storming || history->storm_ended_ns >= since_ns))
		return false;
	return !world_is_disturbed(world, since_ns);
}

/* SDKs repeat no 402 without this header, so only money that is gone may cause such a refusal. */
static bool is_final(const struct ask *refusal)
{
	return refusal->status == 402 && !slice_equal(wire_header(&refusal->wire, "x-should-retry"), SLICE("true"));
}

/* The most that it can have taken of its payer's money while the refused request was under way. */
static int64_t most_taken_nusd(const struct order *order, const struct ask *refusal)
{
	uint64_t since_ns = refusal->sent_ns;
	int64_t worst_nusd = order->kind == ORDER_BATCH ? BATCH_LINES * order_worst_case_nusd(order) / 2
							: order_worst_case_nusd(order);
	int64_t open_nusd = order->kind == ORDER_BATCH ? worst_nusd : order_most_reserved_nusd(order);

	if (site_may_be_missing(order->site) && !order_has_spread(order)) { /* its node may have gone with the lease */
		bool is_blocked = !order->site->forfeited && (order_may_keep_reservation(order) ||
								     judge_may_be_open(order, order->site->heard_ns));

		return is_blocked ? open_nusd : worst_nusd;
	}
	if (order->refused_ns && order->refused_ns + NS_PER_S < since_ns && !order->arrived_ns)
		return 0;
	if (order->done_ns && order->done_ns + NS_PER_S < since_ns && order_is_exact(order))
		return order->billed_nusd;
	return order_may_keep_reservation(order) || (judge_may_be_open(order, since_ns) && !is_final(refusal))
		       ? open_nusd
		       : worst_nusd;
}

/* A lease that an owner has announced for a waiting call goes with that owner, wherever the call was. */
static int64_t most_announced_nusd(struct history *history, enum payer payer)
{
	int64_t nusd = 0;

	FOR_EACH_SITE (site, history)
		FOR_EACH_ORDER (order, history)
			if (site->state == SITE_DESTROYED && order->payer == payer && order->site != site &&
				!order->overreaches && order->first->status == 503 &&
				order->first->sent_ns > site->heard_ns + SPREAD_NS &&
				order->first->sent_ns < site->destroyed_ns)
				nusd = MAX(nusd, price_nusd(PROMPT_BYTES_MAX, order->max_tokens));
	return nusd;
}

static bool may_lack_money(const struct order *refused, const struct ask *ask)
{
	struct history *history = refused->history;
	int64_t left_nusd = refused->payer == PAYER_RUNS ? RUN_NUSD : BUDGET_NUSD;

	if (refused->payer == PAYER_BALANCE) /* a client cannot tell when a top-up is credited */
		return true;
	FOR_EACH_ORDER (order, history)
		if (order->payer == refused->payer && (order->payer != PAYER_RUNS || order->run == refused->run))
			left_nusd -= most_taken_nusd(order, ask);
	if (ask->status == 503 && (refused->payer == PAYER_BUDGET || payer_is_person(refused->payer)))
		left_nusd -= most_announced_nusd(history, refused->payer);
	return left_nusd < history_most_written_off_nusd(history, refused->payer);
}

/* A calm cluster refuses only for lack of money. A new batch names a file, which may be out of reach as any id. */
void judge_refusal(const struct order *order, const struct ask *ask)
{
	if (!is_calm(ask) || (ask->status == 503 && order->step == SERVED_BATCH && may_be_unreachable(order, ask)) ||
		is_draining(order, ask))
		return;
	if ((ask->status == 503 && !judge_misses_site(order->history)) || !may_lack_money(order, ask))
		judge_fail(ask, P7, "a refusal without a cause");
}

/* Before the operator has done anything about a node that has gone, each of the others serves a small call. */
void judge_service(struct history *history)
{
	struct world *world = history->world;
	uint64_t due_ns = MAX(history->storm_ended_ns, world->outage_until_ns) + RECOVERY_NS + NS_PER_S;

	if (!judge_misses_site(history))
		return;
	if (now_ns(history) < due_ns)
		world_run(world, due_ns - now_ns(history));
	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++)
		if (machine->state == MACHINE_UP)
			ask_wait(clients_call(machine, PAYER_BUDGET, SLACK_NUSD / 5)->first);
}
