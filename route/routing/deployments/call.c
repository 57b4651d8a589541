/*
 * Calls to deployments as a shard sees them begin and end, and the messages by which it tells the others: a breaker
 * that opened, probes or closed, a credential that has to wait or is no good. Messages are rare (a change of state,
 * never a call), so they come from malloc; one that cannot be had is not sent, and that shard finds out by itself.
 */
#include "route/routing/deployments/call.h"

#include "route/routing/deployments/registry.h"

#include <stdlib.h>
#include <sys/param.h>

#define NS_OF_S UINT64_C(1000000000)
#define COOLING_FIRST_NS NS_OF_S
#define COOLING_MAX_NS (60 * NS_OF_S)
#define CREDENTIAL_PROBE_FIRST_NS NS_OF_S
#define CREDENTIAL_PROBE_MAX_NS (30 * NS_OF_S)
#define SUCCESS_COUNTS_NS (5 * NS_OF_S) /* against what other nodes report */
#define PROBE_MAX_NS (10 * NS_OF_S)     /* others wait so long for the end of a probe */
#define PROBE_TURN_NS (NS_OF_S / 20)    /* after the shard that opened it, each other one in its turn */

enum news_kind {
	NEWS_OPENED,
	NEWS_PROBE,
	NEWS_CLOSED,
	NEWS_COOLING,
	NEWS_ALL_COOLING,
	NEWS_REJECTED,
	NEWS_FORBIDDEN,
	NEWS_RESET
};

struct news {
	struct letter message;
	struct fleet_deployment *deployment;
	struct shard *to;
	enum news_kind kind;
	bool by_rate, of_other_node;
	uint32_t number; /* doublings, or probes that succeeded, or how many in a row */
	uint64_t until_ns, probe_ns;
	struct cooling cooling;
};

static struct deployment_state *state_of(struct fleet_deployment *d, const struct shard *shard)
{
	return &d->states[shard->index];
}

static struct credential_state *credential_of(struct fleet_deployment *d, const struct shard *shard)
{
	return &d->credential->states[shard->index];
}

static void show(struct fleet_deployment *d, const struct shard *shard)
{
	struct deployment_state *s = state_of(d, shard);
	struct credential_state *c = credential_of(d, shard);

	metric_set(&s->shown_breaker, s->breaker.state);
	metric_set(&s->shown_in_flight, s->in_flight);
	for (unsigned kind = 0; kind < BALANCE_KINDS; kind++)
		metric_set(&s->shown_ewma_ns[kind], balance_latest(s->ewma[kind])->value_ns);
	metric_set(&s->shown_cooling_until_ns, s->cooling.until_ns);
	metric_set(&s->shown_forbidden_until_ns, s->forbidden_until_ns);
	metric_set(&c->shown_cooling_until_ns, c->cooling.until_ns);
	metric_set(&c->shown_rejected_until_ns, c->rejected_until_ns);
}

static void reset(struct fleet_deployment *d, const struct shard *shard)
{
	struct deployment_state *s = state_of(d, shard);
	struct credential_state *c = credential_of(d, shard);

	breaker_reset(&s->breaker);
	s->report.new_samples = s->report.new_failures = 0;
	s->room = (struct rate_room){0};
	s->forbidden_until_ns = 0;
	s->forbidden = 0;
	s->cooling = c->cooling = (struct cooling){0};
	c->rejected_until_ns = 0;
	c->rejections = 0;
	show(d, shard);
}

/* What another node was told never shortens a wait. */
static void hear_cooling(struct cooling *cooling, const struct news *news)
{
	if (!news->of_other_node) {
		*cooling = news->cooling;
		return;
	}
	if (news->until_ns > cooling->stated_until_ns) {
		cooling->stated_until_ns = news->until_ns;
		cooling->overloaded = news->cooling.overloaded;
	}
	if (news->until_ns > cooling->until_ns)
		cooling->until_ns = news->until_ns;
}

