/* See homes.h. */
#include "route/cluster/record_classes.h"
#include "route/metering/escrow/internal.h"

#include <endian.h>
#include <stdlib.h>

/* Under this id, each node's record names its lowest seed in place of a consent. */
enum { SEED_RECORD = 0, SLICE_WORKSPACES = 1024 };

#define JOINING_NS (10 * NS_PER_S)
#define FIRST_ANSWER_NS (500 * NS_PER_MS) /* a seed that is up has answered by then */

#define NAME_OF(id) slice_of(&(uint64_t){htole64(id)}, sizeof(uint64_t))

struct escrow_workspace *escrow_workspace_find(const struct escrow *escrow, uint64_t id)
{
	return trie_get(&escrow->workspaces, NAME_OF(id));
}

struct escrow_workspace *escrow_workspace_of(struct escrow *escrow, uint64_t id)
{
	struct escrow_workspace *workspace = escrow_workspace_find(escrow, id);

	if (workspace)
		return workspace;
	workspace = calloc(1, sizeof(*workspace));
	if (!workspace)
		return NULL;
	workspace->id = id;
	list_init(&workspace->unsettled);
	if (!trie_put(&escrow->workspaces, NAME_OF(id), workspace, free))
		return NULL;
	escrow_unsettle(escrow, workspace);
	return workspace;
}

void escrow_unsettle(struct escrow *escrow, struct escrow_workspace *workspace)
{
	if (list_empty(&workspace->unsettled))
		list_append(&escrow->unsettled, &workspace->unsettled);
	escrow->homes_due = true;
	escrow_wake(escrow);
}

void escrow_unsettle_all(struct escrow *escrow)
{
	trie_for_each (at, &escrow->workspaces)
		escrow_unsettle(escrow, at->value);
}

bool escrow_is_home(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	return workspace->term.holder == escrow->self && workspace->term.accepted && !escrow->broken &&
	       !escrow_successor(escrow, &workspace->term);
}

bool escrow_is_frozen(const struct escrow_account *account)
{
	const struct escrow_workspace *workspace = account->workspace;
	uint32_t frozen_day = workspace->term.frozen_day + (workspace->term.frozen_ahead && workspace->has_zone);

	return frozen_day && account->terms.id.first_day <= frozen_day;
}

struct escrow_home escrow_home(struct escrow *escrow, uint64_t id)
{
	struct escrow_workspace *workspace = escrow_workspace_of(escrow, id);
	const struct escrow_term *term;

	if (!workspace)
		return (struct escrow_home){0};
	term = &workspace->term;
	return (struct escrow_home){term->owner_generation, term->owner, term->holder, term->accepted,
		term->frozen_day != 0, term->generation, escrow_may_mint(escrow, workspace), term->taken_over_ms,
		!term->accepted || !escrow_has_caught_up(escrow, workspace)};
}

/* ---- records ---- */

static bool write_record(struct escrow *escrow, uint64_t id, uint64_t consent, const struct escrow_term *term)
{
	uint8_t bytes[ESCROW_HOME_BYTES_MAX];
	struct packer writer = PACKER(bytes);
	struct gossip_record record = {.class = RECORD_CLASS_HOME, .urgent = true, .id = NAME_OF(id)};

	escrow_home_write(&writer, consent, *term);
	record.value = packed(&writer);
	return gossip_write(escrow->gossip, &record, &escrow->seq) == 0;
}

void escrow_write_term(struct escrow *escrow, struct escrow_workspace *workspace, const struct escrow_term *term)
{
	if (!write_record(escrow, workspace->id, workspace->consent, term))
		return;
	if (term->accepted && term->holder == escrow->self && workspace->term.holder &&
		(workspace->term.holder != escrow->self || !workspace->term.accepted))
		workspace->is_behind = escrow->holds.wants_catch_up = true;
	workspace->term = *term;
	workspace->moved_ns = escrow->now_ns;
	workspace->giving = !term->accepted;
}

static uint64_t consent_in(const struct gossip_record *record)
{
	struct escrow_term term;
	uint64_t consent;

	return record && escrow_home_read(record->value, &consent, &term) ? consent : 0;
}

static const struct gossip_record *record_of(const struct escrow *escrow, uint64_t id, uint64_t node)
{
	return gossip_get(escrow->gossip, RECORD_CLASS_HOME, NAME_OF(id), node);
}

