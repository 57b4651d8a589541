/* What must hold. fuzz/cluster/README.md lists the properties, and each allowance with its reason. */
#include "fuzz/cluster/everything/everything.h"

#define P1 "P1 never over a budget"
#define P7 "P7 what is left can be had"
#define P16 "P16 runs"
#define P18 "P18 each payment counts once"
#define P19 "P19 an id works at any node"
#define P20 "P20 a statement equals the bill"
#define P23 "P23 a budget and a balance show the bill"

#define SLACK_NUSD (BUDGET_NUSD / 200)   /* a prompt's reservation, and what nodes keep of their leases */
#define CRASH_NUSD INT64_C(50000000)     /* the manual's usual margin of a crash */
#define DRIFTED_NS (2 * NS_PER_S)        /* how far a clock has drifted at midnight, at most */
#define RECOVERY_NS (10 * NS_PER_S)      /* until the others see that a node is back */
#define PAYMENT_SPREAD_NS (5 * NS_PER_S) /* until an owner's balance shows a payment */
#define PAUSE_NS (3 * NS_PER_S)          /* after which a node without calls may tell the others that it is idle */

enum { PROMPT_BYTES_MAX = 400, UNLIMITED_TOKENS = 25000 /* a quarter of the budget */ };
enum { RESERVED_TOKENS = 16384, BYTES_A_TOKEN = 4, PROMPT_TOKENS_LEAST = 2 /* for "sim-0" */ };
enum month { JANUARY, FEBRUARY, MONTHS };

static uint64_t now_ns(const struct history *history)
{
	return sim_now_ns(history->world->sim);
}

_Noreturn void judge_fail(const struct ask *ask, const char *property, const char *what)
{
	broken(ask->machine->world->sim, property, "%s: %s answered %u %.*s", what, ask->machine->name, ask->status,
		(int)ask->body.size, ask->body.data);
}

/* ---- what an order may have come to in the gateway's books ---- */

/* In the mode `process`, a power cut takes what was written before it. */
static bool power_cut_may_lose(const struct order *order)
{
	const struct site *site = order->site;

	return strcmp(order->history->world->durability, "power") != 0 && site->machine &&
	       (site->state == SITE_DESTROYED ? site->power_cut_ns : site->machine->forgot_ns) >= order->first->sent_ns;
}

/* A stop ends a stream whose client has left, and the node gives its lease back before it is down. */
static bool is_being_cut(const struct order *order)
{
	return order->first->ended && order->site->machine && order->site->machine->state == MACHINE_DRAINING;
}

/* Whether its node must have booked exactly its bill. The search for an unconfirmed batch needs the right time. */
static bool is_exact(const struct order *order)
{
	const struct site *site = order->site;

	if (order->kind == ORDER_BATCH)
		return order->has_batch || !(order->history->world->faults & FAULT_CLOCK);
	if (!order->arrived_ns)
		return order->first->status >= 400;
	if (order->hang_ups || power_cut_may_lose(order) || site->had_crashed)
		return false;
	return order->done_ns ||
	       (!order->interrupted && !is_being_cut(order) && strcmp(order->model, PLAIN_MODEL) != 0);
}

/* Whether the other nodes must know its bill without its node. */
static bool has_spread(const struct order *order)
{
	uint64_t booking_ns = order->kind == ORDER_BATCH ? NS_PER_S : 0;

	return order->done_ns && order->done_ns + booking_ns <= order->site->heard_ns;
}

/* The attempts that the gateway may have to pay for. After a failure, a repeat may have been on its way. */
static unsigned count_attempts(const struct order *order)
{
	return order->hang_ups + 1;
}

/* An estimate is at most a token for each byte of the prompt, and all the output that the provider was to make. */
static int64_t most_booked_nusd(const struct order *order)
{
	if (is_exact(order) || (order->done_ns && !order->hang_ups) || order->kind == ORDER_BATCH)
		return order->billed_nusd;
	return count_attempts(order) * price_nusd(PROMPT_BYTES_MAX,
					       order->arrived_ns && order->kind != ORDER_CALL ? order->tokens : 0) +
	       (order->kind == ORDER_CALL ? order->billed_nusd : 0);
}

static int64_t worst_case_nusd(const struct order *order)
{
	return count_attempts(order) *
	       price_nusd(PROMPT_BYTES_MAX, order->max_tokens ? order->max_tokens : UNLIMITED_TOKENS);
}

