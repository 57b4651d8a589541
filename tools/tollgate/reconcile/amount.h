/* Reads amounts of money from their digits, so that no floating point changes them. Pure. */
#ifndef TOOLS_TOLLGATE_RECONCILE_AMOUNT_H
#define TOOLS_TOLLGATE_RECONCILE_AMOUNT_H

#include "core/slice.h"

enum amount_unit { AMOUNT_CENTS = 7, AMOUNT_DOLLARS = 9 }; /* nano-USD in one of them, as a power of ten */

/*
 * Reads a decimal such as "-1.5" or "3e-05", and rounds it to nano-USD: unlike a price in the settings, a provider's
 * sum may be 0.30000000000000004. Returns false for any other text, and for one that is too large.
 */
bool amount_read(struct slice text, enum amount_unit unit, int64_t *nusd);

#endif
