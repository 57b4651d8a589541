/*
 * Calls to deployments as a shard sees them begin and end. route/routing/health/ keeps the breaker. This file adds the
 * provider's bound, cooldowns and rejected credentials, and the updates that pass those on to the other shards.
 */
#include "route/routing/deployments/call.h"

#include "core/clock.h"
#include "core/latest.h"
#include "route/routing/deployments/closure.h"
#include "route/routing/deployments/diagnosis.h"
#include "route/routing/deployments/registry.h"

#include <assert.h>
#include <sys/param.h>

#define COOLING_FIRST_NS NS_PER_S
#define COOLING_MAX_NS (60 * NS_PER_S)
#define CREDENTIAL_PROBE_FIRST_NS NS_PER_S
#define CREDENTIAL_PROBE_MAX_NS (30 * NS_PER_S)

enum update_kind { UPDATE_COOLING, UPDATE_ALL_COOLING, UPDATE_REJECTED, UPDATE_FORBIDDEN, UPDATE_RENEWED, UPDATE_RESET };

struct deployment_update {
	struct health_update head;
	enum update_kind kind;
	bool of_other_node;
	uint64_t probe_ns;
	struct cooling cooling;
};

static struct deployment_state *state_of(struct deployment *d, const struct shard *shard)
{
	return &d->states[shard->index];
}

static struct credential_state *credential_of(struct deployment *d, const struct shard *shard)
{
	return &d->credential_states[shard->index];
}

static void show_credential(struct credential_state *c)
{
	metric_set(&c->shown_cooling_until_ns, c->cooling.until_ns);
	metric_set(&c->shown_rejected_until_ns, c->rejected_until_ns);
}

static void show(struct deployment *d, const struct shard *shard)
{
	struct deployment_state *s = state_of(d, shard);

	for (unsigned kind = 0; kind < BALANCE_KINDS; kind++)
		metric_set(&s->shown_ewma_ns[kind], balance_latest(s->ewma[kind])->peak_ns);
	metric_set(&s->shown_cooling_until_ns, s->cooling.until_ns);
	metric_set(&s->shown_forbidden_until_ns, s->forbidden_until_ns);
	show_credential(credential_of(d, shard));
}

/*
 * Puts the credential back in use for all families. After a renewal its counts stay, so that a provider that rejects
 * every token is tried ever more seldom.
 */
static void restore_credential(struct deployment *d, enum update_kind cause, const struct shard *shard)
{
	for (size_t family = 0; family < FAMILY_COUNT; family++) {
		struct credential_state *c = &d->credential->states[family * d->group->shard_count + shard->index];

		c->rejected_until_ns = 0;
		if (cause == UPDATE_RESET) {
			c->cooling = (struct cooling){0};
			c->rejections = 0;
		}
		show_credential(c);
	}
}

static void reset(struct deployment *d, const struct shard *shard)
{
	struct deployment_state *s = state_of(d, shard);

	s->forbidden_until_ns = 0;
	s->forbidden = 0;
	s->cooling = (struct cooling){0};
	restore_credential(d, UPDATE_RESET, shard);
	show(d, shard);
}

/* What another node was told never shortens a wait. */
static void apply_cooling(struct cooling *cooling, const struct deployment_update *update)
{
	if (!update->of_other_node) {
		*cooling = update->cooling;
		return;
	}
	if (update->head.until_ns > cooling->stated_until_ns) {
		cooling->stated_until_ns = update->head.until_ns;
		cooling->overloaded = update->cooling.overloaded;
	}
	cooling->until_ns = MAX(cooling->until_ns, update->head.until_ns);
}

static void apply(const struct health_update *head)
{
	const struct deployment_update *update = container_of(head, struct deployment_update, head);
	struct deployment *d = container_of(head->health, struct deployment, health);
	struct deployment_state *s = state_of(d, head->to);
	struct credential_state *c = credential_of(d, head->to);

	switch (update->kind) {
	case UPDATE_COOLING:
		apply_cooling(&s->cooling, update);
		break;
	case UPDATE_ALL_COOLING:
		apply_cooling(&c->cooling, update);
		break;
	case UPDATE_REJECTED:
		c->rejected_until_ns = head->until_ns;
		c->probe_ns = update->probe_ns;
		c->rejections = head->count;
		break;
	case UPDATE_FORBIDDEN:
		s->forbidden_until_ns = head->until_ns;
		s->forbidden_probe_ns = update->probe_ns;
		s->forbidden = head->count;
		break;
	case UPDATE_RENEWED:
		restore_credential(d, UPDATE_RENEWED, head->to);
		break;
	case UPDATE_RESET:
		reset(d, head->to);
		break;
	}
	show(d, head->to);
}