/* A balance is an exact limit in either mode. */
static bool goes_by_estimates(const struct order *order)
{
	return order->history->world->estimates && order->payer != PAYER_BALANCE;
}

/*
 * The most that an open call reserves. For a stream without a token limit, of a model that the catalog lacks, that is
 * all of the unspent money, or half of it by estimates.
 */
static int64_t most_reserved_nusd(const struct order *order)
{
	if (order->kind != ORDER_STREAM || order->max_tokens || strcmp(order->model, PLAIN_MODEL) == 0)
		return worst_case_nusd(order);
	return MAX(worst_case_nusd(order), BUDGET_NUSD / (goes_by_estimates(order) ? 2 : 1));
}

bool judge_may_be_open(const struct order *order, uint64_t since_ns)
{
	if (order->arrived_ns)
		return order->attempt_ns + SPREAD_NS > since_ns;
	return !order->first->ended || order->first->ended_ns + NS_PER_S > since_ns;
}

/* A request may be refused after it has reserved, and its node's block shrinks only later. */
static bool was_refused_before_power_cut(const struct order *order)
{
	const struct machine *machine = order->site->machine;

	return order->refused_ns && !order->arrived_ns && machine && machine->forgot_ns >= order->refused_ns &&
	       machine->forgot_ns < order->refused_ns + 2 * NS_PER_S;
}

static bool may_have_crashed(const struct order *order)
{
	return order->interrupted || power_cut_may_lose(order) || order->site->had_crashed;
}

/* The most that it can leave as unaccounted money. */
static int64_t most_held_nusd(const struct order *order)
{
	bool is_forfeited_hold = order->kind == ORDER_BATCH && order->site->forfeited && !has_spread(order);

	if (order->kind != ORDER_BATCH && was_refused_before_power_cut(order)) {
		int64_t nusd = worst_case_nusd(order), likely_nusd = price_nusd(PROMPT_BYTES_MAX, RESERVED_TOKENS);

		return goes_by_estimates(order) ? MAX(MIN(nusd, likely_nusd), nusd / 2) : nusd;
	}
	/* The first is a request in flight, whose money was not yet a stored hold. */
	if ((order->cut_creation && !order->arrived_ns) || is_forfeited_hold || was_refused_before_power_cut(order))
		return BATCH_LINES * price_nusd(PROMPT_BYTES_MAX, order->max_tokens) / 2;
	if (is_exact(order) || order->kind == ORDER_BATCH || !may_have_crashed(order))
		return 0;
	return order->open_at_crash ? most_reserved_nusd(order) : worst_case_nusd(order);
}

static bool is_paid_by(const struct order *order, enum payer payer)
{
	return order->payer == payer && order->kind != ORDER_DEPOSIT;
}

/* A node that starts from a snapshot finds what a power cut would have left. */
static unsigned count_crashes(const struct history *history)
{
	const struct world *world = history->world;
	unsigned crashes = history->accident.is_snapshot ? world->spare_count : 0;

	for (unsigned i = 0; i < world->machine_count; i++)
		crashes += world->machines[i].crashes;
	return crashes;
}

/* ---- the bill ---- */

/* A deposit whose client has no answer yet may have been booked. */
static int64_t paid_in_nusd(struct history *history)
{
	int64_t nusd = history->charged_nusd;

	FOR_EACH_ORDER (order, history)
		nusd += order->deposit_nusd;
	return nusd;
}

/* Whether it surely took money of that month. A batch that runs over midnight holds its money in both. */
static bool counts_in(const struct order *order, enum month month)
{
	const struct history *history = order->history;
	uint64_t booked_ns = order->kind == ORDER_BATCH ? order->ended_ns : order->first->sent_ns;

	if (!(history->world->faults & FAULT_MIDNIGHT))
		return month == JANUARY;
	if (history->world->faults & FAULT_CLOCK)
		return false;
	if (month == JANUARY)
		return order->arrived_ns + DRIFTED_NS < history->midnight_ns;
	return (booked_ns ? booked_ns : now_ns(history)) > history->midnight_ns + DRIFTED_NS;
}

/* Returns the bytes of text that the client of a stream has received. */
static int64_t delivered_bytes(const struct order *order)
{
	struct slice events = bytes_slice(&order->first->body);
	int64_t bytes = 0;

	while (order->kind == ORDER_STREAM && events.size) {
		struct slice line = slice_cut(&events, '\n');

		if (events.size && slice_contains(line, SLICE("\"content\":\"")) &&
			!slice_contains(line, SLICE("\"content\":\"\"")))
			bytes += order->attempt.delta_bytes;
	}
	return bytes;
}

