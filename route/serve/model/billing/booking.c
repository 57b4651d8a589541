#include "route/serve/model/billing/booking.h"

#include "route/serve/model/billing/billing.h"
#include "route/serve/model/billing/unaccounted.h"
#include "route/serve/model/billing/unfinished.h"

#include <sys/param.h>

static void settled(struct limit_request *part)
{
	request_release(container_of(part, struct rare_limit, request)->call->request);
}

/*
 * Settles the money that `part` holds, and leaves the call's rate limits alone. Nothing waits for the reply: the owner
 * shard reads its messages in order, so it has this one before it is asked for more.
 */
static void settle(struct model_call *call, struct limit_request *part, const struct limit_use *use)
{
	part->ask.tokens = 0;
	part->has_left = true;
	part->leased = false;
	part->settled = settled;
	if (part->admitted && limit_request_settle(part, use) == 0)
		request_hold(call->request);
}

static struct limit_request *copy_reservation(struct model_call *call)
{
	struct limit_request *part = limits_make_rare(&call->base);

	if (part) {
		*part = call->base.limits.key;
		unaccounted_end_stream(call);
	}
	return part;
}

static bool is_all_booked(const struct model_call *call)
{
	const struct charge *earlier = &call->bill.earlier;

	return earlier->cost.total_nusd == call->base.booked.nusd &&
	       earlier->unaccounted_nusd == call->base.booked.unaccounted_nusd &&
	       earlier->free_tokens == call->base.booked.free_tokens;
}

static void book(struct model_call *call, struct limit_request *part)
{
	const struct charge *earlier = &call->bill.earlier;
	struct call_booked *booked = &call->base.booked;
	const struct limit_use use = {.nusd = earlier->cost.total_nusd - booked->nusd,
		.hosted = part->ask.hosted,
		.is_exact = !settings_estimate(call->request->settings),
		.free_tokens = earlier->free_tokens - booked->free_tokens,
		.unaccounted_nusd = earlier->unaccounted_nusd - booked->unaccounted_nusd};

	*booked = (struct call_booked){earlier->cost.total_nusd, earlier->unaccounted_nusd, earlier->free_tokens};
	unfinished_note_now(call); /* first, so that a crash finds the cost in the receipt or in the reservation */
	settle(call, part, &use);
	budget_ask_anew(call);
	if (call->base.run)
		call_run_trim(&call->base);
}

static bool book_and_free(struct model_call *call)
{
	struct limit_request *part = copy_reservation(call);
	struct limit_ask *ask = &call->base.limits.key.ask;

	if (!part)
		return false;
	ask->nusd = call->budget.drawn_nusd = 0;
	ask->allowance = nullptr;
	ask->allowance_tokens = 0;
	book(call, part);
	return true;
}

bool booking_catch_up(struct model_call *call)
{
	struct limit_ask *ask = &call->base.limits.key.ask;
	const struct call_booked *booked = &call->base.booked;
	struct limit_request *part;

	if (is_all_booked(call))
		return true;
	if (ask->allowance) /* free tokens are drawn anew */
		return book_and_free(call);
	part = copy_reservation(call);
	if (!part)
		return false;
	part->ask.nusd = MIN(ask->nusd, add_nusd(call->bill.earlier.cost.total_nusd - booked->nusd,
						call->bill.earlier.unaccounted_nusd - booked->unaccounted_nusd));
	ask->nusd -= part->ask.nusd;
	book(call, part);
	return true;
}

bool booking_move(struct model_call *call, const struct candidate *candidate)
{
	struct limit_request *key = &call->base.limits.key;

	if (!book_and_free(call))
		return false;
	key->subject = price_subject(call, candidate);
	key->ask.hosted = price_is_hosted(call, candidate);
	return true;
}

void booking_leave(struct model_call *call, const struct limit_subject *kept, const struct limit_subject *left)
{
	struct limit_request *part = copy_reservation(call);

	if (!part)
		return;
	part->subject = left;
	part->ask = (struct limit_ask){.nusd = part->ask.nusd, .moment = part->ask.moment};
	settle(call, part, &(struct limit_use){0});
	call->base.limits.key.subject = kept;
}

void booking_swap(struct model_call *call)
{
	struct limit_request *key = &call->base.limits.key;
	struct rival_money *rival = call->bill.rival, other;

	if (!rival)
		return;
	unaccounted_end_stream(call);
	other = *rival;
	rival->held.request = *key;
	rival->output_tokens = call->budget.output_tokens;
	key->subject = other.held.request.subject;
	key->ask = other.held.request.ask;
	call->budget.output_tokens = other.output_tokens;
	call->budget.drawn_nusd = 0;
	call->base.rival_nusd = rival->held.request.ask.nusd;
}

void booking_take_rival(struct model_call *call)
{
	struct rival_money *ended = call->bill.rival;

	if (!ended)
		return;
	booking_swap(call);
	call->bill.rival = nullptr;
	call->base.rival_nusd = 0;
	book(call, &ended->held.request);
}
