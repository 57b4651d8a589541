tollgate-y += top.o frame.o traffic.o screen.o