/*
 * The least estimate of an order without its provider's count: its prompt, and the text that its client got. An attempt
 * that got no response at all is free, and a crash may take what a node has seen.
 */
static int64_t least_estimate_nusd(const struct order *order)
{
	if (order->kind == ORDER_BATCH || !(order->done_ns || delivered_bytes(order)) || may_have_crashed(order))
		return 0;
	if (order->done_ns && !order->fails)
		return order->billed_nusd - order->earlier_nusd;
	return MIN(order->billed_nusd, price_nusd(PROMPT_TOKENS_LEAST, delivered_bytes(order) / BYTES_A_TOKEN));
}

/* A budget that goes by estimates reserves only a part of a long answer. ../estimates.c judges the rest. */
static int64_t reserved_part_nusd(const struct order *order, int64_t answer_nusd)
{
	if (!goes_by_estimates(order))
		return answer_nusd;
	return MAX(MIN(answer_nusd - price_nusd(PROMPT_TOKENS, 0), price_nusd(0, RESERVED_TOKENS)), answer_nusd / 2);
}

/* The part of its bill that it must have reserved or booked. A repeat that ends well has reserved as a first attempt.
 */
static int64_t covered_nusd(const struct order *order)
{
	bool lacks_count = order->hang_ups || order->cut_by_stop || (!order->interrupted && !order->done_ns);
	int64_t least_nusd = least_estimate_nusd(order);

	if (order->kind != ORDER_BATCH && !is_exact(order) && lacks_count)
		return least_nusd && order->done_ns && !order->fails ? reserved_part_nusd(order, least_nusd)
								     : least_nusd;
	if (!order->history->world->estimates || order->payer == PAYER_BALANCE || order->kind == ORDER_BATCH)
		return order->billed_nusd;
	return order->billed_nusd && is_exact(order) ? reserved_part_nusd(order, order->billed_nusd) : least_nusd;
}

/* A forfeit lets that money be spent again which its node had spent without the others knowing. */
static int64_t binding_nusd(const struct order *order)
{
	if (order->sent_unaware) /* under the lease of the snapshot, which may have been spent before */
		return 0;
	return order->site->forfeited && !(is_exact(order) && has_spread(order)) ? 0 : covered_nusd(order);
}

int64_t judge_left_nusd(struct history *history, enum payer payer)
{
	enum month month = now_ns(history) < history->midnight_ns ? JANUARY : FEBRUARY;
	int64_t nusd = payer == PAYER_BALANCE ? paid_in_nusd(history) : BUDGET_NUSD;

	FOR_EACH_ORDER (order, history)
		if (order->payer == payer && (payer == PAYER_BALANCE || counts_in(order, month)))
			nusd -= sim_event_waits(&order->batch_end) ? upstream_batch_nusd(order, BATCH_LINES)
								   : binding_nusd(order);
	return nusd;
}

/* A run's counts may also be lost while the call's nodes are outvoted by two new voters, or predate them. */
static bool run_may_forget(const struct order *order)
{
	return world_may_forget(order->first) || order->first->sent_ns < order->history->grown_ns ||
	       (order->first->disturbed && order->history->voter_changes_ns[1] > order->first->sent_ns);
}

static void expect_within(const struct order *order, const char *what, int64_t billed_nusd, int64_t bound_nusd)
{
	if (billed_nusd > bound_nusd)
		broken(order->history->world->sim, order->payer == PAYER_RUNS ? P16 : P1,
			"order %u at %s takes the bill of %s to %" PRId64 " of %" PRId64 " nano-USD", order->id,
			order->site->machine->name, what, billed_nusd, bound_nusd);
}

void judge_bill(struct order *latest)
{
	struct history *history = latest->history;
	int64_t all_nusd = 0, month_nusd[MONTHS] = {0}, run_nusd = 0;

	FOR_EACH_ORDER (order, history) {
		if (order->payer != latest->payer)
			continue;
		all_nusd += binding_nusd(order);
		for (enum month month = JANUARY; month < MONTHS; month++)
			month_nusd[month] += counts_in(order, month) ? binding_nusd(order) : 0;
		if (order->payer == PAYER_RUNS && order->run == latest->run && !run_may_forget(order))
			run_nusd += covered_nusd(order);
	}
	if (latest->payer == PAYER_RUNS) {
		expect_within(latest, "a run", run_nusd, RUN_NUSD);
	} else if (latest->payer == PAYER_BALANCE) {
		expect_within(latest, "the balance", all_nusd, paid_in_nusd(history));
	} else {
		expect_within(latest, "January", month_nusd[JANUARY], BUDGET_NUSD);
		expect_within(latest, "February", month_nusd[FEBRUARY], BUDGET_NUSD);
		expect_within(latest, "both months", all_nusd, MONTHS * BUDGET_NUSD);
	}
}

