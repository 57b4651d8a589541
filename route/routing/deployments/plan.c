/* Verdicts and order: see plan.h. */
#include "route/provider_auth/slot.h"
#include "route/routing/deployments/plan.h"

#include "route/routing/deployments/allowed.h"
#include "route/routing/deployments/affinity.h"
#include "route/routing/deployments/last_resort.h"

#include <assert.h>
#include <sys/param.h>

#include <xxhash.h>

/* One model's options that may serve. */
struct choice {
	const struct model_settings *model;
	unsigned count;
	struct candidate candidates[PLAN_CANDIDATES_MAX];
};

void plan_begin(struct plan *plan)
{
	memset(plan, 0, offsetof(struct plan, candidates)); /* the lists have counts */
}

void plan_verdict(struct plan *plan, const struct model_settings *model, enum receipt_verdict verdict)
{
	plan->verdicts_given |= 1u << verdict;
	if (plan->verdict_count < RECEIPT_CANDIDATES_MAX)
		plan->verdicts[plan->verdict_count++] = (struct receipt_candidate){slice_of_string(model->id), verdict};
}

/* What does not change with time. */
static enum receipt_verdict judge_settings(
	const struct plan_request *r, const struct deployment_option *option, const struct dialect *dialect)
{
	const struct provider_settings *provider = option->provider;

	if (!dialect || !dialect_path(dialect, r->api))
		return VERDICT_NO_CAPABILITY;
	if (!provider_is_resident(provider, r->residency))
		return VERDICT_RESIDENCY;
	if (r->provider_ranks && r->provider_ranks[option->deployment->provider] == PLAN_PROVIDER_EXCLUDED)
		return VERDICT_EXCLUDED;
	return VERDICT_CHOSEN;
}

static inline bool lacks_token(const struct deployment_option *option, uint64_t now_ns)
{
	return option->credential && option->credential->slot && token_slot_is_down(option->credential->slot, now_ns);
}

static inline struct deployment *deployment_of(const struct plan_request *r, const struct deployment_option *option)
{
	return deployment_for_api(option->of, r->api);
}

static __attribute__((noinline)) enum blame_passes passes_of(
	const struct plan_request *r, struct deployment *d, enum closure closure)
{
	enum blame_passes as_workspace =
		blame_passes(deployment_blame(d, closure, BLAME_WORKSPACE), party_number(r->workspace));
	enum blame_passes as_caller = blame_passes(deployment_blame(d, closure, BLAME_CALLER), r->caller);

	return MAX(as_workspace, as_caller);
}

__attribute__((noinline)) bool plan_passes(const struct plan_request *r, struct deployment *d, enum closure closure)
{
	return !deployment_is_closed(d, closure, r->shard, r->now_ns) || passes_of(r, d, closure) >= BLAME_PASS_ONE;
}

/* What does; `until_ns` is when to look again, 0 where nothing says so. */
static inline enum receipt_verdict judge_state(const struct plan_request *r, const struct deployment_option *option,
	struct deployment *d, uint64_t *until_ns)
{
	const struct deployment_state *s = &d->states[r->shard];
	const struct credential_state *c = &d->credential_states[r->shard];
	const struct breaker *breaker = &d->health.states[r->shard].breaker;

	*until_ns = 0;
	if (deployment_is_disabled(option->of))
		return VERDICT_DISABLED;
	if (lacks_token(option, r->now_ns))
		return VERDICT_NO_CREDENTIAL;
	*until_ns = c->rejected_until_ns > s->forbidden_until_ns ? c->rejected_until_ns : s->forbidden_until_ns;
	if (*until_ns > r->now_ns && !(plan_passes(r, d, CLOSURE_REJECTED) && plan_passes(r, d, CLOSURE_FORBIDDEN)))
		return VERDICT_NO_CREDENTIAL;
	*until_ns = MAX(c->cooling.stated_until_ns, s->cooling.stated_until_ns);
	if (*until_ns > r->now_ns)
		return VERDICT_COOLING;
	*until_ns = breaker->until_ns;
	if (!breaker_allows(breaker, r->now_ns) && !plan_passes(r, d, CLOSURE_BREAKER))
		return VERDICT_BREAKER_OPEN;
	*until_ns = 0;
	if (option->calls_max &&
		atomic_load_explicit(&d->provider->in_flight, memory_order_relaxed) >= deployment_calls_max(option))
		return VERDICT_LIMITED;
	return VERDICT_CHOSEN;
}

