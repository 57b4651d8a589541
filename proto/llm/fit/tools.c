/* A chat's tools and its response format. Where the model cannot take the format, a forced tool stands in for it. */
#include "proto/llm/fit/internal.h"

#define FORMAT_TOOL SLICE("tollgate_json_answer")

static bool is_true(struct slice json)
{
	return slice_equal(json, SLICE("true"));
}

static void fit_strictness(struct fit *fit, struct slice *strict, json_ref schema, bool of_tool)
{
	if (!is_true(*strict) || fit_claim_strict(fit, schema, of_tool))
		return;
	*strict = SLICE("false");
	fit_note(fit, SLICE("strict"));
}

static void note_unenforced(struct fit *fit, struct slice schema)
{
	if (!fit_open_changes(fit) || !(fit->changes->unenforced.schema = arena_copy(fit->arena, schema)).data)
		fit->out_of_memory = true;
}

static void fit_tool(struct fit *fit, struct chat_tool *tool, bool strict)
{
	struct slice schema;

	tool->name = fit_declared_name(fit, tool->name, tool->origin);
	if (!tool->parameters.data && strict)
		tool->parameters = SLICE("{\"type\":\"object\",\"properties\":{},\"additionalProperties\":false}");
	if (!tool->parameters_value)
		return;
	schema = fit_tool_schema(fit, tool->parameters_value, strict);
	if (schema.data)
		tool->parameters = schema;
}

static bool needs_format_tool(struct fit *fit)
{
	const struct chat *chat = fit->chat;

	if (chat->format == CHAT_FORMAT_TEXT)
		return false;
	if (chat->tools && (fit->rules->refuses_json_with_tools || fit->target->traits.refuses_json_with_tools))
		return true;
	/* Claude has no format that it does not enforce. */
	return (chat->needs & fit->target->lacks_formats) ||
	       (chat->format == CHAT_FORMAT_JSON_SCHEMA && fit->rules->schema == FIT_SCHEMA_CLAUDE &&
		       !fit_claim_strict(fit, chat->schema_value, false));
}

/* Adds the tool that stands for the response format. The model must then call it or one of the client's tools. */
static void add_format_tool(struct fit *fit)
{
	struct chat *chat = fit->chat;
	bool alone = (!chat->tools && !chat->search) || chat->choice == CHAT_CHOICE_NONE;
	struct chat_tool *tool = chat_add_tool(chat);

	if (!tool || !fit_open_changes(fit)) {
		fit->out_of_memory = true;
		return;
	}
	tool->name = fit->changes->format_tool = chat->choice_name = FORMAT_TOOL;
	tool->description = fit_join(fit,
		SLICE("Always give your final answer by calling this tool once. Its input is the answer."),
		chat->schema_description.size ? SLICE(" ") : SLICE_NONE, chat->schema_description);
	tool->parameters = SLICE("{\"type\":\"object\",\"properties\":{},\"additionalProperties\":true}");
	if (chat->format == CHAT_FORMAT_JSON_SCHEMA) {
		tool->parameters = chat->schema;
		tool->parameters_value = chat->schema_value;
	}
	chat->choice = alone ? CHAT_CHOICE_TOOL : CHAT_CHOICE_REQUIRED;
	if (fit->target->traits.refuses_forced_tools)
		chat->choice = CHAT_CHOICE_AUTO;
	if (alone && chat->choice == CHAT_CHOICE_AUTO) /* the client has forbidden its own tools */
		chat->tools = tool;
}

static int replace_format(struct fit *fit, struct api_problem *problem)
{
	struct chat *chat = fit->chat;
	bool schema = chat->format == CHAT_FORMAT_JSON_SCHEMA;
	struct slice param = chat->need_params[__builtin_ctz(schema ? CHAT_JSON_SCHEMA : CHAT_JSON_OBJECT)];

	if (schema && !fit_may_be_object(fit, chat->schema_value, chat->schema_value, 0))
		return chat_refuse(problem, SLICE("unsupported_feature"),
			SLICE("This model takes such a schema only with the type object. Wrap the schema in one."),
			param);
	fit_note(fit, param);
	if (!chat_forces_tool(chat)) /* else the answer is a call, which has no format */
		add_format_tool(fit);
	chat->format = CHAT_FORMAT_TEXT;
	return 0;
}

