/* Asks the hooks about a request or a response, one after the other: see guard.h. */
#include "route/serve/call/guard_turn.h"

#include <sys/param.h>

enum { FINDINGS_COST_FACTOR = 8 }; /* hiding what a service has found costs more than a search of the gateway's */
enum { RETRY_AFTER_S_MAX = 59 };   /* SDKs ignore a longer wait */

/* ---- questions ---- */

static struct slice write_facts(struct call *call)
{
	static const char *const moments[] = {"request", "response", "tool_call"};
	struct guard *guard = &call->guard->guard;
	const struct request *request = call->request;
	const struct slice facts[][2] = {
		{SLICE("{\"when\":"), slice_of_string(moments[call->guard->hook->settings->when])},
		{SLICE(",\"request_id\":"), request_id(request)},
		{SLICE(",\"workspace\":"), slice_of_string(request->key->workspace)},
		{SLICE(",\"key_id\":"), slice_of_string(request->key->id)},
		{SLICE(",\"endpoint\":"), call->guard->endpoint},
		{SLICE(",\"api\":"), receipt_api_name(request->route->subject)},
		{SLICE(",\"model\":"), call->guard->model ? *call->guard->model : SLICE_NONE},
	};
	struct text body = {0};

	for (size_t i = 0; i < countof(facts); i++) {
		guard_add(guard, &body, facts[i][0]);
		if (facts[i][1].data)
			guard_add_quoted(guard, &body, facts[i][1]);
		else
			guard_add(guard, &body, SLICE("null"));
	}
	guard_add(guard, &body, SLICE(","));
	return text_slice(&body);
}

/* With the key and the person in the name, neither a receipt nor timing shows what somebody else has sent. */
static struct memo_name name_memory(const struct call *call, const struct hook_settings *hook)
{
	const struct request *request = call->request;
	struct memo_name name = memo_name_of(
		stored_allows_conversations(request->workspace) ? request->worker->services->memos.passed_texts : NULL,
		slice_of_string(request->key->workspace), 0, request_now_ns(request));

	name.ages = true; /* so that a change at the service takes effect also for a text that is in steady use */
	memo_name_set_team(&name, request->key->team);
	memo_name_add(&name, slice_of_string(request->key->id));
	memo_name_add(&name, call->receipt.user.size ? call->receipt.user : SLICE(""));
	memo_name_add(&name, slice_of_string(hook->service.identity));
	memo_name_add(&name, hook->when == HOOK_REQUEST ? SLICE("request") : SLICE("response"));
	for (unsigned i = 0; i < hook->header_count; i++)
		memo_name_add(&name, slice_of_string(hook->headers[i].value));
	return name;
}

static void list_questions(struct call *call)
{
	struct hook_turn *turn = call->guard->hook;

	hook_texts_init(&turn->check.texts, &call->guard->guard, turn->settings);
	call->guard->walk(call, &turn->check.texts.editor);
	if (turn->settings->kind == HOOK_TOLLGATE)
		turn->check.facts = write_facts(call);
	if (turn->settings->url)
		turn->backend = backend_of_hook(call->guard->snapshot->shared, turn->settings);
	hook_check_begin(&turn->check);
	if (turn->settings->kind == HOOK_TOLLGATE && turn->check.questions)
		hook_turn_write(turn, turn->check.questions, &turn->whole);
}

static enum call_step send_questions(struct call *call)
{
	const struct hook_turn *turn = call->guard->hook;

	if (!turn->check.questions ||
		(turn->began_ns && request_now_ns(call->request) >= turn->began_ns + turn->settings->timeout_ns))
		return guard_hook_replied(call);
	return hook_turn_send(call->guard->hook) ? CALL_WAIT : guard_result(call);
}

static bool foresees_refusal(struct call *call)
{
	const struct call_guard *own = call->guard;
	size_t characters = 0;

	if (!own->foresees_refusal || call->step != CALL_GUARD || own->hook->settings->kind == HOOK_TOLLGATE)
		return false;
	for (const struct hook_question *question = own->hook->check.questions; question; question = question->next)
		characters += question->of_shield ? 0 : question->characters;
	return characters && own->foresees_refusal(call, characters);
}

