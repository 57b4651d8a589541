# The goals that set up, run, test and measure. The Makefile includes this; tools/build/setup/help.txt describes them.

unit-tests: $(tests)
	@echo '$(tests)' >$B/unit-tests

list-unit-tests:
	@echo '$(tests:$B/%=%)'

unit: $(tests)
	$(Q)tools/tests/unit $(tests)

# Set-up comes first; the build is a make of its own, whose graph is read when everything is there. The + shares -j with it.
remake = +$(MAKE) B=$B DEPS=$(DEPS) $(if $(filter -j% --jobserver%,$(MAKEFLAGS)),,-j$(jobs))
jobs = $(shell nproc)
with_clang := CC=clang-$(CLANG_VERSION)

# Only the semantic cache needs the table, so a machine that cannot fetch it goes on.
try_embedder = tools/build/embedder/fetch $B || echo 'going on without embedder.table, which only the semantic cache needs' >&2

# ENCODER_FOLDER has a copy of the model's files, for a machine that cannot reach Hugging Face.
fetch_encoder = tools/build/embedder/fetch_encoder $B $(if $(ENCODER_FOLDER),--copy '$(ENCODER_FOLDER)')
build_ggml = tools/build/setup/dependencies $(DEPS) ggml && \
	flock $(ggml) $(MAKE) $(if $Q,-s) -C $(ggml) -f $(CURDIR)/tools/build/setup/ggml.mk
encoder_is_off = grep -Eqs 'CONFIG_(SEMANTIC_CACHE|SENTENCE_ENCODER) is not set' $(config)

setup:
	$(Q)tools/build/setup/packages install setup
	$(Q)tools/build/setup/dependencies $(DEPS) renew
	$(Q)$(remake) setup-embedder setup-encoder

# Separate goals, so that they can run side by side.
setup-libraries:
	$(Q)tools/build/setup/dependencies $(DEPS)

setup-node:
	$(Q)tools/build/setup/node_modules

# A make that is also asked for all packages installs only once.
setup-node-sdks: $(filter setup-node,$(goals))
	$(Q)tools/build/setup/node_modules sdks

setup-python:
	$(Q)tools/build/setup/python_clients

setup-promtool:
	$(Q)tools/tests/promtool --version >/dev/null

setup-embedder:
	$(Q)$(try_embedder)

# A make sees the library only if it starts after this.
setup-encoder:
	+$(Q)$(encoder_is_off) || { $(fetch_encoder) && $(build_ggml); } || \
		echo 'going on without the sentence encoder, so the semantic cache finds fewer rewordings; make setup tries again' >&2

# One queue builds and runs the tests: tools/tests/suites/table.py has its jobs, and tiers.txt beside it their tiers.
suites = DEPS=$(DEPS) tools/tests/suites/main.py $B $(if $(filter y,$(KEEP_TIMES)),--keep-times)
# A library that is fetched now is the newest.
compare_libraries = [ ! -d $(wolfssl) ] || timeout 30 tools/build/setup/dependencies $(DEPS) compare

# .ci/run sets TIER=ci.
TIER := test
test: choice = --tier $(TIER)
gate: choice = --tier gate
test-long: choice = --group long
test-all: choice = --group all
test-sanitizers: choice = --group sanitizers

test gate test-long test-all test-sanitizers:
	$(Q)tools/build/setup/packages install test
	-$(Q)$(compare_libraries)
	$(Q)$(suites) $(choice)

test-failed:
	$(Q)$(suites) --failed

# NAME: of a unit program, an end-to-end file or another job. TEST: part of the names of the tests to run in it.
check:
	$(Q)tools/build/setup/packages install test
	$(Q)$(suites) --name '$(NAME)' --test '$(TEST)'

# Every end-to-end test, on a host that denies io_uring.
test-epoll:
	$(Q)tools/build/setup/packages install test-long
	$(Q)$(remake) setup-libraries setup-node setup-encoder
	$(Q)$(remake) setup-python setup-promtool $B/embedder.table all
	$(Q)tools/tests/without_io_uring tools/tests/run $B '$(PART)'

# The end-to-end tests of clients, with three nodes behind HAProxy in the place of each gateway.
test-balancer:
	$(Q)tools/build/setup/packages install test-balancer
	$(Q)$(remake) setup-libraries setup-node
	$(Q)$(remake) setup-python all
	$(Q)tools/tests/balancer/run $B '$(PART)'