uint64_t plan_cooling_until_ns(const struct deployment *d, unsigned shard)
{
	return MAX(d->credential_states[shard].cooling.until_ns, d->states[shard].cooling.until_ns);
}

/*
 * True: the candidate is planned for the end of its cooldown, or at once if the wait was stated to another call.
 * Nothing is noted, so a replay finds it in good health.
 */
static bool await_cooldown(const struct plan_request *r, struct candidate *candidate)
{
	struct deployment *d = deployment_of(r, candidate->option);
	uint64_t ready_ns = plan_cooling_until_ns(d, r->shard), until_ns;
	struct plan_request then;
	bool goes_now;

	if (ready_ns <= r->now_ns)
		return false;
	goes_now = last_resort_skips_wait(r, d) && !deployment_is_rejected(d, r->shard, r->now_ns) &&
		   !deployment_is_closed(d, CLOSURE_BREAKER, r->shard, r->now_ns);
	if (!goes_now && ready_ns > r->now_ns + PLAN_PATIENCE_NS)
		return false;
	then = *r;
	then.now_ns = ready_ns;
	if (judge_state(&then, candidate->option, d, &until_ns) != VERDICT_CHOSEN || !r->awaits(r, candidate->option))
		return false;
	candidate->ready_ns = goes_now ? 0 : ready_ns;
	return true;
}

static void offer_last_resort(struct plan *plan, const struct candidate *candidate, const struct input_health *health)
{
	struct candidate *kept;

	if (health->last_resort > plan->resort_kind) {
		plan->resort_kind = (uint8_t)health->last_resort;
		plan->resort_count = 0;
	}
	if (health->last_resort < plan->resort_kind || plan->resort_count == PLAN_RESORTS_MAX)
		return;
	kept = &plan->resorts[plan->resort_count++];
	*kept = *candidate;
	kept->last_resort = true;
	kept->skipped_for = (uint8_t)health->verdict;
}

static bool is_down(uint64_t verdict)
{
	return verdict == VERDICT_BREAKER_OPEN || verdict == VERDICT_NO_CREDENTIAL || verdict == VERDICT_COOLING;
}

static struct input_health read_health(
	const struct plan_request *r, const struct deployment_option *option, uint64_t *until_ns)
{
	struct deployment *d = deployment_of(r, option);
	const struct breaker *breaker = &d->health.states[r->shard].breaker;
	struct input_health health = {.verdict = judge_state(r, option, d, until_ns)};

	if (health.verdict == VERDICT_CHOSEN && plan_cooling_until_ns(d, r->shard) > r->now_ns) { /* it is a guess */
		health.verdict = VERDICT_COOLING;
		*until_ns = plan_cooling_until_ns(d, r->shard);
	} else if (health.verdict == VERDICT_COOLING) {
		const struct cooling *cooling = &d->states[r->shard].cooling;

		health.overloaded = cooling->overloaded && cooling->stated_until_ns > r->now_ns;
	} else if (health.verdict == VERDICT_CHOSEN && breaker->state != BREAKER_CLOSED) {
		/* Where all of a party's calls pass, they must not all be drawn to what may be down. */
		health.probe_due =
			breaker_allows(breaker, r->now_ns) || passes_of(r, d, CLOSURE_BREAKER) == BLAME_PASS_ONE;
	}
	if (health.verdict == VERDICT_CHOSEN && !health.probe_due)
		return health;
	if (is_down(health.verdict) && !lacks_token(option, r->now_ns))
		health.last_resort = last_resort_of(r, d, until_ns);
	else if (health.verdict == VERDICT_LIMITED && r->max_wait_ns)
		health.last_resort = LAST_RESORT_QUEUE;
	health.ends = *until_ns > r->now_ns;
	health.deployment = plan_fact_name(option);
	INPUTS_NOTE(r->facts, INPUT_HEALTH, &health);
	return health;
}