static void broadcast(struct deployment *d, struct deployment_update update, const struct health_group *group, struct shard *from)
{
	update.head.apply = apply;
	update.head.health = &d->health;
	health_broadcast(&update.head, sizeof(update), group, from);
}

void deployments_hear_cooling(struct deployments *deployments, struct deployment *deployment, enum health_fact fact,
	uint64_t until_ns, struct shard *from)
{
	const struct deployment_update update = {.head.until_ns = until_ns,
		.kind = fact == HEALTH_FACT_ALL_COOLING ? UPDATE_ALL_COOLING : UPDATE_COOLING,
		.of_other_node = true,
		.cooling.overloaded = fact == HEALTH_FACT_OVERLOADED};

	broadcast(deployment, update, &deployments->health, from);
}

void deployments_hear_renewal(struct deployments *deployments, const struct token_slot *slot, struct shard *from)
{
	pthread_mutex_lock(&deployments->making);
	for (const struct trie_entry *at = trie_first(&deployments->by_name); at;
		at = trie_after(&deployments->by_name, at->name)) {
		struct deployment *d = at->value;
		const struct token_slot *expected = slot;

		if (d->credential &&
			atomic_compare_exchange_strong(&d->credential->rejected_token, &expected, NULL))
			broadcast(d, (struct deployment_update){.kind = UPDATE_RENEWED}, &deployments->health, from);
	}
	pthread_mutex_unlock(&deployments->making);
}

/* Why a credential is out of use: it was rejected (UPDATE_REJECTED), or may not use one model (UPDATE_FORBIDDEN). */
struct exclusion {
	uint64_t *until_ns, *probe_ns;
	uint32_t *times; /* in a row */
};

static struct exclusion exclusion_of(struct deployment *d, enum update_kind kind, const struct shard *shard)
{
	struct credential_state *c = credential_of(d, shard);
	struct deployment_state *s = state_of(d, shard);

	if (kind == UPDATE_REJECTED)
		return (struct exclusion){&c->rejected_until_ns, &c->probe_ns, &c->rejections};
	return (struct exclusion){&s->forbidden_until_ns, &s->forbidden_probe_ns, &s->forbidden};
}

static void tell_exclusion(struct deployment *d, enum update_kind kind, struct health_shard *own)
{
	const struct exclusion out = exclusion_of(d, kind, own->shard);
	const struct deployment_update update = {
		.head = {.until_ns = *out.until_ns, .count = *out.times}, .kind = kind, .probe_ns = *out.probe_ns};

	broadcast(d, update, own->group, own->shard);
}

static uint64_t probe_wait_ns(uint32_t times)
{
	return doubled_ns(CREDENTIAL_PROBE_FIRST_NS, times ? times : 1, CREDENTIAL_PROBE_MAX_NS);
}

enum probe_event { PROBE_BEGUN, PROBE_ABANDONED, PROBE_ACCEPTED };

/* While a probe is under way the next one waits. One that learnt nothing makes room for the next at once. */
static void note_probe(struct deployment *d, enum probe_event event, struct health_shard *own)
{
	uint64_t now_ns = shard_now_ns(own->shard);

	for (enum update_kind kind = UPDATE_REJECTED; kind <= UPDATE_FORBIDDEN; kind++) {
		const struct exclusion out = exclusion_of(d, kind, own->shard);

		if (*out.until_ns <= now_ns)
			continue;
		*out.probe_ns = now_ns + (event == PROBE_BEGUN ? probe_wait_ns(*out.times) : 0);
		if (event == PROBE_ACCEPTED)
			*out.until_ns = 0;
		tell_exclusion(d, kind, own);
	}
}

void deployment_call_accepted(struct deployment_call *call, struct health_shard *own)
{
	call->probes_credential = false;
	note_probe(call->deployment, PROBE_ACCEPTED, own);
	show(call->deployment, own->shard);
}

enum deployment_change deployment_call_take_content(struct deployment_call *call, struct health_shard *own)
{
	struct deployment *d = call->deployment;

	call->has_content = true;
	closure_take_content(call);
	if (call->probe && health_pass_probe(&d->health, &call->view->rules, own) == BREAKER_RECOVERED)
		return DEPLOYMENT_BREAKER_CLOSED;
	return DEPLOYMENT_SAME;
}

