/* Between the book and the escrow: what runs on the cluster's thread, and the notices that are sent there. */
#include "route/cluster/lifecycle.h"
#include "route/metering/escrow/holds.h"
#include "route/metering/limits/terms.h"

#include <stdlib.h>

static void name_workspace(struct escrow_terms *terms, const struct workspace_settings *workspace)
{
	terms->workspace = escrow_workspace_hash(slice_of_string(workspace ? workspace->id : ""));
	terms->alert_percent = workspace ? workspace->alert_threshold_percent : 100;
}

static bool find_meter(void *context, const struct escrow_id *id, struct escrow_meter *meter)
{
	static const enum account_kind kinds[ESCROW_KINDS] = {
		ACCOUNT_BUDGET, ACCOUNT_BUDGET, ACCOUNT_BUDGET, ACCOUNT_BALANCE, ACCOUNT_ALLOWANCE};
	struct limit_book *book = context;
	void *memory = limit_accounts_find(&book->accounts, kinds[id->kind], id->name);
	struct escrow_terms terms;

	if (!memory)
		return false;
	limit_terms_find(book, memory, id->kind, id->first_day, &terms);
	*meter = terms.meter;
	return true;
}

static int64_t unreported_nusd(void *book, const struct escrow_id *id)
{
	return totals_unreported_nusd(((struct limit_book *)book)->totals, id);
}

static int64_t inherited_nusd(void *book, const struct escrow_id *id)
{
	return totals_inherited_nusd(((struct limit_book *)book)->totals, id);
}

static void on_unaccounted(void *book, const struct escrow_id *id, uint64_t workspace, int64_t nusd)
{
	budget_states_note_unaccounted(book, limit_workspace_tag_of(workspace),
		&(struct budget_reset){id->name, BUDGET_PART_RELEASES + id->kind, id->first_day, nusd, NULL});
}

static void on_unmetered(void *book, const struct escrow_id *id, int64_t booked_nusd, int64_t lost_nusd)
{
	budget_states_note_elsewhere(book, id->name, (enum budget_window)id->kind,
		(struct budget_elsewhere){id->first_day, booked_nusd, lost_nusd});
}

static int64_t booked_nusd(void *context, struct balance_meter *balance)
{
	const struct limit_book *book = context;
	const struct escrow_share *share = limit_accounts_shares(&book->accounts, balance);

	return share->attached ? add_nusd(balance->used_nusd, share->used_elsewhere) : 0;
}

void limit_show_spend(struct limit_book *book, const struct budget_meter *meter)
{
	struct escrow_terms terms = {.limit = -1};

	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		limit_terms_of_budget(book, meter, window, budget_moment(clock_wall_ns()), &terms);
		escrow_show(escrow_of(book->escrow), &terms.id);
	}
}

/* ---- borrowing for a call ---- */

struct borrowing {
	struct escrow_request request;
	struct limit_rights *rights; /* NULL: a retired process asked */
	struct shard *thread;
	struct timer patience; /* sets the request's deadline, so that the time for which the thread is held up is left
				  out */
	uint64_t wait_ns;      /* what was left of lease_wait_ms when it began */
	struct escrow_claim claims[];
};

static void reply(struct limit_rights *rights, const struct escrow_request *request)
{
	rights->verdict = request->verdict;
	rights->refused = (uint8_t)request->refused;
	rights->spare = request->spare;
	rights->batches_nusd = 0;
	if (request->verdict == ESCROW_EXHAUSTED && request->refused < request->count)
		rights->batches_nusd = escrow_all_holds_nusd(
			escrow_of(rights->owner->book->escrow), &request->claims[request->refused].terms.id);
	if (request->verdict == ESCROW_ELSEWHERE && request->refused < request->count && !rights->is_fallback)
		rights->stranded_nusd = escrow_stranded_nusd(&request->claims[request->refused]);
	if (request->verdict != ESCROW_GRANTED) /* the grant of a lowered claim keeps the reason for lowering it */
		rights->stays_out_of_reach = request->verdict == ESCROW_ELSEWHERE && request->lacks_voters;
	shard_send(rights->owner->shard, &rights->message, limit_rights_answered,
		cluster_thread(rights->owner->book->cluster));
}