/* A service charges for its work, so it gets nothing of a call that is refused whatever it says. */
static enum call_step send_unless_in_vain(struct call *call)
{
	struct call_guard *own = call->guard;
	const struct hook_turn *turn = own->hook;

	_Static_assert(HOOK_QUESTIONS_MAX == 4096, "the message names the limit");
	own->hook_asked = true;
	/* Where the node remembers what has passed, the client's next attempt checks the rest. */
	if (turn->check.is_too_large && !turn->check.memory.memo && !turn->settings->fails_open &&
		!turn->settings->only_flags) {
		guard_block(&own->guard, "size",
			"Checking this call would take more than 4,096 requests to a guardrail service. Send fewer or shorter texts.",
			SLICE_NONE, "");
		guard_name_rule(&own->guard, own->next_level, "hooks", (int)own->next_hook - 1);
		return guard_result(call);
	}
	if (!foresees_refusal(call))
		return send_questions(call);
	own->is_unchecked = true;
	own->hook = NULL;
	return turn->then(call);
}

static enum call_step begin_turn(struct call *call)
{
	struct hook_turn *turn = call->guard->hook;
	const bool reads_files = backend_of_hook_reads_files(call->guard->snapshot->shared, turn->settings);

	if (turn->settings->kind != HOOK_TOLLGATE)
		turn->check.memory = name_memory(call, turn->settings);
	return guard_run(call, MAX(call->guard->content.size, reads_files ? OFFLOAD_BYTES : 0u), list_questions,
		send_unless_in_vain);
}

static bool is_due(const struct call *call, const struct hook_settings *hook)
{
	if (hook->when == HOOK_TOOL_CALL)
		return call->guard->guard.answer_calls_tools;
	return hook->when == (call->step == CALL_GUARD ? HOOK_REQUEST : HOOK_RESPONSE) &&
	       guard_hook_is_on(&call->guard->guard.policy, hook);
}

/* After the last hook, returns NULL and resets the position for the next step. */
static const struct hook_settings *next_hook(struct call *call)
{
	struct call_guard *own = call->guard;

	for (; own->next_level < own->guard.policy.level_count; own->next_level++, own->next_hook = 0) {
		const struct guardrails *level = own->guard.policy.levels[own->next_level];

		while (own->next_hook < level->hook_count)
			if (is_due(call, &level->hooks[own->next_hook++]))
				return &level->hooks[own->next_hook - 1];
	}
	own->next_level = 0;
	return NULL;
}

/* A service charges for its work, so the call first has to pass its limits of requests. */
enum call_step guard_ask_hooks(struct call *call, call_step_function *then)
{
	const struct hook_settings *settings = next_hook(call);
	struct hook_turn *turn;

	call->guard->hook = NULL;
	if (!settings)
		return then(call);
	turn = guard_alloc(&call->guard->guard, sizeof(*turn));
	if (!turn)
		return guard_result(call);
	*turn = (struct hook_turn){.call = call, .step = call->step, .then = then, .settings = settings};
	call->guard->hook = turn;
	return settings->kind != HOOK_TOLLGATE && call_is_admitted_early(call) ? call_admit(call, begin_turn)
									       : begin_turn(call);
}

/* ---- the verdict ---- */

static void report(struct call *call, enum hook_verdict verdict)
{
	struct call_guard *own = call->guard;
	struct hook_report *report = &own->hook->report;
	struct hook_metrics *metrics = &call->shard->metrics.hooks[own->hook->settings->kind];
	char memory[HOOK_REPORTS_BYTES_MAX];
	struct packer p = PACKER(memory);

	report->kind = (uint8_t)own->hook->settings->kind;
	report->only_flags = own->hook->settings->only_flags;
	report->verdict = (uint8_t)verdict;
	if (own->category_bytes + own->hook->check.categories.size <= HOOK_CATEGORIES_BYTES_MAX)
		report->categories = text_slice(&own->hook->check.categories);
	own->category_bytes += report->categories.size;
	hook_report_pack(&p, report);
	guard_add(&own->guard, &own->reports, packed(&p));
	metric_add(&metrics->verdicts[verdict], 1);
	metric_add(&metrics->characters, report->characters);
	metric_add(&metrics->asked, own->hook->began_ns != 0);
	metric_add(&metrics->latency_ns, report->latency_ns);
}

