"""The record of the jobs that one tree has passed, with which the gate resumes. CI's tier writes to it too."""

import hashlib
import os
import subprocess
import tempfile
from pathlib import Path

from job import Counts, Job

# These change what is built or how hard it is tested, so a run that sets one has a record of its own.
VARIABLES = "CC CXX CFLAGS CXXFLAGS LDFLAGS UNITY LAST_RELEASE SEED BUSY_CALLS MINUTES PART UNIT_RUNNER E2E_NEEDS_NAMESPACES"


def tree_hash() -> str:
    """Returns git's hash of the files as they are, committed or not. Empty: git cannot read this checkout."""
    with tempfile.TemporaryDirectory() as folder:
        # With an index and objects of its own, git writes nothing into the repository, which may be another user's.
        environment = os.environ | {"GIT_INDEX_FILE": f"{folder}/index", "GIT_OBJECT_DIRECTORY": folder}
        files = "env -u GIT_INDEX_FILE git ls-files -z --cached --others --exclude-standard"
        script = f"{files} | git update-index -z --add --remove --info-only --stdin && git write-tree --missing-ok"
        return subprocess.run(["sh", "-c", script], env=environment, stdout=subprocess.PIPE, text=True, check=False).stdout.strip()


class Record:
    def __init__(self, build: Path, tree: str) -> None:
        settings = [(build / ".config").read_text(encoding="utf-8"), *(os.environ.get(name, "") for name in VARIABLES.split())]
        self.tree = tree
        self.file = build / "gate" / f"{tree}-{hashlib.sha256(repr(settings).encode()).hexdigest()[:8]}"
        self.file.parent.mkdir(exist_ok=True)
        self.before = self.file.read_text(encoding="utf-8") if self.file.exists() else ""

    def lacking(self, tests: list[Job]) -> list[Job]:
        passed = set(self.before.splitlines())
        return [job for job in tests if job.name not in passed]

    def add(self, job: Job, counts: Counts) -> None:
        """Writes at once, so that a run that is killed loses nothing. A job that skipped all its tests has not passed."""
        if counts.passed and not counts.failed:
            with self.file.open("a", encoding="utf-8") as file:
                file.write(f"{job.name}\n")

    def close(self) -> bool:
        """False: files have changed, so nobody knows which tree this run has tested, and its passes are taken back."""
        if tree_hash() == self.tree:
            return True
        self.file.write_text(self.before, encoding="utf-8")
        print("Files have changed during this run, so it does not count for the gate.")
        return False
