/* Calls to deployments as one shard sees them: what each outcome does to breaker, credential and counts, and for how
 * long. */
#include "route/routing/deployments/deployments.h"

#include "route/routing/deployments/call.h"
#include "route/routing/deployments/deployment_metrics.h"
#include "route/routing/deployments/peers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define S UINT64_C(1000000000)
#define MS UINT64_C(1000000)

static const char yaml[] =
	"admin: { master_key: master-key-for-tests }\n"
	"providers:\n"
	"  - { name: a, kind: openai_compatible, base_url: 'http://127.0.0.1:1/v1', max_concurrency: 2, "
	"credentials: [{ name: one, api_key: k }] }\n"
	"  - { name: own, kind: openai_compatible, base_url: 'http://127.0.0.1:1/v1', gpu: { max_concurrency: 8 } }\n"
	"models:\n"
	"  - { id: x, provider: a, upstream_model: x, price: { input: 1, output: 1 } }\n"
	"  - { id: y, provider: a, upstream_model: y, price: { input: 1, output: 1 } }\n"
	"  - { id: z, provider: own, upstream_model: z, price: { input: 1, output: 1 } }\n"
	"routing: { breaker: { consecutive_failures: 2, open_ms: 30000 } }\n";

struct world {
	struct deployments *deployments;
	struct health_shard own; /* the only shard: nobody to tell */
	struct shard shard;
	struct settings *settings;
	struct deployment_view *view;
	struct deployment *x, *y;
	struct credential_state *credential;
	/* Of the next calls. */
	uint64_t workspace;
	const char *caller;
	enum api api;
	bool last_resort, provoked;
};

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context;
	fail_msg("%u:%u: %s", line, column, message);
}

static int open_world(void **state)
{
	struct world *w = calloc(1, sizeof(*w));

	assert_non_null(w);
	w->shard.now_ns = 1000 * S;
	rand_seed(&w->shard.rand, 1);
	assert_int_equal(deployments_open(&w->deployments, 1), 0);
	health_shard_open(&w->own, &w->shard, deployments_health(w->deployments));
	w->settings = settings_parse(slice_of_string(yaml), complain, complain, NULL);
	assert_non_null(w->settings);
	w->view = deployment_view_make(w->deployments, w->settings);
	assert_non_null(w->view);
	w->x = deployment_view_find(w->view, SLICE("a/one/x"));
	w->y = deployment_view_find(w->view, SLICE("a/one/y"));
	assert_non_null(w->x);
	assert_non_null(w->y);
	w->credential = &w->x->credential->states[0];
	*state = w;
	return 0;
}

static int close_world(void **state)
{
	struct world *w = *state;

	deployment_view_free(w->view);
	settings_free(w->settings);
	deployments_close(w->deployments);
	free(w);
	return 0;
}

/* False: it may not begin; *full says why. */
static bool begin(struct world *w, struct deployment_call *call, unsigned model, bool *full)
{
	const struct deployment_ask ask = {.view = w->view,
		.option = &w->view->options[model],
		.workspace = w->workspace,
		.caller = party_number(w->caller),
		.api = w->api,
		.last_resort = w->last_resort};
	enum receipt_verdict verdict = deployment_call_begin(call, &ask, &w->own);

	*full = verdict == VERDICT_LIMITED;
	return verdict == VERDICT_CHOSEN;
}

static enum deployment_change end(
	struct world *w, struct deployment_call *call, enum deployment_outcome outcome, uint64_t wait_ns)
{
	struct deployment_end ended = {.outcome = outcome,
		.kind = BALANCE_UNARY,
		.took_ns = 100 * MS,
		.wait_ns = wait_ns,
		.may_be_provoked = w->provoked};

	return deployment_call_end(call, &ended, &w->own);
}

static enum deployment_change call(struct world *w, enum deployment_outcome outcome, uint64_t wait_ns)
{
	struct deployment_call one;
	bool full;

	assert_true(begin(w, &one, 0, &full));
	return end(w, &one, outcome, wait_ns);
}

