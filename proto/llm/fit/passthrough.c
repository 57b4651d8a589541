/*
 * The root of a request that passes in its own dialect. One walk finds the members that may need fitting. Options are
 * read into a chat, fitted as a translated request's are, and edited where they then differ.
 */
#include "proto/llm/fit/passthrough.h"

#include "proto/llm/chat/reading.h"

enum field {
	MESSAGES,
	MAX_TOKENS,
	MAX_COMPLETION_TOKENS,
	MAX_OUTPUT_TOKENS,
	TOOLS,
	TOOL_CHOICE,
	INPUT,
	SYSTEM,
	RESPONSE_FORMAT,
	TEXT,
	USER,
	SAFETY_IDENTIFIER,
	PROMPT_CACHE_KEY,
	METADATA,
	/* Options, in the order of option_of(), and then those of thinking. */
	TEMPERATURE,
	TOP_P,
	TOP_K,
	PRESENCE_PENALTY,
	FREQUENCY_PENALTY,
	STOP,
	REASONING_EFFORT,
	REASONING,
	THINKING,
	OUTPUT_CONFIG,
	FIELDS
};

static const struct slice names[FIELDS] = {
	[MESSAGES] = SLICE_INIT("messages"),
	[MAX_TOKENS] = SLICE_INIT("max_tokens"),
	[MAX_COMPLETION_TOKENS] = SLICE_INIT("max_completion_tokens"),
	[MAX_OUTPUT_TOKENS] = SLICE_INIT("max_output_tokens"),
	[TOOLS] = SLICE_INIT("tools"),
	[TOOL_CHOICE] = SLICE_INIT("tool_choice"),
	[INPUT] = SLICE_INIT("input"),
	[SYSTEM] = SLICE_INIT("system"),
	[RESPONSE_FORMAT] = SLICE_INIT("response_format"),
	[TEXT] = SLICE_INIT("text"),
	[USER] = SLICE_INIT("user"),
	[SAFETY_IDENTIFIER] = SLICE_INIT("safety_identifier"),
	[PROMPT_CACHE_KEY] = SLICE_INIT("prompt_cache_key"),
	[METADATA] = SLICE_INIT("metadata"),
	[TEMPERATURE] = SLICE_INIT("temperature"),
	[TOP_P] = SLICE_INIT("top_p"),
	[TOP_K] = SLICE_INIT("top_k"),
	[PRESENCE_PENALTY] = SLICE_INIT("presence_penalty"),
	[FREQUENCY_PENALTY] = SLICE_INIT("frequency_penalty"),
	[STOP] = SLICE_INIT("stop"),
	[REASONING_EFFORT] = SLICE_INIT("reasoning_effort"),
	[REASONING] = SLICE_INIT("reasoning"),
	[THINKING] = SLICE_INIT("thinking"),
	[OUTPUT_CONFIG] = SLICE_INIT("output_config"),
};

struct root {
	struct passthrough passthrough;
	struct json_edits *edits;
	uint32_t found;          /* a bit for each field */
	json_ref values[FIELDS]; /* set only where found */
};

static json_ref value_of(const struct root *root, enum field field)
{
	return root->found >> field & 1 ? root->values[field] : JSON_NONE;
}

static struct slice json_of(const struct root *root, enum field field)
{
	json_ref value = value_of(root, field);

	return chat_given(root->passthrough.p, value) ? json_raw(root->passthrough.p, value) : SLICE_NONE;
}

static inline void edit(struct root *root, json_ref member, struct slice mapped)
{
	if (!mapped.data || member == JSON_NONE || json_is_edited(root->edits, root->passthrough.p, member))
		return;
	if (mapped.size)
		json_replace(root->edits, root->passthrough.p, member, mapped);
	else
		json_remove(root->edits, root->passthrough.p, 0, member);
}

static inline void map_field(struct root *root, enum field field, fit_mapper *map)
{
	if (root->found >> field & 1)
		edit(root, root->values[field], map(&root->passthrough, root->values[field]));
}

static void find_fields(struct root *root, const struct api_request *request)
{
	const struct json_parser *p = root->passthrough.p;
	const char *const *known = root->passthrough.fit->rules->fields;

	for (json_ref v = json_first(p, 0); v != JSON_NONE; v = json_next(p, v)) {
		struct slice key;
		unsigned field = 0;

		if (v == request->model_value || v == request->stream_value || v == request->stream_options)
			continue;
		key = json_key(p, v);
		if (known && !slice_is_among(key, known) && !json_is_edited(root->edits, root->passthrough.p, v)) {
			edit(root, v, fit_map_drop(&root->passthrough, v));
			continue;
		}
		while (field < FIELDS && !slice_equal(key, names[field]))
			field++;
		if (field < FIELDS) {
			root->found |= 1u << field;
			root->values[field] = v;
		}
	}
}

