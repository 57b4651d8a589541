/*
 * Seeds from SPENDING_FROM on spend money under the faults of ordinary histories, and across a midnight. The workspace
 * has a daily budget and the key a monthly one, and in half of the seeds a balance pays for one model.
 *
 * Their providers count as real ones do. A token of text has a byte at least, and a stream comes at a pace. All models
 * but one reason unseen without being asked, often as far as the request's limit lets them, and the catalog lacks most.
 */
#ifndef FUZZ_SIM_SPENDING_H
#define FUZZ_SIM_SPENDING_H

#include "fuzz/sim/scenario.h"

#define SPENDING_FROM UINT64_C(5000000001)

void spending_draw(struct scenario *s); /* changes the drawn terms */
void spending_print(const struct scenario *s, FILE *file);
void spending_print_model(const struct scenario *s, struct bytes *yaml); /* further members of sim/two */

bool spending_draw_deposit(struct scenario *s); /* whether the next call is one */
void spending_write_limit(struct scenario *s, const struct call *call, struct bytes *json);

/* Draws the pieces of an attempt's text, and returns their tokens. */
unsigned spending_draw_text(struct scenario *s, const struct call *call, struct attempt *attempt, unsigned most_tokens);

/* Draws an attempt's tokens, and the pieces of text that hold them. */
void spending_draw_output(struct scenario *s, const struct call *call, struct attempt *attempt);

#endif