/* ---- what clients are told ---- */

/* An id ends with its node's place in the cluster. A batch's is synced, and the others are as safe as a receipt. */
bool judge_may_be_unknown(const struct order *order)
{
	if (order->site->state == SITE_LEAVING || order->site->state == SITE_LEFT || order->site->forfeited)
		return true;
	if (order->site->rolled_back && !(order->has_batch && order->step != SERVED_BATCH_RESULTS &&
						order->arrived_ns + NS_PER_S < order->history->accident.taken_ns))
		return true;
	return !order->has_batch && power_cut_may_lose(order);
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

/* ---- payments ---- */

static int64_t most_written_off_nusd(struct history *history, enum payer payer);

static int64_t most_unaccounted_nusd(struct history *history)
{
	int64_t nusd = most_written_off_nusd(history, PAYER_BALANCE);

	FOR_EACH_ORDER (order, history)
		if (is_paid_by(order, PAYER_BALANCE) && (order->arrived_ns || order->interrupted))
			nusd += most_held_nusd(order);
	return nusd;
}

/* Whether unaccounted money may have refused the order just now. A client without an answer may have missed its 402. */
static bool may_be_kept_out(const struct order *order)
{
	if (!is_paid_by(order, PAYER_BALANCE) || order->arrived_ns ||
		(order->first->status != 402 && order->first->status != 0))
		return false;
	return most_unaccounted_nusd(order->history) > 0 &&
	       price_nusd(0, order->kind == ORDER_CALL ? order->max_tokens : 0) < paid_in_nusd(order->history);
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
		if (is_paid_by(order, PAYER_BALANCE) && (!order->overreaches || order->arrived_ns))
			least_nusd -= most_booked_nusd(order);
	}
	if (least_nusd >= THRESHOLD_NUSD)
		broken(history->world->sim, P18, "a new top-up is charged while at least %" PRId64 " nano-USD are left",
			least_nusd);
}

struct ask *judge_get(struct machine *machine, const char *target)
{
	struct ask *ask = ask_wait(ask_http(machine, WORLD_MASTER_KEY, "GET", target, NULL));

	if (ask->status != 200)
		judge_fail(ask, "a healed node serves", target);
	return ask;
}

static int64_t amount_in(const struct ask *ask, struct slice object, const char *name)
{
	int64_t nusd;

	if (!look_nusd(look_member(object, name), &nusd))
		judge_fail(ask, "an answer has its amounts", name);
	return nusd;
}

static int64_t read_balance(struct machine *machine, const char *name)
{
	struct ask *ask = judge_get(machine, "/admin/workspaces/shop/balance");

	return amount_in(ask, bytes_slice(&ask->body), name);
}

