tollgate-y += configuration.o demo.o init.o starter.o
