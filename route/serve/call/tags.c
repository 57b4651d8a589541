/*
 * The tags of a call: its team's, its key's, and those of the header X-Gateway-Tags, "k=v,k2=v2". LiteLLM's tags are
 * rewritten in that form and appended, so that nothing later has to know them. A name keeps its first value, or a
 * statement would charge the call twice.
 */
#include "route/serve/call/shared.h"

#include <sys/param.h>

/* A tag grows most if it is one letter: "a," becomes ",a=true". */
enum { GROWTH_MAX = 4, LITELLM_TAGS_BYTES_MAX = 8192 };

static struct text open_tags(struct arena *arena, struct slice tags, size_t litellm_bytes)
{
	struct text text = arena_text(arena, tags.size + MIN(GROWTH_MAX * (litellm_bytes + 1), LITELLM_TAGS_BYTES_MAX));

	text_add(&text, tags);
	return text;
}

/*
 * A string of JSON may hold what no header does: the separator, and control characters such as NUL. A comma or a
 * control character within a tag becomes "_".
 */
static void add_plain(struct text *tags, struct slice part)
{
	for (size_t i = 0; i < part.size; i++) {
		unsigned char c = (unsigned char)part.data[i];

		text_char(tags, c == ',' || c < ' ' || c == 127 ? '_' : (char)c);
	}
}

/* A tag that does not fit is left out. */
static void add_litellm_tag(struct text *tags, struct slice tag)
{
	size_t name_bytes = 0;
	struct slice value;

	while (name_bytes < tag.size && tag.data[name_bytes] != ':' && tag.data[name_bytes] != '=')
		name_bytes++;
	value = name_bytes < tag.size ? slice_after(tag, name_bytes + 1) : SLICE("true");
	if (!name_bytes || strlen(",=") + name_bytes + value.size > tags->capacity - tags->size)
		return;
	text_char(tags, ',');
	add_plain(tags, slice_of(tag.data, name_bytes));
	text_char(tags, '=');
	add_plain(tags, value);
}

bool tags_add_litellm_header(struct arena *arena, struct slice *tags, struct slice header)
{
	struct text all = open_tags(arena, *tags, header.size);

	while (header.size)
		add_litellm_tag(&all, slice_cut(&header, ','));
	*tags = text_or(&all, *tags);
	return !all.full;
}

bool tags_add_litellm_array(struct arena *arena, struct slice *tags, const struct json_parser *json, json_ref array)
{
	struct text all = open_tags(arena, *tags, json_raw(json, array).size);

	for (json_ref tag = json_first(json, array); tag != JSON_NONE; tag = json_next(json, tag))
		if (json_type(json, tag) == JSON_STRING)
			add_litellm_tag(&all, json_string(json, tag));
	*tags = text_or(&all, *tags);
	return !all.full;
}

/* A receipt cuts long names, so only their starts tell them apart. */
static struct slice start_of(struct slice name)
{
	enum { TELLING_BYTES = 128 };

	return slice_of(name.data, MIN(name.size, TELLING_BYTES));
}

static void add_tag(struct receipt_tag tags[RECEIPT_TAGS_MAX], unsigned *count, struct slice name, struct slice value)
{
	if (!name.size || *count == RECEIPT_TAGS_MAX)
		return;
	for (unsigned i = 0; i < *count; i++)
		if (slice_equal(start_of(tags[i].name), start_of(name)))
			return;
	tags[(*count)++] = (struct receipt_tag){name, value};
}

static void add_settings(
	struct receipt_tag tags[RECEIPT_TAGS_MAX], unsigned *count, const struct named_value *own, unsigned own_count)
{
	for (unsigned i = 0; i < own_count && *count < RECEIPT_TAGS_MAX; i++)
		add_tag(tags, count, slice_of_string(own[i].name), slice_of_string(own[i].value));
}

unsigned call_tags(const struct call *call, struct receipt_tag tags[static RECEIPT_TAGS_MAX])
{
	const struct key_settings *key = call->request->key;
	struct slice rest = call->tags_header;
	unsigned count = 0;

	if (call->own_tag.size)
		tags[count++] = (struct receipt_tag){call->own_tag, SLICE("true")};
	if (key->team_rules)
		add_settings(tags, &count, key->team_rules->tags, key->team_rules->tag_count);
	add_settings(tags, &count, key->tags, key->tag_count);
	while (rest.size) {
		struct slice value = slice_cut(&rest, ','), name = slice_trim(slice_cut(&value, '='));

		add_tag(tags, &count, name, value.data ? slice_trim(value) : SLICE(""));
	}
	return count;
}

static bool is_tag(const struct receipt_tag *tag, const char *text)
{
	size_t bytes = tag->name.size;

	return strncmp(text, tag->name.data, bytes) == 0 && text[bytes] == '=' &&
	       slice_equal(slice_of_string(text + bytes + 1), tag->value);
}

uint32_t call_budgeted_tags(const struct call *call)
{
	const struct workspace_settings *workspace = call->request->workspace;
	struct receipt_tag tags[RECEIPT_TAGS_MAX];
	unsigned count = call_tags(call, tags);
	uint32_t found = 0;

	for (unsigned t = 0; t < workspace->tag_budget_count; t++)
		for (unsigned i = 0; i < count; i++)
			if (is_tag(&tags[i], workspace->tag_budgets[t].tag))
				found |= 1u << t;
	return found;
}
