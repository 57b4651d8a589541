/* The order in which a chat is fitted, and what all steps use. */
#include "proto/llm/fit/internal.h"

void *fit_alloc(struct fit *fit, size_t size)
{
	void *memory = arena_zalloc(fit->arena, size);

	fit->out_of_memory |= !memory;
	return memory;
}

struct slice fit_join(struct fit *fit, struct slice a, struct slice b, struct slice c)
{
	struct text joined = arena_text(fit->arena, a.size + b.size + c.size + 1);

	text_append(&joined, a, b, c);
	fit->out_of_memory |= joined.full;
	return text_or(&joined, SLICE_NONE);
}

struct slice fit_quote(struct fit *fit, struct slice text)
{
	struct slice quoted = arena_quote(fit->arena, text);

	fit->out_of_memory |= !quoted.data;
	return quoted;
}

struct slice fit_number(struct fit *fit, int64_t number)
{
	struct text digits = arena_text(fit->arena, sizeof("-9223372036854775808"));

	text_i64(&digits, number);
	fit->out_of_memory |= digits.full;
	return text_or(&digits, SLICE_NONE);
}

bool fit_open_chat(struct fit *fit)
{
	if (fit->chat)
		return true;
	fit->chat = fit_alloc(fit, sizeof(*fit->chat));
	if (fit->chat)
		chat_init(fit->chat, fit->arena);
	return fit->chat;
}

bool fit_open_changes(struct fit *fit)
{
	if (!fit->changes)
		fit->changes = fit_alloc(fit, sizeof(*fit->changes));
	return fit->changes;
}

void fit_note(struct fit *fit, struct slice name)
{
	if (fit_open_chat(fit))
		chat_drop(fit->chat, name);
}

void fit_drop(struct fit *fit, struct slice *value, struct slice name)
{
	if (value->data)
		fit_note(fit, name);
	*value = SLICE_NONE;
}

static bool take_from_dropped(struct chat *chat, struct slice name)
{
	for (unsigned i = 0; i < chat->dropped_count; i++) {
		if (slice_equal(chat->dropped[i], name)) {
			chat->dropped_count--;
			memmove(&chat->dropped[i], &chat->dropped[i + 1], (chat->dropped_count - i) * sizeof(name));
			return true;
		}
	}
	return false;
}

/* Takes back the provider's own fields, which the reader dropped because the neutral form has no place for them. */
static void keep_own_fields(struct fit *fit, const char *const *fields)
{
	struct chat *chat = fit->chat;

	for (const char *const *field = fields; chat->dropped_count && field && *field; field++) {
		struct slice name = slice_of_string(*field), value = chat_member_json(fit->json, 0, name);

		if (!value.data || !take_from_dropped(chat, name))
			continue;
		if (slice_equal(name, SLICE("prompt_cache_key")) && value.data[0] == '"')
			value = fit_quote(fit, fit_cache_key(fit, chat_member_text(fit->json, 0, name)));
		chat->own_members =
			fit_join(fit, chat->own_members, fit_join(fit, SLICE(",\""), name, SLICE("\":")), value);
	}
}

int fit_chat(struct fit *fit, struct chat *chat, struct api_problem *problem)
{
	fit->chat = chat;
	if (fit->target->traits.refuses_several_answers && chat_check(chat, ~(uint32_t)CHAT_N, problem) < 0)
		return -EINVAL;
	if (!fit->target->old_version)
		keep_own_fields(fit, fit->rules->own_fields);
	if (fit->keeps_way && !fit->rules->fields)
		keep_own_fields(fit, (const char *const[]){"service_tier", NULL});
	if (fit->keeps_way && !fit->rules->fields && fit->in_own_api)
		keep_own_fields(fit, (const char *const[]){"speed", "inference_geo", NULL});
	if (fit->in_own_api && chat->from_messages) /* Claude Code's auto mode runs no tool without their verdicts */
		keep_own_fields(fit, (const char *const[]){"safeguards", NULL});
	if (fit_tools(fit, problem) < 0)
		return -EINVAL;
	fit_conversation(fit);
	chat->placeholder = fit_wants_placeholder(fit) ? SLICE(GEMINI_NO_SIGNATURE) : SLICE_NONE;
	if (fit->conversation)
		fit_use_prompt_cache(fit);
	fit_cache_marks(fit);
	if (chat->from_messages && !fit->in_own_api)
		fit_short_answer(fit);
	fit_options(fit, fit_ending_of(chat));
	if (chat->hides_thoughts && fit_open_changes(fit))
		fit->changes->hides_thoughts = true;
	return fit->out_of_memory ? -ENOMEM : 0;
}
