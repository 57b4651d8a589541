/* See majority.h. This file keeps the latest state that any record shows, and this node's own record. */
#include "route/cluster/majority/internal.h"
#include "route/cluster/record_classes.h"

#include <stdlib.h>

#define RECORD_ID SLICE("majority")
#define RUN_EVERY_NS (50 * NS_PER_MS) /* at most, unless something has happened */

const struct gossip_record *majority_first_record(const struct majority *majority)
{
	return gossip_first(majority->gossip, RECORD_CLASS_MAJORITY, RECORD_ID);
}

/* ---- the state ---- */

static void take_state(struct majority *majority, const struct majority_state *state, struct slice encoded)
{
	bool new_epoch = majority_state_epoch(state, majority->self) != majority_epoch(majority, majority->self);

	if (state->voters_since != majority->state.voters_since) {
		majority->voters_known_ns = majority->now_ns;
		majority->settling = (struct settling){0};
	}
	majority->state = *state;
	majority->own.state = slice_of(memcpy(majority->encoded, encoded.data, encoded.size), encoded.size);
	majority->own.vote = (struct majority_vote){0};
	majority->highest = (struct majority_ballot){0};
	majority->wanted_ns = 0;
	if (majority_is_voter(majority, majority->change.node) == majority->change.votes)
		majority->change.until_ns = 0; /* or this node would undo an opposite change that follows */
	majority_relink(majority, new_epoch);
}

