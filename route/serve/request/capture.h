/* An internal request that is not `gone` is a page that another node asked for. Its answer goes to http->user. */
#ifndef ROUTE_SERVE_REQUEST_CAPTURE_H
#define ROUTE_SERVE_REQUEST_CAPTURE_H

#include "route/serve/request/respond.h"

struct capture {
	void (*begin)(struct capture *capture, const struct response *response); /* with the body, if it has one */
	bool (*write)(struct capture *capture, struct slice bytes);
	void (*end)(struct capture *capture, bool whole);
};

/* request_write() for a page that may be captured. */
static inline bool page_write(struct request *request, struct slice bytes)
{
	struct capture *capture = request->internal && !request->gone ? request->http->user : NULL;

	return capture ? capture->write(capture, bytes) : request_write(request, bytes);
}

#endif