bool guard_stop_hook(struct call *call)
{
	if (!timer_armed(&call->guard->hook->deadline))
		return false;
	hook_turn_cancel(call->guard->hook);
	report(call, HOOK_FAILS);
	return true;
}

/* A refusal would end the step before the verdict is reported, so the turn keeps it until then. */
static void read_replies(struct call *call)
{
	struct call_guard *own = call->guard;
	struct hook_check *check = &own->hook->check;

	hook_check_read(check, call_parser(call));
	if (!check->questions && check->changes && !guard_refuses(&own->guard)) {
		own->content = own->walk(call, &check->texts.editor);
		own->guard.answer_altered |= call->step == CALL_GUARD_ANSWER;
	} else if (check->verdict == HOOK_DENIES && !own->hook->settings->only_flags && !guard_refuses(&own->guard)) {
		guard_block(&own->guard, "hook",
			check->reason.size ? "A guardrail denied this call: " : "A guardrail denied this call.",
			check->reason, "");
		guard_name_rule(&own->guard, own->next_level, "hooks", (int)own->next_hook - 1);
	}
	own->hook->refusal = own->guard.refusal;
	own->guard.refusal = (struct api_error){0};
}

/* A URL's path may be a secret, so log only the host. A failure after the response is final, so that SDKs do not retry
 * a call that was paid for. */
static void fail(struct call *call)
{
	const struct hook_turn *turn = call->guard->hook;
	const struct hook_settings *hook = turn->settings;
	const struct request *request = call->request;
	const char *host = hook->url ? hook->address.host : hook_turn_provider(turn)->host;
	struct api_error error = api_error_overloaded(
		SLICE("guardrail_unavailable"), SLICE("A guardrail's check could not be made. Try again in a moment."));

	metric_add(&call->shard->metrics.guardrail_hook_failures, 1);
	if (request->worker->log)
		log_event(request->worker->log, LOG_WARN, "a guardrail hook failed",
			LOG_TEXT("request_id", request_id(request)), LOG_TEXT("host", slice_of_string(host)),
			LOG_TEXT("why", slice_of_string(turn->failure[0] ? turn->failure
									 : "its answer is not valid or not complete")));
	if (turn->met_quota) /* Clients have few retries, and one that came at once would meet the same crowd. */
		error.retry_after_s = MIN(turn->quota.window_s + turn->unanswered_count, RETRY_AFTER_S_MAX);
	error.final = call->step == CALL_GUARD_ANSWER;
	if (!hook->fails_open && !hook->only_flags)
		guard_refuse(&call->guard->guard, error);
}

static enum call_step go_on(struct call *call)
{
	const struct hook_turn *turn = call->guard->hook;

	guard_refuse(&call->guard->guard, turn->refusal);
	if (turn->check.questions && !turn->refusal.status)
		return send_questions(call);
	report(call, turn->check.verdict);
	if (turn->check.verdict == HOOK_FAILS)
		fail(call);
	return guard_refuses(&call->guard->guard) ? guard_result(call) : guard_ask_hooks(call, turn->then);
}

enum call_step guard_hook_replied(struct call *call)
{
	struct hook_turn *turn = call->guard->hook;
	size_t bytes = call->guard->content.size * (turn->settings->kind == HOOK_PRESIDIO ? FINDINGS_COST_FACTOR : 1);

	for (const struct hook_question *question = turn->check.questions; question; question = question->next) {
		bytes += question->reply.size;
		turn->unanswered_count += !question->is_answered;
	}
	return guard_run(call, bytes, read_replies, go_on);
}
