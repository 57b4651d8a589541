"""What the queue runs: a job is one command, with the builds that it needs."""

from dataclasses import dataclass, field
from enum import Enum, auto


class Lane(Enum):
    """How a job shares the machine."""

    BUILD = auto()  # A make. One runs at a time, on all cores and under nice.
    COMPUTE = auto()  # It has no deadline that a busy machine would miss. One runs on each core, under nice.
    TIMED = auto()  # It has deadlines, and mostly waits. One more runs than there are cores.
    BROWSER = auto()  # It drives Chromium, which takes a core. One runs at a time, in a place of TIMED.
    ALONE = auto()  # It has deadlines and keeps the processors busy, so nothing runs beside it.


@dataclass
class Job:
    name: str
    command: list[str]
    lane: Lane
    # The names of the jobs that must pass first. Each comes with the make goals that it has to build for this job.
    needs: dict[str, list[str]] = field(default_factory=dict)
    # `short` is make test, and `long` is make test-long. A job in no set only prepares others, and is not counted as a test.
    sets: frozenset[str] = frozenset()
    # A cheap check starts before the other jobs of its lane, and not under nice.
    is_cheap: bool = False
    # The command ends with `N passed, N failed`. Otherwise it is one test, and the status 77 says that it was skipped.
    counts_tests: bool = False


@dataclass
class Counts:
    passed: int = 0
    failed: int = 0
    skipped: int = 0

    def add(self, other: "Counts") -> None:
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self) -> str:
        return f"{self.passed} passed, {self.failed} failed" + (f", {self.skipped} skipped" if self.skipped else "")
