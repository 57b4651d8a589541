"""Whose instructions are counted, and when a count fails."""

import unittest

import counting

DUMP = """desc: Trigger: Client Request: unary-call {units}
ob=/src/build/instructions
fl=/src/core/list.h
fn=ring_turn
5 {simulation}
fi=/src/core/sim/ring_sim.c
9 {simulation}
cfi=msort.c
cfn=qsort
calls=1 1
9 {simulation}
cfi=/src/route/serve/call/call.c
cfn=step
calls=1 1
9 9999
fl=/src/route/serve/call/call.c
fn=step
1 {step}
cfi=msort.c
cfn=qsort
calls=1 1
2 30
fn=compare
7 10
ob=/lib/libc.so.6
fl=msort.c
fn=qsort
1 20
1 {simulation}
cfi=/src/route/serve/call/call.c
cfn=compare
calls=1 7
1 10
"""


class Counting(unittest.TestCase):
    def test_gateway_counts_once_and_simulation_not_at_all(self) -> None:
        counts = counting.gateway_instructions(counting.parse(DUMP.format(units=1, simulation=500, step=100)))
        self.assertEqual(counts, {"step (call.c)": 100, "qsort (msort.c)": 20, "compare (call.c)": 10})

    def test_fixed_costs_drop_out(self) -> None:
        small = counting.parse(DUMP.format(units=10, simulation=500, step=1070))
        large = counting.parse(DUMP.format(units=30, simulation=900, step=1210))
        self.assertEqual(counting.per_unit(small, large), {"step (call.c)": 7})

    def test_allowance_is_the_limit(self) -> None:
        self.assertEqual(counting.problems({"call": 1010}, {"call": 1000}, 1), [])
        self.assertIn("call takes 1011", counting.problems({"call": 1011}, {"call": 1000}, 1)[0])

    def test_missing_figures_fail(self) -> None:
        found = counting.problems({"new": 5, "empty": 0}, {"gone": 5, "empty": 5}, 1)
        self.assertEqual(found, ["new has no kept figure", "gone was not counted", "empty was not counted"])
