obj-y += options.o reply.o request.o steps.o
