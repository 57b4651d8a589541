# tollgate's build: one make over all folders. Each folder's Build.mk says what it contains; `make help` says what there is
# to make. What is built goes below B, with its configuration; libraries built from source go to DEPS. This file compiles and
# links. tools/build/tasks.mk runs and checks, and tools/dist/package/package.mk installs and packs.

B ?= build
DEPS ?= build/deps
V ?= 0

MAKEFLAGS += --no-builtin-rules --no-print-directory
.DELETE_ON_ERROR:
.SUFFIXES:

include tools/build/setup/compilers.mk

ifeq ($(origin CC),default)
CC := $(default_cc)
endif
clang := $(findstring clang,$(CC))
ifeq ($(origin CXX),default)
CXX := $(if $(clang),$(subst clang,clang++,$(CC)),$(default_cxx))
endif
ifeq ($(origin AR),default)
AR := $(if $(clang),$(CROSS_COMPILE)ar,gcc-ar)
endif

ifeq ($(V),1)
Q :=
say :=
else
Q := @
say = @printf '  %-8s%s\n' $1 $(progress)$(patsubst $B/%,%,$2);
endif

# Goals that compile nothing in this make: they need neither configuration nor libraries when it starts.
light := clean distclean help help-all setup menuconfig savedefconfig olddefconfig defconfig tidy check-packages %_defconfig \
	test test-long test-all test-failed check threads sanitized faults sim sim-check sim-compilers run bench bench-quick bench-breadth bench-dashboard bench-lookup bench-micro bench-profile bench-keep bench-compare strace-check valgrind fuzz train \
	fuzz-builds fuzz-smoke bench-instructions bench-passes docs screenshots lint setup-libraries setup-node setup-python setup-promtool setup-embedder setup-encoder soak \
	arm64 test-arm64 release deb tarball tarball-arm64 image chart npm npm-files test-image test-podman test-packages test-balancer test-engines test-epoll test-sanitizers \
	gate setup-node-sdks tsan-programs asan-programs
goals := $(or $(MAKECMDGOALS),all)
building := $(filter-out $(light),$(goals))

all:

# ---- configuration ----------------------------------------------------------------------------------------------------

config := $B/.config
auto_conf := $B/include/config/auto.conf
autoconf_h := $B/include/generated/autoconf.h
kconfig := tools/build/kconfig/kconfig
kconfig_files := Kconfig $(wildcard */Kconfig)

ifneq ($(building),)
include $(auto_conf)
endif

# Without a configuration the default one is taken: clone, make, run.
$(auto_conf): $(kconfig_files) $(wildcard $(config)) $(kconfig) | $B/packages
	$(Q)$(kconfig) $B sync
	$(Q)touch $@ $(autoconf_h)

defconfig: $B/packages
	$(Q)$(kconfig) $B use tools/build/kconfig/default_defconfig

%_defconfig: $B/packages
	$(Q)$(kconfig) $B use tools/build/kconfig/$@

menuconfig olddefconfig: $B/packages
	$(Q)$(kconfig) $B $@

savedefconfig: $B/packages
	$(Q)$(kconfig) $B savedefconfig && echo 'the choices that differ from the defaults are in $B/defconfig'

# ---- set-up -----------------------------------------------------------------------------------------------------------

ipsec_mb := $(if $(x86_64),$(DEPS)/intel-ipsec-mb-$(INTEL_IPSEC_MB_VERSION))
ipsec_mb_library := $(if $(CONFIG_IPSEC_MB),$(ipsec_mb:%=%/lib/libgcm.a))
liburing := $(DEPS)/liburing-$(LIBURING_VERSION)
wolfssl := $(DEPS)/wolfssl-$(WOLFSSL_VERSION)
# Our objects wait only for the libraries' headers, so wolfSSL and intel-ipsec-mb are built beside them.
fetched := $(liburing)/recipe $(wolfssl)/recipe $(ipsec_mb:%=%/recipe)
libraries := $(fetched) $(ipsec_mb_library) $(wolfssl)/lib/libwolfssl.a
wolfssl_options := tools/build/setup/wolfssl_options.h
# Only setup-encoder builds ggml for the first time. Until it has, the program is linked without, and the static table serves.
ggml := $(DEPS)/ggml-$(GGML_VERSION)
ggml_object := $(if $(CONFIG_SENTENCE_ENCODER),$(wildcard $(ggml)/ggml.o))

