/* A provider's bill as a CSV file of days and USD. A file that has more than one reading is refused. */
#ifndef TOOLS_TOLLGATE_RECONCILE_BILL_H
#define TOOLS_TOLLGATE_RECONCILE_BILL_H

#include "tools/tollgate/reconcile/bill_layout.h"
#include "tools/tollgate/reconcile/comparison.h"

/* Sets the comparison's days, allocates them, and fills in the provider's side. False after a line on stderr. */
bool bill_read(const struct arguments *arguments, struct bill_layout *layout, struct comparison *comparison);

#endif
