#include "route/serve/model/routing/capacity.h"

#include "route/routing/deployments/last_resort.h"
#include "route/serve/model/billing/billing.h"
#include "route/serve/model/routing/routing.h"

/* Not every end of a call is reported to the queue, such as one at another node, so the next call in line retries. */
#define RETRY_MIN_NS (100 * NS_PER_MS)
#define RETRY_MAX_NS NS_PER_S /* where the time of room is not known */
enum { RETRY_PARTS = 8 };     /* of the time that it has waited */

/* ---- noting ---- */

static bool may_wait(const struct model_call *call)
{
	return request_max_wait_ms(call->request) && call_has_queue(call);
}

uint64_t capacity_max_wait_ns(const struct model_call *call)
{
	return may_wait(call) && !(call->wait && call->wait->over) ? request_max_wait_ms(call->request) * NS_PER_MS : 0;
}

static struct call_wait *open_wait(struct model_call *call)
{
	if (!call->wait)
		call->wait = arena_zalloc(&call->request->arena, sizeof(*call->wait));
	return call->wait;
}

/* NULL: the call may not wait, or memory is out. */
static struct call_wait *wait_of(struct model_call *call)
{
	return may_wait(call) ? open_wait(call) : NULL;
}

static unsigned index_of(const struct call_wait *wait, uint64_t line)
{
	unsigned i = 0;

	while (i < wait->ticket.entry_count && wait->ticket.entries[i].line != line)
		i++;
	return i;
}

static uint64_t retry_ns(const struct model_call *call, uint64_t room_ns)
{
	uint64_t now_ns = request_now_ns(call->request);
	uint64_t pause_ns = MAX((now_ns - call->request->received_ns) / RETRY_PARTS, RETRY_MIN_NS);

	if (room_ns)
		return MIN(room_ns, now_ns + pause_ns);
	return now_ns + money_draw_pause_ns(&call->base, MIN(pause_ns, RETRY_MAX_NS));
}

static void set_entry(struct model_call *call, struct queue_entry entry, const struct deployment_option *option)
{
	struct call_wait *wait = call->wait;
	unsigned i = index_of(wait, entry.line);

	if (i == QUEUE_ENTRIES_MAX)
		return;
	if (i == wait->ticket.entry_count)
		wait->ticket.entry_count++;
	entry.retry_ns = retry_ns(call, entry.room_ns);
	wait->ticket.entries[i] = entry;
	wait->entries[i] = (struct wait_entry){option, false};
}

static void note(struct model_call *call, struct queue_entry entry, const struct deployment_option *option)
{
	if (wait_of(call))
		set_entry(call, entry, option);
}

void capacity_forget(struct model_call *call)
{
	for (unsigned i = 0; call->wait && i < call->wait->ticket.entry_count; i++)
		call->wait->ticket.entries[i].need = NEED_NONE;
}

bool capacity_is_lacking(const struct model_call *call)
{
	for (unsigned i = 0; call->wait && i < call->wait->ticket.entry_count; i++)
		if (call->wait->ticket.entries[i].need != NEED_NONE)
			return true;
	return false;
}

enum call_step capacity_or_refusal(struct model_call *call, enum call_step refusal)
{
	if (!capacity_is_lacking(call) || call->wait->over)
		return refusal;
	call->wait->refusal = refusal;
	return CALL_QUEUE;
}

/* ---- deployments ---- */

enum room { ROOM_FREE, ROOM_LACKING, ROOM_CLOSED /* waiting does not help */ };

static struct queue_entry full_provider(const struct deployment_option *option)
{
	return (struct queue_entry){.line = line_of_provider(option), .need = NEED_ROOM};
}

/* Asks the planner, so that waiting ends when a plan would take the option. Sets `entry` for ROOM_LACKING. */
static enum room look_at(struct model_call *call, const struct deployment_option *option, struct queue_entry *entry)
{
	struct plan plan;

	plan_alone(call, option, &plan);
	if (plan.candidate_count)
		return ROOM_FREE;
	if (!(plan.verdicts_given & (1u << VERDICT_COOLING | 1u << VERDICT_LIMITED)) || plan.overloaded)
		return ROOM_CLOSED;
	*entry = full_provider(option);
	if (plan.again_ns) {
		entry->line = line_of_deployment(call, option);
		entry->room_ns = plan.again_ns;
	}
	return ROOM_LACKING;
}

