/*
 * How much a model thinks. Clients say it by an effort, a budget or Claude's `thinking`; each model takes some of
 * these. Afterwards chat->effort is a word that the model takes, and chat->thinking is set only for Claude.
 */
#include "proto/llm/fit/internal.h"

/* In the order of the bits of enum model_effort. */
enum { NONE, MINIMAL, LOW, MEDIUM, HIGH, XHIGH, MAX, LEVELS };

static const struct slice words[LEVELS] = {SLICE_INIT("none"), SLICE_INIT("minimal"), SLICE_INIT("low"),
	SLICE_INIT("medium"), SLICE_INIT("high"), SLICE_INIT("xhigh"), SLICE_INIT("max")};

enum { CLAUDE_BUDGET_TOKENS_MIN = 1024 }; /* so a request of Messages with no higher limit expects no thinking */

/* Returns LEVELS for an unknown effort. */
static unsigned level_of(struct slice effort)
{
	unsigned level = 0;

	while (level < LEVELS && !slice_equal(effort, words[level]))
		level++;
	return level;
}

static struct slice effort_param(const struct chat *chat)
{
	if (chat->thinking.implies_effort)
		return SLICE("thinking");
	return chat->from_messages ? SLICE("output_config.effort") : SLICE("reasoning_effort");
}

static void drop_effort(struct fit *fit)
{
	fit_drop(fit, &fit->chat->effort, effort_param(fit->chat));
}

/* The next higher effort that the model takes, else its highest; but "xhigh" never becomes the dearer "max". */
static void choose_effort(struct fit *fit, uint32_t efforts)
{
	unsigned level = level_of(fit->chat->effort);
	uint32_t higher = efforts >> level << level, lower = efforts & ~higher;

	if (level == LEVELS || !efforts || (efforts >> level & 1))
		return;
	if (higher && !(level == XHIGH && lower))
		fit->chat->effort = words[__builtin_ctz(higher)];
	else
		fit->chat->effort = words[31 - __builtin_clz(lower)];
	fit_note(fit, effort_param(fit->chat));
}

/* ---- Claude ---- */

/* What the client asked for, in a mode that the model has. */
static enum chat_thinking_mode claude_mode(const struct chat *chat, const struct model_traits *traits)
{
	enum chat_thinking_mode mode = chat->thinking.mode;

	if (mode == CHAT_THINKS_BETWEEN_TOOLS && (traits->takes_between_tools || traits->thinking == THINKING_UNKNOWN))
		return mode;
	if (mode == CHAT_THINKS_NOT || mode == CHAT_THINKS_BETWEEN_TOOLS || level_of(chat->effort) == NONE)
		return traits->always_thinks ? CHAT_THINKS_UNSAID : CHAT_THINKS_NOT;
	if (traits->thinking != THINKING_BY_BUDGET && traits->thinking != THINKING_ADAPTIVE)
		return mode;
	if (mode == CHAT_THINKS_UNSAID && (chat->from_messages || !chat->effort.data))
		return mode;
	if (traits->thinking == THINKING_BY_BUDGET || (mode == CHAT_THINKS_BY_BUDGET && !traits->refuses_budget))
		return CHAT_THINKS_BY_BUDGET;
	return CHAT_THINKS_ADAPTIVELY;
}

/*
 * A budget is part of the answer's limit, which is never raised: money was reserved for it. 0: there is no room. A
 * Claude that takes a budget does not reason if the limit is 1,024 or less, if a tool is forced, or in a tool loop that
 * began without reasoning.
 */
static int64_t claude_budget(struct fit *fit, bool limit_lowered)
{
	const struct chat *chat = fit->chat;
	int64_t limit = chat->max_tokens ? chat->max_tokens : fit->target->max_tokens_default;
	bool own = chat->thinking.mode == CHAT_THINKS_BY_BUDGET;
	int64_t budget = own ? chat->thinking.budget_tokens : chat_effort_budget(chat->effort);

	if (budget < CLAUDE_BUDGET_TOKENS_MIN && !chat->from_messages) /* other makers' budgets begin lower */
		budget = CLAUDE_BUDGET_TOKENS_MIN;
	if (budget < limit || (own && chat->from_messages && !limit_lowered)) /* interleaved thinking may exceed it */
		return budget;
	fit_note(fit, chat->from_messages ? SLICE("thinking") : effort_param(chat));
	if (limit <= CLAUDE_BUDGET_TOKENS_MIN)
		return 0;
	return limit / 2 > CLAUDE_BUDGET_TOKENS_MIN ? limit / 2 : CLAUDE_BUDGET_TOKENS_MIN;
}

