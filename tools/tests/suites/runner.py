"""The queue: starts each job when what it needs has passed and its lane has room, and prints its result when it ends."""

import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import IO

from job import Counts, Job, Lane, Time

CORES = len(os.sched_getaffinity(0))
WIDTHS = {Lane.BUILD: 1, Lane.COMPUTE: CORES, Lane.TIMED: min(4 * CORES, 16), Lane.BROWSER: 1, Lane.ALONE: 1}
HAVE_DEADLINES = (Lane.TIMED, Lane.BROWSER)
# A job with deadlines starts while the others need fewer cores than this. Builds and simulations take what they leave.
LOAD_MAX = 0.75 * CORES
NICE = {Lane.BUILD: 10, Lane.COMPUTE: 12}
SKIPPED = 77
SUMMARY = re.compile(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?\n", re.MULTILINE)
REASON = re.compile(r"^  FAIL .*\n((?:    .*\n){0,12})", re.MULTILINE)


def say(word: str, text: str) -> None:
    print(f"  {word:<8}{text}", flush=True)


@dataclass
class Started:
    job: Job
    process: subprocess.Popen[bytes]
    output: IO[bytes]
    began_s: float


@dataclass
class Results:
    counts: Counts = field(default_factory=Counts)
    times: dict[str, Time] = field(default_factory=dict)  # of each job that passed
    failures: dict[str, list[str]] = field(default_factory=dict)  # a line for each failed test, by its job
    reasons: dict[str, str] = field(default_factory=dict)  # the first lines that a job printed after its first failure
    processor_s: float = 0


def start(job: Job) -> Started:
    """A build prints as it goes. The output of any other job is shown in one piece when it ends."""
    output = tempfile.TemporaryFile()  # noqa: SIM115 (Queue.finish() closes it)
    sink = None if job.lane == Lane.BUILD else output
    command = ["nice", "-n", str(0 if job.is_cheap else NICE.get(job.lane, 0)), *job.command]
    # A session of its own would undo nice, since Linux shares the processors between sessions first.
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=sink, stderr=sink, process_group=0)
    return Started(job, process, output, time.monotonic())


def judge(job: Job, status: int, text: str) -> tuple[Counts, str]:
    """Returns the job's counts, and the lines to print. A suite that fails without a failed test, or runs none, counts as one."""
    indented = "".join(f"    {line}\n" for line in text.splitlines())
    failure = f"  FAIL    {job.name}: status {status}\n"
    if not job.counts_tests:
        if status == 0:
            return (Counts(passed=1), f"  PASS    {job.name}\n") if job.is_test else (Counts(), text)
        if status == SKIPPED and job.is_test:
            return Counts(skipped=1), f"  SKIP    {job.name}\n{indented}"
        return Counts(failed=1), failure + indented
    summaries = SUMMARY.findall(text)
    counts = Counts(*(int(number or 0) for number in summaries[-1])) if summaries else Counts()
    text = SUMMARY.sub("", text)
    if not counts.failed and (status != 0 or not counts.passed + counts.skipped):
        counts.failed = 1
        text += f"  FAIL    {job.name}: status {status}, and {counts.passed} tests passed\n"
    return counts, text


class Queue:
    def __init__(self, jobs: list[Job], on_end: Callable[[Job, Counts], None] | None = None) -> None:
        self.on_end = on_end
        self.waiting = list(jobs)
        self.running: dict[int, Started] = {}
        self.results = Results()

    def may_start(self, job: Job) -> bool:
        lanes = [each.job.lane for each in self.running.values()]
        if Lane.ALONE in lanes or not all(name in self.results.times for name in job.needs):
            return False
        if job.lane == Lane.ALONE:
            return not lanes and all(other.lane == Lane.ALONE for other in self.waiting)
        load = sum(each.job.load for each in self.running.values() if each.job.lane in HAVE_DEADLINES)
        if job.lane in HAVE_DEADLINES and load >= LOAD_MAX:
            return False
        return lanes.count(job.lane) < WIDTHS[job.lane]

    def give_up_on(self, failed: str) -> None:
        """A job that cannot run has failed too, so that the next run repeats it. Only the cause is counted and listed."""
        while job := next((each for each in self.waiting if failed in each.needs), None):
            self.waiting.remove(job)
            self.results.failures[job.name] = []
            self.give_up_on(job.name)

    def finish(self, started: Started, status: int, processor_s: float) -> None:
        job, seconds = started.job, time.monotonic() - started.began_s
        with started.output as output:
            output.seek(0)
            counts, text = judge(job, status, output.read().decode(errors="replace"))
        print(text, end="")
        say("TIME", f"{job.name}: {seconds:.1f} s, processor {processor_s:.1f} s")
        self.results.counts.add(counts)
        self.results.processor_s += processor_s
        if counts.failed:
            self.results.failures[job.name] = re.findall(r"^  FAIL +(.*)", text, re.MULTILINE) or [job.name]
            self.results.reasons[job.name] = "".join(REASON.findall(text)[:1])
            self.give_up_on(job.name)
        else:
            self.results.times[job.name] = Time(processor_s, seconds)
        if self.on_end:
            self.on_end(job, counts)

    def step(self) -> None:
        for job in list(self.waiting):
            if self.may_start(job):
                self.waiting.remove(job)
                started = start(job)
                self.running[started.process.pid] = started
        pid, status, usage = os.wait4(-1, 0)
        started = self.running.pop(pid)
        started.process.returncode = os.waitstatus_to_exitcode(status)
        self.finish(started, started.process.returncode, usage.ru_utime + usage.ru_stime)

    def run(self) -> Results:
        try:
            while self.waiting or self.running:
                self.step()
        finally:
            for pid in self.running:
                os.killpg(pid, signal.SIGTERM)
        return self.results