static void ask_successor(struct limit_book *book, const struct escrow_request *request)
{
	for (const struct escrow_claim *claim = request->claims; claim < request->claims + request->count; claim++)
		limit_accounts_want(&book->accounts, &(struct account_want){claim->terms.id, claim->terms.workspace,
							     claim->terms.limit, claim->amount});
}

/*
 * Passes the escrow's verdict on to the call that waits for it. What was promised for a retired process stays in the
 * block, where that process can take it.
 */
static void on_verdict(struct escrow_request *request)
{
	struct borrowing *borrowing = container_of(request, struct borrowing, request);
	struct limit_rights *rights = borrowing->rights;

	if (rights) {
		uint64_t now_ns = shard_now_ns(borrowing->thread),
			 until_ns = MAX(borrowing->patience.deadline_ns, now_ns);

		rights->waited_ns += borrowing->wait_ns - MIN(until_ns - now_ns, borrowing->wait_ns);
	}
	timer_disarm(&borrowing->thread->timers, &borrowing->patience);
	if (rights && request->verdict == ESCROW_NOT_HERE)
		ask_successor(rights->owner->book, request);
	if (rights)
		reply(rights, request);
	else if (request->verdict == ESCROW_GRANTED)
		escrow_end_promise(&request->claims[0].terms.meter, request->claims[0].amount);
	free(borrowing);
}

static void lose_patience(struct timer *timer)
{
	struct borrowing *borrowing = container_of(timer, struct borrowing, patience);

	borrowing->request.deadline_ns = shard_now_ns(borrowing->thread);
}

static bool start(
	struct limit_book *book, struct limit_rights *rights, const struct escrow_claim *claims, unsigned count)
{
	struct borrowing *borrowing = malloc(sizeof(*borrowing) + count * sizeof(*claims));
	struct shard *thread = cluster_thread(book->cluster);
	uint64_t wait_ns = cluster_settings(book->cluster)->lease_wait_ms * NS_PER_MS;

	if (!borrowing)
		return false;
	borrowing->rights = rights;
	borrowing->thread = thread;
	borrowing->wait_ns = wait_ns - MIN(rights ? rights->waited_ns : 0, wait_ns);
	timer_init(&borrowing->patience, lose_patience);
	timer_arm(&thread->timers, &borrowing->patience, shard_now_ns(thread) + borrowing->wait_ns);
	borrowing->request = (struct escrow_request){.done = on_verdict,
		.claims = memcpy(borrowing->claims, claims, count * sizeof(*claims)),
		.count = count,
		.deadline_ns = borrowing->wait_ns ? INT64_MAX : shard_now_ns(thread)};
	escrow_request_start(escrow_of(book->escrow), &borrowing->request);
	return true;
}

unsigned limit_rights_named_claims(
	const struct limit_rights *rights, struct escrow_claim claims[static LIMIT_CLAIMS_MAX])
{
	unsigned count = limit_rights_claims(rights, claims);

	for (unsigned i = 0; i < count; i++)
		name_workspace(&claims[i].terms, rights->subject->workspace);
	return count;
}

void limit_rights_borrow(struct letter *message)
{
	struct limit_rights *rights = container_of(message, struct limit_rights, message);
	struct escrow_claim claims[LIMIT_CLAIMS_MAX];
	unsigned count = limit_rights_named_claims(rights, claims);

	assert_on_shard(cluster_thread(rights->owner->book->cluster));
	if (!start(rights->owner->book, rights, claims, count))
		reply(rights, &(struct escrow_request){.verdict = ESCROW_ELSEWHERE});
}

/* Borrows what a retired process has asked for. If this fails, the retired process asks again. */
static void serve_want(void *context, const struct account_want *want)
{
	struct escrow_claim claim = {
		.terms = {.id = want->id, .workspace = want->workspace, .limit = want->limit}, .amount = want->amount};

	if (find_meter(context, &want->id, &claim.terms.meter))
		start(context, NULL, &claim, 1);
}

static void on_tick(void *context)
{
	struct limit_book *book = context;

	limit_accounts_serve_wants(limit_book_accounts(book), serve_want, book);
	book->has_shared_receipts = totals_have_shared_receipts(book->totals);
	book->awaits_owner = escrow_awaits_first_home(escrow_of(book->escrow));
}

/* ---- notices ---- */

struct notice {
	struct letter message;
	struct limit_book *book;
	struct escrow_notice notice;
};