# A build of its own, with its own libraries.
cross_make = $(remake) B=$B/arm64 DEPS=$B/arm64/deps CROSS_COMPILE=aarch64-linux-gnu- SYSROOT=$(abspath $B/arm64/sysroot)

arm64:
	$(Q)tools/build/setup/packages install arm64
	$(Q)tools/build/setup/sysroot $B/arm64/sysroot
	$(Q)$(cross_make) setup-encoder
	$(Q)$(cross_make) $B/arm64/tollgate

test-arm64: arm64
	$(Q)tools/build/setup/packages install test-arm64
	$(Q)$(cross_make) $B/arm64/mockllm $B/arm64/embedder.table unit-tests
	$(Q)tools/tests/arm64 $B/arm64

# Other processors have only the plain twins of core/simd.h. This finds their warnings without a cross-build.
plain-twins: | $(auto_conf) $(fetched)
	$(Q)for file in $$(grep -rl SIMD_OR --include='*.c' core proto tls route store); do \
		$(CC) $(c_flags) -DSIMD_OFF -fno-lto -S "$$file" -o /dev/null || exit 1; done

# The program with every option off, for tools/tests/minimal. It is not optimised, since that would take most of the time.
minimal: $(libraries)
	$(Q)$(MAKE) B=$B/minimal minimal_defconfig
	$(Q)$(MAKE) B=$B/minimal DEPS=$(DEPS) CFLAGS='$(unoptimised)' CXXFLAGS=-O1 $B/minimal/tollgate

# The program under TSan, unoptimised for the same reason. No unity file is used here, so that one build of the tests shows
# that each source compiles by itself.
threads:
	$(Q)$(MAKE) B=$B/threads threads_defconfig
	$(Q)ln -sf ../embedder.table ../encoder.model $B/threads
	$(Q)$(MAKE) B=$B/threads DEPS=$(DEPS) UNITY=n CFLAGS='$(unoptimised)' $B/threads/tollgate $B/threads/mockllm

# All faults, at full scale; the gate runs only the quick ones. PART: of a case's name.
faults:
	$(Q)tools/build/setup/packages install faults
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all
	$(Q)tools/tests/node tools/tests/faults/main.mjs $B full '$(PART)'

# The receipt sinks against the real Kafka and ClickHouse.
test-engines:
	$(Q)tools/build/setup/packages install test-engines
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/tollgate
	$(Q)tools/tests/engines/fetch $B
	$(Q)tools/tests/node tools/tests/engines/main.mjs $B

# Real coding agents and engines around the gateway. PART: of a case's name.
test-real:
	$(Q)tools/build/setup/packages install test-real
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)tools/tests/real/fetch $B
	$(Q)$(remake) $B/tollgate $B/mockllm
	$(Q)tools/tests/real/run $B '$(PART)'

# The Helm chart against a real API server, with its pods under runc. PART: of a test's name.
test-chart:
	$(Q)tools/build/setup/packages install test-image
	$(Q)tools/dist/helm/fetch $B
	$(Q)$(remake) $B/tollgate $B/mockllm
	$(Q)tools/dist/helm/tests/pack $B/tollgate $(version) $B/chart-image
	$(Q)SUITE=tools/dist/helm/tests/main.py tools/dist/container/tests/run $B $(version) $(if $(PART),-k '$(PART)')

manifests:
	$(Q)tools/dist/helm/fetch $B helm
	$(Q)tools/dist/helm/manifests.py write $B/kubernetes/helm/bin/helm

soak:
	$(Q)tools/build/setup/packages install faults
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all
	$(Q)tools/tests/node bench/soak.mjs $B $(MINUTES)

# SEEDS=1000000 for a night.
SEEDS ?= 1000
sim:
	$(Q)tools/build/setup/packages install build
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all $B/cluster-sim
	$(Q)$B/sim --seeds 1-$(SEEDS)
	$(Q)$B/cluster-sim --seeds 1-$(SEEDS)

sim-compilers:
	$(Q)tools/build/setup/packages install fuzz
	$(Q)$(remake) $B/cluster-sim
	$(Q)$(remake) B=$B/clang $(with_clang) $B/clang/cluster-sim
	$(Q)$B/cluster-sim --seeds 1-50 >$B/clang/histories
	$(Q)$B/clang/cluster-sim --seeds 1-50 | diff -s $B/clang/histories -

