"""Every test: its command, its lane, and the builds that it needs. tiers.txt says how often each runs."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from pathlib import Path

import builds
import simulations
from builds import LIBRARY, NODE, PROGRAMS, SANITIZED, SANITIZED_GATEWAYS, lines_of
from job import Job, Lane

E2E_FOLDER = Path("tools/tests/e2e")
REAL_FOLDER = Path("tools/tests/real")
# These files measure what the gateway does with its processors, or with providers' delays, so each has the machine to itself.
ALONE = "neighbours/neighbours operations/overload routing/shares"
# Files of make test-real. An engine takes all cores. The others drive Chromium, and most of them share Keycloak's folder.
REAL_ENGINES = "engines queue"
REAL_BROWSERS = "accounts agent_sign_in first_morning keycloak mcp people"
# How many new seeds the gate gives each part of the search over features.
NEW_SEEDS_OF_LAWS = {"laws/histories": 100, "laws/restrictions": 10, "laws/edits": 3}
# These use Python's SDKs, its terminal emulator or promtool. tools/tests/python refuses to run for any other file.
NEED_PYTHON = """
    clients/batches_python clients/gemini_python clients/gemini_readme clients/long_answers_python clients/more_routes
    clients/python clients/sdk_routes clients/sdk_types dashboard/dashboard docs/docs docs/path mcp/sdks metering/reconcile_long
    operations/command_line operations/first_minute operations/local_gateway operations/pipes
    outputs/monitoring outputs/otlp outputs/span_messages providers/clouds_python providers/identity_sdks
    providers/wildcards sockets/python translation/threads