/* ---- the answer's limit ---- */

static int64_t tokens_of(const struct root *root, enum field field)
{
	json_ref value = value_of(root, field);
	int64_t tokens;

	return value != JSON_NONE && json_integer(root->passthrough.p, value, &tokens) && tokens > 0 ? tokens : 0;
}

/* The field that limits the output. Chat completions have two, and the newer one wins. */
static enum field limit_field(const struct root *root)
{
	if (root->passthrough.api == API_RESPONSES)
		return MAX_OUTPUT_TOKENS;
	return root->passthrough.api == API_CHAT_COMPLETIONS && tokens_of(root, MAX_COMPLETION_TOKENS)
		       ? MAX_COMPLETION_TOKENS
		       : MAX_TOKENS;
}

static void name_limit(struct root *root)
{
	const struct chat_target *target = root->passthrough.fit->target;
	enum field right = target->max_completion_tokens ? MAX_COMPLETION_TOKENS : MAX_TOKENS;
	enum field wrong = target->max_completion_tokens ? MAX_TOKENS : MAX_COMPLETION_TOKENS;

	if (value_of(root, wrong) == JSON_NONE)
		return;
	if (limit_field(root) != wrong || !tokens_of(root, wrong)) {
		edit(root, root->values[wrong], FIT_REMOVED);
		return;
	}
	edit(root, value_of(root, right), FIT_REMOVED);
	json_rename(
		root->edits, root->passthrough.p, root->values[wrong], fit_quote(root->passthrough.fit, names[right]));
}

/* ---- options ---- */

static json_ref effort_value(const struct root *root)
{
	enum api api = root->passthrough.api;

	if (api == API_CHAT_COMPLETIONS)
		return value_of(root, REASONING_EFFORT);
	return json_member(
		root->passthrough.p, value_of(root, api == API_MESSAGES ? OUTPUT_CONFIG : REASONING), SLICE("effort"));
}

/* Where a chat has the options that are either kept or dropped. */
static struct slice *option_of(struct chat *chat, enum field field)
{
	struct slice *const options[] = {&chat->temperature, &chat->top_p, &chat->knobs[CHAT_TOP_K],
		&chat->knobs[CHAT_PRESENCE_PENALTY], &chat->knobs[CHAT_FREQUENCY_PENALTY], &chat->stops[0]};

	return options[field - TEMPERATURE];
}

static void read_options(const struct root *root, struct chat *chat)
{
	const struct json_parser *p = root->passthrough.p;
	struct fit *fit = root->passthrough.fit;
	struct slice choice = chat_member_text(p, value_of(root, TOOL_CHOICE), SLICE("type"));
	json_ref effort = effort_value(root);

	for (enum field field = TEMPERATURE; field <= STOP; field++)
		*option_of(chat, field) = json_of(root, field);
	if (chat->temperature.data)
		json_number(p, root->values[TEMPERATURE], &chat->temperature_number);
	chat->stop_count = chat->stops[0].data != NULL;
	chat->max_tokens = tokens_of(root, limit_field(root));
	chat->max_tokens_param = names[limit_field(root)];
	chat->effort = effort == JSON_NONE ? SLICE_NONE : json_string(p, effort);
	chat->from_messages = root->passthrough.api == API_MESSAGES;
	if (chat->from_messages && json_of(root, THINKING).data)
		chat_read_thinking(chat, p, root->values[THINKING]);
	if (slice_equal(choice, SLICE("any")) || slice_equal(choice, SLICE("tool")) ||
		slice_equal(choice, SLICE("function")) ||
		slice_equal(json_of(root, TOOL_CHOICE), SLICE("\"required\"")))
		chat->choice = CHAT_CHOICE_REQUIRED;
	if (fit->rules->thinking_switch)
		fit->has_own_switch = json_member(p, 0, slice_of_string(fit->rules->thinking_switch)) != JSON_NONE;
}

static struct slice map_effort(struct passthrough *passthrough, json_ref effort)
{
	return fit_map_text(passthrough, effort, passthrough->fit->chat->effort);
}

/* Maps a member of `output_config` or of `reasoning`. */
static struct slice map_config_member(struct passthrough *passthrough, json_ref member)
{
	return fit_key_is(passthrough, member, "effort") ? map_effort(passthrough, member) : FIT_SAME;
}

static struct slice map_object(struct passthrough *passthrough, json_ref object, fit_mapper *map)
{
	struct slice mapped = fit_map(passthrough, object, map);

	return slice_equal(mapped, SLICE("{}")) ? FIT_REMOVED : mapped;
}

static struct slice map_reasoning(struct passthrough *passthrough, json_ref reasoning)
{
	if (passthrough->fit->target->traits.thinking == THINKING_NEVER)
		return fit_map_drop(passthrough, reasoning);
	return map_object(passthrough, reasoning, map_config_member);
}

