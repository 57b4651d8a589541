obj-y += judge.o passthrough.o surrogates.o
test-y += repair_test
