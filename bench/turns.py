"""How long a shard serves nobody else: the processor time of its thread between two calls of io_uring_enter.

The thread is stopped with ptrace at each system call to read its clock.
"""
import ctypes
import os
import signal
import struct
from collections.abc import Generator
from pathlib import Path

PTRACE_DETACH, PTRACE_SYSCALL, PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_GET_SYSCALL_INFO = 17, 24, 0x4206, 0x4207, 0x420E
TRACESYSGOOD, ALL_THREADS, SYSCALL_ENTRY, IO_URING_ENTER = 1, 0x40000000, 1, 426
libc = ctypes.CDLL(None, use_errno=True)


def ptrace(request: int, thread: int, address: int = 0, data: int = 0) -> None:
    if libc.ptrace(request, thread, ctypes.c_void_p(address), ctypes.c_void_p(data)) < 0:
        raise OSError(ctypes.get_errno(), f"ptrace: {os.strerror(ctypes.get_errno())}")


def turns_ns(task: Path) -> Generator[int]:
    """Yields the time of each turn, while the thread stands at the entry of its ring. The first is what the tracing interrupted."""
    thread, info = int(task.name), ctypes.create_string_buffer(128)
    left_ns, in_ring = 0, True
    ptrace(PTRACE_SEIZE, thread, 0, TRACESYSGOOD)
    ptrace(PTRACE_INTERRUPT, thread)
    while os.WIFSTOPPED(status := os.waitpid(thread, ALL_THREADS)[1]):
        ptrace(PTRACE_GET_SYSCALL_INFO, thread, len(info), ctypes.addressof(info))
        used_ns = int((task / "schedstat").read_text().split()[0])
        if in_ring:
            left_ns = used_ns
        in_ring = struct.unpack_from("B23xQ", info) == (SYSCALL_ENTRY, IO_URING_ENTER)
        if in_ring:
            try:
                yield used_ns - left_ns
            except GeneratorExit:
                ptrace(PTRACE_DETACH, thread)
                raise
        stop = os.WSTOPSIG(status)
        ptrace(PTRACE_SYSCALL, thread, 0, 0 if stop & 0x7F == signal.SIGTRAP else stop)
