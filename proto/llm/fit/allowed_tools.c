/* OpenAI's choice `allowed_tools`. A translated request offers only the tools that it lists. */
#include "proto/llm/fit/internal.h"

static struct fit_known_word **link_of(
	struct fit_known_word **allowed, struct slice group, struct slice name, uint64_t *hash)
{
	*hash = chat_hash(name) + 31 * chat_hash(group);
	return fit_link_of(allowed, *hash);
}

/* Chat completions nest the name under the entry's type. An entry without a name, such as tool_search, is its type. */
static void add_entry(struct fit *fit, struct fit_known_word **allowed, json_ref entry)
{
	const struct json_parser *p = fit->json;
	struct slice type = chat_member_text(p, entry, SLICE("type"));
	json_ref nested = type.size ? json_member(p, entry, type) : JSON_NONE;
	struct slice name = chat_member_text(p, nested == JSON_NONE ? entry : nested, SLICE("name"));
	struct slice group = chat_member_text(p, entry, SLICE("namespace"));
	struct fit_known_word **link;
	uint64_t hash;

	if (slice_equal(type, SLICE("namespace")))
		link = link_of(allowed, name, SLICE_NONE, &hash);
	else
		link = link_of(allowed, group, name.size ? name : type, &hash);
	if (!*link && (*link = fit_alloc(fit, sizeof(**link))))
		(*link)->hash = hash;
}

/* An entry names a tool with or without its namespace, or a whole namespace. */
static bool is_allowed(struct fit_known_word **allowed, const struct chat_tool *tool)
{
	struct slice group = tool->origin && tool->origin->group.size ? tool->origin->group : SLICE("functions");
	uint64_t hash;

	return *link_of(allowed, SLICE_NONE, tool->name, &hash) || *link_of(allowed, group, tool->name, &hash) ||
	       *link_of(allowed, group, SLICE_NONE, &hash);
}

int fit_allowed_tools(struct fit *fit, struct api_problem *problem)
{
	struct chat *chat = fit->chat;
	struct fit_known_word *allowed = NULL;
	struct chat_tool *last = NULL;

	if (chat_forces_tool(chat) && fit->target->traits.refuses_forced_tools) {
		chat_need(chat, CHAT_FORCED_TOOLS, SLICE("tool_choice"));
		return chat_check(chat, ~(uint32_t)CHAT_FORCED_TOOLS, problem);
	}
	for (json_ref v = json_first(fit->json, chat->allowed_tools); v != JSON_NONE; v = json_next(fit->json, v))
		add_entry(fit, &allowed, v);
	for (struct chat_tool *tool = chat->tools; tool; tool = tool->next) {
		if (!is_allowed(&allowed, tool)) {
			fit_note(fit, SLICE("allowed_tools"));
			continue;
		}
		*(last ? &last->next : &chat->tools) = tool;
		last = tool;
	}
	if (last) {
		last->next = NULL;
		chat->last_tool = last;
		return 0;
	}
	if (chat_forces_tool(chat) && !fit->out_of_memory)
		return chat_refuse(problem, SLICE("unsupported_feature"),
			SLICE("'tool_choice' requires a call, but allows no tool that this model is offered."),
			SLICE("tool_choice"));
	chat->choice = chat->tools ? CHAT_CHOICE_NONE : CHAT_CHOICE_UNSAID;
	return 0;
}
