/* The provider's side of a comparison: all pages of its reports of usage and cost. */
#ifndef TOOLS_TOLLGATE_RECONCILE_REPORT_H
#define TOOLS_TOLLGATE_RECONCILE_REPORT_H

#include "tools/tollgate/reconcile/account.h"

/* The client lends its parser and prints failures. Returns false after a line on stderr. */
bool report_read(struct client *client, const struct reconcile_account *account, struct comparison *comparison);

#endif
