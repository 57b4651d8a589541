obj-y += borrower.o home.o home_meter.o messages.o node.o quota.o stock.o transfer.o
test-y += quota_home_test
