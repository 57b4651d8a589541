#include "fuzz/cluster/audit.h"

#include "route/cluster/record_classes.h"
#include "route/metering/limits/terms.h"

#define P2 "P2 no lost money"

static void *find_meter(const struct limit_book *book, enum escrow_kind kind)
{
	const struct limit_entry *entry = limit_entry_find(book, LIMIT_PLAN, "default", "");

	if (kind == ESCROW_ALLOWANCE)
		return limit_entry_find(book, LIMIT_PLACES, "default", WORLD_MODEL)->allowance;
	return kind == ESCROW_BALANCE ? (void *)entry->balance : entry->budget->accounts;
}

struct audited_node *audit_node(struct audit *audit, const struct machine *machine)
{
	struct audited_node *node = &audit->nodes[2 * machine->index + machine->disks_lost];
	const struct limit_book *book;

	if (!machine->node || node->start == machine->starts)
		return node;
	book = node_gateway(machine->node)->limits;
	for (unsigned window = 0; window < 2; window++)
		limit_terms_find(book, find_meter(book, audit->kind), audit->kind, audit->first_day + 31 * window,
			&node->terms[window]);
	node->machine = machine;
	node->start = machine->starts;
	node->id = gossip_member_at(machine_gossip(machine), 0)->is.id;
	return node;
}

bool audit_is_gone(struct audit *audit, const struct audited_node *node)
{
	return node->machine && (node->machine->gone || audit_node(audit, node->machine) != node);
}

/* ---- the provider's bill ---- */

static int64_t amount_of(const struct audit *audit, const struct ask *call, int64_t nusd)
{
	int64_t output_nusd = nusd - (int64_t)call->input_tokens * INPUT_TOKEN_NUSD;

	return audit->kind == ESCROW_ALLOWANCE ? call->input_tokens + output_nusd / OUTPUT_TOKEN_NUSD : nusd;
}

static void on_billed(struct ask *call, int64_t nusd)
{
	struct audit *audit = call->machine->world->context;
	struct audited_node *node = call->context;
	int64_t amount = amount_of(audit, call, nusd);

	if (!node) /* another workspace's call */
		return;
	audit->billed += amount;
	if (call->verbose)
		node->unsure += amount;
	else
		node->billed += amount;
}

static void on_stream_end(struct ask *call)
{
	const struct slice whole = SLICE("\"finish_reason\":\"stop\"");
	struct audit *audit = call->machine->world->context;
	struct audited_node *node = call->context;
	int64_t amount = amount_of(audit, call, call->billed_nusd);

	if (call->status != 200 || !memmem(call->body.data, call->body.size, whole.data, whole.size))
		return;
	node->unsure -= amount;
	node->billed += amount;
}

struct ask *audit_call(struct machine *machine, const char *key, unsigned tokens, bool stream)
{
	struct ask *call = ask_call(machine, key, stream ? 0 : tokens, stream);

	call->context = audit_node(machine->world->context, machine);
	call->output_tokens = tokens;
	call->verbose = stream;
	call->done = stream ? on_stream_end : NULL;
	return call;
}

/* ---- P1 ---- */

/* Returns what is taken. `room` gets what the nodes could still reserve without asking another node. */
static int64_t read_meters(struct audit *audit, unsigned window, int64_t *room)
{
	const struct world *world = audit->world;
	int64_t taken = 0;

	*room = 0;
	for (const struct machine *machine = world->machines; machine < world->machines + world->machine_count;
		machine++) {
		struct audited_node *node = audit_node(audit, machine);
		const struct escrow_meter *meter = &node->terms[window].meter;

		if (machine->node) {
			node->used[window] = *meter->used;
			taken += *meter->reserved + meter->share->promised;
			if (!audit->limit || meter->share->limit <= audit->limit)
				*room += escrow_max(0, meter->share->cap - escrow_taken(meter));
		}
		taken += node->used[window] + (machine->disks_lost ? node[-1].used[window] : 0);
	}
	return taken;
}

int64_t audit_taken(struct audit *audit, unsigned window)
{
	int64_t room;

	return read_meters(audit, window, &room);
}

/* The provider's count is checked too, since a crash makes a node lose part of its own. */
static void check_bound(struct world *world)
{
	struct audit *audit = world->context;

	for (unsigned window = 0; window < audit->windows; window++) {
		int64_t room, taken = read_meters(audit, window, &room);

		if (taken + room > audit->bound || audit->billed + room > audit->windows * audit->bound)
			broken(world->sim, "P1 never over a budget",
				"of %" PRId64 ", %" PRId64 " are billed, %" PRId64 " taken, and %" PRId64
				" more are allowed",
				audit->bound, audit->billed, taken, room);
	}
}

static void note_loans(struct machine *machine, bool crash);

void audit_start(struct audit *audit)
{
	struct world *world = audit->world;

	audit->windows = world->faults & FAULT_MIDNIGHT && audit->kind != ESCROW_BALANCE ? 2 : 1;
	audit->first_day = budget_first_day(BUDGET_MONTHLY, (uint32_t)(sim_wall_ns(world->clients) / LIMIT_DAY_NS) - 1);
	world->billed = on_billed;
	world->stepped = check_bound;
	world->ending = note_loans;
	check_bound(world);
}

/* ---- P2 ---- */

static unsigned index_of(const struct audit *audit, uint64_t id)
{
	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++)
		if (audit->nodes[i].id == id)
			return i;
	broken(audit->world->sim, P2, "the records name %016" PRIx64 ", which never ran", id);
}

