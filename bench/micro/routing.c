/*
 * What routing adds to a request of `auto`: the chat read from its view, analysed and scored, ten or fifty models
 * ranked, and the deployments of those that fit planned, with their times, calls and breakers drawn anew for each.
 * Beside the usual figure there are its middle and its 99th percentile, by the clock.
 */
#include "bench/micro/micro.h"

#include "bench/micro/planner.h"

#include "core/clock.h"

#include <stdio.h>

enum { YAML_BYTES = 32 << 10, REQUEST_BYTES = 1500, SAMPLES = 1 << 16, PART = 1 << 11, CHANGES = 8 };

struct routing {
	struct planner planner;
	unsigned models;
	uint64_t now_ns, count;
	uint32_t took_ns[SAMPLES]; /* of the latest */
};

static void keep_quiet(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context, (void)line, (void)column, (void)message;
}

static void print_models(struct text *yaml, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		text_literal(yaml, "  - { id: m");
		text_u64(yaml, i);
		text_literal(yaml, ", provider: p, upstream_model: m, price: { input: 0.");
		text_u64(yaml, 10 + i * 7 % 80);
		text_literal(yaml, ", output: 1 }, quality: 0.");
		text_u64(yaml, 30 + i * 11 % 65);
		text_literal(yaml, ", context_window: 128000 }\n");
	}
}

static struct settings *make_settings(unsigned models)
{
	struct text yaml = text_over(malloc(YAML_BYTES), YAML_BYTES);
	struct settings *settings = NULL;

	if (!yaml.data)
		return NULL;
	text_literal(&yaml, "admin: { master_key: bench-master-key-0123456789abcdef }\n"
			    "keys: [{ name: bench, secret: gw_virt_bench, workspace: default }]\n"
			    "providers: [{ name: p, kind: openai, base_url: 'http://127.0.0.1:1/v1',\n"
			    "  credentials: [{ name: a, api_key: sk-1 }, { name: b, api_key: sk-2 }] }]\n"
			    "models:\n");
	print_models(&yaml, models);
	if (!yaml.full)
		settings = settings_parse(text_slice(&yaml), keep_quiet, keep_quiet, NULL);
	free(yaml.data);
	return settings;
}

static void close_routing(void *state)
{
	struct routing *r = state;

	planner_close(&r->planner);
	free(r);
}

static void *open_routing(unsigned models)
{
	struct routing *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	r->models = models;
	r->now_ns = NS_PER_S;
	if (!planner_open(&r->planner, make_settings(models), REQUEST_BYTES, SLICE("auto"))) {
		close_routing(r);
		return NULL;
	}
	return r;
}

/* Some deployments have become faster, slower, busier, or have broken. */
static void draw_states(struct routing *r)
{
	const struct deployment_view *view = r->planner.snapshot->deployments;
	struct rand *rand = &r->planner.shard.rand;

	for (unsigned i = 0; i < CHANGES; i++) {
		struct deployment *d = view->options[rand_below(rand, view->option_count)].of;
		struct health_state *s = d->health.states;

		latency_ewma_add(&d->states->ewma[BALANCE_UNARY][0], rand_below(rand, 2 * NS_PER_S), r->now_ns);
		metric_set(&s->in_flight, rand_below(rand, 32));
		s->breaker.state = rand_below(rand, 10) ? BREAKER_CLOSED : BREAKER_OPEN;
		s->breaker.until_ns = r->now_ns + rand_below(rand, NS_PER_S);
	}
}

static void decide(struct routing *r)
{
	struct model_call *call = r->planner.call;
	uint64_t began_ns;

	r->now_ns += NS_PER_MS;
	r->planner.shard.now_ns = r->now_ns;
	draw_states(r);
	planner_rewind(&r->planner);
	began_ns = clock_monotonic_ns();
	micro_expect(plan_survey(&call->base) == CALL_NEXT && plan_candidates(call) == CALL_NEXT && call->choice.automatic &&
			     call->plan.candidate_count + call->plan.verdict_count > 0, /* all may have broken */
		"routing");
	r->took_ns[r->count++ % SAMPLES] = (uint32_t)(clock_monotonic_ns() - began_ns);
}

static void run_routing(void *state, uint64_t times)
{
	while (times--)
		decide(state);
}

static int compare(const void *a, const void *b)
{
	const uint32_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

/* Of the latest `count` decisions the given percentile; sorts them. */
static uint32_t percentile(uint32_t *took_ns, unsigned count, unsigned percent)
{
	qsort(took_ns, count, sizeof(*took_ns), compare);
	return took_ns[(uint64_t)count * percent / 100];
}

/*
 * What interrupts this processor (a timer, another machine on it) comes in bursts, of which all decisions' 99th
 * percentile tells more than of routing: so besides there is the middle one of the 99th percentiles of parts.
 */
static void tell_routing(const void *state)
{
	const struct routing *r = state;
	unsigned count = r->count < SAMPLES ? (unsigned)r->count : SAMPLES, parts = count / PART;
	uint32_t *took_ns = malloc(count * sizeof(*took_ns)), of_parts[SAMPLES / PART];

	if (!took_ns)
		return;
	memcpy(took_ns, r->took_ns, count * sizeof(*took_ns));
	for (unsigned i = 0; i < parts; i++)
		of_parts[i] = percentile(took_ns + i * PART, PART, 99);
	if (parts)
		printf("auto of %u models: p50 %.1f us, p99 %.1f us of %u decisions; in parts of %u, in the middle, "
		       "p99 %.1f us\n",
			r->models, percentile(took_ns, count, 50) / 1000.0, percentile(took_ns, count, 99) / 1000.0,
			count, PART, percentile(of_parts, parts, 50) / 1000.0);
	free(took_ns);
}

static void *open_ten(void)
{
	return open_routing(10);
}

static void *open_fifty(void)
{
	return open_routing(50);
}

const struct micro micro_routing[] = {
	{"routing-auto-10", "a decision of `auto`, of 10 models in drawn states", open_ten, run_routing, close_routing,
		1, tell_routing},
	{"routing-auto-50", "the same of 50", open_fifty, run_routing, close_routing, 1, tell_routing},
	{.name = NULL},
};
