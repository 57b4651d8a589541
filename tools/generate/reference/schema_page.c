/* Schema tables as Markdown: see schema_page.h. */
#include "tools/generate/reference/schema_page.h"

#include "core/schema_value.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

enum { TABLES_MAX = 128, TITLE_BYTES = 128 };

struct table {
	const struct schema *schema;
	const struct schema_field *field; /* the first that leads here; NULL: the table is a section */
	const char *introduction;
	char title[TITLE_BYTES];
};

struct page {
	struct table tables[TABLES_MAX];
	unsigned count;
	struct text *out, *problems;
};

static struct table *add_table(struct page *page, const struct schema *schema, const char *introduction)
{
	assert(page->count < TABLES_MAX);
	page->tables[page->count] = (struct table){.schema = schema, .introduction = introduction};
	return &page->tables[page->count++];
}

/* The table that a field leads to, which is added when it is first asked for. */
static const struct table *table_of(struct page *page, const struct table *parent, const struct schema_field *field)
{
	struct table *table;
	struct text title;

	for (unsigned i = 0; i < page->count; i++)
		if (page->tables[i].schema == field->object)
			return &page->tables[i];
	table = add_table(page, field->object, field->meaning);
	table->field = field;
	title = text_over(table->title, TITLE_BYTES - 1);
	if (parent->field) {
		text_string(&title, parent->title);
		text_char(&title, '.');
	}
	text_string(&title, field->name);
	assert(!title.full);
	return table;
}

static void print_escaped(struct text *out, const char *text)
{
	for (; *text; text++) {
		if (*text == '|')
			text_char(out, '\\');
		text_char(out, *text);
	}
}

/* The anchor is made from the title as GitHub does it. */
static void print_link(struct text *out, const char *words, const char *title)
{
	text_char(out, '[');
	text_string(out, words);
	text_literal(out, "](#");
	for (; *title; title++)
		if (*title != '.')
			text_char(out, *title == ' ' ? '-' : (char)tolower((unsigned char)*title));
	text_char(out, ')');
}

static bool is_word_list(const struct schema_field *field)
{
	return field->type == SCHEMA_STRINGS || field->type == SCHEMA_FLAGS;
}

static void print_names(struct text *out, const struct schema_field *field)
{
	text_string(out, is_word_list(field) ? "a list of " : "one of ");
	for (unsigned i = 0; field->names[i]; i++) {
		text_string(out, i ? ", `" : "`");
		text_string(out, field->names[i]);
		text_char(out, '`');
	}
}

/* Types and ranges have the words of the error messages, where those say enough. */
static void print_type(struct page *page, const struct table *table, const struct schema_field *field)
{
	char memory[400];
	const char *expected = schema_expected(field, memory, sizeof(memory));

	if (field->object) {
		print_link(page->out, field->type == SCHEMA_NAMED ? "a map of names to maps" : expected,
			table_of(page, table, field)->title);
	} else if (field->names) {
		print_names(page->out, field);
	} else if (field->type == SCHEMA_ROW) {
		text_literal(page->out, "a name"); /* its meaning links to the page that describes the rows */
	} else if (field->type == SCHEMA_PAIRS) {
		text_literal(page->out, "a map of names to texts");
	} else {
		if (is_word_list(field) && (field->expected || field->max))
			text_literal(page->out, "a list, each ");
		print_escaped(page->out, expected);
	}
}

static void print_default(struct text *out, const struct schema_field *field)
{
	if (!field->fallback) {
		text_string(out, field->required ? "required" : "unset");
		return;
	}
	text_char(out, '`');
	for (const char *c = field->fallback; *c; c++)
		text_add(out, *c == ' ' && is_word_list(field) ? SLICE("`, `") : slice_of(c, 1));
	text_char(out, '`');
}

static void print_field(struct page *page, const struct table *table, const struct schema_field *field)
{
	if (!field->meaning || !field->meaning[0]) {
		text_string(page->problems, table->title);
		text_literal(page->problems, ": the row of \"");
		text_string(page->problems, field->name);
		text_literal(page->problems, "\" has no meaning\n");
		return;
	}
	text_literal(page->out, "| `");
	text_string(page->out, field->name);
	text_literal(page->out, "` | ");
	print_type(page, table, field);
	text_literal(page->out, " | ");
	print_default(page->out, field);
	text_literal(page->out, " | ");
	print_escaped(page->out, field->meaning);
	text_literal(page->out, " |\n");
}

static void print_table(struct page *page, const struct table *table)
{
	unsigned first_child = page->count;

	text_string(page->out, strchr(table->title, '.') ? "\n### " : "\n## ");
	text_string(page->out, table->title);
	text_literal(page->out, "\n\n");
	text_string(page->out, table->introduction);
	text_literal(page->out, "\n\n| Field | Type and range | Default | Meaning |\n|---|---|---|---|\n");
	for (unsigned i = 0; i < table->schema->count; i++)
		print_field(page, table, &table->schema->fields[i]);
	for (unsigned i = first_child, end = page->count; i < end; i++)
		print_table(page, &page->tables[i]);
}

bool schema_page_print(const struct schema_section *sections, unsigned count, struct text *out, struct text *problems)
{
	struct page page = {.out = out, .problems = problems};

	for (unsigned i = 0; i < count; i++) {
		struct table *table = add_table(&page, sections[i].schema, sections[i].introduction);

		snprintf(table->title, sizeof(table->title), "%s", sections[i].title);
	}
	for (unsigned i = 0; i < count; i++)
		print_table(&page, &page.tables[i]);
	return problems->size == 0 && !problems->full;
}