static void fit_format(struct fit *fit)
{
	struct chat *chat = fit->chat;
	struct slice schema;

	if (fit->in_own_api && is_true(chat->schema_strict))
		return;
	schema = fit_format_schema(fit, chat->schema_value);
	if (schema.data)
		chat->schema = schema;
	if (fit->rules->strict_needs_all)
		fit_strictness(fit, &chat->schema_strict, chat->schema_value, false);
}

/* A choice names a tool without its namespace; a tool that has none goes first. */
static void fit_choice(struct fit *fit)
{
	struct chat *chat = fit->chat;
	const struct chat_tool *chosen = NULL;

	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		if (slice_equal(tool->name, chat->choice_name) && (!chosen || !tool->origin))
			chosen = tool;
	chat->choice_name = fit_name(fit, chat->choice_name, chosen ? chosen->origin : NULL);
}

static void fit_spare_search(struct fit *fit)
{
	if (fit->target->takes_spare_search && !(fit->refused_extras & FIT_EXTRA_SEARCH)) {
		fit->sent_extras |= FIT_EXTRA_SEARCH;
		return;
	}
	fit->chat->search = nullptr;
	fit_note(fit, SLICE("web_search"));
}

/* A model that is offered only one tool, and has to call some tool, needs no name. */
static void force_without_name(struct chat *chat)
{
	for (struct chat_tool *tool = chat->tools; tool; tool = tool->next) {
		if (!slice_equal(tool->name, chat->choice_name))
			continue;
		tool->next = nullptr;
		chat->tools = chat->last_tool = tool;
		chat->choice = CHAT_CHOICE_REQUIRED;
	}
}

/* Says by the list of tools what the provider does not take from a choice. */
static void fit_forcing(struct fit *fit)
{
	const struct fit_rules *rules = fit->rules;
	struct chat *chat = fit->chat;

	if (chat->choice == CHAT_CHOICE_TOOL &&
		(rules->forcing != FIT_FORCES_BY_NAME ||
			(rules->forces_without_thinking && fit->target->traits.always_thinks)))
		force_without_name(chat);
	if (rules->forcing != FIT_FORCES_NOTHING)
		return;
	if (chat->choice == CHAT_CHOICE_NONE)
		chat->tools = chat->last_tool = nullptr;
	if (chat_forces_tool(chat))
		fit_note(fit, SLICE("tool_choice"));
	chat->choice = CHAT_CHOICE_UNSAID;
}

int fit_tools(struct fit *fit, struct api_problem *problem)
{
	struct chat *chat = fit->chat;
	const struct slice strict_schema =
		chat->format == CHAT_FORMAT_JSON_SCHEMA && is_true(chat->schema_strict) ? chat->schema : SLICE_NONE;
	bool all_strict = false;

	if (chat->needs & CHAT_SPARE_SEARCH)
		fit_spare_search(fit);
	if (chat->allowed_tools && fit_allowed_tools(fit, problem) < 0)
		return -EINVAL;
	if (!chat->tools && chat_forces_tool(chat)) {
		chat->choice = CHAT_CHOICE_UNSAID;
		fit_note(fit, SLICE("tool_choice"));
	}
	if (needs_format_tool(fit) && replace_format(fit, problem) < 0)
		return -EINVAL;
	if (chat->format == CHAT_FORMAT_JSON_SCHEMA)
		fit_format(fit);
	if (strict_schema.data && (chat->format != CHAT_FORMAT_JSON_SCHEMA || !is_true(chat->schema_strict) ||
					  !slice_equal(chat->schema, strict_schema)))
		note_unenforced(fit, strict_schema);
	if (chat->choice == CHAT_CHOICE_TOOL)
		fit_choice(fit);
	for (const struct chat_tool *tool = chat->tools; tool && fit->rules->strict_for_all; tool = tool->next)
		all_strict |= is_true(tool->strict);
	for (struct chat_tool *tool = chat->tools; tool; tool = tool->next) {
		fit_strictness(fit, &tool->strict, tool->parameters_value ? tool->parameters_value : JSON_NONE, true);
		fit_tool(fit, tool, all_strict || is_true(tool->strict));
	}
	fit_forcing(fit);
	return 0;
}