/* Exact over all shards: who would pass the bound takes its count back. */
static bool take_place(struct provider_load *provider, uint32_t calls_max)
{
	if (atomic_fetch_add_explicit(&provider->in_flight, 1, memory_order_relaxed) < calls_max)
		return true;
	atomic_fetch_sub_explicit(&provider->in_flight, 1, memory_order_relaxed);
	return false;
}

enum receipt_verdict deployment_call_begin(
	struct deployment_call *call, const struct deployment_ask *ask, struct health_shard *own)
{
	const struct deployment_option *option = ask->option;
	struct shard *shard = own->shard;
	struct deployment *d = deployment_for_api(option->of, ask->api);
	uint64_t now_ns = shard_now_ns(shard);
	bool closed = deployment_is_closed(d, CLOSURE_BREAKER, shard->index, now_ns) ||
		      deployment_is_rejected(d, shard->index, now_ns);
	enum receipt_verdict verdict;

	*call = (struct deployment_call){.deployment = d,
		.view = ask->view,
		.workspace = ask->workspace,
		.caller = ask->caller,
		.pool_max = option->filled_first ? option->calls_max : 0,
		.counted = option->calls_max > 0};
	verdict = closed ? closure_admit(call, ask, shard) : VERDICT_CHOSEN;
	if (verdict == VERDICT_CHOSEN && call->counted && !take_place(d->provider, deployment_calls_max(option)))
		verdict = VERDICT_LIMITED;
	if (verdict != VERDICT_CHOSEN) {
		*call = (struct deployment_call){0};
		return verdict;
	}
	call->probe = health_begin(&d->health, own);
	if (closed)
		closure_begin(call);
	if (call->probes & ~(1 << CLOSURE_BREAKER)) {
		call->probes_credential = true;
		note_probe(d, PROBE_BEGUN, own);
	}
	return VERDICT_CHOSEN;
}

/* What a second saw goes into one step of the limit; of shards that come at once one does it. */
static void step_pool(struct provider_load *provider, uint32_t most, uint64_t now_ns)
{
	struct provider_pool *pool = &provider->pool;
	struct pool_seen seen;
	uint32_t in_flight = atomic_load_explicit(&provider->in_flight, memory_order_relaxed);

	if (atomic_exchange_explicit(&pool->stepping, true, memory_order_acquire))
		return;
	for (unsigned kind = 0; kind < BALANCE_KINDS; kind++) {
		seen.count[kind] = atomic_exchange_explicit(&pool->count[kind], 0, memory_order_relaxed);
		seen.took_ns[kind] = atomic_exchange_explicit(&pool->took_ns[kind], 0, memory_order_relaxed);
	}
	atomic_store_explicit(
		&pool->calls_max, pool_limit_step(&pool->limit, &seen, in_flight, most), memory_order_relaxed);
	atomic_store_explicit(&pool->step_at_ns, now_ns + NS_PER_S, memory_order_relaxed);
	atomic_store_explicit(&pool->stepping, false, memory_order_release);
}

/* A step that comes between time and count misjudges one answer of its second, no more. */
static void learn_pool(const struct deployment_call *call, const struct deployment_end *end, uint64_t now_ns)
{
	struct provider_load *provider = call->deployment->provider;
	struct provider_pool *pool = &provider->pool;

	/* A handshake's time says nothing about the server's load. */
	if (end->outcome == DEPLOYMENT_SERVED && call->deployment->family != FAMILY_REALTIME) {
		atomic_fetch_add_explicit(&pool->took_ns[end->kind], end->took_ns, memory_order_relaxed);
		atomic_fetch_add_explicit(&pool->count[end->kind], 1, memory_order_relaxed);
	}
	if (now_ns >= atomic_load_explicit(&pool->step_at_ns, memory_order_relaxed))
		step_pool(provider, call->pool_max, now_ns);
}

