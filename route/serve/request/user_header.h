/* The end user whom a request names in its workspace's `users.header`. */
#ifndef ROUTE_SERVE_REQUEST_USER_HEADER_H
#define ROUTE_SERVE_REQUEST_USER_HEADER_H

#include "proto/http/http.h"
#include "route/settings/text.h"

/*
 * False if the header is repeated, no label, or required and missing. An empty name means none. A proxy that adds its
 * header after the client's would let the client choose whose budget it spends.
 */
static inline bool user_header_read(
	const struct http_head *head, struct slice header, bool required, struct slice *name)
{
	unsigned count = 0;

	*name = SLICE_NONE;
	for (unsigned i = 0; i < head->header_count; i++)
		if (slice_equal_nocase(head->headers[i].name, header) && count++ == 0)
			*name = head->headers[i].value;
	return count <= 1 && (name->size ? check_label(*name) : !required);
}

#endif
