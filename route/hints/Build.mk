obj-y += hints.o
