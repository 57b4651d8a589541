/* Requests for rights, from their start to their verdict. */
#include "route/metering/escrow/internal.h"

#include <assert.h>

/*
 * A request may wait this long past its deadline for what surely ends soon: this node's start, its disk, a planned move
 * of the home, a takeover, or the work of a lender that keeps answering.
 */
#define GRACE_NS (5 * NS_PER_S)

void escrow_request_start(struct escrow *escrow, struct escrow_request *request)
{
	request->verdict = ESCROW_GRANTED;
	request->refused = 0;
	request->spare = 0;
	if (escrow->phase == ESCROW_SILENT) {
		request->verdict = ESCROW_NOT_HERE;
		request->done(request);
		return;
	}
	for (struct escrow_claim *claim = request->claims; claim < request->claims + request->count; claim++) {
		*claim = (struct escrow_claim){.terms = claim->terms, .amount = claim->amount, .request = request};
		list_init(&claim->link);
	}
	list_append(&escrow->requests, &request->link);
	escrow_wake(escrow);
}

void escrow_refuse(struct escrow_claim *claim, enum escrow_verdict verdict, int64_t spare)
{
	struct escrow_request *request = claim->request;

	list_remove(&claim->link);
	request->verdict = verdict;
	request->refused = (unsigned)(claim - request->claims);
	request->spare = escrow_max(spare, 0);
}

int64_t escrow_stranded_nusd(const struct escrow_claim *claim)
{
	const struct escrow_account *account = claim->account;
	int64_t nusd = 0;

	if (!account || !escrow_is_live(account->escrow, account->workspace->term.holder))
		return 0;
	FOR_EACH_HOLDER (holder, account)
		if (holder != &account->own && !escrow_is_live(account->escrow, holder->node))
			nusd = escrow_add(nusd, escrow_exposure(holder) - escrow_gone(holder));
	return nusd;
}

static void queue(struct escrow *escrow, struct escrow_claim *claim)
{
	struct escrow_account *account = escrow_account_open(escrow, &claim->terms.id, claim->terms.workspace);

	if (!account || claim->amount <= 0 || claim->amount > ESCROW_AMOUNT_MAX ||
		!escrow_attach(account, &claim->terms)) {
		escrow_refuse(claim, ESCROW_ELSEWHERE, 0);
		return;
	}
	claim->account = account;
	account->claim_count++;
	account->used_ns = escrow->now_ns;
	if (claim->request->is_forecast)
		escrow_add_forecast(account, claim->amount);
	else
		list_append(&account->claims, &claim->link);
	escrow_account_wake(account);
}

void escrow_queue_requests(struct escrow *escrow)
{
	list_for_each (request, &escrow->requests, struct escrow_request, link)
		for (unsigned i = 0; i < request->count && !request->claims[i].account; i++)
			queue(escrow, &request->claims[i]);
}

static bool has_grace(const struct escrow *escrow, const struct escrow_claim *claim)
{
	const struct escrow_workspace *workspace = claim->account ? claim->account->workspace : NULL;

	if (!workspace || claim->promised || !escrow->lends ||
		escrow->now_ns - escrow->lends_ns < escrow->settings.wait_ns)
		return true;
	if (escrow_has_voters(escrow) && !escrow_is_cut_off(escrow) && !escrow_is_frozen(claim->account))
		return true; /* the home answers, or the majority replaces it */
	if (escrow->now_ns - claim->account->borrow.progress_ns < escrow->settings.wait_ns)
		return true;
	return escrow->now_ns - workspace->moved_ns < (workspace->term.accepted ? escrow->settings.wait_ns : GRACE_NS);
}

static void time_out(struct escrow_claim *claim)
{
	const struct escrow_account *account = claim->account;

	if (!account)
		escrow_refuse(claim, ESCROW_ELSEWHERE, 0);
	else
		escrow_refuse(claim, account->workspace->term.generation ? ESCROW_ELSEWHERE : ESCROW_HOMELESS,
			escrow_allowed(account) - escrow_own_taken(account));
}

static bool is_decided(const struct escrow *escrow, struct escrow_request *request)
{
	bool covered = true;

	if (request->is_forecast)
		request->verdict = ESCROW_NOTED;
	else if (escrow->phase == ESCROW_SILENT)
		request->verdict = ESCROW_NOT_HERE;
	for (unsigned i = 0; i < request->count && request->verdict == ESCROW_GRANTED; i++) {
		struct escrow_claim *claim = &request->claims[i];

		if (claim->promised && claim->account->durable_charged >= claim->charged)
			continue;
		covered = false;
		if (escrow->now_ns >= request->deadline_ns + (has_grace(escrow, claim) ? GRACE_NS : 0))
			time_out(claim);
	}
	return covered || request->verdict != ESCROW_GRANTED;
}

static void finish(struct escrow *escrow, struct escrow_request *request)
{
	for (struct escrow_claim *claim = request->claims; claim < request->claims + request->count; claim++) {
		assert(request->verdict != ESCROW_GRANTED || claim->promised);
		assert(!claim->account || claim->account->claim_count > 0);
		list_remove(&claim->link);
		if (claim->account)
			claim->account->claim_count--;
		if (claim->promised && request->verdict != ESCROW_GRANTED)
			escrow_end_promise(&claim->terms.meter, claim->amount);
	}
	if (request->verdict == ESCROW_ELSEWHERE || request->verdict == ESCROW_HOMELESS)
		metric_add(&escrow->metrics.refused_elsewhere, 1);
	request->lacks_voters = !escrow_has_voters(escrow);
	list_remove(&request->link);
	request->done(request);
}

void escrow_finish_requests(struct escrow *escrow)
{
	list_for_each_safe (request, &escrow->requests, struct escrow_request, link)
		if (is_decided(escrow, request))
			finish(escrow, request);
}