sim-check:
	$(Q)$(suites) --group sim

# The fetches of the libraries, the embedder and the dashboard's tools hold a job while they wait. The encoder would delay the first
# start, so it is set up while the demo serves, and the next make links it. When the demo ends, setpriv signals timeout,
# which ends its whole process group.
lacks_encoder = ! $(encoder_is_off) && ! { [ -e $(ggml)/ggml.o ] && [ -e $B/encoder.model ]; }
setup_encoder_later = MAKEFLAGS= setpriv --pdeathsig TERM timeout 1h nice $(MAKE) B=$B DEPS=$(DEPS) setup-encoder </dev/null
run: jobs = $$(($(shell nproc) + 2))
run:
	$(Q)tools/build/setup/packages install run
	$(Q)$(remake) PROGRESS=y DASHBOARD_OPTIONAL=y setup-embedder $B/tollgate $B/mockllm
	$(Q)if $(lacks_encoder); then export ENCODER_LOG=$B/encoder.log; $(setup_encoder_later) >$$ENCODER_LOG 2>&1 & fi; \
		exec tools/dist/demo/run $B

bench:
	$(Q)tools/build/setup/packages install bench
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)tools/build/setup/bench_peers $(DEPS) nginx
	$(Q)tools/build/setup/bench_peers $(DEPS) litellm
	$(Q)tools/build/setup/bench_peers $(DEPS) tensorzero
	$(Q)$(remake) all
	$(Q)DEPS=$(DEPS) bench/run $B $(BENCH)

# The main table: BENCH='--before PROGRAM' adds a column for another build.
bench-quick:
	$(Q)tools/build/setup/packages install bench
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)tools/build/setup/bench_peers $(DEPS) nginx
	$(Q)$(remake) $B/tollgate $B/mockllm $B/loadgen $B/relay
	$(Q)DEPS=$(DEPS) bench/run $B --quick $(BENCH)

# The store alone, filled and asked.
bench-lookup:
	$(Q)tools/build/setup/packages install bench
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all
	$(Q)bench/run $B --scenarios lookup --targets tollgate $(BENCH)

# Each feature and interface against its floor: BENCH='--seed 2 mcp' selects rows.
bench-breadth:
	$(Q)tools/build/setup/packages install bench
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) setup-node setup-embedder setup-encoder $B/tollgate $B/mockllm $B/backfill
	$(Q)bench/breadth/run $B $(BENCH)

# The time until each page of the dashboard shows its data.
bench-dashboard:
	$(Q)tools/build/setup/packages install test-long
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/tollgate $B/mockllm $B/backfill
	$(Q)tools/tests/node bench/dashboard.mjs $B

# Single steps of the library, in seconds.
bench-micro:
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/micro
	$(Q)$B/micro $(BENCH)

# Status 77 means that the figures cannot be compared with the kept ones.
bench-instructions:
	$(Q)tools/build/setup/packages install instructions
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/instructions
	$(Q)bench/instructions/run $B $(BENCH) || [ $$? = 77 ]

bench-passes:
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/counted $B/mockllm $B/loadgen
	$(Q)bench/passes.py $B $(BENCH) || [ $$? = 77 ]

# The weights of the score of `auto`, from published verdicts (DATA: see docs/internals/data.md) and tools/generate/score/prompts.jsonl.
train:
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/train
	$(Q)tools/generate/score/run $B '$(DATA)'

# The functions of the gateway that use most, and a flame graph: BENCH='--scenario agent-passing'.
bench-profile:
	$(Q)tools/build/setup/packages install profile
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all
	$(Q)bench/profile $B $(BENCH)

# A dated table for bench/results/; what became slower since the last one.
bench-keep bench-compare: bench-%:
	$(Q)tools/build/setup/packages install bench
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) all
	$(Q)bench/kept $* $B

fuzz-programs: $(fuzz_programs)

# Builds of their own, with ASan and UBSan: for the corpora with gcc, for libFuzzer with clang where there is one. The queue
# also makes the unit tests and the simulation in the first, as the GOALS of `sanitized`.
sanitized_build = { [ -f $1/.config ] || $(MAKE) B=$1 debug_defconfig; } && ln -sf ../embedder.table ../encoder.model $1 && \
	$(MAKE) B=$1 DEPS=$(DEPS) $2 $(if $(filter -j% --jobserver%,$(MAKEFLAGS)),,-j$(shell nproc))
