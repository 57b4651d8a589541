/* See references.h. The search follows the members that can hold a reference, and so skips schemas and arguments. */
#include "route/routing/deployments/references.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/known/tools.h"

enum use {
	USE_LEADS,          /* the member contains objects that may hold references */
	USE_NAMES,          /* any value of the member is a reference */
	USE_NAMES_OR_LEADS, /* a string is a reference; an object may have one as its `id`, or hold some */
	USE_CONTENTS,       /* the member contains Gemini's contents or parts */
	USE_ADDRESS,        /* a reference unless it is a public URL */
	USE_ITEM_ID,        /* a reference if the item has no other content */
};

struct member {
	struct slice name;
	enum use use;
};

static const struct member request_members[] = {
	{SLICE_INIT("messages"), USE_LEADS},
	{SLICE_INIT("input"), USE_LEADS},
	{SLICE_INIT("system"), USE_LEADS},
	{SLICE_INIT("extra_body"), USE_LEADS},
	{SLICE_INIT("conversation"), USE_NAMES},
	{SLICE_INIT("thread"), USE_NAMES},
	{SLICE_INIT("prompt"), USE_NAMES},
	{SLICE_INIT("cached_content"), USE_NAMES},
	{SLICE_INIT("container"), USE_NAMES_OR_LEADS},
	{SLICE_INIT("contents"), USE_CONTENTS},
	{SLICE_INIT("systemInstruction"), USE_CONTENTS},
	{SLICE_INIT("cachedContent"), USE_NAMES},
	{.name = {0}},
};

static const struct member gemini_members[] = {
	{SLICE_INIT("parts"), USE_CONTENTS},
	{SLICE_INIT("functionResponse"), USE_CONTENTS},
	{SLICE_INIT("fileData"), USE_CONTENTS},
	{SLICE_INIT("fileUri"), USE_ADDRESS},
	{.name = {0}},
};

static const struct member image_edit_members[] = {
	{SLICE_INIT("images"), USE_LEADS},
	{SLICE_INIT("mask"), USE_LEADS},
	{.name = {0}},
};

static const struct member inner_members[] = {
	{SLICE_INIT("content"), USE_LEADS},
	{SLICE_INIT("output"), USE_LEADS},
	{SLICE_INIT("file"), USE_LEADS},
	{SLICE_INIT("source"), USE_LEADS},
	{SLICE_INIT("environment"), USE_LEADS},
	{SLICE_INIT("skills"), USE_LEADS},
	{SLICE_INIT("input_image_mask"), USE_LEADS},
	{SLICE_INIT("google"), USE_LEADS},
	{SLICE_INIT("file_id"), USE_NAMES},
	{SLICE_INIT("file_ids"), USE_NAMES},
	{SLICE_INIT("vector_store_ids"), USE_NAMES},
	{SLICE_INIT("container_id"), USE_NAMES},
	{SLICE_INIT("skill_id"), USE_NAMES},
	{SLICE_INIT("cached_content"), USE_NAMES},
	{SLICE_INIT("container"), USE_NAMES_OR_LEADS},
	{SLICE_INIT("audio"), USE_NAMES_OR_LEADS},
	{SLICE_INIT("id"), USE_ITEM_ID},
	{.name = {0}},
};

static struct slice search(const struct json_parser *json, json_ref value, const struct member *members);

static bool is_empty(const struct json_parser *json, json_ref value)
{
	return !chat_given(json, value) ||
	       (json_type(json, value) == JSON_ARRAY && json_first(json, value) == JSON_NONE);
}

/* The Responses API takes an item without a type for a reference too. */
static bool is_item_reference(const struct json_parser *json, json_ref item)
{
	struct slice type = chat_member_text(json, item, SLICE("type"));

	if (!type.data)
		return is_empty(json, json_member(json, item, SLICE("role")));
	return slice_equal(type, SLICE("item_reference"));
}

static struct slice search_member(
	const struct json_parser *json, json_ref object, json_ref value, const struct member *member)
{
	switch (member->use) {
	case USE_NAMES:
		return is_empty(json, value) ? SLICE_NONE : member->name;
	case USE_ITEM_ID:
		return !is_empty(json, value) && is_item_reference(json, object) ? SLICE("item_reference") : SLICE_NONE;
	case USE_NAMES_OR_LEADS:
		if (json_type(json, value) == JSON_STRING || !is_empty(json, json_member(json, value, SLICE("id"))))
			return member->name;
		break;
	case USE_CONTENTS:
		return search(json, value, gemini_members);
	case USE_ADDRESS:
		return gemini_is_public_address(json_string(json, value)) ? SLICE_NONE : member->name;
	case USE_LEADS:
		break;
	}
	return search(json, value, inner_members);
}

static const struct member *member_named(const struct member *members, struct slice name)
{
	if (slice_equal(name, SLICE("role")) || slice_equal(name, SLICE("type")) || slice_equal(name, SLICE("text")))
		return NULL; /* the common case */
	for (; members->name.data; members++)
		if (members->name.size == name.size && members->name.data[0] == name.data[0] &&
			slice_equal(members->name, name))
			return members;
	return NULL;
}

/* The parser bounds the depth. */
static struct slice search(const struct json_parser *json, json_ref value, const struct member *members)
{
	enum json_type type = json_type(json, value);
	struct slice found = SLICE_NONE;

	if (type != JSON_ARRAY && type != JSON_OBJECT)
		return found;
	for (json_ref inner = json_first(json, value); inner != JSON_NONE && !found.data;
		inner = json_next(json, inner)) {
		const struct member *member = type == JSON_OBJECT ? member_named(members, json_key(json, inner)) : NULL;

		if (member)
			found = search_member(json, value, inner, member);
		else if (type == JSON_ARRAY)
			found = search(json, inner, members);
	}
	return found;
}

static void search_tool(void *context, const struct json_parser *json, json_ref tool)
{
	struct slice *found = context;

	if (found->data)
		return;
	if (slice_equal(json_key(json, tool), SLICE("fileSearch")) ||
		slice_equal(json_key(json, tool), SLICE("retrieval")))
		*found = SLICE("tools"); /* these tools of Gemini's read the account's stores */
	else
		*found = search(json, tool, inner_members);
}

struct slice references_find(const struct json_parser *json)
{
	struct slice found = search(json, 0, request_members);

	if (!found.data)
		tools_walk(&(struct tool_walk){json, search_tool, &found});
	return found;
}

struct slice references_find_in_image_edit(const struct json_parser *json)
{
	return search(json, 0, image_edit_members);
}