bool escrow_awaits_mints_of(const struct escrow *escrow, const struct escrow_workspace *workspace, uint64_t node)
{
	const struct gossip_record *record = record_of(escrow, workspace->id, node);
	struct escrow_term named;
	uint64_t consent;

	return !workspace->term.accepted && record && escrow_home_read(record->value, &consent, &named) &&
	       named.generation && named.generation == workspace->term.generation;
}

/*
 * Whether `term` wins over the known one. Two terms of one generation come from clusters that began apart, or from two
 * operators. The older one stays.
 */
static bool replaces(const struct escrow_term *term, const struct escrow_term *known)
{
	if (term->generation != known->generation)
		return term->generation > known->generation;
	if (term->since_ms != known->since_ms)
		return term->since_ms < known->since_ms;
	if (term->holder != known->holder)
		return term->holder < known->holder;
	return term->accepted != known->accepted ? term->accepted : term->guarded && !known->guarded;
}

void escrow_home_changed(void *context, const struct gossip_record *record, const struct gossip_record *)
{
	struct escrow *escrow = context;
	struct unpacker name = unpacker_over(record->id);
	uint64_t id = unpack_u64(&name), consent;
	struct escrow_workspace *workspace;
	struct escrow_term term;

	if (id == SEED_RECORD || !escrow_home_read(record->value, &consent, &term))
		return;
	workspace = escrow_workspace_of(escrow, id);
	if (!workspace) {
		escrow->broken = true;
		return;
	}
	if (record->origin == escrow->self)
		workspace->consent = consent;
	if (replaces(&term, &workspace->term)) {
		workspace->named_by = record->origin;
		workspace->is_behind |= record->origin == escrow->self; /* it may have crashed while it caught up */
		workspace->term = term;
		workspace->moved_ns = escrow->now_ns;
		workspace->giving = false;
	}
	escrow_unsettle(escrow, workspace);
}

/* ---- the first home ---- */

/*
 * Returns the lowest id among this node's seeds. A node without seeds is its own seed. 0: a seed has not answered yet.
 */
static uint64_t lowest_seed(const struct escrow *escrow)
{
	const struct escrow_settings *settings = &escrow->settings;
	uint64_t lowest = settings->seed_count ? UINT64_MAX : escrow->self;

	for (unsigned i = 0; i < settings->seed_count; i++)
		lowest = settings->seeds[i] < lowest ? settings->seeds[i] : lowest;
	return lowest;
}

uint64_t escrow_barrier(struct escrow *escrow)
{
	return write_record(escrow, SEED_RECORD, lowest_seed(escrow), &(struct escrow_term){0}) ? escrow->seq : 0;
}

/*
 * Whether this is the one node that proposes first homes, so that consents do not split. Going from each node to its
 * lowest seed always ends in a cycle, and the lowest node of that cycle proposes.
 */
static bool proposes(const struct escrow *escrow)
{
	uint64_t node = lowest_seed(escrow);

	for (unsigned i = 0; i < GOSSIP_MEMBERS_MAX && node > escrow->self; i++)
		node = consent_in(record_of(escrow, SEED_RECORD, node));
	return node == escrow->self;
}

/* Returns the first home that some node has consented to; 0: none has. */
static uint64_t any_consent(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	gossip_for_each (record, escrow->gossip, RECORD_CLASS_HOME, NAME_OF(workspace->id))
		if (consent_in(record))
			return consent_in(record);
	return 0;
}

