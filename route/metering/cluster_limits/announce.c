/* See announce.h. */
#include "route/metering/cluster_limits/announce.h"

#include "route/metering/limits/merge.h"

#include <sys/param.h>

/* A takeover costs a key its margin for one window, so a day's margin is smaller. */
enum { WINDOW_MARGIN_PART = 16, DAY_MARGIN_PART = 100 };
enum { MARK_BYTES_MAX = 8 + 2 * PACK_VARINT_BYTES_MAX };

#define NO_BOUND UINT64_MAX

static uint64_t part_of(uint64_t limit, unsigned part)
{
	return limit ? limit / part : NO_BOUND;
}

/* A provider enforces the limits of its credentials itself. */
static struct quota_mark margin_of(const struct limit_scope *scope)
{
	const struct limit_settings *limits = &scope->limits;
	uint64_t requests = MIN(part_of(limits->rpm, WINDOW_MARGIN_PART), part_of(limits->rph, WINDOW_MARGIN_PART));

	if (scope->place == LIMIT_CREDENTIAL)
		return (struct quota_mark){NO_BOUND, NO_BOUND};
	return (struct quota_mark){
		MIN(requests, part_of(limits->rpd, DAY_MARGIN_PART)), part_of(limits->tpm, WINDOW_MARGIN_PART)};
}

static struct quota_mark less(struct quota_mark mark, struct quota_mark by)
{
	return (struct quota_mark){
		mark.requests - MIN(by.requests, mark.requests), mark.tokens - MIN(by.tokens, mark.tokens)};
}

static bool covers(struct quota_mark held, struct quota_mark wanted)
{
	return held.requests >= wanted.requests && held.tokens >= wanted.tokens;
}

/* The margin is dated at the takeover, since the old home had stopped by then. */
static void debit_margin(struct home_meter *meter, const struct limit_scope *scope, uint64_t age_ns)
{
	const struct limit_time *now = &meter->node->time;
	const struct limit_time then = {now->now_ns - MIN(age_ns, now->now_ns), now->wall_ns};
	const struct quota_mark margin = margin_of(scope);
	struct limit_scope bound = *scope;

	if (age_ns > now->wall_ns % LIMIT_DAY_NS)
		bound.limits.rpd = 0;
	limit_debit(&bound, 1, &then, margin.requests == NO_BOUND ? 0 : margin.requests,
		margin.tokens == NO_BOUND ? 0 : margin.tokens, 0);
}

void announce_begin(struct home_meter *meter, const struct limit_scope *scope)
{
	struct quota_node *node = meter->node;
	struct limit_meter *total = &meter->total;
	uint64_t age_ns;

	if (meter->announcing || !node->voter_count)
		return;
	meter->announcing = true;
	limit_meter_advance(total, &node->time);
	age_ns = node->host.takeover_age_ns(node->host.context, meter->workspace);
	if (age_ns < LIMIT_DAY_NS)
		debit_margin(meter, scope, age_ns);
	/* What earlier homes granted may be known to this node alone, so it counts against the margin. */
	limit_meter_advance(total, &node->time);
	meter->granted = (struct quota_mark){
		MAX(MAX(total->rpm.window.used, total->rph.window.used), total->rpd.used), total->tpm.window.used};
	meter->announced = (struct quota_mark){0};
}

static void announce(struct home_meter *meter)
{
	struct quota_node *node = meter->node;
	uint8_t memory[QUOTA_MESSAGE_BYTES];
	struct packer out = packer_over(memory, sizeof(memory) - MARK_BYTES_MAX);

	home_meter_put(&out, meter);
	out.end += MARK_BYTES_MAX;
	pack_u64(&out, meter->term);
	pack_varint(&out, meter->granted.requests);
	pack_varint(&out, meter->granted.tokens);
	for (unsigned i = 0; i < node->voter_count; i++)
		if (node->voters[i] != node->id && quota_is_live(node, node->voters[i]))
			quota_send(node, node->voters[i], QUOTA_TRANSFER, &out);
	meter->announced = meter->granted;
	meter->announced_ns = node->time.now_ns;
}

struct quota_mark announce_grant(
	struct home_meter *meter, const struct limit_scope *scope, const struct quota_amount *amount)
{
	const struct quota_mark margin = margin_of(scope), half = {margin.requests / 2, margin.tokens / 2};

	if (!meter->announcing)
		return (struct quota_mark){0};
	meter->granted.requests += amount->requests;
	meter->granted.tokens += amount->tokens;
	if (!covers(meter->announced, less(meter->granted, half)))
		announce(meter);
	return less(meter->granted, margin);
}

bool announce_is_held(struct home_meter *meter, struct quota_mark mark)
{
	const struct quota_node *node = meter->node;
	unsigned holders = 0;

	for (unsigned i = 0; i < node->voter_count; i++) {
		const struct counted *voter = home_meter_counted(meter, node->voters[i]);

		holders += node->voters[i] == node->id || covers(voter ? voter->held : (struct quota_mark){0}, mark);
	}
	if (quota_is_majority(node, holders))
		return true;
	if (node->time.now_ns - meter->announced_ns >= QUOTA_RESEND_NS)
		announce(meter);
	return false;
}

void announce_on_reply(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in)
{
	struct home_meter *meter = trie_get(&node->home_meters, QUOTA_KEY(id));
	struct counted *voter = meter ? home_meter_counted(meter, from) : NULL;
	uint64_t term = unpack_u64(in), requests = unpack_varint(in), tokens = unpack_varint(in);

	if (!voter || in->bad || term != meter->term)
		return;
	voter->held = (struct quota_mark){MAX(voter->held.requests, requests), MAX(voter->held.tokens, tokens)};
	quota_decide_waiting(meter);
}
