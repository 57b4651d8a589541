obj-y += call_pieces.o judge.o passing.o surrogates.o
