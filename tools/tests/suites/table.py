"""Every job of make test, make test-long and make test-all: the builds, and the tests that need them."""

import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import e2e_files
from job import Job, Lane
from runner import CORES

SHORT, LONG, LINT, E2E = (frozenset([name]) for name in ("short", "long", "lint", "e2e"))
E2E_FOLDER = Path("tools/tests/e2e")
# Ordinary histories, races, the cache, a hostile workspace, all kinds of call, spending and waiting.
SHORT_SIMULATION = """
    1-100 1000000001-1000000020 2000000001-2000000020 3000000001-3000000008 4000000001-4000000012
    5000000001-5000000016 6000000001-6000000008 7000000001-7000000012 8000000001-8000000024
"""

# The builds, in the order in which they run. Each makes only the goals that the chosen tests need.
LIBRARY = "build the library"
PROGRAMS = "build the programs"
SIMULATIONS = "build the simulations"
UNIT_TESTS = "build the unit tests"
THREADS = "build with TSan"
PLANTS = "build the planted faults"
MINIMAL = "build with every option off"
FUZZ_TARGETS = "build the fuzz targets"
SANITIZED = "build with ASan and UBSan"
NODE = "install the JavaScript clients"
CLICKHOUSE = "install ClickHouse"
TOOLS = "install the Python clients and promtool"


def lines_of(*command: str) -> list[str]:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


