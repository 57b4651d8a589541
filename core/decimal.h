/* Reads a decimal number into an integer of a smaller unit, so that no floating point changes an amount. Pure. */
#ifndef CORE_DECIMAL_H
#define CORE_DECIMAL_H

#include "core/slice.h"

enum { USD_DIGITS = 9 }; /* reads dollars as nano-USD */

/* Each form takes texts such as "7" and "-1.5", with digits on both sides of a point. */
enum decimal_form {
	DECIMAL_PLAIN,      /* A number that is finer than the unit is refused. */
	DECIMAL_SCIENTIFIC, /* Likewise, but it may have an exponent, as in "3e-05". */
	DECIMAL_CUT,        /* It has no exponent, and what is finer than the unit is dropped. */
	DECIMAL_ROUNDED,    /* It may have an exponent and a "+". Half a unit is rounded away from zero. */
};

/* Gives the number times 10^digits: "0.15" with 6 is 150000. False: it has another form, or is too large. */
[[nodiscard]] bool decimal_read(struct slice text, unsigned digits, enum decimal_form form, int64_t *value);

#endif
