/* The query parameters of the routes that search receipts. One table reads them and describes them. */
#ifndef ROUTE_ADMIN_API_RECEIPT_QUERY_H
#define ROUTE_ADMIN_API_RECEIPT_QUERY_H

#include "route/serve/request/request.h"

struct receipt_parameter {
	const char *name;
	const char *type; /* of JSON Schema */
	const char *meaning;
	unsigned kinds; /* 1 << enum store_query_kind */
	bool (*read)(struct slice value, void *member);
	size_t offset;            /* in struct store_query */
	const char *const *names; /* all its values, up to NULL; NULL: there are many */
};

extern const struct receipt_parameter receipt_parameters[]; /* ends with a row of zeros */

/* Reads those that query->kind takes. False: the request was refused. */
bool receipt_query_read(struct request *request, struct store_query *query);

#endif
