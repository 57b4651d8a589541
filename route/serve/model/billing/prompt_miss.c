/*
 * A turn is expected to read what the previous one read or wrote, up to its own length, or the whole previous prompt
 * where the provider caches unasked. A turn is skipped if its usage is an estimate, or adds up several prompts after a
 * web search or a compaction. A node remembers up to 32,768 conversations.
 */
#include "route/serve/model/billing/prompt_miss.h"

#include "route/metering/money/hourly.h"
#include "route/serve/model/billing/cost.h"
#include "route/serve/model/billing/prompt_turn.h"

#include <sys/param.h>

enum { LOST_TOKENS_MIN = 4096, LOST_PARTS = 4 };

/*
 * Whether the usage counts the prompt exactly once. Where the provider went through the prompt several times, its usage
 * is a sum.
 */
static bool usage_is_of_prompt(const struct attempt *served)
{
	const struct usage *usage = &served->usage;

	return usage->present && !usage->estimated && usage->prompt_tokens <= UINT32_MAX && !usage->web_searches &&
	       !served->long_answer && !(served->notes.items && served->notes.items->count > 1);
}

static struct sent_turn turn_of(const struct model_call *call, const struct attempt *served)
{
	const struct usage *usage = &served->usage;
	const uint64_t prompt_tokens = usage_is_of_prompt(served) ? usage->prompt_tokens : 0;
	const uint64_t marked_tokens = MIN(usage->cached_tokens + usage->cache_write_tokens, prompt_tokens);
	struct sent_turn turn = prompt_turn_as_sent(call, served);

	turn.read_tokens = (uint32_t)MIN(usage->cached_tokens, prompt_tokens);
	turn.kept_tokens = (uint32_t)(candidate_caches_unasked(served->candidate) ? prompt_tokens : marked_tokens);
	return turn;
}

/* Returns the tokens that should have been read from the cache, and were not. 0: the turn has not missed. */
static uint64_t lost_tokens(const struct sent_turn *before, const struct sent_turn *now, uint64_t prompt_tokens)
{
	uint64_t due = MIN(
		now->answer_count > before->answer_count ? before->kept_tokens : before->read_tokens, prompt_tokens);
	uint64_t lost = due - MIN(now->read_tokens, due);

	return now->answer_count >= before->answer_count && lost >= LOST_TOKENS_MIN && lost * LOST_PARTS > due ? lost
													       : 0;
}

/*
 * Returns what the lost tokens have cost beyond a cache read. The lost tokens follow those that were read, so they are
 * the first that were written, and the longest kept.
 */
static int64_t loss_nusd(const struct model_call *call, const struct attempt *served, uint64_t lost)
{
	const struct price_settings *price = cost_own_price(served);
	const uint32_t fee_ppm = call_fee_ppm(&call->base);
	struct usage read = served->usage;

	if (hourly_applies(served->candidate->provider, served->candidate->model))
		return 0;
	read.cached_tokens += lost;
	read.cache_write_tokens -= MIN(read.cache_write_tokens, lost);
	read.cache_write_1h_tokens -= (uint32_t)MIN(read.cache_write_1h_tokens, lost);
	read.cache_write_12h_tokens -= (uint32_t)MIN(read.cache_write_12h_tokens, lost);
	return price_charge(price, &served->usage, call->request->received_wall_ns, fee_ppm).total_nusd -
	       price_charge(price, &read, call->request->received_wall_ns, fee_ppm).total_nusd;
}

static enum receipt_miss reason_of(const struct prompt_turn *turn, const struct sent_turn *now)
{
	const struct sent_turn *before = &turn->before;

	if (now->model != before->model)
		return MISS_MODEL_CHANGED;
	if (now->credential != before->credential)
		return MISS_CREDENTIAL_CHANGED;
	if (now->tools != before->tools)
		return MISS_TOOLS_CHANGED;
	if (now->system != before->system)
		return MISS_SYSTEM_CHANGED;
	if (now->answer_count > before->answer_count ? !prompt_turn_continues(&turn->outline, before)
						     : now->answered != before->answered)
		return MISS_MESSAGES_CHANGED;
	if (now->parameters != before->parameters)
		return MISS_PARAMETERS_CHANGED;
	return turn->name.now_s >= before->expires_s ? MISS_EXPIRED : MISS_UNKNOWN;
}

/*
 * Notes a miss of the prompt cache in the receipt, and remembers the turn. A miss is a part of the call's cost, which
 * is 0 if the caller paid or the tokens were free.
 */
void prompt_miss_settle(struct model_call *call, const struct attempt *served)
{
	const struct sent_turn now = turn_of(call, served);
	const uint64_t lost = usage_is_of_prompt(served)
				      ? lost_tokens(&call->body.turn->before, &now, served->usage.prompt_tokens)
				      : 0;
	const int64_t nusd = lost ? loss_nusd(call, served, lost) : 0;

	if (nusd > 0) {
		call->base.receipt.miss = reason_of(call->body.turn, &now);
		call->base.receipt.miss_nusd = MIN(nusd, call->base.charge.cost.total_nusd);
	}
	prompt_turn_remember(&call->body.turn->name, &call->body.turn->outline, &now);
}
