/* Schema tables as Markdown: a section for each table, a row for each field. Pure. */
#ifndef TOOLS_GENERATE_REFERENCE_SCHEMA_PAGE_H
#define TOOLS_GENERATE_REFERENCE_SCHEMA_PAGE_H

#include "core/schema.h"
#include "core/text.h"

struct schema_section {
	const char *title, *introduction;
	const struct schema *schema;
	const char *refused; /* a field that the schema reads only to refuse it, so the page omits it; NULL: none */
};

/* A short name for a type that many fields have. The page explains it once. */
struct schema_term {
	const char *name, *plural;
	const char *expected; /* exactly what schema_expected() says of such a field */
};

struct schema_outline {
	const struct schema_section *sections; /* the first is the root */
	const struct schema_term *terms;
	unsigned section_count, term_count;
};

/*
 * Appends the terms and then each section, followed by the tables that its fields lead to, titled by their paths. A
 * table is printed once, as is a group of rows that several tables have, and the others link to it.
 * False: a field has no meaning or a term has no field, and `problems` has a line for each.
 */
bool schema_page_print(const struct schema_outline *outline, struct text *out, struct text *problems);

#endif
