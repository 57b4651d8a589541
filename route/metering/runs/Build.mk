obj-y += claim.o peers.o table.o writers.o
test-y += table_test