/* A budget of thinking may have become an effort that the request did not have. */
static void edit_output_config(struct root *root)
{
	struct passthrough *passthrough = &root->passthrough;
	struct fit *fit = passthrough->fit;
	json_ref config = value_of(root, OUTPUT_CONFIG);
	struct slice mapped = config == JSON_NONE ? FIT_SAME : map_object(passthrough, config, map_config_member),
		     effort;

	if (!fit->chat->effort.data || effort_value(root) != JSON_NONE) {
		edit(root, config, mapped);
		return;
	}
	effort = fit_join(fit, SLICE("\"effort\":\""), fit->chat->effort, SLICE("\""));
	if (config == JSON_NONE)
		json_insert(root->edits, passthrough->p, 0,
			fit_join(fit, SLICE("\"output_config\":{"), effort, SLICE("}")));
	else
		edit(root, config, fit_map_add(passthrough, config, mapped, effort));
}

/* Clearing old thoughts is refused where thinking is off. */
static struct slice map_context_edit(struct passthrough *passthrough, json_ref value)
{
	if (!slice_starts_with(chat_member_text(passthrough->p, value, SLICE("type")), SLICE("clear_thinking")))
		return FIT_SAME;
	fit_note(passthrough->fit, SLICE("context_management"));
	return FIT_REMOVED;
}

static void edit_thinking(struct root *root)
{
	const struct json_parser *p = root->passthrough.p;
	struct slice fitted = root->passthrough.fit->chat->thinking.json;
	json_ref context_edits;

	if (fitted.data == json_of(root, THINKING).data)
		return;
	edit(root, value_of(root, THINKING), fitted.data ? fitted : FIT_REMOVED);
	context_edits = json_member(p, json_member(p, 0, SLICE("context_management")), SLICE("edits"));
	if (!fitted.data && context_edits != JSON_NONE)
		edit(root, context_edits, fit_map(&root->passthrough, context_edits, map_context_edit));
}

static void edit_options(struct root *root, struct chat *chat)
{
	enum field limit = limit_field(root);

	if (!chat->stop_count)
		chat->stops[0] = SLICE_NONE;
	for (enum field field = TEMPERATURE; field <= STOP; field++)
		if (!option_of(chat, field)->data)
			edit(root, value_of(root, field), FIT_REMOVED);
	if (chat->max_tokens < tokens_of(root, limit))
		edit(root, root->values[limit], fit_number(root->passthrough.fit, chat->max_tokens));
	if (root->passthrough.api == API_CHAT_COMPLETIONS) {
		map_field(root, REASONING_EFFORT, map_effort);
		if (chat->own_members.size)
			json_insert(root->edits, root->passthrough.p, 0, slice_after(chat->own_members, 1));
	} else if (root->passthrough.api == API_RESPONSES) {
		map_field(root, REASONING, map_reasoning);
	} else {
		edit_thinking(root);
		edit_output_config(root);
	}
}

static bool may_change_options(const struct root *root)
{
	const struct chat_target *target = root->passthrough.fit->target;
	const struct model_traits *traits = &target->traits;

	if (root->found >> REASONING_EFFORT ||
		(root->found & 1u << TOOL_CHOICE && root->passthrough.fit->rules->forces_without_thinking))
		return true;
	if (root->found >> TEMPERATURE &&
		(!target->sampling || traits->sampling == SAMPLING_AT_EFFORT_NONE || traits->refuses_stop ||
			traits->refuses_penalties || traits->refuses_temperature_with_top_p))
		return true;
	return traits->max_output_tokens && tokens_of(root, limit_field(root)) > traits->max_output_tokens;
}

/* Other vendors' servers speak Messages too, and think by rules of their own. */
static enum fit_ending ending_of(const struct passthrough *passthrough, json_ref messages)
{
	if (passthrough->fit->target->traits.vendor != VENDOR_ANTHROPIC && !passthrough->fit->without_signatures)
		return FIT_ENDS_PLAINLY;
	if (passthrough->in_prefill && !chat_ends_in_pause(passthrough->p, messages))
		return FIT_ENDS_IN_PREFILL;
	if (passthrough->in_prefill && passthrough->fit->without_signatures) /* the paused turn has lost its thoughts */
		return FIT_ENDS_IN_UNTHOUGHT_CALL;
	return passthrough->calling && !passthrough->thought ? FIT_ENDS_IN_UNTHOUGHT_CALL : FIT_ENDS_PLAINLY;
}

/* ---- the rest ---- */

static struct slice map_user(struct passthrough *passthrough, json_ref user)
{
	return fit_map_text(passthrough, user, fit_user(passthrough->fit, json_string(passthrough->p, user)));
}

static struct slice map_cache_key(struct passthrough *passthrough, json_ref key)
{
	return fit_map_text(passthrough, key, fit_cache_key(passthrough->fit, json_string(passthrough->p, key)));
}

