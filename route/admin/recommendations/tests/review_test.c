/* Each rule on traffic at its thresholds: what it finds, what it must not, and what it measures afterwards. */
#include "route/admin/recommendations/rules.h"

#include "route/admin/what_if/world.h"
#include "route/control/tenancy/tables.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { TODAY = 20898 }; /* 2027-03-21, with 11 days of its month to go */
#define NOW_NS (TODAY * LIMIT_DAY_NS)
#define USD INT64_C(1000000000)

static const char yaml[] = "admin: { master_key: master-key-for-tests }\n"
			   "providers:\n"
			   "  - { name: api, kind: openai_compatible, base_url: 'http://api.invalid' }\n"
			   "  - { name: rack, kind: openai_compatible, base_url: 'http://rack.invalid',\n"
			   "      gpu: { price_per_hour_usd: 1, max_concurrency: 2 } }\n"
			   "  - { name: cloud, kind: openai_compatible, base_url: 'http://cloud.invalid' }\n"
			   "models:\n"
			   "  - { id: both, deployments: [{ provider: api }, { provider: cloud }], quality: 0.1 }\n"
			   "  - { id: small, provider: api, vendor: anthropic,\n"
			   "      price: { input: 1, cached_input: 0, output: 1 } }\n"
			   "  - { id: large, provider: api, fallback: [small], price: { input: 11, output: 11 } }\n"
			   "  - { id: own, provider: rack, fallback: [small, large] }\n"
			   "  - { id: other, provider: rack }\n"
			   "keys: [{ name: app, secret: app, budget: { monthly_usd: 300 } }]\n";

static struct settings *settings;
static struct world *world;
static struct review review;
static struct replay_inputs inputs;
static struct spending {
	uint32_t first_day, end_day;
	int64_t daily_nusd;
} spending;

static struct counter total(struct review *, struct scan_counter name, uint32_t first_day, uint32_t end_day)
{
	int64_t days =
		(int64_t)MIN(end_day ? end_day : UINT32_MAX, spending.end_day) - MAX(first_day, spending.first_day);

	assert_int_equal(name.dimension, COUNTER_KEY);
	return (struct counter){.receipts = MAX(days, 0), .spend_nusd = MAX(days, 0) * spending.daily_nusd};
}

static void begin(bool in_cluster)
{
	review_fini(&review);
	review = (struct review){.traffic.snapshot = world->snapshot,
		.coverage = {.whole = !in_cluster,
			.since_ns = NOW_NS - TRAFFIC_DAYS * LIMIT_DAY_NS,
			.until_ns = NOW_NS},
		.total = total};
}

/* Three days ago, so that a month is ten times as much. */
static struct receipt served(const char *model)
{
	struct slice id = slice_of_string(model);

	return (struct receipt){.wall_ns = NOW_NS - 3 * LIMIT_DAY_NS,
		.key_id = slice_of_string(settings->keys[0].id),
		.status = 200,
		.provider = slice_of_string(traffic_model(&review.traffic, id)->deployments[0].provider_name),
		.requested_model = id,
		.model = id,
		.winner = id,
		.prompt_tokens = 1000000};
}

static struct slice one_input(enum input_kind kind, uint64_t first, uint64_t second)
{
	inputs_begin(&inputs);
	inputs_note(&inputs, kind, (uint64_t[]){first, second}, 2 * sizeof(uint64_t));
	return slice_of(inputs.bytes, inputs.size);
}

/* Its estimate is 0 where there is none. */
static struct recommendation conclude(enum recommendation_kind kind)
{
	review_conclude(&review);
	assert_int_equal(review.err, 0);
	for (const struct trie_entry *at = NULL; row_next(&review.all, &at);)
		if (((struct recommendation *)at->value)->kind == kind)
			return *(struct recommendation *)at->value;
	return (struct recommendation){0};
}

/* It was applied three days ago. An equal receipt before that must not count. */
static int64_t outcome_after(struct recommendation found, struct receipt receipt)
{
	static char record[RECOMMENDATION_BYTES_MAX];

	found.status = RECOMMENDATION_APPLIED;
	found.decided_ns = NOW_NS - 3 * LIMIT_DAY_NS;
	begin(false);
	review_add_decided(&review, slice_of(record, recommendation_encode(&found, record)));
	review_add_receipt(&review, &receipt);
	receipt.wall_ns -= LIMIT_DAY_NS;
	review_add_receipt(&review, &receipt);
	found = conclude(found.kind);
	assert_int_equal(found.requests, 1);
	return found.outcome;
}

