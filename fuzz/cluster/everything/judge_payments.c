/* Each deposit and top-up is credited once, and no top-up is charged without need. */
#include "fuzz/cluster/everything/judge.h"

#define P18 "P18 each payment counts once"

#define PAYMENT_SPREAD_NS (5 * NS_PER_S) /* until an owner's balance shows a payment */

static int64_t most_unaccounted_nusd(struct history *history)
{
	int64_t nusd = history_most_written_off_nusd(history, PAYER_BALANCE);

	FOR_EACH_ORDER (order, history)
		if (order_is_paid_by(order, PAYER_BALANCE) && (order->arrived_ns || order->interrupted))
			nusd += order_most_held_nusd(order);
	return nusd;
}

/* Whether unaccounted money may have refused the order just now. A client without an answer may have missed its 402. */
static bool may_be_kept_out(const struct order *order)
{
	if (!order_is_paid_by(order, PAYER_BALANCE) || order->arrived_ns ||
		(order->first->status != 402 && order->first->status != 0))
		return false;
	return most_unaccounted_nusd(order->history) > 0 &&
	       price_nusd(0, order->kind == ORDER_CALL ? order->max_tokens : 0) < history_paid_in_nusd(order->history);
}

void judge_note_answer(const struct order *order)
{
	if (may_be_kept_out(order))
		order->history->kept_out_ns = now_ns(order->history);
}

/* Unaccounted money counts as a fall of the balance only if it may have refused a call since the last top-up. */
static int64_t most_refusing_nusd(struct history *history)
{
	bool may_have_refused = history->kept_out_ns && history->kept_out_ns + PAYMENT_SPREAD_NS > history->charged_ns;

	FOR_EACH_ORDER (order, history)
		may_have_refused |= may_be_kept_out(order) && !order->first->ended;
	return may_have_refused ? most_unaccounted_nusd(history) : 0;
}

/* A second id for one fall of the balance charges the customer twice, even if both are credited. */
void judge_top_up(struct history *history)
{
	int64_t least_nusd = history->charged_nusd - most_refusing_nusd(history);

	FOR_EACH_ORDER (order, history) {
		if (order->done_ns && order->done_ns + PAYMENT_SPREAD_NS < now_ns(history))
			least_nusd += order->deposit_nusd;
		if (order_is_paid_by(order, PAYER_BALANCE) && (!order->overreaches || order->arrived_ns))
			least_nusd -= order_most_booked_nusd(order);
	}
	if (least_nusd >= THRESHOLD_NUSD)
		broken(history->world->sim, P18, "a new top-up is charged while at least %" PRId64 " nano-USD are left",
			least_nusd);
}

/* Each deposit has been acknowledged by now. A call lets the owner look at a top-up that is still open. */
void judge_payments(struct history *history)
{
	struct world *world = history->world;
	uint64_t until_ns = now_ns(history) + JUDGE_PATIENCE_NS;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		while (machine->state == MACHINE_UP) {
			int64_t credited_nusd = judge_read_balance(machine, "credited_usd"),
				paid_nusd = history_paid_in_nusd(history);

			if (credited_nusd == paid_nusd)
				break;
			if (credited_nusd > paid_nusd || now_ns(history) > until_ns)
				broken(world->sim, P18,
					"%s has credited %" PRId64 " nano-USD for deposits of %" PRId64
					" and top-ups of %" PRId64,
					machine->name, credited_nusd, paid_nusd - history->charged_nusd,
					history->charged_nusd);
			ask_wait(clients_call(machine, PAYER_BALANCE, 0)->first);
			world_run(world, 2 * NS_PER_S);
		}
	}
}
