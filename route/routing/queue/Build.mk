obj-y += board.o queue.o
test-y += queue_test
