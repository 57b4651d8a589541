"""Chooses the jobs of a run and their order, and remembers each run's times and failures for the next."""

import re
from dataclasses import replace
from pathlib import Path, PurePath

from builds import REAL, SANITIZED, SANITIZED_GATEWAYS
from job import Job, Time
from runner import Results

# Each job's processor seconds and seconds. They order the jobs in a build that has measured none.
KEPT_TIMES = Path(__file__).with_name("times.txt")
# A name selects a job that needs one of these only if it selects no other.
SLOW_TO_PREPARE = {SANITIZED, SANITIZED_GATEWAYS, REAL}


def matching(tests: list[Job], name: str) -> list[Job]:
    """Takes a job's whole name, else its last part, else its folder, else any part. A test's path stands for its name."""
    name = name.removeprefix("tools/tests/e2e/").removesuffix(".test.mjs").removesuffix(".c")
    return (
        [job for job in tests if job.name == name]
        or [job for job in tests if PurePath(job.name).name in (name, f"{name}_test")]
        or [job for job in tests if name.endswith("/") and job.name.startswith(name)]
        or [job for job in tests if name and name in job.name]
    )


def named(tests: list[Job], names: str) -> list[Job]:
    """Commas separate the names, unless a space follows, as it does within a job's name. Empty: one of them selects nothing."""
    usual = [job for job in tests if not job.needs.keys() & SLOW_TO_PREPARE]
    parts = [matching(usual, name) or matching(tests, name) for name in re.split(r",(?! )", names)]
    return list({job.name: job for part in parts for job in part}.values()) if all(parts) else []


def with_builds(tests: list[Job], builds: list[Job]) -> list[Job]:
    """Puts the builds that the tests need before them, each with its goals. A build needs only those before it."""
    jobs = list(tests)
    for build in reversed(builds):
        if wanted := [job.needs[build.name] for job in jobs if build.name in job.needs]:
            goals = dict.fromkeys(goal for each in wanted for goal in each)
            jobs.insert(0, replace(build, command=[*build.command, *goals]))
    return jobs


def read_times(path: Path) -> dict[str, Time]:
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {name: Time(float(processor_s), float(wall_s)) for processor_s, wall_s, name in (line.split(" ", 2) for line in lines)}


def write_times(path: Path, times: dict[str, Time]) -> None:
    path.write_text("".join(f"{time.processor_s:.2f} {time.wall_s:.2f} {name}\n" for name, time in sorted(times.items())), encoding="utf-8")


def keep_times(all_tests: list[Job], results: Results) -> None:
    """Replaces the times of the jobs that have just passed, and drops those of jobs that are gone."""
    times = read_times(KEPT_TIMES) | results.times
    write_times(KEPT_TIMES, {job.name: times[job.name] for job in all_tests if job.name in times})


class History:
    def __init__(self, build: Path) -> None:
        self.times_file, self.failed_file = build / "job-times", build / "test-failures"
        self.times = read_times(KEPT_TIMES) | read_times(self.times_file)
        self.failed = set(self.failed_file.read_text(encoding="utf-8").splitlines() if self.failed_file.exists() else [])

    def as_measured(self, job: Job) -> Job:
        time = self.times.get(job.name)
        return replace(job, load=time.processor_s / time.wall_s, wall_s=time.wall_s) if time and time.wall_s else job

    def ordered(self, tests: list[Job]) -> list[Job]:
        """Cheap checks come first. Then come the longest jobs, so that all lanes end together."""
        return sorted(map(self.as_measured, tests), key=lambda job: (not job.is_cheap, -job.wall_s))

    def record(self, tests: list[Job], results: Results) -> None:
        names = {job.name for job in tests}
        self.times |= {name: time for name, time in results.times.items() if name in names}
        self.failed = (self.failed - names) | (names & results.failures.keys())
        write_times(self.times_file, self.times)
        self.failed_file.write_text("".join(f"{name}\n" for name in sorted(self.failed)), encoding="utf-8")
