"""The jobs that prepare tests: installations and makes. Each makes only the goals that the chosen tests need."""

import shlex
import subprocess
from collections.abc import Iterator

from job import Job, Lane
from runner import CORES

NODE = "install the JavaScript clients"
CLICKHOUSE = "install ClickHouse"
PYTHON = "install the Python clients and promtool"
REAL = "install the real agents and engines"
# The makes, in the order in which they run.
LIBRARY = "build the library"
PROGRAMS = "build the programs"
SIMULATIONS = "build the simulations"
UNIT_TESTS = "build the unit tests"
SANITIZED = "build with ASan and UBSan"
LAST_RELEASE = "build the last release"
THREADS = "build with TSan"
PLANTS = "build the planted faults"
MINIMAL = "build with every option off"
FUZZ_TARGETS = "build the fuzz targets"
SANITIZED_GATEWAYS = "build the gateways of make test-sanitizers"


def lines_of(*command: str) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def jobs(build: str) -> Iterator[Job]:
    serial = ["make", f"B={build}"]
    make = [*serial, f"-j{CORES + 1}"]
    # The goal `sanitized` takes the goals of its own make in a variable.
    sanitized = ["sh", "-c", f'exec {shlex.join(make)} sanitized GOALS="$*"', "sh"]
    commands = {SANITIZED: sanitized, LAST_RELEASE: ["tools/tests/last_release/build", build]}
    yield Job(NODE, serial, Lane.TIMED, is_test=False)
    yield Job(PYTHON, [*serial, "setup-python", "setup-promtool"], Lane.TIMED, is_test=False)
    yield Job(CLICKHOUSE, ["tools/tests/engines/fetch_clickhouse", build], Lane.TIMED, is_test=False)
    yield Job(REAL, ["tools/tests/real/fetch", build], Lane.TIMED, is_test=False)
    # Only a make that starts after setup-encoder links the encoder, so a test that needs it names that goal here.
    yield Job(LIBRARY, [*make, f"{build}/libtollgate.a", f"{build}/embedder.table"], Lane.BUILD, is_test=False)
    for name in (PROGRAMS, SIMULATIONS, UNIT_TESTS, SANITIZED, LAST_RELEASE, THREADS, PLANTS, MINIMAL, FUZZ_TARGETS, SANITIZED_GATEWAYS):
        yield Job(name, commands.get(name, make), Lane.BUILD, {LIBRARY: []}, is_test=False)
