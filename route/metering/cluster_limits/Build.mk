obj-y += announce.o borrower.o home.o home_meter.o messages.o node.o quota.o lease_cache.o transfer.o
test-y += home_test
