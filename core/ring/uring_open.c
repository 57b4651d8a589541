/*
 * Opening and closing an io_uring ring: what the kernel offers, and what to tell a person when it does not.
 */
#include "core/ring/uring.h"

#include <errno.h>
#include <unistd.h>

static int probe_features(struct uring *uring, uint32_t without, unsigned setup_flags)
{
	struct io_uring_probe *probe = io_uring_get_probe_ring(&uring->queue);
	/*
	 * Socket commands (6.7) cannot be probed by opcode; FIXED_FD_INSTALL (6.8) can, and implies them. Nor can the
	 * receives' limit; PIPE is of the same release, and liburing does not name it yet. A kernel that nevertheless
	 * lacks it says so: on_received().
	 */
	enum { OPCODE_AFTER_SOCKET_OPTIONS = IORING_OP_FIXED_FD_INSTALL, OPCODE_BESIDE_RECEIVE_LIMIT = 62 };
	enum { FEAT_NO_IOWAIT = 1 << 17 };

	if (!probe)
		return -EPERM; /* the kernel has made the ring, so a filter denies io_uring_register */
	uring->ring.features = RING_IO_URING;
	if (setup_flags & IORING_SETUP_NO_SQARRAY)
		uring->ring.features |= RING_NO_SQARRAY;
	if (io_uring_opcode_supported(probe, OPCODE_AFTER_SOCKET_OPTIONS))
		uring->ring.features |= RING_SOCKET_OPTIONS;
	if (io_uring_opcode_supported(probe, OPCODE_BESIDE_RECEIVE_LIMIT))
		uring->ring.features |= RING_RECEIVE_LIMIT;
	if (uring->queue.features & FEAT_NO_IOWAIT)
		uring->ring.features |= RING_NO_IOWAIT;
	uring->ring.features &= ~without;
	io_uring_free_probe(probe);
	return 0;
}

static int open_queue(struct uring *uring, const struct ring_options *options, struct io_uring_params *params)
{
	int rc = -EINVAL;

	for (int with_array = options->without & RING_NO_SQARRAY ? 1 : 0; rc == -EINVAL && with_array <= 1;
		with_array++) {
		*params = (struct io_uring_params){.flags = IORING_SETUP_R_DISABLED | IORING_SETUP_SINGLE_ISSUER |
							    IORING_SETUP_DEFER_TASKRUN | IORING_SETUP_SUBMIT_ALL |
							    IORING_SETUP_CLAMP | IORING_SETUP_CQSIZE,
			.cq_entries = options->entry_count * COMPLETIONS_PER_ENTRY};
		if (!with_array)
			params->flags |= IORING_SETUP_NO_SQARRAY;
		rc = io_uring_queue_init_params(options->entry_count, &uring->queue, params);
	}
	return rc;
}

const char *uring_explain(int error)
{
	static const struct {
		int error;
		const char *text;
	} causes[] = {
		{-ENOSYS,
			"io_uring is missing here: use Linux 6.1 or newer, with no emulator or seccomp profile that hides it"},
		{-EPERM, "io_uring is forbidden here: set the sysctl kernel.io_uring_disabled to 0, or use a seccomp "
			 "profile that allows io_uring_setup, io_uring_enter and io_uring_register"},
		{-EACCES, "io_uring is forbidden here: allow it in the SELinux or AppArmor policy"},
		{-EINVAL, "this kernel's io_uring is too old: use Linux 6.1 or newer"},
		{-ENOMEM, "no memory may be locked for io_uring: raise RLIMIT_MEMLOCK (LimitMEMLOCK=infinity, or the "
			  "container's memlock=-1)"},
	};

	for (size_t i = 0; i < sizeof(causes) / sizeof(causes[0]); i++)
		if (causes[i].error == error)
			return causes[i].text;
	return NULL;
}

int uring_open(struct ring *ring, const struct ring_options *options)
{
	struct uring *uring = uring_of(ring);
	struct io_uring_params params;
	int rc = open_queue(uring, options, &params);

	uring->completion_event = -1;
	uring->stock_max = options->stock_max ? options->stock_max : ring->buffer_count;
	list_init(&uring->shutdowns);
	if (rc < 0) {
		uring->queue.ring_fd = -1;
		return rc;
	}
	rc = probe_features(uring, options->without, params.flags);
	if (rc == 0)
		rc = uring_wait_open(uring);
	if (rc == 0)
		rc = uring_open_buffers(uring);
	if (rc == 0)
		rc = pool_open(&uring->shutdown_pool, sizeof(struct ring_shutdown), RING_SHUTDOWNS);
	return rc;
}

void uring_close(struct ring *ring)
{
	struct uring *uring = uring_of(ring);

	if (uring->buffer_ring)
		io_uring_free_buf_ring(&uring->queue, uring->buffer_ring, ring->buffer_count, BUFFER_GROUP);
	if (uring->queue.ring_fd >= 0)
		io_uring_queue_exit(&uring->queue);
	uring_end_shutdowns(uring);
	if (uring->completion_event >= 0)
		close(uring->completion_event);
}
