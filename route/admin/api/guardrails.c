/*
 * POST /admin/guardrails/test: what the guardrails in force do to a text. It is neither stored nor sent anywhere.
 * GET /admin/guardrails/checks: what each kind of hook has done on this node.
 */
#include "route/admin/api/admin.h"

#include "core/json_write.h"
#include "core/rand.h"
#include "proto/llm/chat/chat.h"
#include "route/content/guardrails/personal.h"
#include "route/serve/call/shard.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/offload.h"

enum { TEXT_BYTES_MAX = 8192 };

struct outcome {
	struct request *request;
	struct json_parser *json; /* the request's own */
	struct guard guard;
	struct slice text;
	struct slice sent; /* a JSON string; NULL data: nothing would be sent */
};

static void open_guard(struct request *request, const struct key_settings *key, struct guard *guard)
{
	const struct workspace_settings *workspace =
		key ? tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace))
		    : NULL;
	const struct guardrails *const levels[PII_CUSTOM_SETS_MAX] = {&request->settings->guardrails,
		workspace ? &workspace->guardrails : NULL, key && key->team_rules ? &key->team_rules->guardrails : NULL,
		key ? &key->guardrails : NULL};

	*guard = (struct guard){.arena = &request->arena,
		.tools = guard_tools_open(request->worker->json),
		.master_key = request->settings->admin.master_key,
		.workspace = key ? key->workspace : ""};
	guard_init(guard, levels, rand_u64(&request->worker->shard->rand));
	if (!guard->tools)
		guard_refuse(guard, api_error_no_memory());
	if (guard_find_unready(&guard->policy))
		guard_refuse(
			guard, api_error_overloaded(SLICE("guardrail_unavailable"),
				       SLICE("The patterns of a guardrail are not compiled. Try again in a moment.")));
}

/* The text is checked as the only message of a chat, in the order of a call's checks. */
static struct slice check(struct guard *guard, struct json_parser *json, struct slice text)
{
	struct text chat = {0};

	guard_add(guard, &chat, SLICE("{\"messages\":[{\"role\":\"user\",\"content\":"));
	guard_add_quoted(guard, &chat, text);
	guard_add(guard, &chat, SLICE("}]}"));
	guard_check_size(guard, chat.size);
	if (guard_parse(guard, json, text_slice(&chat)) && guard->policy.limits_languages)
		guard_check_language(guard, json);
	if (guard_refuses(guard) || !guard_parse(guard, json, personal_hide(guard, json)))
		return SLICE_NONE;
	return chat_member_json(json, json_first(json, json_member(json, 0, SLICE("messages"))), SLICE("content"));
}

static void print_outcome(const struct request *request, struct text *json)
{
	const struct outcome *outcome = request_handler(request, HANDLER_GUARDRAILS_OUTCOME);
	const struct guard *guard = &outcome->guard;

	text_char(json, '{');
	if (json_put_known(json, "text", outcome->sent.data))
		text_add(json, outcome->sent);
	if (json_put_known(json, "blocked", guard_refuses(guard))) {
		text_char(json, '{');
		json_put_text(json, "kind", guard->refusal.kind);
		json_put_text_or_null(json, "rule", guard->refusal.rule);
		json_put_text(json, "message", guard->refusal.message);
		text_char(json, '}');
	}
	json_put_array(json, "found");
	for (const struct found_kind *kind = guard->kinds; kind; kind = kind->next) {
		if (!kind->count)
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "kind", kind->name);
		json_put_u64(json, "count", kind->count);
		text_char(json, '}');
	}
	text_char(json, ']');
	json_put_bool(json, "hooks_skipped", guard->policy.hook_moments & 1 << HOOK_REQUEST);
	text_literal(json, "}\n");
}

static void check_offloaded(void *user)
{
	struct outcome *outcome = user;

	outcome->sent = check(&outcome->guard, outcome->json, outcome->text);
}

static void answer(void *user)
{
	struct outcome *outcome = user;
	struct request *request = outcome->request;

	guard_tools_close(outcome->guard.tools);
	if (request->gone)
		return;
	request_set_handler(request, HANDLER_GUARDRAILS_OUTCOME, outcome);
	if (guard_refuses(&outcome->guard) && outcome->guard.refusal.status != 422)
		request_refuse(request, &outcome->guard.refusal);
	else
		request_answer_printed(request, MEDIA_JSON, print_outcome);
	request_set_handler(request, HANDLER_NONE, NULL);
}

/* The patterns may be the asker's own, so even a short text can take long. */
static void start_check(struct request *request, const struct key_settings *key, struct slice text)
{
	struct outcome *outcome = arena_alloc(&request->arena, sizeof(*outcome));

	if (outcome)
		*outcome = (struct outcome){
			request, request_open_parser(request), .text = arena_copy(&request->arena, text)};
	if (!outcome || !outcome->json || !outcome->text.data) {
		request_refuse_memory(request);
		return;
	}
	open_guard(request, key, &outcome->guard);
	request_offload(request, check_offloaded, answer, outcome);
}

static void admin_guardrails_test(struct request *request)
{
	struct json_parser *json = request->worker->json;
	const struct key_settings *key;
	struct slice text;

	if (!admin_read_object(request, NULL))
		return;
	key = bounds_item(
		request->admin.bounds, request->snapshot->keys, TENANT_KEY, chat_member_text(json, 0, SLICE("key")));
	text = chat_member_text(json, 0, SLICE("text"));
	if (!key && chat_given(json, json_member(json, 0, SLICE("key"))))
		page_refuse(request, 404, SLICE("key_not_found"),
			SLICE("There is no key with this id. GET /admin/keys lists them."), SLICE("key"));
	else if (!text.size || text.size > TEXT_BYTES_MAX)
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("'text' must be a string of 1 to 8,192 bytes."), SLICE("text"));
	else
		start_check(request, key, text);
}

static void print_checks(const struct request *request, struct text *json)
{
	const struct services *services = request->worker->services;

	text_literal(json, "{\"object\":\"list\",\"data\":[");
	for (unsigned kind = 0; kind < HOOK_KINDS; kind++) {
		uint64_t asked = CALL_SHARDS_SUM(services, metrics.hooks[kind].asked);

		json_put_object(json, NULL);
		json_put_string(json, "kind", hook_kind_names[kind]);
		for (unsigned verdict = 0; verdict < HOOK_VERDICTS; verdict++)
			json_put_u64(json, hook_verdict_names[verdict],
				CALL_SHARDS_SUM(services, metrics.hooks[kind].verdicts[verdict]));
		json_put_u64(json, "characters", CALL_SHARDS_SUM(services, metrics.hooks[kind].characters));
		if (json_put_known(json, "mean_latency_ms", asked))
			text_milli(json, CALL_SHARDS_SUM(services, metrics.hooks[kind].latency_ns) / asked / 1000);
		text_char(json, '}');
	}
	text_literal(json, "]}\n");
}

const struct route admin_guardrails_routes[] = {
	{ADMIN_PAGE("/admin/guardrails/checks", ACTION_VIEW_TENANTS, print_checks)},
	{ADMIN_ROUTE(HTTP_POST, "/admin/guardrails/test", ACTION_VIEW_TENANTS, admin_guardrails_test),
		.bounds = BOUNDS_TENANTS},
	{0},
};