static enum deployment_change cool(const struct deployment_call *call, enum update_kind kind,
	const struct deployment_end *end, struct health_shard *own)
{
	struct deployment *d = call->deployment;
	struct shard *shard = own->shard;
	struct cooling *cooling =
		kind == UPDATE_COOLING ? &state_of(d, shard)->cooling : &credential_of(d, shard)->cooling;
	enum health_fact fact = kind == UPDATE_COOLING ? HEALTH_FACT_COOLING : HEALTH_FACT_ALL_COOLING;
	uint64_t now_ns = shard_now_ns(shard), wait_ns = end->wait_ns;

	if (wait_ns)
		wait_ns = MAX(wait_ns, COOLING_FIRST_NS); /* or calls that queue would be sent many times a second */
	/* Calls that were under way together share one cooldown, and of two stated times the later one holds. */
	if (wait_ns ? now_ns + wait_ns <= cooling->stated_until_ns : now_ns < cooling->until_ns)
		return DEPLOYMENT_SAME;
	if (wait_ns) {
		cooling->stated_until_ns = now_ns + wait_ns;
	} else {
		wait_ns = doubled_ns(COOLING_FIRST_NS, ++cooling->guesses, COOLING_MAX_NS);
		wait_ns += rand_below(&shard->rand, wait_ns / 10 + 1);
	}
	cooling->until_ns = now_ns + wait_ns;
	cooling->overloaded = end->overloaded;
	broadcast(d, (struct deployment_update){.kind = kind, .cooling = *cooling}, own->group, shard);
	if (cooling->stated_until_ns > now_ns) /* a wait that was only guessed stays on this node */
		health_publish(&d->health, end->overloaded ? HEALTH_FACT_OVERLOADED : fact, cooling->stated_until_ns - now_ns, own);
	return DEPLOYMENT_COOLING;
}

/* The time a credential is left out doubles like a breaker's. Calls that were under way together count once. */
static enum deployment_change leave_out(const struct deployment_call *call, enum update_kind kind, struct health_shard *own)
{
	const struct exclusion out = exclusion_of(call->deployment, kind, own->shard);
	uint64_t open_ns = call->view->rules.open_ns, now_ns = shard_now_ns(own->shard);

	if (*out.until_ns > now_ns && !call->probes_credential)
		return DEPLOYMENT_SAME;
	++*out.times;
	*out.until_ns = now_ns + doubled_ns(open_ns, *out.times, MAX(open_ns, BREAKER_OPEN_MAX_NS));
	*out.probe_ns = now_ns + probe_wait_ns(*out.times);
	tell_exclusion(call->deployment, kind, own);
	return DEPLOYMENT_CREDENTIAL_OUT;
}

static void end_probe(struct deployment_call *call, enum deployment_outcome outcome, struct health_shard *own)
{
	if (outcome == DEPLOYMENT_SERVED || outcome == DEPLOYMENT_ANSWERED)
		deployment_call_accepted(call, own);
	else if (outcome == DEPLOYMENT_ABANDONED || outcome == DEPLOYMENT_OUTRUN)
		note_probe(call->deployment, PROBE_ABANDONED, own);
}

static void forgive(struct deployment *d, const struct shard *shard)
{
	state_of(d, shard)->forbidden = 0;
	state_of(d, shard)->cooling.guesses = 0;
	credential_of(d, shard)->cooling.guesses = 0;
	credential_of(d, shard)->rejections = 0;
	metric_set(&credential_of(d, shard)->served_ns, shard_now_ns(shard));
}

/* A breaker that one party has opened closes as soon as another is served. */
static enum deployment_change end_health(const struct deployment_call *call, const struct deployment_end *end,
	enum deployment_outcome outcome, struct health_shard *own)
{
	struct deployment *d = call->deployment;
	const struct health_end ended = {
		.outcome = outcome <= DEPLOYMENT_FAULT ? (enum health_outcome)outcome : HEALTH_ABANDONED,
		.probe = call->probe && (!call->has_content || outcome == DEPLOYMENT_FAULT),
		.took_ns = end->took_ns,
		.latency = &state_of(d, own->shard)->ewma[end->kind][hedge_class(end->tokens)],
		.rules = &call->view->rules};
	enum breaker_change change = health_count(&d->health, &ended, own);

	if (call->passes & 1 << CLOSURE_BREAKER && outcome == DEPLOYMENT_SERVED &&
		deployment_is_closed(d, CLOSURE_BREAKER, own->shard->index, shard_now_ns(own->shard))) {
		health_reset(&d->health, own);
		change = BREAKER_RECOVERED;
	}
	if (change == BREAKER_OPENED)
		return DEPLOYMENT_BREAKER_OPENED;
	return change == BREAKER_RECOVERED ? DEPLOYMENT_BREAKER_CLOSED : DEPLOYMENT_SAME;
}

static void note_error(struct deployment *trunk, const struct deployment_end *end, const struct shard *shard)
{
	struct deployment_error error = {.at_ns = shard_wall_ns(shard), .status = end->status, .cause = end->cause};

	memcpy(error.kind, end->error.data, MIN(end->error.size, sizeof(error.kind) - 1));
	error.lacks_credit = end->lacks_credit;
	diagnosis_keep_words(&error, end->words);
	latest_write(&trunk->errors.busy, &trunk->errors.last, &error, sizeof(error));
	atomic_compare_exchange_strong(&trunk->errors.since_ns, &(uint64_t){0}, error.at_ns);
	recent_counts_add(&state_of(trunk, shard)->recent, RECENT_FAILED, shard_now_ns(shard));
}

