/* See focus.h. */
#include "fuzz/sim/focus.h"

#include "core/kconfig.h"
#include "fuzz/sim/agents.h"
#include "fuzz/sim/audit.h"
#include "fuzz/sim/conversations.h"
#include "fuzz/sim/gate.h"
#include "fuzz/sim/kinds/kind.h"
#include "fuzz/sim/kinds/kinds.h"
#include "fuzz/sim/plan.h"
#include "fuzz/sim/race.h"
#include "fuzz/sim/spending.h"

#define USD_NUSD INT64_C(1000000000)

/* Call it after the terms of another kind of history have been drawn. */
static void make_plain(struct scenario *s, unsigned client_count, unsigned requests_each)
{
	struct terms *t = &s->terms;

	terms_remove_faults(s);
	t->client_tls = t->provider_tls = t->reloads = t->race.hosted = t->spending.fixed_cap = false;
	t->provider_tongues[0] = t->provider_tongues[1] = TONGUE_OPENAI;
	t->calls_a_day = t->calls_at_once = 0;
	t->race.free_tokens = 0;
	t->waiting = (struct waiting_terms){0};
	t->durability = DURABILITY_PROCESS;
	t->kills_only = true;
	t->gate_count = 1;
	t->client_count = client_count;
	t->requests_each = requests_each;
	t->budget_nusd = t->spending.key_budget_nusd = t->spending.on || t->all_kinds ? 1000 * USD_NUSD : 0;
}

static void plan_crashes(struct scenario *s, unsigned count)
{
	s->terms.crashes = true;
	s->terms.focus.crash_count = count;
	s->terms.focus.attempts_per_life = (unsigned)pick(s, 10, 25);
}

/* ---- Races ---- */

/* Providers count all that was reserved, and no limit refuses a call until the caller sets one. */
static void short_race(struct scenario *s, unsigned requests_each)
{
	struct terms *t = &s->terms;

	race_draw(s);
	make_plain(s, 24, requests_each);
	t->race = (struct race_terms){.on = true,
		.calls_a_minute = 100000,
		.tokens_a_minute = UINT64_C(1000000000000),
		.begins_ns = t->race.begins_ns,
		.ends_ns = t->race.ends_ns,
		.spends_all = true};
	t->shard_count = (unsigned)pick(s, 2, 3);
	t->budget_nusd = 1000 * USD_NUSD;
}

static void end_of_budget(struct scenario *s)
{
	short_race(s, 10);
	s->terms.budget_nusd = (int64_t)pick(s, USD_NUSD / 200, USD_NUSD / 100);
	plan_crashes(s, s->seed % 2);
}

static void end_of_balance(struct scenario *s)
{
	short_race(s, 10);
	s->terms.race.hosted = true;
	plan_crashes(s, s->seed % 2);
}

static void free_tokens(struct scenario *s)
{
	short_race(s, 4);
	s->terms.race.hosted = true;
	s->terms.race.free_tokens = pick(s, 1000, 3000);
}

static void open_ends(struct scenario *s)
{
	short_race(s, 6);
	s->terms.race.open_ended = true;
	s->terms.budget_nusd = (int64_t)pick(s, USD_NUSD / 100, USD_NUSD / 20);
}

static void leased_requests(struct scenario *s)
{
	struct race_terms *race = &s->terms.race;

	short_race(s, 1000000);
	s->terms.client_count = RACERS;
	race->calls_a_minute = (unsigned)pick(s, 400, 600);
	race->met = RACE_REQUESTS;
	race->ends_ns = race->begins_ns + 70 * NS_PER_S;
	race->ramp_ns = NS_PER_S;
}

static void leased_money(struct scenario *s)
{
	short_race(s, 30);
	s->terms.budget_nusd = (int64_t)pick(s, USD_NUSD / 20, USD_NUSD / 15);
}

static void token_limit(struct scenario *s)
{
	short_race(s, 5);
	s->terms.race.tokens_a_minute = pick(s, 10000, 20000);
}

/* ---- Ordinary calls ---- */

static void daily_limit(struct scenario *s)
{
	make_plain(s, 4, 40);
	s->terms.calls_a_day = 30;
	s->terms.calls_at_once = 4;
	plan_crashes(s, 1);
}