static bool is_planned(const struct plan *plan, const struct deployment_option *option)
{
	for (unsigned i = 0; i < plan->candidate_count; i++)
		if (plan->candidates[i].option == option)
			return true;
	return false;
}

/* For an option that has room but is not planned: another shard has freed a place, unless others wait for it. */
static bool was_freed_meanwhile(const struct model_call *call, const struct deployment_option *option)
{
	const struct queue_ticket *ticket = &call->wait->ticket;

	for (unsigned i = 0; i < ticket->entry_count; i++)
		if (ticket->entries[i].need == NEED_TURN)
			return false;
	return option->calls_max && (!call->plan.candidate_count || call->plan.verdicts_given & 1u << VERDICT_LIMITED);
}

void capacity_note_plan(struct model_call *call)
{
	if (!wait_of(call))
		return;
	for (unsigned i = 0; i < call->body.survey.fit_count; i++) {
		const struct deployment_option *option = call->fit_options[i];
		struct queue_entry entry = full_provider(option);
		enum room room = is_planned(&call->plan, option) ? ROOM_CLOSED : look_at(call, option, &entry);

		if (room == ROOM_LACKING || (room == ROOM_FREE && was_freed_meanwhile(call, option)))
			note(call, entry, option);
	}
}

void capacity_note_full(struct model_call *call, const struct candidate *candidate)
{
	note(call, full_provider(candidate->option), candidate->option);
}

void capacity_note_throttled(struct model_call *call, const struct candidate *candidate)
{
	struct queue_entry entry;

	if (!wait_of(call) || look_at(call, candidate->option, &entry) != ROOM_LACKING || !entry.room_ns)
		return;
	note(call, entry, candidate->option);
	call->wait->throttled_count++;
}

bool capacity_is_still_lacking(struct model_call *call, unsigned index)
{
	const struct deployment_option *option = call->wait->entries[index].option;
	struct queue_entry entry;

	if (!option || look_at(call, option, &entry) != ROOM_LACKING ||
		entry.line != call->wait->ticket.entries[index].line)
		return false;
	note(call, entry, option);
	return true;
}

/* ---- room that others wait for ---- */

/* A call that may wait also keeps behind seats that are only held, since one may be of its own key. */
static bool others_wait(const struct model_call *call, uint64_t line)
{
	struct node_queue *busy = call_busy_queue(call);
	enum line_state state = busy ? board_read(&busy->queue.board, line) : LINE_EMPTY;
	const struct call_wait *wait = call->wait;
	unsigned i = wait ? index_of(wait, line) : 0;

	if (state == LINE_EMPTY || (wait && i < wait->ticket.entry_count && wait->entries[i].had_turn))
		return false;
	return state == LINE_CONTENDED || may_wait(call);
}

/* ---- money ---- */

/* A call that has had its turn at one of its budgets does not queue again at the others without having tried. */
bool capacity_money_is_taken(const struct model_call *call, uint64_t line)
{
	struct node_queue *busy = call_busy_queue(call);

	return busy && !(call->wait && call->wait->money.since_ns) &&
	       board_read(&busy->queue.board, line) == LINE_CONTENDED;
}

bool capacity_open_money_wait(struct model_call *call)
{
	struct call_wait *wait = open_wait(call);

	if (wait && !wait->money.since_ns)
		wait->money.since_ns = request_now_ns(call->request);
	return wait;
}

/* Room elsewhere would only bring the call back here. */
enum call_step capacity_note_money(struct model_call *call, uint64_t line, enum queue_need need)
{
	capacity_forget(call);
	set_entry(call, (struct queue_entry){.line = line, .need = need}, NULL);
	call->wait->money.is_lacking = true;
	return CALL_QUEUE;
}

/* ---- limits ---- */

/* A key has its weight against that of one other caller. Only its own limit and its user's are all its own. */
static bool exceeds_share(const struct model_call *call, const struct limit_scope *scope, uint64_t tokens)
{
	uint64_t weight = MAX(key_granted_weight(call->request->key), 1);

	return scope->place != LIMIT_KEY && scope->place != LIMIT_USER &&
	       tokens > scope->limits.tpm * weight / (weight + 1);
}

