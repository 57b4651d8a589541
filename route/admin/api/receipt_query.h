/* The query parameters of the routes that search receipts. One table reads them and describes them. */
#ifndef ROUTE_ADMIN_API_RECEIPT_QUERY_H
#define ROUTE_ADMIN_API_RECEIPT_QUERY_H

#include "route/serve/request/request.h"

struct receipt_parameter {
	const char *name;
	const char *type; /* a JSON Schema type */
	const char *meaning;
	unsigned kinds; /* 1 << enum store_query_kind */
	bool (*read)(struct slice value, void *member);
	size_t offset;            /* in struct store_query */
	const char *const *names; /* the allowed values, ending with NULL; NULL if not an enum */
};

extern const struct receipt_parameter receipt_parameters[]; /* ends with a row of zeros */

/* Reads the parameters that query->kind accepts. Returns false after rejecting the request. */
bool receipt_query_read(struct request *request, struct store_query *query);
bool latency_query_read(struct request *request, struct store_query *query); /* the same, over its defaults */

enum { GROUPS_DEFAULT = 1000 };

#endif