fuzz_gcc := CC=gcc CXX=g++
fuzz_clang := $(with_clang) FUZZER=y fuzz-programs

sanitized:
	+$(Q)$(call sanitized_build,$B/fuzz-gcc,$(fuzz_gcc) $(GOALS))

fuzz-builds:
	+$(Q)$(call sanitized_build,$B/fuzz-gcc,$(fuzz_gcc) fuzz-programs)
	+$(Q)! tools/build/setup/packages check fuzz >/dev/null 2>&1 || { $(call sanitized_build,$B/fuzz-clang,$(fuzz_clang)); }

fuzz-smoke: fuzz-builds
	$(Q)fuzz/smoke $B

fuzz:
	$(Q)tools/build/setup/packages install fuzz
	$(Q)tools/build/setup/dependencies $(DEPS)
	+$(Q)$(call sanitized_build,$B/fuzz-clang,$(fuzz_clang))
	$(Q)JOBS=$(JOBS) fuzz/run $B '$(TARGET)' '$(SECONDS)'

strace-check:
	$(Q)tools/build/setup/packages install trace
	$(Q)$(remake) all
	$(Q)tools/tests/strace_check $B
	$(Q)tools/tests/strace_check $B epoll

# A build of its own: see VALGRIND in Kconfig.
valgrind:
	$(Q)tools/build/setup/packages install valgrind
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(MAKE) B=$B-valgrind DEPS=$(DEPS) valgrind_defconfig
	$(Q)$(remake) B=$B-valgrind unit-tests
	$(Q)tools/tests/valgrind $$(cat $B-valgrind/unit-tests)

# The builds of `make test-sanitizers`.
tsan-programs:
	$(Q)$(MAKE) B=$B-tsan DEPS=$(DEPS) threads_defconfig
	$(Q)$(remake) B=$B-tsan setup-encoder $B-tsan/tollgate $B-tsan/mockllm

asan-programs:
	$(Q)$(MAKE) B=$B-asan DEPS=$(DEPS) debug_defconfig
	$(Q)$(remake) B=$B-asan $(with_clang) setup-encoder $B-asan/embedder.table all

tidy docs:
	$(Q)tools/build/setup/packages install tidy
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/reference
	$(Q)tools/build/tidy/run $B $(if $(filter docs,$@),--write-docs)
	$(Q)$(if $(filter tidy,$@),$(suites) --check-tiers)
	$(Q)$(if $(filter docs,$@),WRITE_DOCS=1 $(MAKE) B=$B check NAME=docs/generated)

screenshots:
	$(Q)tools/build/setup/packages install test-long
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)$(remake) $B/tollgate $B/mockllm $B/backfill
	$(Q)tools/tests/node tools/tests/e2e/docs/screenshots.mjs $B

linters := $(DEPS)/ruff-$(RUFF_VERSION)-mypy-$(MYPY_VERSION)

lint:
	$(Q)tools/build/setup/packages install lint
	$(Q)[ -x $(linters)/bin/mypy ] || { tools/build/setup/venv $(linters) && \
		$(linters)/bin/pip install -q --no-compile ruff==$(RUFF_VERSION) mypy==$(MYPY_VERSION); }
	$(Q)PATH="$(abspath $(linters))/bin:$$PATH" MYPY_CACHE_DIR=$(linters)/cache tools/build/tidy/lint.py $(PART)

.PHONY: gate tsan-programs asan-programs setup setup-libraries setup-node setup-node-sdks setup-python setup-promtool setup-embedder setup-encoder \
	unit unit-tests list-unit-tests test test-long test-all test-failed check minimal threads sanitized plain-twins faults soak sim sim-check sim-compilers \
	run bench bench-quick bench-breadth bench-dashboard bench-lookup bench-micro bench-instructions bench-passes bench-profile bench-keep bench-compare train fuzz fuzz-builds \
	fuzz-programs fuzz-smoke strace-check arm64 test-arm64 test-balancer test-chart manifests test-engines test-epoll test-real test-sanitizers valgrind tidy docs screenshots lint
