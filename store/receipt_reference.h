/* The fields of a receipt's JSON, for the manual and for OpenAPI. */
#ifndef STORE_RECEIPT_REFERENCE_H
#define STORE_RECEIPT_REFERENCE_H

#include "core/slice.h"

/* What the reference says of a format. */
struct receipt_format {
	const char *type;
	const struct slice *names;         /* the possible values, if they are few */
	const struct reference_row *items; /* the fields of an object, or of an array's items */
	size_t name_count, item_count;
};

struct reference_row {
	const char *path, *meaning; /* NULL if no field has this position */
	const struct receipt_format *format;
};

extern const struct receipt_format receipt_fields; /* The receipt's fields are its items. */

#endif
