/*
 * Sends the outcomes of calls to the shard that decides on an upstream's error rate: with many shards, each sees too
 * few calls for a rate to mean anything. A report goes every 50 ms, in a message that is part of the upstream's state.
 * While the owner has not read that message, new outcomes wait for the next one.
 */
#include "route/routing/health/health.h"

#define REPORT_EVERY_NS (UINT64_C(50) * 1000000)

static void report_opened(struct letter *message)
{
	struct health_report *report = container_of(message, struct health_report, message);

	assert_on_shard(report->owner->shard);
	health_take_report(report);
	atomic_store_explicit(&report->away, false, memory_order_release);
}

static void send_report(struct health_report *report, struct health_shard *own)
{
	struct health_shard *owner = atomic_load(&own->group->shards[report->health->owner]);

	if (!owner)
		return;
	report->owner = owner;
	report->rules = report->new_rules;
	report->samples = report->new_samples;
	report->failures = report->new_failures;
	report->new_samples = report->new_failures = 0;
	report->message.open = report_opened;
	atomic_store_explicit(&report->away, true, memory_order_relaxed);
	shard_post(owner->shard, &report->message, own->shard);
}

static void list_report(struct health_shard *own, struct health_report *report)
{
	report->next = own->reports;
	report->listed = true;
	own->reports = report;
	if (!timer_armed(&own->report_timer))
		timer_arm(&own->shard->timers, &own->report_timer, shard_now_ns(own->shard) + REPORT_EVERY_NS);
}

static void time_to_report(struct timer *timer)
{
	struct health_shard *own = container_of(timer, struct health_shard, report_timer);
	struct health_report *report = own->reports, *next;

	own->reports = NULL;
	for (; report; report = next) {
		next = report->next;
		report->listed = false;
		if (!report->new_samples)
			continue;
		if (atomic_load_explicit(&report->away, memory_order_acquire))
			list_report(own, report);
		else
			send_report(report, own);
	}
}

void health_shard_open(struct health_shard *own, struct shard *shard, const struct health_group *group)
{
	*own = (struct health_shard){.shard = shard, .group = group};
	timer_init(&own->report_timer, time_to_report);
	atomic_store(&group->shards[shard->index], own);
}

void health_shard_stop(struct health_shard *own)
{
	timer_disarm(&own->shard->timers, &own->report_timer);
}

void health_shard_close(struct health_shard *own)
{
	health_shard_stop(own);
	atomic_store(&own->group->shards[own->shard->index], NULL);
}

void health_report_outcome(struct health *health, const struct health_end *end, struct health_shard *own)
{
	struct health_state *state = &health->states[own->shard->index];
	struct health_report *report = &state->report;

	if (state->breaker.state != BREAKER_CLOSED)
		return;
	report->new_samples++;
	report->new_failures += end->outcome == HEALTH_FAULT;
	if (report->listed)
		return;
	report->new_rules = *end->rules;
	list_report(own, report);
}
