/* The dashboard's files, which dashboard.c serves below /ui/. tools/dashboard/build.mjs generates their table. */
#ifndef ROUTE_SERVE_LOCAL_DASHBOARD_H
#define ROUTE_SERVE_LOCAL_DASHBOARD_H

#include "core/slice.h"

struct dashboard_file {
	struct slice name, media_type;
	struct slice etag; /* with its quotes */
	struct slice plain, gzip, brotli;
};

/* The table ends with a row of zeros. It is NULL in a program that is linked without it. */
extern const struct dashboard_file dashboard_files[] __attribute__((weak));

#endif