class Table:
    def __init__(self, build: str) -> None:
        self.build = build
        self.sanitized = f"{build}/fuzz-gcc"
        self.make = ["make", f"B={build}"]

    def at(self, *names: str) -> list[str]:
        return [f"{self.build}/{name}" for name in names]

    def builds(self) -> Iterator[Job]:
        make = [*self.make, f"-j{CORES + 1}"]
        yield Job(NODE, [*self.make, "setup-node"], Lane.TIMED)
        yield Job(TOOLS, [*self.make, "setup-python", "setup-promtool"], Lane.TIMED)
        yield Job(CLICKHOUSE, ["tools/tests/engines/fetch_clickhouse", self.build], Lane.TIMED)
        # Only a make that starts after setup-encoder links the encoder.
        yield Job(LIBRARY, [*make, *self.at("libtollgate.a", "embedder.table"), "setup-encoder"], Lane.BUILD)
        # The goal `sanitized` takes the goals of its own make in a variable.
        sanitized = ["sh", "-c", f'exec {shlex.join(make)} sanitized GOALS="$*"', "sh"]
        for name in (PROGRAMS, SIMULATIONS, UNIT_TESTS, THREADS, PLANTS, MINIMAL, FUZZ_TARGETS, SANITIZED):
            yield Job(name, sanitized if name == SANITIZED else make, Lane.BUILD, {LIBRARY: []})

    def checks(self) -> Iterator[Job]:
        """Each of these is one test."""
        build = self.build

        def check(name: str, sets: frozenset[str], command: list[str], needs: dict[str, list[str]]) -> Job:
            return Job(name, command, Lane.COMPUTE, needs, sets, is_cheap=True)

        def python_tests(name: str, sets: frozenset[str], folder: str) -> Job:
            command = ["env", f"PYTHONPATH={folder}", "python3", "-m", "unittest", "discover", "-s", f"{folder}/tests"]
            return check(name, sets, command, {})

        yield check("lint", LINT, [*self.make, "lint"], {})
        yield check("each planted fault applies", SHORT, ["fuzz/plants_apply"], {})
        yield check("tidy", SHORT, ["tools/build/tidy/run", build], {PROGRAMS: self.at("reference")})
        yield check("all that we compile is hardened", SHORT, ["tools/tests/hardened", build], {PROGRAMS: self.at("tollgate")})
        yield check("the plain twins compile", SHORT, [*self.make, "plain-twins"], {LIBRARY: []})
        yield python_tests("the links of the packaged manual", SHORT, "tools/dist/package")
        yield python_tests("the queue of tests", SHORT, "tools/tests/suites")
        yield python_tests("unity files", SHORT, "tools/build/unity")
        yield python_tests("each rule of tidy can fail", LONG, "tools/build/tidy")
        yield python_tests("how instructions are counted", LONG, "bench/instructions")
        counter = {PROGRAMS: self.at("instructions")}
        yield check("instructions of a call, an event and a tick", LONG, ["bench/instructions/run", build], counter)

    def unit_tests(self) -> Iterator[Job]:
        for name in lines_of(*self.make, "list-unit-tests")[-1].split():
            plain, sanitized = f"{self.build}/{name}", f"{self.sanitized}/{name}"
            yield Job(name, ["tools/tests/unit", plain], Lane.TIMED, {UNIT_TESTS: [plain]}, SHORT, counts_tests=True)
            command = ["env", "UNIT_TIMEOUT_S=600", "tools/tests/unit", sanitized]
            yield Job(f"{name} under ASan", command, Lane.TIMED, {SANITIZED: [sanitized]}, LONG, counts_tests=True)

    def simulations(self) -> Iterator[Job]:
        for seeds in SHORT_SIMULATION.split():
            plain, sanitized = f"{self.build}/sim", f"{self.sanitized}/sim"
            yield Job(f"sim {seeds}", [plain, "--seeds", seeds], Lane.COMPUTE, {SIMULATIONS: [plain]}, SHORT)
            yield Job(f"sim {seeds} under ASan", [sanitized, "--seeds", seeds], Lane.COMPUTE, {SANITIZED: [sanitized]}, LONG)
        yield from self.script("fuzz/sim/check", "sim")
        if "CONFIG_CLUSTER=y" in Path(self.build, ".config").read_text(encoding="utf-8"):
            yield from self.script("fuzz/cluster/check", "cluster-sim")
            yield Job("the model of a takeover", ["fuzz/cluster/model"], Lane.COMPUTE, {}, LONG, counts_tests=True)

    def script(self, script: str, program: str) -> Iterator[Job]:
        """A job for each check that the script lists. The name of a check with a planted fault ends in that of its patch."""
        for name in lines_of(script, "--list"):
            _, is_planted, plant = name.partition("the planted fault ")
            needs = {PLANTS: self.at(f"plants/{plant}/{program}")} if is_planted else {SIMULATIONS: self.at(program)}
            yield Job(f"{program}: {name}", [script, self.build, name], Lane.COMPUTE, needs, LONG | {"sim"}, counts_tests=True)

    def programs(self) -> dict[str, list[str]]:
        """What a test of the running gateway needs."""
        return {PROGRAMS: self.at("tollgate", "mockllm", "reference", "backfill", "pairs", "loadgen", "lookup"), NODE: []}

    def end_to_end(self) -> Iterator[Job]:
        names = sorted(str(path.relative_to(E2E_FOLDER)).removesuffix(".test.mjs") for path in E2E_FOLDER.rglob("*.test.mjs"))
        alone, need_tools = e2e_files.ALONE.split(), e2e_files.NEED_TOOLS.split()
        long = alone + need_tools + e2e_files.SLOW.split()
        if missing := sorted(set(long) - set(names)):
            raise SystemExit(f"tools/tests/suites/e2e_files.py names files that do not exist: {' '.join(missing)}")
        for name in names:
            command = ["tools/tests/run", self.build, f"{name}.test.mjs"]
            needs = self.programs()
            if name in need_tools:
                needs[CLICKHOUSE if name == "outputs/clickhouse" else TOOLS] = []
            lane = Lane.ALONE if name in alone else Lane.BROWSER if name.startswith("dashboard/") else Lane.TIMED
            yield Job(name, command, lane, needs, E2E | (LONG if name in long else SHORT), counts_tests=True)

    def other_suites(self) -> Iterator[Job]:
        build, node, programs = self.build, "tools/tests/node", self.programs()

        def suite(name: str, lane: Lane, command: list[str], needs: dict[str, list[str]]) -> Job:
            return Job(name, command, lane, needs, LONG, counts_tests=True)

        fuzzers = {FUZZ_TARGETS: ["fuzz-builds"]}
        yield Job("fuzz targets", ["fuzz/smoke", build, "5000"], Lane.COMPUTE, fuzzers, LONG, is_cheap=True, counts_tests=True)
        yield suite("what the bench computes", Lane.TIMED, ["bench/tests/run", build], {SIMULATIONS: ["all"]})
        command = [node, "tools/tests/e2e/main.mjs", str(Path(build).resolve()), "minimal", str(Path("tools/tests/minimal").resolve())]
        yield suite("the build with every option off", Lane.TIMED, command, programs | {MINIMAL: ["minimal"]})
        command = ["env", "BUSY_CALLS=300", "tools/tests/sanitizers", f"{build}/threads"]
        yield suite("a busy gateway under TSan", Lane.TIMED, command, programs | {THREADS: ["threads"]})
        yield suite("faults", Lane.ALONE, [node, "tools/tests/faults/main.mjs", build, "quick"], programs)
        yield Job("system calls of a shard", ["tools/tests/strace_check", build], Lane.ALONE, programs, LONG)
        yield Job("system calls of a shard on epoll", ["tools/tests/strace_check", build, "epoll"], Lane.ALONE, programs, LONG)

    def tests(self) -> list[Job]:
        return [*self.checks(), *self.unit_tests(), *self.simulations(), *self.end_to_end(), *self.other_suites()]