static void outcomes(void **state)
{
	static const struct {
		enum deployment_outcome outcome;
		uint64_t wait_ns;
		enum deployment_change change;
		uint64_t failures, ewma_ns, cooling_ns, rejected_ns, forbidden_ns;
	} table[] = {
		{DEPLOYMENT_SERVED, 0, DEPLOYMENT_SAME, 0, 100 * MS, 0, 0, 0},
		{DEPLOYMENT_ANSWERED, 0, DEPLOYMENT_SAME, 0, 0, 0, 0, 0},
		{DEPLOYMENT_ABANDONED, 0, DEPLOYMENT_SAME, 0, 0, 0, 0, 0},
		{DEPLOYMENT_OUTRUN, 0, DEPLOYMENT_SAME, 0, 100 * MS, 0, 0, 0},
		{DEPLOYMENT_FAULT, 0, DEPLOYMENT_SAME, 1, 100 * MS, 0, 0, 0},
		{DEPLOYMENT_THROTTLED, 7 * S, DEPLOYMENT_COOLING, 0, 0, 7 * S, 0, 0},
		{DEPLOYMENT_REJECTED, 0, DEPLOYMENT_CREDENTIAL_OUT, 0, 0, 0, 30 * S, 0},
		{DEPLOYMENT_FORBIDDEN, 0, DEPLOYMENT_CREDENTIAL_OUT, 0, 0, 0, 0, 30 * S},
	};

	for (size_t i = 0; i < COUNT(table); i++) {
		struct world *w;
		struct deployment_state *s;

		open_world(state);
		w = *state;
		s = &w->x->states[0];
		assert_int_equal(call(w, table[i].outcome, table[i].wait_ns), table[i].change);
		assert_int_equal(metric_get(&w->x->health.states->attempts), 1);
		assert_int_equal(metric_get(&w->x->health.states->failures), table[i].failures);
		assert_int_equal(metric_get(&w->x->health.states->in_flight), 0);
		assert_int_equal(s->ewma[BALANCE_UNARY][0].peak_ns, table[i].ewma_ns);
		assert_int_equal(
			w->x->states[0].cooling.until_ns, table[i].cooling_ns ? 1000 * S + table[i].cooling_ns : 0);
		assert_int_equal(
			w->credential->rejected_until_ns, table[i].rejected_ns ? 1000 * S + table[i].rejected_ns : 0);
		assert_int_equal(s->forbidden_until_ns, table[i].forbidden_ns ? 1000 * S + table[i].forbidden_ns : 0);
		assert_int_equal(w->y->states[0].forbidden_until_ns, 0);
		close_world(state);
	}
}

/* Without a Retry-After: 1 s, 2 s ... 60 s, a tenth more at most, and from the beginning once it has served. */
static void coolings_double(void **state)
{
	static const uint64_t seconds[] = {1, 2, 4, 8, 16, 32, 60, 60};
	struct world *w = *state;

	for (size_t i = 0; i < COUNT(seconds); i++) {
		assert_int_equal(call(w, DEPLOYMENT_THROTTLED, 0), DEPLOYMENT_COOLING);
		assert_in_range(
			w->x->states[0].cooling.until_ns - w->shard.now_ns, seconds[i] * S, seconds[i] * S * 11 / 10);
		assert_int_equal(call(w, DEPLOYMENT_THROTTLED, 0), DEPLOYMENT_SAME); /* was under way with it */
		w->shard.now_ns = w->x->states[0].cooling.until_ns;
	}
	call(w, DEPLOYMENT_SERVED, 0);
	call(w, DEPLOYMENT_THROTTLED, 0);
	assert_true(w->x->states[0].cooling.until_ns - w->shard.now_ns <= S * 11 / 10);
	/* The longer word holds. */
	call(w, DEPLOYMENT_THROTTLED, 90 * S);
	assert_int_equal(call(w, DEPLOYMENT_THROTTLED, 5 * S), DEPLOYMENT_SAME);
	assert_int_equal(w->x->states[0].cooling.until_ns - w->shard.now_ns, 90 * S);
}

