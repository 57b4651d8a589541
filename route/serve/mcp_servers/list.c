#include "route/serve/mcp_servers/list.h"

#include "core/array.h"
#include "core/glob.h"
#include "core/seeded_hash.h"
#include "proto/mcp/headers.h"
#include "proto/mcp/members.h"

#include <errno.h>
#include <stdlib.h>

#define SCHEMA_TYPE "\"type\":\"object\""

const struct mcp_list_traits mcp_list_traits[MCP_LIST_KINDS] = {
	[MCP_TOOLS] = {SLICE_INIT("tools"), SLICE_INIT("name"), MCP_TOOLS_LIST, MCP_TOOLS_CHANGED, true},
	[MCP_PROMPTS] = {SLICE_INIT("prompts"), SLICE_INIT("name"), MCP_PROMPTS_LIST, MCP_PROMPTS_CHANGED, true},
	[MCP_RESOURCES] = {SLICE_INIT("resources"), SLICE_INIT("uri"), MCP_RESOURCES_LIST, MCP_RESOURCES_CHANGED,
		false},
	[MCP_TEMPLATES] = {SLICE_INIT("resourceTemplates"), SLICE_INIT("uriTemplate"), MCP_TEMPLATES_LIST,
		MCP_RESOURCES_CHANGED, false},
};

struct mcp_list *mcp_list_make(void)
{
	struct mcp_list *list = calloc(1, sizeof(*list));

	if (list)
		list->references = 1;
	return list;
}

void mcp_list_give(struct mcp_list *list)
{
	if (!list || --list->references > 0)
		return;
	holding_give_all(&list->held);
	free(list->entries);
	free(list->by_name);
	free(list->bytes);
	free(list);
}

/* The SDKs check the types of these members, in an entry and in its inputSchema. */
static bool has_wrong_type(const struct json_parser *json, json_ref object)
{
	static const struct {
		struct slice name;
		enum json_type type;
	} members[] = {{SLICE_INIT("title"), JSON_STRING}, {SLICE_INIT("description"), JSON_STRING},
		{SLICE_INIT("mimeType"), JSON_STRING}, {SLICE_INIT("annotations"), JSON_OBJECT},
		{SLICE_INIT("outputSchema"), JSON_OBJECT}, {SLICE_INIT("_meta"), JSON_OBJECT},
		{SLICE_INIT("properties"), JSON_OBJECT}, {SLICE_INIT("required"), JSON_ARRAY},
		{SLICE_INIT("arguments"), JSON_ARRAY}, {SLICE_INIT("icons"), JSON_ARRAY}};

	for (size_t i = 0; i < countof(members); i++) {
		json_ref member = json_member(json, object, members[i].name);

		if (member != JSON_NONE && !json_is(json, member, JSON_NULL) && !json_is(json, member, members[i].type))
			return true;
	}
	return false;
}

/* One entry that a client's SDK cannot read would cost the client the whole list. NULL: it is good. */
static const char *check_entry(const struct json_parser *json, json_ref entry, enum mcp_list_kind kind)
{
	const struct mcp_list_traits *traits = &mcp_list_traits[kind];
	struct slice name = mcp_string(json, entry, traits->key);
	json_ref schema = json_member(json, entry, SLICE("inputSchema")),
		 type = json_member(json, schema, SLICE("type"));
	unsigned names = 0;

	if (!name.size || !mcp_string(json, entry, SLICE("name")).data)
		return "it has no name or URI";
	if (name.size > (traits->has_prefix ? MCP_TOOL_NAME_BYTES_MAX : MCP_NAME_BYTES_MAX))
		return "its name is too long";
	for (json_ref member = json_first(json, entry); member != JSON_NONE; member = json_next(json, member))
		names += slice_equal(json_key(json, member), traits->key);
	if (names > 1)
		return "it has two names";
	if (kind == MCP_TOOLS && !json_is(json, schema, JSON_OBJECT))
		return "it has no inputSchema";
	if (type != JSON_NONE && !slice_equal(json_string(json, type), SLICE("object")))
		return "its inputSchema is not of the type object";
	return has_wrong_type(json, entry) || has_wrong_type(json, schema) ? "one of its members has the wrong type"
									   : NULL;
}

/*
 * Python's SDK takes null for a missing member, and a schema without a type. TypeScript's refuses the whole list for
 * either, so both are mended. `name` gets the prefix, which needs no escapes.
 */
static void write_object(
	struct text *text, const struct json_parser *json, json_ref object, json_ref name, struct slice prefix)
{
	text_char(text, '{');
	if (slice_equal(json_key(json, object), SLICE("inputSchema")) &&
		json_member(json, object, SLICE("type")) == JSON_NONE)
		text_literal(text, SCHEMA_TYPE);
	for (json_ref member = json_first(json, object); member != JSON_NONE; member = json_next(json, member)) {
		struct slice key = json_key(json, member), raw = json_raw(json, member);

		if (json_type(json, member) == JSON_NULL)
			continue;
		members_add(text, json_key_raw(json, member));
		text_char(text, ':');
		if (member == name) {
			text_append(text, "\"", prefix, slice_after(raw, 1));
		} else if (json_type(json, member) == JSON_OBJECT && name != JSON_NONE &&
			   (slice_equal(key, SLICE("inputSchema")) || slice_equal(key, SLICE("annotations")))) {
			write_object(text, json, member, JSON_NONE, SLICE_NONE);
		} else {
			text_add(text, raw);
		}
	}
	text_char(text, '}');
}

