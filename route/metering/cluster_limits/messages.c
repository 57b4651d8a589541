/* See messages.h. Readers skip what follows the fields that they know, so a later version may append more. */
#include "route/metering/cluster_limits/messages.h"

#include "route/metering/limits/merge.h"

#include <assert.h>

enum { SLOTS_PER_BUCKET = 4, BUCKETS = LIMIT_SLOTS / SLOTS_PER_BUCKET, NAME_LENGTH_BYTES = 2 };

#define AMOUNT_BOUND (UINT64_C(1) << 48) /* so that no sum overflows */
#define DURATION_BOUND_US (2 * LIMIT_DAY_NS / NS_PER_US)

static_assert(LIMIT_KINDS == 5, "a new kind goes behind the other fields of an ask and of a meter");

static uint64_t unpack_below(struct unpacker *in, uint64_t bound)
{
	uint64_t number = unpack_varint(in);

	in->bad |= number >= bound;
	return in->bad ? 0 : number;
}

static void pack_below(struct packer *out, uint64_t number, uint64_t bound)
{
	pack_varint(out, number < bound ? number : bound - 1);
}

/* Only hours and days are restored from a store, so only their scopes need names. */
static struct slice name_to_send(const struct packer *out, const struct quota_scope *scope)
{
	bool fits = NAME_LENGTH_BYTES + scope->name.size + QUOTA_SCOPES_MAX <= (size_t)(out->end - out->at);

	return (scope->limits.rph || scope->limits.rpd) && fits ? scope->name : SLICE("");
}

void quota_code_ask(struct codec codec, struct quota_ask *ask)
{
	CODE(codec, u64, ask->workspace);
	CODE(codec, below, ask->tokens, AMOUNT_BOUND);
	CODE(codec, below, ask->lease_requests, UINT32_MAX);
	CODE(codec, below, ask->holders, UINT16_MAX);
	CODE(codec, below, ask->scope_count, QUOTA_SCOPES_MAX + 1);
	for (struct quota_scope *scope = ask->scopes; scope < ask->scopes + ask->scope_count; scope++) {
		CODE(codec, u64, scope->id);
		CODE(codec, below, scope->place, LIMIT_PLACES);
		CODE(codec, below, scope->limits.smooth, 2);
		for (enum limit_kind kind = 0; kind < LIMIT_KINDS; kind++)
			CODE(codec, below, *limit_setting_at(&scope->limits, kind), AMOUNT_BOUND);
	}
	for (struct quota_scope *scope = ask->scopes; scope < ask->scopes + ask->scope_count; scope++) {
		if (codec.in)
			scope->name = unpack_string(codec.in);
		else
			pack_string(codec.out, name_to_send(codec.out, scope));
	}
	codec_require(codec, !ask->lease_requests || ask->holders);
}

static void pack_time(struct packer *out, uint64_t at_ns, uint64_t now_ns)
{
	pack_below(out, at_ns > now_ns ? (at_ns - now_ns) / NS_PER_US : 0, DURATION_BOUND_US + 1);
}

static uint64_t unpack_time(struct unpacker *in, uint64_t now_ns)
{
	return now_ns + unpack_below(in, DURATION_BOUND_US + 1) * NS_PER_US;
}

static void code_view(struct codec codec, struct limit_view *view, uint64_t now_ns)
{
	CODE(codec, varint, view->limit);
	CODE(codec, varint, view->remaining);
	CODE(codec, time, view->reset_ns, now_ns);
}

static void code_amount(struct codec codec, struct quota_amount *amount)
{
	CODE(codec, below, amount->requests, AMOUNT_BOUND);
	CODE(codec, below, amount->tokens, AMOUNT_BOUND);
	CODE(codec, below, amount->slots, AMOUNT_BOUND);
}

void quota_code_grant(struct codec codec, struct quota_grant *grant, uint64_t now_ns)
{
	struct limit_answer *answer = &grant->answer;
	bool never_fits = answer->fits_ns == LIMIT_NEVER_NS;

	CODE(codec, below, grant->verdict, QUOTA_VERDICTS);
	CODE(codec, u64, grant->term);
	code_amount(codec, &grant->amount);
	code_view(codec, &answer->requests, now_ns);
	code_view(codec, &answer->tokens, now_ns);
	CODE(codec, below, answer->kind, LIMIT_KINDS);
	CODE(codec, below, answer->place, LIMIT_PLACES);
	CODE(codec, varint, answer->limit);
	CODE(codec, time, answer->fits_ns, now_ns);
	CODE(codec, below, never_fits, 2);
	if (never_fits)
		answer->fits_ns = LIMIT_NEVER_NS;
	codec_require(codec, grant->term && (grant->verdict != QUOTA_GRANTED || grant->amount.requests));
}

void quota_code_use(struct codec codec, struct quota_use *use)
{
	code_amount(codec, &use->unused);
	CODE(codec, below, use->excess_tokens, AMOUNT_BOUND);
}