static void a_limit_is_one_models_unless_told_otherwise(void **state)
{
	struct world *w = *state;

	call(w, DEPLOYMENT_THROTTLED, 7 * S);
	assert_int_equal(w->y->states[0].cooling.until_ns, 0);
	assert_int_equal(w->credential->cooling.until_ns, 0);
	call(w, DEPLOYMENT_ALL_THROTTLED, 7 * S);
	assert_int_equal(w->credential->cooling.stated_until_ns, 1007 * S);
}

static void rejections_double(void **state)
{
	static const uint64_t seconds[] = {30, 60, 120, 240, 300, 300};
	struct world *w = *state;

	for (size_t i = 0; i < COUNT(seconds); i++) {
		assert_int_equal(call(w, DEPLOYMENT_REJECTED, 0), DEPLOYMENT_CREDENTIAL_OUT);
		assert_int_equal(w->credential->rejected_until_ns - w->shard.now_ns, seconds[i] * S);
		w->shard.now_ns = w->credential->rejected_until_ns;
	}
	call(w, DEPLOYMENT_SERVED, 0);
	call(w, DEPLOYMENT_REJECTED, 0);
	assert_int_equal(w->credential->rejected_until_ns - w->shard.now_ns, 30 * S);
}

static void begin_probe(struct world *w, struct deployment_call *probe)
{
	bool full;

	assert_true(deployment_may_probe(w->x, 0, w->shard.now_ns));
	w->last_resort = true;
	assert_true(begin(w, probe, 0, &full));
	w->last_resort = false;
	assert_false(deployment_may_probe(w->x, 0, w->shard.now_ns)); /* one at a time */
}

static void probes_of_a_credential_back_off(void **state)
{
	static const uint64_t seconds[] = {1, 2, 4, 8, 16, 30, 30};
	struct world *w = *state;
	struct deployment_call probe;

	for (enum deployment_outcome outcome = DEPLOYMENT_REJECTED; outcome <= DEPLOYMENT_FORBIDDEN; outcome++) {
		call(w, outcome, 0);
		for (size_t i = 0; i < COUNT(seconds); i++) {
			w->shard.now_ns += seconds[i] * S;
			assert_false(deployment_may_probe(w->x, 0, w->shard.now_ns - 1));
			begin_probe(w, &probe);
			end(w, &probe, DEPLOYMENT_ABANDONED, 0); /* a client that leaves delays nobody */
			begin_probe(w, &probe);
			assert_int_equal(end(w, &probe, outcome, 0), DEPLOYMENT_CREDENTIAL_OUT);
		}
		w->shard.now_ns += 30 * S;
		begin_probe(w, &probe);
		assert_true(deployment_is_rejected(w->x, 0, w->shard.now_ns));
		end(w, &probe, DEPLOYMENT_SERVED, 0);
		assert_false(deployment_is_rejected(w->x, 0, w->shard.now_ns));
	}
}

static void a_breaker_opens_and_closes(void **state)
{
	struct world *w = *state;
	struct health_state *s = &w->x->health.states[0];
	struct deployment_call probe, other;
	bool full;

	assert_int_equal(call(w, DEPLOYMENT_FAULT, 0), DEPLOYMENT_SAME);
	assert_int_equal(call(w, DEPLOYMENT_FAULT, 0), DEPLOYMENT_BREAKER_OPENED);
	assert_int_equal(metric_get(&s->shown_breaker), BREAKER_OPEN);
	assert_int_equal(metric_get(&s->openings), 1);
	assert_false(begin(w, &other, 0, &full));
	assert_false(full);
	w->shard.now_ns = s->breaker.until_ns;
	assert_true(begin(w, &probe, 0, &full));
	assert_false(begin(w, &other, 0, &full));
	assert_int_equal(end(w, &probe, DEPLOYMENT_ABANDONED, 0), DEPLOYMENT_SAME);
	assert_int_equal(call(w, DEPLOYMENT_SERVED, 0), DEPLOYMENT_SAME);
	assert_int_equal(metric_get(&s->shown_breaker), BREAKER_HALF_OPEN);
	assert_int_equal(call(w, DEPLOYMENT_SERVED, 0), DEPLOYMENT_BREAKER_CLOSED);
	assert_int_equal(metric_get(&s->shown_breaker), BREAKER_CLOSED);
	/* An operator's word closes it too. */
	call(w, DEPLOYMENT_FAULT, 0);
	assert_int_equal(call(w, DEPLOYMENT_FAULT, 0), DEPLOYMENT_BREAKER_OPENED);
	deployment_reset(w->x, &w->own);
	assert_int_equal(call(w, DEPLOYMENT_SERVED, 0), DEPLOYMENT_SAME);
}

