obj-y += call_pieces.o judge.o passing.o surrogates.o
test-y += repair_test
