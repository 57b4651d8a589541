/*
 * Measures work as the number of functions entered, which is independent of the machine's speed. The test includes the
 * source that it counts, and its Build.mk compiles it with -finstrument-functions.
 */
#ifndef CORE_TESTS_COUNT_WORK_H
#define CORE_TESTS_COUNT_WORK_H

static volatile unsigned long functions_entered;

/* NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp): the compiler names them */
__attribute__((no_instrument_function, used)) void __cyg_profile_func_enter(void *function, void *caller);
__attribute__((no_instrument_function, used)) void __cyg_profile_func_exit(void *function, void *caller);

void __cyg_profile_func_enter(void *, void *)
{
	functions_entered++;
}

void __cyg_profile_func_exit(void *, void *)
{
}
/* NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp) */

#endif