static bool admits(struct world *w, uint64_t workspace)
{
	struct deployment_call one;
	bool full, begun;

	w->workspace = workspace;
	begun = begin(w, &one, 0, &full);
	if (begun)
		end(w, &one, DEPLOYMENT_ABANDONED, 0);
	return begun;
}

static void fail_twice(struct world *w, uint64_t workspace)
{
	w->workspace = workspace;
	call(w, DEPLOYMENT_FAULT, 0);
	assert_int_equal(call(w, DEPLOYMENT_FAULT, 0), DEPLOYMENT_BREAKER_OPENED);
}

static void a_family_closes_only_itself(void **state)
{
	struct world *w = *state;

	for (enum api failing = 0; failing < API_COUNT; failing++) {
		w->api = failing;
		call(w, DEPLOYMENT_REJECTED, 0);
		call(w, DEPLOYMENT_ALL_THROTTLED, 9 * S);
		fail_twice(w, 0);
		for (w->api = 0; w->api < API_COUNT; w->api++) {
			const struct deployment *y = deployment_for_api(w->y, w->api);
			bool same = api_families[w->api] == api_families[failing];

			assert_int_equal(admits(w, 0), !same);
			assert_int_equal(deployment_is_rejected(y, 0, w->shard.now_ns), same);
			assert_int_equal(y->credential_states->cooling.until_ns > 0, same);
		}
		deployment_reset(w->x, &w->own);
	}
}

static void a_branch_is_shown_until_another_api_is_served(void **state)
{
	struct world *w = *state;
	struct deployment_figures figures;

	w->api = API_EMBEDDINGS;
	fail_twice(w, 0);
	deployment_sum(w->x, w->shard.now_ns + 80 * S, &figures);
	assert_int_equal(figures.breaker, BREAKER_OPEN);
	assert_true(figures.ewma_ns[BALANCE_UNARY] > 100 * MS);
	deployment_sum(w->x, w->shard.now_ns + 1000 * S, &figures);
	assert_int_equal(figures.breaker, BREAKER_OPEN);
	w->shard.now_ns += 40 * S;
	w->api = API_CHAT_COMPLETIONS;
	call(w, DEPLOYMENT_SERVED, 0);
	deployment_sum(w->x, w->shard.now_ns + 40 * S, &figures);
	assert_int_equal(figures.breaker, BREAKER_OPEN);
	deployment_sum(w->x, w->shard.now_ns + 60 * S, &figures);
	assert_int_equal(figures.breaker, BREAKER_CLOSED);
	assert_int_equal(figures.ewma_ns[BALANCE_UNARY], 100 * MS);
	assert_int_equal(figures.attempts, 3);
}

static void chats_that_failed_are_shown_until_another_api_is_served(void **state)
{
	struct world *w = *state;
	struct deployment_figures figures;

	w->api = API_CHAT_COMPLETIONS;
	fail_twice(w, 0);
	w->shard.now_ns += 100 * S;
	deployment_sum(w->x, w->shard.now_ns, &figures);
	assert_int_equal(figures.breaker, BREAKER_OPEN);
	w->api = API_EMBEDDINGS;
	call(w, DEPLOYMENT_SERVED, 0);
	deployment_sum(w->x, w->shard.now_ns, &figures);
	assert_int_equal(figures.breaker, BREAKER_CLOSED);
}

static bool lacks_credential(const struct world *w, unsigned model)
{
	struct deployment_figures figures;

	deployment_sum(w->view->options[model].of, w->shard.now_ns, &figures);
	return deployment_lacks_credential(&w->view->options[model], &figures, w->shard.now_ns);
}

