tollgate-y += main.o
