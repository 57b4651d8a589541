/* What a call is routed by: its score, the rule that applies, and its own hints, each overriding the one before. */
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/billing/side_calls.h"
#include "route/serve/model/replay/levels.h"
#include "route/serve/model/routing/provider_objects.h"
#include "route/serve/model/routing/prompt_cache.h"
#include "route/serve/model/replay/recall.h"
#include "route/serve/model/state/shadow.h"

#include "core/clock.h"
#include "route/routing/auto/rank.h"
#include "route/routing/auto/rules.h"

#include <endian.h>
#include <math.h>

static const struct {
	struct slice name, strategy;
} priorities[] = {
	[PRIORITY_COST] = {SLICE_INIT("cost"), SLICE_INIT("cost_optimized")},
	[PRIORITY_LATENCY] = {SLICE_INIT("latency"), SLICE_INIT("latency_optimized")},
	[PRIORITY_QUALITY] = {SLICE_INIT("quality"), SLICE_INIT("quality_optimized")},
};

/* ---- the score ---- */

/* Returns the first message that answers the user, or NULL. */
static const struct chat_message *first_answer(const struct chat *chat)
{
	const struct chat_message *message = chat->messages;

	while (message && message->role != CHAT_USER)
		message = message->next;
	while (message && message->role != CHAT_ASSISTANT)
		message = message->next;
	return message;
}

/* Of the messages before `end`, returns the user's last one that has text, or else the last of any role that has. */
static const struct chat_message *last_said(const struct chat *chat, const struct chat_message *end)
{
	const struct chat_message *last = NULL, *last_of_user = NULL;

	for (const struct chat_message *message = chat->messages; message != end; message = message->next)
		for (const struct chat_part *part = message->parts.first; part; part = part->next)
			if (part->kind == CHAT_TEXT && part->text.size) {
				last = message;
				if (message->role == CHAT_USER)
					last_of_user = message;
				break;
			}
	return last_of_user ? last_of_user : last;
}

/* Returns the message's texts, joined by newlines in the arena if there are several; only the last if out of memory. */
static struct slice text_of(struct model_call *call, const struct chat_message *message)
{
	struct text joined = text_over(NULL, 0);
	struct slice only = SLICE_NONE;
	size_t size = 0;
	unsigned count = 0;

	for (const struct chat_part *part = message ? message->parts.first : NULL; part; part = part->next)
		if (part->kind == CHAT_TEXT && part->text.size) {
			only = chat_unescaped(part->text, part->escaped);
			size += only.size + 1;
			count++;
		}
	if (count > 1)
		joined = arena_text(&call->request->arena, size);
	if (!joined.data)
		return only;
	for (const struct chat_part *part = message->parts.first; part; part = part->next)
		if (part->kind == CHAT_TEXT && part->text.size)
			text_append(&joined, chat_unescaped(part->text, part->escaped), "\n");
	return text_slice(&joined);
}

static struct analysis_shape shape_of(
	const struct model_call *call, const struct chat *chat, const struct chat_message *end)
{
	struct analysis_shape shape = {
		.prompt_bytes = call->payload.body.size - (end ? call->prompt_cache.later_bytes : 0),
		.max_tokens = chat->max_tokens > 0 ? (uint64_t)chat->max_tokens : 0,
		.schema = chat->format != CHAT_FORMAT_TEXT};

	for (const struct chat_message *message = chat->messages; message != end; message = message->next) {
		shape.message_count++;
		for (const struct chat_part *part = message->parts.first; part; part = part->next)
			shape.image_count += part->kind == CHAT_IMAGE;
	}
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		shape.tool_count++;
	return shape;
}

/*
 * A body that is not a valid chat is left for the provider to refuse, and is scored neither easy nor hard. Under
 * `auto`, a conversation that uses the prompt cache is scored by its first turn, so that every node keeps it with one
 * model.
 */
void choice_score(struct model_call *call)
{
	const struct chat *chat = recall_chat(call);
	uint64_t bucket = BUCKET_STANDARD;
	const struct chat_message *end = NULL;
	struct analysis_shape shape;
	struct analysis *analysis;

	if (chat && call->inputs.replayed) {
		call->inputs.assumed |= !INPUTS_FIRST(&call->inputs, INPUT_BUCKET, &bucket);
		call->choice.score.bucket = (enum route_bucket)(bucket % ROUTE_BUCKETS);
		return;
	}
	analysis = chat ? arena_alloc(&call->request->arena, sizeof(*analysis)) : NULL;
	if (!analysis)
		return;
	if (prompt_cache_unranked_bytes(call) && slice_equal(call->model_name, SLICE("auto")))
		end = first_answer(chat);
	shape = shape_of(call, chat, end);
	analyse(analysis, call->shard->terms, text_of(call, last_said(chat, end)), &shape);
	score_analysis(analysis, &call->choice.score);
	call->choice.scored = true;
	bucket = call->choice.score.bucket;
	INPUTS_NOTE(&call->inputs, INPUT_BUCKET, &bucket);
}

/* ---- rules ---- */

