/* A citation as a text block of Messages has it. */
#include "core/json_write.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/chat/signature.h"

/* The names of a citation's members, by its source. NULL: it has no such member. */
static const struct {
	const char *type, *address, *title, *number, *from, *to;
	bool marked; /* Anthropic could not find its source in the conversation */
} forms[] = {
	[CHAT_SOURCE_WEB] = {"web_search_result_location", "url", "title", .marked = true},
	[CHAT_SOURCE_FILE] = {"content_block_location", NULL, "document_title", "document_index", "start_block_index",
		"end_block_index", true},
	[CHAT_SOURCE_CHARACTERS] = {"char_location", NULL, "document_title", "document_index", "start_char_index",
		"end_char_index", false},
	[CHAT_SOURCE_PAGES] = {"page_location", NULL, "document_title", "document_index", "start_page_number",
		"end_page_number", false},
	[CHAT_SOURCE_BLOCKS] = {"content_block_location", NULL, "document_title", "document_index", "start_block_index",
		"end_block_index", false},
	[CHAT_SOURCE_SEARCH_RESULT] = {"search_result_location", "source", "title", "search_result_index",
		"start_block_index", "end_block_index", false},
};

static void write_number(struct text *t, const char *key, uint64_t number)
{
	if (key)
		json_put_u64(t, key, number);
}

void anthropic_write_citation(struct text *t, const struct chat_citation *citation)
{
	enum chat_source source = citation->source;

	text_append(t, "{\"type\":", QUOTED(slice_of_string(forms[source].type)));
	text_append(t, ",\"cited_text\":", QUOTED(citation->quote));
	if (forms[source].address)
		chat_write_text(t, slice_of_string(forms[source].address),
			citation->address.data ? citation->address : SLICE(""));
	json_put_text_or_null(t, forms[source].title, citation->title);
	write_number(t, forms[source].number, citation->number);
	write_number(t, forms[source].from, citation->from);
	write_number(t, forms[source].to, citation->to);
	if (forms[source].marked)
		chat_write_text(t, SLICE("encrypted_index"), SIGNATURE_CITATION_MARK);
	text_char(t, '}');
}
