obj-y += call_pieces.o judge.o passthrough.o surrogates.o
test-y += repair_test