/* A short chat that named its model. `bucket` is -1 if it was no sample. */
static struct receipt asked(const char *model, int bucket)
{
	struct receipt receipt = served(model);
	uint64_t scored = (uint64_t)bucket;

	one_input(INPUT_REQUEST, 100, 0);
	if (bucket >= 0)
		INPUTS_NOTE(&inputs, INPUT_BUCKET, &scored);
	receipt.facts = slice_of(inputs.bytes, inputs.size);
	receipt.strategy = SLICE("direct");
	receipt.cache_status = SLICE("bypass");
	receipt.provider_cost_nusd = traffic_cost_nusd(traffic_model(&review.traffic, receipt.model), &receipt);
	return receipt;
}

static void add(unsigned count, struct receipt receipt)
{
	while (count--)
		review_add_receipt(&review, &receipt);
}

static struct recommendation cheaper(unsigned shadows, unsigned agreed, unsigned requests, enum route_bucket bucket)
{
	begin(false);
	for (unsigned i = 0; i < shadows; i++) {
		struct receipt shadow = served(i % 2 ? "small" : "large");

		shadow.strategy = SLICE("shadow");
		shadow.facts = one_input(
			INPUT_AGREEMENT, input_name(i % 2 ? SLICE("large") : SLICE("small")), i < agreed ? 800 : 799);
		add(1, shadow);
	}
	add(requests, asked("large", bucket));
	return conclude(RECOMMEND_CHEAPER_MODEL);
}

static void cheaper_model(void **)
{
	struct recommendation found = cheaper(20, 18, 5, BUCKET_SIMPLE);
	struct receipt ruled = served("small");

	assert_int_equal(found.estimate, 500 * USD);
	assert_false(found.trial);
	assert_true(cheaper(19, 0, 30, BUCKET_SIMPLE).trial);
	assert_int_equal(cheaper(20, 17, 30, BUCKET_SIMPLE).estimate, 0);
	assert_int_equal(cheaper(19, 19, 29, BUCKET_SIMPLE).estimate, 0);
	assert_int_equal(cheaper(20, 20, 4, BUCKET_SIMPLE).estimate, 0);
	assert_int_equal(cheaper(20, 20, 30, BUCKET_STANDARD).estimate, 0);
	ruled.requested_model = SLICE("large");
	ruled.decision.rule = 1;
	ruled.provider_cost_nusd = 2 * USD;
	assert_int_equal(outcome_after(found, ruled), 450 * USD);
	assert_int_equal(outcome_after(found, served("large")), 0);
	found.before[0] = 0; /* as a release stored it */
	assert_int_equal(outcome_after(found, ruled), 90 * USD);
}

/* A batch of hard requests has few samples. The many samples of a quiet hour must not speak for it. */
static void samples_stand_for_their_hour(void **)
{
	struct receipt later;

	begin(false);
	for (int bucket = -1; bucket <= BUCKET_SIMPLE; bucket++) {
		later = asked("large", bucket);
		later.wall_ns += LIMIT_HOUR_NS;
		add(30, later);
	}
	add(2, asked("large", BUCKET_COMPLEX));
	add(1000, asked("large", -1));
	assert_int_equal(conclude(RECOMMEND_CHEAPER_MODEL).estimate, 60 * 100 * USD);
}

/* Of the requests, which all end alike, the newest are samples. Those have so many different contents. */
static struct recommendation repeats(unsigned count, unsigned samples, unsigned contents, uint64_t gap_ns)
{
	begin(false);
	for (unsigned i = 0; i < count; i++) {
		const struct input_sketch sketch = {1, .whole = i >= samples ? 0
								: contents   ? 3 + 2 * (i % contents)
									     : SKETCH_UNCACHED};
		struct receipt receipt = asked("small", -1);

		INPUTS_NOTE(&inputs, INPUT_SKETCH, &sketch);
		receipt.facts.size = inputs.size;
		receipt.wall_ns += (count - 1 - i) * gap_ns;
		add(1, receipt);
	}
	return conclude(RECOMMEND_CACHE);
}

