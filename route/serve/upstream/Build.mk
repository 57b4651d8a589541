obj-y += cause.o token.o upstream.o
