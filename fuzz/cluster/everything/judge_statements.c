/* After the faults, each node's statement equals the bill, or names the node that it lacks. */
#include "fuzz/cluster/everything/judge.h"

#define P20 "P20 a statement equals the bill"

#define PAUSE_NS (3 * NS_PER_S) /* after which a node without calls may tell the others that it is idle */

struct statement {
	int64_t nusd[PAYERS];
	bool lacks; /* it names a node as unanswered */
};

/* No field here has a comma. */
static struct slice field_in(struct slice head, struct slice row, const char *name)
{
	while (head.size && !slice_equal(slice_cut(&head, ','), slice_of_string(name)))
		slice_cut(&row, ',');
	return slice_cut(&row, ',');
}

static struct slice cut_row(struct slice *rows)
{
	struct slice row = slice_cut(rows, '\n');

	return slice_cut(&row, '\r');
}

/* Each of the two statements has one row for all that the other splits up. */
static void add_rows(struct statement *statement, struct machine *machine, enum month month, bool of_people)
{
	struct slice rows, head;
	struct ask *ask;
	char target[64];

	snprintf(target, sizeof(target), "/admin/statement?month=2026-%02d&by=%s", (int)month + 1,
		of_people ? "user" : "key");
	ask = judge_get(machine, target);
	rows = bytes_slice(&ask->body);
	head = cut_row(&rows);
	statement->lacks |= wire_header(&ask->wire, "x-gateway-unanswered").size != 0;
	while (rows.size) {
		struct slice row = cut_row(&rows);
		struct slice name = look_string(field_in(head, row, of_people ? "user" : "key_name"));
		enum payer payer = 0;
		int64_t nusd;

		if (of_people ? !name.size : slice_equal(name, SLICE("people")))
			continue;
		while (payer < PAYERS - 1 && !slice_equal(name, slice_of_string(payer_names[payer])))
			payer++;
		if (!slice_equal(name, slice_of_string(payer_names[payer])) ||
			!look_nusd(field_in(head, row, "spend_usd"), &nusd))
			judge_fail(ask, P20, "a row lacks its name or its amount");
		statement->nusd[payer] += nusd;
	}
}

static void add_month(struct statement *statement, struct machine *machine, enum month month)
{
	add_rows(statement, machine, month, false);
	add_rows(statement, machine, month, true);
}

/* The first moment, from its last undisturbed second on, at which the node had answered no call for PAUSE_NS. */
static uint64_t first_pause_ns(struct history *history, const struct site *site)
{
	uint64_t pause_ns = site->heard_ns + SPREAD_NS - NS_PER_S;

	for (bool moved = true; moved;) {
		moved = false;
		FOR_EACH_ORDER (order, history) {
			if (order->site != site || order->kind > ORDER_STREAM || !order->done_ns ||
				order->done_ns > pause_ns || order->done_ns + PAUSE_NS <= pause_ns)
				continue;
			pause_ns = order->done_ns + PAUSE_NS;
			moved = true;
		}
	}
	return pause_ns;
}

/*
 * Whether the others may have last heard that its node was idle. Nobody can tell such a node from one that died idle,
 * which must not be named.
 */
static bool may_be_unannounced(const struct order *order)
{
	uint64_t pause_ns = first_pause_ns(order->history, order->site);

	return order->done_ns ? order->done_ns > pause_ns : order->site->machine->forgot_ns > pause_ns;
}

/* Returns whether it is right. If not, and that is final, the history ends. */
static bool check_statement(struct machine *machine, const struct statement *statement, bool final)
{
	struct history *history = history_of(machine);
	bool may_lack = judge_misses_site(history);

	if (statement->lacks && !may_lack && final)
		broken(machine->world->sim, P20, "%s names a node as missing, and none is", machine->name);
	for (enum payer payer = 0; payer < PAYERS; payer++) {
		int64_t least_nusd = 0, most_nusd = 0, nusd = statement->nusd[payer];

		FOR_EACH_ORDER (order, history) {
			bool excused = site_may_be_missing(order->site) && !order_has_spread(order) &&
				       (statement->lacks || may_be_unannounced(order));

			if (!order_is_paid_by(order, payer))
				continue;
			excused |= order->sent_unaware && statement->lacks;
			if (!excused)
				least_nusd +=
					order_is_exact(order) ? order->billed_nusd : order_least_estimate_nusd(order);
			most_nusd += order_most_booked_nusd(order);
		}
		if (nusd >= least_nusd && nusd <= most_nusd)
			continue;
		if (!final)
			return false;
		broken(machine->world->sim, P20,
			"%s has %" PRId64 " nano-USD for %s, not %" PRId64 " to %" PRId64 ", and names %s node",
			machine->name, nusd, payer_names[payer], least_nusd, most_nusd, statement->lacks ? "a" : "no");
	}
	return !statement->lacks || may_lack;
}

void judge_statements(struct history *history)
{
	struct world *world = history->world;
	uint64_t until_ns = now_ns(history) + JUDGE_PATIENCE_NS;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		while (machine->state == MACHINE_UP) {
			struct statement statement = {0};

			add_month(&statement, machine, JANUARY);
			if (world->faults & FAULT_MIDNIGHT)
				add_month(&statement, machine, FEBRUARY);
			if (check_statement(machine, &statement, now_ns(history) > until_ns)) {
				served(statement.lacks ? SERVED_LACKING_STATEMENT : SERVED_STATEMENT);
				break;
			}
			world_run(world, 2 * NS_PER_S);
		}
	}
}
