"""What the queue runs: a job is one command, with the builds that it needs."""

from dataclasses import dataclass, field
from enum import Enum, auto


class Lane(Enum):
    """How a job shares the machine."""

    BUILD = auto()  # A make. One runs at a time, on all cores and under nice.
    COMPUTE = auto()  # It has no deadline that a busy machine would miss. One runs on each core, under nice.
    TIMED = auto()  # It has deadlines, and mostly waits. As many run as their loads allow.
    BROWSER = auto()  # It drives Chromium, which takes a core. One runs at a time, and its load counts for TIMED.
    ALONE = auto()  # It has deadlines and keeps the processors busy, so nothing runs beside it.


@dataclass
class Job:
    name: str
    command: list[str]
    lane: Lane
    # The names of the jobs that must pass first. Each comes with the make goals that it has to build for this job.
    needs: dict[str, list[str]] = field(default_factory=dict)
    # What tools/build/setup/packages installs before the run, as its purposes with spaces between them.
    packages: str = ""
    # A job that only prepares others is not counted, and has no tier.
    is_test: bool = True
    # A cheap check starts before the other jobs of its lane, and not under nice.
    is_cheap: bool = False
    # The command ends with `N passed, N failed`. Otherwise it is one test, and the status 77 says that it was skipped.
    counts_tests: bool = False
    # The part of a core that the job keeps busy. This is the guess for one that was never measured.
    load: float = 0.6
    # The same for how long it takes.
    wall_s: float = 0


@dataclass(frozen=True)
class Time:
    processor_s: float
    wall_s: float


@dataclass
class Counts:
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def add(self, other: Counts) -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed" + (f", {self.skipped} skipped" if self.skipped else "")
