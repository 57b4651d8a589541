"""The jobs of the two simulations, and of the faults that are planted in them."""

from collections.abc import Iterator
from pathlib import Path

from builds import PLANTS, SANITIZED, SIMULATIONS, lines_of
from job import Job, Lane

# Ordinary histories, races, the cache, a hostile workspace, all kinds of call, spending and waiting.
SHORT_SIMULATION = """
    1-100 1000000001-1000000020 2000000001-2000000020 3000000001-3000000008 4000000001-4000000012
    5000000001-5000000016 6000000001-6000000008 7000000001-7000000012 8000000001-8000000024
"""


def of_script(build: str, script: str, program: str) -> Iterator[Job]:
    """A job for each check that the script lists. The name of a check with a planted fault ends in that of its patch."""
    for name in lines_of(script, "--list"):
        _, is_planted, plant = name.partition("the planted fault ")
        needs = {PLANTS: [f"{build}/plants/{plant}/{program}"]} if is_planted else {SIMULATIONS: [f"{build}/{program}"]}
        yield Job(f"{program}: {name}", [script, build, name], Lane.COMPUTE, needs, counts_tests=True)


def jobs(build: str) -> Iterator[Job]:
    for seeds in SHORT_SIMULATION.split():
        plain, sanitized = f"{build}/sim", f"{build}/fuzz-gcc/sim"
        yield Job(f"sim {seeds}", [plain, "--seeds", seeds], Lane.COMPUTE, {SIMULATIONS: [plain]})
        yield Job(f"sim {seeds} under ASan", [sanitized, "--seeds", seeds], Lane.COMPUTE, {SANITIZED: [sanitized]})
    yield from of_script(build, "fuzz/sim/check", "sim")
    if "CONFIG_CLUSTER=y" in Path(build, ".config").read_text(encoding="utf-8"):
        yield from of_script(build, "fuzz/cluster/check", "cluster-sim")
        yield Job("the model of a takeover", ["fuzz/cluster/model"], Lane.COMPUTE, counts_tests=True)
