/*
 * See health.h. Updates are rare (a change of state, never a call), so they come from malloc. One that cannot be
 * allocated is not sent, and that shard finds out by itself.
 */
#include "route/routing/health/health.h"

#include "core/clock.h"

#include <stdlib.h>
#include <string.h>

#define SUCCESS_COUNTS_NS (5 * NS_PER_S) /* a success outweighs what other nodes report for this long */
#define PROBE_TURN_NS (NS_PER_S / 20)    /* keeps the shards from all probing at once */

bool health_init(struct health *health, const char *name, size_t number, const struct health_group *group)
{
	health->name = name;
	health->owner = (unsigned)(number % group->shard_count);
	health->states = calloc(group->shard_count, sizeof(*health->states));
	for (unsigned i = 0; health->states && i < group->shard_count; i++)
		health->states[i].report.health = health;
	return health->states != NULL;
}

void health_fini(struct health *health)
{
	free(health->states);
}

static void show(struct health_state *state)
{
	metric_set(&state->shown_breaker, state->breaker.state);
	metric_set(&state->shown_until_ns, state->breaker.until_ns);
}

static void on_update(struct letter *message)
{
	struct health_update *update = container_of(message, struct health_update, message);
	struct health_state *state = &update->health->states[update->to->index];

	assert_on_shard(update->to);
	update->apply(update);
	show(state);
	free(update);
}

void health_broadcast(
	const struct health_update *update, size_t bytes, const struct health_group *group, struct shard *from)
{
	for (unsigned n = 0; n < group->shard_count; n++) {
		const struct health_shard *to = atomic_load(&group->shards[(from->index + n) % group->shard_count]);
		struct health_update *copy = to && to->shard != from ? malloc(bytes) : NULL;

		if (!copy)
			continue;
		memcpy(copy, update, bytes);
		copy->message.open = on_update;
		copy->to = to->shard;
		copy->until_ns += n * update->stagger_ns;
		shard_post(to->shard, &copy->message, from);
	}
}

void health_publish(const struct health *health, enum health_fact fact, uint64_t for_ns, struct health_shard *own)
{
	const struct health_listener *listener = &own->group->listener;

	if (listener->tell)
		listener->tell(listener->context, health->name, fact, for_ns, own->shard);
}

static void apply_opened(const struct health_update *update)
{
	struct health_state *state = &update->health->states[update->to->index];

	breaker_heard_open(&state->breaker, update->until_ns, update->count, update->by_rate);
	state->report.new_samples = state->report.new_failures = 0;
}

static void apply_probed(const struct health_update *update)
{
	breaker_heard_probe(&update->health->states[update->to->index].breaker, update->until_ns, update->count);
}

static void apply_recovered(const struct health_update *update)
{
	breaker_heard_closed(&update->health->states[update->to->index].breaker, shard_now_ns(update->to));
}

static void apply_reset(const struct health_update *update)
{
	struct health_state *state = &update->health->states[update->to->index];

	breaker_reset(&state->breaker);
	state->report.new_samples = state->report.new_failures = 0;
	show(state);
}

void health_reset(struct health *health, struct health_shard *own)
{
	const struct health_update update = {.apply = apply_reset, .health = health, .to = own->shard};

	apply_reset(&update);
	health_broadcast(&update, sizeof(update), own->group, own->shard);
	health_publish(health, HEALTH_FACT_OPEN, 0, own);
}

/* Passes a change of this shard's breaker on. After BREAKER_PROBED, other shards do not probe for `probe_ns`. */
static void announce(struct health *health, enum breaker_change change, uint64_t probe_ns, struct health_shard *own)
{
	struct health_state *state = &health->states[own->shard->index];
	const struct breaker *breaker = &state->breaker;
	uint64_t now_ns = shard_now_ns(own->shard);
	struct health_update update = {.apply = apply_recovered, .health = health, .by_rate = breaker->by_rate};

	if (change == BREAKER_OPENED) {
		metric_add(&state->openings, 1);
		update.apply = apply_opened;
		update.until_ns = breaker->until_ns;
		update.stagger_ns = PROBE_TURN_NS;
		update.count = breaker->doublings;
	} else if (change == BREAKER_PROBED) {
		update.apply = apply_probed;
		update.until_ns = now_ns + probe_ns;
		update.count = breaker->probes_succeeded;
	}
	show(state);
	health_broadcast(&update, sizeof(update), own->group, own->shard);
	if (change != BREAKER_PROBED)
		health_publish(health, HEALTH_FACT_OPEN, change == BREAKER_OPENED ? update.until_ns - now_ns : 0, own);
}

