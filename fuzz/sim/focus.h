/*
 * Seeds from FOCUSED_FROM on are short histories, each about one situation that the others seldom reach. Every row of
 * the table in focus.c has FOCUS_SEEDS seeds. It fixes the terms that bring its situation about, and leaves out the
 * faults whose allowances would hide a mistake. All invariants apply.
 */
#ifndef FUZZ_SIM_FOCUS_H
#define FUZZ_SIM_FOCUS_H

#include "fuzz/sim/scenario.h"

#define FOCUSED_FROM UINT64_C(10000000001)
#define FOCUS_SEEDS UINT64_C(1000000000)
#define DISK_FILLS_NS (240 * NS_PER_S) /* how long a history's disk fills again and again, if it does */

void focus_draw(struct scenario *s); /* over terms that are drawn */
void focus_after_event(struct scenario *s);

#endif
