/* The decision over all scopes of a request, and what comes back of it: see meter.h. */
#include "route/metering/limits/meter.h"

#include <assert.h>
#include <sys/param.h>

/* A slot in flight comes free at a time that nobody knows: try again in a second. */
#define CONCURRENCY_RETRY_NS NS_PER_S

#define KIND_ROW(kind, name, unit, counts, span, window_ns)                                                            \
	{#name, unit, counts, span, window_ns, offsetof(struct limit_settings, name),                                  \
		offsetof(struct limit_meter, name)},
const struct limit_kind_row limit_kinds[LIMIT_KINDS] = {LIMIT_KIND_TABLE(KIND_ROW)};

/* Unrolled, so that each row's values are constants on the hot path. */
#define FOR_EACH_KIND(kind) _Pragma("GCC unroll 16") for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++)

/* One limit of one scope, with what is needed to decide on it. */
struct line {
	enum limit_kind kind;
	bool counts_tokens;
	uint64_t limit, length_ns;
	enum limit_span span; /* says which of the next three is set */
	struct limit_window *window;
	struct limit_day *day;
	uint64_t *in_flight;
	struct limit_pace *pace; /* decides instead of the window, when the scope is smooth */
	bool is_of_user;
};

static void *member_of(struct limit_meter *meter, enum limit_kind kind)
{
	return (char *)meter + limit_kinds[kind].meter_at;
}

void limit_meter_init(struct limit_meter *meter)
{
	memset(meter, 0, sizeof(*meter));
	FOR_EACH_KIND (kind) {
		struct limit_sliding *sliding = member_of(meter, kind);

		if (limit_kinds[kind].span == LIMIT_SLIDING)
			limit_window_init(&sliding->window, limit_kinds[kind].window_ns);
	}
}

void limit_meter_set_lease(struct limit_meter *meter, uint64_t lease_ns)
{
	FOR_EACH_KIND (kind) {
		struct limit_sliding *sliding = member_of(meter, kind);

		if (limit_kinds[kind].span == LIMIT_SLIDING)
			sliding->window.counted_ns = sliding->window.length_ns + lease_ns;
	}
}

/* The line of a kind; its limit is 0 when the scope has none. */
static inline struct line line_of(const struct limit_scope *scope, enum limit_kind kind)
{
	const struct limit_kind_row *row = &limit_kinds[kind];
	struct line line = {.kind = kind,
		.counts_tokens = row->counts == LIMIT_TOKENS,
		.limit = limit_setting(&scope->limits, kind),
		.length_ns = row->window_ns,
		.span = row->span,
		.is_of_user = scope->place == LIMIT_USER};
	struct limit_sliding *sliding;

	switch (row->span) {
	case LIMIT_SLIDING:
		sliding = member_of(scope->meter, kind);
		line.window = &sliding->window;
		line.pace = scope->limits.smooth ? &sliding->pace : NULL;
		break;
	case LIMIT_DAILY:
		line.day = member_of(scope->meter, kind);
		break;
	case LIMIT_AT_ONCE:
		line.in_flight = member_of(scope->meter, kind);
		break;
	}
	return line;
}

/*
 * A user has one pace, but each of their teams may give them another limit. So the pace is never further ahead than
 * this limit can have put it: by all that the window holds, and for requests by no more than may come at once.
 */
static inline void bound_pace(const struct line *line, uint64_t now_ns)
{
	uint64_t ahead_ns = limit_pace_cost_ns(line->length_ns, line->limit, line->window->used);
	uint64_t at_once_ns =
		MAX(line->length_ns / LIMIT_WINDOW_SLOTS, limit_pace_cost_ns(line->length_ns, line->limit, 1));

	if (!line->counts_tokens)
		ahead_ns = MIN(ahead_ns, at_once_ns);
	line->pace->busy_until_ns = MIN(line->pace->busy_until_ns, now_ns + ahead_ns);
}

static inline void advance(const struct line *line, const struct limit_time *time)
{
	if (line->span == LIMIT_DAILY)
		limit_day_advance(line->day, time->wall_ns);
	else if (line->span == LIMIT_SLIDING)
		limit_window_advance(line->window, time->now_ns);
	if (line->pace && line->is_of_user)
		bound_pace(line, time->now_ns);
}

static uint64_t less(uint64_t limit, uint64_t used)
{
	return used < limit ? limit - used : 0;
}

/*
 * A call under a higher limit shortens a user's pace, so the window has to hold the lower one. The slack is what a
 * steady pace can put into a window, which counts a few slots more than its length.
 */
static inline uint64_t paced_window_fits_ns(const struct line *line, uint64_t now_ns)
{
	uint64_t most = line->limit * LIMIT_SLOTS / LIMIT_WINDOW_SLOTS;

	return line->is_of_user ? limit_window_fits_ns(line->window, now_ns, most, 0) : now_ns;
}

