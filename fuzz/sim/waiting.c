/* See waiting.h. */
#include "fuzz/sim/waiting.h"

#include "fuzz/sim/bytes.h"
#include "fuzz/sim/race.h"
#include "fuzz/sim/spending.h"

enum { HALF = 32768 }; /* of 65,536 */
enum { TOLERANCE_PERCENT = 10, SHARED_CALLS_AT_ONCE = 4, SHARED_RPM = 12000 };
#define SHARING_NS (15 * NS_PER_S)
#define SETTLING_NS (2 * NS_PER_S) /* until all keys have calls waiting, and the first burst is over */

enum history { HISTORY_ORDINARY, HISTORY_RACE, HISTORY_SPENDING, HISTORY_SHARES };

static void draw_shares(struct scenario *s)
{
	static const unsigned sizes[] = {5, 100, 500};
	struct terms *t = &s->terms;
	uint64_t now_ns = sim_now_ns(s->sim);

	race_draw(s);
	terms_remove_faults(s);
	t->race = (struct race_terms){.on = true,
		.calls_a_minute = 1000000,
		.tokens_a_minute = UINT64_C(1000000000000),
		.begins_ns = now_ns,
		.ends_ns = now_ns + SHARING_NS,
		.spends_all = true};
	t->budget_nusd = INT64_MAX / 2; /* its keys have none */
	t->waiting = (struct waiting_terms){
		.max_wait_ms = 300000, .shared_at = (enum shared_at)pick(s, SHARED_PROVIDERS, SHARED_PLACES - 1)};
	for (unsigned i = 0; i < SHARES; i++)
		t->waiting.output_tokens[i] = sizes[pick(s, 0, 2)];
	if (t->waiting.shared_at == SHARED_PROVIDERS)
		t->waiting.provider_calls_max = SHARED_CALLS_AT_ONCE / PROVIDERS;
}

void waiting_draw(struct scenario *s)
{
	struct terms *t = &s->terms;
	enum history history = (enum history)pick(s, HISTORY_ORDINARY, HISTORY_SHARES);

	t->waiting.max_wait_ms = (unsigned)pick(s, 1, chance(s, HALF) ? 2000 : 70000);
	if (history != HISTORY_RACE || chance(s, HALF))
		t->waiting.provider_calls_max = (unsigned)pick(s, 1, 4);
	t->waiting.in_run = history == HISTORY_RACE && chance(s, HALF / 2);
	if (history == HISTORY_RACE)
		race_draw(s);
	else if (history == HISTORY_SPENDING)
		spending_draw(s);
	else if (history == HISTORY_SHARES)
		draw_shares(s);
	if (history == HISTORY_ORDINARY && t->misery && !t->calls_at_once && chance(s, HALF))
		t->credential_rpm = (unsigned)pick(s, 1, 30);
	if (t->waiting.provider_calls_max) /* the providers may be the first to refuse */
		t->race.met = RACE_NOTHING;
}

void waiting_print(const struct scenario *s, FILE *file)
{
	static const char *const places[] = {[SHARED_PROVIDERS] = "the providers",
		[SHARED_RATE] = "their workspace's rpm",
		[SHARED_CONCURRENCY] = "their workspace's concurrency"};
	const struct waiting_terms *waiting = &s->terms.waiting;

	fprintf(file, "calls wait for %u ms, and a provider takes %u at once\n", waiting->max_wait_ms,
		waiting->provider_calls_max);
	if (s->terms.credential_rpm)
		fprintf(file, "a credential takes %u calls a minute\n", s->terms.credential_rpm);
	if (is_shared_out(s))
		fprintf(file, "keys share %s, with %u, %u and %u tokens of output a call\n", places[waiting->shared_at],
			waiting->output_tokens[0], waiting->output_tokens[1], waiting->output_tokens[2]);
}

