/* The system calls that a gateway may still make once it has started. docs/security.md says what that protects. */
#ifndef TOOLS_TOLLGATE_DAEMON_RUN_SECCOMP_H
#define TOOLS_TOLLGATE_DAEMON_RUN_SECCOMP_H

/* Restricts all threads of the process, for good. Returns 0, or -errno when there is no filter. */
int run_seccomp_load(void);

#endif