/*
 * Passes a notice about an account on to the escrow. If memory runs out, the escrow learns the same from the account's
 * next call.
 */
static void on_notice(struct letter *message)
{
	struct notice *notice = container_of(message, struct notice, message);

	assert_on_shard(cluster_thread(notice->book->cluster));
	escrow_notify(escrow_of(notice->book->escrow), &notice->notice);
	free(notice);
}

static bool notify(struct limit_book *book, const struct workspace_settings *workspace,
	const struct escrow_notice *content, struct shard *from)
{
	struct notice *notice = malloc(sizeof(*notice));

	if (!notice)
		return false;
	*notice = (struct notice){.message.open = on_notice, .book = book, .notice = *content};
	name_workspace(&notice->notice.terms, workspace);
	shard_post(cluster_thread(book->cluster), &notice->message, from);
	return true;
}

static bool has_taken(const struct escrow_terms *terms)
{
	bool had_idle_sessions = terms->meter.idle && *terms->meter.idle;

	return *terms->meter.used || *terms->meter.reserved || *terms->meter.lost || had_idle_sessions;
}

/*
 * Whether the escrow has to be told of these terms. An account that has taken nothing has no spend to report, and its
 * share's memory stays untouched.
 */
static bool is_news(const struct escrow_terms *terms, bool is_new)
{
	const struct escrow_share *share = terms->meter.share;

	if (!has_taken(terms))
		return false;
	if (share->first_day != terms->id.first_day || !share->attached)
		return terms->limit >= 0;
	return share->limit != terms->limit || (is_new && share->cap > 0);
}

static uint32_t current_day(void)
{
	return (uint32_t)(clock_wall_ns() / LIMIT_DAY_NS);
}

/*
 * Whether the escrow is told of a budget that has no spend yet. A budget without spend matters only for its standing
 * share, and the escrow has room for a limited number.
 */
static bool is_offered(struct limit_book *book, const struct escrow_terms *terms, bool is_new)
{
	if (terms->place == BUDGET_USER)
		return false;
	if (!is_new)
		return true;
	if (terms->limit < 0 || book->offered_count == ESCROW_STANDING_MAX)
		return false;
	book->offered_count++;
	return true;
}

/*
 * Tells the daily totals which of their rows a budget counts. A bound by model has no row of its own, since it counts
 * only the calls that were made under it.
 */
static bool name_row(const struct limit_binding *b, const struct budget_scope *scope)
{
	const struct scope_kind *kind = &scope_kinds[scope->place];
	LOCAL_TEXT(name, NAME_BYTES_MAX);
	struct escrow_terms terms = {0};

	if (scope->meter->match || !b->workspace)
		return true;
	scope_counter_name(kind, b->workspace->id, scope->meter->id, &name);
	limit_terms_of_budget(b->book, scope->meter, BUDGET_DAILY, budget_moment(clock_wall_ns()), &terms);
	return totals_name_budget(b->book->totals, terms.id.name, kind->counter, text_slice(&name));
}

bool limit_report_spend(const struct limit_binding *b, struct budget_meter *meter, unsigned windows)
{
	uint32_t moment = budget_moment(clock_wall_ns());

	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		uint32_t period = budget_period_at(meter, window, moment);
		struct escrow_notice notice = {.only_spend = true, .terms.place = meter->place};

		if (!(windows & 1u << window))
			continue;
		limit_terms_of_budget(b->book, meter, window, moment, &notice.terms);
		notice.terms.scope_id = NULL;
		notice.unused = meter->accounts->of[window][period & 1].period != period || !has_taken(&notice.terms);
		if (!notify(b->book, b->workspace, &notice, NULL))
			return false;
		meter->notified_nusd[window] = -1;
	}
	return true;
}

/*
 * Tells the cluster a user's spend when their watched windows change. It names no limit, since theirs varies by call.
 */
static bool report_user(const struct limit_binding *b, struct limit_entry *user)
{
	unsigned watched = limit_user_watched(user);

	if (watched != user->user.reported && !limit_report_spend(b, user->budget, watched & USER_WINDOWS))
		return false;
	user->user.reported = (uint8_t)watched;
	return true;
}