void majority_adopt(struct majority *majority, const struct majority_state *state)
{
	char bytes[MAJORITY_STATE_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	majority_state_write(&writer, state);
	take_state(majority, state, packed(&writer));
}

/* Two states of one number come from clusters that began apart, or from two operators. All nodes keep the same one. */
static void take_if_later(struct majority *majority, struct slice encoded)
{
	struct slice own = majority->own.state;
	struct majority_state state;

	if (majority_state_number(encoded) < majority->state.number || !majority_state_read(encoded, &state))
		return;
	if (state.number > majority->state.number || memcmp(encoded.data, own.data, MIN(encoded.size, own.size)) > 0)
		take_state(majority, &state, encoded);
}

bool majority_pledged(const struct majority *majority, uint64_t node, uint64_t pledge)
{
	return majority_in_force(majority) && pledge >= majority->state.pledges_since &&
	       pledge >= majority_epoch(majority, node);
}

/* ---- this node's record ---- */

static void note_seeds(struct majority *majority)
{
	struct majority_record *own = &majority->own;

	own->seed_count = 0;
	if (majority->state.voters.count)
		return;
	own->seed_count = majority->host.seeds(majority->host.context, own->seeds);
	if (!own->seed_count)
		own->seeds[own->seed_count++] = majority->self;
	for (unsigned i = 0; i < own->seed_count; i++)
		if (!own->seeds[i])
			own->seed_count = 0;
}

/* A write that fails is repeated at the next step. Until then nobody counts it, not even this node. */
static void write_own(struct majority *majority)
{
	const struct gossip_record *before =
		gossip_get(majority->gossip, RECORD_CLASS_MAJORITY, RECORD_ID, majority->self);
	struct gossip_record record = {.class = RECORD_CLASS_MAJORITY, .urgent = true, .id = RECORD_ID};
	char bytes[MAJORITY_RECORD_BYTES_MAX];
	struct packer writer = PACKER(bytes);

	majority_record_write(&writer, &majority->own);
	record.value = packed(&writer);
	if (!before || !slice_equal(before->value, record.value))
		gossip_write(majority->gossip, &record, &majority->written_seq);
}

static void tell_host(struct majority *majority)
{
	bool leased = majority_leased(majority);

	if (majority->told.number == majority->state.number && majority->told.leased == leased)
		return;
	majority->told.number = majority->state.number;
	majority->told.leased = leased;
	majority->host.changed(majority->host.context);
}

static void step(struct majority *majority)
{
	majority->ran_ns = majority->now_ns;
	/* The peers may still return a vote that this node has lost. */
	if (gossip_recovered(majority->gossip) && !gossip_cloned(majority->gossip)) {
		majority_vote(majority);
		if (majority_in_force(majority) && !majority_pledged(majority, majority->self, majority->own.pledge))
			majority->own.pledge = majority->state.number;
		majority_settle(majority);
		note_seeds(majority);
		write_own(majority);
	}
	majority_renew(majority);
	tell_host(majority);
}

static void read_clock(struct majority *majority)
{
	majority->now_ns = majority->host.now_ns(majority->host.context);
}

static void on_record(void *context, const struct gossip_record *changed, const struct gossip_record *)
{
	struct majority *majority = context;
	struct majority_record record;

	if (!slice_equal(changed->id, RECORD_ID) || !majority_record_read(changed->value, &record))
		return;
	if (majority->started_ns)
		read_clock(majority);
	take_if_later(majority, record.state);
	if (changed->origin == majority->self) {
		majority->own.pledge = record.pledge;
		majority->own.settled = record.settled;
		if (slice_equal(record.state, majority->own.state))
			majority->own.vote = record.vote;
	}
	if (majority->started_ns)
		step(majority);
}

/* ---- for the host ---- */

struct majority *majority_open(struct gossip *gossip, const struct majority_host *host)
{
	struct majority *majority = calloc(1, sizeof(*majority));

	if (!majority)
		return NULL;
	majority->gossip = gossip;
	majority->host = *host;
	majority->self = gossip_member_at(gossip, 0)->is.id;
	majority_adopt(majority, &(struct majority_state){0});
	gossip_register(gossip,
		&(struct gossip_class){.class = RECORD_CLASS_MAJORITY, .context = majority, .changed = on_record});
	return majority;
}

void majority_close(struct majority *majority)
{
	free(majority);
}

void majority_run(struct majority *majority)
{
	bool synced = majority->written_seq && gossip_durable(majority->gossip, majority->written_seq);

	read_clock(majority);
	if (!majority->started_ns)
		majority->started_ns = majority->voters_known_ns = majority->unleased_ns = majority->now_ns;
	if (synced)
		majority->written_seq = 0;
	if (synced || majority->now_ns >= majority->ran_ns + RUN_EVERY_NS)
		step(majority);
}

void majority_receive(struct majority *majority, uint64_t from, uint8_t type, struct slice body)
{
	if (!majority->started_ns)
		return;
	read_clock(majority);
	majority_on_lease_message(majority, from, type, body);
	if (majority->silent.count)
		step(majority);
	else
		tell_host(majority);
}

/* ---- answers ---- */

bool majority_in_force(const struct majority *majority)
{
	return majority->state.voters.count >= MAJORITY_VOTERS_MIN;
}

uint64_t majority_epoch(const struct majority *majority, uint64_t node)
{
	return majority_state_epoch(&majority->state, node);
}

uint64_t majority_successor(const struct majority *majority, uint64_t node, uint64_t epoch)
{
	uint64_t successor = 0;

	for (unsigned i = 0; i < majority->state.ending_count; i++) {
		const struct majority_ending *ending = &majority->state.endings[i];

		if (ending->node == node && ending->number > epoch)
			node = successor = ending->successor;
	}
	return successor;
}

bool majority_is_down(const struct majority *majority, uint64_t node)
{
	const struct gossip_record *found = gossip_get(majority->gossip, RECORD_CLASS_MAJORITY, RECORD_ID, node);
	uint64_t epoch = majority_epoch(majority, node);
	struct majority_record record;

	if (!epoch || node == majority->self)
		return false;
	return !found || !majority_record_read(found->value, &record) || majority_state_number(record.state) < epoch;
}

uint64_t majority_decisions(const struct majority *majority)
{
	return majority->state.number;
}

bool majority_stored(const struct majority *majority)
{
	const struct gossip_record *own =
		gossip_get(majority->gossip, RECORD_CLASS_MAJORITY, RECORD_ID, majority->self);
	struct majority_record record;

	return own && gossip_durable(majority->gossip, own->seq) && majority_record_read(own->value, &record) &&
	       slice_equal(record.state, majority->own.state);
}

const struct majority_ending *majority_ending_after(const struct majority *majority, uint64_t number)
{
	for (unsigned i = 0; i < majority->state.ending_count; i++)
		if (majority->state.endings[i].number > number)
			return &majority->state.endings[i];
	return NULL;
}

const struct majority_voters *majority_voters(const struct majority *majority)
{
	return &majority->state.voters;
}

bool majority_is_voter(const struct majority *majority, uint64_t node)
{
	return majority_voters_have(&majority->state.voters, node);
}
