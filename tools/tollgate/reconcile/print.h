/* Prints a comparison with what may explain its differences: as tables and sentences, or as one object of JSON. */
#ifndef TOOLS_TOLLGATE_RECONCILE_PRINT_H
#define TOOLS_TOLLGATE_RECONCILE_PRINT_H

#include "tools/tollgate/reconcile/account.h"

bool print_comparison(
	const struct reconcile_account *account, const struct comparison *c); /* false after a line on stderr */
void print_comparison_json(const struct reconcile_account *account, const struct comparison *c);

#endif
