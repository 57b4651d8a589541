#!/usr/bin/env python3
"""Builds what the chosen tests need and runs them, all from one queue. The goals of make that run tests call this. It ends
with a list of what failed, and with `N passed, N failed`.
"""

import argparse
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path

import builds
import gate
import plan
import readmes
from job import Job
from runner import Queue, Results, say
from table import Table
from tiers import TABLE, TIERS, Tiers

ROOT = Path(__file__).resolve().parents[3]
# The goals that choose jobs across the tiers.
GROUPS: dict[str, Callable[[Table, Tiers], Iterable[Job]]] = {
    "long": lambda table, tiers: [job for job in table.suites() if tiers.of(job) != "test"],
    "all": lambda table, _: [*table.linters(), *table.suites()],
    "e2e": lambda table, _: table.end_to_end(),
    "sim": lambda table, _: [job for job in table.simulations() if builds.SANITIZED not in job.needs],
    "sanitizers": lambda table, _: table.sanitizers(),
}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", help="the build folder, from the top of the checkout")
    choice = parser.add_mutually_exclusive_group(required=True)
    choice.add_argument("--tier", choices=TIERS, help="run this tier and those before it; the gate leaves out what this tree has passed")
    choice.add_argument("--group", choices=GROUPS, help="run this group of tests")
    choice.add_argument("--name", help="run the tests of this name, or with this in their name; commas separate several")
    choice.add_argument("--failed", action="store_true", help="run what has failed, and has not passed since")
    choice.add_argument("--check-tiers", action="store_true", help="only check the table of tiers and the READMEs' commands")
    parser.add_argument("--keep-times", action="store_true", help=f"write the times of this run to {plan.KEPT_TIMES.name}")
    parser.add_argument("--test", default="", help="within a unit program or an end-to-end file, run only tests with this in their name")
    parser.add_argument("--no-build", action="store_true", help="test the programs as they are")
    parser.add_argument("--list", action="store_true", help="only print the names of the chosen jobs")
    arguments = parser.parse_args()
    if arguments.keep_times and arguments.test:
        parser.error("only the times of whole jobs can be kept, so leave out TEST")
    return arguments


def choose(table: Table, tiers: Tiers, arguments: argparse.Namespace, failed: set[str]) -> list[Job]:
    if arguments.group:
        return list(GROUPS[arguments.group](table, tiers))
    tests = table.everything()
    if arguments.tier:
        return tiers.up_to(arguments.tier, tests)
    if arguments.failed:
        return [job for job in tests if job.name in failed]
    if not (chosen := plan.named(tests, arguments.name)):
        sys.exit(
            f"A name in '{arguments.name}' selects no test. Name a unit program or an end-to-end file, as in:\n"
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


def check_tiers(tests: list[Job], tiers: Tiers) -> int:
    kept = plan.read_times(plan.KEPT_TIMES)
    for tier in TIERS[:-1]:  # times.txt lacks some jobs of the gate
        say("TIER", f"{tier}: {tiers.sum_s(tier, tests, kept):.0f} processor seconds in {plan.KEPT_TIMES.name}")
    problems = [f"{TABLE.name}: the row '{name}' applies to no job" for name in tiers.stale_rows(tests)]
    problems += readmes.problems(ROOT, tests, kept)
    for problem in problems:
        print(problem)
    return 1 if problems else 0


def prepared(tests: list[Job], build: str) -> list[Job]:
    """Installs Debian's packages now, because a make links the programs again after each installation."""
    for purpose in sorted({purpose for job in tests for purpose in job.packages.split()}):
        if subprocess.call(["tools/build/setup/packages", "install", purpose]):
            sys.exit(f"The packages for {purpose} could not be installed.")
    os.environ["NODE_MODULES_INSTALLED"] = "y"
    return plan.with_builds(tests, list(builds.jobs(build)))


def open_record(arguments: argparse.Namespace) -> gate.Record | None:
    if arguments.tier not in ("ci", "gate") or arguments.test or arguments.no_build:
        return None
    tree = gate.tree_hash()
    if arguments.tier == "gate" and (obstacle := gate.obstacle(tree)):
        sys.exit(obstacle)
    return gate.Record(Path(arguments.build), tree) if tree else None


def set_environment(arguments: argparse.Namespace) -> None:
    # Each make chooses its own number of jobs. The variables of the caller's command line are in the environment too.
    for name in ("MAKEFLAGS", "MAKELEVEL"):
        os.environ.pop(name, None)
    os.environ["TEST_FILTER"] = arguments.test
    # These only end a test that hangs. On a machine that the queue keeps full, a test takes up to three times as long.
    os.environ.setdefault("E2E_TIMEOUT_MS", "360000")
    os.environ.setdefault("UNIT_TIMEOUT_S", "540")
    if arguments.tier == "gate":
        os.environ["E2E_NEEDS_NAMESPACES"] = "1"


def main() -> int:
    began_s = time.monotonic()
    arguments = parse_arguments()
    os.chdir(ROOT)
    set_environment(arguments)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda number, _: sys.exit(128 + number))

    table, tiers = Table(arguments.build), Tiers(TABLE.read_text(encoding="utf-8"))
    if arguments.check_tiers:
        return check_tiers(table.everything(), tiers)
    history = plan.History(Path(arguments.build))
    tests = history.ordered([tiers.equipped(job) for job in choose(table, tiers, arguments, history.failed)])
    record = open_record(arguments)
    if record and arguments.tier == "gate":
        count, tests = len(tests), record.lacking(tests)
        print(f"The tree {record.tree[:12]} has passed {count - len(tests)} of the gate's {count} jobs.", file=sys.stderr)
    if arguments.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        print(*(job.name for job in tests), sep="\n")
        return 0
    jobs = [replace(job, needs={}) for job in tests] if arguments.no_build else prepared(tests, arguments.build)
    try:
        results = Queue(jobs, record.add if record else None).run()
    finally:
        if record:
            record.close()
    if not arguments.test:
        history.record(tests, results)
    if arguments.keep_times:
        plan.keep_times(table.everything(), results)
    print_summary(results, time.monotonic() - began_s)
    if record and arguments.tier == "gate" and (left := record.lacking(tests)):
        sys.exit(f"The gate has not passed. It lacks {len(left)} jobs, first of all: {'; '.join(job.name for job in left[:10])}")
    return 1 if results.failures else 0


if __name__ == "__main__":
    sys.exit(main())