static void power_cuts(struct scenario *s)
{
	make_plain(s, 12, 20);
	s->terms.durability = DURABILITY_POWER;
	s->terms.kills_only = false;
	sim_ring_faults(s->sim)->shard_late = ONE_IN_8;
	plan_crashes(s, 4);
}

static void scarce_credentials(struct scenario *s)
{
	make_plain(s, 4, 10);
	terms_make_credentials_scarce(s);
}

static void early_failures(struct scenario *s)
{
	make_plain(s, 12, 10);
	terms_fail_early(s);
}

static void hedges(struct scenario *s)
{
	make_plain(s, 12, 50);
	s->terms.hedge_percent = 50;
	s->terms.shard_count = 1;
	s->terms.attempts = 3;
	s->terms.mixed = true;
}

static void slow_readers(struct scenario *s)
{
	make_plain(s, 3, 3);
	s->terms.flood = SIM_ALWAYS;
	s->terms.focus.leaves_within_ms = 100;
}

static void cuts_over_tls(struct scenario *s)
{
	make_plain(s, 3, 12);
	s->terms.provider_tls = CONFIG(TLS);
	s->terms.misery = ONE_IN_2;
	s->terms.focus.bad_day = DAY_TRUNCATES;
}

static void translations(struct scenario *s)
{
	make_plain(s, 2, 15);
	s->terms.mixed = true;
}

/* Without a budget, the gateway does not wait for the usage of a stream whose client has left. */
static void early_leavers(struct scenario *s)
{
	make_plain(s, 4, 15);
	s->terms.focus.leaves_within_ms = 10;
}

/* ---- Spending ---- */

static void reasoning_beyond_limit(struct scenario *s)
{
	spending_draw(s);
	make_plain(s, 1, 30);
	s->terms.provider_tongues[1] = TONGUE_XAI;
	s->terms.spending.facts = FACTS_OUTPUT;
	s->terms.mixed = s->terms.focus.checks_reservation = true;
}

static void edited_conversations(struct scenario *s)
{
	conversations_draw(s);
	make_plain(s, 1, 60);
	s->terms.budget_nusd = s->terms.spending.key_budget_nusd = 3 * USD_NUSD / 2;
	s->terms.focus.checks_reservation = true;
}

/* ---- Agents ---- */

/* They stream from sim/two, whose provider is Anthropic and counts a token for each byte. */
static void plain_agents(struct scenario *s, unsigned client_count, unsigned requests_each, size_t prompt_bytes)
{
	struct agent_terms *agents = &s->terms.spending.agents;

	agents_draw(s);
	make_plain(s, client_count, requests_each);
	s->terms.provider_tongues[1] = TONGUE_ANTHROPIC;
	s->terms.focus.opening =
		(struct agent_opening){.is_open = true, .model = MODEL_TWO, .system_bytes = prompt_bytes};
	agents->only_streams = agents->knows_output_limit = true;
	agents->bytes_per_token = 1;
}

static void absurd_usage(struct scenario *s)
{
	plain_agents(s, 1, 4, 100000);
	s->terms.attempts = 1;
	s->terms.misery = SIM_ALWAYS;
	s->terms.focus.bad_day = DAY_NO_END;
	s->terms.focus.absurd_usage = true;
	s->terms.spending.agents.caches = true;
	s->terms.spending.agents.bytes_per_token = strlen("word ");
}

/* Each stream lacks its end, after reasoning that nobody sees. */
static void cut_reasoning(struct scenario *s)
{
	plain_agents(s, 1, 4, 100);
	s->terms.estimates = s->seed % 2;
	s->terms.spending.agents.tokens_per_s[1] = 20 * AGENT_USUAL_TOKENS_PER_S;
	s->terms.attempts = 1;
	s->terms.misery = SIM_ALWAYS;
	s->terms.focus.bad_day = DAY_NO_END;
}

/* OpenAI counts a prompt only at the stream's end. */
static void cut_files(struct scenario *s)
{
	cut_reasoning(s);
	s->terms.provider_tongues[1] = TONGUE_OPENAI;
	s->terms.estimates = s->terms.focus.opening.has_file = true;
	s->terms.spending.agents.file_tokens = (unsigned)pick(s, 5000, 100000);
}