static struct input_health recall_health(
	const struct plan_request *r, const struct deployment_option *option, uint64_t *until_ns)
{
	struct input_health health = {.deployment = plan_fact_name(option)};

	INPUTS_FIND(r->facts, INPUT_HEALTH, &health);
	health.verdict %= VERDICT_COUNT;
	*until_ns = r->now_ns + health.ends;
	return health;
}

static enum receipt_verdict judge_health(struct plan *plan, const struct plan_request *r, struct candidate *candidate)
{
	uint64_t until_ns;
	const struct input_health health = r->facts->replayed ? recall_health(r, candidate->option, &until_ns)
							     : read_health(r, candidate->option, &until_ns);

	candidate->probe_due = health.probe_due;
	if (health.overloaded)
		plan->overloaded = true;
	if (health.verdict == VERDICT_NO_CREDENTIAL && lacks_token(candidate->option, r->now_ns))
		plan->lacks_token = true;
	if (health.ends && (plan->again_ns == 0 || until_ns < plan->again_ns))
		plan->again_ns = until_ns;
	if (health.last_resort)
		offer_last_resort(plan, candidate, &health);
	if (is_down(health.verdict))
		plan_note_down(plan, candidate->option, plan->candidate_count);
	return (enum receipt_verdict)health.verdict;
}

static void judge_option(
	struct plan *plan, const struct plan_request *r, struct choice *choice, const struct deployment_option *option)
{
	struct candidate candidate = {.model = choice->model,
		.deployment = option->deployment,
		.provider = option->provider,
		.credential = option->credential,
		.dialect = dialect_of_call(option->provider, choice->model, option->deployment, r->api),
		.option = option};
	enum receipt_verdict verdict = judge_settings(r, option, candidate.dialect);

	if (verdict == VERDICT_CHOSEN && r->judge)
		verdict = r->judge(r->context, &candidate);
	if (verdict == VERDICT_CHOSEN && credential_is_from_caller(option->credential) && !r->has_own_credential) {
		plan->lacks_own_credential = true;
		return;
	}
	if (verdict == VERDICT_CHOSEN && !(r->awaits && await_cooldown(r, &candidate)))
		verdict = judge_health(plan, r, &candidate);
	if (verdict != VERDICT_CHOSEN)
		plan_verdict(plan, candidate.model, verdict);
	else if (choice->count < PLAN_CANDIDATES_MAX)
		choice->candidates[choice->count++] = candidate;
}

/* Moves candidate `from` up to place `to`; those between go one down. */
static void move_up(struct candidate *candidates, unsigned from, unsigned to)
{
	struct candidate moved = candidates[from];

	assert(to <= from);
	for (; from > to; from--)
		candidates[from] = candidates[from - 1];
	candidates[to] = moved;
}

/* A replay reads its own states of a deployment that the call did not weigh. */
static struct balance_option balance_option_of(const struct plan_request *r, const struct candidate *candidate)
{
	const struct deployment *d = deployment_of(r, candidate->option);
	const struct latency_ewma *ewma = balance_ewma(
		d->states[r->shard].ewma[r->stream ? BALANCE_STREAM : BALANCE_UNARY], hedge_class(r->tokens));
	const struct balance_option now =
		health_balance_option(&d->health.states[r->shard], candidate->option->weight, ewma, r->now_ns);
	struct input_load load = {.deployment = plan_fact_name(candidate->option),
		.latency_ns = ewma->usual_ns,
		.age_ns = ewma->usual_ns ? r->now_ns - MIN(ewma->sampled_ns, r->now_ns) : 0,
		.in_flight = now.in_flight,
		.cold_percent = 100 - now.warm_percent,
		.jitter_percent = ewma->jitter_percent};

	if (r->facts->replayed)
		INPUTS_FIND(r->facts, INPUT_LOAD, &load);
	else
		INPUTS_NOTE(r->facts, INPUT_LOAD, &load);
	return (struct balance_option){.weight = now.weight,
		.ewma = {.usual_ns = load.latency_ns,
			.sampled_ns = r->now_ns - load.age_ns,
			.jitter_percent = (uint32_t)load.jitter_percent},
		.in_flight = (uint32_t)load.in_flight,
		.warm_percent = 100 - (uint32_t)MIN(load.cold_percent, 100)};
}