static bool may_think(const struct fit *fit, enum chat_thinking_mode mode, enum fit_ending ending)
{
	const struct chat *chat = fit->chat;
	bool client_forces = chat_forces_tool(chat) && !(fit->changes && fit->changes->format_tool.data);

	if (mode == CHAT_THINKS_BY_BUDGET)
		return !chat_forces_tool(chat) && ending == FIT_ENDS_PLAINLY;
	if (mode == CHAT_THINKS_ADAPTIVELY)
		return ending != FIT_ENDS_IN_PREFILL && (!client_forces || chat->thinking.mode == mode);
	return true;
}

static struct slice claude_json(struct fit *fit, enum chat_thinking_mode mode, int64_t budget_tokens)
{
	if (mode == CHAT_THINKS_UNSAID)
		return SLICE_NONE;
	if (mode == CHAT_THINKS_NOT)
		return SLICE("{\"type\":\"disabled\"}");
	if (mode == CHAT_THINKS_ADAPTIVELY && fit->target->traits.hides_thinking)
		return SLICE("{\"type\":\"adaptive\",\"display\":\"summarized\"}");
	if (mode == CHAT_THINKS_ADAPTIVELY)
		return SLICE("{\"type\":\"adaptive\"}");
	return fit_join(
		fit, SLICE("{\"type\":\"enabled\",\"budget_tokens\":"), fit_number(fit, budget_tokens), SLICE("}"));
}

/* Where only its budget changes, the client's `thinking` keeps its other members, such as `display`. */
static struct slice with_other_members(struct fit *fit, struct slice json)
{
	static const char *const written[] = {"type", "budget_tokens", NULL};
	json_ref own = json_member(fit->json, 0, SLICE("thinking"));
	struct text others = {0};

	fit->out_of_memory |= !chat_add_other_members(fit->json, own, written, fit->arena, &others);
	return json.size ? fit_join(fit, slice_of(json.data, json.size - 1), text_slice(&others), SLICE("}")) : json;
}

static void fit_claude_effort(struct fit *fit, enum chat_thinking_mode mode)
{
	const struct model_traits *traits = &fit->target->traits;
	struct chat *chat = fit->chat;
	bool refused = traits->thinking == THINKING_BY_BUDGET && !traits->efforts;
	bool said_by_mode = (chat->thinking.implies_effort && mode != CHAT_THINKS_ADAPTIVELY) ||
			    (mode == CHAT_THINKS_NOT && level_of(chat->effort) == NONE) ||
			    (refused && !chat->from_messages);

	if (said_by_mode)
		chat->effort = SLICE_NONE;
	else if (refused)
		drop_effort(fit);
	else
		choose_effort(fit, (traits->efforts ? traits->efforts : (1u << LEVELS) - 1) >> LOW << LOW);
}

static void fit_claude(struct fit *fit, enum fit_ending ending, bool limit_lowered)
{
	struct chat *chat = fit->chat;
	struct chat_thinking *thinking = &chat->thinking;
	enum chat_thinking_mode mode = claude_mode(chat, &fit->target->traits);
	int64_t budget_tokens = mode == CHAT_THINKS_BY_BUDGET ? claude_budget(fit, limit_lowered) : 0;

	if (!may_think(fit, mode, ending) || (mode == CHAT_THINKS_BY_BUDGET && !budget_tokens)) {
		fit_note(fit, chat->from_messages ? SLICE("thinking") : effort_param(chat));
		mode = CHAT_THINKS_UNSAID;
	}
	fit_claude_effort(fit, mode);
	if (mode == thinking->mode && budget_tokens == thinking->budget_tokens)
		return;
	fit_drop(fit, &thinking->json, SLICE("thinking"));
	thinking->json = claude_json(fit, mode, budget_tokens);
	if (chat->from_messages && mode == CHAT_THINKS_BY_BUDGET && thinking->mode == mode)
		thinking->json = with_other_members(fit, thinking->json);
	thinking->mode = mode;
}

/* ---- all ---- */

static void forget_thinking(struct fit *fit)
{
	struct chat_thinking *thinking = &fit->chat->thinking;

	if (thinking->json.data && thinking->mode != CHAT_THINKS_NOT && !fit->chat->effort.data)
		fit_note(fit, SLICE("thinking"));
	thinking->json = SLICE_NONE;
	thinking->mode = CHAT_THINKS_UNSAID;
}