static void hear(struct news *news)
{
	struct deployment_state *s = state_of(news->deployment, news->to);
	struct credential_state *c = credential_of(news->deployment, news->to);

	switch (news->kind) {
	case NEWS_OPENED:
		breaker_heard_open(&s->breaker, news->until_ns, news->number, news->by_rate);
		s->report.new_samples = s->report.new_failures = 0;
		break;
	case NEWS_PROBE:
		breaker_heard_probe(&s->breaker, news->until_ns, news->number);
		break;
	case NEWS_CLOSED:
		breaker_heard_closed(&s->breaker, shard_now_ns(news->to));
		break;
	case NEWS_COOLING:
		hear_cooling(&s->cooling, news);
		break;
	case NEWS_ALL_COOLING:
		hear_cooling(&c->cooling, news);
		break;
	case NEWS_REJECTED:
		c->rejected_until_ns = news->until_ns;
		c->probe_ns = news->probe_ns;
		c->rejections = news->number;
		break;
	case NEWS_FORBIDDEN:
		s->forbidden_until_ns = news->until_ns;
		s->forbidden_probe_ns = news->probe_ns;
		s->forbidden = news->number;
		break;
	case NEWS_RESET:
		reset(news->deployment, news->to);
		break;
	}
	show(news->deployment, news->to);
}

static void news_opened(struct letter *message)
{
	struct news *news = container_of(message, struct news, message);

	hear(news);
	free(news);
}

static void post(const struct news *news, uint64_t later_ns, const struct fleet_shard *to, struct shard *from)
{
	struct news *copy = to ? malloc(sizeof(*copy)) : NULL;

	if (!copy)
		return;
	*copy = *news;
	copy->message.open = news_opened;
	copy->to = to->shard;
	copy->until_ns += later_ns;
	shard_post(to->shard, &copy->message, from);
}

void fleet_hear_cooling(struct fleet *fleet, struct fleet_deployment *deployment, enum fleet_fact fact,
	uint64_t until_ns, struct shard *from)
{
	const struct news news = {.deployment = deployment,
		.kind = fact == FLEET_FACT_ALL_COOLING ? NEWS_ALL_COOLING : NEWS_COOLING,
		.of_other_node = true,
		.until_ns = until_ns,
		.cooling.overloaded = fact == FLEET_FACT_OVERLOADED};

	for (unsigned i = 0; i < fleet->shard_count; i++)
		post(&news, 0, atomic_load(&fleet->shards[i]), from);
}

/* A wait that was only guessed is no fact, and stays here. */
static void tell_other_nodes(const struct news *news, const struct fleet_shard *own)
{
	uint64_t now_ns = shard_now_ns(own->shard), for_ns = 0;
	enum fleet_fact fact = FLEET_FACT_OPEN;

	if (news->cooling.stated_until_ns > now_ns) {
		fact = news->kind == NEWS_COOLING ? FLEET_FACT_COOLING : FLEET_FACT_ALL_COOLING;
		if (news->cooling.overloaded)
			fact = FLEET_FACT_OVERLOADED;
		for_ns = news->cooling.stated_until_ns - now_ns;
	} else if (news->kind == NEWS_OPENED) {
		for_ns = news->until_ns - now_ns;
	} else if (news->kind != NEWS_CLOSED && news->kind != NEWS_RESET) {
		return;
	}
	own->listener->tell(own->listener->context, news->deployment->name, fact, for_ns, own->shard);
}

/* To every other shard. What is open is due there a little later, in turn, so that they do not all probe at once. */
static void tell(const struct news *news, struct fleet_shard *own)
{
	for (unsigned n = 1; n < own->shard_count; n++) {
		unsigned index = (own->shard->index + n) % own->shard_count;

		post(news, news->kind == NEWS_OPENED ? n * PROBE_TURN_NS : 0, atomic_load(&own->peers[index]),
			own->shard);
	}
	if (own->listener)
		tell_other_nodes(news, own);
}

static void tell_breaker(
	struct fleet_deployment *d, enum breaker_change change, uint64_t probe_until_ns, struct fleet_shard *own)
{
	struct shard *shard = own->shard;
	const struct breaker *b = &state_of(d, shard)->breaker;
	struct news news = {.deployment = d};

	if (change == BREAKER_SAME)
		return;
	if (change == BREAKER_OPENED) {
		news.kind = NEWS_OPENED;
		news.until_ns = b->until_ns;
		news.number = b->doublings;
		news.by_rate = b->by_rate;
	} else if (change == BREAKER_PROBED) {
		news.kind = NEWS_PROBE;
		news.until_ns = probe_until_ns;
		news.number = b->probes_succeeded;
	} else {
		news.kind = NEWS_CLOSED;
	}
	tell(&news, own);
}

static uint64_t doubled_ns(uint64_t first_ns, uint32_t times, uint64_t most_ns)
{
	while (--times > 0 && first_ns < most_ns)
		first_ns *= 2;
	return first_ns < most_ns ? first_ns : most_ns;
}