static inline uint64_t left(const struct line *line, const struct limit_time *time)
{
	if (line->pace && paced_window_fits_ns(line, time->now_ns) <= time->now_ns)
		return limit_pace_left(line->pace, time->now_ns, line->length_ns, line->limit);
	if (line->span == LIMIT_DAILY)
		return less(line->limit, line->day->used);
	if (line->span == LIMIT_AT_ONCE)
		return less(line->limit, *line->in_flight);
	return less(line->limit, line->window->used);
}

static inline uint64_t fits_ns(const struct line *line, const struct limit_time *time, uint64_t amount)
{
	if (line->pace)
		return MAX(limit_pace_fits_ns(line->pace, time->now_ns, line->length_ns, line->limit, amount),
			paced_window_fits_ns(line, time->now_ns));
	if (line->span == LIMIT_SLIDING)
		return limit_window_fits_ns(line->window, time->now_ns, line->limit, amount);
	if (left(line, time) >= amount)
		return time->now_ns;
	return time->now_ns + (line->span == LIMIT_DAILY ? limit_day_left_ns(time->wall_ns) : CONCURRENCY_RETRY_NS);
}

static inline uint64_t free_ns(const struct line *line, const struct limit_time *time)
{
	if (line->span == LIMIT_DAILY)
		return time->now_ns + limit_day_left_ns(time->wall_ns);
	if (line->pace)
		return line->pace->busy_until_ns > time->now_ns ? line->pace->busy_until_ns : time->now_ns;
	return limit_window_free_ns(line->window, time->now_ns);
}

static inline void debit(const struct line *line, uint64_t now_ns, uint64_t amount)
{
	if (line->pace)
		limit_pace_debit(line->pace, now_ns, limit_pace_cost_ns(line->length_ns, line->limit, amount));
	if (line->span == LIMIT_SLIDING)
		limit_window_debit(line->window, now_ns, amount); /* also behind a pace: a reload may end it */
	else if (line->span == LIMIT_DAILY)
		line->day->used += amount;
	else
		*line->in_flight += amount;
}

static uint64_t amount_of(const struct line *line, uint64_t requests, uint64_t tokens)
{
	return line->counts_tokens ? tokens : requests;
}

/* Of the limits that refuse, the one that refuses longest tells when it is worth trying again. */
static inline void judge(const struct limit_scope *scope, const struct line *line, const struct limit_time *time,
	uint64_t tokens, struct limit_answer *answer)
{
	uint64_t fits = fits_ns(line, time, amount_of(line, 1, tokens));

	if (fits <= time->now_ns || (!answer->admitted && fits <= answer->fits_ns))
		return;
	answer->admitted = false;
	answer->kind = line->kind;
	answer->place = scope->place;
	answer->limit = line->limit;
	answer->fits_ns = fits;
}

/* Of two limits with as much left, the one that is free later. */
static inline void look(const struct line *line, const struct limit_time *time, struct limit_answer *answer)
{
	struct limit_view *view = line->counts_tokens ? &answer->tokens : &answer->requests;
	struct limit_view own = {line->limit, left(line, time), free_ns(line, time)};

	if (!view->limit || own.remaining < view->remaining ||
		(own.remaining == view->remaining && own.reset_ns > view->reset_ns))
		*view = own;
}

/* What every scope can spare beyond the request itself, which is debited by now. */
static void size_lease(const struct limit_scope *scopes, unsigned count, unsigned shards, const struct limit_time *time,
	const struct limit_ask *ask, struct limit_answer *answer)
{
	uint64_t requests = ask->lease, tokens = UINT64_MAX, part = 4 * (uint64_t)shards;

	if (requests > LIMIT_LEASE_REQUESTS_MAX)
		requests = LIMIT_LEASE_REQUESTS_MAX;
	for (unsigned i = 0; i < count; i++) {
		if (scopes[i].limits.smooth || scopes[i].limits.concurrency)
			return;
		FOR_EACH_KIND (kind) {
			struct line line = line_of(&scopes[i], kind);
			uint64_t share = line.limit ? left(&line, time) / part : UINT64_MAX;

			if (line.counts_tokens)
				tokens = share < tokens ? share : tokens;
			else
				requests = share < requests ? share : requests;
		}
	}
	if (tokens != UINT64_MAX && ask->tokens && tokens / ask->tokens < requests)
		requests = tokens / ask->tokens;
	answer->lease_requests = (uint32_t)requests;
	answer->lease_tokens = requests * ask->tokens;
}

