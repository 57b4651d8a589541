/*
 * Seeds from REPEATS_FROM on have the response cache on. Clients of two workspaces and of all dialects repeat recent
 * questions. A call may then get another's response, but only that of the same question in the same workspace, and free
 * of charge. The text names the question, so the call's own number reaches the provider in `tracestate`. Half of the
 * seeds reword questions for the semantic cache, which needs embedder.table beside the program.
 */
#ifndef FUZZ_SIM_REPEATS_H
#define FUZZ_SIM_REPEATS_H

#include "fuzz/sim/scenario.h"

#define REPEATS_FROM UINT64_C(2000000001)
#define KEY_OF_OTHER "gw_sim_other"

void repeats_draw(struct scenario *s); /* changes the drawn terms */
void repeats_print_cache(const struct scenario *s, struct bytes *yaml);

/* Sets the call's question, model and workspace, and writes its body. */
void repeats_write_body(struct scenario *s, struct call *call, struct bytes *json);

struct slice repeats_first_wording(struct slice text);

/* Notes that the call got the response that a provider gave to `source`. Returns false if an invariant is broken. */
bool repeats_note_source(struct scenario *s, struct call *call, uint32_t source);

void repeats_check_receipt(struct scenario *s, const struct call *call, const struct receipt *receipt);

#endif