/* Why a credential is out of use: it was rejected (NEWS_REJECTED), or may not use one model (NEWS_FORBIDDEN). */
struct exclusion {
	uint64_t *until_ns, *probe_ns;
	uint32_t *times; /* in a row */
};

static struct exclusion exclusion_of(struct fleet_deployment *d, enum news_kind kind, const struct shard *shard)
{
	struct credential_state *c = credential_of(d, shard);
	struct deployment_state *s = state_of(d, shard);

	if (kind == NEWS_REJECTED)
		return (struct exclusion){&c->rejected_until_ns, &c->probe_ns, &c->rejections};
	return (struct exclusion){&s->forbidden_until_ns, &s->forbidden_probe_ns, &s->forbidden};
}

static void tell_exclusion(struct fleet_deployment *d, enum news_kind kind, struct fleet_shard *own)
{
	const struct exclusion out = exclusion_of(d, kind, own->shard);
	const struct news news = {
		.deployment = d, .kind = kind, .until_ns = *out.until_ns, .probe_ns = *out.probe_ns, .number = *out.times};

	tell(&news, own);
}

static uint64_t probe_wait_ns(uint32_t times)
{
	return doubled_ns(CREDENTIAL_PROBE_FIRST_NS, times ? times : 1, CREDENTIAL_PROBE_MAX_NS);
}

enum probe_event { PROBE_BEGUN, PROBE_ABANDONED, PROBE_ACCEPTED };

/* While a probe is under way the next one waits. One that learnt nothing makes room for the next at once. */
static void note_probe(struct fleet_deployment *d, enum probe_event event, struct fleet_shard *own)
{
	uint64_t now_ns = shard_now_ns(own->shard);

	for (enum news_kind kind = NEWS_REJECTED; kind <= NEWS_FORBIDDEN; kind++) {
		const struct exclusion out = exclusion_of(d, kind, own->shard);

		if (*out.until_ns <= now_ns)
			continue;
		*out.probe_ns = now_ns + (event == PROBE_BEGUN ? probe_wait_ns(*out.times) : 0);
		if (event == PROBE_ACCEPTED)
			*out.until_ns = 0;
		tell_exclusion(d, kind, own);
	}
}

void fleet_call_accepted(struct fleet_call *call, struct fleet_shard *own)
{
	call->probes_credential = false;
	note_probe(call->deployment, PROBE_ACCEPTED, own);
	show(call->deployment, own->shard);
}

/* Exact over all shards: who would pass the bound takes its count back. */
static bool take_place(struct fleet_provider *provider, uint32_t calls_max)
{
	if (atomic_fetch_add_explicit(&provider->in_flight, 1, memory_order_relaxed) < calls_max)
		return true;
	atomic_fetch_sub_explicit(&provider->in_flight, 1, memory_order_relaxed);
	return false;
}

bool fleet_call_begin(struct fleet_call *call, const struct fleet_view *view, const struct fleet_option *option,
	bool last_resort, uint64_t tokens, struct fleet_shard *own, bool *full)
{
	struct shard *shard = own->shard;
	struct fleet_deployment *d = option->of;
	struct deployment_state *s = state_of(d, shard);
	uint64_t now_ns = shard_now_ns(shard);
	bool allowed = breaker_allows(&s->breaker, now_ns);

	*full = false;
	if (!allowed && !last_resort)
		return false;
	*full = option->calls_max && !take_place(d->provider, fleet_calls_max(option));
	if (*full)
		return false;
	*call = (struct fleet_call){.deployment = d,
		.view = view,
		.pool_max = option->filled_first ? option->calls_max : 0,
		.counted = option->calls_max > 0};
	call->probe = allowed && breaker_begin(&s->breaker);
	if (call->probe)
		tell_breaker(d, BREAKER_PROBED, now_ns + PROBE_MAX_NS, own);
	if (last_resort && fleet_is_rejected(d, shard->index, now_ns)) {
		call->probes_credential = true;
		note_probe(d, PROBE_BEGUN, own);
	}
	rate_room_use(&s->room, tokens, now_ns);
	s->in_flight++;
	metric_add(&s->attempts, 1);
	show(d, shard);
	return true;
}

/* What a second saw goes into one step of the limit; of shards that come at once one does it. */
static void step_pool(struct fleet_provider *provider, uint32_t most, uint64_t now_ns)
{
	struct fleet_pool *pool = &provider->pool;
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
	atomic_store_explicit(&pool->step_at_ns, now_ns + NS_OF_S, memory_order_relaxed);
	atomic_store_explicit(&pool->stepping, false, memory_order_release);
}

