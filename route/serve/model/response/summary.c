/* The summary that reports a call's cost and usage to its client. */
#include "route/serve/model/response/response.h"

#include "core/clock.h"
#include "route/content/guardrails/events.h"
#include "route/serve/model/billing/output.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/state/cache.h"

#include <assert.h>

static void print_usage(const struct usage *usage, struct text *json)
{
	text_append(json, ",\"usage\":{\"prompt_tokens\":", usage->prompt_tokens);
	text_append(json, ",\"completion_tokens\":", usage->completion_tokens);
	text_append(json, ",\"total_tokens\":", usage->prompt_tokens + usage->completion_tokens);
	text_append(json, ",\"cached_tokens\":", usage->cached_tokens);
	text_append(json, ",\"reasoning_tokens\":", usage->reasoning_tokens);
	if (usage->estimated)
		text_literal(json, ",\"estimated\":true}");
	else
		text_literal(json, ",\"estimated\":false}");
}

static void print_output_cap(const struct attempt *attempt, struct text *json)
{
	uint64_t tokens = output_cap_told(attempt);

	if (!tokens)
		return;
	text_append(json, ",\"output_cap\":", tokens);
}

void summary_print(const struct model_call *call, const struct attempt *attempt, struct text *json)
{
	const struct request *request = call->request;

	text_append(json, "{\"request_id\":\"", request_id(request));
	text_append(json, "\",\"routing_decision\":\"", choice_strategy(call), "\",\"cost_usd\":");
	text_usd(json, call->base.charge.cost.total_nusd);
	if (call->base.charge.cost.incomplete)
		text_literal(json, ",\"cost_incomplete\":true");
	text_literal(json, ",\"latency_ms\":");
	text_milli(json, (request_now_ns(request) - request->received_ns) / NS_PER_US);
	text_add(json, call_used_fallback(call) ? SLICE(",\"fallback_used\":true") : SLICE(",\"fallback_used\":false"));
	if (call->payload.stream) { /* a stream's headers were sent before these were known */
		text_literal(json, ",\"model\":");
		text_add(json, attempt ? attempt->model_json : call->cache->model_json);
		print_usage(&call->base.charge.usage, json);
		print_output_cap(attempt, json);
	}
	text_literal(json, "}");
}

struct slice summary_open(const struct dialect *client, struct slice last, struct text *end)
{
	const char *brace;

	if (!client->refuses_comments) {
		text_literal(end, SUMMARY_COMMENT);
		return last;
	}
	brace = memrchr(last.data, '}', last.size);
	assert(brace); /* the event is an object */
	text_append(end, slice_of(last.data, (size_t)(brace - last.data)), ",\"x-llm-gateway\":");
	return slice_after(last, (size_t)(brace - last.data));
}

void summary_close(const struct dialect *client, struct slice rest, struct text *end)
{
	if (!client->refuses_comments)
		text_literal(end, "\n\n");
	text_add(end, rest);
}

/* The summary begins with the request's id, which nothing else in the last event has in this form. */
static void add_to_summary(struct model_call *call, struct slice member)
{
	struct slice last = call->base.last_bytes, joined;
	struct arena *arena = &call->request->arena;
	LOCAL_TEXT(lead, 32 + REQUEST_ID_BYTES);
	const char *found;
	size_t at;

	text_append(&lead, "{\"request_id\":\"", request_id(call->request), "\"");
	found = last.size ? memmem(last.data, last.size, lead.data, lead.size) : NULL;
	if (!found)
		return;
	at = (size_t)(found - last.data) + lead.size;
	arena->max_bytes += last.size + ARENA_BLOCK_BYTES; /* storing may have failed at the bound */
	joined = arena_join_padded(arena,
		(const struct iovec[]){
			iovec_of(slice_of(last.data, at)), iovec_of(member), iovec_of(slice_after(last, at))},
		3);
	if (joined.data)
		call->base.last_bytes = joined;
}

void summary_tell_unstored(struct model_call *call)
{
	const struct slice header = SLICE("X-Gateway-Stored: false\r\n");
	struct text *headers = &call->base.response.headers;

	if (call->is_unstored)
		return;
	call->is_unstored = true;
	if (call->payload.stream)
		add_to_summary(call, SLICE(",\"stored\":false"));
	else if (headers->capacity - headers->size >= header.size)
		text_add(headers, header);
}
