/* Schema tables as Markdown: see schema_page.h. */
#include "tools/generate/reference/schema_page.h"

#include "core/schema_value.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { TABLES_MAX = 128, TITLE_BYTES = 128, TYPE_BYTES = 400, SHARED_ROWS_MIN = 3 };

struct table {
	const struct schema *schema;
	const struct schema_field *field; /* the first that leads here; NULL: the table is a section */
	const struct table *base;         /* it prints the rows that both have; NULL: none */
	const char *introduction, *refused;
	unsigned depth, first_child, child_count;
	char title[TITLE_BYTES];
};

struct page {
	const struct schema_outline *outline;
	struct table tables[TABLES_MAX];
	unsigned count;
	uint64_t terms_used; /* bit i for terms[i] */
	struct text *out, *problems;
};

static const char *or_empty(const char *text)
{
	return text ? text : "";
}

/* Whether the two fields have the same row on the page, wherever they are stored. */
static bool same_row(const struct schema_field *a, const struct schema_field *b)
{
	char a_type[TYPE_BYTES], b_type[TYPE_BYTES];

	return strcmp(a->name, b->name) == 0 && a->type == b->type && a->object == b->object && a->names == b->names &&
	       a->required == b->required && strcmp(or_empty(a->fallback), or_empty(b->fallback)) == 0 &&
	       strcmp(or_empty(a->meaning), or_empty(b->meaning)) == 0 &&
	       strcmp(schema_expected(a, a_type, TYPE_BYTES), schema_expected(b, b_type, TYPE_BYTES)) == 0;
}

static bool same_rows(const struct schema *a, const struct schema *b)
{
	unsigned same = 0;

	while (same < a->count && same < b->count && same_row(&a->fields[same], &b->fields[same]))
		same++;
	return same == a->count && same == b->count;
}

static const struct table *find_table(const struct page *page, const struct schema *schema)
{
	for (unsigned i = 0; i < page->count; i++)
		if (same_rows(page->tables[i].schema, schema))
			return &page->tables[i];
	return NULL;
}

static struct table *add_table(struct page *page, const struct schema *schema, const char *introduction)
{
	assert(page->count < TABLES_MAX);
	page->tables[page->count] = (struct table){.schema = schema, .introduction = or_empty(introduction)};
	return &page->tables[page->count++];
}

static void add_child(struct page *page, struct table *parent, const struct schema_field *field)
{
	struct table *table = add_table(page, field->object, field->meaning);
	struct text title = text_over(table->title, TITLE_BYTES - 1);

	table->field = field;
	table->depth = parent->depth + 1;
	parent->child_count++;
	if (parent != page->tables) {
		text_string(&title, parent->title);
		text_char(&title, '.');
	}
	text_string(&title, field->name);
	assert(!title.full);
}

static void add_descendants(struct page *page, struct table *table)
{
	table->first_child = page->count;
	for (unsigned i = 0; i < table->schema->count; i++) {
		const struct schema_field *field = &table->schema->fields[i];

		if (!field->former && !or_empty(field->meaning)[0])
			text_format(
				page->problems, "%s: the row of \"%s\" has no meaning\n", table->title, field->name);
		if (field->object && !find_table(page, field->object))
			add_child(page, table, field);
	}
	for (unsigned i = 0; i < table->child_count; i++)
		add_descendants(page, &page->tables[table->first_child + i]);
}

/* A field that first leads to a table is described above that table, and needs no row in that table's parent. */
static bool needs_row(const struct page *page, const struct table *table, const struct schema_field *field)
{
	for (unsigned i = 0; i < table->child_count; i++)
		if (page->tables[table->first_child + i].field == field)
			return false;
	return !field->former && strcmp(field->name, or_empty(table->refused)) != 0;
}

/* Whether `table` prints a row that is the same as the field's. */
static bool prints_row(const struct page *page, const struct table *table, const struct schema_field *field)
{
	const struct schema_field *own = table ? schema_find(table->schema, slice_of_string(field->name)) : NULL;

	return own && same_row(own, field) && needs_row(page, table, own) && !prints_row(page, table->base, own);
}

static bool is_shared(
	const struct page *page, const struct table *table, const struct table *base, const struct schema_field *field)
{
	return needs_row(page, table, field) && prints_row(page, base, field);
}

static unsigned count_shared(const struct page *page, const struct table *table, const struct table *base)
{
	unsigned count = 0;

	for (unsigned i = 0; i < table->schema->count; i++)
		count += is_shared(page, table, base, &table->schema->fields[i]);
	return count;
}

