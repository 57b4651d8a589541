/*
 * Any call not listed here fails with ENOSYS, so a library that knows a newer call falls back to the older one. That
 * also turns clone3(), whose flags a filter cannot read, into clone().
 */
#include "tools/tollgate/daemon/run_seccomp.h"

#include "core/kconfig.h"

#include <errno.h>
#include <linux/fs.h>
#include <linux/sockios.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>

static const int allowed[] = {
	/* Rings that already exist. */
	SCMP_SYS(io_uring_enter),
	SCMP_SYS(io_uring_register),
	/* Memory. */
	SCMP_SYS(brk),
	SCMP_SYS(munmap),
	SCMP_SYS(mremap),
	SCMP_SYS(madvise),
	SCMP_SYS(mlock),
	SCMP_SYS(munlock),
	/* Threads, signals and abort(). */
	SCMP_SYS(futex),
	SCMP_SYS(rseq),
	SCMP_SYS(set_robust_list),
	SCMP_SYS(sched_yield),
	SCMP_SYS(sched_getaffinity),
	SCMP_SYS(getcpu),
	SCMP_SYS(getpid),
	SCMP_SYS(gettid),
	SCMP_SYS(exit),
	SCMP_SYS(exit_group),
	SCMP_SYS(restart_syscall),
	SCMP_SYS(rt_sigaction),
	SCMP_SYS(rt_sigprocmask),
	SCMP_SYS(rt_sigreturn),
	SCMP_SYS(rt_sigtimedwait),
	SCMP_SYS(tgkill),
	/* Time, entropy and facts about the host. */
	SCMP_SYS(clock_gettime),
	SCMP_SYS(gettimeofday),
	SCMP_SYS(time),
	SCMP_SYS(clock_nanosleep),
	SCMP_SYS(nanosleep),
	SCMP_SYS(getrandom),
	SCMP_SYS(getrusage),
	SCMP_SYS(prlimit64),
	SCMP_SYS(sysinfo),
	SCMP_SYS(uname),
	/* Files of the store, the configuration, certificates and the log. */
	SCMP_SYS(openat),
	SCMP_SYS(close),
	SCMP_SYS(read),
	SCMP_SYS(pread64),
	SCMP_SYS(readahead),
	SCMP_SYS(write),
	SCMP_SYS(writev),
	SCMP_SYS(pwrite64),
	SCMP_SYS(pwritev),
	SCMP_SYS(lseek),
	SCMP_SYS(fcntl),
	SCMP_SYS(flock),
	SCMP_SYS(fsync),
	SCMP_SYS(fdatasync),
	SCMP_SYS(sync_file_range),
	SCMP_SYS(msync),
	SCMP_SYS(fallocate),
	SCMP_SYS(ftruncate),
	SCMP_SYS(fadvise64),
	SCMP_SYS(fstat),
	SCMP_SYS(newfstatat),
	SCMP_SYS(statx),
	SCMP_SYS(statfs),
	SCMP_SYS(fstatfs),
	SCMP_SYS(access),
	SCMP_SYS(faccessat),
	SCMP_SYS(getcwd),
	SCMP_SYS(getdents64),
	SCMP_SYS(readlink),
	SCMP_SYS(readlinkat),
	SCMP_SYS(mkdir),
	SCMP_SYS(mkdirat),
	SCMP_SYS(rmdir),
	SCMP_SYS(rename),
	SCMP_SYS(renameat),
	SCMP_SYS(renameat2),
	SCMP_SYS(link),
	SCMP_SYS(linkat),
	SCMP_SYS(unlink),
	SCMP_SYS(unlinkat),
	/* The resolver, rings on epoll, and what an older io_uring cannot do with a socket. */
	SCMP_SYS(poll),
	SCMP_SYS(ppoll),
	SCMP_SYS(epoll_create1), /* with the next: the ring of a request for a list of models */
	SCMP_SYS(eventfd2),
	SCMP_SYS(epoll_ctl),
	SCMP_SYS(epoll_wait),
	SCMP_SYS(epoll_pwait),
	SCMP_SYS(epoll_pwait2),
	SCMP_SYS(connect),
	SCMP_SYS(shutdown),
	SCMP_SYS(sendto),
	SCMP_SYS(sendmsg),
	SCMP_SYS(sendmmsg),
	SCMP_SYS(recvfrom),
	SCMP_SYS(recvmsg),
	SCMP_SYS(getsockname),
	SCMP_SYS(getpeername),
	SCMP_SYS(getsockopt),
	SCMP_SYS(setsockopt),
	/* librdkafka's threads wake each other. */
	SCMP_SYS(pipe),
	SCMP_SYS(pipe2),
	/* The control socket, and the launcher's exit. */
	SCMP_SYS(accept4),
	SCMP_SYS(geteuid),
	SCMP_SYS(wait4),
};

/* The leak checker stops the threads from a process of its own. */
static const int allowed_with_sanitizers[] = {SCMP_SYS(clone), SCMP_SYS(ptrace), SCMP_SYS(prctl), SCMP_SYS(getppid),
	SCMP_SYS(sigaltstack), SCMP_SYS(open), SCMP_SYS(stat), SCMP_SYS(getdents)};

static const struct {
	int call;
	struct scmp_arg_cmp condition;
} allowed_if[] = {
	{SCMP_SYS(mmap), {2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0}},
	{SCMP_SYS(mprotect), {2, SCMP_CMP_MASKED_EQ, PROT_EXEC, 0}},
	{SCMP_SYS(clone), {0, SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD}},
	{SCMP_SYS(socket), {0, SCMP_CMP_EQ, AF_INET, 0}},
	{SCMP_SYS(socket), {0, SCMP_CMP_EQ, AF_INET6, 0}},
	{SCMP_SYS(socket), {0, SCMP_CMP_EQ, AF_UNIX, 0}}, /* from a retired process to the serving one */
	{SCMP_SYS(prctl), {0, SCMP_CMP_EQ, PR_SET_NAME, 0}},
	{SCMP_SYS(ioctl), {1, SCMP_CMP_EQ, FS_IOC_GETVERSION, 0}}, /* RocksDB's identity of a file */
	{SCMP_SYS(ioctl), {1, SCMP_CMP_EQ, FIONREAD, 0}},          /* getaddrinfo() */
	{SCMP_SYS(ioctl), {1, SCMP_CMP_EQ, SIOCOUTQ, 0}},          /* ring_has_unacknowledged() */
	{SCMP_SYS(ioctl), {1, SCMP_CMP_EQ, SIOCOUTQNSD, 0}},       /* ring_has_unsent() */
};

static int allow(scmp_filter_ctx filter, const int *calls, size_t count)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = seccomp_rule_add(filter, SCMP_ACT_ALLOW, calls[i], 0);
	return rc;
}

int run_seccomp_load(void)
{
	scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
	int rc;

	if (!filter)
		return -ENOMEM;
	rc = seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1);
	for (size_t i = 0; rc == 0 && i < countof(allowed_if); i++)
		rc = seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, allowed_if[i].call, 1, &allowed_if[i].condition);
	if (rc == 0)
		rc = allow(filter, allowed, countof(allowed));
	if (rc == 0 && CONFIG(SANITIZE))
		rc = allow(filter, allowed_with_sanitizers, countof(allowed_with_sanitizers));
	if (rc == 0)
		rc = seccomp_load(filter);
	seccomp_release(filter);
	return rc;
}
