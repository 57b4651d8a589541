obj-y += restore.o