/* What the queue has said at the call's turn. Within a team's own limit, it would count all keys against each. */
static uint64_t taken_tokens(const struct model_call *call, const struct limit_scope *scope)
{
	const struct call_wait *wait = call->wait;
	unsigned i = wait ? index_of(wait, line_of_limit(scope, LIMIT_TPM)) : 0;

	return wait && i < wait->ticket.entry_count && scope->place != LIMIT_TEAM ? wait->ticket.entries[i].taken_tokens
										  : 0;
}

/* Until the call is priced, nobody knows its size, and it counts as small. */
static uint64_t tokens_at(const struct model_call *call, const struct limit_subject *subject)
{
	struct limit_request limit;

	if (call->base.step <= CALL_PRICE)
		return 0;
	limit_request_init(&limit, call->request->worker->limits, subject, 0);
	return model_tokens(&call->base, &limit);
}

/* The line in which calls wait that are beyond their share like this one. 0: none does, or this one is not. */
static uint64_t awaited_size_line(
	const struct model_call *call, const struct limit_subject *subject, const struct limit_scope *scope)
{
	uint64_t tokens = tokens_at(call, subject), line = line_of_size(scope, tokens);

	return exceeds_share(call, scope, tokens) && others_wait(call, line) ? line : 0;
}

/* The call also holds a seat in the limit's own line, which it has passed, so that its key's calls keep their order. */
static void note_beyond_share(struct model_call *call, const struct limit_scope *scope, struct queue_entry entry)
{
	uint64_t passed = line_of_limit(scope, LIMIT_TPM);

	note(call, entry, NULL);
	note(call, (struct queue_entry){.line = passed, .need = NEED_NONE}, NULL);
	if (call->wait && index_of(call->wait, passed) < call->wait->ticket.entry_count)
		call->wait->entries[index_of(call->wait, passed)].had_turn = true;
}

/* For a call that others wait ahead of, and that has not tried. */
static void note_turn(struct model_call *call, const struct limit_subject *subject, const struct limit_scope *scope,
	enum limit_kind kind)
{
	uint64_t line = line_of_limit(scope, kind);
	uint64_t size_line =
		kind == LIMIT_TPM && !others_wait(call, line) ? awaited_size_line(call, subject, scope) : 0;

	if (size_line)
		note_beyond_share(call, scope, (struct queue_entry){.line = size_line, .need = NEED_TURN});
	else
		note(call, (struct queue_entry){.line = line, .need = NEED_TURN}, NULL);
}

static void note_full_limit(struct model_call *call, const struct limit_scope *scope, const struct limit_request *limit)
{
	const struct limit_answer *answer = &limit->answer;
	struct queue_entry entry = {.line = line_of_limit(scope, answer->kind),
		.need = NEED_ROOM,
		.room_ns = answer->kind == LIMIT_CONCURRENCY ? 0 : answer->fits_ns,
		.tokens = answer->kind == LIMIT_TPM ? limit->ask.tokens : 0};

	if (!entry.tokens || !exceeds_share(call, scope, taken_tokens(call, scope) + entry.tokens)) {
		note(call, entry, NULL);
		return;
	}
	entry.line = line_of_size(scope, entry.tokens);
	note_beyond_share(call, scope, entry);
}

void capacity_note_limit(struct model_call *call, const struct limit_request *limit)
{
	const struct limit_answer *answer = &limit->answer;
	const struct limit_subject *subject = limit->subject;

	for (unsigned i = 0; i < subject->scope_count; i++) {
		if (subject->scopes[i].place != answer->place || answer->fits_ns == LIMIT_NEVER_NS)
			continue;
		if (limit->asked)
			note_full_limit(call, &subject->scopes[i], limit);
		else
			note_turn(call, subject, &subject->scopes[i], answer->kind);
	}
}

/* Returns the scope of a limit at which others wait, or NULL. */
static const struct limit_scope *awaited_limit(
	const struct model_call *call, const struct limit_subject *subject, enum limit_kind *kind)
{
	for (unsigned i = 0; subject && i < subject->scope_count; i++) {
		const struct limit_scope *scope = &subject->scopes[i];

		for (*kind = 0; *kind < LIMIT_KINDS; ++*kind)
			if (limit_setting(&scope->limits, *kind) &&
				(others_wait(call, line_of_limit(scope, *kind)) ||
					(*kind == LIMIT_TPM && awaited_size_line(call, subject, scope))))
				return scope;
	}
	return NULL;
}

/* ---- a candidate whose room others wait for ---- */

