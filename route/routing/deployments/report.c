/*
 * Outcomes of calls, from the shards that made them to the one that decides on a deployment's share of failures: with
 * many shards each sees too few of them for a share to mean anything. What has gathered goes every 50 ms, in a message
 * that is part of the deployment's state; one that is not back yet is no loss, since what is new waits for the next
 * time.
 */
#include "route/routing/deployments/call.h"

#define REPORT_EVERY_NS (UINT64_C(50) * 1000000)

/* In the owner's thread. */
static void report_opened(struct letter *message)
{
	struct fleet_report *report = container_of(message, struct fleet_report, message);

	fleet_hear_outcomes(report);
	atomic_store_explicit(&report->away, false, memory_order_release);
}

static void send_report(struct fleet_report *report, struct fleet_shard *own)
{
	struct fleet_shard *owner = atomic_load(&own->peers[report->deployment->owner]);

	if (!owner)
		return;
	report->owner = owner;
	report->samples = report->new_samples;
	report->failures = report->new_failures;
	report->new_samples = report->new_failures = 0;
	report->message.open = report_opened;
	atomic_store_explicit(&report->away, true, memory_order_relaxed);
	shard_post(owner->shard, &report->message, own->shard);
}

static void list_report(struct fleet_shard *own, struct fleet_report *report)
{
	report->next = own->reporter.first;
	report->listed = true;
	own->reporter.first = report;
	if (!timer_armed(&own->reporter.timer))
		timer_arm(&own->shard->timers, &own->reporter.timer, shard_now_ns(own->shard) + REPORT_EVERY_NS);
}

static void time_to_report(struct timer *timer)
{
	struct fleet_shard *own = container_of(timer, struct fleet_shard, reporter.timer);
	struct fleet_report *report = own->reporter.first, *next;

	own->reporter.first = NULL;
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

void fleet_reporter_init(struct fleet_shard *own)
{
	own->reporter.first = NULL;
	timer_init(&own->reporter.timer, time_to_report);
}

void fleet_reporter_stop(struct fleet_shard *own)
{
	timer_disarm(&own->shard->timers, &own->reporter.timer);
}

void fleet_report_outcome(struct fleet_deployment *d, bool failed, struct fleet_shard *own)
{
	struct deployment_state *s = &d->states[own->shard->index];
	struct fleet_report *report = &s->report;

	if (d->owner == own->shard->index || s->breaker.state != BREAKER_CLOSED)
		return;
	report->new_samples++;
	report->new_failures += failed;
	if (!report->listed)
		list_report(own, report);
}
