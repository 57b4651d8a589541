/* Receipts as rows of CSV. Both functions leave the line's end to their caller. */
#ifndef STORE_EXPORT_RECEIPT_CSV_H
#define STORE_EXPORT_RECEIPT_CSV_H

#include "store/export/csv.h"
#include "store/receipt.h"

void receipt_csv_head(struct text *csv);
void receipt_csv_row(const struct receipt *receipt, struct namer namer, struct text *csv);

#endif
