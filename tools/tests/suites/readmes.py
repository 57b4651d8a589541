"""The README of each folder of code gives one quick command that tests the folder. This keeps those commands true."""

import os
import re
from collections.abc import Iterator
from pathlib import Path

import plan
from job import Job, Time

FOLDERS = ("bench", "core", "fuzz", "proto", "route", "store", "tls", "tools")
COMMAND = re.compile(r"^Test it with `make check NAME=('[^']+'|[^\s'`]+)`\.$", re.MULTILINE)
LIMIT_S = 120
WITHOUT_COMMAND = {
    # These hold only data.
    "bench/results",
    "fuzz/corpus",
    "fuzz/dictionary",
    # These are measurements that no job runs.
    "bench/breadth",
    "bench/cluster",
    "bench/pii",
    # These are slow suites, and their READMEs begin with their own commands.
    "tools/tests/faults",
    "tools/tests/last_release",
    "tools/tests/real",
}


def readmes(root: Path) -> Iterator[Path]:
    for top in FOLDERS:
        for folder, children, names in os.walk(root / top):
            children[:] = sorted(name for name in children if name != "node_modules" and not name.startswith("."))
            if "README.md" in names and str(Path(folder).relative_to(root)) not in WITHOUT_COMMAND:
                yield Path(folder, "README.md")


def problem_of(text: str, tests: list[Job], kept: dict[str, Time]) -> str | None:
    commands = COMMAND.findall(text)
    if len(commands) != 1:
        return "expected one line of the form: Test it with `make check NAME=...`."
    chosen = plan.named(tests, commands[0].strip("'"))
    if not chosen:
        return f"a name in NAME={commands[0]} selects no job"
    wall_s = sum(kept[job.name].wall_s for job in chosen if job.name in kept)
    if wall_s >= LIMIT_S:
        return f"NAME={commands[0]} takes {wall_s:.0f} s by {plan.KEPT_TIMES.name}; choose jobs that take less than {LIMIT_S} s"
    return None


def problems(root: Path, tests: list[Job], kept: dict[str, Time]) -> Iterator[str]:
    for path in readmes(root):
        if problem := problem_of(path.read_text(encoding="utf-8"), tests, kept):
            yield f"{path.relative_to(root)}: {problem}"
