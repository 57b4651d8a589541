obj-y += buffers.o features.o listen.o ring.o
obj-y += uring.o uring_accept.o uring_buffers.o uring_close.o uring_open.o uring_wait.o
test-y += accept_test buffers_test close_test uring_test wait_test
