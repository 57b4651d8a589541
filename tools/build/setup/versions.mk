# Everything tollgate is built with, and how old each may be. This is the one place that knows a version:
# the Makefile includes it, the scripts in this folder read it. Lines are NAME := value, without spaces in the value.

# The toolchain, which the user installs. .python-version has Python's. clang is Debian's.
GCC_VERSION := 16
NODE_VERSION := 26
CLANG_VERSION := 22

# Built from the source packages of SOURCE_RELEASE on every system. Debian 12's are too old: liburing 2.3 does not
# know the ring set-up used here, wolfSSL 5.5.4 is packaged without AES instructions.
SOURCE_RELEASE := trixie
# If Debian replaces one of these versions, a new build takes it from snapshot.debian.org as of this time.
SOURCE_SNAPSHOT := 20261230T000000Z
LIBURING_VERSION := 2.9
WOLFSSL_VERSION := 5.7.2
# Likewise, on x86-64: version 1.3 uses VAES only together with AVX-512. tls/gcm.c knows the sizes of its structures.
INTEL_IPSEC_MB_VERSION := 2.0
# From the backports of SOURCE_RELEASE.
GGML_VERSION := 1.1.1

# Taken from the running release, as packages. The least versions are those the code was written and measured with.
MIN_SIMDJSON := 3.0.1
MIN_LLHTTP := 8.1.0~
MIN_XXHASH := 0.8.1
MIN_ROCKSDB := 7.8.3
MIN_LIBYAML := 0.2.5
MIN_CARES := 1.18.1
MIN_HYPERSCAN := 5.4.0
MIN_CMOCKA := 1.1.5

# For `make lint`, from PyPI. Its other tools are those of the running release. eslint and the SDKs that the
# tests use are pinned in tools/tests/package-lock.json.
RUFF_VERSION := 0.17.9
MYPY_VERSION := 2.5.0

# The peers of `make bench` that do not come from Debian: nginx and its OpenSSL from conda-forge, LiteLLM and TensorZero from PyPI.
BENCH_NGINX_VERSION := 1.31.1
BENCH_OPENSSL_VERSION := 3.6
BENCH_LITELLM_VERSION := 1.117.1
BENCH_TENSORZERO_VERSION := 2026.6.0