static void put_window(struct packer *out, struct limit_window *window, uint64_t now_ns)
{
	uint64_t buckets[BUCKETS] = {0};

	limit_window_advance(window, now_ns);
	for (uint64_t number = window->first; number <= window->last; number++) {
		uint64_t whole_slots_ago = number < window->last ? window->last - number - 1 : 0;

		buckets[whole_slots_ago / SLOTS_PER_BUCKET] += window->slots[number % LIMIT_SLOTS];
	}
	for (unsigned i = 0; i < BUCKETS; i++)
		pack_below(out, buckets[i], AMOUNT_BOUND);
}

static void take_window(struct unpacker *in, struct limit_window *window, uint64_t now_ns)
{
	limit_window_advance(window, now_ns);
	for (uint64_t i = 0; i < BUCKETS; i++) {
		uint64_t age_ns = i * SLOTS_PER_BUCKET * (window->length_ns / LIMIT_WINDOW_SLOTS);
		uint64_t amount = unpack_below(in, AMOUNT_BOUND);

		if (amount)
			limit_window_debit(window, now_ns > age_ns ? now_ns - age_ns : 0, amount);
	}
}

static void put_day(struct packer *out, const struct limit_day *day)
{
	pack_varint(out, day->day);
	pack_below(out, day->used, AMOUNT_BOUND);
}

static void take_day(struct unpacker *in, struct limit_day *day, uint64_t wall_ns)
{
	uint64_t number = unpack_varint(in), used = unpack_below(in, AMOUNT_BOUND);

	limit_day_advance(day, wall_ns);
	if (number == day->day)
		day->used += used;
}

void quota_put_meter(struct packer *out, struct limit_meter *meter, const struct limit_time *time)
{
	put_window(out, &meter->rpm.window, time->now_ns);
	put_window(out, &meter->rph.window, time->now_ns);
	put_window(out, &meter->tpm.window, time->now_ns);
	put_day(out, &meter->rpd);
}

void quota_take_meter(struct unpacker *in, struct limit_meter *meter, const struct limit_time *time)
{
	take_window(in, &meter->rpm.window, time->now_ns);
	take_window(in, &meter->rph.window, time->now_ns);
	take_window(in, &meter->tpm.window, time->now_ns);
	take_day(in, &meter->rpd, time->wall_ns);
}

/* Packs a sliding window: its pace, its newest slot's age, and an amount and an age for each `step` slots. */
static void put_sliding(struct packer *out, const struct limit_sliding *sliding, unsigned step, uint64_t now_ns)
{
	const struct limit_window *window = &sliding->window;

	pack_time(out, sliding->pace.busy_until_ns, now_ns);
	pack_varint(out, now_ns % (window->length_ns / LIMIT_WINDOW_SLOTS));
	for (unsigned ago = 0; ago < LIMIT_SLOTS; ago += step) {
		uint64_t amount = 0;

		for (unsigned i = ago; i < ago + step; i++)
			amount += window->slots[(window->last - i) % LIMIT_SLOTS];
		if (!amount)
			continue;
		pack_below(out, amount, AMOUNT_BOUND);
		pack_varint(out, ago);
	}
	pack_below(out, 0, AMOUNT_BOUND);
}

static void take_sliding(struct unpacker *in, struct limit_sliding *sliding, uint64_t now_ns)
{
	uint64_t width_ns = sliding->window.length_ns / LIMIT_WINDOW_SLOTS, newest_ns, amount;

	sliding->pace.busy_until_ns = unpack_time(in, now_ns);
	newest_ns = unpack_below(in, width_ns);
	while ((amount = unpack_below(in, AMOUNT_BOUND))) {
		uint64_t ago = unpack_below(in, LIMIT_SLOTS), age_ns = ago ? newest_ns + (ago - 1) * width_ns + 1 : 0;

		limit_window_debit(&sliding->window, now_ns > age_ns ? now_ns - age_ns : 0, amount);
	}
}

void quota_put_total(struct packer *out, struct limit_meter *meter, const struct limit_time *time)
{
	const struct packer before = *out;

	limit_meter_advance(meter, time);
	for (unsigned step = 1; step <= LIMIT_SLOTS; step *= 2) {
		*out = before;
		put_sliding(out, &meter->rpm, step, time->now_ns);
		put_sliding(out, &meter->rph, step, time->now_ns);
		put_sliding(out, &meter->tpm, step, time->now_ns);
		put_day(out, &meter->rpd);
		if (!out->full)
			return;
	}
}

void quota_take_total(struct unpacker *in, struct limit_meter *meter, const struct limit_time *time)
{
	limit_meter_init(meter);
	limit_meter_set_lease(meter, QUOTA_LEASE_NS);
	limit_meter_advance(meter, time);
	take_sliding(in, &meter->rpm, time->now_ns);
	take_sliding(in, &meter->rph, time->now_ns);
	take_sliding(in, &meter->tpm, time->now_ns);
	take_day(in, &meter->rpd, time->wall_ns);
}