/* Only a table nearer to the root, or an earlier one as near, can be the base, so the general table stays whole. */
static void choose_base(const struct page *page, struct table *table)
{
	unsigned most = SHARED_ROWS_MIN - 1;

	for (const struct table *other = page->tables; other < page->tables + page->count; other++) {
		const bool precedes = other->depth < table->depth || (other->depth == table->depth && other < table);
		const unsigned shared = precedes ? count_shared(page, table, other) : 0;

		if (shared > most) {
			most = shared;
			table->base = other;
		}
	}
}

static void print_escaped(struct text *out, const char *text)
{
	for (; *text; text++) {
		if (*text == '|')
			text_char(out, '\\');
		text_char(out, *text);
	}
}

/* Ends a link whose words are printed. The anchor is made from the title as GitHub does it. */
static void print_target(struct text *out, const struct table *table)
{
	text_literal(out, "](#");
	for (const char *c = table->title; *c; c++)
		if (*c != '.' && *c != '\'')
			text_char(out, *c == ' ' ? '-' : (char)tolower((unsigned char)*c));
	text_char(out, ')');
}

static bool is_word_list(const struct schema_field *field)
{
	return field->type == SCHEMA_STRINGS || field->type == SCHEMA_FLAGS;
}

static void print_names(struct text *out, const struct schema_field *field)
{
	text_string(out, is_word_list(field) ? "list of " : "");
	for (unsigned i = 0; field->names[i]; i++) {
		const bool is_last_choice = !field->names[i + 1] && !is_word_list(field);

		text_format(out, "%s`%s`", i == 0 ? "" : is_last_choice ? " or " : ", ", field->names[i]);
	}
}

static const struct schema_term *use_term(struct page *page, const char *expected)
{
	for (unsigned i = 0; i < page->outline->term_count; i++) {
		if (strcmp(page->outline->terms[i].expected, expected) == 0) {
			page->terms_used |= UINT64_C(1) << i;
			return &page->outline->terms[i];
		}
	}
	return NULL;
}

/* A table's cell does without the words that begin a type in a sentence. The terms say what a URL is. */
static const char *without_article(const char *type)
{
	static const char *const openings[] = {"a string of ", "an http:// or https:// ", "a ", "an "};

	for (unsigned i = 0; i < countof(openings); i++)
		if (slice_starts_with(slice_of_string(type), slice_of_string(openings[i])))
			return type + strlen(openings[i]);
	return type;
}

static const char *type_of_map(const struct schema_field *field, char memory[TYPE_BYTES])
{
	return field->type == SCHEMA_NAMED ? "a map of named maps" : schema_expected(field, memory, TYPE_BYTES);
}

/* Types and ranges have the words of the error messages, where those say enough and no term stands for them. */
static void print_type(struct page *page, const struct schema_field *field)
{
	char memory[TYPE_BYTES];
	const char *expected = schema_expected(field, memory, sizeof(memory));
	const struct schema_term *term = use_term(page, expected);

	if (field->object) {
		text_format(page->out, "[%s", without_article(type_of_map(field, memory)));
		print_target(page->out, find_table(page, field->object));
	} else if (field->names) {
		print_names(page->out, field);
	} else if (field->type == SCHEMA_ROW) {
		text_literal(page->out, "choice"); /* its meaning links to the page that describes the rows */
	} else if (field->type == SCHEMA_PAIRS) {
		text_literal(page->out, "map of strings");
	} else if (field->type == SCHEMA_BOOL && !field->expected) {
		text_literal(page->out, "boolean");
	} else if (term) {
		text_string(page->out, is_word_list(field) ? "list of " : "");
		text_string(page->out, is_word_list(field) ? term->plural : term->name);
	} else if (field->type == SCHEMA_INTEGER && !field->expected) {
		text_format(page->out, "%" PRId64 "..%" PRId64, field->min, field->max);
	} else if (is_word_list(field) && (field->expected || field->max)) {
		text_literal(page->out, "list, each ");
		print_escaped(page->out, expected);
	} else {
		print_escaped(page->out, without_article(expected));
	}
}

static bool defaults_to_all(const struct schema_field *field)
{
	struct slice words = slice_of_string(field->fallback);

	if (!is_word_list(field) || !field->names)
		return false;
	for (unsigned i = 0; field->names[i]; i++)
		if (!slice_equal(slice_cut(&words, ' '), slice_of_string(field->names[i])))
			return false;
	return true;
}

