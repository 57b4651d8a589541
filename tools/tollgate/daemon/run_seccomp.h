/* The system calls that a started gateway may still make. docs/reference/operations.md says what that protects. */
#ifndef TOOLS_TOLLGATE_DAEMON_RUN_SECCOMP_H
#define TOOLS_TOLLGATE_DAEMON_RUN_SECCOMP_H

/* Restricts all threads of the process, permanently. Returns 0, or -errno when there is no filter. */
int run_seccomp_load(void);

#endif
