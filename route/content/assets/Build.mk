obj-y += asset.o