/* Whether the kind's way to stop thinking is worth trying with this model. */
static bool may_switch(const struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;

	return !(fit->refused_extras & FIT_EXTRA_SWITCH) && fit->target->reasoning && !traits->always_thinks &&
	       traits->thinking != THINKING_NEVER && fit_is_open_model(fit);
}

static void write_switch(struct fit *fit)
{
	struct slice name = fit_join(fit, SLICE(",\""), slice_of_string(fit->rules->thinking_switch), SLICE("\":"));

	fit->chat->own_members = fit_join(fit, fit->chat->own_members, name, slice_of_string(fit->rules->thinking_off));
}

/* Stops thinking in the kind's own words, if the client has declined it or a forced tool rules it out. */
static bool switch_off(struct fit *fit)
{
	const struct fit_rules *rules = fit->rules;
	struct chat *chat = fit->chat;
	uint32_t efforts = fit->target->traits.efforts;
	bool by_effort = level_of(chat->effort) == NONE;
	bool declined =
		by_effort || chat->thinking.mode == CHAT_THINKS_NOT || chat->thinking.mode == CHAT_THINKS_BETWEEN_TOOLS;
	bool forced = rules->forces_without_thinking && chat_forces_tool(chat) && !fit->has_own_switch;

	if ((!declined && !forced) || !may_switch(fit))
		return false;
	if (by_effort && !forced && (efforts ? efforts & EFFORT_NONE : rules->takes_effort_none))
		return false;
	if (!declined)
		fit_note(fit, SLICE("thinking"));
	chat->effort = rules->thinking_switch ? SLICE_NONE : words[NONE];
	chat->thinking = (struct chat_thinking){0};
	if (rules->thinking_switch && !fit->has_own_switch)
		write_switch(fit);
	fit->sent_extras |= FIT_EXTRA_SWITCH;
	return true;
}

/* Claude's "disabled" is the effort "none", for a model that is known to take that. */
static void turn_off(struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;
	bool can =
		(traits->efforts & EFFORT_NONE) || (traits->thinking == THINKING_BY_BUDGET && !traits->always_thinks);

	if (can && !fit->chat->effort.data)
		fit->chat->effort = words[NONE];
	else
		fit_note(fit, SLICE("thinking"));
}

void fit_short_answer(struct fit *fit)
{
	const struct chat_target *target = fit->target;
	const struct model_traits *traits = &target->traits;
	struct chat *chat = fit->chat;
	bool is_short = chat->max_tokens && chat->max_tokens <= CLAUDE_BUDGET_TOKENS_MIN;
	bool is_said = chat->effort.data || chat->thinking.json.data || target->keeps_no_effort;
	bool has_none = traits->thinking == THINKING_BY_EFFORT
				? traits->efforts & EFFORT_NONE
				: traits->thinking == THINKING_BY_BUDGET && traits->vendor == VENDOR_GOOGLE;

	if (fit->rules->thinking_switch &&
		!fit->rules->takes_effort_none) /* the operator has set up an engine's default */
		has_none |= traits->reasons_for_minutes && may_switch(fit);
	if (is_short && !is_said && has_none && !traits->always_thinks && target->reasoning && !target->old_version &&
		!fit->rules->only_claude)
		chat->effort = words[NONE];
}

void fit_thinking(struct fit *fit, enum fit_ending ending, bool limit_lowered)
{
	const struct model_traits *traits = &fit->target->traits;

	if ((fit->rules->thinking_switch || fit->rules->takes_effort_none) && switch_off(fit))
		return;
	if (!fit->chat->effort.data && !fit->chat->thinking.json.data)
		return;
	if (!fit->target->reasoning || traits->thinking == THINKING_NEVER ||
		(fit->target->old_version && traits->thinking == THINKING_UNKNOWN)) {
		drop_effort(fit);
		forget_thinking(fit);
	} else if (fit->rules->only_claude || (fit->rules->serves_claude && traits->vendor == VENDOR_ANTHROPIC)) {
		fit_claude(fit, ending, limit_lowered);
	} else {
		choose_effort(fit, traits->efforts);
		if (fit->chat->thinking.mode == CHAT_THINKS_NOT ||
			fit->chat->thinking.mode == CHAT_THINKS_BETWEEN_TOOLS)
			turn_off(fit);
		forget_thinking(fit);
	}
}
