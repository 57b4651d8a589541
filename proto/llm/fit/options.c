/* A request's limit, sampling, stops and user, the same for translated and passing requests. */
#include "proto/llm/fit/internal.h"

static bool lower_limit(struct fit *fit)
{
	struct chat *chat = fit->chat;
	int64_t most = fit->target->traits.max_output_tokens;

	if (!most || chat->max_tokens <= most)
		return false;
	chat->max_tokens = most;
	fit_note(fit, chat->max_tokens_param.data ? chat->max_tokens_param : SLICE("max_tokens"));
	return true;
}

static bool samples(const struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;
	struct slice effort = fit->chat->effort;
	bool may_be_none = effort.data ? slice_equal(effort, SLICE("none")) : fit->target->keeps_no_effort;

	if (traits->sampling == SAMPLING_WITHOUT_REASONING && traits->vendor != VENDOR_ANTHROPIC && effort.data &&
		!slice_equal(effort, SLICE("none")))
		return false;
	if (traits->sampling == SAMPLING_AT_EFFORT_NONE && !may_be_none)
		return false;
	return fit->target->sampling;
}

static void fit_sampling(struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;
	struct chat *chat = fit->chat;
	bool claude_thinks =
		chat->thinking.mode == CHAT_THINKS_BY_BUDGET || chat->thinking.mode == CHAT_THINKS_ADAPTIVELY;
	bool refused = !samples(fit);

	if (refused || (claude_thinks && chat->temperature_number != 1))
		fit_drop(fit, &chat->temperature, SLICE("temperature"));
	if (refused || claude_thinks || (chat->temperature.data && traits->refuses_temperature_with_top_p))
		fit_drop(fit, &chat->top_p, SLICE("top_p"));
	if (refused || claude_thinks)
		fit_drop(fit, &chat->knobs[CHAT_TOP_K], SLICE("top_k"));
	if (refused || traits->refuses_penalties) {
		fit_drop(fit, &chat->knobs[CHAT_PRESENCE_PENALTY], SLICE("presence_penalty"));
		fit_drop(fit, &chat->knobs[CHAT_FREQUENCY_PENALTY], SLICE("frequency_penalty"));
	}
}

void fit_options(struct fit *fit, enum fit_ending ending)
{
	struct chat *chat = fit->chat;

	fit_thinking(fit, ending, lower_limit(fit));
	fit_sampling(fit);
	if (chat->stop_count && fit->target->traits.refuses_stop) {
		chat->stop_count = 0;
		fit_note(fit, SLICE("stop"));
	}
	if (fit->rules->fields && !slice_is_among(SLICE("verbosity"), fit->rules->fields))
		fit_drop(fit, &chat->verbosity, chat->verbosity_param);
	chat->user = fit_user(fit, chat->user);
}

int fit_enforce_stops(struct fit *fit, struct fit_stops *stops)
{
	if (!stops || !fit_open_changes(fit))
		return -ENOMEM;
	fit->changes->stops = stops;
	return 0;
}
