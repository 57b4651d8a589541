#!/usr/bin/python3
"""Builds what the chosen tests need and runs them, all from one queue. The goals test, test-long, test-all, test-failed and
check of make call this. It ends with a list of what failed, and with `N passed, N failed`.
"""

import argparse
import os
import signal
import sys
import time
from dataclasses import replace
from pathlib import Path

import plan
from job import Job
from runner import Queue, Results, say
from table import Table

ROOT = Path(__file__).resolve().parents[3]


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", help="the build folder, from the top of the checkout")
    choice = parser.add_mutually_exclusive_group(required=True)
    choice.add_argument("--sets", nargs="+", choices=["short", "long", "lint", "e2e", "sim"], help="run these sets of tests")
    choice.add_argument("--name", help="run the tests of this name, or with this in their name")
    choice.add_argument("--failed", action="store_true", help="run what has failed, and has not passed since")
    choice.add_argument("--keep-times", action="store_true", help=f"write this build's times to {plan.KEPT_TIMES.name}")
    parser.add_argument("--test", default="", help="within a unit program or an end-to-end file, run only tests with this in their name")
    parser.add_argument("--no-build", action="store_true", help="test the programs as they are")
    parser.add_argument("--list", action="store_true", help="only print the names of the chosen jobs")
    return parser.parse_args()


def choose(tests: list[Job], arguments: argparse.Namespace, failed: set[str]) -> list[Job]:
    if arguments.failed:
        return [job for job in tests if job.name in failed]
    if arguments.sets:
        return [job for job in tests if not job.sets.isdisjoint(arguments.sets)]
    if not (chosen := plan.named(tests, arguments.name) if arguments.name else []):
        sys.exit(
            f"No test has '{arguments.name}' in its name. Name a unit program or an end-to-end file, as in:\n"
            "  make check NAME=provider_bill TEST=cancelled"
        )
    return chosen


def print_summary(results: Results, seconds: float) -> None:
    say("TIME", f"everything: {seconds:.0f} s, processor {results.processor_s:.0f} s")
    if results.failures:
        print("== what failed; make test-failed repeats it")
    for job, lines in results.failures.items():
        for line in lines:
            say("FAIL", line if line.startswith(job) else f"{job}: {line}")
        print(results.reasons.get(job, ""), end="")
    if not_run := sum(not lines for lines in results.failures.values()):
        print(f"{not_run} jobs did not run, because a build has failed")
    print(results.counts)


def main() -> int:
    began_s = time.monotonic()
    arguments = parse_arguments()
    os.chdir(ROOT)
    # Each make chooses its own number of jobs. The variables of the caller's command line are in the environment too.
    for name in ("MAKEFLAGS", "MAKELEVEL"):
        os.environ.pop(name, None)
    os.environ["TEST_FILTER"] = arguments.test
    # These only end a test that hangs. On a machine that the queue keeps full, a test takes up to three times as long.
    os.environ.setdefault("E2E_TIMEOUT_MS", "360000")
    os.environ.setdefault("UNIT_TIMEOUT_S", "540")
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: sys.exit(128 + number))

    table = Table(arguments.build)
    # Listing the other tests takes a make, which may change the build.
    tests = list(table.end_to_end()) if arguments.sets == ["e2e"] else table.tests()
    history = plan.History(Path(arguments.build))
    if arguments.keep_times:
        history.keep_times(tests)
        return 0
    tests = history.ordered(choose(tests, arguments, history.failed))
    if arguments.list:
        print(*(job.name for job in tests), sep="\n")
        return 0
    jobs = [replace(job, needs={}) for job in tests] if arguments.no_build else plan.with_builds(tests, list(table.builds()))
    results = Queue(jobs).run()
    if not arguments.test:
        history.record(tests, results)
    print_summary(results, time.monotonic() - began_s)
    return 1 if results.failures else 0


if __name__ == "__main__":
    sys.exit(main())
