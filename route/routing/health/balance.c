/* Averages of latency, and the choice between two: see balance.h. All in integers, so that a seed gives the same run
 * everywhere.
 */
#include "route/routing/health/balance.h"

#include <assert.h>
#include <sys/param.h>

/* An hour. The product of a longer latency with calls and percents would overflow. */
#define EWMA_MAX_NS (UINT64_C(3600) * 1000000000)

#define NOISE_NS UINT64_C(10000000) /* a busy host alone makes such a difference */

enum { USUAL_SAMPLES = 8, OUTLIER_TIMES = 3, CHANCE_JITTERS = 4, FIRST_JITTER_PERCENT = 50, IN_FLIGHT_MAX = 10000 };

static uint64_t bounded(uint64_t ns)
{
	return ns < 1 ? 1 : ns < EWMA_MAX_NS ? ns : EWMA_MAX_NS;
}

/* What is left of `value` after so long: halved each half-life, in a straight line between; within 6 % of exp(). */
static uint64_t fade(uint64_t value, uint64_t age_ns, uint64_t half_life_ns)
{
	uint64_t halvings = age_ns / half_life_ns, part = age_ns % half_life_ns;

	if (halvings >= 63)
		return 0;
	value >>= halvings;
	return value - (uint64_t)((unsigned __int128)value * part / half_life_ns / 2);
}

static uint64_t age_of(const struct latency_ewma *e, uint64_t now_ns)
{
	return now_ns > e->sampled_ns ? now_ns - e->sampled_ns : 0;
}

/*
 * One slow answer says little, so it counts only up to a bound. An upstream that was left alone gets few samples, so
 * one that is too fast for chance counts the more, the older the last is.
 */
static void add_usual(struct latency_ewma *e, uint64_t sample_ns, uint64_t age_ns)
{
	uint64_t sample = MIN(sample_ns, OUTLIER_TIMES * e->usual_ns);
	uint64_t gap = MAX(sample, e->usual_ns) - MIN(sample, e->usual_ns), kept;

	e->count = MIN(e->count + 1, USUAL_SAMPLES);
	kept = gap - gap / e->count;
	if (sample < e->usual_ns && gap * 100 > sample * CHANCE_JITTERS * e->jitter_percent)
		kept = MIN(kept, fade(gap, age_ns, BALANCE_HALF_LIFE_NS));
	e->jitter_percent =
		(uint32_t)((e->jitter_percent * (USUAL_SAMPLES - 1) + gap * 100 / e->usual_ns + USUAL_SAMPLES / 2) /
			   USUAL_SAMPLES);
	e->usual_ns = sample > e->usual_ns ? sample - kept : sample + kept;
}

void latency_ewma_add(struct latency_ewma *e, uint64_t sample_ns, uint64_t now_ns)
{
	uint64_t sample = bounded(sample_ns), age_ns = age_of(e, now_ns);

	if (e->usual_ns)
		add_usual(e, sample, age_ns);
	else
		*e = (struct latency_ewma){.usual_ns = sample, .jitter_percent = FIRST_JITTER_PERCENT, .count = 1};
	if (sample < e->peak_ns)
		sample += fade(e->peak_ns - sample, age_ns, BALANCE_HALF_LIFE_NS);
	e->peak_ns = sample;
	e->sampled_ns = now_ns;
}

void latency_ewma_add_failure(struct latency_ewma *e, uint64_t took_ns, uint64_t now_ns)
{
	e->peak_ns = bounded(MAX(took_ns, 2 * e->peak_ns));
	e->usual_ns = bounded(MAX(took_ns, 2 * e->usual_ns));
	e->sampled_ns = now_ns;
}

const struct latency_ewma *balance_ewma(const struct latency_ewma classes[BALANCE_CLASSES], unsigned class)
{
	assert(class < BALANCE_CLASSES);
	for (unsigned i = class + 1; i-- > 0;)
		if (classes[i].usual_ns)
			return &classes[i];
	for (unsigned i = class + 1; i < BALANCE_CLASSES; i++)
		if (classes[i].usual_ns)
			return &classes[i];
	return &classes[class];
}

const struct latency_ewma *balance_latest(const struct latency_ewma classes[BALANCE_CLASSES])
{
	const struct latency_ewma *latest = classes;

	for (unsigned i = 1; i < BALANCE_CLASSES; i++)
		if (classes[i].sampled_ns > latest->sampled_ns)
			latest = &classes[i];
	return latest;
}

uint32_t balance_warm_percent(uint64_t back_ns, uint64_t now_ns)
{
	if (back_ns == 0 || now_ns >= back_ns + BALANCE_SLOW_START_NS)
		return 100;
	return 10 + (uint32_t)((now_ns > back_ns ? now_ns - back_ns : 0) * 90 / BALANCE_SLOW_START_NS);
}

