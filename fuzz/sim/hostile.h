/*
 * Seeds from HOSTILE_FROM on have a hostile workspace in a world where nothing else goes wrong. It asks for oversized
 * responses, leaves early, sends bad requests and costly patterns, and provokes 500s. Each call of the other workspace
 * has to be served by its first attempt, and the hostile one has to pay what its providers bill.
 *
 * A provider bills the prompt and the whole output of every request that it has received, unless it answers 500. It
 * does so even if the gateway hangs up at once, as providers do that cannot cancel.
 */
#ifndef FUZZ_SIM_HOSTILE_H
#define FUZZ_SIM_HOSTILE_H

#include "fuzz/sim/scenario.h"

#define HOSTILE_FROM UINT64_C(3000000001)

enum { HOSTILE_OUTPUT_TOKENS = 1000 }; /* the limit in its requests */

void hostile_draw(struct scenario *s);                                      /* changes the drawn terms */
void hostile_print_workspace(const struct scenario *s, struct bytes *yaml); /* prints its members */

/* Adds the client's next call to the book. NULL: the client is not hostile. */
struct call *hostile_add_call(struct scenario *s, unsigned client);

void hostile_write_admin_body(const struct call *call, struct bytes *json);
void hostile_draw_figures(struct scenario *s, const struct call *call, struct figures *figures);

void hostile_check_call(struct scenario *s, const struct call *call); /* for a finished call of either workspace */
void hostile_check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt);

static inline bool call_is_hostile(const struct scenario *s, const struct call *call)
{
	return s->terms.hostile && call->of_other;
}

#endif
