/* The step that applies guardrails to the request. After it the payload holds only what may leave the gateway. */
#include "route/serve/model/guard.h"

#include "core/clock.h"
#include "route/serve/attempt/form.h"
#include "route/serve/model/cache.h"
#include "route/serve/model/internal.h"
#include "route/serve/model/shadow.h"
#include "route/content/kept/conversation.h"
#include "route/content/kept/session.h"

#include <errno.h>

static struct slice copy_or_refuse(struct guard *guard, struct slice bytes)
{
	struct slice copy = arena_copy(guard->arena, bytes);

	if (!copy.data)
		guard_refuse(guard, api_error_no_memory());
	return copy;
}

/* ---- a form is checked as an object with one string for each field and each file name ---- */

static void add_form_text(struct guard *guard, struct text *json, struct slice name, struct slice text)
{
	guard_add(guard, json, json->size ? SLICE(",") : SLICE("{"));
	guard_add_quoted(guard, json, name);
	guard_add(guard, json, SLICE(":"));
	guard_add_quoted(guard, json, text);
}

static struct slice write_form_texts(struct guard *guard, struct form *form)
{
	struct text json = {0};

	for (const struct multipart_part *part = form->parts; part < form->parts + form->count; part++) {
		if (part->filename.data)
			add_form_text(guard, &json, SLICE("filename"), part->filename);
		if (!form_part_is_recording(part))
			add_form_text(guard, &json, part->name, part->content);
	}
	guard_add(guard, &json, SLICE("}"));
	return text_slice(&json);
}

static struct slice take_form_text(struct guard *guard, const struct json_parser *json, json_ref *value)
{
	struct slice text = copy_or_refuse(guard, json_string(json, *value));

	*value = json_next(json, *value);
	return text;
}

static void read_form_texts(struct model_call *call)
{
	struct guard *guard = &call->guard->guard;
	struct json_parser *json = call->payload.json;
	struct multipart_part *part = call->payload.form->parts;

	if (!guard_parse(guard, json, call->guard->content))
		return;
	for (json_ref value = json_first(json, 0); value != JSON_NONE; part++) {
		if (part->filename.data)
			part->filename = take_form_text(guard, json, &value);
		if (!form_part_is_recording(part))
			part->content = take_form_text(guard, json, &value);
	}
	if (!guard_refuses(guard))
		form_write_document(call->payload.form, call->request, &guard->refusal);
}

/* ---- the checks ---- */

/* `turn` is JSON values with commas between them. */
static void redact_turn(struct guard *guard, struct slice *turn)
{
	struct text list = {0};
	struct slice hidden;

	guard_add(guard, &list, SLICE("["));
	guard_add(guard, &list, *turn);
	guard_add(guard, &list, SLICE("]"));
	if (!guard_parse(guard, guard->tools->json, text_slice(&list)))
		return;
	hidden = personal_hide_copy(guard, guard->tools->json);
	if (!guard_refuses(guard))
		*turn = slice_of(hidden.data + 1, hidden.size - 2);
}

/* With `mask` a conversation keeps the client's own words, encrypted, and they are masked again in each turn. */
static void redact_kept_turn(struct model_call *call)
{
	struct conversation *conversation = call->payload.conversation;

	if (call->session)
		redact_turn(&call->guard->guard, &call->session->said);
	else if (conversation && conversation->store && conversation->input.size)
		redact_turn(&call->guard->guard, &conversation->input);
}

/* Copy the input: the body is freed if the client leaves during a response hook, and the turn is stored later. */
static void detach_kept_turn(struct model_call *call)
{
	struct conversation *conversation = call->payload.conversation;

	if (conversation && conversation->store && conversation->input.size)
		conversation->input = copy_or_refuse(&call->guard->guard, conversation->input);
}

static void check_language(struct model_call *call, struct slice sent)
{
	struct guard *guard = &call->guard->guard;

	if (sent.data == call->payload.body.data && payload_view(&call->payload) == 0)
		guard_check_language(guard, call->payload.json);
	else if (guard_parse(guard, guard->tools->json, sent))
		guard_check_language(guard, guard->tools->json);
}

