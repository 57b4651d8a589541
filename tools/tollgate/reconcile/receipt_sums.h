/*
 * Our side of a comparison: what the receipts say that the account pays. It reads the receipts themselves, since the
 * running totals of spend include platform fees, cache hits and workspaces' connections.
 */
#ifndef TOOLS_TOLLGATE_RECONCILE_RECEIPT_SUMS_H
#define TOOLS_TOLLGATE_RECONCILE_RECEIPT_SUMS_H

#include "tools/tollgate/reconcile/account.h"

/* Returns false after a line on stderr. */
bool receipt_sums_read(struct client *client, const struct reconcile_account *account, struct comparison *comparison);

#endif