/* The endpoint's own rules come first. */
static const struct rule_settings *match(struct model_call *call, const struct rule_facts *inputs)
{
	const struct routing_features *routing = &call->request->settings->routing.more;
	const struct endpoint_settings *endpoint = call->base.endpoint ? call->base.endpoint->settings : NULL;
	struct rule_shares shares = {0};
	const struct rule_settings *rule =
		endpoint ? rules_match(endpoint->rules, endpoint->rule_count, inputs, &shares) : NULL;

	if (rule) {
		call->choice.rule = (unsigned)(rule - endpoint->rules) + 1;
		return rule;
	}
	rule = rules_match(routing->rules, routing->rule_count, inputs, &shares);
	if (rule)
		call->choice.rule = (unsigned)(rule - routing->rules) + 1;
	return rule;
}

static bool has_rules(const struct model_call *call)
{
	return call->request->settings->routing.more.rule_count ||
	       (call->base.endpoint && call->base.endpoint->settings->rule_count);
}

static bool rules_need(const struct model_call *call, bool (*need)(const struct rule_settings *rules, unsigned count))
{
	const struct routing_features *routing = &call->request->settings->routing.more;

	return need(routing->rules, routing->rule_count) ||
	       (call->base.endpoint &&
		       need(call->base.endpoint->settings->rules, call->base.endpoint->settings->rule_count));
}

static uint32_t place_of(const struct model_call *call, struct slice caller)
{
	return rules_place(model_index_id(call->request->snapshot->model_index, call->model_name), caller);
}

uint32_t choice_place_of(const struct model_call *call, const struct receipt *receipt)
{
	struct slice caller = receipt->user.size ? receipt->user : receipt->run;

	return caller.size ? place_of(call, caller) : 0;
}

/* A receipt has no conversation. If no rule asked for its place at the time, a replay draws one by the request's id. */
static uint32_t find_place(struct model_call *call)
{
	uint32_t place = choice_place_of(call, &call->base.receipt);
	uint64_t conversation;

	if (place)
		return place;
	if (call->inputs.replayed) {
		call->inputs.assumed = true;
		return place_of(call, slice_of(&call->request->id, sizeof(call->request->id)));
	}
	conversation = htole64(stay_conversation_of(call));
	return place_of(call, slice_of(&conversation, sizeof(conversation)));
}

/*
 * Chance has picked the callers of a share, so it must not refuse those who may not use its model. Nor must it change
 * who pays: a caller's own credential goes only to the model that they chose. A batch's line has no fallback, a prompt
 * beyond the window would fail in each turn, and an advisor may be allowed only at the requested model's provider.
 */
static bool may_use_share(struct model_call *call, const struct rule_settings *rule)
{
	const struct model_index *index = call->request->snapshot->model_index;
	const struct model_settings *model = model_index_find(index, slice_of_string(rule->use_model));

	if (plan_takes_own_credential(call, model_index_find(index, call->model_name)) ||
		(call->objects && call->objects->line))
		return false;
	if (!model)
		return slice_equal(slice_of_string(rule->use_model), SLICE("auto"));
	return call_may_use(call, model) && side_models_allowed_at(call, model) &&
	       (!model->context_window || payload_tokens_by_size(&call->payload) <= model->context_window);
}

/*
 * The shape takes a reading of all messages, which only a rule that asks for it is worth. `monthly_spend_pct`
 * counts the cost of calls that have ended, and no reservations.
 */
static void apply_rules(struct model_call *call)
{
	uint64_t shape = rules_need(call, rules_need_shape) ? recall_shape(call) : 0;
	const struct rule_facts inputs = {.models = call->request->snapshot->model_index,
		.model = call->model_name,
		.region = slice_of_string(call->request->settings->region),
		.input_tokens = payload_tokens_by_size(&call->payload),
		.bucket = call->choice.score.bucket,
		.wall_ns = call->request->received_wall_ns,
		.key = call->request->key,
		.place = call->choice.place,
		.monthly_spend_percent = rules_need(call, rules_need_spend) ? levels_month_percent(call) : -1,
		.has_tools = shape & SHAPE_TOOLS,
		.has_images = shape & SHAPE_IMAGES,
		.has_schema = shape & SHAPE_SCHEMA};
	const struct rule_settings *rule = match(call, &inputs);

	call->choice.is_share = rule && rule->has_percent && rule->use_model;
	if (call->choice.is_share && !may_use_share(call, rule)) {
		call->choice.is_share = false;
		call->choice.rule = 0;
		return;
	}
	if (rule && rule->use_priority >= 0)
		call->choice.priority = (enum route_priority)rule->use_priority;
	if (rule && rule->use_model)
		call->choice.model = slice_of_string(rule->use_model);
}

/* ---- hints ---- */

json_ref choice_hint(const struct model_call *call, struct slice name)
{
	const struct json_parser *json = call->payload.json;
	json_ref value;

	if (call->payload.asked.hints == JSON_NONE || json_type(json, call->payload.asked.hints) != JSON_OBJECT)
		return JSON_NONE;
	value = json_member(json, call->payload.asked.hints, name);
	return value != JSON_NONE && json_type(json, value) == JSON_NULL ? JSON_NONE : value;
}