/* Size and language are checked on what the client sent, without templates and earlier turns. */
static void check_request(struct model_call *call)
{
	struct guard *guard = &call->guard->guard;
	struct payload *payload = &call->payload;
	struct slice sent = call->request->http->body;

	guard_check_size(guard, sent.size);
	if (guard->policy.limits_languages && !payload->form)
		check_language(call, sent);
	if (payload->form)
		guard_parse(guard, payload->json, write_form_texts(guard, payload->form));
	else if (payload_view(payload) < 0)
		guard_refuse(guard, api_error_no_memory());
	if (guard_refuses(guard))
		return;
	if (guard->policy.limits_tools)
		guard_check_offered_tools(guard, payload->json);
	call->guard->content = personal_hide(guard, payload->json);
	if (guard->policy.action == GUARD_REDACT && guard->placeholders.count)
		redact_kept_turn(call);
	else if (guard->policy.hook_moments & (1 << HOOK_RESPONSE | 1 << HOOK_TOOL_CALL))
		detach_kept_turn(call);
}

static void replace_payload(struct model_call *call)
{
	struct guard *guard = &call->guard->guard;

	if (call->payload.form) {
		read_form_texts(call);
	} else if (call->guard->content.data == guard->hidden.bytes.data) {
		payload_read_copy(&call->payload, &guard->hidden, &guard->refusal);
		return;
	} else {
		call->payload.body = call->guard->content;
	}
	if (!guard_refuses(guard))
		payload_read(&call->payload, &guard->refusal);
}

static enum call_step let_pass(struct call *base)
{
	struct model_call *call = model_call_of(base);

	call->guard->request_passed = true;
	guard_watch_answer(call);
	return guard_result(call);
}

/* Only a conversation, a session and an endpoint point into what the client sent once the payload is a copy of it. */
static enum call_step let_copy_pass(struct call *base)
{
	const struct model_call *call = model_call_of(base);

	if (!call->payload.form && !call->payload.conversation && !call->session && !base->endpoint &&
		!call->request->internal && call->payload.body.data == call->guard->guard.hidden.bytes.data)
		http_forget_body(call->request->http);
	return let_pass(base);
}

/* Later steps expect the payload in the view, where a hook's reply may have replaced it. */
static enum call_step take_content(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct slice content = call->guard->content;

	if (content.data == call->payload.body.data && !call->guard->guard.policy.hook_moments)
		return let_pass(base);
	return guard_run_cheap(call, content.size, replace_payload, let_copy_pass);
}

static enum call_step ask_hooks(struct call *base)
{
	return guard_ask_hooks(model_call_of(base), take_content);
}

static void try_check_request(struct model_call *call)
{
	guard_try_search(call, check_request);
}

static enum call_step finish_check(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call->guard->content.data ? ask_hooks(base) : guard_run(call, OFFLOAD_BYTES, check_request, ask_hooks);
}

/* With a memo most bytes need no search, so the shard tries larger requests itself. */
static enum call_step check(struct model_call *call)
{
	struct guard *guard = &call->guard->guard;
	size_t sent_bytes = call->payload.form ? 0 : call->request->http->body.size;
	size_t bytes = payload_document(&call->payload).size;

	bytes = bytes > sent_bytes ? bytes : sent_bytes;
	guard->memo = call_memo(call);
	return (guard->memo.memo ? guard_run_cheap : guard_run)(call, bytes, try_check_request, finish_check);
}

/* ---- a session's placeholders, which outlive the messages that it drops ---- */

static enum call_step ask_for_session_map(struct model_call *call)
{
	char memory[sizeof("placeholders ") + SESSION_ID_BYTES];
	struct text id = text_over(memory, sizeof(memory));
	struct kept *kept = request_new_kept(call->request);

	text_literal(&id, "placeholders ");
	text_add(&id, slice_of(call->session->id, SESSION_ID_BYTES));
	if (!kept || !kept_name(kept, SEALED_SESSION, text_slice(&id)))
		return call_refuse_memory(&call->base);
	call->guard->session_map = kept;
	if (!call->session->history.data)
		return check(call);
	kept_get(kept, call_kept_waker(&call->base));
	return CALL_WAIT;
}

static enum call_step take_session_map(struct model_call *call)
{
	const struct kept *kept = call->guard->session_map;
	int err = kept->result < 0 ? kept->result : placeholders_read(&call->guard->guard.placeholders, kept->found);

	if (!err || err == -ENOENT)
		return check(call);
	return call_refuse(&call->base, api_error_overloaded(SLICE("store_failed"),
						SLICE("The session could not be read. Try again in a moment.")));
}

/* ---- patterns of the store or of another node, which may not be compiled yet ---- */

#define PATTERNS_LOOK_NS (5 * NS_PER_MS)
#define PATTERNS_WAIT_NS (60 * NS_PER_S)

