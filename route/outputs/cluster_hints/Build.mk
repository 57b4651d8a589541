obj-y += cluster_hints.o