bool limit_notify_budget(const struct limit_binding *b, const struct budget_scope *scope, bool is_new)
{
	struct limit_entry *user = scope->place == BUDGET_USER && !scope->meter->match
					   ? limit_entry_find(b->book, LIMIT_USER, b->workspace->id, scope->meter->id)
					   : NULL;
	uint32_t moment = budget_moment(clock_wall_ns());

	if (is_new && !name_row(b, scope))
		return false;
	if (scope->place == BUDGET_USER && scope->meter->match) /* its limits vary by call too */
		return !is_new || limit_report_spend(b, scope->meter, user_windows_of(scope->limits_nusd));
	if (user && limit_user_watched(user) & USER_VARIES)
		return report_user(b, user);
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		uint32_t period = budget_period_at(scope->meter, window, moment);
		const struct budget_account *account = &scope->meter->accounts->of[window][period & 1];
		struct escrow_notice notice = {.terms = {.limit = scope->limits_nusd[window], .place = scope->place}};

		if (!is_new && scope->meter->notified_nusd[window] == notice.terms.limit)
			continue;
		notice.told = is_new ? account->told : 0;
		limit_terms_of_budget(b->book, scope->meter, window, moment, &notice.terms);
		notice.unused = account->period != period || !is_news(&notice.terms, is_new);
		if ((!notice.unused || is_offered(b->book, &notice.terms, is_new)) &&
			!notify(b->book, b->workspace, &notice, NULL))
			return false;
	}
	memcpy(scope->meter->notified_nusd, scope->limits_nusd, sizeof(scope->limits_nusd));
	return true;
}

/*
 * Tells the escrow of the meter's spend in each limited window. If memory runs out, the escrow learns the same from the
 * account's next call.
 */
void limit_notify_spend(
	const struct limit_binding *b, const struct budget_meter *meter, enum budget_place place, uint32_t moment)
{
	for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++) {
		struct escrow_notice notice = {.terms = {.limit = meter->notified_nusd[window], .place = place}};

		limit_terms_of_budget(b->book, meter, window, moment, &notice.terms);
		if (notice.terms.limit >= 0)
			notify(b->book, b->workspace, &notice, NULL);
	}
}

bool limit_notify_zone(const struct limit_binding *b)
{
	return notify(b->book, b->workspace,
		&(struct escrow_notice){.terms.limit = -1, .unused = true, .has_zone = true}, NULL);
}

static bool notify_balance(const struct limit_binding *b, const struct limit_balance *balance)
{
	uint32_t day = current_day(), month = budget_period(BUDGET_MONTHLY, day);
	struct escrow_notice notice = {.terms = {.scope_id = "", .place = BUDGET_BALANCE}};

	for (unsigned i = 0; i < balance->allowance_count; i++) {
		const struct allowance *allowance = &balance->allowances[i];

		notice.terms.limit = limit_allowance_tokens(allowance);
		limit_terms_find(b->book, allowance->meter, ESCROW_ALLOWANCE, day, &notice.terms);
		notice.unused = allowance->meter->accounts[month & 1].month != month || !is_news(&notice.terms, false);
		if (!notify(b->book, b->workspace, &notice, NULL))
			return false;
	}
	notice.unused = false;
	notice.credit = &balance->meter->credit_nusd;
	notice.terms.limit = balance->meter->credit_nusd;
	limit_terms_find(b->book, balance->meter, ESCROW_BALANCE, day, &notice.terms);
	return notify(b->book, b->workspace, &notice, NULL);
}

bool limit_notify_workspace(const struct limit_binding *b)
{
	const struct limit_balance *balance = b->subject->balance;

	return escrow_add_workspace(b->book->escrow, b->workspace->id, balance ? balance->meter : NULL) &&
	       (!balance || notify_balance(b, balance));
}

/* A budget of which only dead nodes' leases are left counts as spent: they may stay blocked until its window ends. */
static bool is_alarming(const struct limit_rights *rights, struct budget_refusal refusal, int64_t nusd)
{
	if (refusal.cause == BUDGET_SPENT)
		return !refusal.meter || budget_refusal_is_alarming(&refusal);
	refusal.limit_nusd -= rights->stranded_nusd;
	refusal.is_passing = nusd <= budget_refusal_unspent_nusd(&refusal);
	return refusal.meter && rights->stranded_nusd && budget_refusal_is_alarming(&refusal);
}

