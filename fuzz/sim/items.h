/* The items of a receipt's cost, read from its JSON as a user would read them. */
#ifndef FUZZ_SIM_ITEMS_H
#define FUZZ_SIM_ITEMS_H

#include "fuzz/sim/bill.h"

/* They add up to the cost, each amount follows from its quantity and rate, and they bill the receipt's tokens. */
void items_check(struct scenario *s, const struct call *call, const struct receipt *receipt);

#endif