/* Of the first `count`: the balance's choice before the others, which stay as declared. */
static void balance(const struct plan_request *r, struct choice *choice, unsigned count)
{
	struct balance_option options[PLAN_CANDIDATES_MAX];
	struct rand rand;

	_Static_assert((int)PLAN_CANDIDATES_MAX <= (int)BALANCE_OPTIONS_MAX, "room for all");
	if (count < 2)
		return;
	for (unsigned i = 0; i < count; i++)
		options[i] = balance_option_of(r, &choice->candidates[i]);
	rand_seed(&rand, r->seed ^ input_name(slice_of_string(choice->model->id)));
	move_up(choice->candidates, balance_choose(options, count, &rand, r->now_ns), 0);
}

/* Own hardware first, as far as it has room. Returns how many there are. */
static unsigned fill_first(struct choice *choice)
{
	unsigned count = 0;

	for (unsigned i = 0; i < choice->count; i++)
		if (choice->candidates[i].option->filled_first)
			move_up(choice->candidates, i, count++);
	return count;
}

/* Few bits, so that a receipt cannot confirm a guess at its prompt. */
static uint64_t affinity_of(const struct plan_request *r)
{
	uint64_t hash = XXH3_64bits(r->conversation.data, r->conversation.size) & UINT16_MAX;

	if (!INPUTS_FIRST(r->facts, INPUT_AFFINITY, &hash))
		INPUTS_NOTE(r->facts, INPUT_AFFINITY, &hash);
	return XXH3_64bits(&hash, sizeof(hash));
}

/* Of one's own replicas, the first `count`, the one that may still have the conversation's beginning. */
static void keep_together(const struct plan_request *r, struct choice *choice, unsigned count)
{
	uint64_t replicas[PLAN_CANDIDATES_MAX];
	uint32_t in_flight[PLAN_CANDIDATES_MAX];

	for (unsigned i = 0; i < count; i++) {
		const struct deployment *d = choice->candidates[i].option->of;

		replicas[i] = XXH3_64bits(d->name, strlen(d->name));
		in_flight[i] = balance_option_of(r, &choice->candidates[i]).in_flight;
	}
	move_up(choice->candidates, affinity_choose(replicas, in_flight, count, affinity_of(r)), 0);
}

/* Who is due for a probe gets it: what is not tried is never known to be well again. One that fails costs a retry. */
static void probe_first(struct choice *choice)
{
	for (unsigned i = 0; i < choice->count; i++)
		if (choice->candidates[i].probe_due) {
			move_up(choice->candidates, i, 0);
			return;
		}
}

/* Stable: what is preferred alike, or not at all, stays in its order. */
static void prefer(const struct plan_request *r, struct choice *choice)
{
	const uint8_t *ranks = r->provider_ranks;

	if (!ranks)
		return;
	for (unsigned i = 1; i < choice->count; i++) {
		uint8_t rank = ranks[choice->candidates[i].deployment->provider];
		unsigned at = i;

		while (at > 0 && ranks[choice->candidates[at - 1].deployment->provider] > rank)
			at--;
		move_up(choice->candidates, i, at);
	}
}

static bool is_connection(const struct candidate *candidate)
{
	return candidate->credential && candidate->credential->workspace;
}

/* The workspace's own credentials before all others; stable. */
static void put_own_first(struct choice *choice)
{
	unsigned count = 0;

	for (unsigned i = 0; i < choice->count; i++)
		if (is_connection(&choice->candidates[i]))
			move_up(choice->candidates, i, count++);
}

static bool judge_model(struct plan *plan, const struct plan_request *r, const struct model_settings *model)
{
	bool has_api = dialect_model_lists(model, api_traits[r->api].capability);

	if (r->doubts_catalog && r->api == API_COMPLETIONS && model->has_catalog_capabilities)
		has_api |= dialect_model_lists(model, "chat");
	if (has_api && (!r->stream || dialect_model_lists(model, "streaming")))
		return true;
	plan->lacks_streaming |= has_api;
	plan_verdict(plan, model, VERDICT_NO_CAPABILITY);
	return false;
}

static void judge_span(
	struct plan *plan, const struct plan_request *r, struct choice *choice, struct deployment_options span)
{
	for (const struct deployment_option *option = span.first; option < span.end; option++)
		judge_option(plan, r, choice, option);
}

