"""The record of the jobs that one tree has passed, with which the gate resumes. CI's tier writes to it too."""

import hashlib
import os
import subprocess
import tempfile
from pathlib import Path

from builds import SANITIZED_GATEWAYS
from job import Counts, Job

WEAKENING = "LAST_RELEASE BUSY_CALLS MINUTES PEOPLE RESERVATIONS PART"
# These change what is built or how hard it is tested, so a run that sets one has a record of its own.
VARIABLES = f"CC CXX CFLAGS CXXFLAGS LDFLAGS UNITY SEED UNIT_RUNNER E2E_NEEDS_NAMESPACES {WEAKENING}"


def obstacle(tree: str) -> str:
    """Says why the gate cannot run as a whole. Empty: it can."""
    if not tree:
        return "The gate needs a clone that git can read: it records the tree's hash, and builds the last release from the history."
    if names := [name for name in WEAKENING.split() if os.environ.get(name)]:
        return f"The gate runs each job in full, so leave out {', '.join(names)}. make check runs single jobs."
    return "The gate needs root, since some tests are skipped without it." if os.geteuid() else ""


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
        settings = [os.geteuid(), (build / ".config").read_text(encoding="utf-8"), *(os.environ.get(name, "") for name in VARIABLES.split())]
        self.tree = tree
        self.file = build / "gate" / f"{tree}-{hashlib.sha256(repr(settings).encode()).hexdigest()[:8]}"
        self.file.parent.mkdir(exist_ok=True)
        self.file.touch()
        self.before = self.file.read_text(encoding="utf-8")

    def lacking(self, tests: list[Job]) -> list[Job]:
        passed = set(self.file.read_text(encoding="utf-8").splitlines())
        return [job for job in tests if job.name not in passed]

    def add(self, job: Job, counts: Counts) -> None:
        """Writes at once, so that a run that is killed loses nothing.

        A job that skipped all its tests has not passed. Only under a sanitizer do some files skip them on purpose.
        """
        if (counts.passed or SANITIZED_GATEWAYS in job.needs) and not counts.failed:
            with self.file.open("a", encoding="utf-8") as file:
                file.write(f"{job.name}\n")

    def close(self) -> None:
        """If files have changed, nobody knows which tree this run has tested, so its passes are taken back."""
        if tree_hash() == self.tree:
            return
        self.file.write_text(self.before, encoding="utf-8")
        print("Files have changed during this run, so it does not count for the gate.")