/* An exact limit pays for sim/one, or else sim/two reasons unseen. */
static void stopped_streams(struct scenario *s)
{
	plain_agents(s, 2, 12, 100);
	s->terms.provider_tongues[1] = TONGUE_OPENAI;
	s->terms.estimates = s->seed % 2;
	s->terms.focus.opening.model = s->terms.estimates ? MODEL_TWO : MODEL_ONE;
	s->terms.focus.leaves_within_ms = 3000;
}

/* sim/one tells its usage only at the end, and a read from its cache costs half. */
static void cached_turns(struct scenario *s)
{
	plain_agents(s, 1, 16, pick(s, 40000, 100000));
	s->terms.focus.opening.model = MODEL_ONE;
	s->terms.spending.agents.caches = true;
	s->terms.spending.agents.bytes_per_token = strlen("word ");
	s->terms.misery = ONE_IN_2 / 2;
	s->terms.focus.bad_day = DAY_NO_END;
}

static void lone_agent(struct scenario *s)
{
	plain_agents(s, 1, 12, 100);
	s->terms.spending.agents.only_streams = false;
	s->terms.budget_nusd = s->terms.spending.key_budget_nusd = USD_NUSD;
}

/* The budget holds only a few long answers at once. */
static void parallel_agents(struct scenario *s)
{
	plain_agents(s, 8, 3, 10000);
	s->terms.shard_count = (unsigned)pick(s, 1, 3);
	s->terms.waiting = (struct waiting_terms){0};
	s->terms.budget_nusd = (int64_t)pick(s, 1, 3) * USD_NUSD;
	s->terms.spending.key_budget_nusd = (int64_t)pick(s, 1, 3) * USD_NUSD;
}

/* Under the default rule, the budget holds many likely answers, but only a few halves of the longest. */
static void long_answers(struct scenario *s)
{
	s->terms.estimates = true;
	plain_agents(s, 32, 1, 100);
	s->terms.spending.agents.file_tokens = 0;
	s->terms.spending.agents.only_streams = false; /* A stream thinks only briefly. */
	s->terms.budget_nusd = s->terms.spending.key_budget_nusd = (int64_t)pick(s, 3, 6) * USD_NUSD;
}

/* Hedges reserve beside their first attempts, from a budget that ends, and in every other history from a balance. */
static void paid_hedges(struct scenario *s)
{
	s->terms.estimates = s->seed % 4 < 2;
	spending_draw(s);
	make_plain(s, 8, 40);
	s->terms.hedge_percent = 50;
	s->terms.shard_count = (unsigned)pick(s, 1, 2);
	s->terms.attempts = 3;
	s->terms.race.hosted = s->seed % 2;
	s->terms.budget_nusd = s->terms.spending.key_budget_nusd = (int64_t)pick(s, 2, 20) * USD_NUSD;
}

enum { EARLY_KEEP_ALIVE_MS = 1 };

/* A stream's head goes out while another shard decides on its money. */
static void early_keep_alives(struct scenario *s)
{
	parallel_agents(s);
	s->terms.requests_each = 1;
	s->terms.shard_count = 3;
	s->terms.comment_ms = EARLY_KEEP_ALIVE_MS;
	s->terms.budget_nusd = USD_NUSD;
}

/* White space at a conversation's end is not sent, so it is not counted, and makes the next turn's body grow. */
static void grown_bodies(struct scenario *s)
{
	plain_agents(s, 8, 3, 100);
	s->terms.shard_count = 3;
	s->terms.spending.agents.only_streams = s->terms.spending.agents.knows_output_limit = false;
	s->terms.focus.opening.space_bytes = 95000;
	s->terms.budget_nusd = 25 * USD_NUSD;
	s->terms.waiting = (struct waiting_terms){.max_wait_ms = 70000, .provider_calls_max = 1};
}

/* ---- Other kinds of call ---- */

