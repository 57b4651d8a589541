/*
 * Anthropic's `thread`: the provider keeps the conversation, and a later turn sends only what is new. The gateway never
 * sees that history, so it lets a thread pass only where nothing depends on it. Elsewhere it answers as the provider
 * does for a request that it cannot thread, and the SDK's tool runner goes on with whole conversations.
 */
#include "route/serve/model/billing/side_calls.h"

#include "route/serve/call/guard.h"
#include "route/content/stored/stored_content.h"

#define REFUSAL(reason)                                                                                                \
	{.status = 400,                                                                                                \
		.code = SLICE_INIT("thread_unsupported_request"),                                                      \
		.param = SLICE_INIT("thread"),                                                                         \
		.details = SLICE_INIT("{\"error_code\":\"thread_unsupported_request\"}"),                              \
		.message = SLICE_INIT(reason " Send the whole conversation, without 'thread'.")}

const struct api_error thread_under_budget = REFUSAL("A budget or a balance cannot reserve for a thread's history.");
static const struct api_error masked = REFUSAL("Personal data cannot be masked in a thread.");
static const struct api_error unkept = REFUSAL("This workspace keeps no conversations.");
static const struct api_error homeless = REFUSAL(
	"A thread needs one Anthropic credential that serves all its turns untranslated, and no other workspace.");

/* Verdicts that keep every turn from a deployment. With any other verdict, a later turn might go there. */
enum { NEVER_CALLED = 1u << VERDICT_NOT_ALLOWED | 1u << VERDICT_EXCLUDED | 1u << VERDICT_RESIDENCY };

bool thread_is_asked(const struct model_call *call)
{
	const struct payload *payload = &call->payload;

	return (payload->api == API_MESSAGES || payload->api == API_COUNT_TOKENS) &&
	       chat_given(payload->json, json_member(payload->json, 0, SLICE("thread")));
}

/*
 * Whether the candidate gets the request unchanged. A request is rewritten, and loses its thread, if a forced tool has
 * to stand in for its output format.
 */
static bool passes_as_it_is(const struct model_call *call, const struct candidate *candidate)
{
	const struct json_parser *json = call->payload.json;
	json_ref format = json_member(json, json_member(json, 0, SLICE("output_config")), SLICE("format"));
	bool lacks_schema = candidate->deployment->traits.lacks_native_schema ||
			    dialect_lacks_formats(candidate->dialect, candidate->model) & CHAT_JSON_SCHEMA;

	return side_reaches(call, candidate) && !(lacks_schema && chat_given(json, format));
}

/*
 * Whether every candidate gets the thread, under the same credential. Planning has skipped shared credentials, since a
 * thread is a reference (route/routing/deployments/references.h).
 */
static bool has_one_home(const struct model_call *call)
{
	const struct plan *plan = &call->plan;

	for (unsigned i = 0; i < plan->candidate_count; i++)
		if (!passes_as_it_is(call, &plan->candidates[i]) ||
			plan->candidates[i].option->of->credential != plan->candidates[0].option->of->credential)
			return false;
	return plan->candidate_count && !(plan->verdicts_given & ~NEVER_CALLED);
}

/*
 * Whether guardrails mask this request, which rules a thread out. A placeholder from an earlier turn could not be
 * restored, and its name would stand for another value.
 */
static bool masks(const struct model_call *call)
{
	return call->base.guard && call->base.guard->guard.policy.searches_requests &&
	       call->base.guard->guard.policy.action == GUARD_MASK;
}

enum call_step thread_check(struct model_call *call)
{
	if (!thread_is_asked(call))
		return CALL_NEXT;
	if (masks(call))
		return call_refuse(&call->base, masked);
	if (!stored_allows_conversations(call->request->workspace))
		return call_refuse(&call->base, unkept);
	/* A shadow would use up the turn that its original continues. */
	return has_one_home(call) && !call->shadow ? CALL_NEXT : call_refuse(&call->base, homeless);
}
