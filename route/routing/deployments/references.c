/* See references.h. The search follows the members that can hold a reference, and so skips schemas and arguments. */
#include "route/routing/deployments/references.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/gemini/client.h"
#include "proto/llm/known/tools.h"

enum { MEDIA_HEAD_BYTES = 256 };

enum use {
	USE_LEADS,          /* the member contains objects that may hold references */
	USE_NAMES,          /* any value of the member is a reference */
	USE_FILES,          /* the same; it is the id of a file, or a list of them */
	USE_NAMES_OR_LEADS, /* a string is a reference; an object may have one as its `id`, or hold some */
	USE_CONTENTS,       /* the member contains Gemini's contents or parts */
	USE_ADDRESS,        /* a reference unless it is a public URL */
	USE_MEDIA,          /* a string is content or its address; an object may have such a string */
	USE_SOURCE,         /* an object may have a `url`, or hold references */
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
	{SLICE_INIT("source"), USE_SOURCE},
	{SLICE_INIT("image_url"), USE_MEDIA},
	{SLICE_INIT("audio_url"), USE_MEDIA},
	{SLICE_INIT("video_url"), USE_MEDIA},
	{SLICE_INIT("document_url"), USE_MEDIA},
	{SLICE_INIT("file_url"), USE_MEDIA},
	{SLICE_INIT("file_data"), USE_MEDIA},
	{SLICE_INIT("input_audio"), USE_MEDIA},
	{SLICE_INIT("environment"), USE_LEADS},
	{SLICE_INIT("skills"), USE_LEADS},
	{SLICE_INIT("input_image_mask"), USE_LEADS},
	{SLICE_INIT("google"), USE_LEADS},
	{SLICE_INIT("file_id"), USE_FILES},
	{SLICE_INIT("file_ids"), USE_FILES},
	{SLICE_INIT("vector_store_ids"), USE_NAMES},
	{SLICE_INIT("container_id"), USE_NAMES},
	{SLICE_INIT("skill_id"), USE_NAMES},
	{SLICE_INIT("cached_content"), USE_NAMES},
	{SLICE_INIT("container"), USE_NAMES_OR_LEADS},
	{SLICE_INIT("audio"), USE_NAMES_OR_LEADS},
	{SLICE_INIT("id"), USE_ITEM_ID},
	{.name = {0}},
};

static const struct member media_members[] = {
	{SLICE_INIT("url"), USE_MEDIA},
	{SLICE_INIT("data"), USE_MEDIA},
	{.name = {0}},
};

/* A source's `data` may be any text. */
static const struct member source_members[] = {
	{SLICE_INIT("url"), USE_MEDIA},
	{.name = {0}},
};

struct walk {
	const struct json_parser *json;
	struct file_references *files; /* NULL: files are references like any other */
	struct slice found;            /* among the tools */
};

static struct slice search(const struct walk *walk, json_ref value, const struct member *members);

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

/*
 * A provider opens gs://, s3:// and the like with its credential. A value without a colon is bare base64, unless it is
 * Google's files/ID.
 */
static bool is_private_address(struct slice media)
{
	struct slice head = slice_of(media.data, media.size < MEDIA_HEAD_BYTES ? media.size : MEDIA_HEAD_BYTES);
	struct slice rest = head, scheme = slice_cut(&rest, ':');

	if (scheme.size == head.size)
		return slice_contains(head, SLICE("files/"));
	return !slice_equal_nocase(scheme, SLICE("data")) && !gemini_is_public_address(media);
}

static bool names_private_media(const struct walk *walk, json_ref value)
{
	if (json_type(walk->json, value) == JSON_STRING)
		return is_private_address(json_string(walk->json, value));
	return search(walk, value, media_members).data != NULL;
}

static bool note_file(const struct walk *walk, json_ref id)
{
	struct file_references *files = walk->files;

	if (json_type(walk->json, id) != JSON_STRING)
		return false;
	for (unsigned i = 0; i < files->count; i++)
		if (slice_equal(files->ids[i], json_string(walk->json, id)))
			return true;
	if (files->count == FILE_REFERENCES_MAX)
		return false;
	files->ids[files->count++] = json_string(walk->json, id);
	return true;
}

static bool note_files(const struct walk *walk, json_ref value, struct slice field)
{
	if (!walk->files)
		return false;
	walk->files->field = field;
	if (json_type(walk->json, value) != JSON_ARRAY)
		return note_file(walk, value);
	for (json_ref id = json_first(walk->json, value); id != JSON_NONE; id = json_next(walk->json, id))
		if (!note_file(walk, id))
			return false;
	return true;
}

static struct slice search_member(const struct walk *walk, json_ref object, json_ref value, const struct member *member)
{
	const struct json_parser *json = walk->json;

	switch (member->use) {
	case USE_FILES:
		return is_empty(json, value) || note_files(walk, value, member->name) ? SLICE_NONE : member->name;
	case USE_NAMES:
		return is_empty(json, value) ? SLICE_NONE : member->name;
	case USE_ITEM_ID:
		return !is_empty(json, value) && is_item_reference(json, object) ? SLICE("item_reference") : SLICE_NONE;
	case USE_NAMES_OR_LEADS:
		if (json_type(json, value) == JSON_STRING || !is_empty(json, json_member(json, value, SLICE("id"))))
			return member->name;
		break;
	case USE_CONTENTS:
		return search(walk, value, gemini_members);
	case USE_ADDRESS:
		return gemini_is_public_address(json_string(json, value)) ? SLICE_NONE : member->name;
	case USE_MEDIA:
		return names_private_media(walk, value) ? member->name : SLICE_NONE;
	case USE_SOURCE:
		if (search(walk, value, source_members).data)
			return member->name;
		break;
	case USE_LEADS:
		break;
	}
	return search(walk, value, inner_members);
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
static struct slice search(const struct walk *walk, json_ref value, const struct member *members)
{
	const struct json_parser *json = walk->json;
	enum json_type type = json_type(json, value);
	struct slice found = SLICE_NONE;

	if (type != JSON_ARRAY && type != JSON_OBJECT)
		return found;
	for (json_ref inner = json_first(json, value); inner != JSON_NONE && !found.data;
		inner = json_next(json, inner)) {
		const struct member *member = type == JSON_OBJECT ? member_named(members, json_key(json, inner)) : NULL;

		if (member)
			found = search_member(walk, value, inner, member);
		else if (type == JSON_ARRAY)
			found = search(walk, inner, members);
	}
	return found;
}

static void search_tool(void *context, const struct json_parser *json, json_ref tool)
{
	struct walk *walk = context;

	if (walk->found.data)
		return;
	if (slice_equal(json_key(json, tool), SLICE("fileSearch")) ||
		slice_equal(json_key(json, tool), SLICE("retrieval")))
		walk->found = SLICE("tools"); /* these tools of Gemini's read the account's stores */
	else
		walk->found = search(walk, tool, inner_members);
}

struct slice references_sift(const struct json_parser *json, bool image_edit, struct file_references *files)
{
	struct walk walk = {.json = json, .files = files};

	walk.found = search(&walk, 0, image_edit ? image_edit_members : request_members);
	if (!walk.found.data && !image_edit)
		tools_walk(&(struct tool_walk){json, search_tool, &walk, NULL});
	return walk.found;
}

struct slice references_find(const struct json_parser *json)
{
	return references_sift(json, false, NULL);
}

struct slice references_find_in_image_edit(const struct json_parser *json)
{
	return references_sift(json, true, NULL);
}