static void a_rejection_is_shown_until_the_credential_serves_or_is_reset(void **state)
{
	struct world *w = *state;
	struct deployment_call other;
	bool full;

	call(w, DEPLOYMENT_REJECTED, 0);
	w->shard.now_ns += 1000 * S;
	assert_true(lacks_credential(w, 0) && lacks_credential(w, 1));
	call(w, DEPLOYMENT_SERVED, 0);
	assert_false(lacks_credential(w, 0) || lacks_credential(w, 1));

	call(w, DEPLOYMENT_FORBIDDEN, 0);
	w->shard.now_ns += 1000 * S;
	assert_true(begin(w, &other, 1, &full));
	end(w, &other, DEPLOYMENT_SERVED, 0);
	assert_true(lacks_credential(w, 0) && !lacks_credential(w, 1));
	deployment_reset(w->x, &w->own);
	assert_false(lacks_credential(w, 0));
}

static void a_handshake_is_not_shown_as_a_latency(void **state)
{
	struct world *w = *state;
	struct deployment_figures figures;

	w->api = API_REALTIME;
	call(w, DEPLOYMENT_SERVED, 0);
	deployment_sum(w->x, w->shard.now_ns, &figures);
	assert_int_equal(figures.ewma_ns[BALANCE_UNARY], 0);
}

static void other_nodes_name_a_branch(void **state)
{
	struct world *w = *state;
	const struct deployment *branch = deployments_find(w->deployments, SLICE("realtime:a/one/x"));

	assert_ptr_equal(branch, deployment_for_api(w->x, API_REALTIME));
	assert_string_equal(branch->health.name, "realtime:a/one/x");
	assert_ptr_equal(deployments_find(w->deployments, SLICE("a/one/x")), w->x);
	assert_null(deployments_find(w->deployments, SLICE("later:a/one/x")));
	assert_null(deployments_find(w->deployments, SLICE("realtime")));
}

static void one_workspace_opens_a_breaker_for_itself(void **state)
{
	struct world *w = *state;

	w->provoked = true;
	fail_twice(w, 1);
	assert_false(admits(w, 1));
	assert_true(admits(w, 2));
	assert_int_equal(call(w, DEPLOYMENT_SERVED, 0), DEPLOYMENT_BREAKER_CLOSED);
	w->workspace = 1;
	for (unsigned i = 0; i < 9; i++)
		assert_int_equal(call(w, DEPLOYMENT_FAULT, 0), DEPLOYMENT_SAME);
}

static void a_second_workspace_confirms_a_failure(void **state)
{
	struct world *w = *state;

	w->provoked = true;
	fail_twice(w, 1);
	w->workspace = 2;
	call(w, DEPLOYMENT_FAULT, 0);
	assert_false(admits(w, 2));
	assert_false(admits(w, 3));
	/* What no request can cause needs no second one. */
	deployment_reset(w->x, &w->own);
	w->provoked = false;
	fail_twice(w, 1);
	assert_false(admits(w, 2));
	/* The workspace that was to blame is deleted, and only one is left. */
	deployment_reset(w->x, &w->own);
	w->provoked = true;
	fail_twice(w, 1);
	w->workspace = 0;
	call(w, DEPLOYMENT_FAULT, 0);
	assert_false(admits(w, 0));
}

static void one_workspace_cannot_take_every_probe(void **state)
{
	struct world *w = *state;
	struct deployment_call probe, pass;
	bool full;

	fail_twice(w, 1);
	w->provoked = true;
	w->shard.now_ns += 40 * S;
	assert_true(begin(w, &probe, 0, &full));
	assert_false(admits(w, 1));
	assert_true(admits(w, 2)); /* which gives its pass back */
	assert_int_equal(end(w, &probe, DEPLOYMENT_FAULT, 0), DEPLOYMENT_BREAKER_OPENED);
	assert_true(begin(w, &pass, 0, &full));
	assert_false(admits(w, 3)); /* one at a time, since the deployment has failed for all */
	assert_int_equal(end(w, &pass, DEPLOYMENT_SERVED, 0), DEPLOYMENT_BREAKER_CLOSED);
}

