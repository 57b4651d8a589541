#include "route/serve/call/overload.h"

#include "core/clock.h"

#include <xxhash.h>

#include <string.h>
#include <sys/param.h>

#define PERIOD_NS (250 * NS_PER_MS)
/* About the least that is worth a job on the offload thread. */
#define OFFLOADED_JOB_NS (NS_PER_MS / 4)
/* While it sheds, a shard admits any call up to this delay at least. A refusal then takes a few times as long. */
#define PROMPT_MIN_NS (2 * NS_PER_MS)
/* A shard that gets no call for this long has no queue of them. */
#define LULL_MIN_NS (10 * NS_PER_MS)

enum {
	PERIODS_TO_CHANGE = 4,
	PROMPT_SHARE = 125,  /* of the late delay, so that a large one also ends the refusals that have begun */
	MODEST_TIMES = 4,    /* of the late delay: refusing modest keys helps little while others flood */
	CROWDED_SHARE = 8,   /* of the late delay: the bound on bodies may keep the queues shorter than that */
	CROWDED_MIN = 32,    /* calls in a period: fewer are no flood */
	LATE_ONE_IN = 4,     /* so many late calls make a period overloaded */
	REFUSED_ONE_IN = 10, /* fewer refusals than this make it calm */
	HELD_TIMES = 8,      /* so a key whose connections are held stays heavy */
	DEMAND_BYTES = 16384 /* a body counts as one more call for each of these */
};

static void halve_demand(struct key_demand *demand)
{
	demand->total = demand->key_count = 0;
	for (unsigned i = 0; i < OVERLOAD_SLOTS; i++) {
		demand->slots[0][i] /= 2;
		demand->slots[1][i] /= 2;
		demand->total += demand->slots[0][i];
		demand->key_count += demand->slots[0][i] > 0;
	}
}

/* Refused calls count too, so a key stays heavy for as long as it floods. True: it is below half the average. */
static bool add_demand(struct key_demand *demand, const struct overload_arrival *arrival)
{
	uint64_t hash = XXH3_64bits(arrival->key_id, strlen(arrival->key_id));
	uint32_t *first = &demand->slots[0][hash % OVERLOAD_SLOTS];
	uint32_t *second = &demand->slots[1][(hash >> 32) % OVERLOAD_SLOTS];
	uint32_t amount = (1 + (uint32_t)(arrival->body_bytes / DEMAND_BYTES)) * (arrival->held ? HELD_TIMES : 1);

	demand->key_count += *first == 0;
	*first += amount;
	*second += amount;
	demand->total += amount;
	return (uint64_t)MIN(*first, *second) * demand->key_count * 2 < demand->total;
}

/* Most calls of a burst are refused however idle the shard is otherwise, so refusals alone prove no overload. */
static bool was_calm(const struct overload *o)
{
	return o->troubled * REFUSED_ONE_IN <= o->calls || o->lulls_ns > PERIOD_NS / 2;
}

static void end_period(struct overload *o, uint64_t now_ns)
{
	bool contrary = o->shedding ? was_calm(o) : o->troubled * LATE_ONE_IN > o->calls;
	bool floods = o->crowded >= CROWDED_MIN && o->crowded * LATE_ONE_IN > o->calls;
	bool rested = now_ns - o->last_call_ns >= PERIOD_NS;

	o->contrary_periods = contrary ? o->contrary_periods + 1 : 0;
	if (floods) /* a second later, its bodies would have filled their share again */
		o->contrary_periods = PERIODS_TO_CHANGE;
	o->calls = o->troubled = o->crowded = 0;
	o->lulls_ns = 0;
	o->period_end_ns = now_ns + PERIOD_NS;
	if (rested || o->contrary_periods == PERIODS_TO_CHANGE) {
		o->shedding = !rested && !o->shedding;
		o->only_crowded = o->shedding && floods;
		o->contrary_periods = 0;
		if (o->shedding)
			memset(&o->demand, 0, sizeof(o->demand));
	} else if (o->shedding) {
		halve_demand(&o->demand);
	}
}

bool overload_admits(struct overload *overload, const struct overload_arrival *arrival, uint64_t late_ns)
{
	uint64_t delay_ns = MAX(arrival->queue_ns, arrival->offloaded * OFFLOADED_JOB_NS);
	uint64_t prompt_ns = MAX(PROMPT_MIN_NS, late_ns / PROMPT_SHARE);
	bool admitted;

	if (arrival->now_ns >= overload->period_end_ns)
		end_period(overload, arrival->now_ns);
	if (arrival->now_ns - overload->last_call_ns >= LULL_MIN_NS)
		overload->lulls_ns += arrival->now_ns - overload->last_call_ns;
	overload->last_call_ns = arrival->now_ns;
	overload->calls++;
	if (!overload->shedding) {
		overload->troubled += delay_ns > late_ns;
		overload->crowded += arrival->crowded && delay_ns > late_ns / CROWDED_SHARE;
		return true;
	}
	overload->was_modest = add_demand(&overload->demand, arrival) || arrival->overtakes;
	if (overload->only_crowded && !arrival->crowded) {
		overload->only_crowded = delay_ns <= late_ns;
		prompt_ns = late_ns;
	}
	admitted = delay_ns <= (overload->was_modest ? MODEST_TIMES * late_ns : prompt_ns);
	overload->troubled += !admitted;
	return admitted;
}