static void debit_all(const struct limit_scope *scopes, unsigned count, const struct limit_time *time,
	uint64_t requests, uint64_t tokens, bool begins)
{
	for (unsigned i = 0; i < count; i++) {
		FOR_EACH_KIND (kind) {
			struct line line = line_of(&scopes[i], kind);
			uint64_t amount = amount_of(&line, requests, tokens);

			if (line.limit && amount && (begins || line.span != LIMIT_AT_ONCE))
				debit(&line, time->now_ns, amount);
		}
	}
}

static void look_at_all(
	const struct limit_scope *scopes, unsigned count, const struct limit_time *time, struct limit_answer *answer)
{
	for (unsigned i = 0; i < count; i++) {
		FOR_EACH_KIND (kind) {
			struct line line = line_of(&scopes[i], kind);

			if (line.limit && line.span != LIMIT_AT_ONCE)
				look(&line, time, answer);
		}
	}
}

static uint64_t lease_until_ns(const struct limit_time *time)
{
	uint64_t day_ns = limit_day_left_ns(time->wall_ns), life_ns = LIMIT_LEASE_NS / 4 * 3;

	/* Not into another day, and a shard whose turn takes long sees late that it is over: a quarter is left for
	 * that. */
	return time->now_ns + (day_ns < life_ns ? day_ns : life_ns);
}

void limit_decide(const struct limit_scope *scopes, unsigned count, unsigned shards, const struct limit_time *time,
	const struct limit_ask *ask, struct limit_answer *answer)
{
	*answer = (struct limit_answer){.admitted = true, .fits_ns = time->now_ns, .debited_ns = time->now_ns};
	for (unsigned i = 0; i < count; i++) {
		FOR_EACH_KIND (kind) {
			struct line line = line_of(&scopes[i], kind);

			if (!line.limit)
				continue;
			advance(&line, time);
			judge(&scopes[i], &line, time, ask->tokens, answer);
		}
	}
	if (answer->admitted) {
		answer->day = time->wall_ns / LIMIT_DAY_NS;
		debit_all(scopes, count, time, 1, ask->tokens, true);
		if (ask->lease)
			size_lease(scopes, count, shards, time, ask, answer);
	}
	look_at_all(scopes, count, time, answer);
	if (!answer->lease_requests)
		return;
	/* The asker sees what it holds as left: only what others hold is missing in its headers. */
	answer->lease_until_ns = lease_until_ns(time);
	debit_all(scopes, count, time, answer->lease_requests, answer->lease_tokens, false);
}

void limit_debit(const struct limit_scope *scopes, unsigned count, const struct limit_time *time, uint64_t requests,
	uint64_t tokens, uint64_t in_flight)
{
	for (unsigned i = 0; i < count; i++) {
		for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++) {
			struct line line = line_of(&scopes[i], kind);

			if (!line.limit)
				continue;
			advance(&line, time);
			debit(&line, time->now_ns,
				line.span == LIMIT_AT_ONCE ? in_flight : amount_of(&line, requests, tokens));
		}
	}
}

void limit_look(
	const struct limit_scope *scopes, unsigned count, const struct limit_time *time, struct limit_answer *answer)
{
	limit_debit(scopes, count, time, 0, 0, 0); /* which brings the windows up to date */
	look_at_all(scopes, count, time, answer);
}

static inline void credit(const struct line *line, const struct limit_return *back)
{
	uint64_t amount = line->counts_tokens ? back->tokens : back->requests;

	if (!amount)
		return;
	if (line->pace)
		limit_pace_credit(line->pace, limit_pace_cost_ns(line->length_ns, line->limit, amount));
	if (line->span == LIMIT_SLIDING)
		limit_window_credit(line->window, back->debited_ns, amount);
	else
		limit_day_credit(line->day, back->day, amount);
}

void limit_give_back(const struct limit_scope *scopes, unsigned count, const struct limit_time *time,
	const struct limit_return *back)
{
	for (unsigned i = 0; i < count; i++) {
		FOR_EACH_KIND (kind) {
			struct line line = line_of(&scopes[i], kind);

			if (!line.limit)
				continue;
			advance(&line, time);
			if (line.span != LIMIT_AT_ONCE)
				credit(&line, back);
			else if (back->ended && *line.in_flight)
				(*line.in_flight)--;
			if (line.counts_tokens && back->excess_tokens)
				debit(&line, time->now_ns, back->excess_tokens);
		}
	}
}

bool limit_settings_any(const struct limit_settings *limits)
{
	for (enum limit_kind kind = 0; limits && kind < LIMIT_KINDS; kind++)
		if (limit_setting(limits, kind))
			return true;
	return false;
}

uint64_t limit_settings_tokens(const struct limit_settings *limits)
{
	uint64_t least = 0;

	FOR_EACH_KIND (kind) {
		uint64_t limit = limit_setting(limits, kind);

		if (limit_kinds[kind].counts == LIMIT_TOKENS && limit && (!least || limit < least))
			least = limit;
	}
	return least;
}