/* Returns the node to consent to as the first home; 0: there is none yet. */
static uint64_t candidate_for(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	if (any_consent(escrow, workspace))
		return any_consent(escrow, workspace);
	if (!proposes(escrow) || !gossip_caught_up(escrow->gossip))
		return 0;
	if (!escrow->settings.home[0])
		return escrow->self;
	for (size_t i = 0; i < gossip_member_count(escrow->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(escrow->gossip, i);

		if (gossip_is_live(member) && strcmp(member->is.name, escrow->settings.home) == 0)
			return member->is.id;
	}
	return 0;
}

static bool all_seeds_consent(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	for (unsigned i = 0; i < escrow->settings.seed_count; i++)
		if (consent_in(record_of(escrow, workspace->id, escrow->settings.seeds[i])) != escrow->self)
			return false;
	return workspace->consent == escrow->self;
}

bool escrow_awaits_first_home(const struct escrow *escrow)
{
	const struct trie *workspaces = &escrow->workspaces;

	trie_for_each (at, workspaces)
		if (((const struct escrow_workspace *)at->value)->term.generation)
			return false;
	return workspaces->count && !escrow->settings.served_alone;
}

/*
 * Whether this node becomes the home of the workspaces that it served before it had a cluster. A workspace that is made
 * after the node has joined gets its home as in any cluster.
 */
static bool keeps_workspaces(const struct escrow *escrow)
{
	return escrow->settings.served_alone &&
	       (gossip_member_count(escrow->gossip) == 1 || escrow->now_ns - escrow->lends_ns < JOINING_NS ||
		       !escrow->lends);
}

/*
 * Makes this node the home of a workspace that it has served alone. The node first catches up, so a home that its
 * members have stays. If it reaches none of them, it spends what it could have spent alone, and replaces() chooses one
 * of the two homes when they meet.
 */
static void keep(struct escrow *escrow, struct escrow_workspace *workspace)
{
	bool is_alone = escrow->lends && escrow->now_ns - escrow->lends_ns >= FIRST_ANSWER_NS &&
			gossip_member_count(escrow->gossip) == 1;

	workspace->moved_ns = escrow->now_ns; /* calls wait, as for a move */
	if (!is_alone && !gossip_caught_up(escrow->gossip))
		return;
	workspace->consent = escrow->self;
	if (escrow_has_voters(escrow))
		escrow_claim_guarded(escrow, workspace, escrow->self);
	else
		escrow_name_home(
			escrow, workspace, (struct escrow_term){.owner = escrow->self, .holder = escrow->self});
}

/*
 * Takes the next step towards a workspace's first home. Even a record without a consent announces the workspace to the
 * proposer, whose configuration may lack it.
 */
static void claim(struct escrow *escrow, struct escrow_workspace *workspace)
{
	uint64_t candidate = workspace->consent || escrow_has_voters(escrow) ? 0 : candidate_for(escrow, workspace);

	if ((candidate || !record_of(escrow, workspace->id, escrow->self)) &&
		write_record(escrow, workspace->id, candidate, &workspace->term))
		workspace->consent = candidate;
	if (escrow_has_voters(escrow))
		escrow_claim_guarded(escrow, workspace, any_consent(escrow, workspace));
	else if (all_seeds_consent(escrow, workspace))
		escrow_name_home(
			escrow, workspace, (struct escrow_term){.owner = escrow->self, .holder = escrow->self});
}

/* ---- moves ---- */

void escrow_note_mints(const struct escrow_workspace *workspace, struct escrow_term *term)
{
	term->count = 0;
	for (unsigned i = 0; i < ESCROW_WINDOWS_MAX; i++) {
		uint32_t end_day = workspace->windows[i].end_day;
		uint64_t amount = escrow_minted(workspace, end_day, term->guarded);

		if (!amount)
			continue;
		term->minted[term->count].end_day = end_day;
		term->minted[term->count++].amount = amount;
	}
}

/*
 * Whether this node has the records of all that earlier homes have minted. Records arrive in any order. Nobody mints
 * unannounced after the sums were noted, so they show that all are here. A guarded term's sums leave out announced
 * mints, since a later one could stand in for an earlier one that is missing.
 */
bool escrow_has_mints(const struct escrow *escrow, const struct escrow_workspace *workspace)
{
	const struct escrow_term *term = &workspace->term;

	for (unsigned i = 0; i < term->count; i++) {
		uint64_t missing =
			term->minted[i].amount - escrow_minted(workspace, term->minted[i].end_day, term->guarded);

		if ((int64_t)missing > 0 && !escrow_is_over(escrow, term->minted[i].end_day))
			return false;
	}
	return true;
}

/*
 * Writes the workspace's next term. A guarded term keeps its sums, so that a move survives the death of the node that
 * began it.
 */
void escrow_name_home(struct escrow *escrow, struct escrow_workspace *workspace, struct escrow_term term)
{
	term.generation++;
	if (term.owner != workspace->term.owner)
		term.owner_generation = term.generation;
	term.since_ms = gossip_time_ms(escrow->gossip);
	term.accepted = term.holder == escrow->self;
	if (term.guarded)
		term.epoch = majority_epoch(escrow->host.majority, term.holder);
	else
		escrow_note_mints(workspace, &term);
	escrow_write_term(escrow, workspace, &term);
	escrow_unsettle(escrow, workspace);
}

static void accept_home(struct escrow *escrow, struct escrow_workspace *workspace)
{
	struct escrow_term term = workspace->term;

	term.accepted = true;
	if (escrow_has_mints(escrow, workspace))
		escrow_write_term(escrow, workspace, &term);
}

/* Whether the member is alive and is not stopping. */
static bool stays(const struct escrow *escrow, const struct gossip_member *member)
{
	return member && member->state == GOSSIP_ALIVE && !member->draining && escrow_is_live(escrow, member->is.id);
}

/* Chooses a member to stand in as the home: a near one if possible, and the one heard last. 0: there is none. */
static uint64_t find_deputy(const struct escrow *escrow)
{
	const struct gossip_member *best = NULL;

	for (size_t i = 1; i < gossip_member_count(escrow->gossip); i++) {
		const struct gossip_member *member = gossip_member_at(escrow->gossip, i);

		if (stays(escrow, member) &&
			(!best || (member->wan != best->wan ? best->wan : member->heard_ns > best->heard_ns)))
			best = member;
	}
	return best ? best->is.id : 0;
}

void escrow_ask_move(struct escrow *escrow, struct escrow_workspace *workspace, uint64_t node, uint8_t flags)
{
	const struct escrow_message move = {.type = ESCROW_MOVE,
		.workspace = workspace->id,
		.number = workspace->term.generation,
		.flags = flags,
		.node = node};

	if (workspace->term.holder != escrow->self && escrow->now_ns - workspace->asked_ns < ESCROW_TICK_NS)
		return;
	workspace->asked_ns = escrow->now_ns;
	if (escrow_is_live(escrow, workspace->term.holder))
		escrow_send(escrow, workspace->term.holder, &move);
}

void escrow_on_move(struct escrow *escrow, const struct escrow_message *message)
{
	struct escrow_workspace *workspace = escrow_workspace_find(escrow, message->workspace);
	struct escrow_term term;

	if (!workspace || !escrow_is_home(escrow, workspace) || workspace->term.generation != message->number ||
		!stays(escrow, gossip_member(escrow->gossip, message->node)) || gossip_cloned(escrow->gossip))
		return;
	term = workspace->term;
	term.holder = message->node;
	if (message->flags & ESCROW_FOR_GOOD)
		term.owner = message->node;
	if (message->flags & ESCROW_THAW) {
		term.lost = term.frozen_day = 0;
		term.frozen_ahead = false;
	}
	escrow_name_home(escrow, workspace, term);
}

/* Takes the next step in choosing, accepting or moving the workspace's home. Returns whether anything is left to do. */
static bool settle(struct escrow *escrow, struct escrow_workspace *workspace)
{
	const struct escrow_term *term = &workspace->term;
	bool owns = term->owner == escrow->self, holds = term->holder == escrow->self;
	uint64_t successor = escrow_successor(escrow, term);

	if (escrow_change_guard(escrow, workspace))
		return true;
	if (successor && successor != escrow->self)
		return false;
	if (!term->generation && keeps_workspaces(escrow))
		keep(escrow, workspace);
	else if (!term->generation)
		claim(escrow, workspace);
	else if (successor)
		escrow_succeed(escrow, workspace);
	else if (holds && !term->accepted)
		accept_home(escrow, workspace);
	else if (holds && escrow->phase >= ESCROW_DRAINING)
		escrow_ask_move(escrow, workspace, find_deputy(escrow), 0);
	else if (owns && !holds && escrow->phase == ESCROW_SERVING && escrow->lends)
		escrow_ask_move(escrow, workspace, escrow->self, 0);
	else if (owns && !holds && escrow->phase == ESCROW_LEAVING)
		escrow_ask_move(escrow, workspace, term->holder, ESCROW_FOR_GOOD);
	else
		return workspace->giving || !escrow->lends;
	return true;
}

void escrow_settle_homes(struct escrow *escrow)
{
	struct list *last = escrow->unsettled.prev, *first = NULL;

	if (lowest_seed(escrow) && lowest_seed(escrow) != consent_in(record_of(escrow, SEED_RECORD, escrow->self)))
		escrow_barrier(escrow);
	for (unsigned i = 0; i < SLICE_WORKSPACES && first != last && (first = list_take_first(&escrow->unsettled));
		i++) {
		struct escrow_workspace *workspace = container_of(first, struct escrow_workspace, unsettled);

		if (settle(escrow, workspace))
			escrow_unsettle(escrow, workspace);
	}
	escrow->homes_due = false;
}

bool escrow_homes_are_moving(const struct escrow *escrow)
{
	list_for_each (workspace, &escrow->unsettled, const struct escrow_workspace, unsettled) {
		uint64_t holder = workspace->term.holder;

		if (holder == escrow->self ? find_deputy(escrow) != 0
					   : stays(escrow, gossip_member(escrow->gossip, holder)))
			return true;
	}
	return false;
}
