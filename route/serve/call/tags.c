/* The tags of a call: its key's, and those of the header X-Gateway-Tags, "k=v,k2=v2". */
#include "route/serve/call/shared.h"

static void add_tag(struct receipt_tag tags[RECEIPT_TAGS_MAX], unsigned *count, struct slice name, struct slice value)
{
	if (name.size && *count < RECEIPT_TAGS_MAX)
		tags[(*count)++] = (struct receipt_tag){name, value};
}

static bool has_tag(const struct receipt_tag *tags, unsigned count, struct slice name, struct slice value)
{
	for (unsigned i = 0; i < count; i++)
		if (slice_equal(tags[i].name, name) && slice_equal(tags[i].value, value))
			return true;
	return false;
}

unsigned call_tags(const struct call *call, struct receipt_tag tags[static RECEIPT_TAGS_MAX])
{
	const struct key_settings *key = call->request->key;
	struct slice rest = call->tags_header;
	unsigned count = 0;

	add_tag(tags, &count, call->own_tag, SLICE("true"));
	for (unsigned i = 0; i < key->tag_count; i++)
		add_tag(tags, &count, slice_of_string(key->tags[i].name), slice_of_string(key->tags[i].value));
	while (rest.size) {
		struct slice value = slice_cut(&rest, ','), name = slice_trim(slice_cut(&value, '='));

		value = value.data ? slice_trim(value) : SLICE("");
		if (!has_tag(tags, count, name, value)) /* spend would count the call for each copy */
			add_tag(tags, &count, name, value);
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