/* A step that comes between time and count misjudges one answer of its second, no more. */
static void learn_pool(const struct fleet_call *call, const struct fleet_end *end, uint64_t now_ns)
{
	struct fleet_provider *provider = call->deployment->provider;
	struct fleet_pool *pool = &provider->pool;

	if (end->outcome == FLEET_SERVED) {
		atomic_fetch_add_explicit(&pool->took_ns[end->kind], end->took_ns, memory_order_relaxed);
		atomic_fetch_add_explicit(&pool->count[end->kind], 1, memory_order_relaxed);
	}
	if (now_ns >= atomic_load_explicit(&pool->step_at_ns, memory_order_relaxed))
		step_pool(provider, call->pool_max, now_ns);
}

static enum fleet_change cool(
	struct fleet_deployment *d, enum news_kind kind, const struct fleet_end *end, struct fleet_shard *own)
{
	struct shard *shard = own->shard;
	struct cooling *cooling =
		kind == NEWS_COOLING ? &state_of(d, shard)->cooling : &credential_of(d, shard)->cooling;
	uint64_t now_ns = shard_now_ns(shard), wait_ns = end->wait_ns;

	/* Calls that were under way together share one cooldown, and of two stated times the later one holds. */
	if (wait_ns ? now_ns + wait_ns <= cooling->stated_until_ns : now_ns < cooling->until_ns)
		return FLEET_SAME;
	if (wait_ns) {
		cooling->stated_until_ns = now_ns + wait_ns;
	} else {
		wait_ns = doubled_ns(COOLING_FIRST_NS, ++cooling->guesses, COOLING_MAX_NS);
		wait_ns += rand_below(&shard->rand, wait_ns / 10 + 1);
	}
	cooling->until_ns = now_ns + wait_ns;
	cooling->overloaded = end->overloaded;
	tell(&(struct news){.deployment = d, .kind = kind, .cooling = *cooling}, own);
	return FLEET_COOLING;
}

/* The time a credential is left out doubles like a breaker's. Calls that were under way together count once. */
static enum fleet_change leave_out(const struct fleet_call *call, enum news_kind kind, struct fleet_shard *own)
{
	const struct exclusion out = exclusion_of(call->deployment, kind, own->shard);
	uint64_t open_ns = call->view->rules.open_ns, now_ns = shard_now_ns(own->shard);

	if (*out.until_ns > now_ns && !call->probes_credential)
		return FLEET_SAME;
	++*out.times;
	*out.until_ns = now_ns + doubled_ns(open_ns, *out.times, MAX(open_ns, BREAKER_OPEN_MAX_NS));
	*out.probe_ns = now_ns + probe_wait_ns(*out.times);
	tell_exclusion(call->deployment, kind, own);
	return FLEET_CREDENTIAL_OUT;
}

static void end_probe(struct fleet_call *call, enum fleet_outcome outcome, struct fleet_shard *own)
{
	if (outcome == FLEET_SERVED || outcome == FLEET_ANSWERED)
		fleet_call_accepted(call, own);
	else if (outcome == FLEET_ABANDONED || outcome == FLEET_OUTRUN)
		note_probe(call->deployment, PROBE_ABANDONED, own);
}

static void forgive(struct fleet_deployment *d, const struct shard *shard)
{
	state_of(d, shard)->forbidden = 0;
	state_of(d, shard)->cooling.guesses = 0;
	credential_of(d, shard)->cooling.guesses = 0;
	credential_of(d, shard)->rejections = 0;
}

static bool succeeded_lately(const struct fleet_call *call, uint64_t now_ns)
{
	for (unsigned i = 0; i < call->view->shard_count; i++) {
		uint64_t success_ns = metric_get(&call->deployment->states[i].shown_success_ns);

		if (success_ns && success_ns + SUCCESS_COUNTS_NS > now_ns)
			return true;
	}
	return false;
}

/* Other nodes never open a breaker here. They make one fault enough. */
static enum breaker_change judge_fault(
	struct deployment_state *s, const struct fleet_call *call, struct breaker_rules rules, struct shard *shard)
{
	if (atomic_load(&call->deployment->open_at_peers) && !succeeded_lately(call, shard_now_ns(shard)))
		rules.consecutive_failures = 1;
	return breaker_failure(&s->breaker, &rules, call->probe, &shard->rand, shard_now_ns(shard));
}

