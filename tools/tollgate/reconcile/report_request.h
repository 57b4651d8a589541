/* One request for a page of a provider's report. It alone sends the admin key, and follows no redirect. */
#ifndef TOOLS_TOLLGATE_RECONCILE_REPORT_REQUEST_H
#define TOOLS_TOLLGATE_RECONCILE_REPORT_REQUEST_H

#include "tools/tollgate/reconcile/account.h"

/* Waits out a 429 a few times, and leaves the page as the client's last response. False after a line on stderr. */
bool report_request(
	struct client *client, const struct reconcile_account *account, enum report_kind kind, const char *target);

/* Prints "URL: problem", and returns false. */
bool report_fail(struct client *client, const struct reconcile_account *account, enum report_kind kind,
	const char *format, ...) __attribute__((format(printf, 4, 5)));

#endif
