/* The default handlers, for a local route that has request_events of its own. */
#ifndef ROUTE_SERVE_REQUEST_PAGE_EVENTS_H
#define ROUTE_SERVE_REQUEST_PAGE_EVENTS_H

#include "route/serve/request/request.h"

static inline void page_broken(struct request *request, unsigned status)
{
	if (!request->head_sent)
		request->status = status;
}

static inline void page_done(struct request *request)
{
	metric_add(&request->worker->metrics.pages[status_class(request->status)], 1);
	request_log(request, NULL, 0);
}

static inline void page_freed(struct request *request)
{
	(void)request; /* the handler's state lies in the arena */
}

#endif