void plan_model(struct plan *plan, const struct plan_request *r, const struct model_settings *model)
{
	unsigned index = deployment_view_slot(r->view, model), own;
	struct choice choice;

	choice.model = model;
	choice.count = 0;
	if (!judge_model(plan, r, model))
		return;
	judge_span(plan, r, &choice, deployment_connection_options(r->view, index, r->workspace));
	judge_span(plan, r, &choice, deployment_common_options(r->view, index));
	own = fill_first(&choice);
	if (own > 1 && (r->conversation.size || inputs_have(r->facts, INPUT_AFFINITY)))
		keep_together(r, &choice, own);
	else
		balance(r, &choice, own ? own : choice.count);
	probe_first(&choice);
	prefer(r, &choice);
	put_own_first(&choice);
	for (unsigned i = 0; i < choice.count && plan->candidate_count < PLAN_CANDIDATES_MAX; i++)
		plan->candidates[plan->candidate_count++] = choice.candidates[i];
}

static bool is_disabled(const struct plan_request *r, const struct deployment_option *option)
{
	uint64_t until_ns;

	if (r->facts->replayed)
		return recall_health(r, option, &until_ns).verdict == VERDICT_DISABLED;
	return deployment_is_disabled(option->of);
}

bool plan_is_out_of_rotation(const struct plan_request *r, unsigned model)
{
	const struct deployment_options spans[] = {
		deployment_common_options(r->view, model), deployment_connection_options(r->view, model, r->workspace)};
	unsigned count = 0;
	uint64_t until_ns;

	for (unsigned i = 0; i < 2; i++)
		for (const struct deployment_option *option = spans[i].first; option < spans[i].end; option++, count++)
			if (!is_disabled(r, option))
				return false;
	for (unsigned i = 0; i < 2 && !r->facts->replayed; i++)
		for (const struct deployment_option *option = spans[i].first; option < spans[i].end; option++)
			read_health(r, option, &until_ns); /* which notes it for a replay */
	return count;
}

void plan_option(struct plan *plan, const struct plan_request *r, const struct deployment_option *option)
{
	struct choice choice = {.model = option->model};

	if (judge_model(plan, r, option->model))
		judge_option(plan, r, &choice, option);
	if (choice.count && plan->candidate_count < PLAN_CANDIDATES_MAX)
		plan->candidates[plan->candidate_count++] = choice.candidates[0];
}

static bool ranks_alike(const struct plan_request *r, const struct candidate *a, const struct candidate *b)
{
	const uint8_t *ranks = r->provider_ranks;

	return a->model == b->model && is_connection(a) == is_connection(b) &&
	       (!ranks || ranks[a->deployment->provider] == ranks[b->deployment->provider]);
}

static double hash_rank(const struct deployment_option *option, uint64_t conversation)
{
	const char *name = option->of->name;

	return affinity_rank(XXH3_64bits(name, strlen(name)), option->weight, conversation);
}

bool plan_hash_prefers(struct deployment_options span, const struct deployment_option *option, uint64_t conversation)
{
	double rank = hash_rank(option, conversation);

	for (const struct deployment_option *other = span.first; other < span.end; other++)
		if (!credential_is_from_caller(other->credential) && hash_rank(other, conversation) > rank)
			return false;
	return true;
}

/* Each of these picks one of `count` candidates that only the balance has ordered, or none: `count`. */
static unsigned pick_credential(const struct candidate *candidates, unsigned count, uint32_t credential)
{
	unsigned i = 0;

	while (i < count && candidates[i].option->of->credential->number != credential)
		i++;
	return i;
}

static unsigned pick_by_hash(const struct candidate *candidates, unsigned count, uint64_t conversation)
{
	unsigned best = 0;
	double best_rank = 0;

	for (unsigned i = 0; i < count; i++) {
		double rank = hash_rank(candidates[i].option, conversation);

		if (rank > best_rank) {
			best = i;
			best_rank = rank;
		}
	}
	return best;
}

static unsigned pick_recalled(const struct candidate *candidates, unsigned count, const struct replay_inputs *facts)
{
	uint64_t name;

	for (size_t at = 0; INPUTS_NEXT(facts, INPUT_STAYED, &name, &at);)
		for (unsigned i = 0; i < count; i++)
			if (plan_fact_name(candidates[i].option) == name)
				return i;
	return count;
}

