obj-y += borrower.o home.o messages.o node.o quota.o stock.o
