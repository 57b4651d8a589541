# The flags that harden all C and C++ that this build compiles: our own sources, and every library that is built from
# source. Makefiles include this file, and `dependencies` reads it. Sanitizers replace FORTIFY with their own checks.
STACK_PROTECTOR := -fstack-protector-strong
FORTIFY := -D_FORTIFY_SOURCE=2