void waiting_print_workspace(const struct scenario *s, struct bytes *yaml)
{
	if (s->terms.waiting.shared_at == SHARED_RATE)
		bytes_print(yaml, ", limits: { rpm: %u, smooth: true }", SHARED_RPM);
	if (s->terms.waiting.shared_at == SHARED_CONCURRENCY)
		bytes_print(yaml, ", limits: { concurrency: %u }", SHARED_CALLS_AT_ONCE);
}

void waiting_print_keys(struct bytes *yaml)
{
	bytes_add(yaml, SLICE("keys:\n"));
	for (unsigned i = 0; i < SHARES; i++)
		bytes_print(
			yaml, "  - { name: share-%u, secret: " KEY_OF_SHARE "%u, queue_weight: %u }\n", i, i, 1u << i);
}

/* A credential's rpm may be so low that every call waits for all its time. */
uint64_t waiting_extra_ns(const struct scenario *s)
{
	const struct terms *t = &s->terms;

	return t->credential_rpm ? (uint64_t)t->requests_each * t->waiting.max_wait_ms * NS_PER_MS : 0;
}

/* A full provider refuses only a call that has waited for all its time. A budget is asked again at each turn. */
bool waiting_explains_status(const struct scenario *s, const struct call *call)
{
	const struct waiting_terms *waiting = &s->terms.waiting;

	if (!waiting->max_wait_ms || !call_is_served(call))
		return false;
	if (call->status == 402)
		return s->terms.budget_nusd && s->terms.misery;
	return call->status == 503 && waiting->provider_calls_max &&
	       call->ended_ns - call->sent_ns >= waiting->max_wait_ms * NS_PER_MS;
}

void waiting_count_shares(const struct scenario *s, uint64_t tokens[SHARES])
{
	const struct race_terms *race = &s->terms.race;

	if (!is_shared_out(s))
		return;
	for (const struct call *call = s->book.calls; call < s->book.calls + s->book.call_count; call++)
		if (call->asked_ns >= race->begins_ns + SETTLING_NS && call->asked_ns < race->ends_ns)
			tokens[call->share] += call->used_tokens;
}

/* A gateway that is still starting answers 503 at once. The check of each call's status allows no other such 503. */
static bool is_refused(const struct scenario *s, const struct call *call)
{
	return call->outcome == OUTCOME_WHOLE && call->status != 200 &&
	       (call->status != 503 || waiting_explains_status(s, call));
}

bool waiting_shares_hold(const struct scenario *s, char *how, size_t how_bytes)
{
	uint64_t tokens[SHARES] = {0}, least = UINT64_MAX, most = 0;
	unsigned refused = 0;

	if (!is_shared_out(s))
		return true;
	waiting_count_shares(s, tokens);
	for (const struct call *call = s->book.calls; call < s->book.calls + s->book.call_count; call++)
		refused += is_refused(s, call);
	for (unsigned i = 0; i < SHARES; i++) {
		least = tokens[i] >> i < least ? tokens[i] >> i : least;
		most = tokens[i] >> i > most ? tokens[i] >> i : most;
	}
	snprintf(how, how_bytes, "the weights 1, 2 and 4 got %llu, %llu and %llu tokens, and %u calls were refused",
		(unsigned long long)tokens[0], (unsigned long long)tokens[1], (unsigned long long)tokens[2], refused);
	return !refused && least && most * 100 <= least * (100 + TOLERANCE_PERCENT);
}

void waiting_add_shares(struct share_totals *totals, const uint64_t tokens[SHARES])
{
	if (!tokens[0])
		return;
	for (unsigned i = 0; i < SHARES; i++) {
		double ratio = (double)tokens[i] / (double)tokens[0];

		if (!totals->race_count || ratio < totals->least[i])
			totals->least[i] = ratio;
		if (ratio > totals->most[i])
			totals->most[i] = ratio;
	}
	totals->race_count++;
}

void waiting_print_shares(const struct share_totals *totals, FILE *file)
{
	if (totals->race_count)
		fprintf(file,
			"%u races for shares: weights 2 and 4 got %.3f to %.3f and %.3f to %.3f times the tokens of 1\n",
			totals->race_count, totals->least[1], totals->most[1], totals->least[2], totals->most[2]);
}
