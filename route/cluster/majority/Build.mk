obj-y += formats.o lease.o majority.o storage.o vote.o proposals.o

test-y += formats_test