bool health_begin(struct health *health, struct health_shard *own)
{
	struct health_state *state = &health->states[own->shard->index];
	uint64_t now_ns = shard_now_ns(own->shard);
	bool probe = breaker_allows(&state->breaker, now_ns) && breaker_begin(&state->breaker, now_ns);

	if (probe)
		announce(health, BREAKER_PROBED, BREAKER_PROBE_NS, own);
	metric_add(&state->in_flight, 1);
	metric_add(&state->attempts, 1);
	return probe;
}

enum breaker_change health_pass_probe(
	struct health *health, const struct breaker_rules *rules, struct health_shard *own)
{
	struct breaker *breaker = &health->states[own->shard->index].breaker;
	enum breaker_change change = BREAKER_SAME;

	if (breaker->state == BREAKER_HALF_OPEN)
		change = breaker_success(breaker, rules, true, shard_now_ns(own->shard));
	if (change != BREAKER_SAME)
		announce(health, change, 0, own);
	return change;
}

static bool succeeded_lately(const struct health *health, const struct health_shard *own)
{
	for (unsigned i = 0; i < own->group->shard_count; i++) {
		uint64_t success_ns = metric_get(&health->states[i].success_ns);

		if (success_ns && success_ns + SUCCESS_COUNTS_NS > shard_now_ns(own->shard))
			return true;
	}
	return false;
}

/* Applies an outcome to this shard's breaker and to the latency. */
static enum breaker_change judge(struct health *health, const struct health_end *end, struct health_shard *own)
{
	struct health_state *state = &health->states[own->shard->index];
	struct breaker_rules rules = *end->rules;
	uint64_t now_ns = shard_now_ns(own->shard);

	if (health->owner != own->shard->index) /* only the owner sees enough calls to judge the error rate */
		rules.min_requests = UINT32_MAX;
	switch (end->outcome) {
	case HEALTH_SERVED:
		metric_set(&state->success_ns, now_ns);
		latency_ewma_add(end->latency, end->took_ns, now_ns);
		return breaker_success(&state->breaker, &rules, end->probe, now_ns);
	case HEALTH_ANSWERED:
		return breaker_success(&state->breaker, &rules, end->probe, now_ns);
	case HEALTH_FAULT:
		latency_ewma_add_failure(end->latency, end->took_ns, now_ns);
		metric_add(&state->failures, 1);
		/* Other nodes never open a breaker here. They make one fault enough. */
		if (atomic_load(&health->open_at_peers) && !succeeded_lately(health, own))
			rules.consecutive_failures = 1;
		return breaker_failure(&state->breaker, &rules, end->probe, &own->shard->rand, now_ns);
	case HEALTH_OUTRUN:
		if (end->took_ns > end->latency->usual_ns)
			latency_ewma_add(end->latency, end->took_ns, now_ns);
		break;
	case HEALTH_ABANDONED:
		break;
	}
	return breaker_abandon(&state->breaker, end->probe, now_ns);
}

enum breaker_change health_count(struct health *health, const struct health_end *end, struct health_shard *own)
{
	enum breaker_change change;

	if (health->owner != own->shard->index && end->outcome != HEALTH_ABANDONED && end->outcome != HEALTH_OUTRUN)
		health_report_outcome(health, end, own);
	change = judge(health, end, own);
	if (change != BREAKER_SAME)
		announce(health, change, 0, own);
	return change;
}

void health_take_report(const struct health_report *report)
{
	struct shard *shard = report->owner->shard;
	enum breaker_change change = breaker_heard_outcomes(&report->health->states[shard->index].breaker,
		&report->rules, report->samples, report->failures, &shard->rand, shard_now_ns(shard));

	if (change != BREAKER_SAME)
		announce(report->health, change, 0, report->owner);
}
