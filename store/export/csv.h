/* Cells of CSV (RFC 4180) that are safe to open in a spreadsheet. */
#ifndef STORE_EXPORT_CSV_H
#define STORE_EXPORT_CSV_H

#include "core/text.h"

/* Appends a quoted cell. What a spreadsheet would take for a formula gets a leading apostrophe. */
void csv_text(struct text *csv, struct slice value);

#endif
