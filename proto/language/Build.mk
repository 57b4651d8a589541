obj-y += language.o
