/* What the names in a report's filters mean under the present settings. */
#ifndef ROUTE_ADMIN_API_REPORT_FILTER_H
#define ROUTE_ADMIN_API_REPORT_FILTER_H

#include "route/serve/request/request.h"
#include "store/search/filter.h"

/* Lets the filter `user` select a person under all their ids. False: out of memory. */
bool report_filter_add_ids(struct request *request, struct receipt_filter *filter);

/* Does that, and the same for the filters of models. Returns false after rejecting the request. */
bool report_filter_resolve(struct request *request, struct receipt_filter *filter);

/*
 * Sets request->admin.warning if a filter names nothing that the settings have. That is no error, since receipts
 * outlast what they name.
 */
void report_filter_review(struct request *request);

#endif