static void cache(void **)
{
	const struct recommendation found = repeats(11, 11, 1, 0);
	struct receipt hit = served("small");

	assert_int_equal(found.estimate, 100 * USD);
	assert_int_equal(repeats(10, 10, 1, 0).estimate, 0);
	assert_int_equal(repeats(101, 11, 6, 0).estimate, 500 * USD);
	assert_int_equal(repeats(101, 11, 11, 0).estimate, 0);
	assert_int_equal(repeats(101, 11, 0, 0).estimate, 0);
	assert_int_equal(repeats(40, 40, 1, LIMIT_HOUR_NS / 2).estimate, 200 * USD);
	assert_int_equal(repeats(40, 40, 1, LIMIT_HOUR_NS).estimate, 0);
	hit.cache_savings_nusd = USD;
	assert_int_equal(outcome_after(found, hit), 110 * USD);
}

/* Turn n has n million tokens. Shards commit in turn, so receipts are only roughly in order: `step` shuffles them. */
static struct recommendation conversation(unsigned later_turns, unsigned step, uint64_t gap_ns)
{
	begin(false);
	for (unsigned i = 0; i < later_turns; i++) {
		uint64_t turn = later_turns - i * step % later_turns;
		const struct input_sketch sketch = {.end = turn + 1, .previous_end = turn};
		struct receipt receipt = asked("small", -1);

		INPUTS_NOTE(&inputs, INPUT_SKETCH, &sketch);
		receipt.facts.size = inputs.size;
		receipt.prompt_tokens *= turn;
		receipt.wall_ns += (turn - 1) * gap_ns;
		add(1, receipt);
	}
	return conclude(RECOMMEND_PROMPT_CACHE);
}

static void cache_marks(void **)
{
	for (unsigned step = 1; step < 11; step++)
		assert_int_equal(conversation(11, step, NS_PER_S).estimate, 550 * USD);
	assert_int_equal(conversation(10, 1, NS_PER_S).estimate, 0);
	assert_int_equal(conversation(11, 1, 5 * LIMIT_MINUTE_NS).estimate, 0);
}

static struct recommendation failures(unsigned count, unsigned served_count, uint64_t flags)
{
	struct receipt failed;

	begin(false);
	add(served_count, asked("other", -1));
	failed = asked("other", -1);
	INPUTS_NOTE(&inputs, INPUT_FAILURE, (&(struct input_failure){1, .flags = flags}));
	failed.facts.size = inputs.size;
	failed.winner = SLICE_NONE;
	failed.status = 502;
	add(count, failed);
	return conclude(RECOMMEND_FALLBACK);
}

static void fallback(void **)
{
	const struct recommendation found = failures(5, 15, FAILED_BY_PROVIDER);

	assert_string_equal(found.subject, "other small");
	assert_int_equal(found.estimate, 25000);
	assert_int_equal(failures(4, 0, FAILED_BY_PROVIDER).estimate, 0);
	assert_int_equal(failures(5, 6000, FAILED_BY_PROVIDER).estimate, 0);
	assert_int_equal(failures(5, 0, FAILED_BY_PROVIDER | FAILED_FOR_GOOD).estimate, 0);
	settings->models[1].unlisted = true; /* small */
	assert_string_not_equal(failures(5, 15, FAILED_BY_PROVIDER).subject, "other small");
	settings->models[1].unlisted = false;
}

/* The provider `api` takes a second for 100 tokens. The other's waits lie `spread` times above and below their mean. */
static struct recommendation race(unsigned count, uint64_t other_ms, uint64_t other_tokens, uint64_t spread)
{
	begin(false);
	for (unsigned i = 0; i < count; i++) {
		struct receipt receipt = asked("both", -1);

		receipt.provider = SLICE("api");
		receipt.latency_ns = NS_PER_S;
		receipt.completion_tokens = 99;
		add(1, receipt);
		receipt.provider = SLICE("cloud");
		receipt.latency_ns = i % 2 ? other_ms * NS_PER_MS * spread : other_ms * NS_PER_MS / spread;
		receipt.completion_tokens = other_tokens - 1;
		add(1, receipt);
	}
	return conclude(RECOMMEND_FASTER_DEPLOYMENT);
}