/* What the options of one choice are measured against. */
struct field {
	uint64_t best_ns, noise_ns;        /* of the fastest, whose own jitter tells which differences are chance */
	uint64_t count, weight, in_flight; /* of all that have a weight */
};

static struct field field_of(const struct balance_option *options, unsigned count)
{
	struct field field = {0};

	for (const struct balance_option *o = options; o < options + count; o++) {
		if (o->ewma.usual_ns && (!field.best_ns || o->ewma.usual_ns < field.best_ns)) {
			field.best_ns = o->ewma.usual_ns;
			field.noise_ns = NOISE_NS + o->ewma.usual_ns * o->ewma.jitter_percent / 100;
		}
		field.count += o->weight > 0;
		field.weight += o->weight;
		field.in_flight += o->weight ? MIN(o->in_flight, IN_FLIGHT_MAX) : 0;
	}
	field.best_ns = MAX(field.best_ns, 1000000);
	return field;
}

/* What is not seen is forgotten towards the best, so that it is tried again; what was never seen is as good as it. */
static uint64_t expected_ns(const struct latency_ewma *e, const struct field *field, uint64_t now_ns)
{
	uint64_t alike_ns = field->best_ns + field->noise_ns;

	return field->best_ns + fade(MAX(e->usual_ns, alike_ns) - alike_ns, age_of(e, now_ns), BALANCE_FORGET_NS);
}

/*
 * In hundredths of a call: an even part of all calls in hand, and as many whole calls more or fewer as the option is
 * off its weight's share. To divide by the weight would make one call at a small upstream look like a crowd. By chance
 * a small one is further above its share than it can be below, so up to one call does not count in that direction,
 * and half as much in the other. Equal weights need none of this, since their errors cancel.
 */
static uint64_t load_centi(const struct balance_option *o, const struct field *field)
{
	int64_t all = 100 * (int64_t)field->in_flight, even = all / (int64_t)field->count;
	int64_t share = (int64_t)((__int128)all * o->weight / field->weight);
	int64_t off = 100 * (int64_t)MIN(o->in_flight, IN_FLIGHT_MAX) - share;
	int64_t slack = even ? MAX(100 * (even - share) / even, -100) : 0;

	off -= off * slack > 0 ? slack : -slack / 2;
	return 100 * BALANCE_CALLS_AT_ONCE + (uint64_t)MAX(even + off / 100 * 100, 0);
}

static uint64_t cost(const struct balance_option *o, const struct field *field, uint64_t now_ns)
{
	return expected_ns(&o->ewma, field, now_ns) / 1000 * load_centi(o, field) / MAX(o->warm_percent, 1);
}

/*
 * The weights to draw by. What costs half as much again as the cheapest is not drawn at all: of three, two slow ones
 * would else meet in every third draw.
 */
static uint64_t make_shares(
	const struct balance_option *options, unsigned count, uint64_t *costs, uint64_t *shares, uint64_t now_ns)
{
	const struct field field = field_of(options, count);
	uint64_t least = UINT64_MAX, total = 0;

	if (!field.weight)
		return 0;
	for (unsigned i = 0; i < count; i++) {
		costs[i] = cost(&options[i], &field, now_ns);
		if (options[i].weight && costs[i] < least)
			least = costs[i];
	}
	for (unsigned i = 0; i < count; i++) {
		shares[i] = costs[i] - costs[i] / 3 <= least ? options[i].weight * options[i].warm_percent : 0;
		total += shares[i];
	}
	return total;
}

/* One of the options by its share, of which `total` is the sum, and not 0. */
static unsigned draw(const uint64_t *shares, unsigned count, uint64_t total, struct rand *rand)
{
	uint64_t drawn = rand_below(rand, total);
	unsigned at = 0;

	while (drawn >= shares[at]) {
		drawn -= shares[at++];
		assert(at < count);
	}
	return at;
}

unsigned balance_choose(const struct balance_option *options, unsigned count, struct rand *rand, uint64_t now_ns)
{
	uint64_t costs[BALANCE_OPTIONS_MAX], shares[BALANCE_OPTIONS_MAX], total;
	unsigned first, second;

	assert(count > 0 && count <= BALANCE_OPTIONS_MAX);
	total = make_shares(options, count, costs, shares, now_ns);
	if (total == 0)
		return 0;
	first = draw(shares, count, total, rand);
	total -= shares[first];
	if (total == 0)
		return first;
	shares[first] = 0;
	second = draw(shares, count, total, rand);
	/* A fifth cheaper: less is noise, and would undo the weights. */
	return costs[second] * 5 < costs[first] * 4 ? second : first;
}
