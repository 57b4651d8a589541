/*
 * A node that spends sees when a budget reaches a mark, and tells the home until a row says that the alert was sent.
 * The home makes that note durable first, so an alert fires at most once in a window and under one limit.
 */
#include "route/metering/escrow/internal.h"

#include "core/latest.h"
#include "core/text.h"

#define REPEAT_NS NS_PER_S

/* Returns the marks whose alerts were sent under this limit or a higher one. */
static unsigned told_marks(const struct escrow_account *account, int64_t limit)
{
	unsigned marks = 0;

	FOR_EACH_HOLDER (holder, account)
		for (unsigned i = 0; i < BUDGET_MARKS; i++)
			if (!holder->row.next_alert[i] || limit < holder->row.next_alert[i])
				marks |= holder->row.told & 1u << i;
	return marks;
}

void escrow_note_told(struct escrow_account *account, unsigned marks, int64_t limit)
{
	struct escrow_row *row = &account->own.row;

	row->told |= (uint8_t)marks;
	for (unsigned i = 0; i < BUDGET_MARKS; i++)
		if (marks & 1u << i)
			row->next_alert[i] = escrow_max(row->next_alert[i], escrow_add(limit, 1));
}

/* Returns the account's unaccounted money, less what was released. */
static int64_t unaccounted(const struct escrow_account *account)
{
	return escrow_max(escrow_lost(account) - account->terms.meter.released, 0);
}

static unsigned reached_marks(const struct escrow_account *account)
{
	const struct escrow_terms *terms = &account->terms;
	int64_t used = escrow_spent(account) - unaccounted(account);
	bool refused = account->alert.refused && terms->limit <= account->alert.refused_limit;
	unsigned marks = refused || used >= terms->limit ? BUDGET_FULL : 0;
	int64_t forgiven = escrow_min(terms->meter.forgiven, terms->limit);

	if (marks || (__int128)(escrow_spent(account) - forgiven) * 100 >=
			     (__int128)(terms->limit - forgiven) * terms->alert_percent)
		marks |= BUDGET_NEAR;
	return marks;
}

/*
 * Returns the scope's id for an alert, followed by a user's latest team and name. Those are left out where they do not
 * fit.
 */
static struct slice name_scope(const struct escrow_terms *terms, char memory[static ESCROW_SCOPE_ID_BYTES_MAX])
{
	struct slice id = slice_of(terms->scope_id, strnlen(terms->scope_id, ESCROW_SCOPE_ID_BYTES_MAX));
	struct latest_caller *latest = terms->place == BUDGET_USER && terms->caller ? *terms->caller : NULL;
	struct text text = text_over(memory, ESCROW_SCOPE_ID_BYTES_MAX);
	struct budget_caller caller;

	if (!latest)
		return id;
	latest_read(&latest->busy, &latest->caller, &caller, sizeof(caller));
	text_add(&text, id);
	text_char(&text, '\0');
	text_append(&text, slice_of(caller.team, strlen(caller.team) + 1), caller.name);
	return text.full ? id : text_slice(&text);
}

static void report(struct escrow_account *account, enum budget_mark mark)
{
	const struct escrow_terms *terms = &account->terms;
	char memory[ESCROW_SCOPE_ID_BYTES_MAX];
	struct escrow_message message = {.type = ESCROW_ALERT,
		.number = terms->place,
		.flags = (uint8_t)mark,
		.limit = terms->limit,
		.spent = escrow_spent(account),
		.reserved = *terms->meter.reserved,
		.lost = unaccounted(account),
		.scope_id = name_scope(terms, memory)};

	account->alert.sent_ns = account->escrow->now_ns;
	escrow_tell(account, account->workspace->term.holder, &message);
}

/* Reports a balance that has fallen or has refused a call, so that the home considers a reload. */
static void watch_balance(struct escrow_account *account, bool may_repeat)
{
	if (account->alert.refused && may_repeat) {
		enum budget_mark mark = account->alert.is_for_unaccounted ? BUDGET_FULL : BUDGET_NEAR;

		account->alert.refused = account->alert.is_for_unaccounted = false;
		account->terms.meter.share->refused = false;
		report(account, mark);
	} else if (escrow_spent(account) > account->alert.spent &&
		   escrow_may_mint(account->escrow, account->workspace)) {
		account->alert.spent = escrow_spent(account);
		report(account, BUDGET_NEAR);
	}
}

void escrow_raise_alerts(struct escrow_account *account)
{
	const struct escrow_terms *terms = &account->terms;
	bool may_repeat = account->escrow->now_ns - account->alert.sent_ns >= REPEAT_NS;
	unsigned marks;

	if (!terms->scope_id || !terms->meter.share || terms->limit < 0 || terms->id.kind == ESCROW_ALLOWANCE) {
		account->alert.pending = false;
		return;
	}
	if (terms->id.kind == ESCROW_BALANCE) {
		watch_balance(account, may_repeat);
		return;
	}
	if (!account->used_ns && !account->alert.refused && !account->alert.pending)
		return;
	marks = reached_marks(account) & ~told_marks(account, terms->limit);
	account->alert.pending = marks != 0;
	if (may_repeat && marks & BUDGET_NEAR)
		report(account, BUDGET_NEAR);
	if (may_repeat && marks & BUDGET_FULL)
		report(account, BUDGET_FULL);
}

void escrow_on_alert(struct escrow_account *account, struct escrow_holder *, const struct escrow_message *message)
{
	struct escrow_message alert = *message;

	if (!escrow_may_mint(account->escrow, account->workspace) ||
		told_marks(account, message->limit) & message->flags)
		return;
	if (account->terms.id.kind != ESCROW_BALANCE) {
		escrow_note_told(account, message->flags, message->limit);
		account->dirty = account->urgent = true;
	}
	escrow_tell_durably(account, ESCROW_TO_HOST, &alert);
}

void escrow_fire_alert(struct escrow *escrow, const struct escrow_message *message)
{
	const struct escrow_alert alert = {.id = message->id,
		.workspace = message->workspace,
		.scope_id = message->scope_id,
		.place = (enum budget_place)message->number,
		.mark = message->flags,
		.limit_nusd = message->limit,
		.used_nusd = message->spent - message->lost,
		.reserved_nusd = message->reserved,
		.lost_nusd = message->lost};

	escrow->host.alert(escrow->host.context, &alert);
}