static void only_kind(struct scenario *s, const struct kind *kind, unsigned leaves_within_ms)
{
	kinds_draw(s);
	make_plain(s, 4, 20);
	s->terms.provider_tongues[0] = TONGUE_NATIVE;
	s->terms.scarce_money = false;
	s->terms.focus.kind = kind;
	s->terms.focus.leaves_within_ms = leaves_within_ms;
}

static void background_leavers(struct scenario *s)
{
	only_kind(s, &kind_background, 50);
}

static void realtime_leavers(struct scenario *s)
{
	only_kind(s, &kind_realtime, 50);
}

static void http_leavers(struct scenario *s)
{
	only_kind(s, &kind_http, 50);
}

static void refused_turns(struct scenario *s)
{
	only_kind(s, &kind_websocket, 0);
	s->terms.misery = ONE_IN_2;
	s->terms.focus.bad_day = DAY_STATUS;
}

/* A 500, 502 or 504 may hide a batch. The gateway searches for it, and writes its claim to a disk that may be full. */
static void unconfirmed_batches(struct scenario *s)
{
	only_kind(s, &kind_batches, 0);
	s->terms.misery = ONE_IN_2;
	s->terms.focus.bad_day = DAY_STATUS;
	s->terms.focus.disk_fills_until_ns = sim_now_ns(s->sim) + DISK_FILLS_NS;
}

void focus_draw(struct scenario *s)
{
	/* tools/tests/suites/simulations.py names each row by its first seed, so add new ones at the end. */
	static void (*const rows[])(struct scenario *s) = {end_of_budget, end_of_balance, open_ends, leased_requests,
		leased_money, daily_limit, power_cuts, scarce_credentials, early_failures, hedges, slow_readers,
		cuts_over_tls, early_leavers, reasoning_beyond_limit, edited_conversations, absurd_usage,
		stopped_streams, lone_agent, grown_bodies, background_leavers, realtime_leavers, http_leavers,
		token_limit, refused_turns, translations, free_tokens, parallel_agents, cached_turns, early_keep_alives,
		unconfirmed_batches, cut_reasoning, cut_files, long_answers, paid_hedges};

	s->terms.focus.on = true;
	rows[(s->seed - FOCUSED_FROM) / FOCUS_SEEDS % countof(rows)](s);
}

/* A reservation that is too small would otherwise show only in the one call that ends a budget. */
static void check_reservation(struct scenario *s, const struct attempt *attempt)
{
	int64_t billed_nusd, reserved_nusd;

	if (!attempt->open || attempt->sent_whole || book_call(&s->book, attempt->call)->of_colleague)
		return;
	billed_nusd = scenario_cost_nusd(s, attempt->model, &attempt->figures);
	reserved_nusd = audit_reserved_nusd(s->gates[0]);
	if (billed_nusd > reserved_nusd)
		scenario_break(s, "a sent body lies within its reservation",
			"call %u will be billed %lld nano-USD, and %lld are reserved", attempt->call,
			(long long)billed_nusd, (long long)reserved_nusd);
}

static void fill_disk_often(struct scenario *s, struct gate *gate)
{
	uint64_t now_ns = sim_now_ns(s->sim);
	bool is_full = !s->closing && now_ns < s->terms.focus.disk_fills_until_ns && now_ns / NS_PER_S % 3 == 0;

	s->was_full |= is_full;
	sim_disk_fill(gate->disk, is_full);
}

void focus_after_event(struct scenario *s)
{
	const struct focus_terms *focus = &s->terms.focus;
	struct gate *gate = s->gates[0];

	/* Shards are late only once all have started, since until then calls get 503. */
	if (s->terms.comment_ms == EARLY_KEEP_ALIVE_MS && gate_is_up(gate) && !s->ending)
		sim_ring_faults(s->sim)->shard_late = ONE_IN_8;
	if (focus->disk_fills_until_ns)
		fill_disk_often(s, gate);
	if (focus->checks_reservation && s->book.attempt_count)
		check_reservation(s, &s->book.attempts[s->book.attempt_count - 1]);
	if (gate->life_count <= focus->crash_count && gate_is_up(gate) && !s->ending &&
		s->book.attempt_count >= gate->life_count * focus->attempts_per_life) {
		gate_kill(gate, !s->terms.kills_only);
		gate_start_after(gate, 0);
	}
}
