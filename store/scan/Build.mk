obj-y += scan.o
