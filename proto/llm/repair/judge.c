/* Judging answers by their content: see judge.h. */
#include "proto/llm/repair/judge.h"

#include "core/arena_text.h"
#include "core/search.h"

/* These bound the search for each call. A server that repeats its ids has short ones, and uses them from the start. */
enum { LISTED_ID_BYTES_MAX = 128, LIST_BYTES_MAX = 64 * 1024 };

bool judge_list_call_id(struct slice id, struct arena *arena, struct text *used)
{
	if (id.size > LISTED_ID_BYTES_MAX || used->size > LIST_BYTES_MAX)
		return true;
	if (!arena_text_reserve(arena, used, id.size + 2))
		return false;
	text_append(used, "\n", id, "\n");
	return true;
}

bool judge_needs_call_id(struct call_ids ids, struct slice id)
{
	LOCAL_TEXT(line, LISTED_ID_BYTES_MAX + 2);

	if (!id.size || !ids.used.size)
		return !id.size;
	text_append(&line, "\n", id, "\n");
	return !line.full && search_word(ids.used, text_slice(&line));
}

void judge_make_call_id(uint64_t seed, uint32_t number, struct text *id)
{
	const uint64_t both[] = {seed, number};
	uint64_t hash = chat_hash(slice_of(both, sizeof(both)));

	text_literal(id, "call_");
	text_hex(id, &hash, sizeof(hash));
}

enum chat_finish judge_finish(enum chat_finish said, bool called)
{
	if (said == CHAT_FINISH_LENGTH || said == CHAT_FINISH_FILTER)
		return said;
	if (called)
		return CHAT_FINISH_TOOLS;
	return said == CHAT_FINISH_TOOLS ? CHAT_FINISH_STOP : said;
}

bool judge_silence_fails(enum chat_finish finish, const struct usage *usage, bool hollow)
{
	if (finish == CHAT_FINISH_STOP)
		return hollow || (usage->present && !usage->completion_tokens);
	return finish == CHAT_FINISH_NONE || finish == CHAT_FINISH_TOOLS;
}

static int complete_call(struct chat_part *call, struct arena *arena, struct call_ids ids, uint32_t number)
{
	struct text id;

	if (judge_no_arguments(call->arguments))
		call->arguments = SLICE("{}");
	if (!judge_needs_call_id(ids, call->id))
		return 0;
	id = arena_text(arena, CALL_ID_BYTES);
	judge_make_call_id(ids.seed, number, &id);
	call->id = text_slice(&id);
	return id.full ? -ENOMEM : 0;
}

int judge_answer(struct chat_answer *answer, struct arena *arena, struct call_ids ids)
{
	uint32_t call_count = 0;
	bool served = false;

	for (struct chat_answer *choice = answer; choice; choice = choice->next) {
		uint32_t count_before = call_count;

		for (struct chat_part *part = choice->parts.first; part; part = part->next)
			if (part->kind == CHAT_TOOL_CALL && complete_call(part, arena, ids, call_count++) < 0)
				return -ENOMEM;
		served |= choice->parts.first || !judge_silence_fails(choice->finish, &answer->usage, answer->hollow);
		choice->finish = judge_finish(choice->finish, call_count > count_before);
	}
	return served ? 0 : -ENODATA;
}