/*
 * A fallback may serve a conversation for weeks, as when the first model's budget is spent, so every model's candidates
 * are ordered. A fallback that lacks the credential goes by the hash, and so does every model if `credential` is 0.
 */
static void stay(struct plan *plan, const struct plan_request *r, uint32_t credential, uint64_t conversation)
{
	const struct candidate *end = plan->candidates + plan->candidate_count;

	for (struct candidate *first = plan->candidates; first < end; first++) {
		const bool is_fallback = first > plan->candidates;
		unsigned count = 1, picked;
		uint64_t name;

		if ((is_fallback && first->model == first[-1].model) || first->option->filled_first)
			continue;
		while (first + count < end && ranks_alike(r, first, first + count))
			count++;
		if (is_fallback && count == 1)
			continue;
		picked = r->facts->replayed ? pick_recalled(first, count, r->facts)
					    : pick_credential(first, count, credential);
		if (picked == count && !r->facts->replayed && (is_fallback || !credential))
			picked = pick_by_hash(first, count, conversation);
		if (picked == count)
			continue;
		move_up(first, picked, 0);
		name = plan_fact_name(first->option);
		INPUTS_NOTE(r->facts, INPUT_STAYED, &name);
	}
}

void plan_stay(struct plan *plan, const struct plan_request *r, uint32_t credential)
{
	if (credential || r->facts->replayed)
		stay(plan, r, credential, plan->conversation);
}

void plan_stay_by_hash(struct plan *plan, const struct plan_request *r, uint64_t conversation)
{
	stay(plan, r, 0, conversation);
}

void plan_skip_awaited(struct plan *plan, const struct plan_request *r)
{
	struct candidate *only = plan->candidates;

	assert(plan->candidate_count == 1 && only->ready_ns);
	plan->candidate_count = 0;
	only->ready_ns = 0;
	plan_verdict(plan, only->model, judge_health(plan, r, only));
}

static unsigned resorts_to_use(const struct plan *plan)
{
	const bool may_come_back = plan->verdicts_given & (1u << VERDICT_COOLING | 1u << VERDICT_LIMITED);

	if (plan->resort_kind == LAST_RESORT_BEHIND)
		return plan->resort_count;
	if (plan->candidate_count)
		return 0;
	if (plan->resort_kind == LAST_RESORT_SILENT && !may_come_back)
		return plan->resort_count;
	return plan->resort_kind == LAST_RESORT_ALONE;
}

void plan_end(struct plan *plan)
{
	const unsigned count = plan->resort_count ? resorts_to_use(plan) : 0;

	for (unsigned i = 0; i < count && plan->candidate_count < PLAN_CANDIDATES_MAX; i++)
		plan->candidates[plan->candidate_count++] = plan->resorts[i];
}

bool plan_may_fall_back(const struct plan *plan, const struct candidate *candidate, unsigned next)
{
	for (unsigned i = next; i < plan->candidate_count; i++)
		if (plan_has_other(plan, candidate, i) || plan->candidates[i].skipped_for == VERDICT_COOLING)
			return true;
	return false;
}

void plan_other_provider_first(struct plan *plan, unsigned failed, unsigned next)
{
	const struct candidate *f = &plan->candidates[failed];

	for (unsigned i = next; plan_has_other(plan, f, i) && plan->candidates[i].model == f->model; i++)
		if (plan->candidates[i].provider != f->provider) {
			move_up(plan->candidates, i, next);
			return;
		}
}

void plan_note_down(struct plan *plan, const struct deployment_option *option, unsigned place)
{
	for (unsigned i = 0; i < plan->down_count; i++)
		if (plan->down[i].trunk == option->of)
			return;
	if (plan->down_count < PLAN_DOWN_MAX)
		plan->down[plan->down_count++] = (struct plan_down){option->of, place};
}

void plan_count_served(const struct plan *plan, const struct candidate *served, const struct shard *shard)
{
	for (const struct plan_down *down = plan->down; down < plan->down + plan->down_count; down++)
		if (down->trunk != served->option->of && plan->candidates + down->place <= served)
			recent_counts_add(
				&down->trunk->states[shard->index].recent, RECENT_SERVED_ELSEWHERE, shard_now_ns(shard));
}
