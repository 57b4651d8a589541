/*
 * `stream_recovery: continue`. An attempt may continue the broken stream of another: its provider gets what was said so
 * far as the beginning of its answer. The gateway writes such streams from their first event on, in whichever dialect,
 * so that the client sees one answer, begun once and ended once.
 *
 * Only text can be continued: no tool calls, thoughts, refusals or several choices.
 */
#include "route/serve/attempt/internal.h"

#include "proto/llm/known/side_calls.h"

#include <errno.h>

/* Features that cannot start in the middle of a response, or are lost when the gateway writes it. */
enum { NOT_CONTINUED = CHAT_PREFILL | CHAT_LOGPROBS | CHAT_JSON_OBJECT | CHAT_JSON_SCHEMA };
enum { SAID_BYTES_MAX = 256 * 1024 };

/* The neutral form has no place for a provider's own compaction item, nor for what makes a call more than a function's.
 */
static bool loses_own_items(const struct attempt *attempt, const struct chat *chat)
{
	if (dialect_translates(attempt->request->dialect, attempt->candidate->dialect))
		return false;
	for (const struct chat_tool *tool = chat->tools; tool; tool = tool->next)
		if (tool->origin)
			return true;
	return chat->compacts;
}

static void note_side_call(void *context, const struct side_call *)
{
	*(bool *)context = true;
}

/* Side calls leave blocks in a response that the gateway cannot write. A translated request has no side calls. */
static bool has_side_calls(const struct attempt *attempt)
{
	bool found = false;
	const struct side_walk walk = {attempt->payload->json, note_side_call, &found};

	if (dialect_translates(attempt->request->dialect, attempt->candidate->dialect))
		return false;
	side_calls_of_members(&walk);
	side_calls_of_tools(&walk);
	return found;
}

static bool can_be_continued(struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	const struct chat *chat = payload_chat(attempt->payload);
	struct api_problem problem;

	return chat && chat->n <= 1 && !(chat->needs & NOT_CONTINUED) && !has_side_calls(attempt) &&
	       !loses_own_items(attempt, chat) &&
	       chat_check(chat, dialect_has(candidate->dialect, candidate->model, true), &problem) == 0;
}

void continuation_prepare(struct attempt *attempt)
{
	const struct attempt *before = attempt->options.continues;

	attempt->recovery.possible = before || can_be_continued(attempt);
	if (before)
		attempt->recovery.said = before->recovery.said;
}

static bool is_space(char c)
{
	return c == ' ' || c == '\n' || c == '\t' || c == '\r';
}

/* Appends the text so far as a prefill, without trailing white space, which some providers refuse. */
int continuation_edit_chat(struct attempt *attempt, struct chat *chat)
{
	struct slice said = text_slice(&attempt->recovery.said);
	int64_t spent = (int64_t)(said.size / USAGE_BYTES_PER_TOKEN);
	struct chat_message *message;
	struct chat_part *part;

	while (said.size && is_space(said.data[said.size - 1]))
		said.size--;
	attempt->recovery.unsent_bytes = (unsigned)(attempt->recovery.said.size - said.size);
	if (chat->max_tokens)
		chat->max_tokens = chat->max_tokens > spent ? chat->max_tokens - spent : 1;
	if (!said.size)
		return 0;
	message = chat_add_message(chat, CHAT_ASSISTANT);
	part = message ? chat_add_part(chat, &message->parts, CHAT_TEXT) : NULL;
	if (!part)
		return -ENOMEM;
	part->text = said;
	return 0;
}

/* Skips white space that the client already has. The provider did not see it in the prefill, and may repeat it. */
static void skip_unsent(struct attempt_recovery *recovery, struct slice *text)
{
	while (recovery->unsent_bytes && text->size && is_space(text->data[0])) {
		*text = slice_after(*text, 1);
		recovery->unsent_bytes--;
	}
	if (text->size)
		recovery->unsent_bytes = 0;
}

bool continuation_take_event(struct attempt *attempt, struct chat_event *event)
{
	struct attempt_recovery *recovery = &attempt->recovery;

	if (event->kind == CHAT_EVENT_START)
		return !attempt->options.continues;
	if (event->kind != CHAT_EVENT_TEXT) {
		recovery->possible = false;
		return true;
	}
	skip_unsent(recovery, &event->text);
	if (recovery->possible && recovery->said.size + event->text.size <= SAID_BYTES_MAX &&
		arena_text_reserve(&attempt->request->arena, &recovery->said, event->text.size))
		text_add(&recovery->said, event->text);
	else
		recovery->possible = false;
	return !attempt->options.continues || event->text.size;
}
