/* Schema tables as Markdown: a section for each table, a line for each field. Pure. */
#ifndef TOOLS_GENERATE_REFERENCE_SCHEMA_PAGE_H
#define TOOLS_GENERATE_REFERENCE_SCHEMA_PAGE_H

#include "core/schema.h"
#include "core/text.h"

struct schema_section {
	const char *title, *introduction;
	const struct schema *schema;
};

/*
 * Appends each section, followed by the tables that its fields lead to, titled by their paths. A table is printed once,
 * and other fields link to it. False: a field has no meaning, and `problems` has a line for each such field.
 */
bool schema_page_print(const struct schema_section *sections, unsigned count, struct text *out, struct text *problems);

#endif