/* The wait holds the request while its timer is armed. */
struct patterns_wait {
	struct timer timer;
	struct model_call *call;
	uint64_t until_ns;
	const struct patterns *hurried;
};

/* Returns a pattern set that the call needs and that is not READY, or NULL. */
static const struct patterns *find_unready(const struct guard_policy *policy)
{
	bool searches = policy->searches_requests || policy->searches_answers;

	for (unsigned i = 0; i < policy->level_count; i++) {
		const struct patterns *denied = policy->levels[i]->deny_patterns.compiled;

		if (denied && denied->state != PATTERNS_READY)
			return denied;
	}
	for (unsigned i = 0; searches && i < policy->rules.custom_count; i++)
		if (policy->rules.custom[i] && policy->rules.custom[i]->state != PATTERNS_READY)
			return policy->rules.custom[i];
	return NULL;
}

static void on_patterns_timer(struct timer *timer)
{
	struct model_call *call = container_of(timer, struct patterns_wait, timer)->call;
	struct request *request = call->request;

	call_wake(&call->base, CALL_GUARD);
	request_release(request);
}

static enum call_step wait_for_patterns(struct model_call *call, const struct patterns *unready)
{
	struct request *request = call->request;
	struct patterns_wait *wait = call->guard->patterns_wait;

	if (!wait) {
		wait = call->guard->patterns_wait = arena_zalloc(&request->arena, sizeof(*wait));
		if (!wait)
			return call_refuse_memory(&call->base);
		*wait = (struct patterns_wait){.call = call, .until_ns = request_now_ns(request) + PATTERNS_WAIT_NS};
		timer_init(&wait->timer, on_patterns_timer);
	}
	if (unready->state == PATTERNS_FAILED || request_now_ns(request) >= wait->until_ns)
		return call_refuse(
			&call->base, api_error_overloaded(SLICE("guardrail_unavailable"),
					     SLICE("The patterns of a guardrail are not compiled. Try again in a "
						   "moment, or tell the gateway's operator.")));
	if (wait->hurried != unready)
		patterns_hurry(unready);
	wait->hurried = unready;
	request_hold(request);
	timer_arm(request_timers(request), &wait->timer, request_now_ns(request) + PATTERNS_LOOK_NS);
	return CALL_WAIT;
}

static enum call_step check_when_ready(struct model_call *call)
{
	const struct guard_policy *policy = &call->guard->guard.policy;
	const struct patterns *unready = find_unready(policy);

	if (unready)
		return wait_for_patterns(call, unready);
	call->guard->patterns_wait = NULL;
	if (call->session && policy->searches_requests && policy->action == GUARD_MASK)
		return ask_for_session_map(call);
	return check(call);
}

/* Not inlined, so that a call without guardrails does not pay for its frame. */
__attribute__((noinline)) static enum call_step begin(struct model_call *call)
{
	struct request *request = call->request;
	const struct guardrails *const levels[] = {&request->settings->guardrails,
		request->workspace ? &request->workspace->guardrails : NULL, &request->key->guardrails,
		call->base.endpoint ? &call->base.endpoint->settings->guardrails : NULL};
	struct guard *guard;

	if (!call->shard->guard_tools)
		call->shard->guard_tools = guard_tools_open(request->worker->json);
	call->guard = arena_zalloc(&request->arena, sizeof(*call->guard));
	if (!call->guard || !call->shard->guard_tools)
		return call_refuse_memory(&call->base);
	guard = &call->guard->guard;
	guard->arena = &request->arena;
	guard->tools = call->shard->guard_tools;
	guard->master_key = request->settings->admin.master_key;
	guard->workspace = request->key->workspace;
	guard_init(guard, levels, rand_u64(&request->worker->shard->rand));
	return check_when_ready(call);
}

/* A shadow of a client's call has a payload that already passed the guardrails; a shadow of an admin call does not. */
static bool has_passed(const struct model_call *call)
{
	return call->shadow && call->shadow->original->route->access == ACCESS_KEY;
}

enum call_step step_guard(struct call *base)
{
	struct model_call *call = model_call_of(base);

	return call_has_guardrails(base) && !has_passed(call) ? begin(call) : CALL_NEXT;
}

enum call_step step_guard_woken(struct call *base)
{
	struct model_call *call = model_call_of(base);

	if (call->guard->patterns_wait)
		return check_when_ready(call);
	return call->guard->hook ? guard_hook_replied(base) : take_session_map(call);
}