/* What the outcome means for the breaker. */
static enum breaker_change judge(
	struct deployment_state *s, const struct fleet_call *call, const struct fleet_end *end, struct shard *shard)
{
	bool owned = call->deployment->owner == shard->index;
	const struct breaker_rules *rules = owned ? &call->view->rules : &call->view->rules_apart;
	struct peak_ewma *ewma = &s->ewma[end->kind][hedge_class(end->tokens)];
	uint64_t now_ns = shard_now_ns(shard);

	switch (end->outcome) {
	case FLEET_SERVED:
		metric_set(&s->shown_success_ns, now_ns);
		peak_ewma_add(ewma, end->took_ns, now_ns);
		return breaker_success(&s->breaker, rules, call->probe, now_ns);
	case FLEET_OUTRUN:
		if (end->took_ns > ewma->value_ns)
			peak_ewma_add(ewma, end->took_ns, now_ns);
		return breaker_abandon(&s->breaker, call->probe, now_ns);
	case FLEET_ANSWERED:
		return breaker_success(&s->breaker, rules, call->probe, now_ns);
	case FLEET_FAULT:
		peak_ewma_add_failure(ewma, end->took_ns, now_ns);
		metric_add(&s->failures, 1);
		return judge_fault(s, call, *rules, shard);
	case FLEET_ABANDONED:
	case FLEET_THROTTLED:
	case FLEET_ALL_THROTTLED:
	case FLEET_REJECTED:
	case FLEET_FORBIDDEN:
		break;
	}
	return breaker_abandon(&s->breaker, call->probe, now_ns);
}

enum fleet_change fleet_call_end(struct fleet_call *call, const struct fleet_end *end, struct fleet_shard *own)
{
	struct shard *shard = own->shard;
	struct fleet_deployment *d = call->deployment;
	struct deployment_state *s = state_of(d, shard);
	enum fleet_change result = FLEET_SAME;
	enum breaker_change change;

	s->in_flight--;
	if (call->pool_max)
		learn_pool(call, end, shard_now_ns(shard));
	if (call->counted)
		atomic_fetch_sub_explicit(&d->provider->in_flight, 1, memory_order_relaxed);
	if (end->outcome == FLEET_SERVED || end->outcome == FLEET_ANSWERED || end->outcome == FLEET_FAULT)
		fleet_report_outcome(d, end->outcome == FLEET_FAULT, own);
	if (end->outcome == FLEET_SERVED || end->outcome == FLEET_OUTRUN)
		hedge_times_add(&s->times[end->kind][hedge_class(end->tokens)], end->took_ns);
	change = judge(s, call, end, shard);
	tell_breaker(d, change, shard_now_ns(shard), own);
	if (change == BREAKER_OPENED) {
		metric_add(&s->openings, 1);
		result = FLEET_BREAKER_OPENED;
	} else if (change == BREAKER_RECOVERED) {
		result = FLEET_BREAKER_CLOSED;
	}
	if (call->probes_credential)
		end_probe(call, end->outcome, own);
	if (end->outcome == FLEET_SERVED)
		forgive(d, shard);
	else if (end->outcome == FLEET_THROTTLED)
		result = cool(d, NEWS_COOLING, end, own);
	else if (end->outcome == FLEET_ALL_THROTTLED)
		result = cool(d, NEWS_ALL_COOLING, end, own);
	else if (end->outcome == FLEET_REJECTED)
		result = leave_out(call, NEWS_REJECTED, own);
	else if (end->outcome == FLEET_FORBIDDEN)
		result = leave_out(call, NEWS_FORBIDDEN, own);
	show(d, shard);
	*call = (struct fleet_call){0};
	return result;
}

void fleet_hear_outcomes(const struct fleet_report *report)
{
	struct shard *shard = report->owner->shard;
	const struct breaker_rules *rules = &report->owner->view->rules;
	struct fleet_deployment *d = report->deployment;
	struct deployment_state *s = state_of(d, shard);
	enum breaker_change change = breaker_heard_outcomes(
		&s->breaker, rules, report->samples, report->failures, &shard->rand, shard_now_ns(shard));

	if (change == BREAKER_OPENED)
		metric_add(&s->openings, 1);
	tell_breaker(d, change, shard_now_ns(shard), report->owner);
	show(d, shard);
}

void fleet_reset(struct fleet_deployment *deployment, struct fleet_shard *own)
{
	struct shard *shard = own->shard;
	struct news news = {.deployment = deployment, .kind = NEWS_RESET};

	reset(deployment, shard);
	tell(&news, own);
}
