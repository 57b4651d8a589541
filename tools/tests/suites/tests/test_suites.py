"""The queue runs each job once, keeps its lanes' rules, and loses no failure."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path

import plan
from builds import SANITIZED
from job import Counts, Job, Lane, Time
from runner import LOAD_MAX, WIDTHS, Queue, Results, Started


def job(name, script="true", lane=Lane.TIMED, needs=(), **more):
    return Job(name, ["sh", "-c", script], lane, {each: [] for each in needs}, **more)


def run(*jobs):
    with contextlib.redirect_stdout(io.StringIO()):
        return Queue(list(jobs)).run()


class Verdicts(unittest.TestCase):
    def test_a_check_is_judged_by_its_status(self):
        results = run(job("good"), job("bad", "exit 3"), job("killed", "kill -9 $$"), job("skipped", "exit 77"))
        self.assertEqual(results.counts, Counts(1, 2, 1))
        self.assertEqual(set(results.failures), {"bad", "killed"})

    def test_a_suite_is_judged_by_its_counts_and_its_status(self):
        for script, counts in [
            ("echo 3 passed, 0 failed, 2 skipped", Counts(3, 0, 2)),
            ("echo 0 passed, 0 failed, 1 skipped", Counts(0, 0, 1)),
            ("echo 3 passed, 2 failed; exit 1", Counts(3, 2)),
            ("echo 3 passed, 2 failed", Counts(3, 2)),
            ("echo 3 passed, 0 failed; exit 1", Counts(3, 1)),
            ("echo 0 passed, 0 failed", Counts(0, 1)),
            ("true", Counts(0, 1)),
        ]:
            results = run(job("suite", script, counts_tests=True))
            self.assertEqual((results.counts, bool(results.failures)), (counts, counts.failed > 0), script)

    def test_what_needs_a_failed_build_fails_without_running(self):
        results = run(
            job("first", "exit 77", Lane.BUILD, is_test=False),
            job("second", lane=Lane.BUILD, needs=["first"], is_test=False),
            job("test", needs=["second"]),
            job("alone", lane=Lane.ALONE, needs=["first"]),
            job("other"),
        )
        self.assertEqual(results.counts, Counts(1, 1))
        self.assertEqual(set(results.failures), {"first", "second", "test", "alone"})


class Lanes(unittest.TestCase):
    def test_each_job_runs_once_and_within_its_lane(self):
        log = Path(self.enterContext(tempfile.TemporaryDirectory()), "log")
        lanes = {f"{lane.name}{number}": lane for lane in reversed(Lane) for number in range(WIDTHS[lane] + 2)}
        needs = {"TIMED0": ["BUILD1"]}
        run(*(job(n, f"echo + {n} >>{log}; echo - {n} >>{log}", lane, needs.get(n, ())) for n, lane in lanes.items()))
        running, done = set(), []
        for sign, name in map(str.split, log.read_text().splitlines()):
            if sign == "-":
                running.remove(name)
                done.append(name)
                continue
            running.add(name)
            self.assertLessEqual(sum(lanes[each] == lanes[name] for each in running), WIDTHS[lanes[name]])
            self.assertTrue(set(needs.get(name, ())) <= set(done))
            if lanes[name] == Lane.ALONE:
                self.assertTrue(all(each in done for each, lane in lanes.items() if lane != Lane.ALONE))
        self.assertEqual(sorted(done), sorted(lanes))

    def test_jobs_that_mostly_wait_leave_room_for_more(self):
        for load, has_room in [(LOAD_MAX / 4, True), (LOAD_MAX / 2, False)]:
            queue = Queue([])
            for pid, lane in enumerate([Lane.TIMED, Lane.TIMED, Lane.BROWSER, Lane.BUILD]):
                queue.running[pid] = Started(job("running", lane=lane, load=load), None, None, 0)
            self.assertEqual(queue.may_start(job("next")), has_room)
            self.assertTrue(queue.may_start(job("simulation", lane=Lane.COMPUTE)))


class Plan(unittest.TestCase):
    def test_names(self):
        tests = [job(name) for name in ("a/bill", "b/bill", "a/bill_long", "c/tests/x_test", "d/b/y", "sim, new seeds")]
        tests.append(job("c/tests/x_test under ASan", needs=[SANITIZED]))
        for name, chosen in [
            ("tools/tests/e2e/a/bill.test.mjs", ["a/bill"]),
            ("bill", ["a/bill", "b/bill"]),
            ("x", ["c/tests/x_test"]),
            ("c/tests/x_test.c", ["c/tests/x_test"]),
            ("a/", ["a/bill", "a/bill_long"]),
            ("b/", ["b/bill"]),
            ("tests/", ["c/tests/x_test"]),
            ("under ASan", ["c/tests/x_test under ASan"]),
            ("c/,bill,b/bill,sim, new seeds", ["c/tests/x_test", "a/bill", "b/bill", "sim, new seeds"]),
            ("nothing", []),
            ("bill,nothing", []),
            ("bill,", []),
        ]:
            self.assertEqual([each.name for each in plan.named(tests, name)], chosen)

    def test_only_the_goals_that_are_needed_are_built(self):
        builds = [Job(name, ["make"], Lane.BUILD, {} if name == "base" else {"base": []}) for name in ("base", "a", "b")]
        tests = [Job("t", [], Lane.TIMED, {"b": ["x", "y"]}), Job("u", [], Lane.TIMED, {"b": ["y", "z"]})]
        commands = [(each.name, each.command) for each in plan.with_builds(tests, builds)]
        self.assertEqual(commands, [("base", ["make"]), ("b", ["make", "x", "y", "z"]), ("t", []), ("u", [])])

    def test_a_run_orders_the_next_and_a_failure_stays_until_it_passes(self):
        build = Path(self.enterContext(tempfile.TemporaryDirectory()))
        tests = [job("quick"), job("slow"), job("cheap", is_cheap=True), job("bad"), job("worse")]
        failures = {"bad": ["bad"], "worse": [], "a build": ["a build"]}
        plan.History(build).record(tests, Results(times={"quick": Time(1, 1), "slow": Time(1, 8), "cheap": Time(1, 1)}, failures=failures))
        plan.History(build).record(tests[3:4], Results(times={"bad": Time(5, 5)}))
        history = plan.History(build)
        self.assertEqual(history.failed, {"worse"})
        self.assertEqual([each.name for each in history.ordered(tests)], ["cheap", "slow", "bad", "quick", "worse"])
        self.assertEqual(history.ordered(tests)[1].load, 1 / 8)
