/* See known.h. */
#include "tools/generate/reference/known.h"

#include "proto/llm/known/members.h"
#include "proto/llm/known/parts.h"
#include "proto/llm/known/tools.h"
#include "proto/llm/known/usage.h"
#include "store/receipt.h"

static void print_line(struct text *page, const char *table, struct slice api, struct slice name)
{
	text_string(page, table);
	text_string(page, api.size ? " " : "");
	text_add(page, api);
	text_char(page, ' ');
	text_add(page, name);
	text_char(page, '\n');
}

void known_print(struct text *page)
{
	for (const struct known_member *row = known_members; row->name.size; row++)
		for (enum api api = 0; api < API_COUNT; api++)
			if (member_is_known(api, row->name))
				print_line(page, "member", receipt_api_name(api), row->name);
	for (const struct known_usage *row = known_usages; row->path; row++)
		print_line(page, "usage", receipt_api_name(row->api), slice_of_string(row->path));
	for (const struct known_tool *row = known_tools; row->type.size; row++)
		print_line(page, "tool", SLICE(""), row->type);
	for (const struct known_part *row = known_parts; row->type.size; row++)
		print_line(page, "part", SLICE(""), row->type);
}
