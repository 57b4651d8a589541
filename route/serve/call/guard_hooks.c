/* Asks the operator's hooks about a request or a response, one after the other: see guard.h. */
#include "route/serve/call/guard.h"

#include "route/content/guardrails/hook_texts.h"
#include "route/outputs/notify/hook_call.h"

/* One call of a hook. It holds the request until the courier replies, which may be after the deadline. */
struct hook_turn {
	struct call *call;
	enum call_step step;
	call_step_function *then;
	const struct hook_settings *settings;
	struct hook_texts texts;
	struct hook_call hook_call;
	struct timer deadline; /* also bounds the DNS lookup */
	struct slice reply;
	const char *failure; /* static; NULL: none */
};

static void write_hook_call(struct call *call)
{
	static const char *const moments[] = {"request", "response", "tool_call"};
	struct hook_turn *turn = call->guard->hook;
	struct guard *guard = &call->guard->guard;
	const struct request *request = call->request;
	const struct slice facts[][2] = {
		{SLICE("{\"when\":"), slice_of_string(moments[turn->settings->when])},
		{SLICE(",\"request_id\":"), request_id(request)},
		{SLICE(",\"workspace\":"), slice_of_string(request->key->workspace)},
		{SLICE(",\"key_id\":"), slice_of_string(request->key->id)},
		{SLICE(",\"endpoint\":"), call->guard->endpoint},
		{SLICE(",\"api\":"), receipt_api_name(request->route->subject)},
		{SLICE(",\"model\":"), call->guard->model ? *call->guard->model : SLICE_NONE},
	};
	struct text body = {0};

	hook_texts_init(&turn->texts, guard, turn->settings->when);
	call->guard->walk(call, &turn->texts.editor);
	for (size_t i = 0; i < sizeof(facts) / sizeof(facts[0]); i++) {
		guard_add(guard, &body, facts[i][0]);
		if (facts[i][1].data)
			guard_add_quoted(guard, &body, facts[i][1]);
		else
			guard_add(guard, &body, SLICE("null"));
	}
	guard_add(guard, &body, SLICE(","));
	hook_texts_print(&turn->texts, &body);
	guard_add(guard, &body, SLICE("}"));
	turn->hook_call.post.body = text_slice(&body);
}

static void on_deadline(struct timer *timer)
{
	struct hook_turn *turn = container_of(timer, struct hook_turn, deadline);

	turn->failure = "no answer in time";
	call_wake(turn->call, turn->step);
}

static void on_reply(struct hook_call *hook_call)
{
	struct hook_turn *turn = container_of(hook_call, struct hook_turn, hook_call);
	struct request *request = turn->call->request;
	const struct post *post = &hook_call->post;

	timer_disarm(request_timers(request), &turn->deadline);
	if (!turn->failure && turn->call->step == turn->step) {
		if (post->status / 100 == 2)
			turn->reply = arena_copy_padded(&request->arena, text_slice(&post->answer));
		else
			turn->failure = post->status ? "its status is not 2xx" : post->failure;
		call_wake(turn->call, turn->step);
	}
	request_release(request);
}

static enum call_step send_hook_call(struct call *call)
{
	struct hook_turn *turn = call->guard->hook;
	struct hook_call *hook_call = &turn->hook_call;
	struct request *request = call->request;

	hook_call->shard = request->worker->shard;
	hook_call->snapshot = request->snapshot;
	hook_call->workspace = request->key->workspace;
	hook_call->hook = turn->settings;
	hook_call->done = on_reply;
	hook_call->post.courier = request->worker->services->courier;
	hook_call->post.timeout_ns = turn->settings->timeout_ns;
	hook_call->post.allow = turn->settings->guarded ? &request->settings->private_networks.allow : NULL;
	url_split(slice_of_string(turn->settings->url), &hook_call->post.url);
	timer_init(&turn->deadline, on_deadline);
	timer_arm(request_timers(request), &turn->deadline, request_now_ns(request) + turn->settings->timeout_ns);
	call->guard->hook_asked = true;
	request_hold(request);
	hook_call_send(hook_call);
	return CALL_WAIT;
}

static bool is_due(const struct call *call, const struct hook_settings *hook)
{
	if (hook->when == HOOK_TOOL_CALL)
		return call->guard->guard.answer_calls_tools;
	return hook->when == (call->step == CALL_GUARD ? HOOK_REQUEST : HOOK_RESPONSE);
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
	return guard_run(call, call->guard->content.size, write_hook_call, send_hook_call);
}

static void apply_reply(struct call *call)
{
	struct hook_turn *turn = call->guard->hook;
	enum hook_verdict verdict = hook_texts_judge(&turn->texts, call_parser(call), turn->reply);

	if (slice_equal(call->guard->guard.refusal.kind, SLICE("hook")))
		guard_name_rule(&call->guard->guard, call->guard->next_level, "hooks", (int)call->guard->next_hook - 1);
	if (verdict == HOOK_FAILS)
		turn->failure = "its answer is not valid";
	if (verdict != HOOK_REPLACES)
		return;
	call->guard->content = call->guard->walk(call, &turn->texts.editor);
	call->guard->guard.answer_altered |= call->step == CALL_GUARD_ANSWER;
}

/* A URL's path may be a secret, so log only the host. A failure after the response is final, so that SDKs do not retry
 * a call that was paid for. */
static enum call_step go_on(struct call *call)
{
	const struct hook_turn *turn = call->guard->hook;
	struct log_writer *log = call->request->worker->log;
	struct api_error error = api_error_overloaded(
		SLICE("guardrail_unavailable"), SLICE("A guardrail's check could not be made. Try again in a moment."));

	if (turn->failure)
		metric_add(&call->shard->metrics.guardrail_hook_failures, 1);
	if (turn->failure && log)
		log_event(log, LOG_WARN, "a guardrail hook failed", LOG_TEXT("request_id", request_id(call->request)),
			LOG_TEXT("host", turn->hook_call.post.url.host),
			LOG_TEXT("why", slice_of_string(turn->failure)));
	if (!turn->failure || turn->settings->fails_open)
		return guard_ask_hooks(call, turn->then);
	error.final = call->step == CALL_GUARD_ANSWER;
	guard_refuse(&call->guard->guard, error);
	return guard_result(call);
}

enum call_step guard_hook_replied(struct call *call)
{
	const struct hook_turn *turn = call->guard->hook;

	return turn->failure ? go_on(call)
			     : guard_run(call, call->guard->content.size + turn->reply.size, apply_reply, go_on);
}
