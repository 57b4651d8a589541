/* Guardrails on items that are added to a conversation without a call. */
#include "route/serve/local/conversations.h"

#include "core/rand.h"
#include "proto/json/arena.h"
#include "proto/llm/chat/chat.h"
#include "route/content/guardrails/personal.h"

static void redact(struct guard *guard, struct json_parser *json)
{
	struct slice redacted;

	if (guard_find_unready(&guard->policy)) {
		guard_refuse(
			guard, api_error_overloaded(SLICE("guardrail_unavailable"),
				       SLICE("The patterns of a guardrail are not compiled. Try again in a moment.")));
		return;
	}
	guard->tools = guard_tools_open(json);
	if (!guard->tools) {
		guard_refuse(guard, api_error_no_memory());
		return;
	}
	redacted = personal_hide_copy(guard, json);
	if (!guard_refuses(guard))
		guard_parse(guard, json, redacted);
	guard_tools_close(guard->tools);
}

bool conversations_guard_items(struct request *request, struct json_parser *json, struct api_error *refusal)
{
	const struct guardrails *const levels[PII_CUSTOM_SETS_MAX] = {&request->settings->guardrails,
		request->workspace ? &request->workspace->guardrails : NULL,
		request->key->team_rules ? &request->key->team_rules->guardrails : NULL, &request->key->guardrails};
	struct guard guard = {.arena = &request->arena,
		.master_key = request->settings->admin.master_key,
		.workspace = request->key->workspace};
	uint64_t seed;

	rand_system(&seed, sizeof(seed));
	guard_init(&guard, levels, seed);
	guard_check_size(&guard, json_document(json).size);
	if (guard.policy.limits_languages)
		guard_check_language(&guard, json);
	if (json_parse_copy(json, &request->arena, chat_member_json(json, 0, SLICE("items"))) < 0)
		guard_refuse(&guard, api_error_no_memory());
	if (!guard_refuses(&guard) && guard.policy.searches_requests && guard.policy.action == GUARD_REDACT)
		redact(&guard, json);
	*refusal = guard.refusal;
	return !guard_refuses(&guard);
}
