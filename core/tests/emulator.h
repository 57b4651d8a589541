/* For the few tests that need something of the kernel which qemu-user does not pass on. */
#ifndef CORE_TESTS_EMULATOR_H
#define CORE_TESTS_EMULATOR_H

#include <stdlib.h>

static inline bool is_emulated(void)
{
	return getenv("QEMU_LD_PREFIX");
}

#endif
