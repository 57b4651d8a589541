# Installs and packs what the Makefile built. docs/reference/packages.md describes the results.

DESTDIR ?=
PREFIX ?= /usr/local

version := $(shell sed -n 's/.*define TOLLGATE_VERSION "\(.*\)"/\1/p' core/version.h)
stage := $B/package
embedders := $(if $(CONFIG_SEMANTIC_CACHE),$B/embedder.table) $(if $(ggml_object),$B/encoder.model)
packed := $(stage) $B/training $B/optimised $B/tollgate-static $B/tollgate-deb $B/tollgate_*.deb $B/tollgate-*.tar.gz $B/tollgate-*.tgz $B/tollgate-*-image.tar $B/tollgate-seccomp.json \
	$B/release $B/release.unfinished tools/dist/npm/dist

# ---- the packages' programs, and what each program consists of ------------------------------------------------------------

libs_shared = $(libs)
# RocksDB's compressors come by themselves in a dynamic link.
libs_static = $(filter-out -lrdkafka,$(libs:$(cxx_runtime)=-lstdc++)) -lsnappy -llz4 -lbz2
# The Debian package contains the libraries whose names differ between Debian's releases, and shares the others.
libs_deb = $(foreach l,$(libs),$(if $(filter -lrocksdb -lsimdjson -lre2 $(abseil),$l),$(l:-l%=-l:lib%.a),$l)) -lsnappy -llz4 -lbz2
components = tools/dist/package/components.py --deps $(DEPS) --linkage $(1:deb=shared) --libraries='$(filter -l%,$(libs_$1:$(cxx_runtime)=-lstdc++))' \
	$(if $(CONFIG_DASHBOARD),--dashboard) $(if $(CONFIG_SEMANTIC_CACHE),--embedder) $(if $(ggml_object),--encoder) \
	$(if $(ipsec_mb_library),--ipsec-mb) $(SYSROOT:%=--sysroot %)

