/* Prompt-cache marks. A writer spells those that are left: as cache_control, cachePoint or prompt_cache_breakpoint. */
#include "proto/llm/fit/internal.h"

enum { MARKS_MAX = 4 }; /* at Anthropic, Bedrock and OpenAI alike */

struct marks {
	struct fit *fit;
	struct slice *kept[MARKS_MAX];
	unsigned count;
};

/* If there are too many marks, the last ones stay, since they cover the most. */
static void count_mark(struct marks *marks, struct slice *mark, bool taken)
{
	struct slice **slot = &marks->kept[marks->count % MARKS_MAX];
	struct slice *dropped = taken ? *slot : mark;

	if (!mark->data)
		return;
	if (dropped)
		fit_drop(marks->fit, dropped, chat_cache_param(marks->fit->chat));
	if (taken) {
		*slot = mark;
		marks->count++;
	}
}

static void move_mark(struct slice *from, struct slice *to)
{
	if (from->data)
		*to = *from;
	*from = SLICE_NONE;
}

static bool has_lifetime(struct slice mark)
{
	return slice_contains(mark, SLICE("\"ttl\""));
}

static bool takes_marks(const struct fit *fit, bool on_tool)
{
	const struct model_traits *traits = &fit->target->traits;

	if (fit->rules->cache_marks == FIT_MARKS_BREAKPOINTS)
		return traits->takes_cache_breakpoints && !fit->target->old_version && !on_tool;
	if (fit->rules->cache_marks == FIT_MARKS_IN_CHATS)
		return model_caches_by_marks(traits) && !(fit->refused_extras & FIT_EXTRA_MARKS);
	if (fit->rules->cache_marks == FIT_MARKS_BY_VENDOR &&
		(traits->lacks_prompt_cache || traits->converse_refuses_cache_points))
		return false;
	if (fit->rules->cache_marks == FIT_MARKS_BY_VENDOR)
		return traits->vendor == VENDOR_UNKNOWN || traits->vendor == VENDOR_ANTHROPIC ||
		       (traits->vendor == VENDOR_AMAZON && !on_tool);
	return fit->rules->cache_marks == FIT_MARKS_BLOCKS;
}

/* Bedrock refuses a mark behind a document that is no PDF, and sends a text that may be cited as such a document. */
bool fit_part_takes_mark(const struct fit *fit, const struct chat_part *part)
{
	if (part->kind == CHAT_THINKING || part->kind == CHAT_REDACTED_THINKING)
		return false;
	if (fit->rules->cache_marks == FIT_MARKS_IN_CHATS)
		return part->kind != CHAT_TOOL_CALL;
	if (fit->rules->cache_marks != FIT_MARKS_BY_VENDOR)
		return true;
	if (part->kind == CHAT_FILE)
		return slice_equal_nocase(part->media_type, SLICE("application/pdf"));
	return !part->citable;
}

/* Amazon's own models refuse a mark that names a lifetime, and Qwen has only one lifetime. */
static void fit_lifetime(struct fit *fit, struct slice *mark)
{
	const struct model_traits *traits = &fit->target->traits;

	if ((traits->vendor != VENDOR_AMAZON && !traits->needs_cache_marks) || !mark->data || !has_lifetime(*mark))
		return;
	*mark = SLICE("{\"type\":\"ephemeral\"}");
	fit_note(fit, SLICE("cache_control.ttl"));
}

/*
 * A tool result is marked as a whole. OpenAI and OpenRouter mark only content, so there its last part gets the mark.
 * Other proxies copy such a mark to a place where Anthropic refuses it.
 */
static void fit_part(struct marks *marks, struct chat_part *part)
{
	bool only_content = marks->fit->rules->cache_marks == FIT_MARKS_BREAKPOINTS;
	bool taken = takes_marks(marks->fit, false);

	for (struct chat_part *inner = part->content.first; inner; inner = inner->next)
		move_mark(&inner->cache_control, &part->cache_control);
	if ((only_content || marks->fit->rules->marks_contents) && part->content.last) {
		move_mark(&part->cache_control, &part->content.last->cache_control);
		part = part->content.last;
	}
	if (part->cache_control.data && !fit_part_takes_mark(marks->fit, part))
		taken = false;
	if (only_content && (part->kind == CHAT_TOOL_CALL || part->kind == CHAT_TOOL_RESULT))
		taken = false;
	if (taken && only_content && has_lifetime(part->cache_control))
		fit_note(marks->fit, SLICE("cache_control.ttl"));
	if (taken)
		fit_lifetime(marks->fit, &part->cache_control);
	count_mark(marks, &part->cache_control, taken);
}

void fit_cache_marks(struct fit *fit)
{
	struct chat *chat = fit->chat;
	struct marks marks = {.fit = fit};

	if (chat->last_message)
		move_mark(&chat->cache_control, &chat->last_message->parts.last->cache_control);
	for (struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		count_mark(&marks, &tool->cache_control, takes_marks(fit, true));
	for (struct chat_message *message = chat->messages; message; message = message->next)
		for (struct chat_part *part = message->parts.first; part; part = part->next)
			fit_part(&marks, part);
	if (marks.count && fit->rules->cache_marks == FIT_MARKS_IN_CHATS)
		fit->sent_extras |= FIT_EXTRA_MARKS;
}