static void faster_deployment(void **)
{
	const struct recommendation found = race(10, 3000, 100, 1);
	struct receipt moved = served("both");

	assert_string_equal(found.subject, "both api");
	assert_int_equal(found.estimate, 1000000);
	assert_int_equal(race(9, 3000, 100, 1).estimate, 0);
	assert_int_equal(race(10, 1200, 100, 1).estimate, 0);
	assert_int_equal(race(10, 3000, 300, 1).estimate, 0);
	assert_int_equal(race(10, 3000, 100, 5).estimate, 0);
	moved.latency_ns = 1100 * NS_PER_MS;
	assert_int_equal(outcome_after(found, moved), 900000);
}

static void rows_are_bounded(void **)
{
	struct receipt receipt;
	char id[16];

	begin(false);
	receipt = served("small");
	for (unsigned i = 0; i < TRAFFIC_ROWS_MAX + 100; i++) {
		receipt.key_id = slice_of(id, (size_t)WRITE(id, "vk_%u", i));
		review_add_receipt(&review, &receipt);
	}
	assert_int_equal(review.err, 0);
	assert_int_equal(review.traffic.keys.count, TRAFFIC_ROWS_MAX);
}

static struct recommendation by_totals(enum recommendation_kind kind, struct spending spent, bool in_cluster)
{
	struct receipt receipt;

	begin(in_cluster);
	spending = spent;
	receipt = served("small");
	if (kind == RECOMMEND_IDLE_KEY)
		receipt.key_id = SLICE("another");
	review_add_receipt(&review, &receipt);
	return conclude(kind);
}

static void idle_key(void **)
{
	assert_int_equal(by_totals(RECOMMEND_IDLE_KEY, (struct spending){1, TODAY - 14, 0}, false).estimate, 1);
	assert_int_equal(by_totals(RECOMMEND_IDLE_KEY, (struct spending){1, TODAY - 14, 0}, true).estimate, 0);
	assert_int_equal(by_totals(RECOMMEND_IDLE_KEY, (struct spending){1, TODAY - 13, 0}, false).estimate, 0);
	assert_int_equal(by_totals(RECOMMEND_IDLE_KEY, (struct spending){0}, false).estimate, 0);
}

static void budget(void **)
{
	const struct recommendation found = by_totals(RECOMMEND_BUDGET, (struct spending){1, TODAY, 12 * USD}, false);

	assert_int_equal(found.estimate, (31 * 12 - 300) * USD);
	assert_non_null(strstr(found.title, "runs out on 2027-03-26"));
	assert_string_equal(found.patch, ""); /* the file declares it */
	assert_int_equal(by_totals(RECOMMEND_BUDGET, spending, true).estimate, 0);
	assert_int_equal(by_totals(RECOMMEND_BUDGET, (struct spending){1, TODAY, 9 * USD}, false).estimate, 0);
	assert_int_equal(by_totals(RECOMMEND_BUDGET, (struct spending){1, TODAY - 7, 23 * USD}, false).estimate, 0);
}

static void wide_key(void **)
{
	static const struct {
		const char *model;
		unsigned calls, closed;
		bool automatic, in_cluster, cut_short, one_day, young;
	} cases[] = {
		{"small", 100, .closed = 4},
		{"large", 100, .closed = 3},
		{"own", 100, .closed = 0},
		{"small", 99, .closed = 0},
		{"small", 100, .automatic = true},
		{"small", 100, .in_cluster = true},
		{"small", 100, .cut_short = true},
		{"small", 100, .one_day = true},
		{"small", 100, .young = true},
	};

	for (size_t i = 0; i < countof(cases); i++) {
		struct receipt receipt;

		begin(cases[i].in_cluster);
		review.reading.cut_short = cases[i].cut_short;
		receipt = served(cases[i].model);
		receipt.decision.automatic = cases[i].automatic;
		for (unsigned n = 0; n < cases[i].calls; n++) {
			receipt.wall_ns = NOW_NS - (cases[i].one_day ? 3 : 1 + n % 3) * LIMIT_DAY_NS + cases[i].young;
			review_add_receipt(&review, &receipt);
		}
		assert_int_equal(conclude(RECOMMEND_WIDE_KEY).estimate, cases[i].closed);
	}
}

static struct recommendation prefixes(const char *model, unsigned distinct, unsigned gap_hours, uint64_t cached_tokens)
{
	begin(false);
	for (unsigned i = 6; i-- > 0;) {
		struct receipt receipt = served(model);

		receipt.wall_ns += i * gap_hours * LIMIT_HOUR_NS;
		receipt.cached_tokens = cached_tokens;
		receipt.facts = one_input(INPUT_PREFIX, i % distinct, 0);
		review_add_receipt(&review, &receipt);
	}
	return conclude(RECOMMEND_PROMPT_CACHE);
}