$B/tools/dist/package/sbom_%.o: tools/dist/package/components.py core/version.h $(wildcard route/providers/catalog/data/*.yaml) tools/build/embedder/fetch $B/flags $B/packages $(fetched) \
		tools/dashboard/package-lock.json $(auto_conf) $(ggml_object)
	$(call say,SBOM,$@) mkdir -p $(@D)
	$(Q)$(call components,$*) >$(@:.o=.c)
	$(Q)$(CC) $(c_flags) -c $(@:.o=.c) -o $@

static_libraries := $(DEPS)/simdjson/lib/libsimdjson.a $(DEPS)/cld2/lib/libcld2.a $(DEPS)/c-ares/lib/libcares.a

$(static_libraries) &: tools/build/setup/dependencies $B/packages
	$(Q)tools/build/setup/dependencies $(DEPS) static
	$(Q)touch $(static_libraries)

$B/tools/dist/package/sbom_static.o: $(static_libraries)

static_objs := $(filter-out %/sbom_shared.o %/transport_kafka.o,$(tollgate_objs)) $(static_only:%=$B/tools/dist/package/%)

# These come before Debian's own c-ares, and before the compiler's own runtime, which gets no security fixes.
static_folders := $(addprefix -L,$(dir $(static_libraries)) $(SYSROOT)/usr/lib/gcc/$(machine)/12)

# The linker warns of getaddrinfo() and its kin: see static_hosts.c. No service is looked up by name.
$B/tollgate-static: $(static_libraries) $(libraries) $(static_objs) $(library)
	$(call say,LINK,$@)
	$(Q)$(CC) $(common) $(static_folders) $(links:-pie=-static-pie) $(LDFLAGS) -fuse-ld=bfd -s $(static_objs) $(libs_static) -o $@

deb_objs := $(tollgate_objs:%/sbom_shared.o=%/sbom_deb.o)

$B/tollgate-deb: $(static_libraries) $(libraries) $(deb_objs) $(library)
	$(call say,LINK,$@)
	$(Q)$(CC) $(common) -L$(DEPS)/simdjson/lib $(links) $(LDFLAGS) $(deb_objs) $(libs_deb) -o $@

# ---- the programs of the packages, optimised by a profile and at link time ----------------------------------------------

# The profile comes from the simulated calls of bench/instructions, so it needs no network and is the same each time. Those
# calls need clusters and guardrails. The flags are gcc's. Any other build is packed as it is.
programs_from := $B$(if $(clang),,$(if $(filter yy,$(CONFIG_CLUSTER)$(CONFIG_HYPERSCAN)),/optimised))
# The training build has shown the warnings. This one would add some about code that the training never ran.
use_profile := -flto=auto -fprofile-use -fprofile-partial-training -w
counts := $B/training/counts
make_with = +$(MAKE) B=$1 DEPS=$(DEPS) PROFILE_COUNTS=$(counts) CFLAGS='$(CFLAGS) $2' CXXFLAGS='$(CXXFLAGS) $2' LDFLAGS='$(LDFLAGS) $2' $@

$B/training/.config: $(config)
	$(Q)mkdir -p $(@D) && cp $< $@

$B/training/instructions: $B/training/.config $(libraries) always
	$(Q)$(call make_with,$B/training,-fprofile-generate)

$B/optimised/trained: $B/training/instructions
	$(call say,TRAIN,$@) rm -rf $(@D) && mkdir $(@D) && cp $(config) $(@D)
	$(Q)ln -s ../embedder.table ../embedder.LICENSE ../encoder.model ../encoder.LICENSE $(@D)
	$(Q)rm -rf $(counts) && $<
	$(Q)touch $@

$B/optimised/tollgate $B/optimised/tollgate-static $B/optimised/tollgate-deb: $B/optimised/trained always
	$(Q)$(call make_with,$B/optimised,$(use_profile))

# ---- installing -------------------------------------------------------------------------------------------------------

# usage: $(call install_files,shared|deb|static,PROGRAM,FOLDER,PREFIX)
install_files = tools/dist/package/install $2 '$3' '$4' && $(call components,$1) --licenses '$3/share/doc/tollgate/licenses'

install: $B/tollgate
	$(call say,INSTALL,'$(DESTDIR)$(PREFIX)') $(call install_files,shared,$<,$(DESTDIR)$(PREFIX),$(PREFIX))

# ---- packing ----------------------------------------------------------------------------------------------------------

# usage: $(call need_line,TEXT,FILE)
need_line = grep -qF '$1' $2 || { echo '$2 must have $1' >&2; false; }

# A program runs only with the glibc that it was built with, or a later one.
packing-system:
	$(Q)[ "$$(tools/build/setup/system)" = bookworm ] || { echo 'The packages are built on Debian 12, so that they run there too.' \
		'Use a container of debian:12, or make install.' >&2; false; }

deb tarball tarball-arm64 npm npm-files release: packing-system

deb:
	$(Q)tools/build/setup/packages install deb
	$(Q)$(remake) setup-encoder
	$(Q)$(remake) pack-deb

tarball:
	$(Q)tools/build/setup/packages install tarball
	$(Q)$(remake) setup-encoder
	$(Q)$(remake) pack-tarball

tarball-arm64:
	$(Q)for purpose in tarball arm64 test-arm64; do tools/build/setup/packages install $$purpose || exit; done
	$(Q)tools/build/setup/sysroot $B/arm64/sysroot
	$(Q)$(cross_make) setup-encoder
	$(Q)$(cross_make) EMULATOR=qemu-aarch64 pack-tarball

# The image and its man pages carry the commit's time, so that a build can be repeated.
image release: export SOURCE_DATE_EPOCH ?= $(or $(if $(wildcard .git),$(shell git log -1 --format=%ct)),0)
image: tarball
	$(Q)tools/dist/container/image.py $(stage)/tollgate-$(version) $(version) $B/tollgate-$(version)-image.tar
	$(Q)tools/dist/container/seccomp.py $B/tollgate-seccomp.json

# Helm's own name for the file is that of the npm package.
chart:
	$(Q)$(call need_line,version: $(version),tools/dist/helm/tollgate/Chart.yaml)
	$(Q)$(call need_line,appVersion: $(version),tools/dist/helm/tollgate/Chart.yaml)
	$(Q)tools/dist/helm/fetch $B helm
	$(Q)$B/kubernetes/helm/bin/helm package tools/dist/helm/tollgate --destination $(stage) >/dev/null
	$(call say,PACKED,$B/tollgate-$(version)-chart.tgz) mv $(stage)/tollgate-$(version).tgz $B/tollgate-$(version)-chart.tgz

npm:
	$(Q)tools/build/setup/packages install npm
	+$(Q)mkdir -p $B && cd tools/dist/npm && npm pack --loglevel=warn --pack-destination '$(abspath $B)'

# `npm pack` in tools/dist/npm calls this.
npm-files:
	$(Q)$(remake) setup-encoder
	$(Q)$(remake) pack-npm

pack-deb: $(programs_from)/tollgate-deb $(embedders)
	$(Q)rm -rf $(stage)/deb && $(call install_files,deb,$<,$(stage)/deb/files/usr,/usr)
	$(Q)tools/dist/package/deb $(stage)/deb $(version) $B

pack-tarball: root := $(stage)/tollgate-$(version)
pack-tarball: $(programs_from)/tollgate-static $(embedders)
	$(Q)rm -rf $(root) && $(call install_files,static,$<,$(root)/usr,/usr/local)
	$(Q)tools/dist/package/tarball $(root) $B/tollgate-$(version)-linux-$(if $(x86_64),x86_64,arm64).tar.gz

pack-npm: $(programs_from)/tollgate-static $(embedders)
	$(Q)$(call need_line,"version": "$(version)",tools/dist/npm/package.json)
	$(Q)rm -rf tools/dist/npm/dist && $(call install_files,static,$<,tools/dist/npm/dist,/usr/local)

test-image:
	$(Q)tools/build/setup/packages install test-image
	$(Q)$(MAKE) image && sha256sum $B/tollgate-$(version)-image.tar >$(stage)/image.sha256
	$(Q)$(MAKE) image && sha256sum --check $(stage)/image.sha256
	$(Q)$(remake) $B/mockllm
	$(Q)tools/dist/container/tests/run $B $(version)

# The ordinary build's program saves the profile-guided build.
test-podman:
	$(Q)tools/build/setup/packages install test-podman
	$(Q)tools/dist/helm/fetch $B compose
	$(Q)$(MAKE) image programs_from=$B
	$(Q)$(remake) $B/mockllm
	$(Q)SUITE=tools/dist/container/tests/podman.py tools/dist/container/tests/run $B $(version)

test-packages:
	$(Q)tools/build/setup/packages install test-packages
	$(Q)$(MAKE) deb && $(MAKE) tarball && $(MAKE) npm
	$(Q)$(remake) $B/mockllm
	$(Q)tools/dist/package/tests/run $B $(version) $(WAYS)

# ---- releasing --------------------------------------------------------------------------------------------------------

# ARM64=n leaves out the tarball for arm64.
ARM64 ?= y
with_arm64 := $(filter y,$(ARM64))

# All tools are installed first: a later installation would renew the SBOM, and so link the programs again between two packages.
release:
	$(Q)$(call need_line,tollgate:$(version),tools/dist/container/compose.yaml)
	$(Q)tools/dist/package/catalog_age route/providers/catalog/data
	$(Q)rm -rf $B/release $B/release.unfinished
	$(Q)env -u SOURCE_DATE_EPOCH $(MAKE) gate
	$(Q)for purpose in deb tarball npm test-packages test-image $(if $(with_arm64),arm64 test-arm64); do \
		tools/build/setup/packages install $$purpose || exit; done
	$(Q)tools/dist/helm/fetch $B
	$(Q)$(MAKE) chart && $(MAKE) deb && $(MAKE) image && $(MAKE) npm $(if $(with_arm64),&& $(MAKE) tarball-arm64)
	$(Q)$(remake) $B/mockllm
	$(Q)DEPS=$(DEPS) tools/dist/package/release $B $(version) $(if $(with_arm64),arm64)

.PHONY: always packing-system install release deb tarball tarball-arm64 chart image test-image test-podman npm npm-files pack-deb pack-tarball pack-npm test-packages