static void print_default(struct text *out, const struct schema_field *field)
{
	if (!field->fallback) {
		text_string(out, field->required ? " (required)" : "");
	} else if (defaults_to_all(field)) {
		text_literal(out, " (default all)");
	} else {
		text_literal(out, " (default `");
		for (const char *c = field->fallback; *c; c++)
			text_add(out, *c == ' ' && is_word_list(field) ? SLICE("`, `") : slice_of(c, 1));
		text_literal(out, "`)");
	}
}

static void print_rows(struct page *page, const struct table *table)
{
	const char *head = "\n| Field | Type | Meaning |\n|---|---|---|\n";

	for (unsigned i = 0; i < table->schema->count; i++) {
		const struct schema_field *field = &table->schema->fields[i];

		if (!needs_row(page, table, field) || prints_row(page, table->base, field))
			continue;
		text_format(page->out, "%s| `%s` | ", head, field->name);
		print_type(page, field);
		print_default(page->out, field);
		text_literal(page->out, " | ");
		print_escaped(page->out, or_empty(field->meaning));
		text_literal(page->out, " |\n");
		head = "";
	}
}

static void print_shared(struct page *page, const struct table *table)
{
	text_format(page->out, "\nAs in [%s", table->base->title);
	print_target(page->out, table->base);
	for (unsigned i = 0, printed = 0; i < table->schema->count; i++)
		if (is_shared(page, table, table->base, &table->schema->fields[i]))
			text_format(page->out, "%s `%s`", printed++ ? "," : ":", table->schema->fields[i].name);
	text_literal(page->out, ".\n");
}

static void print_children(struct page *page, const struct table *table)
{
	for (unsigned i = 0; i < table->child_count; i++) {
		const struct table *child = &page->tables[table->first_child + i];

		text_format(page->out, "%s [`%s`", i ? "," : "\nSections:", child->field->name);
		print_target(page->out, child);
	}
	text_literal(page->out, ".\n");
}

static void print_table(struct page *page, const struct table *table)
{
	const struct schema_field *field = table->field;
	char memory[TYPE_BYTES];

	text_format(page->out, "\n%s %s\n\n", strchr(table->title, '.') ? "###" : "##", table->title);
	text_string(page->out, table->introduction);
	if (field && field->type != SCHEMA_OBJECT)
		text_format(page->out, " Type: %s.", without_article(type_of_map(field, memory)));
	if (field && field->required)
		text_literal(page->out, " It is required.");
	text_char(page->out, '\n');
	print_rows(page, table);
	if (table->base)
		print_shared(page, table);
	if (table == page->tables && table->child_count)
		print_children(page, table);
	for (unsigned i = 0; i < table->child_count; i++)
		print_table(page, &page->tables[table->first_child + i]);
}

static void print_terms(const struct schema_outline *outline, struct text *out)
{
	if (outline->term_count)
		text_literal(out, "\n| Type | Values |\n|---|---|\n");
	for (unsigned i = 0; i < outline->term_count; i++)
		text_format(out, "| %s | %s |\n", outline->terms[i].name, outline->terms[i].expected);
}

static void plan(struct page *page)
{
	const struct schema_outline *outline = page->outline;

	for (unsigned i = 0; i < outline->section_count; i++) {
		struct table *table = add_table(page, outline->sections[i].schema, outline->sections[i].introduction);

		snprintf(table->title, sizeof(table->title), "%s", outline->sections[i].title);
		table->refused = outline->sections[i].refused;
	}
	for (unsigned i = 0; i < outline->section_count; i++)
		add_descendants(page, &page->tables[i]);
	for (unsigned depth = 0; depth < page->count; depth++)
		for (unsigned i = 0; i < page->count; i++)
			if (page->tables[i].depth == depth)
				choose_base(page, &page->tables[i]);
}

bool schema_page_print(const struct schema_outline *outline, struct text *out, struct text *problems)
{
	struct page page = {.outline = outline, .out = out, .problems = problems};

	assert(outline->term_count <= 64); /* the bits of terms_used */
	plan(&page);
	print_terms(outline, out);
	for (unsigned i = 0; i < outline->section_count; i++)
		print_table(&page, &page.tables[i]);
	for (unsigned i = 0; i < outline->term_count; i++)
		if (!(page.terms_used >> i & 1))
			text_format(problems, "no field has the type \"%s\"\n", outline->terms[i].expected);
	return problems->size == 0 && !problems->full;
}
