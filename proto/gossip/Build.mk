obj-y += wire.o
