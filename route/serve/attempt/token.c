/*
 * See token.h. Waiting is rare: it follows a start, a new identity or a 401. So an attempt looks again every few
 * milliseconds, and no message has to find it.
 */
#include "route/serve/attempt/token.h"

#include "core/clock.h"
#include "route/provider_auth/slot.h"
#include "route/serve/attempt/internal.h"

#include <sys/param.h>

#define LOOK_AGAIN_NS (5 * NS_PER_MS)
#define WAIT_MAX_NS (10 * NS_PER_S)

/* The token that the provider has rejected in this call; NULL: none. */
static const struct attempt_token *rejected_before(const struct attempt *attempt)
{
	for (const struct attempt *earlier = attempt->earlier; earlier; earlier = earlier->earlier)
		if (earlier->candidate->credential == attempt->candidate->credential && earlier->token &&
			earlier->token->rejected)
			return earlier->token;
	return NULL;
}

static bool open_token(struct attempt *attempt, timer_expired *again)
{
	attempt->token = arena_zalloc(&attempt->request->arena, sizeof(*attempt->token));
	if (!attempt->token)
		return false;
	attempt->token->attempt = attempt;
	timer_init(&attempt->token->wait, again);
	return true;
}

static bool is_worth_waiting(const struct attempt *attempt, const struct token_slot *slot, uint64_t now_ns)
{
	const struct attempt_token *rejected = rejected_before(attempt);

	if (!token_slot_is_valid(slot, now_ns))
		return !token_slot_is_down(slot, now_ns);
	return rejected && atomic_load(&slot->asked) && rejected->generation == atomic_load(&slot->generation);
}

/* False: the attempt has waited long enough. */
static bool wait_more(struct attempt *attempt, uint64_t now_ns)
{
	struct attempt_token *token = attempt->token;

	if (!token->wait_until_ns)
		token->wait_until_ns =
			now_ns +
			MIN(WAIT_MAX_NS, attempt_time_left_ns(attempt->payload, attempt->candidate->provider) / 2);
	if (now_ns >= token->wait_until_ns)
		return false;
	timer_arm(request_timers(attempt->request), &token->wait, now_ns + LOOK_AGAIN_NS);
	return true;
}

static bool fail_without_token(struct attempt *attempt)
{
	attempt_fail(attempt, FAILURE_CREDENTIAL, SLICE_NONE);
	attempt->failure = failure_no_token;
	attempt->token->excused = true;
	return false;
}

static bool copy_token(struct attempt *attempt, const struct token_slot *slot)
{
	struct attempt_token *token = attempt->token;

	token->wait_until_ns = 0;
	if (!token->credential || token->generation != atomic_load(&slot->generation)) /* batches share a copy */
		token->credential =
			token_slot_read(attempt->candidate->credential, &attempt->request->arena, &token->generation);
	if (!token->credential)
		attempt_fail_memory(attempt);
	return token->credential != NULL;
}

bool token_take(struct attempt *attempt, timer_expired *again)
{
	const struct token_slot *slot = attempt->candidate->credential->slot;
	uint64_t now_ns = request_now_ns(attempt->request);

	if (!attempt->token && !open_token(attempt, again)) {
		attempt_fail_memory(attempt);
		return false;
	}
	if (is_worth_waiting(attempt, slot, now_ns) && wait_more(attempt, now_ns))
		return false;
	return token_slot_is_valid(slot, now_ns) ? copy_token(attempt, slot) : fail_without_token(attempt);
}

/* A call tries one newer token. If there is none, the credential is left out like a fixed key, until there is. */
void token_rejected(struct attempt *attempt)
{
	struct token_slot *slot = attempt->candidate->credential->slot;
	struct attempt_token *token = attempt->token;

	token->rejected = true;
	token->excused = !rejected_before(attempt) &&
			 token_slot_reject(slot, token->generation, attempt->request->worker->shard);
	attempt->failure.try_same_again = token->excused && attempt->options.may_repeat && !attempt->payload->upload;
	if (!token->excused)
		atomic_store(&attempt->candidate->option->of->credential->rejected_token, slot);
}