int mcp_list_add(struct mcp_list *list, enum mcp_list_kind kind, const struct mcp_server_settings *server,
	const struct json_parser *json, json_ref entry, const char **why)
{
	const struct mcp_list_traits *traits = &mcp_list_traits[kind];
	struct slice raw = json_raw(json, entry), name = mcp_string(json, entry, traits->key);
	struct slice prefix = traits->has_prefix ? slice_of_string(server->prefix) : SLICE_NONE;
	size_t json_bytes_max = prefix.size + raw.size + sizeof(SCHEMA_TYPE);
	size_t bytes_max = name.size + raw.size + json_bytes_max; /* the marks are no longer than the entry */
	uint64_t digest = seeded_hash(0, raw);
	struct text marks, whole;

	list->digest = seeded_hash(list->digest, slice_of(&digest, sizeof(digest)));
	/* A longer name is refused below, and would cost the globs too much. */
	if (kind == MCP_TOOLS && name.size && name.size <= MCP_TOOL_NAME_BYTES_MAX &&
		!glob_match_any(&server->tools, name))
		return 0;
	*why = check_entry(json, entry, kind);
	if (*why)
		return -EINVAL;
	if (list->count >= server->max_tools || list->size + raw.size > MCP_LIST_BYTES_MAX)
		return -E2BIG;
	if (!ARRAY_RESERVE(list->entries, list->entry_capacity, (size_t)list->count + 1) ||
		!ARRAY_RESERVE(list->bytes, list->byte_capacity, list->size + bytes_max))
		return -ENOMEM;
	memcpy(list->bytes + list->size, name.data, name.size);
	marks = text_over(list->bytes + list->size + name.size, raw.size);
	*why = kind == MCP_TOOLS ? mcp_marks_read(json, json_member(json, entry, SLICE("inputSchema")), &marks) : NULL;
	if (*why)
		return -EINVAL;
	whole = text_over(marks.data + marks.size, json_bytes_max);
	write_object(&whole, json, entry, json_member(json, entry, traits->key), prefix);
	if (whole.full) {
		*why = "it has two schemas";
		return -EINVAL;
	}
	list->entries[list->count++] = (struct mcp_entry){(uint32_t)list->size, (uint32_t)name.size,
		(uint32_t)marks.size, (uint32_t)whole.size, seeded_hash(digest, prefix)};
	list->size += name.size + marks.size + whole.size;
	return 0;
}

static struct held_owner owner_of_list(const struct holding *held)
{
	return container_of((struct holding *)(uintptr_t)held, struct mcp_list, held)->owner;
}

bool mcp_list_count(struct mcp_list *list, struct held_owner owner)
{
	size_t bytes = list->byte_capacity + list->entry_capacity * sizeof(*list->entries);

	list->owner = owner;
	list->held.find_owner = owner_of_list;
	return holding_take(&list->held, bytes - list->held.bytes, HELD_BEGUN);
}

static int compare_names(const void *left, const void *right, void *context)
{
	const struct mcp_list *list = context;
	uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
	int order = slice_compare(mcp_entry_name(list, &list->entries[a]), mcp_entry_name(list, &list->entries[b]));

	return order ? order : (a > b) - (a < b);
}

bool mcp_list_seal(struct mcp_list *list)
{
	list->by_name = calloc((size_t)list->count + 1, sizeof(*list->by_name));
	if (!list->by_name)
		return false;
	for (uint32_t i = 0; i < list->count; i++)
		list->by_name[i] = i;
	qsort_r(list->by_name, list->count, sizeof(*list->by_name), compare_names, list);
	return true;
}

const struct mcp_entry *mcp_list_find(const struct mcp_list *list, struct slice name)
{
	const struct mcp_entry *found = NULL;

	for (uint32_t low = 0, high = list ? list->count : 0; low < high;) {
		uint32_t middle = low + (high - low) / 2;
		const struct mcp_entry *entry = &list->entries[list->by_name[middle]];
		int order = slice_compare(mcp_entry_name(list, entry), name);

		if (order == 0)
			found = entry;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return found;
}

/* In these two, `ends[i]` says that the template so far can expand to the first i bytes of the URI. */
static bool pass_literal(bool *ends, struct slice uri, struct slice literal)
{
	bool any = false;

	for (size_t i = uri.size + 1; i-- > 0;) {
		ends[i] = i >= literal.size && ends[i - literal.size] &&
			  slice_starts_with(slice_after(uri, i - literal.size), literal);
		any |= ends[i];
	}
	return any;
}

static void pass_expression(bool *ends, struct slice uri, struct slice expression)
{
	bool has_slashes =
		expression.size && (memchr("+#/?&", expression.data[0], 5) || slice_ends_with(expression, SLICE("*")));

	for (size_t i = 0; i < uri.size; i++)
		ends[i + 1] |= ends[i] && (has_slashes || uri.data[i] != '/');
}

/* It is generous about the characters of a value. Each expression costs a pass over the URI. */
static bool matches(struct slice template, struct slice uri, unsigned *passes_left)
{
	struct slice start = slice_cut(&template, '{');
	bool ends[MCP_NAME_BYTES_MAX + 1];

	if (uri.size > MCP_NAME_BYTES_MAX || !slice_starts_with(uri, start))
		return false;
	memset(ends, 0, uri.size + 1);
	ends[start.size] = true;
	while (template.data) {
		if (!*passes_left)
			return false;
		--*passes_left;
		pass_expression(ends, uri, slice_cut(&template, '}'));
		if (!pass_literal(ends, uri, slice_cut(&template, '{')))
			return false;
	}
	return ends[uri.size];
}

const struct mcp_entry *mcp_list_match(const struct mcp_list *templates, struct slice uri)
{
	unsigned passes_left = MCP_EXPRESSIONS_MAX;

	for (uint32_t i = 0; templates && passes_left && i < templates->count; i++)
		if (matches(mcp_entry_name(templates, &templates->entries[i]), uri, &passes_left))
			return &templates->entries[i];
	return NULL;
}
