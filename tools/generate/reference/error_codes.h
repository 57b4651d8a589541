/* Every error code of the gateway: on whose authority it acts and why, and what the manual advises. */
#ifndef TOOLS_GENERATE_REFERENCE_ERROR_CODES_H
#define TOOLS_GENERATE_REFERENCE_ERROR_CODES_H

#include "tools/generate/reference/authorities.h"

struct error_code {
	const char *code;
	enum authority authority;
	const char *reason;
	const char *status, *advice; /* Markdown for docs/reference/api.md. NULL: those of the code before. */
};

struct error_section {
	const char *heading, *preface; /* The preface may be NULL. */
	const struct error_code *codes;
	size_t code_count;
};

extern const struct error_section error_sections[]; /* The last has no heading. */

/* The tables below "Errors" in docs/reference/api.md. */
void error_codes_print(struct text *page);

#endif