"""


class Table:
    def __init__(self, build: str) -> None:
        self.build = build
        self.make = ["make", f"B={build}"]

    def at(self, *names: str) -> list[str]:
        return [f"{self.build}/{name}" for name in names]

    def linters(self) -> Iterator[Job]:
        yield Job("lint", [*self.make, "lint", "PART=quick"], Lane.COMPUTE, {NODE: []}, packages="lint", is_cheap=True)
        yield Job("cppcheck", ["tools/build/tidy/lint.py", "cppcheck"], Lane.COMPUTE, packages="lint")

    def checks(self) -> Iterator[Job]:
        """Each of these is one test."""
        build = self.build

        def check(name: str, command: list[str], needs: dict[str, list[str]]) -> Job:
            return Job(name, command, Lane.COMPUTE, needs, is_cheap=True)

        def python_tests(name: str, folder: str) -> Job:
            return check(name, ["env", f"PYTHONPATH={folder}", "python3", "-m", "unittest", "discover", "-s", f"{folder}/tests"], {})

        yield check("each planted fault applies", ["fuzz/plants_apply"], {})
        yield check("tidy", ["tools/build/tidy/run", build], {PROGRAMS: self.at("reference")})
        yield check("each job has a tier", ["tools/tests/suites/main.py", build, "--check-tiers"], {LIBRARY: []})
        yield check("all that we compile is hardened", ["tools/tests/hardened", build], {PROGRAMS: self.at("tollgate")})
        yield check("the plain twins compile", [*self.make, "plain-twins"], {LIBRARY: []})
        yield python_tests("the links of the packaged manual", "tools/dist/package")
        yield python_tests("the queue of tests", "tools/tests/suites")
        yield python_tests("unity files", "tools/build/unity")
        yield python_tests("each rule of tidy can fail", "tools/build/tidy")
        yield python_tests("how instructions are counted", "bench/instructions")
        counter = {builds.SIMULATIONS: self.at("instructions")}
        yield check("instructions of a call, an event and a tick", ["bench/instructions/run", build], counter)
        counted = {PROGRAMS: self.at("counted", "mockllm", "loadgen")}
        yield Job("passes over a turn", ["bench/passes.py", build], Lane.TIMED, counted)

    @cached_property
    def unit_programs(self) -> list[str]:
        return lines_of(*self.make, "list-unit-tests")[-1].split()

    def unit_tests(self) -> Iterator[Job]:
        for name in self.unit_programs:
            plain, sanitized = self.at(name, f"fuzz-gcc/{name}")
            yield Job(name, ["tools/tests/unit", plain], Lane.TIMED, {builds.UNIT_TESTS: [plain]}, counts_tests=True)
            command = ["env", "UNIT_TIMEOUT_S=600", "tools/tests/unit", sanitized]
            yield Job(f"{name} under ASan", command, Lane.TIMED, {SANITIZED: [sanitized]}, counts_tests=True)

    def programs(self) -> dict[str, list[str]]:
        """What a test of the running gateway needs."""
        names = "tollgate mockllm reference backfill records pairs loadgen lookup clock-keeper"
        return {PROGRAMS: self.at(*names.split()), NODE: []}

    def file(self, name: str) -> Job:
        needs = self.programs()
        command = ["tools/tests/run", self.build, f"{name}.test.mjs"]
        if name in NEED_PYTHON.split():
            needs[builds.PYTHON] = []
        else:
            command = ["env", f"JOB_WITHOUT_PYTHON={name}", *command]
        if name.startswith(("outputs/clickhouse", "last_release/figures")):
            needs[builds.CLICKHOUSE] = []
        if name.startswith("last_release/"):
            needs[builds.LAST_RELEASE] = []
        lane = Lane.ALONE if name in ALONE.split() else Lane.BROWSER if name.startswith("dashboard/") else Lane.TIMED
        return Job(name, command, lane, needs, counts_tests=True)

    def files(self) -> list[Job]:
        names = sorted(str(path.relative_to(E2E_FOLDER)).removesuffix(".test.mjs") for path in E2E_FOLDER.rglob("*.test.mjs"))
        if missing := sorted({*ALONE.split(), *NEED_PYTHON.split()} - set(names)):
            raise SystemExit(f"tools/tests/suites/table.py names files that do not exist: {' '.join(missing)}")
        return [self.file(name) for name in names]

    def end_to_end(self) -> list[Job]:
        """The files that need no program but this build's. The short working day stands for the long ones."""
        long_days = ("working_day/whole", "working_day/guarded")
        return [job for job in self.files() if builds.LAST_RELEASE not in job.needs and job.name not in long_days]

    def new_seeds_of_laws(self) -> Iterator[Job]:
        start = simulations.exploring_start()
        for name, count in NEW_SEEDS_OF_LAWS.items():
            job = self.file(name)
            seeds = ["env", f"LAW_SEEDS={start + 1}-{start + count}", "E2E_TIMEOUT_MS=3600000"]
            yield replace(job, name=f"{name}, new seeds", command=[*seeds, *job.command])

    def simulations(self) -> Iterator[Job]:
        if not Path(self.build, ".config").exists():
            lines_of(*self.make, "defconfig")
        return simulations.jobs(self.build)

    def other_suites(self) -> Iterator[Job]:
        build, node, programs = self.build, "tools/tests/node", self.programs()

        def suite(name: str, lane: Lane, command: list[str], needs: dict[str, list[str]]) -> Job:
            return Job(name, command, lane, needs, counts_tests=True)

        yield suite("fuzz corpora", Lane.COMPUTE, ["fuzz/smoke", build, "0"], {SANITIZED: ["fuzz-programs"]})
        fuzzers = {builds.FUZZ_TARGETS: ["fuzz-builds"]}
        yield Job("fuzz targets", ["fuzz/smoke", build, "5000"], Lane.COMPUTE, fuzzers, "fuzz", is_cheap=True, counts_tests=True)
        yield suite("what the bench computes", Lane.TIMED, ["bench/tests/run", build], {builds.SIMULATIONS: ["all"]})
        command = [node, "tools/tests/e2e/main.mjs", str(Path(build).resolve()), "minimal", str(Path("tools/tests/minimal").resolve())]
        yield suite("the build with every option off", Lane.TIMED, command, programs | {builds.MINIMAL: ["minimal"]})
        command = ["env", "BUSY_CALLS=300", "tools/tests/sanitizers", f"{build}/threads"]
        yield suite("a busy gateway under TSan", Lane.TIMED, command, programs | {builds.THREADS: ["threads"]})
        yield suite("faults", Lane.ALONE, [node, "tools/tests/faults/main.mjs", build, "quick"], programs)
        yield Job("system calls of a shard", ["tools/tests/strace_check", build], Lane.ALONE, programs)
        yield Job("system calls of a shard on epoll", ["tools/tests/strace_check", build, "epoll"], Lane.ALONE, programs)

    def suites(self) -> list[Job]:
        """The jobs of make test and make test-long."""
        return [*self.checks(), *self.unit_tests(), *self.simulations(), *self.files(), *self.new_seeds_of_laws(), *self.other_suites()]

    def sanitizers(self) -> Iterator[Job]:
        """The jobs of make test-sanitizers, which has builds of its own."""
        asan, script = f"{self.build}-asan", "tools/tests/sanitizers"
        needs = {SANITIZED_GATEWAYS: ["tsan-programs"], NODE: []}
        yield Job("sanitizers: threads", [script, f"{self.build}-tsan"], Lane.ALONE, needs, counts_tests=True)
        for job in self.end_to_end():
            needs = {name: goals for name, goals in job.needs.items() if name != PROGRAMS} | {SANITIZED_GATEWAYS: ["asan-programs"]}
            command = ["env", "E2E_TIMEOUT_MS=400000", script, asan, f"{job.name}.test.mjs"]
            yield replace(job, name=f"sanitizers: {job.name}", command=command, needs=needs, packages="fuzz")

    def real(self) -> Iterator[Job]:
        """The files of make test-real."""
        needs = self.programs() | {builds.REAL: []}
        for path in sorted(REAL_FOLDER.glob("*.test.mjs")):
            name = path.name.removesuffix(".test.mjs")
            lane = Lane.ALONE if name in REAL_ENGINES.split() else Lane.BROWSER if name in REAL_BROWSERS.split() else Lane.TIMED
            command = [str(REAL_FOLDER / "run"), self.build, path.name]
            job = Job(f"test-real: {name}", command, lane, needs, "test-real", counts_tests=True, wall_s=120)
            yield replace(job, load=0.1, wall_s=700) if name == "slow" else job

    def soak(self) -> Job:
        command = ["tools/tests/node", "bench/soak.mjs", self.build]
        return Job("soak", command, Lane.TIMED, self.programs(), "faults", load=0.3, wall_s=1200)

    def goals(self) -> Iterator[Job]:
        """These install and build what they need by themselves, so nothing may run beside them."""
        yield Job("make test-engines", [*self.make, "test-engines"], Lane.ALONE, {NODE: []})
        yield Job("make test-podman", [*self.make, "test-podman"], Lane.ALONE, {NODE: []}, counts_tests=True)

    def everything(self) -> list[Job]:
        return [*self.linters(), *self.suites(), *self.sanitizers(), *self.real(), self.soak(), *self.goals()]