static bool read_priority(const struct model_call *call, struct input_hints *hints)
{
	const struct json_parser *json = call->payload.json;
	json_ref value = choice_hint(call, SLICE("priority"));

	if (value == JSON_NONE)
		return true;
	for (unsigned i = 0; i < countof(priorities); i++) {
		if (json_type(json, value) == JSON_STRING &&
			slice_equal(json_string(json, value), priorities[i].name)) {
			hints->given |= HINT_PRIORITY;
			hints->priority = i;
			return true;
		}
	}
	return false;
}

static bool read_number(struct model_call *call, struct slice name, double most, double *number)
{
	const struct json_parser *json = call->payload.json;
	json_ref value = choice_hint(call, name);

	if (value == JSON_NONE)
		return true;
	return json_number(json, value, number) && *number >= 0 && *number <= most;
}

static enum call_step refuse_hint(struct model_call *call, struct slice param, struct slice message)
{
	return call_refuse(&call->base, api_error_of(400, SLICE("invalid_value"), message, param));
}

static void apply_hints(struct call_choice *choice, const struct input_hints *hints)
{
	if (hints->given & HINT_PRIORITY && hints->priority <= PRIORITY_QUALITY)
		choice->priority = (enum route_priority)hints->priority;
	if (hints->given & HINT_LATENCY)
		choice->latency_ns = hints->latency_ns;
	if (hints->given & HINT_QUALITY) {
		choice->quality_milli = (uint32_t)hints->quality_milli;
		choice->quality_asked = true;
	}
}

static enum call_step read_hints(struct model_call *call)
{
	double latency_ms = NAN, quality = NAN;
	struct input_hints hints = {0};

	if (!read_priority(call, &hints))
		return refuse_hint(call, SLICE("x-routing-hints.priority"),
			SLICE("This routing hint has to be \"cost\", \"latency\" or \"quality\"."));
	if (!read_number(call, SLICE("max_latency_ms"), 3600000, &latency_ms))
		return refuse_hint(call, SLICE("x-routing-hints.max_latency_ms"),
			SLICE("This routing hint has to be a number of milliseconds, 0 to 3600000."));
	if (!read_number(call, SLICE("min_quality_score"), 1, &quality))
		return refuse_hint(call, SLICE("x-routing-hints.min_quality_score"),
			SLICE("This routing hint has to be a number from 0 to 1."));
	if (!isnan(latency_ms)) {
		hints.given |= HINT_LATENCY;
		hints.latency_ns = (uint64_t)(latency_ms * NS_PER_MS);
	}
	if (!isnan(quality)) {
		hints.given |= HINT_QUALITY;
		hints.quality_milli = (uint32_t)(quality * 1000);
	}
	INPUTS_NOTE(&call->inputs, INPUT_HINTS, &hints);
	apply_hints(&call->choice, &hints);
	return CALL_NEXT;
}

enum call_step choice_make(struct model_call *call)
{
	const struct settings *settings = call->request->settings;
	const struct routing_defaults defaults =
		routing_defaults(settings, call->request->workspace, call->request->key);
	struct call_choice *choice = &call->choice;
	struct input_hints hints;

	choice->model = call->model_name;
	choice->priority = defaults.priority;
	choice->latency_ns = (uint64_t)defaults.max_latency_ms * NS_PER_MS;
	choice->score.bucket = BUCKET_STANDARD;
	if (!payload_is_chat(&call->payload) || call->shadow)
		return CALL_NEXT;
	if (prompt_cache_may_apply(call->request))
		prompt_cache_survey(call, slice_equal(call->model_name, SLICE("auto")) || has_rules(call));
	if (slice_equal(call->model_name, SLICE("auto")) || settings->routing.score_always ||
		(has_rules(call) && rules_need(call, rules_need_score)))
		choice_score(call);
	if (has_rules(call) && !choice->place && rules_need(call, rules_need_place))
		choice->place = find_place(call);
	if (has_rules(call))
		apply_rules(call);
	choice->automatic = slice_equal(choice->model, SLICE("auto"));
	choice->quality_milli = rank_quality_milli(choice->score.bucket, defaults.quality_threshold_milli);
	if (call->inputs.replayed && INPUTS_FIRST(&call->inputs, INPUT_HINTS, &hints))
		apply_hints(choice, &hints);
	return call->payload.asked.hints == JSON_NONE ? CALL_NEXT : read_hints(call);
}

/* ---- names in receipts and headers ---- */

struct slice choice_priority_name(enum route_priority priority)
{
	return priorities[priority].name;
}

struct slice choice_strategy(const struct model_call *call)
{
	if (call->shadow)
		return call->shadow->kind->name;
	if (call->choice.automatic)
		return priorities[call->choice.priority].strategy;
	return call->choice.rule ? SLICE("rule") : SLICE("direct");
}

bool choice_shows_score(const struct model_call *call)
{
	return call->choice.scored && (call->choice.automatic || call->request->settings->routing.score_always);
}

struct slice choice_bucket(const struct model_call *call)
{
	return choice_shows_score(call) ? score_bucket_name(call->choice.score.bucket) : SLICE("direct");
}
