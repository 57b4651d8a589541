# The machine that is built for, and the compilers for it. Every build of a checkout shares the libraries in DEPS, so those
# take these compilers, whatever CC and CFLAGS say. Makefiles include this file, and `dependencies` asks it.

# A cross-build sets both: the prefix of its binutils, and the folder of its libraries. `make arm64` does.
CROSS_COMPILE ?=
SYSROOT ?=

include $(dir $(lastword $(MAKEFILE_LIST)))versions.mk

machine := $(or $(CROSS_COMPILE:%-=%),$(shell uname -m)-linux-gnu)
x86_64 := $(filter x86_64-%,$(machine))

ifeq ($(CROSS_COMPILE),)
default_cc := gcc
default_cxx := g++
target := --sysroot=/
# Programs take Debian's C++ runtime, which its security updates cover. So a link fails if our code needs a later one.
cxx_runtime := $(shell exec 2>/dev/null; dpkg-query -L libstdc++6:$$(dpkg --print-architecture) | grep 'libstdc++\.so\.6\.[0-9.]*$$')
else
# No cross-compiler of GCC's version is packaged.
default_cc := clang-$(CLANG_VERSION)
default_cxx := clang++-$(CLANG_VERSION)
target := --target=$(machine) --sysroot=$(SYSROOT)
cxx_runtime := -lstdc++
endif

# conda-forge's GCC would take the headers and libraries of its own folder, and write that folder into each program.
plain_specs := $(if $(filter /%,$(shell gcc -print-file-name=builtin.specs 2>/dev/null)),-specs=builtin.specs)
# C23 lets {0} clear only the first member of a union, and GCC takes it at its word. clang clears all of it.
gcc_only = $(if $(findstring clang,$1),,$(plain_specs) -fzero-init-padding-bits=unions)

# These harden all C and C++ that the build compiles. -fhardened would also clear every buffer on the stack.
hardening := -fstack-protector-strong -fstack-clash-protection $(if $(x86_64),-fcf-protection,-mbranch-protection=standard)
# Sanitizers replace this with their own checks.
fortify := -D_FORTIFY_SOURCE=3

library_flags := $(target) -fPIC $(hardening) $(fortify) $(call gcc_only,$(default_cc))
library_cc := $(default_cc) $(library_flags)
library_cxx := $(default_cxx) $(library_flags)