static void prompt_cache(void **)
{
	const struct recommendation found = prefixes("small", 1, 1, 0);
	struct receipt cached = served("small");

	assert_int_equal(found.estimate, 10 * 16 * 5 * 1024 * USD / 1000000);
	assert_int_equal(prefixes("small", 2, 0, 0).estimate, 0);
	assert_int_equal(prefixes("small", 1, 2, 0).estimate, 0);
	assert_int_equal(prefixes("small", 1, 1, 1024).estimate, 0);
	assert_int_equal(prefixes("large", 1, 1, 0).estimate, 0); /* which has no lower price for it */
	cached.cached_tokens = 500000;
	assert_int_equal(outcome_after(found, cached), 10 * 16 * 6 * USD / 2);
}

/* Other hours take a second for 100 tokens. */
static struct recommendation nights(unsigned days, uint64_t night_ms, uint64_t night_tokens)
{
	begin(false);
	for (unsigned i = 0; i < 20 * DAY_HOURS; i++) {
		struct receipt receipt = served("small");
		bool night = (i + 1) % DAY_HOURS < 3;

		receipt.wall_ns += i % (days * DAY_HOURS) * LIMIT_HOUR_NS;
		receipt.latency_ns = (night ? night_ms : 1000) * NS_PER_MS;
		receipt.completion_tokens = night ? night_tokens : 100;
		review_add_receipt(&review, &receipt);
	}
	return conclude(RECOMMEND_SLOW_HOURS);
}

static void slow_hours(void **)
{
	const struct recommendation found = nights(3, 2500, 100);
	struct receipt moved = served("large");

	assert_int_equal(found.estimate, 1500000);
	assert_string_equal(found.title, "api is slow with small at 23:00-02:00 UTC");
	assert_int_equal(nights(3, 1900, 100).estimate, 0);
	assert_int_equal(nights(2, 2500, 100).estimate, 0);
	assert_int_equal(nights(3, 2500, 250).estimate, 0);
	moved.requested_model = SLICE("small");
	moved.latency_ns = 1200 * NS_PER_MS;
	assert_int_equal(outcome_after(found, moved), 1300000);
}

/* Each call takes an hour, and would cost 1 USD. */
static struct recommendation rack(const char *model, unsigned calls, bool in_cluster)
{
	begin(in_cluster);
	for (unsigned i = 0; i < calls; i++) {
		struct receipt receipt = served(model);

		receipt.latency_ns = LIMIT_HOUR_NS;
		review_add_receipt(&review, &receipt);
	}
	return conclude(RECOMMEND_GPU);
}

static void gpu_break_even(void **)
{
	const struct recommendation found = rack("own", 36, false);
	struct receipt busier = served("own");

	assert_int_equal(found.estimate, 360 * USD);
	assert_non_null(strstr(found.description, "utilisation is 25.0 %, and it breaks even at 50.0 %"));
	assert_int_equal(rack("own", 73, false).estimate, 0);
	assert_int_equal(rack("own", 36, true).estimate, 0);
	assert_int_equal(rack("other", 36, false).estimate, 0); /* which no API has */
	busier.prompt_tokens *= 50;
	assert_int_equal(outcome_after(found, busier), 140 * USD);
}

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	print_error("%u:%u: %s\n", line, column, message);
}

static int set_up(void **)
{
	settings = settings_parse(slice_of_string(yaml), complain, NULL, NULL);
	world = settings ? world_open(settings, &(struct tenant_tables){0}, NULL) : NULL;
	return world ? 0 : -1;
}

static int tear_down(void **)
{
	review_fini(&review);
	world_close(world);
	settings_free(settings);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(cheaper_model),
		cmocka_unit_test(samples_stand_for_their_hour),
		cmocka_unit_test(cache),
		cmocka_unit_test(cache_marks),
		cmocka_unit_test(fallback),
		cmocka_unit_test(faster_deployment),
		cmocka_unit_test(rows_are_bounded),
		cmocka_unit_test(idle_key),
		cmocka_unit_test(budget),
		cmocka_unit_test(wide_key),
		cmocka_unit_test(prompt_cache),
		cmocka_unit_test(slow_hours),
		cmocka_unit_test(gpu_break_even),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
