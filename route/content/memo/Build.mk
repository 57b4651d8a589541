obj-y += memo.o
test-y += memo_test