static struct slice map_metadata_member(struct passthrough *passthrough, json_ref member)
{
	return fit_key_is(passthrough, member, "user_id") ? map_user(passthrough, member) : FIT_SAME;
}

static struct slice map_metadata(struct passthrough *passthrough, json_ref metadata)
{
	return map_object(passthrough, metadata, map_metadata_member);
}

static struct slice map_chat_metadata(struct passthrough *passthrough, json_ref metadata)
{
	const struct json_parser *p = passthrough->p;

	if (!(passthrough->fit->rules->needs_store_for_metadata || passthrough->fit->target->withholds_metadata) ||
		json_is(p, json_member(p, 0, SLICE("store")), JSON_TRUE))
		return FIT_SAME;
	return fit_map_drop(passthrough, metadata);
}

static fit_mapper map_choice;

/* Each entry of allowed_tools names its tool as a choice does. */
static struct slice map_choice_member(struct passthrough *passthrough, json_ref member)
{
	if (fit_key_is(passthrough, member, "tools"))
		return fit_map(passthrough, member, map_choice);
	return fit_key_is(passthrough, member, "allowed_tools") ? map_choice(passthrough, member)
								: fit_map_named(passthrough, member);
}

static struct slice map_choice(struct passthrough *passthrough, json_ref choice)
{
	return fit_map(passthrough, choice, map_choice_member);
}

/* False: a tool has to stand in for it. */
static bool edit_format(struct root *root)
{
	struct fit *fit = root->passthrough.fit;
	const struct json_parser *p = fit->json;
	enum api api = root->passthrough.api;
	json_ref format = json_member(p, value_of(root, api == API_MESSAGES ? OUTPUT_CONFIG : TEXT), SLICE("format"));

	if (api == API_CHAT_COMPLETIONS)
		format = value_of(root, RESPONSE_FORMAT);
	if (chat_capability(chat_member_text(p, format, SLICE("type"))) & fit->target->lacks_formats)
		return false;
	return api != API_MESSAGES || format == JSON_NONE || !fit->target->traits.lacks_native_schema;
}

static void use_prompt_cache(struct root *root)
{
	struct passthrough *passthrough = &root->passthrough;
	struct slice key = fit_added_cache_key(passthrough->fit);

	if (passthrough->api == API_MESSAGES || passthrough->fit->rules->marks_contents)
		fit_place_marks(passthrough, value_of(root, TOOLS), value_of(root, SYSTEM), value_of(root, MESSAGES));
	else if (value_of(root, PROMPT_CACHE_KEY) != JSON_NONE)
		edit(root, root->values[PROMPT_CACHE_KEY], key);
	else if (key.data)
		json_insert(root->edits, passthrough->p, 0,
			fit_join(passthrough->fit, SLICE("\"prompt_cache_key\":"), key, SLICE_NONE));
}

int fit_passthrough(struct fit *fit, enum api api, const struct api_request *request, struct json_edits *edits)
{
	struct root root;

	root.passthrough = (struct passthrough){.fit = fit, .p = fit->json, .api = api};
	root.edits = edits;
	root.found = 0;
	find_fields(&root, request);
	for (json_ref v = chat_first(fit->json, value_of(&root, TOOLS)); v != JSON_NONE; v = json_next(fit->json, v))
		fit->keeps_names |= !fit_is_function(&root.passthrough, v);
	if (root.found & (1u << RESPONSE_FORMAT | 1u << TEXT | 1u << OUTPUT_CONFIG) && !edit_format(&root) &&
		!fit->keeps_format)
		return FIT_NEEDS_TRANSLATION;
	if (fit->conversation)
		use_prompt_cache(&root);
	map_field(&root, TOOLS, fit_map_tools);
	map_field(&root, TOOL_CHOICE, map_choice);
	if (api == API_MESSAGES) {
		map_field(&root, SYSTEM, fit_map_content);
		map_field(&root, METADATA, map_metadata);
	} else if (api == API_CHAT_COMPLETIONS) {
		map_field(&root, METADATA, map_chat_metadata);
	}
	map_field(&root, api == API_RESPONSES ? INPUT : MESSAGES, fit_map_messages);
	map_field(&root, USER, map_user);
	map_field(&root, SAFETY_IDENTIFIER, map_user);
	map_field(&root, PROMPT_CACHE_KEY, map_cache_key);
	if (may_change_options(&root) && fit_open_chat(fit)) {
		read_options(&root, fit->chat);
		fit_options(fit, ending_of(&root.passthrough, value_of(&root, MESSAGES)));
		edit_options(&root, fit->chat);
	}
	if (api == API_CHAT_COMPLETIONS && fit->target->one_limit_name)
		name_limit(&root);
	return fit->out_of_memory ? -ENOMEM : 0;
}
