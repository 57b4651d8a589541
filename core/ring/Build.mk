obj-y += accept.o buffers.o close.o features.o listen.o open.o uring.o wait.o
test-y += accept_test buffers_test close_test uring_test wait_test