static void colleagues_cannot_take_another_workspaces_pass(void **state)
{
	struct world *w = *state;
	struct deployment_call probe, pass;
	bool full;

	w->caller = "first";
	fail_twice(w, 1);
	w->provoked = true;
	w->shard.now_ns += 40 * S;
	assert_true(begin(w, &probe, 0, &full));
	w->caller = "second";
	assert_true(begin(w, &pass, 0, &full));
	end(w, &probe, DEPLOYMENT_FAULT, 0);
	w->caller = "third";
	assert_false(admits(w, 1));
	assert_true(admits(w, 2));
	end(w, &pass, DEPLOYMENT_FAULT, 0);
	assert_false(admits(w, 1));
	assert_true(admits(w, 2));
}

/* Both models' calls are the provider's; each end gives its place back. */
static void a_provider_has_its_bound(void **state)
{
	struct world *w = *state;
	struct deployment_call first, second, third;
	bool full;

	assert_true(begin(w, &first, 0, &full));
	assert_true(begin(w, &second, 1, &full));
	assert_false(begin(w, &third, 0, &full));
	assert_true(full);
	assert_int_equal(atomic_load(&w->x->provider->in_flight), 2);
	end(w, &second, DEPLOYMENT_FAULT, 0);
	assert_true(begin(w, &third, 0, &full));
	end(w, &third, DEPLOYMENT_SERVED, 0);
	end(w, &first, DEPLOYMENT_SERVED, 0);
	assert_int_equal(atomic_load(&w->x->provider->in_flight), 0);
}

/* As many as it has places for, each of which takes so long; a second passes. */
static unsigned fill_own_server(struct world *w, uint64_t took_ns)
{
	struct deployment_call calls[9];
	struct deployment_end ended = {.outcome = DEPLOYMENT_SERVED, .kind = BALANCE_STREAM, .took_ns = took_ns};
	unsigned count = 0;
	bool full = false;

	while (count < COUNT(calls) && begin(w, &calls[count], 2, &full))
		count++;
	assert_true(full);
	w->shard.now_ns += S;
	for (unsigned i = 0; i < count; i++)
		deployment_call_end(&calls[i], &ended, &w->own);
	return count;
}

static void own_servers_get_what_they_serve(void **state)
{
	struct world *w = *state;
	unsigned count = 0;

	for (unsigned second = 0; second < 20; second++)
		assert_int_equal(fill_own_server(w, 100 * MS), 8);
	for (unsigned second = 0; second < 20; second++) /* they wait for each other there */
		count = fill_own_server(w, 800 * MS);
	assert_in_range(count, 4, 5);
	assert_in_range(deployment_calls_max(&w->view->options[2]), 4, 5);
	for (unsigned second = 0; second < 60; second++)
		count = fill_own_server(w, 100 * MS);
	assert_int_equal(count, 8);
	assert_int_equal(atomic_load(&w->view->options[2].of->provider->in_flight), 0);
}

int main(void)
{
#define TEST(f) cmocka_unit_test_setup_teardown(f, open_world, close_world)
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(outcomes),
		TEST(coolings_double),
		TEST(a_limit_is_one_models_unless_told_otherwise),
		TEST(rejections_double),
		TEST(probes_of_a_credential_back_off),
		TEST(a_breaker_opens_and_closes),
		TEST(a_family_closes_only_itself),
		TEST(a_branch_is_shown_until_another_api_is_served),
		TEST(a_rejection_is_shown_until_the_credential_serves_or_is_reset),
		TEST(chats_that_failed_are_shown_until_another_api_is_served),
		TEST(a_handshake_is_not_shown_as_a_latency),
		TEST(other_nodes_name_a_branch),
		TEST(one_workspace_opens_a_breaker_for_itself),
		TEST(a_second_workspace_confirms_a_failure),
		TEST(one_workspace_cannot_take_every_probe),
		TEST(colleagues_cannot_take_another_workspaces_pass),
		TEST(a_provider_has_its_bound),
		TEST(own_servers_get_what_they_serve),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