/* Loans by lender and borrower, as each of the two has recorded them. */
struct loans {
	int64_t given[AUDIT_NODES_MAX][AUDIT_NODES_MAX], taken[AUDIT_NODES_MAX][AUDIT_NODES_MAX];
};

/* A lender's record may lack a loan only if the lender is gone. */
static void add_loans(struct audit *audit, const struct loans *loans, struct books *books)
{
	for (unsigned lender = 0; lender < AUDIT_NODES_MAX; lender++) {
		for (unsigned borrower = 0; borrower < AUDIT_NODES_MAX; borrower++) {
			int64_t given = loans->given[lender][borrower], taken = loans->taken[lender][borrower];

			books->unfounded[borrower] |= taken > given && !audit_is_gone(audit, &audit->nodes[lender]);
			books->nodes[lender].held -= escrow_max(given, taken);
			books->nodes[borrower].held += escrow_max(given, taken);
			books->borrowed[borrower] += escrow_max(given, taken);
			books->lent[lender] += escrow_max(0, given - loans->taken[borrower][lender]);
		}
	}
}

struct books audit_books(struct audit *audit, const struct machine *machine, unsigned window)
{
	struct slice id = ESCROW_ID(&audit_node(audit, machine)->terms[window].id);
	const struct gossip_record *record = gossip_first(machine_gossip(machine), RECORD_CLASS_RIGHTS, id);
	struct books books = {0};
	struct loans loans = {0};

	for (; record; record = gossip_next(record)) {
		unsigned writer = index_of(audit, record->origin);
		struct unpacker entries;
		struct escrow_entry entry;
		struct escrow_row row;

		if (!escrow_row_read(record->value, &row, &entries))
			broken(audit->world->sim, P2, "a row cannot be read");
		books.nodes[writer] =
			(struct node_books){row.minted - row.burnt, row.charged - row.released, row.spent, row.lost};
		while (escrow_entry_code(codec_reading(&entries), &entry)) {
			loans.given[writer][index_of(audit, entry.node)] = entry.lent;
			loans.taken[index_of(audit, entry.node)][writer] = entry.borrowed;
		}
	}
	add_loans(audit, &loans, &books);
	return books;
}

/* ---- forfeits ---- */

static void note_loans(struct machine *machine, bool)
{
	struct audit *audit = machine->world->context;
	struct audited_node *node = audit_node(audit, machine);

	node->lent = 0;
	for (unsigned window = 0; window < audit->windows; window++)
		node->lent += audit_books(audit, machine, window).lent[node - audit->nodes];
}

void audit_allow_forfeit(struct audit *audit, struct audited_node *node)
{
	if (!node->forfeited)
		audit->bound += escrow_max(node->billed + node->unsure, node->used[0] + node->used[1]) + node->lent;
	node->forfeited = true;
}

/* ---- the check of the books ---- */

/* Returns NULL if the node's rows agree with its bill. The rows of a node that is gone may be old. */
static const char *find_error(struct audit *audit, const struct audited_node *node, const struct node_books *sum)
{
	if (sum->spent - sum->lost > node->billed + node->unsure)
		return "counts more than was billed";
	if (audit_is_gone(audit, node))
		return NULL;
	if (sum->block < node->billed + node->unsure)
		return "has spent beyond its block";
	if (!node->machine->crashes && (sum->lost || sum->spent < node->billed))
		return "has lost count without a crash";
	return NULL;
}

/* After a power cut, a budget or a balance may also write off old reservations, whose calls had ended. */
static bool is_overdrawn(const struct audit *audit, const struct audited_node *node, const struct node_books *row)
{
	bool may_be_stale = audit->kind != ESCROW_ALLOWANCE && node->machine && node->machine->forgot_ns;

	return row->block - (may_be_stale ? row->lost : 0) > row->held;
}

static void check_books(struct audit *audit, const struct machine *machine)
{
	struct books books[2] = {0};

	for (unsigned window = 0; window < audit->windows; window++)
		books[window] = audit_books(audit, machine, window);
	for (unsigned i = 0; i < AUDIT_NODES_MAX; i++) {
		const struct audited_node *node = &audit->nodes[i];
		const struct node_books *a = &books[0].nodes[i], *b = &books[1].nodes[i];
		const struct node_books sum = {
			a->held + b->held, a->block + b->block, a->spent + b->spent, a->lost + b->lost};
		const char *error = node->machine ? find_error(audit, node, &sum) : NULL;

		if ((is_overdrawn(audit, node, a) || is_overdrawn(audit, node, b)) && !audit->overdraws &&
			!audit_is_gone(audit, node))
			error = "has a block beyond its rights";
		if (books[0].unfounded[i] || books[1].unfounded[i])
			error = "has rights that nobody gave";
		if (error)
			broken(audit->world->sim, P2,
				"%s %s: %" PRId64 " held, %" PRId64 " in blocks, %" PRId64 " spent, %" PRId64
				" lost, %" PRId64 " billed",
				node->machine->name, error, sum.held, sum.block, sum.spent, sum.lost, node->billed);
	}
}

void audit_check_books(struct audit *audit)
{
	struct world *world = audit->world;

	world_run(world, 1500 * NS_PER_MS); /* for the last flush */
	world_converge(world);
	for (unsigned i = 0; i < world->machine_count; i++)
		if (world->machines[i].node)
			check_books(audit, &world->machines[i]);
}
