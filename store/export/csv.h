/* Cells of CSV (RFC 4180) that are safe to open in a spreadsheet. */
#ifndef STORE_EXPORT_CSV_H
#define STORE_EXPORT_CSV_H

#include "core/text.h"

/* Appends a quoted cell. What a spreadsheet would take for a formula gets a leading apostrophe. */
void csv_text(struct text *csv, struct slice value);

/* Finds the name behind an id, on any thread; NULL data: there is none. A zeroed one knows no names. */
struct namer {
	struct slice (*name_of)(const void *context, struct slice id);
	const void *context;
};

enum { CSV_NAME_BYTES_MAX = 1024 }; /* of the cell below */

/* Appends a comma, and a cell with the name behind the id. */
void csv_add_name(struct text *csv, struct namer namer, struct slice id);

#endif