/* Notes an end in the deployment's history and blames. Returns the outcome as it counts for the deployment. */
static inline enum deployment_outcome note_end(
	const struct deployment_call *call, const struct deployment_end *end, const struct shard *shard)
{
	struct deployment *d = call->deployment;
	enum deployment_outcome outcome =
		call->workspace || call->passes || end->outcome != DEPLOYMENT_SERVED ? closure_end(call, end, shard)
										     : end->outcome;

	if (!call->is_overdue)
		recent_counts_add(&state_of(d->trunk, shard)->recent, RECENT_ATTEMPTS, shard_now_ns(shard));
	if (end->error.data)
		note_error(d->trunk, end, shard);
	else if (end->outcome == DEPLOYMENT_SERVED && metric_get(&d->trunk->errors.since_ns))
		metric_set(&d->trunk->errors.since_ns, 0);
	if (outcome == DEPLOYMENT_FAULT && end->unanswered)
		atomic_fetch_add_explicit(&d->unanswered, 1, memory_order_relaxed);
	else if (outcome == DEPLOYMENT_SERVED || (end->status && !end->unanswered))
		deployment_note_answer(d);
	return outcome;
}

enum deployment_change deployment_call_count_overdue(
	struct deployment_call *call, const struct deployment_end *end, struct health_shard *own)
{
	enum deployment_change change;

	assert(end->outcome == DEPLOYMENT_FAULT && !call->is_overdue);
	change = end_health(call, end, note_end(call, end, own->shard), own);
	call->is_overdue = true;
	call->probe = false;
	call->passes = call->probes = 0;
	memset(call->passes_as, 0, sizeof(call->passes_as));
	return change;
}

enum deployment_change deployment_call_end(
	struct deployment_call *call, const struct deployment_end *end, struct health_shard *own)
{
	struct shard *shard = own->shard;
	struct deployment *d = call->deployment;
	enum deployment_outcome outcome =
		call->is_overdue && end->outcome == DEPLOYMENT_FAULT ? DEPLOYMENT_ABANDONED : note_end(call, end, shard);
	enum deployment_change result;

	/* A stream that was overdue behind its head did not count as unanswered then. */
	if (call->is_overdue && end->outcome == DEPLOYMENT_FAULT && end->unanswered && end->status)
		atomic_fetch_add_explicit(&d->unanswered, 1, memory_order_relaxed);
	health_leave(&d->health, own);
	if (call->pool_max)
		learn_pool(call, end, shard_now_ns(shard));
	if (call->counted)
		atomic_fetch_sub_explicit(&d->provider->in_flight, 1, memory_order_relaxed);
	if (outcome == DEPLOYMENT_SERVED || outcome == DEPLOYMENT_OUTRUN)
		hedge_times_add(&state_of(d, shard)->times[end->kind][hedge_class(end->tokens)], end->took_ns);
	result = end_health(call, end, outcome, own);
	if (call->probes_credential)
		end_probe(call, outcome, own);
	if (outcome == DEPLOYMENT_SERVED && !call->passes) /* else the party that is to blame goes on backing off */
		forgive(d, shard);
	else if (outcome == DEPLOYMENT_THROTTLED)
		result = cool(call, UPDATE_COOLING, end, own);
	else if (outcome == DEPLOYMENT_ALL_THROTTLED)
		result = cool(call, UPDATE_ALL_COOLING, end, own);
	else if (outcome == DEPLOYMENT_REJECTED)
		result = leave_out(call, UPDATE_REJECTED, own);
	else if (outcome == DEPLOYMENT_FORBIDDEN)
		result = leave_out(call, UPDATE_FORBIDDEN, own);
	show(d, shard);
	*call = (struct deployment_call){0};
	return result;
}

void deployment_reset(struct deployment *deployment, struct health_shard *own)
{
	for (unsigned family = 0; family < FAMILY_COUNT; family++) {
		struct deployment *d = atomic_load(&deployment->branches[family]);

		blame_reset(deployment->credential->blames[family]);
		if (!d)
			continue;
		blame_reset(d->breaker_blames);
		blame_reset(d->forbidden_blames);
		metric_set(&d->unanswered, 0);
		reset(d, own->shard);
		broadcast(d, (struct deployment_update){.kind = UPDATE_RESET}, own->group, own->shard);
		health_reset(&d->health, own);
	}
}
