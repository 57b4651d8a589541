/* The providers' counting routes. They are free and have bad days too, and a provider bills no more than it has
 * counted. */
#ifndef FUZZ_SIM_COUNTS_H
#define FUZZ_SIM_COUNTS_H

#include "fuzz/sim/kinds/kind.h"

const struct kind *counts_serving(struct slice target); /* NULL: that is no counting route */

#endif