# What a plain build needs is only looked at, never installed.
$B/packages: $(addprefix tools/build/setup/,packages toolchain versions.mk) $(wildcard /var/lib/dpkg/status $B/flags)
	$(Q)tools/build/setup/packages check build
	$(Q)mkdir -p $B && touch $@

check-packages:
	$(Q)tools/build/setup/packages check build

$(fetched) &: $(addprefix tools/build/setup/,dependencies versions.mk compilers.mk wolfssl.mk ipsec_mb.mk) \
		$(wildcard tools/build/setup/wolfssl/*.patch) $(wolfssl_options) | $B/packages
	$(Q)tools/build/setup/dependencies $(DEPS)
	$(Q)touch $(fetched)

# This file is new only if wolfSSL was laid out again, whereas the recipe is touched after any change to the scripts.
$(wolfssl)/revision: $(wolfssl)/recipe ;

$(wolfssl)/lib/libwolfssl.a: $(wolfssl)/recipe
	$(call say,BUILD,$@) flock $(wolfssl) $(MAKE) $(if $Q,-s) -C $(wolfssl) -f $(CURDIR)/tools/build/setup/wolfssl.mk
	$(Q)touch -c $@

$(ipsec_mb)/lib/libgcm.a: $(ipsec_mb)/recipe
	$(call say,BUILD,$@) flock $(ipsec_mb) $(MAKE) $(if $Q,-s) -C $(ipsec_mb) -f $(CURDIR)/tools/build/setup/ipsec_mb.mk
	$(Q)touch -c $@

$B/embedder.table: tools/build/embedder/fetch
	$(Q)tools/build/embedder/fetch $B
	$(Q)touch $@

$(ggml)/ggml.o: tools/build/setup/ggml.mk tools/build/setup/compilers.mk
	+$(Q)$(build_ggml) && touch $@ || echo 'ggml could not be renewed' >&2

# A plain make tries once, and `make setup` tries again. The mark is included, so that make starts anew and sees ggml.o.
ifneq ($(and $(CONFIG_SENTENCE_ENCODER),$(filter all,$(goals))),)
include $B/encoder.tried
endif
$B/encoder.tried: tools/build/embedder/fetch_encoder tools/build/setup/ggml.mk tools/build/setup/versions.mk
	$(Q)$(remake) setup-embedder setup-encoder
	$(Q)touch $@

$B/encoder.model: tools/build/embedder/fetch_encoder
	$(Q)$(fetch_encoder)
	$(Q)touch $@

# ---- flags ------------------------------------------------------------------------------------------------------------

warnings := -Wall -Wextra -Wshadow -Wconversion -Wno-sign-conversion -Wvla
# A warning stops the build only with the compilers that are tested, and never for what a library's update has deprecated.
tested := $(if $(clang),$(CLANG_VERSION),$(if $(x86_64),$(GCC_VERSION)))
warnings += $(if $(filter $(tested) $(tested:=.%),$(shell $(CC) -dumpversion 2>/dev/null)),-Werror -Wno-error=deprecated-declarations)
# gcc counts a cut snprintf as a fault, wherever inlining shows it the size; here cutting is what snprintf is for.
warnings += $(if $(clang),,-Wno-format-truncation)
# clang holds C to a rule of C++ against arithmetic with enums, but here enums are the constants.
warnings += $(if $(clang),-Wno-enum-enum-conversion -Wno-enum-float-conversion)
warnings_c := $(warnings) -Wmissing-prototypes -Wstrict-prototypes
defines := -D_GNU_SOURCE -DLLHTTP_STRICT_MODE=1
# Only Debian 12 has llhttp's sources. Later systems have a library, without the SIMD scans.
llhttp_sources := $(wildcard /usr/share/llhttp/llhttp.c)
defines += $(if $(llhttp_sources),,-Dllhttp_simd_execute=llhttp__internal_execute)
fetched_includes := -isystem $(liburing)/include -isystem $(wolfssl)/include
includes := -I. $(fetched_includes) -isystem /usr/share/include/llhttp
# A call of a shared library then takes one jump less. On arm64, the static program would have too many entries in its GOT.
no_plt := $(if $(x86_64),-fno-plt)
# Lines are enough for a backtrace or a profile, and compile faster. CFLAGS=-g adds variables for a debugger.
common := $(target) -g1 -pthread -fPIE $(no_plt) -fno-strict-aliasing -fno-omit-frame-pointer $(hardening) $(call gcc_only,$(CC))
links := -pie -pthread -Wl,-z,relro,-z,now -Wl,--as-needed
# Debian's libraries come before any of the same name that lie beside the compiler, whose linker may not know this folder.
links += -L$(SYSROOT)/usr/lib/$(machine) -Wl,-rpath-link,$(SYSROOT)/usr/lib/$(machine)
# char is signed on x86-64, where most tests run, so it is made signed everywhere.
common += $(if $(x86_64),,-fsigned-char)

ifeq ($(CONFIG_SANITIZE),y)
common += -O1 -fsanitize=address,undefined -fno-sanitize-recover=undefined
links += -fsanitize=address,undefined
# clang keeps the runtime of these checks for programs that are linked as C++.
common += $(if $(clang),-fno-sanitize=vptr)
cc_only := $(if $(clang),-fno-sanitize=function)
else ifeq ($(CONFIG_SANITIZE_THREADS),y)
common += -O1 -fsanitize=thread
links += -Wl,--version-script=tools/tests/tsan.version
else
common += -O3 $(fortify)
endif
# The loader may know only the sanitizers of Debian's own GCC.
ifneq ($(if $(clang),,$(CONFIG_SANITIZE)$(CONFIG_SANITIZE_THREADS)),)
links += -Wl,-rpath,$(dir $(realpath $(shell $(CC) -print-file-name=libasan.so)))
endif
# FUZZER=y: instrumented for libFuzzer, which clang brings along, or for AFL++ with its compiler (fuzz/Build.mk).
FUZZER ?=
common += $(if $(FUZZER),-fsanitize=fuzzer-no-link)
# Where an option is off, `if (CONFIG(X))` leaves its code without a caller, and the linker drops that code.
ifneq ($(CONFIG_CLUSTER)$(CONFIG_HYPERSCAN)$(CONFIG_SEMANTIC_CACHE),yyy)
common += -ffunction-sections -fdata-sections
links += -Wl,--gc-sections
endif
ifeq ($(CONFIG_LTO),y)
common += -flto=auto
links += -flto=auto -O3
endif

# Every source has countof(), as it has sizeof.
c_flags := -std=c23 $(warnings_c) $(defines) $(common) $(includes) -include stdcountof.h -include $(autoconf_h) $(CFLAGS)
# Debian's Abseil includes <ciso646>, which has a #warning since C++20.
cc_flags := -std=c++23 $(warnings) -Wno-cpp $(defines) $(common) $(cc_only) $(includes) -include $(autoconf_h) $(CXXFLAGS)
# The parser's generated sources are built as they come, without our warnings.
llhttp_flags := -std=c17 -w $(defines) $(common) -I/usr/share/include/llhttp $(CFLAGS)
# Only a static link needs the last.
abseil := -labsl_time -labsl_time_zone -labsl_int128
# wolfSSL asks the library for the time (tls/wolfssl_time.c), so the two are one group.
libs = -Wl,--start-group $(library) $(wolfssl)/lib/libwolfssl.a -Wl,--end-group $(ipsec_mb_library) $(liburing)/lib/liburing.a $(if $(llhttp_sources),,-l:libllhttp.a) -lrocksdb -lsimdjson -lre2 $(abseil) -lyaml -lcsv -lcares -lz -lzstd -lseccomp $(if $(CONFIG_HYPERSCAN),-lcld2 -lhs) $(if $(CONFIG_KAFKA),-lrdkafka) $(cxx_runtime) -lm

# Tests and tools are some hundred programs, and gold links them faster. It warns of each symbol of clang's ASan.
clang_asan := $(and $(CONFIG_SANITIZE),$(clang))
quick_linker := $(if $(CONFIG_LTO)$(CONFIG_SANITIZE_THREADS)$(clang_asan),,$(if $(wildcard /usr/bin/$(CROSS_COMPILE)ld.gold),-fuse-ld=gold))

# Rewritten only when the flags change, so that they are a prerequisite like any other.
flags_now := $(CC) $(CXX) $(AR) $(c_flags) $(cc_flags) $(links) $(libs)
ifneq ($(building),)
ifneq ($(strip $(file <$B/flags)),$(strip $(flags_now)))
$(shell mkdir -p $B)
$(file >$B/flags,$(flags_now))
endif
endif

# ---- what the folders contain -----------------------------------------------------------------------------------------

# Whatever folder has a Build.mk, down to the third level.
rooms := $(patsubst %/Build.mk,%,$(wildcard */Build.mk */*/Build.mk */*/*/Build.mk))

programs := tollgate mockllm loadgen relay lookup micro train reference pairs pii backfill records
objs :=
tests :=
tollgate_objs :=
mockllm_objs :=
loadgen_objs :=
relay_objs :=
lookup_objs :=
micro_objs :=
train_objs :=
reference_objs :=
pairs_objs :=
pii_objs :=
backfill_objs :=
records_objs :=
fuzz_objs :=
sim_objs :=
instructions_objs :=
counted_objs :=

# In a Build.mk: obj-y goes to the library, PROGRAM-y to that program, test-y names tests/NAME.c, NAME-y what else it links.
define take
obj-y :=
test-y :=
$(foreach p,$(programs) fuzz sim instructions counted,$p-y :=
)
-include $1/Build.mk
objs += $$(addprefix $B/$1/,$$(obj-y))
tests += $$(addprefix $B/$1/tests/,$$(test-y))
$(foreach p,$(programs) fuzz sim instructions counted,$p_objs += $$(addprefix $B/$1/,$$($p-y))
)
$$(foreach t,$$(test-y),$$(eval $B/$1/tests/$$t: $$(addprefix $B/$1/,$$($$t-y))))
$$(foreach t,$$(test-y),$$(eval extra_objs += $$(addprefix $B/$1/,$$($$t-y))))
endef
extra_objs :=
$(foreach d,$(rooms),$(eval $(call take,$d)))

llhttp := $(if $(llhttp_sources),$(addprefix $B/llhttp/,api.o http.o llhttp.o $(if $(x86_64),simd.o)))
library := $B/libtollgate.a
fuzzed_library := $B/libfuzzed.a
fuzzed_objs := $(filter-out $B/route/%,$(objs)) $(filter $(fuzzed_rooms:%=$B/route/%/%),$(objs))
built := $(foreach p,$(programs),$(if $(strip $($p_objs)),$B/$p)) $(if $(wildcard fuzz/sim/Build.mk),$B/sim)
all_objs := $(sort $(objs) $(extra_objs) $(sim_objs) $(instructions_objs) $(counted_objs) $(fuzz_objs) \
	$(foreach p,$(programs),$($p_objs)) $(addsuffix .o,$(tests)))

# ---- unity files ------------------------------------------------------------------------------------------------------

# The library and the two programs of `make run` are compiled from unity files: see tools/build/unity/group.py. UNITY=n compiles
# each source by itself, as a build with link-time optimisation does.
UNITY ?= $(if $(CONFIG_LTO)$(PROFILE_COUNTS),n,y)
# These have flags of their own, or are replaced or named in the link of another program.
ungrouped := $(addprefix $B/,route/content/semantic/bert.o route/content/semantic/product.o \
	tools/tollgate/commands/features.o tools/tollgate/commands/version.o core/version.o) $(filter $(objs),$(extra_objs) $(sim_objs))
# These call what the simulation has no twin of, so it must not get them along with their neighbours.
ungrouped += $(addprefix $B/,core/ring/% store/succession.o route/gateway/handover.o)
# Calls use these parts of the settings, so they are optimised more than their neighbours.
read_by_calls := $(patsubst %,$B/route/settings/%.o,models networks prices proxy rates template_syntax text)
ungrouped += $(read_by_calls)
# The linker can wrap only the calls between objects, and bench/passes counts the calls of these.
ungrouped += $(wrapped_objs)
# A fuzz target links just the sources that it calls, so a build for those has them apart anyway.
ungrouped += $(if $(CONFIG_SANITIZE),$(fuzzed_objs))
# A unit test may twin only some functions of a source, and get that source too along with a neighbour. The twins come first.
twins_first := $(if $(filter y,$(UNITY)),-z muldefs)
unity_sources := $(wildcard $(patsubst $B/%.o,%.c,$(filter-out $(ungrouped),$(objs) $(filter $B/tools/%,$(tollgate_objs) $(mockllm_objs)))))

ifneq ($(and $(building),$(filter y,$(UNITY)),$(wildcard $(auto_conf))),)
ifneq ($(strip $(file <$B/unity.sources)),$(strip $(unity_sources)))
$(file >$B/unity.sources,$(unity_sources))
endif
include $B/unity.mk
endif

$B/unity.mk: tools/build/unity/group.py $B/unity.sources $(wildcard $(all_objs:$B/%.o=%.c) fuzz/*/plants/*.patch)
	$(Q)$< $B >$@

# The objects that hold the code of the objects $1.
grouped = $(sort $(foreach o,$1,$(or $(unity.$o),$o)))
unity_objs := $(filter-out $(all_objs),$(call grouped,$(all_objs)))

# PROGRESS=y numbers the objects of those two programs, in the order in which make comes to them.
ifeq ($(PROGRESS),y)
numbered := $(call grouped,$(tollgate_objs)) $(call grouped,$(objs)) $(call grouped,$(mockllm_objs))
$(foreach o,$(numbered),$(eval counted += $o)$(eval $o: private progress := '[$(words $(counted))/$(words $(numbered))] '))
endif

# ---- rules ------------------------------------------------------------------------------------------------------------

.DEFAULT_GOAL := all
all: $(library) $(built) $B/clock-keeper | $B/packages $(auto_conf) $(libraries)

# The dependency on the whole configuration becomes one on the options that the file and its headers name.
option_deps = $(Q)tools/build/kconfig/option_deps $B $@ $(@:.o=.d)

# gcc's profile knows a static function by its object's name, so the two builds of package.mk give an object the same one.
profile_name = $(PROFILE_COUNTS:%=-dumpbase %/$(subst /,-,$*))

every_obj := $(all_objs) $(unity_objs)

# These are compiled while liburing and wolfSSL are fetched. They cannot see their headers, so a new include fails in every build.
early_objs := $(filter $(addprefix $B/proto/,json/% language/% llm/% mcp/% pii/%),$(call grouped,$(objs)))
early_objs := $(filter-out $B/proto/llm/bedrock/%,$(early_objs))
$(early_objs): private c_flags := $(subst $(fetched_includes),,$(c_flags))
$(early_objs): private cc_flags := $(subst $(fetched_includes),,$(cc_flags))
# A renewed or newly patched wolfSSL may have other headers, and -MMD does not follow those of libraries.
$(filter-out $(early_objs),$(every_obj)): $(wolfssl)/revision | $(fetched)

# Optimising is most of a build's time: -O2 takes 70 % of the time of -O3, and -O1 40 %. A profile knows better by itself.
# A call spends little time in these.
warm := proto/gossip/% store/vault/% $(patsubst %,route/%/%,admin cluster control gateway oidc outputs provider_auth) \
	$(patsubst %,route/metering/%/%,cluster_limits escrow totals) $(patsubst %,route/serve/%/%,accounts batches local)
# No call passes through these.
cold := tools/% route/admin/api/% route/admin/openapi/% route/settings/%
cold_objs := $(filter-out $(read_by_calls),$(filter $(addprefix $B/,$(cold)),$(every_obj)))
ifeq ($(CONFIG_LTO)$(PROFILE_COUNTS),)
$(filter-out $(cold_objs),$(filter $(addprefix $B/,$(warm)),$(every_obj))): private c_flags := $(c_flags:-O3=-O2)
$(cold_objs): private c_flags := $(c_flags:-O3=-O1)
endif

$B/%.o: %.c $B/flags | $(auto_conf)
	$(call say,CC,$@) mkdir -p $(@D)
	$(Q)$(CC) $(c_flags) $(own_flags) $(profile_name) -MMD -MP -MF $(@:.o=.d) -c $< -o $@
	$(option_deps)

$(unity_objs): %.o: %.c $B/flags | $(auto_conf)
	$(call say,CC,$@) tools/build/unity/compile $< $(CC) $(c_flags)
	$(option_deps)

$B/tools/tollgate/commands/features.o: own_flags = $(patsubst %,-DWOLFSSL_REVISION='"%"',$(file <$(wolfssl)/revision))

$B/route/content/semantic/bert.o: own_flags = -isystem $(ggml)/include
$B/route/content/semantic/bert.o: $(ggml_object)
# Unoptimised, it would make lookups miss their deadline.
$B/route/content/semantic/product.o: own_flags = -O3

$B/%.o: %.cc $B/flags | $(auto_conf)
	$(call say,CXX,$@) mkdir -p $(@D)
	$(Q)$(CXX) $(cc_flags) $(profile_name) -MMD -MP -MF $(@:.o=.d) -c $< -o $@
	$(option_deps)

$B/llhttp/%.o: /usr/share/llhttp/%.c $B/flags | $(auto_conf)
	$(call say,CC,$@) mkdir -p $(@D)
	$(Q)$(CC) $(llhttp_flags) $(profile_name) -c $< -o $@

# llhttp chooses its SIMD scans when it is compiled. A second copy under other names lets us choose at run time.
# The compiler reads it from stdin: gcc would not find its profile if the name of the source had the build folder in it.
$B/llhttp/simd.o: /usr/share/llhttp/llhttp.c $B/flags | $(auto_conf)
	$(call say,CC,$@) mkdir -p $(@D)
	$(Q)sed -E 's/llhttp__internal_(_c_|init|execute)/llhttp_simd_\1/g' $< > $(@:.o=.c)
	$(Q)$(CC) $(llhttp_flags) -msse4.2 $(PROFILE_COUNTS:%=-dumpbase %/llhttp-simd) -x c -c - < $(@:.o=.c) -o $@

$(library): $(call grouped,$(objs))
$(fuzzed_library): $(fuzzed_objs)
$(library) $(fuzzed_library): $(llhttp) $(ggml_object) $B/flags
	$(call say,AR,$@) rm -f $@
	$(Q)$(AR) rcs $@ $(filter %.o,$^)

define program
$B/$1: $(libraries) $2 $(library)
	$$(call say,LINK,$$@) mkdir -p $$(@D)
	$$(Q)$$(CC) $$(common) $$(links) $(if $(filter tollgate,$1),,$$(quick_linker)) $$(LDFLAGS) $2 $$(libs) -o $$@
endef
$(foreach p,$(programs),$(eval $(call program,$p,$(if $(filter tollgate mockllm,$p),$(call grouped,$($p_objs)),$($p_objs)))))

# The simulation names its twins of ring, threads, clock, resolver, disk and database before the library, and is linked without
# what those would need: had it taken the real thing after all, its link would fail.
link_sim = $(CC) $(common) $(links) $(LDFLAGS) $1 $(filter-out %/liburing.a -lrocksdb -lcares,$(libs)) -o $@

$B/sim: $(sim_objs) $(library) $(libraries)
	$(call say,LINK,$@) mkdir -p $(@D)
	$(Q)$(call link_sim,$(sim_objs))

# It has the simulation's world and actors of its own. It needs valgrind's headers, so `all` leaves it out.
$B/instructions: $(instructions_objs) $(filter $B/core/% $B/store/%,$(sim_objs)) $(library) $(libraries)
	$(call say,LINK,$@)
	$(Q)$(call link_sim,$(filter %.o,$^))

# The gateway's own objects, with the counters of bench/passes around each function that has a wrapper there.
$B/counted: $(counted_objs) $(call grouped,$(tollgate_objs)) $(library) $(libraries)
	$(call say,LINK,$@)
	$(Q)$(CC) $(common) $(links) $(LDFLAGS) $$(nm $(counted_objs) | sed -n 's/.* T __wrap_/-Wl,--wrap=/p') $(filter %.o,$^) $(libs) -o $@

# A planted fault is a patch for one source file. $B/plants/NAME/PROGRAM is $B/PROGRAM with the patched object before the library.
vpath %.patch fuzz/sim/plants fuzz/cluster/plants
.PRECIOUS: $B/plants/%/planted.o

$B/plants/%/planted.o: %.patch $(library)
	$(call say,PLANT,$@) mkdir -p $(@D)
	$(Q)patch -s -F0 -r - -o $(@D)/planted.c "$$(sed -n 's|^+++ b/||p' $<)" $<
	$(Q)$(CC) $(c_flags) $(unoptimised) -c $(@D)/planted.c -o $@

$B/plants/%/sim: $B/plants/%/planted.o $B/sim
	$(call say,LINK,$@)
	$(Q)$(call link_sim,$(quick_linker) -s $(sim_objs) $<)

# A test's own code runs once, so optimising it would cost more time than it saves. The library under test stays optimised.
unoptimised := -O0 -U_FORTIFY_SOURCE
$(addsuffix .o,$(tests)): c_flags += $(unoptimised)

$(tests): %: %.o $(in_every_test) $(library) $(libraries)
	$(call say,LINK,$@)
	$(Q)$(CC) $(common) $(links) $(quick_linker) $(twins_first) $(LDFLAGS) $(filter %.o,$^) $(libs) -lcmocka -o $@

# Each fuzz target is a program; without a fuzzer it gets files named as arguments.
fuzz_programs := $(patsubst %.o,%,$(filter %_fuzz.o,$(fuzz_objs)))
$(fuzz_programs): library := $(fuzzed_library)
$(fuzz_programs): %: %.o $(fuzzed_library) $(libraries) $(if $(FUZZER),,$B/fuzz/replay_main.o)
	$(call say,LINK,$@)
	$(Q)$(CC) $(common) $(links) $(quick_linker) $(LDFLAGS) $(filter %.o,$^) $(if $(FUZZER),-fsanitize=fuzzer) $(libs) -o $@

-include $(all_objs:.o=.d) $(unity_objs:.o=.d)

include tools/build/tasks.mk
include tools/dist/package/package.mk

# One entry an object, by what would compile it.
compile_commands.json: $(auto_conf)
	$(Q){ printf '['; separator=; for object in $(patsubst $B/%.o,%,$(all_objs)); do \
		if [ -f $$object.cc ]; then file=$$object.cc command='$(CXX) $(cc_flags)'; \
		else file=$$object.c command='$(CC) $(c_flags)'; fi; \
		printf '%s\n{"directory":"%s","file":"%s","command":"%s -c %s"}' \
			"$$separator" '$(CURDIR)' "$$file" "$$command" "$$file"; separator=,; \
	done; printf '\n]\n'; } >$@

clean:
	$(Q)rm -rf $(addprefix $B/,$(rooms) fuzz-gcc fuzz-clang threads profile llhttp include flags packages unit-tests unity.* $(programs) sim cluster-sim clock-* clang instructions counted plants minimal)
	$(Q)rm -rf $(library) $(fuzzed_library) $(packed)

distclean: clean
	$(Q)rm -rf $B/.config $B/.config.old $B/defconfig $B/embedder.* $B/encoder.* $(DEPS)

# The first paragraph has the main goals.
help:
	@sed '/^$$/Q; s/^/  /' tools/build/setup/help.txt

help-all:
	@sed 's/^./  &/' tools/build/setup/help.txt

.PHONY: all check-packages menuconfig defconfig olddefconfig savedefconfig clean distclean help help-all compile_commands.json