/* 0: none. */
static uint64_t awaited_line(const struct model_call *call, const struct candidate *candidate)
{
	const struct deployment_option *option = candidate->option;
	enum limit_kind kind;
	const struct limit_scope *scope = awaited_limit(call, credential_subject(call, candidate), &kind);

	if (others_wait(call, line_of_deployment(call, option)))
		return line_of_deployment(call, option);
	if (scope)
		return line_of_limit(scope, kind);
	return others_wait(call, line_of_provider(option)) ? line_of_provider(option) : 0;
}

/* A call that cannot wait gets the refusal of a full provider, or else that of a rate limit. */
static void keep_behind(struct model_call *call, const struct candidate *candidate, uint64_t line)
{
	const struct deployment_option *option = candidate->option;
	const struct limit_subject *credential = credential_subject(call, candidate);

	if (line == line_of_deployment(call, option) || line == line_of_provider(option))
		note(call, (struct queue_entry){.line = line, .need = NEED_TURN}, option);
	else
		note_turn(call, credential, credential->scopes,
			(enum limit_kind)(line - line_of_limit(credential->scopes, 0)));
	if (line != line_of_provider(option) && !call->plan.again_ns)
		call->plan.again_ns = request_now_ns(call->request) + NS_PER_S;
}

bool capacity_attempt_is_taken(struct model_call *call, const struct candidate *candidate)
{
	uint64_t line = awaited_line(call, candidate);

	if (line)
		keep_behind(call, candidate, line);
	return line;
}

/* The planner says best why a deployment cannot serve. A replay finds the verdict where the planner's would be. */
bool capacity_plan_is_taken(struct model_call *call, const struct candidate *candidate)
{
	const struct deployment_option *option = candidate->option;
	uint64_t line = awaited_line(call, candidate);
	const struct input_health health = {.deployment = plan_fact_name(option),
		.verdict = VERDICT_LIMITED,
		.ends = line != line_of_provider(option),
		.last_resort = capacity_max_wait_ns(call) ? LAST_RESORT_QUEUE : LAST_RESORT_NEVER};
	struct queue_entry entry;

	if (!line || look_at(call, option, &entry) != ROOM_FREE)
		return false;
	if (health.last_resort)
		call->plan.resort_kind = LAST_RESORT_QUEUE;
	keep_behind(call, candidate, line);
	INPUTS_NOTE(&call->inputs, INPUT_HEALTH, &health);
	return true;
}

bool capacity_limit_is_taken(struct model_call *call, struct limit_request *limit)
{
	enum limit_kind kind;
	const struct limit_scope *scope = awaited_limit(call, limit->subject, &kind);

	if (scope)
		limit->answer = (struct limit_answer){
			.kind = kind, .place = scope->place, .limit = limit_setting(&scope->limits, kind)};
	return scope;
}

/* ---- room that the call takes ---- */

static bool has_line(const struct limit_subject *subject, uint64_t line)
{
	for (unsigned i = 0; subject && i < subject->scope_count; i++)
		if (line - line_of_limit(&subject->scopes[i], 0) < LIMIT_KINDS + SIZE_LINES)
			return true;
	return false;
}

static bool takes_room(const struct model_call *call, const struct candidate *candidate, uint64_t line)
{
	const struct call_limits *limits = &call->base.limits;

	if (has_line(limits->key.subject, line) || (limits->uncached && has_line(&limits->uncached->subject, line)))
		return true;
	return candidate &&
	       (line == line_of_provider(candidate->option) || line == line_of_deployment(call, candidate->option) ||
		       has_line(credential_subject(call, candidate), line));
}

uint32_t capacity_taken_entries(const struct model_call *call, const struct candidate *candidate)
{
	const struct queue_ticket *ticket = &call->wait->ticket;
	uint32_t entries = 0;

	for (unsigned i = 0; i < ticket->entry_count; i++)
		entries |= (uint32_t)takes_room(call, candidate, ticket->entries[i].line) << i;
	return entries;
}

uint64_t capacity_reserved_tokens(const struct model_call *call)
{
	const struct call_limits *limits = &call->base.limits;
	const struct limit_request *all[] = {
		&limits->key, limits->uncached ? &limits->uncached->rare.request : NULL, call->limits.credential};
	uint64_t tokens = 0;

	for (size_t i = 0; i < countof(all); i++)
		if (all[i] && all[i]->admitted)
			tokens = MAX(tokens, all[i]->ask.tokens);
	return tokens;
}