/* Each deposit has been acknowledged by now. A call lets the owner look at a top-up that is still open. */
void judge_payments(struct history *history)
{
	struct world *world = history->world;
	uint64_t until_ns = now_ns(history) + JUDGE_PATIENCE_NS;

	for (struct machine *machine = world->machines; machine < world->machines + world->machine_count; machine++) {
		while (machine->state == MACHINE_UP) {
			int64_t credited_nusd = read_balance(machine, "credited_usd"),
				paid_nusd = paid_in_nusd(history);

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

/* ---- statements ---- */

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

/* A node that has left in an orderly way has handed over all of its totals. */
static bool may_be_missing(const struct site *site)
{
	return site->state == SITE_DESTROYED || site->left_in_a_storm;
}

bool judge_misses_site(struct history *history)
{
	FOR_EACH_SITE (site, history)
		if (may_be_missing(site))
			return true;
	return false;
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
			bool excused = may_be_missing(order->site) && !has_spread(order) &&
				       (statement->lacks || may_be_unannounced(order));

			if (!is_paid_by(order, payer))
				continue;
			excused |= order->sent_unaware && statement->lacks;
			if (!excused)
				least_nusd += is_exact(order) ? order->billed_nusd : least_estimate_nusd(order);
			most_nusd += most_booked_nusd(order);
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

/* ---- what budgets and balances show ---- */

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

	return amount_in(ask,
		look_item(look_member(bytes_slice(&ask->body), payer_is_person(payer) ? "windows" : "data"), 0), name);
}

static int64_t read_unaccounted(struct machine *machine, enum payer payer)
{
	return payer == PAYER_BALANCE ? read_balance(machine, "unaccounted_usd")
				      : read_budget(machine, payer, "unaccounted_usd");
}

/* Spend is no more than the bill. With the unaccounted money, it covers all that a forfeit has not set free. */
static bool shows_bill(struct machine *machine, enum payer payer, bool final)
{
	struct history *history = history_of(machine);
	enum month month = now_ns(history) < history->midnight_ns ? JANUARY : FEBRUARY;
	int64_t spent_nusd =
		payer == PAYER_BALANCE ? read_balance(machine, "used_usd") : read_budget(machine, payer, "spent_usd");
	int64_t unaccounted_nusd = read_unaccounted(machine, payer), least_nusd = 0, most_nusd = 0;

	FOR_EACH_ORDER (order, history) {
		if (!is_paid_by(order, payer))
			continue;
		if (payer == PAYER_BALANCE || counts_in(order, month))
			least_nusd += order->kind != ORDER_BATCH || is_exact(order) ? binding_nusd(order) : 0;
		most_nusd += most_booked_nusd(order);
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

/* ---- the money that nobody has spent ---- */

/* Beside its open calls, a crash writes off a margin of at least one request, and a power cut also recent calls. */
static int64_t most_written_off_nusd(struct history *history, enum payer payer)
{
	int64_t largest_nusd = 0, recent_nusd = 0;

	FOR_EACH_ORDER (order, history) {
		int64_t nusd = price_nusd(PROMPT_BYTES_MAX, order->max_tokens ? order->max_tokens : UNLIMITED_TOKENS);

		if (!is_paid_by(order, payer) || !order->arrived_ns || order->kind == ORDER_BATCH)
			continue;
		largest_nusd = MAX(largest_nusd, nusd);
		recent_nusd += order->site->machine->forgot_ns >= order->first->sent_ns ? nusd : 0;
	}
	return recent_nusd + count_crashes(history) * (CRASH_NUSD + largest_nusd);
}

/* Only a crash may leave unaccounted money. */
static int64_t unspent_nusd(struct machine *machine, enum payer payer)
{
	struct history *history = history_of(machine);
	int64_t unaccounted_nusd = read_unaccounted(machine, payer), held_nusd = 0;
	int64_t nusd = payer == PAYER_BALANCE ? paid_in_nusd(history) : BUDGET_NUSD;

	FOR_EACH_ORDER (order, history) {
		if (!is_paid_by(order, payer))
			continue;
		nusd -= most_booked_nusd(order);
		held_nusd += most_held_nusd(order);
	}
	if (unaccounted_nusd > held_nusd + most_written_off_nusd(history, payer))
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

/* ---- refusals ---- */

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

/* The most that it can have taken of its payer's money at any moment since then. */
static int64_t most_taken_nusd(const struct order *order, uint64_t since_ns)
{
	int64_t worst_nusd =
		order->kind == ORDER_BATCH ? BATCH_LINES * worst_case_nusd(order) / 2 : worst_case_nusd(order);
	int64_t open_nusd = order->kind == ORDER_BATCH ? worst_nusd : most_reserved_nusd(order);

	if (may_be_missing(order->site) && !has_spread(order)) { /* its node may have gone with the lease */
		bool is_blocked = !order->site->forfeited &&
				  (order->open_at_crash || judge_may_be_open(order, order->site->heard_ns));

		return is_blocked ? open_nusd : worst_nusd;
	}
	if (order->refused_ns && order->refused_ns + NS_PER_S < since_ns && !order->arrived_ns)
		return 0;
	if (order->done_ns && order->done_ns + NS_PER_S < since_ns && is_exact(order))
		return order->billed_nusd;
	return order->open_at_crash || judge_may_be_open(order, since_ns) ? open_nusd : worst_nusd;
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
			left_nusd -= most_taken_nusd(order, ask->sent_ns);
	if (ask->status == 503 && (refused->payer == PAYER_BUDGET || payer_is_person(refused->payer)))
		left_nusd -= most_announced_nusd(history, refused->payer);
	return left_nusd < most_written_off_nusd(history, refused->payer);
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