/*
 * Tells the escrow that a budget or a balance has refused a call. This allocates on a shard, as an alert does: once in
 * a budget's window, and once a second for a balance.
 */
void limit_rights_refused(const struct limit_rights *rights, const struct limit_subject *subject,
	const struct budget_refusal *refusal, int64_t nusd)
{
	struct limit_shard *owner = rights->owner;
	struct limit_book *book = owner->book;
	struct escrow_notice notice = {.refused = true,
		.is_for_unaccounted = refusal->is_for_unaccounted,
		.terms = {.limit = refusal->limit_nusd - (refusal->meter ? refusal->forgiven_nusd : 0),
			.scope_id = refusal->meter ? refusal->meter->id : "",
			.place = refusal->place}};
	struct escrow_terms *terms = &notice.terms;

	if (!is_alarming(rights, *refusal, nusd))
		return;
	if (refusal->meter)
		limit_terms_of_budget(book, refusal->meter, refusal->window, rights->moment, terms);
	else
		limit_terms_find(book, subject->balance->meter, ESCROW_BALANCE, 0, terms);
	if (terms->meter.share->first_day != terms->id.first_day ||
		!atomic_exchange(&terms->meter.share->refused, true))
		notify(book, subject->workspace, &notice, owner->shard);
}

/* ---- alerts, at the home ---- */

struct alert {
	struct letter message;
	struct limit_shard *owner;
	const char *workspace;
	struct escrow_alert alert;
	char scope_id[];
};

static void alert_at_owner(struct letter *message)
{
	struct alert *alert = container_of(message, struct alert, message);

	assert_on_shard(alert->owner->shard);
	alert->owner->hooks->cluster_alert(alert->owner, alert->workspace, &alert->alert);
	free(alert);
}

static void on_alert(void *context, const char *workspace, const struct escrow_alert *content)
{
	struct limit_book *book = context;
	struct limit_shard *owner = book->shards[limit_owner_of_workspace(book, workspace)];
	struct alert *alert = owner ? calloc(1, sizeof(*alert) + content->scope_id.size + 1) : NULL;
	struct escrow_meter meter;

	if (!alert)
		return;
	*alert = (struct alert){
		.message.open = alert_at_owner, .owner = owner, .workspace = workspace, .alert = *content};
	if (find_meter(book, &content->id, &meter) && meter.forgiven <= content->limit_nusd) {
		alert->alert.limit_nusd -= meter.forgiven;
		alert->alert.used_nusd -= MIN(meter.forgiven, content->used_nusd);
	}
	alert->alert.scope_id.data = memcpy(alert->scope_id, content->scope_id.data, content->scope_id.size);
	shard_post(owner->shard, &alert->message, cluster_thread(book->cluster));
}

/* ---- for the rooms above ---- */

bool limit_book_join(struct limit_book *book, struct cluster *cluster, struct store *store)
{
	book->cluster = cluster;
	book->accounts.with_shares = true;
	/* Until the first tick. A store that has served, or that a running process hands over, goes on serving. */
	book->awaits_owner = !store_counts(store).receipts && cluster_sockets(cluster).listener < 0;
	book->totals = totals_open(cluster, store);
	book->escrow = escrow_service_open(&(struct escrow_service_options){cluster, store,
		{book, find_meter, unreported_nusd, inherited_nusd, on_unaccounted, on_unmetered}, on_alert,
		booked_nusd});
	if (!book->totals || !book->escrow)
		return false;
	cluster_add_user(cluster, &(struct cluster_user){.context = book, .tick = on_tick});
	budget_gossip_open(book);
	return true;
}

struct escrow_service *limit_book_escrow(const struct limit_book *book)
{
	return book->escrow;
}

struct totals *limit_shard_totals(const struct limit_shard *shard)
{
	return shard->book->totals;
}

bool limit_shard_awaits_owner(const struct limit_shard *shard)
{
	return shard->book->awaits_owner;
}

const struct escrow_share *limit_balance_share(const struct limit_book *book, struct balance_meter *balance)
{
	return limit_accounts_shares(&book->accounts, balance);
}

int64_t limit_allowance_elsewhere(const struct limit_book *book, const struct allowance *allowance, uint32_t day)
{
	struct escrow_terms terms;

	limit_terms_find(book, allowance->meter, ESCROW_ALLOWANCE, day, &terms);
	return limit_terms_elsewhere(&terms);
}
