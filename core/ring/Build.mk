obj-y += buffers.o features.o listen.o probe.o queue.o ring.o
obj-y += epoll.o epoll_attempt.o epoll_sockets.o
obj-y += uring.o uring_accept.o uring_buffers.o uring_close.o uring_open.o uring_wait.o
test-y += accept_test buffers_test close_test contract_test edges_test queue_test wait_test
